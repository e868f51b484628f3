/* The metadata of both clusters. */
#include "replicator/copy/copier_internal.h"

enum { REFRESH_MS = 5000, REFRESH_GAP_MS = 200, PARTITIONS_PER_MS = 50 };

static struct broker *find_broker(const struct cluster *cluster, int32_t id)
{
    for (size_t i = 0; i < cluster->brokers_n; i++)
        if (cluster->brokers[i]->id == id)
            return cluster->brokers[i];
    return NULL;
}

static void update_brokers(struct cluster *cluster, const struct kf_metadata_response *m)
{
    for (size_t i = 0; i < cluster->brokers_n; i++) {
        cluster->brokers[i]->is_listed = false;
        cluster->brokers[i]->next_fetcher = 0;
    }
    for (int32_t i = 0; i < m->brokers_n; i++) {
        struct broker *b = find_broker(cluster, m->brokers[i].node_id);

        if (!b) {
            b = mem_new(struct broker);
            b->id = m->brokers[i].node_id;
            cluster->brokers = (struct broker **)mem_resize_array(
                (void *)cluster->brokers, cluster->brokers_n + 1, sizeof(struct broker *));
            cluster->brokers[cluster->brokers_n++] = b;
        }
        mem_free(b->endpoint.host);
        b->endpoint.host = mem_strndup(m->brokers[i].host.p, m->brokers[i].host.n);
        b->endpoint.port = (uint16_t)m->brokers[i].port;
        b->is_listed = true;
    }
}

void cluster_update_topic(struct copier *c, int side, struct topic *t,
                          const struct kf_metadata_response_metadata_response_topic *described)
{
    bool is_same = uuid_eq(&t->ids[side], &described->topic_id);

    t->ids[side] = described->topic_id;
    t->is_listed[side] = true;
    for (int32_t i = 0; i < t->partitions_n && !is_same; i++)
        t->partitions[i]->leaders[side] = (struct leader){ .epoch = -1 };
    for (int32_t i = 0; i < described->partitions_n; i++) {
        const struct kf_metadata_response_metadata_response_partition *d = &described->partitions[i];
        struct partition *p = topic_find_partition(t, d->partition_index);
        struct broker *b = find_broker(&c->clusters[side], d->leader_id);

        if (p)
            p->leaders[side] = (struct leader){ b && b->is_listed ? b : NULL, d->leader_epoch,
                                                d->isr_nodes_n };
    }
}

static void update_target_topics(struct copier *c, const struct kf_metadata_response *m)
{
    for (int32_t i = 0; i < m->topics_n; i++) {
        struct topic *t = map_get_str(&c->by_name[TARGET], m->topics[i].name);

        if (!t)
            continue;
        t->is_listed[TARGET] = false;
        t->is_denied = m->topics[i].error_code == KF_ERR_TOPIC_AUTHORIZATION_FAILED;
        if (!m->topics[i].error_code)
            cluster_update_topic(c, TARGET, t, &m->topics[i]);
    }
}

/* Without a configured id, the first one that the cluster reports is the right one. */
static bool verify_id(struct copier *c, int side, struct str id)
{
    struct cluster *cluster = &c->clusters[side];
    const char *expected = cluster->id ? cluster->id : c->spec->clusters[side].cluster_id;
    bool is_right = id.n && (!expected || str_is(id, expected));

    c->edition += is_right != cluster->is_verified;
    cluster->is_verified = is_right;
    mem_free(cluster->wrong_id);
    cluster->wrong_id = is_right ? NULL : mem_printf("%.*s", STR_ARG(id));
    if (is_right && !cluster->id)
        cluster->id = mem_strndup(id.p, id.n);
    return is_right;
}

static void fail_refresh(struct copier *c, struct cluster *cluster, err_t e, const char *reason)
{
    /* A refused login says more than another broker's being down. */
    if (e == ERR_UNAUTHENTICATED || !cluster->is_refused)
        trouble_note(c, &cluster->trouble, reason);
    cluster->is_refused |= e == ERR_UNAUTHENTICATED;
    cluster->is_outdated = true;
    cluster->refreshed_ms = c->now_ms;
    cluster->candidate++;
}

static void receive_metadata(const struct request *r, int side, const struct kf_metadata_response *m,
                             const char *failure)
{
    struct copier *c = r->copier;
    struct cluster *cluster = &c->clusters[side];
    int64_t partitions = 0;

    cluster->is_refreshing = false;
    if (r->error == ERR_CLOSED && !cluster->id && !c->spec->clusters[side].mechanism)
        failure = "the broker closed the connection at the first request; it may require SASL";
    if (!m || m->brokers_n <= 0) {
        fail_refresh(c, cluster, ERR_UNREACHABLE, m ? "the cluster lists no brokers" : failure);
        return;
    }
    trouble_clear(&cluster->trouble);
    cluster->is_refused = false;
    cluster->refreshed_ms = c->now_ms;
    if (!verify_id(c, side, m->cluster_id)) {
        cluster->candidate++;
        return;
    }
    for (int32_t i = 0; i < m->topics_n; i++)
        partitions += m->topics[i].partitions_n;
    cluster->refresh_gap_ms = partitions / PARTITIONS_PER_MS;
    update_brokers(cluster, m);
    if (side == TARGET)
        update_target_topics(c, m);
    else if (c->state.is_loaded)
        selection_update(c, m);
}

static void receive_source(struct request *r, const void *msg, const char *failure)
{
    receive_metadata(r, SOURCE, msg, failure);
}

static void receive_target(struct request *r, const void *msg, const char *failure)
{
    receive_metadata(r, TARGET, msg, failure);
}

const struct endpoint *cluster_endpoint(const struct copier *c, int side)
{
    const struct side_settings *settings = &c->o.settings->sides[side];
    const struct cluster *cluster = &c->clusters[side];

    for (size_t i = cluster->candidate;; i++) {
        size_t at = i % (settings->bootstrap_n + cluster->brokers_n);

        if (at < settings->bootstrap_n)
            return &settings->bootstrap[at];
        if (cluster->brokers[at - settings->bootstrap_n]->is_listed)
            return &cluster->brokers[at - settings->bootstrap_n]->endpoint;
    }
}

static void list_target_topics(const struct copier *c, struct arena *a, struct kf_metadata_request *m)
{
    m->topics = arena_array(a, c->topics_n + 1, sizeof(*m->topics));
    m->topics[0].name = str_of(c->state.topic.names[TARGET]);
    m->topics_n = 1;
    for (size_t i = 0; i < c->topics_n; i++)
        if (c->topics[i]->is_selected)
            m->topics[m->topics_n++].name = str_of(c->topics[i]->names[TARGET]);
}

void cluster_step(struct copier *c, int side)
{
    struct cluster *cluster = &c->clusters[side];
    int64_t gap_ms = cluster->is_outdated ? REFRESH_GAP_MS + cluster->refresh_gap_ms : REFRESH_MS;
    OWNED_ARENA a = { 0 };
    const struct endpoint *to;
    struct kf_metadata_request *m;
    struct why reason;
    err_t e;

    if (cluster->is_refreshing ||
        (cluster->refreshed_ms && !copier_is_due(c, cluster->refreshed_ms + gap_ms)))
        return;
    to = cluster_endpoint(c, side);
    e = request_connect(c, side, LANE_CONTROL, to, &reason);
    if (e) {
        if (e != ERR_AGAIN)
            fail_refresh(c, cluster, e, reason.text);
        return;
    }
    m = MESSAGE_NEW(&a, kf_metadata_request);
    m->allow_auto_topic_creation = false;
    m->topics_n = -1;
    if (side == TARGET)
        list_target_topics(c, &a, m);
    cluster->is_refreshing = true;
    cluster->is_outdated = false;
    request_send(request_new(c, NULL, side == SOURCE ? receive_source : receive_target), side, LANE_CONTROL,
                 to, KF_API_METADATA, 12, m);
}

bool clusters_are_verified(const struct copier *c)
{
    return c->clusters[SOURCE].is_verified && c->clusters[TARGET].is_verified &&
           strcmp(c->clusters[SOURCE].id, c->clusters[TARGET].id) != 0;
}

void cluster_done(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->brokers_n; i++) {
        mem_free(cluster->brokers[i]->endpoint.host);
        mem_free(cluster->brokers[i]);
    }
    mem_free((void *)cluster->brokers);
    mem_free(cluster->id);
    mem_free(cluster->wrong_id);
    trouble_clear(&cluster->trouble);
}
