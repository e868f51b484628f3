#include "broker/runtime/node_config.h"

#include <stdio.h>

#include "api/kafka/resource.h"
#include "broker/metadata/record.h"
#include "broker/net/conn_limits.h"
#include "broker/server/batch_checks.h"
#include "broker/server/broker.h"
#include "broker/server/controller_link.h"
#include "broker/fetcher/fetcher.h"
#include "broker/runtime/node_tls.h"
#include "broker/server/roles.h"
#include "broker/config/topic_config.h"
#include "common/log.h"

enum { HEARTBEAT_CORDONED_SINCE = 2 };

static void cordon(struct broker *b, const struct config_levels *l)
{
    const char *list = broker_config_value(l, "cordoned.log.dirs");

    for (unsigned i = 0; i < b->dirs_n; i++) {
        bool cordoned = strcmp(list, "*") == 0 || config_list_has(list, b->config->log_dirs[i]);

        if (cordoned != b->dirs[i].cordoned)
            log_event(LOG_INFO, cordoned ? "directory_cordoned" : "directory_uncordoned", "dir=%s",
                      b->config->log_dirs[i]);
        b->dirs[i].cordoned = cordoned;
    }
}

/* Each property once in a process's life. */
static void warn_of(struct broker *b, const char *key, const char *value, bool per_broker)
{
    const struct config_key *k = config_broker_key_of(key, NULL);
    const char *reason = NULL;

    if (!config_dynamic_valid(key, value, per_broker))
        reason = "the property cannot be set dynamically at this level, or its value is invalid";
    else if (!k || !(k->flags & CONFIG_USED) || config_is_listener_threads(key))
        reason = k ? "the property has no effect in klamm" : "unknown property";
    if (reason && !map_set(&b->warned_configs, key, strlen(key), b))
        log_event(LOG_WARN, "property_ignored", "property=%s reason=\"%s\"", key, reason);
}

static void warn(struct broker *b, const char *node)
{
    const char *key, *value;
    size_t at = 0;

    while (image_config_next(b->image, RESOURCE_BROKER, str_of(node), &at, &key, &value))
        warn_of(b, key, value, *node);
}

void node_config_apply(struct broker *b)
{
    struct config_levels l = config_levels(b->config, b->image);

    if (b->conn_limits) /* simulations have no listeners */
        conn_limits_apply(b->conn_limits, &l);
    threads_configure(&b->threads, &l);
    if (b->batch_checks && b->threads.io_limit)
        batch_checks_set_limit(b->batch_checks, b->threads.io_limit);
    fetcher_configure(b);
    b->verifies_txns = broker_config_bool(&l, "transaction.partition.verification.enable");
    cordon(b, &l);
    node_tls_renew(b);
    warn(b, "");
    warn(b, l.node);
    roles_configured(b, &l);
}

struct uuid *node_config_cordoned(const struct broker *b, struct arena *a, int32_t *ret_n)
{
    int16_t min = 0, max = INT16_MAX;
    struct uuid *ids = arena_array(a, b->dirs_n, sizeof(*ids));

    *ret_n = -1;
    if (!b->published || image_feature(b->image, "metadata.version") < METADATA_VERSION_CORDONED ||
        !link_version_range(b->link, KF_API_BROKER_HEARTBEAT, &min, &max) ||
        max < HEARTBEAT_CORDONED_SINCE)
        return NULL;
    *ret_n = 0;
    for (unsigned i = 0; i < b->dirs_n; i++)
        if (b->dirs[i].cordoned)
            ids[(*ret_n)++] = b->dirs[i].meta.directory_id;
    return ids;
}
