#include "broker/runtime/client_quotas.h"

#include "api/kafka/msg/client_quota_record.h"
#include "broker/metadata/record.h"
#include "broker/net/conn_limits.h"
#include "broker/net/request_counters.h"
#include "broker/server/broker.h"
#include "broker/config/topic_config.h"
#include "common/log.h"

enum { ADD_PARTITIONS_BY_BROKERS_SINCE = 4 };

typedef struct kf_client_quota_record quota;

/* What brokers send to each other. ApiVersions on their listener is included: every such connection begins
 * with it, and the agent kills a broker that does not answer it. */
static bool is_cluster_action(const struct request *r)
{
    switch (r->api_key) {
    case KF_API_FETCH: return r->fetch_kind == REQUEST_FETCH_FOLLOWER;
    case KF_API_API_VERSIONS: return r->privileged;
    case KF_API_ADD_PARTITIONS_TO_TXN: return r->api_version >= ADD_PARTITIONS_BY_BROKERS_SINCE;
    case KF_API_WRITE_TXN_MARKERS:
    case KF_API_INITIALIZE_SHARE_GROUP_STATE:
    case KF_API_READ_SHARE_GROUP_STATE:
    case KF_API_WRITE_SHARE_GROUP_STATE:
    case KF_API_DELETE_SHARE_GROUP_STATE:
    case KF_API_READ_SHARE_GROUP_STATE_SUMMARY: return true;
    default: return false;
    }
}

static int32_t charge_request(struct request *r, int64_t ns)
{
    struct broker *b = r->ctx;

    if (is_cluster_action(r))
        return 0;
    return (int32_t)client_quotas_record(&b->quotas, QUOTA_REQUEST,
                                         quota_user_name(r->principal_type, r->principal_name), r->client_id,
                                         ns, loop_now_ms(b->loop));
}

void broker_quotas_init(struct broker *b)
{
    client_quotas_init(&b->quotas, (unsigned)config_int(b->config, "quota.window.num"),
                       config_int(b->config, "quota.window.size.seconds") * 1000);
    b->quotas.is_managed = config_is_managed(b->config);
    b->request_meter.charge = charge_request;
}

/* The part of that type; false: the entity has none. */
static bool part_of(const quota *q, const char *type, struct quota_part *ret)
{
    for (int32_t i = 0; i < q->entity_n; i++) {
        if (!str_is(q->entity[i].entity_type, type))
            continue;
        *ret = (struct quota_part){ q->entity[i].entity_name.p != NULL, q->entity[i].entity_name };
        return true;
    }
    return false;
}

static void take(struct broker *b, const quota *q)
{
    struct quota_part user, client;
    const struct quota_part *u = part_of(q, "user", &user) ? &user : NULL;
    const struct quota_part *c = part_of(q, "client-id", &client) ? &client : NULL;

    if (q->remove)
        return;
    if (!u && !c) {
        if (str_is(q->key, "connection_creation_rate") && part_of(q, "ip", &user) && b->conn_limits)
            conn_limits_rate(b->conn_limits, user.name, q->value);
    } else if (str_is(q->key, "producer_byte_rate")) {
        client_quotas_limit(&b->quotas, u, c, QUOTA_PRODUCE, q->value);
    } else if (str_is(q->key, "consumer_byte_rate")) {
        client_quotas_limit(&b->quotas, u, c, QUOTA_FETCH, q->value);
    } else if (str_is(q->key, "request_percentage")) {
        client_quotas_limit(&b->quotas, u, c, QUOTA_REQUEST, q->value * QUOTA_NS_PER_PERCENT);
    }
}

void broker_quotas_renew(struct broker *b)
{
    struct arena a = { 0 };
    struct slice record;

    client_quotas_clear(&b->quotas);
    if (b->conn_limits) /* simulations have no listeners */
        conn_limits_clear_rates(b->conn_limits);
    for (size_t at = 0; image_record_next(b->image, RECORD_CLIENT_QUOTA, &at, &record);) {
        quota q;

        record_read(record, &a, &q);
        take(b, &q);
    }
    arena_done(&a);
    b->request_meter.enabled = b->quotas.limited[QUOTA_REQUEST];
}

static void limit_all(struct broker *b, enum quota_kind kind, const char *name)
{
    struct config_levels l = config_levels(b->config, b->image);
    int64_t rate = broker_config_int(&l, name);
    double limit = rate == INT64_MAX ? 0 : (double)rate;

    if (limit < b->quotas.whole[kind] || limit > b->quotas.whole[kind])
        log_event(LOG_INFO, "network_limited", "property=%s value=%lld", name, (long long)rate);
    client_quotas_whole(&b->quotas, kind, limit);
}

void broker_quotas_network(struct broker *b)
{
    limit_all(b, QUOTA_PRODUCE, "klamm.network.ingress.bytes.per.second");
    limit_all(b, QUOTA_FETCH, "klamm.network.egress.bytes.per.second");
}

int32_t broker_quotas_record(struct broker *b, enum quota_kind kind, struct request *r, struct str client,
                             int64_t bytes)
{
    int64_t ms;

    if (!client_quotas_any(&b->quotas))
        return 0;
    ms = client_quotas_record(&b->quotas, kind, quota_user_name(r->principal_type, r->principal_name), client,
                              bytes, loop_now_ms(b->loop));
    if (ms)
        request_mute(r, ms);
    return (int32_t)ms;
}
