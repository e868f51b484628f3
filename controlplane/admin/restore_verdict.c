#include "controlplane/admin/restore_verdict.h"

#include <stdarg.h>
#include <string.h>

#include "api/agent/fields.h"
#include "api/config/config_keys.h"
#include "api/rest/restore.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/objects/objects.h"
#include "controlplane/objects/points.h"

enum { WARNED_GAPS_MAX = 20 };

bool restore_require_store(struct call *c)
{
    if (!objects_are_configured(c->config))
        call_bad(c, "", "klammd has no object store. Set object_store in klammd.yaml.");
    return !call_refused(c);
}

const char *restore_format_id(struct call *c, const json_t *query, const json_t *point)
{
    return arena_printf(c->arena, "%s/%s/%s", field_text(query, "folder"), field_text(point, "storeId"),
                        field_text(point, "name"));
}

json_t *restore_format_time(const json_t *point)
{
    return json_time(json_integer_value(json_object_get(point, "timeMs")));
}

bool restore_read_flag(struct call *c, const char *member)
{
    const json_t *value = json_object_get(c->body, member);

    if (value && !json_is_boolean(value))
        call_bad(c, member, "%s: must be true or false.", member);
    return json_is_true(value);
}

void restore_check_topic_name(struct call *c, const char *member, const char *name)
{
    static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

    if (!*name || strlen(name) > TOPIC_NAME_MAX || name[strspn(name, legal)])
        call_bad(c, member, "%s: '%.64s' is not a topic name.", member, name);
    else if (config_list_has("__consumer_offsets,__transaction_state,__share_group_state", name))
        call_bad(c, member, "%s: the internal topic %s cannot be selected.", member, name);
}

static const char *format_gap(struct call *c, const json_t *gap)
{
    const json_t *last = json_object_get(gap, "lastOffset");
    json_int_t first = json_integer_value(json_object_get(gap, "firstOffset"));
    const char *records =
        last ? arena_printf(c->arena, "Offsets %lld to %lld", first, json_integer_value(last))
             : arena_printf(c->arena, "Any offsets from %lld", first);

    return arena_printf(c->arena, "%s of %s-%lld cannot be read: %s.", records, field_text(gap, "topicName"),
                        json_integer_value(json_object_get(gap, "partition")), field_text(gap, "reason"));
}

const char *restore_explain_verdict(struct call *c, const json_t *query, const json_t *verdict)
{
    const json_t *alternative = json_object_get(verdict, "alternative");
    json_int_t gaps_n = json_integer_value(json_object_get(verdict, "gapCount"));
    OWNED_BUF text = { 0 };

    if (json_object_get(verdict, "error"))
        buf_printf(&text, "The object store cannot be read: %s.", field_text(verdict, "error"));
    else if (json_object_get(verdict, "problem"))
        buf_put_text(&text, field_text(verdict, "problem"));
    else
        buf_printf(&text, "The restore point is incomplete%s. %s To restore what can be read, use --partial.",
                   gaps_n > 1 ? arena_printf(c->arena, " in %lld places", gaps_n) : "",
                   format_gap(c, json_array_get(json_object_get(verdict, "gaps"), 0)));
    if (alternative) {
        json_t *time = restore_format_time(alternative);

        buf_printf(&text, " The newest complete point is from %s: %s", json_string_value(time),
                   restore_format_id(c, query, alternative));
        json_decref(time);
    }
    return arena_text(c->arena, str_of(buf_text(&text)));
}

void restore_request_verdict(struct call *c, const json_t *query, const json_t *key)
{
    struct object_keeper *k = fleet_objects(c->fleet);
    uint8_t plain[VOLUME_KEY_BYTES];

    if (!verdicts_find(k->verdicts, query, true) && !(key && object_keeper_unwrap_key(k, key, plain, NULL)))
        verdicts_start(k->verdicts, query, key ? plain : NULL);
    explicit_bzero(plain, sizeof(plain));
}

const json_t *restore_require_verdict(struct call *c, const json_t *query, const json_t *key, bool is_partial)
{
    const json_t *verdict = verdicts_find(fleet_objects(c->fleet)->verdicts, query, !c->has_waited);

    if (!verdict && !c->has_waited) {
        restore_request_verdict(c, query, key);
        c->awaited_checks = json_pack("[o]", json_deep_copy(query));
    }
    if (!verdict)
        call_refuse(c, 409, RESTORE_CHECK_IN_PROGRESS, "",
                    "The objects of the restore point are still being checked. Repeat the request.");
    else if (json_object_get(verdict, "error"))
        call_refuse(c, 503, "ServiceUnavailableException", "", "%s",
                    restore_explain_verdict(c, query, verdict));
    else if (json_object_get(verdict, "problem") || (!is_partial && !points_is_complete(verdict)))
        call_refuse(c, 409, "ConflictException", "restorePointId", "%s",
                    restore_explain_verdict(c, query, verdict));
    return call_refused(c) ? NULL : verdict;
}

void restore_add_risk(struct call *c, enum foresee_risk level, json_t *warnings, const char *format, ...)
{
    json_t *text;
    va_list ap;

    va_start(ap, format);
    text = json_vsprintf(format, ap);
    va_end(ap);
    if (!c->plan_notes)
        c->plan_notes = json_pack("{s:[]}", "risks");
    json_array_append(warnings, text);
    json_array_append_new(json_object_get(c->plan_notes, "risks"),
                          json_pack("{s:i, s:o}", "level", level, "text", text));
}

json_t *restore_describe_verdict(struct call *c, const json_t *query, const json_t *verdict, json_t *warnings)
{
    const json_t *point = json_object_get(verdict, "point"), *gaps = json_object_get(verdict, "gaps");
    json_int_t gaps_n = json_integer_value(json_object_get(verdict, "gapCount"));

    for (size_t i = 0; i < json_array_size(gaps) && i < WARNED_GAPS_MAX; i++)
        restore_add_risk(c, FORESEE_HIGH, warnings, "%s", format_gap(c, json_array_get(gaps, i)));
    if (gaps_n > WARNED_GAPS_MAX)
        restore_add_risk(c, FORESEE_HIGH, warnings,
                         "%lld more ranges of records cannot be read. See `unreadable` in the JSON output.",
                         gaps_n - WARNED_GAPS_MAX);
    return json_pack("{s:s, s:o, s:I, s:o}", "restorePointId", restore_format_id(c, query, point),
                     "restorePointTime", restore_format_time(point), "unreadableCount", gaps_n, "unreadable",
                     json_deep_copy(gaps));
}
