#include "api/agent/tasks.h"

#include <stdlib.h>
#include <string.h>

#include "api/agent/fields.h"
#include "api/agent/messages.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/printable.h"

static const char *const state_names[TASK_PROCESS_STATES] = { "starting", "running", "failed", "stopping" };

bool task_owner_id_is_valid(const char *id)
{
    size_t n = strspn(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-");

    return n && n <= TASK_ID_MAX && !id[n];
}

static err_t decode_optional(const json_t *o, const char *key, int64_t max, int64_t *ret, struct why *reterr)
{
    return json_object_get(o, key) ? field_number(o, key, 0, max, ret, reterr) : ERR_OK;
}

static err_t decode_id(const json_t *o, const char **ret, int64_t *ret_index, struct why *reterr)
{
    *ret = json_get_text_or_empty(o, "id");
    if (!task_owner_id_is_valid(*ret))
        return why(reterr, ERR_INVALID, "id: must have 1 to %d letters, digits and hyphens", TASK_ID_MAX);
    return decode_optional(o, "index", TASK_INDEX_MAX, ret_index, reterr);
}

static json_t *encode_optional(int64_t number)
{
    return number ? json_integer(number) : NULL;
}

json_t *wanted_task_encode(const struct wanted_task *w)
{
    return json_pack("{s:s, s:o*, s:O, s:I, s:I, s:s*, s:s*, s:o*}", "id", w->id, "index",
                     encode_optional(w->index), "spec", w->spec, "cpus", (json_int_t)w->cpus, "memoryBytes",
                     (json_int_t)w->memory_bytes, "routes", w->routes, "address", w->address, "port",
                     encode_optional(w->port));
}

err_t wanted_task_decode(const json_t *o, struct wanted_task *ret, struct why *reterr)
{
    const json_t *routes = json_object_get(o, "routes");
    err_t e;

    *ret = (struct wanted_task){ .spec = json_object_get(o, "spec"), .routes = json_string_value(routes),
                                 .address = json_get_text(o, "address") };
    e = decode_id(o, &ret->id, &ret->index, reterr);
    if (!e && !json_is_object(ret->spec))
        e = why(reterr, ERR_INVALID, "spec: must be an object");
    if (!e && routes && !ret->routes)
        e = why(reterr, ERR_INVALID, "routes: must be a string");
    if (!e)
        e = decode_optional(o, "port", UINT16_MAX, &ret->port, reterr);
    if (!e)
        e = decode_optional(o, "cpus", AGENT_CPUS_MAX, &ret->cpus, reterr);
    return e ? e : decode_optional(o, "memoryBytes", AGENT_BYTES_MAX, &ret->memory_bytes, reterr);
}

json_t *seen_task_encode(const struct seen_task *s)
{
    char reason[TASK_REASON_BYTES];

    printable_copy(str_of(s->reason), sizeof(reason) - 1, reason); /* it can quote the process's log */
    return json_pack("{s:s, s:o*, s:s, s:s*, s:I, s:I, s:I, s:o*, s:O*}", "id", s->id, "index",
                     encode_optional(s->index), "state", state_names[s->state], "reason",
                     *reason ? reason : NULL, "generation",
                     (json_int_t)s->generation, "revision", (json_int_t)s->revision, "restarts",
                     (json_int_t)s->restarts, "isolation",
                     s->isolation.is_known ? isolation_report_encode(&s->isolation) : NULL, "status",
                     s->status);
}

static err_t decode_state(const json_t *o, enum task_process_state *ret, struct why *reterr)
{
    for (*ret = 0; *ret < TASK_PROCESS_STATES; (*ret)++)
        if (strcmp(json_get_text_or_empty(o, "state"), state_names[*ret]) == 0)
            return ERR_OK;
    return why(reterr, ERR_INVALID, "state: must be starting, running, failed or stopping");
}

err_t seen_task_decode(const struct task_kind *kind, const json_t *o, struct seen_task *ret,
                       struct why *reterr)
{
    json_t *status = json_object_get(o, "status");
    err_t e;

    *ret = (struct seen_task){ .isolation = isolation_report_decode(json_object_get(o, "isolation")),
                               .status = task_check_status(kind, status, NULL) ? NULL : status };
    printable_copy(str_of(json_get_text_or_empty(o, "reason")), sizeof(ret->reason) - 1, ret->reason);
    e = decode_id(o, &ret->id, &ret->index, reterr);
    if (!e)
        e = decode_state(o, &ret->state, reterr);
    if (!e)
        e = decode_optional(o, "generation", INT64_MAX, &ret->generation, reterr);
    if (!e)
        e = decode_optional(o, "revision", INT64_MAX, &ret->revision, reterr);
    return e ? e : decode_optional(o, "restarts", INT64_MAX, &ret->restarts, reterr);
}

const json_t *task_find_item(const json_t *items, const char *id, int64_t index)
{
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);

        if (json_has_text(item, "id", id) && json_get_int(item, "index") == index)
            return item;
    }
    return NULL;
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

err_t task_check_status(const struct task_kind *kind, const json_t *status, struct why *reterr)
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
    return e || !kind->status_list ? e : check_list(status, kind->status_list, "name", reterr);
}

const struct task_kind *task_find_kind(const char *name)
{
    task_kinds_each(kind)
        if (strcmp(kind->name, name) == 0)
            return kind;
    return NULL;
}

char *task_locate_program(const struct task_kind *kind, const char *broker_program)
{
    const char *slash = strrchr(broker_program, '/');

    return mem_printf("%.*s%s", slash ? (int)(slash + 1 - broker_program) : 0, broker_program, kind->program);
}

char *task_make_id(const struct task_kind *kind, const char *owner_id, int64_t index)
{
    return index ? mem_printf("%s/%s-%lld", owner_id, kind->name, (long long)index)
                 : mem_printf("%s/%s", owner_id, kind->name);
}

const struct task_kind *task_parse_name(const char *name, int64_t *ret_index)
{
    OWNED_MEM char *start = mem_strndup(name, strcspn(name, "-"));
    const char *rest = name + strlen(start);
    char *end = NULL;

    *ret_index = *rest ? strtoll(rest + 1, &end, 10) : 0;
    return end && (*end || *ret_index < 1 || *ret_index > TASK_INDEX_MAX) ? NULL : task_find_kind(start);
}
