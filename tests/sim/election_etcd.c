/* A model of etcd's JSON gateway, which replaces the calls of controlplane/etcd/client.c. */
#include <stdlib.h>

#include "common/base64.h"
#include "common/json.h"
#include "tests/sim/election.h"

enum { KEYS_MAX = 4096 };

void model_etcd_done(struct model_etcd *e)
{
    json_decref(e->keys);
    json_decref(e->leases);
    *e = (struct model_etcd){ 0 };
}

void model_etcd_create(struct model_etcd *e, uint64_t cluster)
{
    model_etcd_done(e);
    *e = (struct model_etcd){ cluster, true, 1, json_object(), json_object() };
}

void model_etcd_copy(struct world *w, struct model_etcd *to, const struct model_etcd *from)
{
    const char *id;
    json_t *expiry;

    model_etcd_done(to);
    *to = (struct model_etcd){ from->cluster, true, from->revision, json_deep_copy(from->keys),
                               json_deep_copy(from->leases) };
    json_object_foreach (to->leases, id, expiry)
        json_integer_set(expiry, sim_ms(&w->sim) + LEASE_MS);
}

static void revoke_lease(struct model_etcd *e, int64_t lease)
{
    OWNED_MEM char *id = mem_printf("%lld", (long long)lease);
    const char *key;
    json_t *kv;
    void *next;

    json_object_foreach_safe(e->keys, next, key, kv)
    {
        if (etcd_get_number(kv, "lease") == lease)
            json_object_del(e->keys, key);
    }
    json_object_del(e->leases, id);
    e->revision++;
}

void model_etcd_expire_leases(struct world *w, struct model_etcd *e)
{
    const char *id;
    json_t *expiry;
    void *next;

    json_object_foreach_safe(e->leases, next, id, expiry)
    {
        if (!e->is_up)
            json_integer_set(expiry, sim_ms(&w->sim) + LEASE_MS);
        else if (json_integer_value(expiry) <= sim_ms(&w->sim))
            revoke_lease(e, strtoll(id, NULL, 10));
    }
}

static struct model_etcd *reach_etcd(struct world *w, struct klammd *k)
{
    int64_t first = sim_between(&w->sim, 0, ETCDS - 1);

    for (int i = 0; i < ETCDS && !k->is_cut; i++) {
        struct model_etcd *e = &w->etcds[(first + i) % ETCDS];

        if (e->is_up && (!k->cluster || k->cluster == e->cluster)) {
            k->cluster = e->cluster;
            return e;
        }
    }
    return NULL;
}

void model_renew_lease(struct world *w, struct klammd *k)
{
    struct model_etcd *e = reach_etcd(w, k);
    OWNED_MEM char *id = NULL;
    bool is_new = !k->lease;

    if (!e)
        return;
    if (is_new)
        k->lease = ++w->last_lease;
    id = mem_printf("%lld", (long long)k->lease);
    if (!is_new && !json_object_get(e->leases, id)) {
        k->lease = 0;
        return;
    }
    json_object_set_new(e->leases, id, json_integer(sim_ms(&w->sim) + LEASE_MS));
    k->lease_until_ms = sim_ms(&w->sim) + LEASE_MS - 100;
}

static char *decode_key(const json_t *o, const char *member)
{
    OWNED_BUF key = { 0 };

    (void)base64_read(str_of(json_get_text_or_empty(o, member)), &key);
    return mem_strdup(buf_text(&key));
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns the number of keys in the request's range. */
static size_t select_keys(const struct model_etcd *e, const json_t *request, const char *ret[KEYS_MAX])
{
    OWNED_MEM char *from = decode_key(request, "key");
    OWNED_MEM char *to = decode_key(request, "range_end");
    const char *key;
    size_t n = 0;
    json_t *kv;

    json_object_foreach (e->keys, key, kv)
        if (*to ? strcmp(key, from) >= 0 && strcmp(key, to) < 0 : strcmp(key, from) == 0) {
            SIM_CHECK(&the_world->sim, n < KEYS_MAX, "a range has too many keys for the model");
            ret[n++] = key;
        }
    qsort((void *)ret, n, sizeof(*ret), compare_keys);
    return n;
}

static json_t *read_range(const struct model_etcd *e, const json_t *request)
{
    const char *keys[KEYS_MAX];
    size_t n = select_keys(e, request, keys), limit = (size_t)etcd_get_number(request, "limit");
    json_t *kvs = json_array();

    for (size_t i = 0; i < n && (!limit || i < limit); i++)
        json_array_append(kvs, json_object_get(e->keys, keys[i]));
    return json_pack("{s:o, s:b}", "kvs", kvs, "more", limit && n > limit);
}

static bool holds(const struct model_etcd *e, const json_t *condition)
{
    const char *member = json_object_get(condition, "mod_revision") ? "mod_revision" : "create_revision";
    OWNED_MEM char *key = decode_key(condition, "key");

    return etcd_get_number(json_object_get(e->keys, key), member) == etcd_get_number(condition, member);
}

static void apply_operation(struct model_etcd *e, const json_t *operation)
{
    json_t *put = json_deep_copy(json_object_get(operation, "request_put"));
    OWNED_MEM char *key = decode_key(put, "key");
    int64_t created = etcd_get_number(json_object_get(e->keys, key), "create_revision");
    const char *keys[KEYS_MAX];

    if (!put) {
        for (size_t n = select_keys(e, json_object_get(operation, "request_delete_range"), keys); n--;)
            json_object_del(e->keys, keys[n]);
        return;
    }
    json_object_set_new(put, "create_revision", json_integer(created ? created : e->revision));
    json_object_set_new(put, "mod_revision", json_integer(e->revision));
    json_object_set_new(e->keys, key, put);
}

/* Returns NULL if the transaction uses a lease that does not exist. */
static json_t *run_transaction(struct model_etcd *e, const json_t *request)
{
    const json_t *item,
        *read = json_object_get(json_array_get(json_object_get(request, "failure"), 0), "request_range");
    size_t i;

    json_array_foreach(json_object_get(request, "compare"), i, item) if (!holds(e, item)) return read
        ? json_pack("{s:[{s:o}]}", "responses", "response_range", read_range(e, read))
        : json_object();
    json_array_foreach(json_object_get(request, "success"), i, item)
    {
        const json_t *put = json_object_get(item, "request_put");

        if (etcd_get_number(put, "lease") &&
            !json_object_get(e->leases, json_get_text_or_empty(put, "lease")))
            return NULL;
    }
    e->revision++;
    json_array_foreach(json_object_get(request, "success"), i, item) apply_operation(e, item);
    return json_pack("{s:b}", "succeeded", true);
}

/* The model keeps no history, as if etcd were compacted after every write. */
static err_t serve(struct model_etcd *e, const char *path, const json_t *request, json_t **ret,
                   struct why *reterr)
{
    int64_t revision = etcd_get_number(request, "revision");

    if (revision && revision != e->revision)
        return why(reterr, ERR_STALE, "required revision has been compacted");
    if (strstr(path, "revoke"))
        revoke_lease(e, etcd_get_number(request, "ID"));
    if (strstr(path, "range"))
        *ret = read_range(e, request);
    else
        *ret = strstr(path, "txn") ? run_transaction(e, request) : json_object();
    if (!*ret)
        return why(reterr, ERR_NOT_FOUND, "requested lease not found");
    json_object_set_new(*ret, "header",
                        json_pack("{s:I, s:o}", "revision", (json_int_t)e->revision, "cluster_id",
                                  etcd_make_number((int64_t)e->cluster)));
    return ERR_OK;
}

/* Lets the rest of the world go on while a message is under way. */
static void delay_message(struct world *w)
{
    struct klammd *caller = w->current;

    if (!w->has_faults || w->depth == 2 || !sim_chance(&w->sim, 30))
        return;
    w->depth++;
    for (int64_t n = sim_between(&w->sim, 1, sim_chance(&w->sim, 100) ? 300 : 20); n > 0; n--)
        (void)sim_next(&w->sim);
    w->depth--;
    w->current = caller;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker requires these names */
__typeof__(etcd_call) __wrap_etcd_call;
__typeof__(etcd_get_cluster) __wrap_etcd_get_cluster;
__typeof__(etcd_select_cluster) __wrap_etcd_select_cluster;

/* A response that is lost leads to a repeated request, or to a failure. */
err_t __wrap_etcd_call(struct etcd *client, const char *path, const json_t *request, int64_t deadline_ms,
                       json_t **ret, struct why *reterr)
{
    struct world *w = the_world;

    (void)client, (void)deadline_ms;
    do {
        struct model_etcd *e;
        json_auto_t *response = NULL;
        err_t result;

        delay_message(w);
        e = reach_etcd(w, w->current);
        if (!e)
            break;
        result = serve(e, path, request, &response, reterr);
        delay_message(w);
        if (!w->has_faults || !sim_chance(&w->sim, 15)) {
            *ret = json_incref(response);
            return result;
        }
    } while (sim_chance(&w->sim, 700));
    return why(reterr, ERR_UNREACHABLE, "timed out");
}

uint64_t __wrap_etcd_get_cluster(const struct etcd *client)
{
    (void)client;
    return the_world->current->cluster;
}

void __wrap_etcd_select_cluster(struct etcd *client, uint64_t cluster)
{
    (void)client;
    the_world->current->cluster = cluster;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
