#include "agent/admin/work.h"

#include <math.h>

#include "api/agent/admin.h"
#include "api/kafka/msg/alter_client_quotas.h"
#include "api/kafka/msg/describe_client_quotas.h"

typedef struct kf_describe_client_quotas_response_entry_data entry;

/* What stands behind the members of an entity, in the order of Kafka's tools. */
static const struct {
    const char *member, *type;
} parts[] = { { "user", "user" }, { "clientId", "client-id" }, { "ip", "ip" } };

enum { PARTS = 3, KEYS_MAX = 16, EXACTLY = 0, THE_DEFAULT = 1 };

#define EXACT_MAX 9007199254740992.0

static bool is_default(const char *name)
{
    return strcmp(name, ADMIN_DEFAULT) == 0;
}

/* --- what a broker tells --- */

static const struct str *name_in(const entry *e, const char *type)
{
    for (int32_t i = 0; i < e->entity_n; i++)
        if (str_is(e->entity[i].entity_type, type))
            return &e->entity[i].entity_name;
    return NULL;
}

static const char *key_of(struct work *w, const entry *e)
{
    const char *key = "";

    for (unsigned i = 0; i < PARTS; i++) {
        const struct str *name = name_in(e, parts[i].type);

        /* The default before all names, no name at all before that. */
        key = arena_printf(&w->arena, "%s%s%.*s\x01", key,
                           !name      ? ""
                           : !name->p ? "\x02"
                                      : "\x03",
                           name ? (int)name->n : 0, name && name->p ? name->p : "");
    }
    return key;
}

/* Whole ones without a fraction, as they were written. */
static json_t *json_value(double value)
{
    return value == floor(value) && value < EXACT_MAX ? json_integer((json_int_t)value)
                                                      : json_real(value);
}

static json_t *json_entry(const entry *e)
{
    json_t *entity = json_object(), *quotas = json_object();

    for (unsigned i = 0; i < PARTS; i++) {
        const struct str *name = name_in(e, parts[i].type);

        if (name)
            json_object_set_new(entity, parts[i].member,
                                name->p ? work_json(*name) : json_string(ADMIN_DEFAULT));
    }
    for (int32_t i = 0; i < e->values_n; i++) {
        OWNED_MEM char *key = mem_strndup(e->values[i].key.p, e->values[i].key.n);

        json_object_set_new(quotas, key, json_value(e->values[i].value));
    }
    return json_pack("{s:o, s:o}", "entity", entity, "quotas", quotas);
}

/* --- asking --- */

/* `strict`: of this entity alone, not of those that have more parts. */
static bool describe(struct work *w, int32_t node, const json_t *entity, bool strict,
                     const struct kf_describe_client_quotas_response **ret)
{
    struct kf_describe_client_quotas_request_component_data components[PARTS];
    struct kf_describe_client_quotas_request q;

    kf_init(&kf_describe_client_quotas_request_schema, &q);
    q.components = components;
    q.strict = strict;
    for (unsigned i = 0; i < PARTS; i++) {
        const char *name = json_string_value(json_object_get(entity, parts[i].member));

        if (name)
            components[q.components_n++] =
                (__typeof__(*components)){ str_of(parts[i].type),
                                           is_default(name) ? THE_DEFAULT : EXACTLY,
                                           str_of(is_default(name) ? NULL : name) };
    }
    return work_call(w, node, KF_API_DESCRIBE_CLIENT_QUOTAS, &q, (const void **)ret) &&
           work_fine(w, (*ret)->error_code, (*ret)->error_message);
}

static void tell(struct work *w, const struct kf_describe_client_quotas_response *m)
{
    size_t n = m->entries_n > 0 ? (size_t)m->entries_n : 0;
    struct work_item *items = arena_array(&w->arena, n + 1, sizeof(*items));
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        items[i] = (struct work_item){ key_of(w, &m->entries[i]), &m->entries[i] };
    w->found = json_pack("{s:o}", "quotas", list);
    items = work_page(w, items, n, &n);
    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, json_entry(items[i].of));
}

void work_list_quotas(struct work *w)
{
    const struct kf_describe_client_quotas_response *m;

    if (describe(w, WORK_OWN, json_object_get(w->with, "filter"),
                 json_is_true(json_object_get(w->with, "exact")), &m))
        tell(w, m);
}

/* --- changes --- */

static int32_t read_entity(const json_t *entity,
                           struct kf_alter_client_quotas_request_entity_data ret[PARTS])
{
    int32_t n = 0;

    for (unsigned i = 0; i < PARTS; i++) {
        const char *name = json_string_value(json_object_get(entity, parts[i].member));

        if (name)
            ret[n++] =
                (__typeof__(*ret)){ str_of(parts[i].type), str_of(is_default(name) ? NULL : name) };
    }
    return n;
}

/* `quotas` {key: number, or null to take it away}. */
static bool alter(struct work *w, const json_t *entity, const json_t *quotas)
{
    struct kf_alter_client_quotas_request_entity_data of[PARTS];
    struct kf_alter_client_quotas_request_op_data ops[KEYS_MAX];
    struct kf_alter_client_quotas_request_entry_data e = { .entity = of, .ops = ops };
    const struct kf_alter_client_quotas_response *m;
    struct kf_alter_client_quotas_request q;
    const char *key;
    json_t *value;

    e.entity_n = read_entity(entity, of);
    json_object_foreach ((json_t *)(uintptr_t)quotas, key, value)
        if (e.ops_n < KEYS_MAX)
            ops[e.ops_n++] =
                (__typeof__(*ops)){ str_of(key), json_number_value(value), json_is_null(value) };
    kf_init(&kf_alter_client_quotas_request_schema, &q);
    q.entries = &e;
    q.entries_n = 1;
    q.validate_only = json_is_true(json_object_get(w->with, "dry"));
    if (!work_call(w, WORK_OWN, KF_API_ALTER_CLIENT_QUOTAS, &q, (const void **)&m))
        return false;
    if (m->entries_n != 1)
        return work_fail(w, "UNKNOWN_SERVER_ERROR",
                         "unexpected response from the broker: expected exactly one result");
    return work_fine(w, m->entries[0].error_code, m->entries[0].error_message) && !q.validate_only;
}

/* Whether an entity has what was asked for. */
struct change {
    const json_t *entity, *quotas;
};

static const double *value_in(const struct kf_describe_client_quotas_response *m, const char *key)
{
    for (int32_t i = 0; m->entries_n == 1 && i < m->entries[0].values_n; i++)
        if (str_is(m->entries[0].values[i].key, key))
            return &m->entries[0].values[i].value;
    return NULL;
}

static bool has(struct work *w, int32_t node, const void *ctx)
{
    const struct kf_describe_client_quotas_response *m;
    const struct change *c = ctx;
    const char *key;
    json_t *value;

    if (!describe(w, node, c->entity, true, &m))
        return false;
    json_object_foreach ((json_t *)(uintptr_t)c->quotas, key, value) {
        const double *now = value_in(m, key);

        if (json_is_null(value) ? now != NULL : !now || *now != json_number_value(value))
            return false;
    }
    return true;
}

void work_set_quotas(struct work *w)
{
    struct change c = { json_object_get(w->with, "entity"), json_object_get(w->with, "quotas") };

    if (alter(w, c.entity, c.quotas))
        work_wait_for_all(w, has, &c);
}

void work_remove_quotas(struct work *w)
{
    const struct kf_describe_client_quotas_response *m;
    struct change c = { json_object_get(w->with, "entity"), NULL };
    json_t *none = json_object();

    c.quotas = none;
    if (describe(w, WORK_OWN, c.entity, true, &m)) {
        if (m->entries_n < 1)
            work_fail(w, "RESOURCE_NOT_FOUND", "no quotas are set for this user, client ID or IP address");
        else
            tell(w, m);
        for (int32_t i = 0; m->entries_n == 1 && i < m->entries[0].values_n; i++) {
            OWNED_MEM char *key =
                mem_strndup(m->entries[0].values[i].key.p, m->entries[0].values[i].key.n);

            json_object_set_new(none, key, json_null());
        }
    }
    if (!w->error && alter(w, c.entity, c.quotas))
        work_wait_for_all(w, has, &c);
    json_decref(none);
}
