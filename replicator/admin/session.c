#include "replicator/admin/session.h"

#include "api/kafka/client.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/find_coordinator.h"
#include "common/clock.h"

enum { TIMEOUT_MS = 10000, NODES_MAX = 4096, LAST_SINGLE_KEY_VERSION = 3 };

struct node {
    int32_t id;
    struct endpoint address;
    struct kf_client *client; /* NULL: not connected */
    bool is_listed;           /* by the metadata that is being read */
};

struct session {
    enum replicator_side side;
    struct settings *settings;
    struct node *nodes;
    size_t nodes_n;
    int32_t controller;    /* -1: unknown */
    struct kf_client *any; /* the connection for SESSION_ANY_NODE */
    size_t next_address;   /* among the bootstrap brokers, followed by `nodes` */
};

static void release_node(struct node *n)
{
    kf_client_free(n->client);
    mem_free(n->address.host);
}

static void forget_cluster(struct session *s)
{
    while (s->nodes_n)
        release_node(&s->nodes[--s->nodes_n]);
    s->any = kf_client_free(s->any);
    s->controller = -1;
}

struct session *session_new(enum replicator_side side)
{
    struct session *s = mem_new(struct session);

    s->side = side;
    s->controller = -1;
    return s;
}

struct session *session_free(struct session *s)
{
    if (!s)
        return NULL;
    forget_cluster(s);
    mem_free(s->nodes);
    settings_free(s->settings);
    mem_free(s);
    return NULL;
}

static bool is_same_cluster(const struct replicator_cluster *a, const struct replicator_cluster *b)
{
    return strcmp(a->bootstrap, b->bootstrap) == 0 && str_eq(str_of(a->cluster_id), str_of(b->cluster_id));
}

void session_use(struct session *s, struct settings *settings)
{
    struct settings *previous = s->settings;

    s->settings = settings_ref(settings);
    if (previous && !is_same_cluster(&previous->spec.clusters[s->side], &settings->spec.clusters[s->side]))
        forget_cluster(s);
    settings_free(previous);
}

static struct node *find_node(const struct session *s, int32_t id)
{
    for (size_t i = 0; i < s->nodes_n; i++)
        if (s->nodes[i].id == id)
            return &s->nodes[i];
    return NULL;
}

static void remember_node(struct session *s, int32_t id, struct str host, int32_t port)
{
    struct node *n = find_node(s, id);

    if (id < 0 || !host.n || port < 1 || port > UINT16_MAX || (!n && s->nodes_n == NODES_MAX))
        return;
    if (n && n->address.port == port && str_is(host, n->address.host)) {
        n->is_listed = true;
        return;
    }
    if (n) {
        release_node(n);
    } else {
        s->nodes = mem_resize_array(s->nodes, s->nodes_n + 1, sizeof(*s->nodes));
        n = &s->nodes[s->nodes_n++];
    }
    *n = (struct node){ id, { mem_strndup(host.p, host.n), (uint16_t)port }, NULL, true };
}

static void update_nodes(struct session *s, const struct kf_metadata_response *m)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->nodes_n; i++)
        s->nodes[i].is_listed = false;
    for (int32_t i = 0; i < m->brokers_n; i++)
        remember_node(s, m->brokers[i].node_id, m->brokers[i].host, m->brokers[i].port);
    for (size_t i = 0; i < s->nodes_n; i++)
        if (s->nodes[i].is_listed)
            s->nodes[kept++] = s->nodes[i];
        else
            release_node(&s->nodes[i]);
    s->nodes_n = kept;
    s->controller = m->controller_id;
}

static const struct kf_metadata_request *build_metadata_request(const struct str *topics, int32_t topics_n,
                                                                struct arena *a)
{
    struct kf_metadata_request *r = MESSAGE_NEW(a, kf_metadata_request);

    r->allow_auto_topic_creation = false;
    r->topics_n = topics_n;
    r->topics = topics_n < 0 ? NULL : arena_array(a, (size_t)topics_n + 1, sizeof(*r->topics));
    for (int32_t i = 0; i < topics_n; i++)
        r->topics[i].name = topics[i];
    return r;
}

static err_t check_cluster_id(const struct session *s, const struct kf_metadata_response *m,
                              struct why *reterr)
{
    const char *expected = s->settings->spec.clusters[s->side].cluster_id;

    if (!expected || str_is(m->cluster_id, expected))
        return ERR_OK;
    return why(reterr, ERR_INVALID, "the cluster's id is %.*s, but %s is configured", STR_ARG(m->cluster_id),
               expected);
}

/* Each connection is checked, because another cluster can take over a broker's address. */
static err_t connect_to(const struct session *s, const struct endpoint *address, struct kf_client **ret,
                        struct why *reterr)
{
    OWNED(kf_client) client = NULL;
    OWNED_ARENA a = { 0 };
    const struct kf_metadata_response *m;
    err_t e = kf_client_new_secure(address->host, address->port, s->settings->sides[s->side].security,
                                   TIMEOUT_MS, &client, reterr);

    if (e)
        return e == ERR_INVALID ? ERR_UNREACHABLE : e; /* the name does not resolve */
    e = kf_client_call(client, KF_API_METADATA, -1, build_metadata_request(NULL, 0, &a), &a,
                       (const void **)&m, reterr);
    if (!e)
        e = check_cluster_id(s, m, reterr);
    if (e)
        return e;
    *ret = client;
    client = NULL;
    return ERR_OK;
}

/* A broker's refusal explains more than another broker's silence. */
static bool is_refusal(err_t e)
{
    return e == ERR_UNAUTHENTICATED || e == ERR_INVALID;
}

static err_t connect_to_any(struct session *s, struct why *reterr)
{
    const struct side_settings *side = &s->settings->sides[s->side];
    size_t n = side->bootstrap_n + s->nodes_n;
    int64_t deadline_ms = clock_mono_ms() + TIMEOUT_MS;
    err_t result = ERR_OK;

    for (size_t tried = 0; !tried || (tried < n && clock_mono_ms() < deadline_ms); tried++) {
        size_t i = s->next_address++ % n;
        struct why reason = { "" };
        err_t e = connect_to(s, i < side->bootstrap_n ? &side->bootstrap[i]
                                                      : &s->nodes[i - side->bootstrap_n].address,
                             &s->any, &reason);

        if (!e)
            return ERR_OK;
        if (!is_refusal(result))
            result = why(reterr, e, "%s", reason.text);
    }
    return result;
}

/* `*ret` is where the session keeps the connection. */
static err_t ensure_connection(struct session *s, int32_t id, struct kf_client ***ret, struct why *reterr)
{
    struct node *n = find_node(s, id == SESSION_CONTROLLER ? s->controller : id);

    *ret = n ? &n->client : &s->any;
    if (!n && id != SESSION_ANY_NODE && id != SESSION_CONTROLLER)
        return why(reterr, ERR_UNREACHABLE, "broker %d is not in the cluster's metadata", id);
    if (**ret)
        return ERR_OK;
    return n ? connect_to(s, &n->address, &n->client, reterr) : connect_to_any(s, reterr);
}

err_t session_call(struct session *s, int32_t node, int16_t api_key, int16_t version_max, const void *msg,
                   struct arena *a, const void **ret, struct why *reterr)
{
    err_t e = ERR_UNREACHABLE;

    /* kf_client_call returns ERR_UNREACHABLE, without sending, if the connection ended while it was idle. */
    for (int attempt = 0; attempt < 2 && e == ERR_UNREACHABLE; attempt++) {
        struct kf_client **client;

        e = ensure_connection(s, node, &client, reterr);
        if (e)
            return e;
        e = kf_client_call(*client, api_key, version_max, msg, a, ret, reterr);
        if (e && e != ERR_UNSUPPORTED)
            *client = kf_client_free(*client);
    }
    return e;
}

int16_t session_version(struct session *s, int32_t node, int16_t api_key)
{
    struct kf_client **client;

    if (ensure_connection(s, node, &client, NULL))
        return -1;
    return kf_client_version(*client, api_key);
}

err_t session_metadata(struct session *s, const struct str *topics, int32_t topics_n, struct arena *a,
                       const struct kf_metadata_response **ret, struct why *reterr)
{
    err_t e = session_call(s, SESSION_ANY_NODE, KF_API_METADATA, -1,
                           build_metadata_request(topics, topics_n, a), a, (const void **)ret, reterr);

    if (e)
        return e;
    e = check_cluster_id(s, *ret, reterr);
    if (!e && ((*ret)->error_code || (*ret)->brokers_n < 1))
        e = why(reterr, ERR_AGAIN, "the cluster reports no available broker");
    if (e)
        s->any = kf_client_free(s->any);
    else
        update_nodes(s, *ret);
    return e;
}

err_t session_find_coordinator(struct session *s, struct str group, int32_t *ret_node, struct why *reterr)
{
    OWNED_ARENA a = { 0 };
    struct kf_find_coordinator_request *request = MESSAGE_NEW(&a, kf_find_coordinator_request);
    const struct kf_find_coordinator_response *r;
    err_t e;

    request->key = group;
    e = session_call(s, SESSION_ANY_NODE, KF_API_FIND_COORDINATOR, LAST_SINGLE_KEY_VERSION, request, &a,
                     (const void **)&r, reterr);
    if (e)
        return e;
    if (r->error_code == KF_ERR_GROUP_AUTHORIZATION_FAILED)
        return why(reterr, ERR_FORBIDDEN, "the operation Describe on group %.*s is not authorized",
                   STR_ARG(group));
    if (r->error_code)
        return why(reterr, ERR_AGAIN, "group %.*s has no coordinator: %s", STR_ARG(group),
                   kf_error_name(r->error_code));
    remember_node(s, r->node_id, r->host, r->port);
    *ret_node = r->node_id;
    return ERR_OK;
}
