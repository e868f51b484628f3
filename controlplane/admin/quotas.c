/* Client quotas of a cluster: klamm's own calls, for MSK has none. docs/reference/klamm-api.md. */
#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"

enum { QUOTAS_MAX = 16 };

static const char *const parts[] = { "user", "clientId", "ip" };

/* The rest is Kafka's to say, by its own words. */
static void check_entity(struct call *c, const json_t *entity)
{
    if (!json_object_size(entity))
        call_bad(
            c, "entity",
            "Specify the quota entity: user, clientId, both user and clientId, or ip. The name " ADMIN_DEFAULT
            " selects the default quota, which applies to clients that have no quota of their own.");
}

static json_t *entity_of_query(struct call *c)
{
    json_t *entity = json_object();

    for (unsigned i = 0; i < ARRAY_LEN(parts); i++)
        admin_take_query(c, parts[i], entity);
    return entity;
}

/* --- list --- */

static void finish_list(struct call *c, const json_t *answer)
{
    if (!admin_is_good(c, answer))
        return;
    c->answer = json_pack("{s:O}", "quotas", json_object_get(answer, "quotas"));
    admin_page_end(c, answer);
}

void rest_klamm_list_quotas(struct call *c)
{
    json_t *filter = entity_of_query(c), *with = json_pack("{s:o}", "filter", filter);
    struct str exact = call_query(c, "exact", 0);

    if (exact.p && !str_is(exact, "true") && !str_is(exact, "false"))
        call_bad(c, "exact", "exact: '%.*s' must be true or false.",
                 exact.n < 32 ? (int)exact.n : 32, exact.p);
    json_object_set_new(with, "exact",
                        json_boolean(json_object_size(filter) && str_is(exact, "true")));
    admin_page(c, with);
    admin_ask(c, ADMIN_LIST_QUOTAS, with, finish_list);
}

/* --- set --- */

static json_t *entity_of_body(struct call *c)
{
    const json_t *in = json_object_get(c->body, "entity");
    json_t *entity = json_object();

    for (unsigned i = 0; i < ARRAY_LEN(parts); i++) {
        const char *name = admin_text(c, in, parts[i], false);

        if (name)
            json_object_set_new(entity, parts[i], json_string(name));
    }
    if (!call_refused(c))
        check_entity(c, entity);
    return entity;
}

static void finish_set(struct call *c, const json_t *answer)
{
    OWNED_MEM char *entity = json_dumps(json_object_get(c->given, "entity"), JSON_SORT_KEYS),
                   *quotas =
                       json_dumps(json_object_get(c->given, "quotas"), JSON_REAL_PRECISION(15));

    if (!admin_is_good(c, answer))
        return;
    admin_event(c, "QUOTAS_SET", json_copy(c->given), "Quotas for %s were set: %s.", entity, quotas);
    c->answer = json_incref(c->given);
}

void rest_klamm_set_quotas(struct call *c)
{
    json_t *entity = entity_of_body(c), *quotas = json_object_get(c->body, "quotas"), *value;
    const char *key;

    if (!json_is_object(quotas) || !json_object_size(quotas) ||
        json_object_size(quotas) > QUOTAS_MAX)
        call_bad(c, "quotas", "quotas: must be a map of 1 to %d quota names to values.",
                 QUOTAS_MAX);
    json_object_foreach (quotas, key, value)
        if (!json_is_number(value) && !json_is_null(value))
            call_bad(c, "quotas", "quotas: '%.100s' must be a number, or null to remove the quota.",
                     key);
    c->given = json_pack("{s:o, s:O}", "entity", entity, "quotas", quotas ? quotas : c->body);
    admin_ask(c, ADMIN_SET_QUOTAS, json_copy(c->given), finish_set);
}

/* --- remove --- */

static void finish_remove(struct call *c, const json_t *answer)
{
    const json_t *gone = json_array_get(json_object_get(answer, "quotas"), 0);
    OWNED_MEM char *entity = json_dumps(json_object_get(gone, "entity"), JSON_SORT_KEYS);

    if (!admin_is_good(c, answer))
        return;
    admin_event(c, "QUOTAS_REMOVED", json_copy((json_t *)(uintptr_t)gone), "Quotas for %s were removed.",
                entity);
    c->answer = json_incref((json_t *)(uintptr_t)gone);
}

void rest_klamm_remove_quotas(struct call *c)
{
    json_t *entity = entity_of_query(c);

    if (!call_refused(c))
        check_entity(c, entity);
    admin_ask(c, ADMIN_REMOVE_QUOTAS, json_pack("{s:o}", "entity", entity), finish_remove);
}
