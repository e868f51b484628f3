#include "controlplane/rest/dry.h"

#include <strings.h>

#include "api/aws/sigv4.h"
#include "common/log.h"
#include "controlplane/fleet/foresee.h"
#include "controlplane/fleet/tasks/plan.h"
#include "controlplane/msk/replicator_plan.h"

static bool is_signed(struct str names, const char *name)
{
    while (names.n) {
        struct str one = uri_cut(&names, ';');

        if (one.n == strlen(name) && strncasecmp(one.p, name, one.n) == 0)
            return true;
    }
    return false;
}

void dry_read_header(struct call *c, const char *value, struct str signed_headers)
{
    const char *error = c->service->unsigned_dry_run;

    if (!value)
        return;
    if (!is_signed(signed_headers, DRY_HEADER))
        call_refuse(c, 403, error ? error : "SignatureDoesNotMatch", "",
                    "The header " DRY_HEADER " must be signed. Include it in SignedHeaders.");
    c->dry = strcmp(value, "true") == 0;
    if (!c->dry && strcmp(value, "false") != 0)
        call_bad(c, DRY_HEADER, DRY_HEADER ": '%.32s' must be true or false.", value);
}

static json_t *minutes(const struct foresight *f)
{
    return f->unknown ? json_null() : json_real((double)(int64_t)(f->seconds / 60 * 100 + 0.5) / 100);
}

static void tell_operation(json_t *plan, const struct operation *o)
{
    json_object_set_new(plan, "operationType", json_string(o->type));
    json_object_set(plan, "source", o->source);
    json_object_set(plan, "target", o->target);
}

static json_t *shape(struct call *c, const struct foresight *f)
{
    json_t *plan = json_pack("{s:b, s:s, s:O, s:O, s:o, s:o, s:s, s:O}", "dryRun", 1, "operation",
                             c->operation->name, "steps", f->steps, "brokersTouched", f->brokers,
                             "bytesMoved", f->unknown ? json_null() : json_integer(f->bytes),
                             "minutes", minutes(f), "risk", foresee_risk_name(f->risk), "risks", f->risks);

    if (f->operation)
        tell_operation(plan, f->operation);
    return plan;
}

static void add_notes(const json_t *notes, struct foresight *f)
{
    const json_t *risks = json_object_get(notes, "risks");
    int64_t bytes = json_integer_value(json_object_get(notes, "bytes"));

    for (size_t i = 0; i < json_array_size(risks); i++) {
        const json_t *risk = json_array_get(risks, i);
        enum foresee_risk level = (enum foresee_risk)json_integer_value(json_object_get(risk, "level"));

        json_array_append(f->risks, json_object_get(risk, "text"));
        f->risk = level > f->risk ? level : f->risk;
    }
    f->bytes += bytes;
    f->seconds += (double)bytes / FORESEE_RATE;
}

static void answer(struct call *c, struct store *before)
{
    json_t *result = c->asked_for == ASK_ADMIN || c->plan_notes ? json_incref(c->answer) : NULL;
    struct foresight f;

    json_decref(c->answer);
    foresee(before, c->store, c->config, c->now_ms, &f);
    task_plan_add(before, c->store, &f);
    replicator_plan_add(c->fleet, before, c->store, &f);
    add_notes(c->plan_notes, &f);
    c->answer = shape(c, &f);
    if (result)
        json_object_set_new(c->answer, "result", result);
    c->status = 200;
    foresight_done(&f);
}

/* The broker has said that it would do it. */
static void finish_try(struct call *c, const json_t *told)
{
    c->dry_finish(c, told);
    if (!call_refused(c))
        answer(c, c->store);
}

static void ask_for_a_try(struct call *c, struct store *real)
{
    c->dry_finish = c->finish;
    c->finish = finish_try;
    c->asked = store_cluster(real, str_of(c->asked->arn));
    if (c->ask.action == ASK_CREATE) {
        c->ask.action = ASK_TRY_CREATE;
    } else if (c->ask.action == ASK_UPDATE) {
        c->ask.action = ASK_TRY_UPDATE;
    } else if (c->ask.action == ASK_ADMIN) {
        json_object_set_new(c->ask.with, "dry", json_true());
    } else {
        c->finish = NULL;
        call_bad(c, DRY_HEADER,
                 "%s does not support dry runs, because Kafka cannot validate this request without "
                 "executing it.", c->operation->name);
    }
}

void dry_run(struct call *c)
{
    struct store *real = c->store;
    enum log_level level = log_level_now();

    c->store = c->fork = store_fork(real);
    log_level_set(LOG_ERROR); /* what a handler logs has not happened */
    c->operation->handle(c);
    if (!call_refused(c) && c->finish && !c->checked_node)
        ask_for_a_try(c, real);
    else if (!call_refused(c))
        answer(c, real);
    log_level_set(level);
}
