#include "controlplane/admin/restore_verdict.h"

#include <stdarg.h>
#include <string.h>

#include "api/config/config_keys.h"
#include "api/rest/restore.h"
#include "common/json.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/objects/objects.h"
#include "controlplane/objects/points.h"

enum { WARNED_GAPS_MAX = 20, TOKEN_BYTES_MAX = 64 };

bool restore_require_store(struct call *c)
{
    if (!objects_are_configured(c->config))
        call_bad(c, "", "klammd has no object store. Set object_store in klammd.yaml.");
    return !call_refused(c);
}

const char *restore_format_id(struct call *c, const json_t *query, const json_t *point)
{
    return arena_printf(c->arena, "%s/%s/%s", json_get_text_or_empty(query, "folder"),
                        json_get_text_or_empty(point, "storeId"), json_get_text_or_empty(point, "name"));
}

json_t *restore_format_time(const json_t *point)
{
    return json_time(json_integer_value(json_object_get(point, "timeMs")));
}

json_t *restore_list_failed(struct store *s, const char *folder)
{
    json_t *arns = json_array(), *claim;
    const char *uuid;

    json_object_foreach (claims_get_all(s), uuid, claim) {
        const struct cluster *c = claim_find_cluster(s, claim);
        const char *from =
            json_get_text_or_empty(claim_get_copy(claim) ? claim_get_copy(claim) : claim, "folder");

        if (c && c->state == CLUSTER_FAILED && folder_is_pending(claim_get_phase(claim)) &&
            strcmp(from, folder) == 0)
            json_array_append_new(arns, json_string(c->arn));
    }
    return arns;
}

static const char *format_time_text(struct call *c, const json_t *point)
{
    json_auto_t *time = restore_format_time(point);
    const char *text = arena_printf(c->arena, "%s", json_string_value(time));

    return text;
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

    return arena_printf(
        c->arena, "%s of %s-%lld cannot be read: %s.", records, json_get_text_or_empty(gap, "topicName"),
        json_integer_value(json_object_get(gap, "partition")), json_get_text_or_empty(gap, "reason"));
}

const char *restore_explain_verdict(struct call *c, const json_t *query, const json_t *verdict)
{
    static const struct {
        const char *member, *label;
    } hints[] = { { "alternative", "newest complete point" }, { "oldest", "oldest point" },
                  { "holder", "newest point with the selected topics" } };
    json_int_t gaps_n = json_integer_value(json_object_get(verdict, "gapCount"));
    OWNED_BUF text = { 0 };

    if (json_object_get(verdict, "error"))
        buf_printf(&text, "The object store cannot be read: %s.", json_get_text_or_empty(verdict, "error"));
    else if (json_object_get(verdict, "problem"))
        buf_put_text(&text, json_get_text_or_empty(verdict, "problem"));
    else
        buf_printf(&text, "The restore point is incomplete%s. %s To restore what can be read, use --partial.",
                   gaps_n > 1 ? arena_printf(c->arena, " in %lld places", gaps_n) : "",
                   format_gap(c, json_array_get(json_object_get(verdict, "gaps"), 0)));
    for (size_t i = 0; i < ARRAY_LEN(hints); i++) {
        const json_t *point = json_object_get(verdict, hints[i].member);
        const json_t *count = json_object_get(point, "topicCount");
        json_int_t n = json_integer_value(count);

        if (point)
            buf_printf(&text, " The %s%s is from %s: %s", hints[i].label,
                       count ? arena_printf(c->arena, " has %lld topic%s, and", n, n == 1 ? "" : "s") : "",
                       format_time_text(c, point),
                       restore_format_id(c, query, point));
    }
    return arena_text(c->arena, str_of(buf_text(&text)));
}

bool restore_add_token(struct call *c, json_t *query)
{
    struct str token = call_query(c, RESTORE_CHECK_TOKEN, 0);

    if (token.p && (!token.n || token.n > TOKEN_BYTES_MAX ||
                    json_object_set_new(query, RESTORE_CHECK_TOKEN, json_stringn(token.p, token.n))))
        call_bad(c, RESTORE_CHECK_TOKEN, RESTORE_CHECK_TOKEN ": must have 1 to %d characters.",
                 TOKEN_BYTES_MAX);
    return token.p != NULL;
}

/* An earlier caller's check of such a query may have selected a point that lacks later records. */
static bool is_unshared(const json_t *query)
{
    return !json_object_get(query, "name") && !json_object_get(query, RESTORE_CHECK_TOKEN);
}

const json_t *restore_find_verdict(struct call *c, const json_t *query)
{
    return is_unshared(query) ? NULL
                              : verdicts_find(fleet_objects(c->fleet)->verdicts, query,
                                              !json_object_get(query, RESTORE_CHECK_TOKEN));
}

void restore_request_verdict(struct call *c, const json_t *query, const json_t *key)
{
    struct object_keeper *k = fleet_objects(c->fleet);
    uint8_t plain[VOLUME_KEY_BYTES];

    if (!restore_find_verdict(c, query) && !(key && object_keeper_unwrap_key(k, key, plain, NULL)))
        verdicts_start(k->verdicts, query, key ? plain : NULL);
    explicit_bzero(plain, sizeof(plain));
}

static const json_t *await_verdict(struct call *c, const json_t *query, const json_t *key)
{
    const struct verdicts *all = fleet_objects(c->fleet)->verdicts;
    const json_t *verdict = c->has_waited ? verdicts_find(all, query, false) : restore_find_verdict(c, query);

    if (verdict || c->has_waited || (is_unshared(query) && verdicts_is_checking(all, query)))
        return verdict;
    restore_request_verdict(c, query, key);
    c->awaited_checks = json_pack("[o]", json_deep_copy(query));
    return NULL;
}

const json_t *restore_require_verdict(struct call *c, const json_t *query, const json_t *key, bool is_partial)
{
    json_auto_t *own = json_deep_copy(query);
    bool has_token = restore_add_token(c, own);
    const json_t *verdict = call_refused(c) ? NULL : await_verdict(c, own, key);

    if (call_refused(c))
        return NULL;
    if (!verdict)
        call_refuse(c, 409, RESTORE_CHECK_IN_PROGRESS, "",
                    "The objects of the restore point are still being checked. Repeat the request%s.",
                    has_token ? "" : " with the parameter " RESTORE_CHECK_TOKEN);
    else if (json_object_get(verdict, "error"))
        call_refuse(c, 503, "ServiceUnavailableException", "", "%s",
                    restore_explain_verdict(c, query, verdict));
    else if (!json_object_get(verdict, "point") || json_object_get(verdict, "lacksTopic"))
        call_not_found(c, "restorePointId", "%s", restore_explain_verdict(c, query, verdict));
    else if (json_object_get(verdict, "problem") || (!is_partial && !points_is_complete(verdict)))
        call_conflict(c, "restorePointId", "%s", restore_explain_verdict(c, query, verdict));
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
    const json_t *namesake = json_object_get(verdict, "namesake");

    if (namesake)
        restore_add_risk(c, FORESEE_MEDIUM, warnings,
                         "The topic %s was deleted and created again, and this restores the newer one. To "
                         "restore the deleted one, use --at %s.",
                         json_get_text_or_empty(namesake, "topicName"),
                         format_time_text(c, json_object_get(namesake, "point")));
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
