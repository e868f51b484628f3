/* Groups of consumers: klamm's own calls, for MSK has none. docs/reference/klamm-api.md. */
#include "common/word.h"
#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"

enum { PARTITIONS_MAX = 1000 };

/* --- list --- */

static void finish_list(struct call *c, const json_t *answer)
{
    if (!admin_is_good(c, answer))
        return;
    c->answer = json_pack("{s:O}", "groups", json_object_get(answer, "groups"));
    admin_page_end(c, answer);
}

/* By lag: agents look at more than names. */
static enum admin_operation take_order(struct call *c)
{
    struct str order = call_query(c, "order", 0);
    bool by_lag = order.p && word_is(order, "lag");

    if (order.p && !by_lag && !word_is(order, "name"))
        call_bad(c, "order", "order: must be 'name' or 'lag'.");
    if (call_query(c, "topicName", 0).p && !by_lag)
        call_bad(c, "topicName", "topicName: can only be used with order=lag.");
    return by_lag ? ADMIN_LIST_LAGS : ADMIN_LIST_GROUPS;
}

void rest_klamm_list_groups(struct call *c)
{
    enum admin_operation o = take_order(c);
    json_t *with = json_object();

    admin_take_query(c, "topicName", with);
    admin_take_query(c, "prefix", with);
    admin_take_query(c, "state", with);
    admin_take_query(c, "type", with);
    admin_page(c, with);
    admin_ask(c, o, with, finish_list);
}

/* --- one group --- */

static json_t *take_group(struct call *c)
{
    json_t *with =
        json_pack("{s:o}", "groupId", json_stringn(c->parameters[1].p, c->parameters[1].n));

    if (!with || c->parameters[1].n > ADMIN_TEXT_MAX)
        call_bad(c, "groupId", "groupId: must be a UTF-8 string of at most %d characters.", ADMIN_TEXT_MAX);
    return with ? with : json_object();
}

static void finish_describe(struct call *c, const json_t *answer)
{
    if (!admin_is_good(c, answer))
        return;
    c->answer = json_copy((json_t *)(uintptr_t)answer);
    for (const char *const *own = (const char *const[]){ "id", "last", "more", NULL }; *own; own++)
        json_object_del(c->answer, *own);
    admin_page_end(c, answer);
}

void rest_klamm_describe_group(struct call *c)
{
    json_t *with = take_group(c);

    admin_page(c, with);
    admin_ask(c, ADMIN_DESCRIBE_GROUP, with, finish_describe);
}

static void finish_delete(struct call *c, const json_t *answer)
{
    const char *group = arena_text(c->arena, c->parameters[1]);

    if (!admin_is_good(c, answer))
        return;
    admin_event(c, "GROUP_DELETED", json_pack("{s:s}", "groupId", group),
                "Group %s and its offsets were deleted.", group);
    c->answer = json_pack("{s:s}", "groupId", group);
}

void rest_klamm_delete_group(struct call *c)
{
    admin_ask(c, ADMIN_DELETE_GROUP, take_group(c), finish_delete);
}

/* --- reset --- */

static void take_partitions(struct call *c, json_t *with)
{
    const json_t *in = json_object_get(c->body, "partitions"), *one;
    size_t i;

    if (!in || json_is_null(in))
        return;
    if (!json_is_array(in) || !json_array_size(in) || json_array_size(in) > PARTITIONS_MAX)
        call_bad(c, "partitions", "partitions: must be a list of 1 to %d partition numbers.", PARTITIONS_MAX);
    json_array_foreach(in, i, one) if (!json_is_integer(one) || json_integer_value(one) < 0 ||
                                       json_integer_value(one) > INT32_MAX)
        call_bad(c, "partitions", "partitions: the item at index %zu is not a valid partition number.", i);
    if (!json_object_get(with, "topicName"))
        call_bad(c, "topicName", "topicName: is required when partitions is specified.");
    json_object_set(with, "partitions", (json_t *)(uintptr_t)in);
}

static void finish_reset(struct call *c, const json_t *answer)
{
    const char *group = arena_text(c->arena, c->parameters[1]);
    json_int_t count = json_integer_value(json_object_get(answer, "count"));

    if (!admin_is_good(c, answer))
        return;
    admin_event(c, "GROUP_RESET", json_pack("{s:s, s:O}", "groupId", group, "asked", c->body),
                "Offsets of group %s were reset in %lld partition%s.", group, (long long)count,
                count == 1 ? "" : "s");
    c->answer = json_pack("{s:s, s:O, s:I}", "groupId", group, "partitions",
                          json_object_get(answer, "partitions"), "count", count);
}

void rest_klamm_reset_group(struct call *c)
{
    json_t *with = take_group(c);
    const char *topic = admin_text(c, c->body, "topicName", false);

    if (topic)
        json_object_set_new(with, "topicName", json_string(topic));
    take_partitions(c, with);
    admin_take_place(c, c->body, true, with);
    admin_ask(c, ADMIN_RESET_GROUP, with, finish_reset);
}
