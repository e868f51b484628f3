#include "api/kafka/cluster.h"

#include "api/kafka/errors.h"
#include "api/kafka/msg/find_coordinator.h"
#include "common/clock.h"
#include "common/invariant.h"

enum { NODES_MAX = 4096, LAST_SINGLE_KEY_VERSION = 3 };

static void release_node(struct kf_node *n)
{
    kf_client_free(n->client);
    mem_free(n->host);
    *n = (struct kf_node){ 0 };
}

static void set_node(struct kf_node *n, int32_t id, struct str host, uint16_t port)
{
    release_node(n);
    *n = (struct kf_node){ .id = id, .host = mem_strndup(host.p, host.n), .port = port };
}

static struct kf_node *append_node(struct kf_cluster *c)
{
    c->nodes = mem_resize_array(c->nodes, c->nodes_n + 1, sizeof(*c->nodes));
    c->nodes[c->nodes_n] = (struct kf_node){ 0 };
    return &c->nodes[c->nodes_n++];
}

struct kf_cluster *kf_cluster_new(const struct kf_cluster_options *o)
{
    struct kf_cluster *c = mem_new(struct kf_cluster);

    *c = (struct kf_cluster){ .o = *o, .controller = KF_ANY_BROKER };
    return c;
}

void kf_cluster_reset(struct kf_cluster *c)
{
    for (size_t i = 0; i < c->nodes_n; i++)
        release_node(&c->nodes[i]);
    release_node(&c->any);
    mem_free(c->nodes);
    *c = (struct kf_cluster){ .o = c->o, .controller = KF_ANY_BROKER };
}

struct kf_cluster *kf_cluster_free(struct kf_cluster *c)
{
    if (c)
        kf_cluster_reset(c);
    mem_free(c);
    return NULL;
}

void kf_cluster_add_bootstrap(struct kf_cluster *c, struct str host, uint16_t port)
{
    INVARIANT(c->bootstrap_n == c->nodes_n);
    set_node(append_node(c), KF_ANY_BROKER, host, port);
    c->bootstrap_n++;
}

struct kf_node *kf_cluster_find_broker(const struct kf_cluster *c, int32_t id)
{
    for (size_t i = c->bootstrap_n; i < c->nodes_n; i++)
        if (c->nodes[i].id == id)
            return &c->nodes[i];
    return NULL;
}

void kf_cluster_add_broker(struct kf_cluster *c, int32_t id, struct str host, int32_t port)
{
    struct kf_node *n = kf_cluster_find_broker(c, id);

    if (id < 0 || !host.n || port < 1 || port > UINT16_MAX || (!n && c->nodes_n >= NODES_MAX))
        return;
    if (!n || n->port != port || !str_is(host, n->host))
        set_node(n ? n : append_node(c), id, host, (uint16_t)port);
}

static bool is_listed(const struct kf_metadata_response *m, int32_t id)
{
    for (int32_t i = 0; i < m->brokers_n; i++)
        if (m->brokers[i].node_id == id)
            return true;
    return false;
}

static void replace_brokers(struct kf_cluster *c, const struct kf_metadata_response *m)
{
    size_t kept = c->bootstrap_n;

    for (size_t i = kept; i < c->nodes_n; i++)
        if (is_listed(m, c->nodes[i].id))
            c->nodes[kept++] = c->nodes[i];
        else
            release_node(&c->nodes[i]);
    c->nodes_n = kept;
    for (int32_t i = 0; i < m->brokers_n; i++)
        kf_cluster_add_broker(c, m->brokers[i].node_id, m->brokers[i].host, m->brokers[i].port);
    c->controller = m->controller_id;
}

static err_t check_cluster_id(const struct kf_cluster *c, const struct kf_metadata_response *m,
                              struct why *reterr)
{
    if (!c->o.cluster_id || str_is(m->cluster_id, c->o.cluster_id))
        return ERR_OK;
    return why(reterr, ERR_INVALID, "the cluster's id is %.*s, but %s is configured", STR_ARG(m->cluster_id),
               c->o.cluster_id);
}

/* The check matters because another cluster can take over a broker's address. */
static err_t connect_to(const struct kf_cluster *c, struct kf_node *n, struct why *reterr)
{
    OWNED_ARENA a = { 0 };
    const struct kf_metadata_response *m;
    err_t e = kf_client_new_secure(n->host, n->port, c->o.security, c->o.timeout_ms, &n->client, reterr);

    if (e || !c->o.checks_connections)
        return e == ERR_INVALID ? ERR_UNREACHABLE : e; /* the name does not resolve */
    e = kf_client_call(n->client, KF_API_METADATA, -1, &(struct kf_metadata_request){ 0 }, &a,
                       (const void **)&m, reterr);
    if (!e)
        e = check_cluster_id(c, m, reterr);
    if (e)
        n->client = kf_client_free(n->client);
    return e;
}

/* A broker's refusal explains more than another broker's silence. */
static bool is_refusal(err_t e)
{
    return e == ERR_UNAUTHENTICATED || e == ERR_INVALID;
}

static err_t connect_to_any(struct kf_cluster *c, struct why *reterr)
{
    size_t n = c->o.uses_only_bootstrap ? c->bootstrap_n : c->nodes_n;
    int64_t deadline_ms = clock_mono_ms() + c->o.timeout_ms;
    err_t result = ERR_OK;

    INVARIANT(n > 0);
    for (size_t tried = 0; !tried || (tried < n && clock_mono_ms() < deadline_ms); tried++) {
        const struct kf_node *next = &c->nodes[c->next_node++ % n];
        struct why reason = { "" };
        err_t e;

        set_node(&c->any, KF_ANY_BROKER, str_of(next->host), next->port);
        e = connect_to(c, &c->any, &reason);
        if (!e)
            return ERR_OK;
        if (!is_refusal(result))
            result = why(reterr, e, "%s", reason.text);
    }
    return result;
}

static err_t ensure_connection(struct kf_cluster *c, int32_t id, struct kf_node **ret, struct why *reterr)
{
    struct kf_node *n = kf_cluster_find_broker(c, id == KF_CONTROLLER ? c->controller : id);

    *ret = n ? n : &c->any;
    if (!n && id != KF_ANY_BROKER && id != KF_CONTROLLER)
        return why(reterr, ERR_UNREACHABLE, "broker %d is not in the cluster's metadata", id);
    if ((*ret)->client && kf_client_is_open((*ret)->client))
        return ERR_OK;
    (*ret)->client = kf_client_free((*ret)->client);
    return n ? connect_to(c, n, reterr) : connect_to_any(c, reterr);
}

err_t kf_cluster_call(struct kf_cluster *c, int32_t node, int16_t api_key, int16_t version_max,
                      const void *msg, struct arena *a, const void **ret, struct why *reterr)
{
    struct why reason = { "" };
    struct kf_node *n;
    err_t e = ensure_connection(c, node, &n, reterr);

    if (e)
        return e;
    e = kf_client_call(n->client, api_key, version_max, msg, a, ret, &reason);
    if (!e)
        return ERR_OK;
    if (e != ERR_UNSUPPORTED)
        n->client = kf_client_free(n->client);
    return why(reterr, e, "%s:%u: %s", n->host, n->port, reason.text[0] ? reason.text : err_text(e));
}

int16_t kf_cluster_version(struct kf_cluster *c, int32_t node, int16_t api_key)
{
    struct kf_node *n;

    if (ensure_connection(c, node, &n, NULL))
        return -1;
    return kf_client_version(n->client, api_key);
}

err_t kf_cluster_metadata(struct kf_cluster *c, const struct str *topics, int32_t topics_n, struct arena *a,
                          const struct kf_metadata_response **ret, struct why *reterr)
{
    struct kf_metadata_request request = { .topics_n = topics_n };
    err_t e;

    request.topics = topics_n > 0 ? arena_array(a, (size_t)topics_n, sizeof(*request.topics)) : NULL;
    for (int32_t i = 0; i < topics_n; i++)
        request.topics[i].name = topics[i];
    e = kf_cluster_call(c, KF_ANY_BROKER, KF_API_METADATA, -1, &request, a, (const void **)ret, reterr);
    if (e)
        return e;
    e = check_cluster_id(c, *ret, reterr);
    if (!e && ((*ret)->error_code || (*ret)->brokers_n < 1))
        e = why(reterr, ERR_AGAIN, "the cluster reports no available broker");
    if (e)
        release_node(&c->any);
    else
        replace_brokers(c, *ret);
    return e;
}

err_t kf_cluster_find_coordinator(struct kf_cluster *c, struct str group, int32_t *ret_node,
                                  struct why *reterr)
{
    OWNED_ARENA a = { 0 };
    struct kf_find_coordinator_request *request = MESSAGE_NEW(&a, kf_find_coordinator_request);
    const struct kf_find_coordinator_response *r;
    err_t e;

    request->key = group;
    e = kf_cluster_call(c, KF_ANY_BROKER, KF_API_FIND_COORDINATOR, LAST_SINGLE_KEY_VERSION, request, &a,
                        (const void **)&r, reterr);
    if (e)
        return e;
    if (r->error_code == KF_ERR_GROUP_AUTHORIZATION_FAILED)
        return why(reterr, ERR_FORBIDDEN, "the operation Describe on group %.*s is not authorized",
                   STR_ARG(group));
    if (r->error_code)
        return why(reterr, ERR_AGAIN, "group %.*s has no coordinator: %s", STR_ARG(group),
                   kf_error_name(r->error_code));
    kf_cluster_add_broker(c, r->node_id, r->host, r->port);
    *ret_node = r->node_id;
    return ERR_OK;
}
