#include "controlplane/etcd/kv.h"

#include "common/base64.h"
#include "common/clock.h"
#include "common/invariant.h"

enum { PROBE_MS_MAX = 3000 };

static json_t *encode_bytes(struct slice bytes)
{
    OWNED_BUF text = { 0 };

    base64_put(&text, bytes);
    return json_string_nocheck(buf_text(&text));
}

static json_t *encode_key(const char *prefix, const char *key)
{
    OWNED_MEM char *full = mem_printf("%s/%s", prefix, key);

    return encode_bytes(slice_make(full, strlen(full)));
}

/* Returns the first key after all that begin with `prefix`. */
static char *find_prefix_end(const char *prefix)
{
    char *end = mem_strdup(prefix);

    INVARIANT(*end);
    end[strlen(end) - 1]++;
    return end;
}

void etcd_result_done(struct etcd_result *r)
{
    for (size_t i = 0; i < r->n; i++) {
        mem_free(r->entries[i].key);
        buf_done(&r->entries[i].value);
    }
    mem_free(r->entries);
    *r = (struct etcd_result){ 0 };
}

const struct etcd_entry *etcd_find_entry(const struct etcd_result *r, const char *key)
{
    for (size_t i = 0; i < r->n; i++)
        if (strcmp(r->entries[i].key, key) == 0)
            return &r->entries[i];
    return NULL;
}

static bool decode_member(const json_t *o, const char *member, struct buf *ret)
{
    const char *text = json_string_value(json_object_get(o, member));

    return !text || base64_read(str_of(text), ret);
}

static err_t add_entries(const struct etcd *e, const json_t *range, struct etcd_result *to,
                         struct why *reterr)
{
    const json_t *kvs = json_object_get(range, "kvs");
    size_t skipped = strlen(etcd_get_config(e)->prefix) + 1;

    to->has_more = json_is_true(json_object_get(range, "more"));
    to->entries = mem_resize_array(to->entries, to->n + json_array_size(kvs) + 1, sizeof(*to->entries));
    for (size_t i = 0; i < json_array_size(kvs); i++) {
        const json_t *kv = json_array_get(kvs, i);
        struct etcd_entry *entry = &to->entries[to->n++];
        OWNED_BUF key = { 0 };

        *entry = (struct etcd_entry){ .created = etcd_get_number(kv, "create_revision"),
                                      .modified = etcd_get_number(kv, "mod_revision"),
                                      .lease = etcd_get_number(kv, "lease") };
        if (!decode_member(kv, "key", &key) || key.n < skipped || !decode_member(kv, "value", &entry->value))
            return why(reterr, ERR_MALFORMED, "etcd returned a malformed key or value");
        entry->key = mem_strdup(buf_text(&key) + skipped);
    }
    return ERR_OK;
}

err_t etcd_read(struct etcd *e, const struct etcd_range *range, int64_t deadline_ms, struct etcd_result *ret,
                struct why *reterr)
{
    const char *prefix = etcd_get_config(e)->prefix;
    OWNED_MEM char *end = find_prefix_end(range->prefix);
    json_auto_t *response = NULL;
    json_auto_t *request = json_pack(
        "{s:o, s:o, s:o, s:o}", "key", encode_key(prefix, range->from ? range->from : range->prefix),
        "range_end", encode_key(prefix, end), "limit", etcd_make_number(range->limit), "revision",
        etcd_make_number(range->revision));
    err_t result = etcd_call(e, "/v3/kv/range", request, deadline_ms, &response, reterr);

    etcd_result_done(ret);
    if (result)
        return result;
    ret->revision = etcd_get_number(json_object_get(response, "header"), "revision");
    ret->cluster = etcd_read_cluster(response);
    return add_entries(e, response, ret, reterr);
}

struct etcd_txn etcd_txn_begin(const struct etcd *e)
{
    return (struct etcd_txn){ .prefix = etcd_get_config(e)->prefix,
                              .request = json_pack("{s:[], s:[], s:[]}", "compare", "success", "failure") };
}

void etcd_txn_done(struct etcd_txn *t)
{
    json_decref(t->request);
    *t = (struct etcd_txn){ 0 };
}

static void add_condition(struct etcd_txn *t, const char *key, const char *target, const char *member,
                          int64_t revision)
{
    json_array_append_new(json_object_get(t->request, "compare"),
                          json_pack("{s:o, s:s, s:s, s:o}", "key", encode_key(t->prefix, key), "result",
                                    "EQUAL", "target", target, member, etcd_make_number(revision)));
}

void etcd_require_created(struct etcd_txn *t, const char *key, int64_t revision)
{
    add_condition(t, key, "CREATE", "create_revision", revision);
}

void etcd_require_modified(struct etcd_txn *t, const char *key, int64_t revision)
{
    add_condition(t, key, "MOD", "mod_revision", revision);
}

static void add_operation(struct etcd_txn *t, const char *kind, const char *key, json_t *members)
{
    json_object_set_new(members, "key", encode_key(t->prefix, key));
    json_array_append_new(json_object_get(t->request, "success"), json_pack("{s:o}", kind, members));
    t->operations++;
    t->bytes += 2 * (strlen(t->prefix) + strlen(key));
}

void etcd_put(struct etcd_txn *t, const char *key, struct slice value, int64_t lease)
{
    add_operation(t, "request_put", key,
                  json_pack("{s:o, s:o}", "value", encode_bytes(value), "lease", etcd_make_number(lease)));
    t->bytes += value.n;
}

void etcd_put_json(struct etcd_txn *t, const char *key, json_t *value, int64_t lease)
{
    OWNED_MEM char *text = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);

    INVARIANT(text);
    json_decref(value);
    etcd_put(t, key, slice_make(text, strlen(text)), lease);
}

void etcd_delete(struct etcd_txn *t, const char *from, const char *to)
{
    add_operation(t, "request_delete_range", from,
                  json_pack("{s:o*}", "range_end", to ? encode_key(t->prefix, to) : NULL));
}

void etcd_delete_prefix(struct etcd_txn *t, const char *prefix)
{
    OWNED_MEM char *end = find_prefix_end(prefix);

    etcd_delete(t, prefix, end);
}

void etcd_read_on_failure(struct etcd_txn *t, const char *key)
{
    json_array_append_new(json_object_get(t->request, "failure"),
                          json_pack("{s:{s:o}}", "request_range", "key", encode_key(t->prefix, key)));
}

err_t etcd_commit(struct etcd *e, const struct etcd_txn *t, int64_t deadline_ms, struct etcd_result *ret,
                  struct why *reterr)
{
    json_auto_t *response = NULL;
    const json_t *responses;
    err_t result;

    INVARIANT(t->operations <= ETCD_OPERATIONS_MAX && t->bytes <= ETCD_TXN_BYTES_MAX);
    etcd_result_done(ret);
    result = etcd_call(e, "/v3/kv/txn", t->request, deadline_ms, &response, reterr);
    if (result)
        return result;
    ret->succeeded = json_is_true(json_object_get(response, "succeeded"));
    ret->revision = etcd_get_number(json_object_get(response, "header"), "revision");
    responses = json_object_get(response, "responses");
    for (size_t i = 0; !result && !ret->succeeded && i < json_array_size(responses); i++)
        result = add_entries(e, json_object_get(json_array_get(responses, i), "response_range"), ret, reterr);
    return result;
}

static err_t call_lease(struct etcd *e, const char *path, const char *member, int64_t value,
                        int64_t deadline_ms, json_t **ret, struct why *reterr)
{
    json_auto_t *request = json_pack("{s:o}", member, etcd_make_number(value));

    return etcd_call(e, path, request, deadline_ms, ret, reterr);
}

err_t etcd_grant_lease(struct etcd *e, int64_t ttl_s, int64_t deadline_ms, int64_t *ret_lease,
                       struct why *reterr)
{
    json_auto_t *response = NULL;
    err_t result = call_lease(e, "/v3/lease/grant", "TTL", ttl_s, deadline_ms, &response, reterr);

    if (result)
        return result;
    *ret_lease = etcd_get_number(response, "ID");
    if (!*ret_lease || etcd_get_number(response, "TTL") < ttl_s)
        return why(reterr, ERR_MALFORMED, "etcd did not grant a lease of %lld seconds", (long long)ttl_s);
    return ERR_OK;
}

err_t etcd_renew_lease(struct etcd *e, int64_t lease, int64_t deadline_ms, struct why *reterr)
{
    json_auto_t *response = NULL;
    err_t result = call_lease(e, "/v3/lease/keepalive", "ID", lease, deadline_ms, &response, reterr);
    const json_t *renewed = json_object_get(response, "result");

    if (result)
        return result;
    if (!renewed)
        return why(reterr, ERR_MALFORMED, "etcd returned no result for the renewal of a lease");
    return etcd_get_number(renewed, "TTL") > 0 ? ERR_OK : why(reterr, ERR_NOT_FOUND, "the lease has expired");
}

err_t etcd_revoke_lease(struct etcd *e, int64_t lease, int64_t deadline_ms, struct why *reterr)
{
    json_auto_t *response = NULL;
    err_t result = call_lease(e, "/v3/kv/lease/revoke", "ID", lease, deadline_ms, &response, reterr);

    return result == ERR_NOT_FOUND ? ERR_OK : result;
}

int64_t etcd_get_probe_ms(const struct etcd_config *config)
{
    return config->lease_s * 1000 / 3 < PROBE_MS_MAX ? config->lease_s * 1000 / 3 : PROBE_MS_MAX;
}

static json_t *describe_endpoint(struct etcd *e, unsigned i, struct etcd_sighting *ret)
{
    const struct etcd_config *config = etcd_get_config(e);
    const char *url = config->endpoints[i];
    json_auto_t *status = NULL, *problem = NULL;
    uint64_t selected = etcd_get_cluster(e);
    const json_t *leader;
    struct why reason;

    *ret = (struct etcd_sighting){ 0 };
    if (etcd_call_endpoint(e, i, "/v3/maintenance/status", NULL, etcd_get_probe_ms(config), &status,
                           &reason)) {
        size_t skipped = strncmp(reason.text, url, strlen(url)) == 0 ? strlen(url) + 2 : 0;

        return json_pack("{s:s, s:b, s:o*}", "url", url, "healthy", 0, "problem",
                         json_string(reason.text + skipped));
    }
    ret->cluster = etcd_read_cluster(status);
    ret->clock_offset_ms = etcd_get_date_ms(e) ? etcd_get_date_ms(e) - clock_mono_ms() : 0;
    leader = json_object_get(status, "leader");
    if (selected && ret->cluster != selected)
        problem =
            json_sprintf(ETCD_OTHER_CLUSTER, (unsigned long long)ret->cluster, (unsigned long long)selected);
    else
        problem = json_incref(json_array_get(json_object_get(status, "errors"), 0));
    return json_pack("{s:s, s:b, s:O*, s:b, s:I, s:O*}", "url", url, "healthy", leader && !problem, "version",
                     json_object_get(status, "version"), "leader",
                     json_equal(leader, json_object_get(json_object_get(status, "header"), "member_id")),
                     "databaseBytes", (json_int_t)etcd_get_number(status, "dbSize"), "problem", problem);
}

json_t *etcd_describe_endpoints(struct etcd *e, struct etcd_sighting *ret_sightings)
{
    json_t *endpoints = json_array();

    for (unsigned i = 0; i < etcd_get_config(e)->endpoints_n; i++)
        json_array_append_new(endpoints, describe_endpoint(e, i, &ret_sightings[i]));
    return endpoints;
}
