#include "controlplane/admin/ca.h"

#include <time.h>

#include "controlplane/fleet/security/x509.h"
#include "controlplane/fleet/trust.h"
#include "controlplane/store/sober.h"

enum { SUBJECT_BYTES = 256 };

static json_t *describe_certificate(const X509 *x)
{
    char fingerprint[X509_HASH_BYTES], subject[SUBJECT_BYTES] = "/";

    x509_hash_certificate(x, fingerprint);
    (void)X509_NAME_oneline(X509_get_subject_name(x), subject, sizeof(subject));
    return json_pack("{s:s, s:s, s:o}", "subject", subject + (*subject == '/'), "fingerprint", fingerprint,
                     "notAfter", json_time(x509_expires_ms(x)));
}

void rest_klamm_describe_ca(struct call *c)
{
    const struct rotation *r = fleet_rotation(c->fleet);
    struct rotation_status status;

    rotation_describe(r, &status);
    c->answer = json_pack("{s:s, s:o, s:o*, s:o*, s:o*, s:o, s:s}", "state",
                          rotation_state_name(status.state), "current",
                          describe_certificate(ca_current(r->ca)), "next",
                          ca_next(r->ca) ? describe_certificate(ca_next(r->ca)) : NULL, "startTime",
                          status.started_ms ? json_time(status.started_ms) : NULL, "retireTime",
                          status.retire_ms ? json_time(status.retire_ms) : NULL, "waitingFor", status.waits,
                          "bundle", ca_bundle(r->ca));
}

/* The reconcile loop carries the request out, so a dry run changes no file. */
static void accept_request(struct call *c)
{
    call_commit(c);
    fleet_wake(c->fleet);
    c->answer = json_object();
}

void rest_klamm_rotate_ca(struct call *c)
{
    store_begin(c->store);
    rotation_request(fleet_rotation(c->fleet), c->store, c->now_ms);
    accept_request(c);
}

/* Returns 0 for "never". */
static int64_t parse_retire_time(struct call *c, const json_t *given)
{
    const char *text = json_is_string(given) ? json_string_value(given) : "";
    struct tm tm = { 0 };
    const char *end = strptime(text, "%Y-%m-%dT%H:%M:%SZ", &tm);
    int day = tm.tm_mday;
    int64_t at_ms = (int64_t)timegm(&tm) * 1000;

    if (strcmp(text, "never") == 0)
        return 0;
    if (!end || *end || tm.tm_mday != day)
        call_bad(c, "retireTime", "retireTime must be a UTC time such as 2035-01-31T12:00:00Z, or never.");
    else if (at_ms <= c->now_ms)
        call_bad(c, "retireTime", "retireTime must be in the future.");
    return at_ms;
}

static void refuse_early_retirement(struct call *c, const struct rotation_status *status)
{
    const json_t *first = json_array_get(status->waits, 0);
    const char *subject = json_string_value(json_object_get(first, "subject"));
    const char *reason = json_string_value(json_object_get(first, "reason"));

    call_conflict(c, "",
                  "The old CA cannot be retired while the rotation is %s. It waits for %s: %s. "
                  "`klamm ca status` lists everything that it waits for.",
                  rotation_state_name(status->state), subject ? subject : "klammd",
                  reason ? reason : "it has not reissued the certificates yet");
}

void rest_klamm_retire_ca(struct call *c)
{
    const json_t *time = json_object_get(c->body, "retireTime"), *force = json_object_get(c->body, "force");
    int64_t at_ms = time ? parse_retire_time(c, time) : sober_now_ms(c->store);
    struct rotation_status status;

    if (force && !json_is_boolean(force))
        call_bad(c, "force", "force must be true or false.");
    /* A misspelled retireTime must not retire the CA immediately. */
    if (json_object_size(c->body) > (size_t)(time != NULL) + (force != NULL))
        call_bad(c, "", "The request may contain only retireTime and force.");
    if (call_refused(c))
        return;
    rotation_describe(fleet_rotation(c->fleet), &status);
    if (status.state == ROTATION_NONE)
        call_conflict(c, "", "No CA rotation is in progress. Start one with `klamm ca rotate`.");
    else if (!time && !json_is_true(force) && status.state != ROTATION_OVERLAP)
        refuse_early_retirement(c, &status);
    json_decref(status.waits);
    if (call_refused(c))
        return;
    store_begin(c->store);
    rotation_request_retirement(c->store, at_ms, json_is_true(force));
    accept_request(c);
}
