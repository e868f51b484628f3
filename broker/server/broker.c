#include "broker/server/broker.h"

#include "api/kafka/release.h"
#include "broker/config/topic_config.h"

const struct feature_support broker_features[] = {
    { "metadata.version", METADATA_VERSION_MIN, METADATA_VERSION_LATEST },
    { "kraft.version", 0, 1 },
    { "transaction.version", 0, 2 },
    { "group.version", 0, 1 },
    { "share.version", 0, 1 },
    { "streams.version", 0, 1 },
    { "eligible.leader.replicas.version", 0, 1 },
};

const unsigned broker_features_n = ARRAY_LEN(broker_features);

uint16_t broker_port(const struct broker *b, const char *listener)
{
    for (unsigned i = 0; i < b->listeners_n; i++)
        if (strcmp(b->listener_names[i], listener) == 0)
            return listener_port(b->listeners[i]);
    return 0;
}

const struct endpoint *broker_endpoint(const struct broker_registration *reg, const char *listener)
{
    for (int32_t i = 0; reg && i < reg->endpoints_n; i++)
        if (strcmp(reg->endpoints[i].name, listener) == 0)
            return &reg->endpoints[i];
    return NULL;
}

const char *broker_choose_host(const struct broker *b, const struct request *r, const struct endpoint *e)
{
    const char *host = config_bool(b->config, "klamm.advertise.direct") ? request_find_direct_host(r) : NULL;

    return host ? host : e->host;
}

struct log_config broker_topic_config(const struct broker *b, struct str topic)
{
    struct config_levels l = config_levels(b->config, b->image);

    return topic_log_config(&l, topic);
}

int16_t partition_error(const struct broker *b, const struct partition *p)
{
    (void)b;
    if (!p->leads)
        return KF_ERR_NOT_LEADER_OR_FOLLOWER;
    return !p->log || log_broken(p->log) ? KF_ERR_KAFKA_STORAGE_ERROR : KF_ERR_NONE;
}

int16_t missing_partition_error(const struct broker *b, struct str topic, const struct uuid *id,
                                int32_t index)
{
    const struct topic_state *t =
        id ? image_topic_by_id(b->image, id) : image_topic(b->image, topic);

    if (!t)
        return id ? KF_ERR_UNKNOWN_TOPIC_ID : KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (index < 0 || index >= t->partitions_n)
        return KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;
    return KF_ERR_NOT_LEADER_OR_FOLLOWER;
}
