#include "broker/controller/core/restored_topics.h"

#include "broker/config/express_config.h"
#include "broker/config/topic_source.h"
#include "broker/controller/core/tiered_topics.h"
#include "broker/metadata/topic_name.h"
#include "broker/security/authorizer.h"

/* An older broker would serve the partitions empty. */
static const char *check_brokers(const struct call *k)
{
    const struct broker_registration *b;

    for (size_t at = 0; (b = image_broker_next(k->c->image, &at));) {
        int16_t version = registration_find_feature(b, EXPRESS_FEATURE);

        if (version >= 0 && version < EXPRESS_VERSION_HISTORY)
            return core_text(k, "Broker %d must be upgraded before a topic can be restored.", b->id);
    }
    return NULL;
}

/* The topic shows another topic's records, so its creator must be able to grant itself any permission. */
static bool may_restore(const struct call *k)
{
    return k->who &&
           (!k->who->asker || asker_may(k->who->asker, ACL_ALTER, ACL_CLUSTER, str_of(ACL_CLUSTER_NAME)));
}

static struct refusal check_change(const struct call *k, const struct topic_state *t, const char *value)
{
    const char *before = image_config(k->c->image, RESOURCE_TOPIC, str_of(t->name), TOPIC_SOURCE_KEY);

    if (value && (!before || strcmp(before, value) != 0))
        return refuse_config(TOPIC_SOURCE_KEY " can be set only when a topic is created.");
    if (before && !value && topic_is_restoring(t))
        return refuse_config(TOPIC_SOURCE_KEY " cannot be removed until the topic has been restored. "
                                              "To cancel the restore, delete the topic.");
    return refuse_config(NULL);
}

struct refusal restored_check_topic(const struct call *k, struct str topic, const struct config_set *after)
{
    const struct topic_state *t = image_topic(k->c->image, topic);
    const char *value = config_set_get(after, TOPIC_SOURCE_KEY);

    if (t)
        return check_change(k, t, value);
    if (!value)
        return refuse_config(NULL);
    if (!may_restore(k))
        return (struct refusal){ KF_ERR_CLUSTER_AUTHORIZATION_FAILED,
                                 TOPIC_SOURCE_KEY " requires the ALTER permission on the cluster." };
    if (!tiered_is_express(k) || topic_is_internal(topic))
        return refuse_config(TOPIC_SOURCE_KEY " requires Express brokers, and a user's topic.");
    if (!restored_find_epoch(after))
        return refuse_config(TOPIC_SOURCE_KEY " must have the form POINT/TOPIC_ID/EPOCH[/partial].");
    return refuse_config(check_brokers(k));
}

int32_t restored_find_epoch(const struct config_set *s)
{
    const char *value = config_set_get(s, TOPIC_SOURCE_KEY);
    struct topic_source source;

    return value && topic_source_parse(value, &source) ? source.epoch : 0;
}
