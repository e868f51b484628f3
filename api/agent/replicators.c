#include "api/agent/replicators.h"

#include <string.h>

#include "api/agent/fields.h"
#include "api/agent/messages.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/printable.h"

static const char *const state_names[REPLICATOR_PROCESS_STATES] = { "starting", "running", "failed",
                                                                    "stopping" };

bool replicator_id_is_valid(const char *id)
{
    size_t n = strspn(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-");

    return n && n <= REPLICATOR_ID_MAX && !id[n];
}

static err_t decode_id(const json_t *o, const char **ret, struct why *reterr)
{
    *ret = json_get_text_or_empty(o, "id");
    if (!replicator_id_is_valid(*ret))
        return why(reterr, ERR_INVALID, "id: must have 1 to %d letters, digits and hyphens",
                   REPLICATOR_ID_MAX);
    return ERR_OK;
}

static err_t decode_optional(const json_t *o, const char *key, int64_t max, int64_t *ret, struct why *reterr)
{
    return json_object_get(o, key) ? field_number(o, key, 0, max, ret, reterr) : ERR_OK;
}

json_t *wanted_replicator_encode(const struct wanted_replicator *w)
{
    return json_pack("{s:s, s:O, s:I, s:I, s:s*}", "id", w->id, "spec", w->spec, "cpus", (json_int_t)w->cpus,
                     "memoryBytes", (json_int_t)w->memory_bytes, "routes", w->routes);
}

err_t wanted_replicator_decode(const json_t *o, struct wanted_replicator *ret, struct why *reterr)
{
    const json_t *routes = json_object_get(o, "routes");
    err_t e;

    *ret = (struct wanted_replicator){ .spec = json_object_get(o, "spec"),
                                       .routes = json_string_value(routes) };
    e = decode_id(o, &ret->id, reterr);
    if (!e && !json_is_object(ret->spec))
        e = why(reterr, ERR_INVALID, "spec: must be an object");
    if (!e && routes && !ret->routes)
        e = why(reterr, ERR_INVALID, "routes: must be a string");
    if (!e)
        e = decode_optional(o, "cpus", AGENT_CPUS_MAX, &ret->cpus, reterr);
    return e ? e : decode_optional(o, "memoryBytes", AGENT_BYTES_MAX, &ret->memory_bytes, reterr);
}

json_t *seen_replicator_encode(const struct seen_replicator *s)
{
    char reason[REPLICATOR_REASON_BYTES];

    printable_copy(str_of(s->reason), sizeof(reason) - 1, reason); /* it can quote the process's log */
    return json_pack("{s:s, s:s, s:s*, s:I, s:I, s:I, s:o*, s:O*}", "id", s->id, "state",
                     state_names[s->state], "reason", *reason ? reason : NULL, "generation",
                     (json_int_t)s->generation, "revision", (json_int_t)s->revision, "restarts",
                     (json_int_t)s->restarts, "isolation",
                     s->isolation.is_known ? isolation_report_encode(&s->isolation) : NULL, "status",
                     s->status);
}

static err_t decode_state(const json_t *o, enum replicator_process_state *ret, struct why *reterr)
{
    for (*ret = 0; *ret < REPLICATOR_PROCESS_STATES; (*ret)++)
        if (strcmp(json_get_text_or_empty(o, "state"), state_names[*ret]) == 0)
            return ERR_OK;
    return why(reterr, ERR_INVALID, "state: must be starting, running, failed or stopping");
}

err_t seen_replicator_decode(const json_t *o, struct seen_replicator *ret, struct why *reterr)
{
    json_t *status = json_object_get(o, "status");
    err_t e;

    *ret = (struct seen_replicator){ .isolation = isolation_report_decode(json_object_get(o, "isolation")),
                                     .status = replicator_status_check(status, NULL) ? NULL : status };
    printable_copy(str_of(json_get_text_or_empty(o, "reason")), sizeof(ret->reason) - 1, ret->reason);
    e = decode_id(o, &ret->id, reterr);
    if (!e)
        e = decode_state(o, &ret->state, reterr);
    if (!e)
        e = decode_optional(o, "generation", INT64_MAX, &ret->generation, reterr);
    if (!e)
        e = decode_optional(o, "revision", INT64_MAX, &ret->revision, reterr);
    return e ? e : decode_optional(o, "restarts", INT64_MAX, &ret->restarts, reterr);
}

static err_t check_list(const json_t *status, const char *list, const char *key, struct why *reterr)
{
    const json_t *items = json_object_get(status, list);

    if (items && !json_is_array(items))
        return why(reterr, ERR_INVALID, "%s: must be a list", list);
    for (size_t i = 0; i < json_array_size(items); i++)
        if (!json_is_string(json_object_get(json_array_get(items, i), key)))
            return why(reterr, ERR_INVALID, "%s[%zu].%s: must be a string", list, i, key);
    return ERR_OK;
}

err_t replicator_status_check(const json_t *status, struct why *reterr)
{
    static const char *const numbers[] = { "generation", "revision", "startedMs", "atMs" };
    err_t e = ERR_OK;

    for (size_t i = 0; i < ARRAY_LEN(numbers) && !e; i++)
        e = field_number(status, numbers[i], 0, INT64_MAX, &(int64_t){ 0 }, reterr);
    if (!e && !*json_get_text_or_empty(status, "state"))
        e = why(reterr, ERR_INVALID, "state: must be a string");
    if (!e)
        e = check_list(status, "problems", "code", reterr);
    if (!e)
        e = check_list(status, "problems", "message", reterr);
    return e ? e : check_list(status, "topics", "name", reterr);
}
