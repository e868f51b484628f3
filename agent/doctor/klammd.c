#include "agent/doctor/parts.h"
#include "agent/report/http.h"
#include "agent/report/servers.h"
#include "api/doctor/finding.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/mem.h"

enum { ANSWER_S = 2, CLOCK_MS = 1000, STATUS_UNAVAILABLE = 503 };

/* What the klammd at `url` tells whoever asks: its authority and its clock. ERR_AGAIN: it is running,
 * but has no leader. */
static err_t ask_at(const struct look *l, const char *url, bool unverified, json_t **ret,
                    struct why *reterr)
{
    OWNED_MEM char *ca = mem_printf("%s/identity/ca.crt", l->of.data_dir);
    struct http_call call = {
        .url = url, .ca_file = ca, .unverified = unverified, .timeout_s = ANSWER_S
    };
    struct http_client *c = http_new();
    json_t *nothing = json_object();
    long status;
    err_t e = http_post(c, &call, nothing, &status, ret, reterr);

    if (!e && status == STATUS_UNAVAILABLE && json_get_text(*ret, "message"))
        e = why(reterr, ERR_AGAIN, "%s", json_get_text(*ret, "message"));
    if (!e && !json_is_integer(json_object_get(*ret, "time_ms")))
        e = why(reterr, ERR_MALFORMED, "%s: the server at this address is not klammd (HTTP %ld)", url,
                status);
    if (e) {
        json_decref(*ret);
        *ret = NULL;
    }
    json_decref(nothing);
    http_free(c);
    return e;
}

/* The first that answers of all where klammd may be; else the refusal of one that is running, or what
 * the last one's silence is. */
static err_t ask(const struct look *l, bool unverified, json_t **ret, struct why *reterr)
{
    OWNED_MEM char *identity = mem_printf("%s/identity", l->of.data_dir);
    OWNED(servers) all = NULL;
    err_t e = servers_new(l->of.server, identity, &all, reterr);
    char *url;

    for (unsigned i = 0; all && (url = servers_nth(all, i, "/agent/v1/authority")); i++) {
        struct why reason = { "" };
        err_t result = ask_at(l, url, unverified, ret, &reason);

        mem_free(url);
        if (!result || e != ERR_AGAIN)
            e = why(reterr, result, "%s", reason.text);
        if (!e)
            break;
    }
    return e;
}

/* Between the question and the answer klammd's clock was read. */
static void look_at_clock(struct look *l, int64_t theirs_ms, int64_t asked_ms, int64_t now_ms)
{
    int64_t ahead_ms = asked_ms > theirs_ms ? asked_ms - theirs_ms
                       : now_ms < theirs_ms ? now_ms - theirs_ms
                                            : 0;
    OWNED_MEM char *span = finding_span(ahead_ms < 0 ? -ahead_ms : ahead_ms);

    if (ahead_ms > CLOCK_MS || ahead_ms < -CLOCK_MS)
        finding_add(l->findings, FINDING_ERROR, "clock", l->subject,
                    "the node's clock is %s %s klammd's clock\n"
                    "Synchronize the clocks of all machines, for example with `timedatectl set-ntp true`.",
                    span, ahead_ms > 0 ? "ahead of" : "behind");
}

void look_at_klammd(struct look *l)
{
    int64_t asked_ms = clock_wall_ms();
    struct why reason = { "" }, ignored;
    json_t *answer = NULL;
    err_t e = *l->of.server ? ask(l, false, &answer, &reason) : ERR_INVALID;
    err_t unverified = e == ERR_UNREACHABLE ? ask(l, true, &answer, &ignored) : ERR_UNREACHABLE;

    if (!unverified || unverified == ERR_AGAIN)
        finding_add(l->findings, FINDING_ERROR, "certificate", l->subject,
                    "klammd's TLS certificate could not be verified: %s\n"
                    "If the host name or address does not match, add it to `names` in klammd.yaml. If "
                    "klammd's certificate authority has changed, join the node again with a token from "
                    "`klamm node token`.",
                    reason.text);
    else if (e == ERR_AGAIN)
        finding_add(l->findings, FINDING_ERROR, "klammd", l->subject,
                    "klammd is running, but cannot serve the node's agent: %s\n"
                    "On a klammd's machine, run `klamm control status` and `klammd etcd status`.",
                    reason.text);
    else if (e && *l->of.server)
        finding_add(l->findings, FINDING_ERROR, "klammd", l->subject,
                    "the node's agent cannot reach klammd: %s\n"
                    "On the klammd host, run `systemctl start klammd`, or `klamm doctor --host` for details.",
                    reason.text);
    if (answer)
        look_at_clock(l, json_get_int(answer, "time_ms"), asked_ms, clock_wall_ms());
    json_decref(answer);
}
