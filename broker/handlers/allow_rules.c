#include "broker/handlers/allow_rules.h"

#include "broker/handlers/shared/allow.h"

#define CLUSTER(operation) { operation, ACL_CLUSTER, NULL }
#define GROUP(operation) { operation, ACL_GROUP, "group_id" }
#define TOPIC(operation, name) { operation, ACL_TOPIC, name }
#define TRANSACTION { ACL_WRITE, ACL_TRANSACTIONAL_ID, "transactional_id" }

static const struct judge_rule rules[KF_API_KEYS_MAX] = {
    [KF_API_LIST_OFFSETS] = { .items = "topics", .each = TOPIC(ACL_DESCRIBE, "name") },
    [KF_API_OFFSET_FOR_LEADER_EPOCH] = { .instead = CLUSTER(ACL_CLUSTER_ACTION),
                                         .items = "topics",
                                         .each = TOPIC(ACL_DESCRIBE, "topic") },
    [KF_API_DELETE_RECORDS] = { .items = "topics", .each = TOPIC(ACL_DELETE, "name") },
    [KF_API_DESCRIBE_PRODUCERS] = { .items = "topics", .each = TOPIC(ACL_READ, "name") },

    [KF_API_JOIN_GROUP] = { .first = allow_join },
    [KF_API_SYNC_GROUP] = { .first = allow_sync, .whole = { GROUP(ACL_READ) } },
    [KF_API_HEARTBEAT] = { .whole = { GROUP(ACL_READ) } },
    [KF_API_LEAVE_GROUP] = { .whole = { GROUP(ACL_READ) } },
    [KF_API_OFFSET_COMMIT] = { .whole = { GROUP(ACL_READ) },
                               .items = "topics",
                               .each = TOPIC(ACL_READ, "name") },
    [KF_API_OFFSET_DELETE] = { .whole = { GROUP(ACL_DELETE) },
                               .items = "topics",
                               .each = TOPIC(ACL_READ, "name") },
    [KF_API_LIST_GROUPS] = { .answer = allow_list_groups },
    [KF_API_DELETE_GROUPS] = { .items = "groups_names", .each = { ACL_DELETE, ACL_GROUP, NULL } },
    [KF_API_DESCRIBE_GROUPS] = { .items = "groups",
                                 .each = { ACL_DESCRIBE, ACL_GROUP, NULL },
                                 .answer = allow_describe_groups },
    [KF_API_CONSUMER_GROUP_HEARTBEAT] = { .whole = { GROUP(ACL_READ) },
                                          .items = "subscribed_topic_names",
                                          .each = TOPIC(ACL_DESCRIBE, NULL),
                                          .all = true },
    [KF_API_CONSUMER_GROUP_DESCRIBE] = { .items = "group_ids",
                                         .each = { ACL_DESCRIBE, ACL_GROUP, NULL },
                                         .answer = allow_describe_consumer_groups },
    [KF_API_STREAMS_GROUP_HEARTBEAT] = { .first = allow_streams },
    [KF_API_STREAMS_GROUP_DESCRIBE] = { .items = "group_ids",
                                        .each = { ACL_DESCRIBE, ACL_GROUP, NULL },
                                        .answer = allow_describe_streams_groups },
    [KF_API_SHARE_GROUP_HEARTBEAT] = { .whole = { GROUP(ACL_READ) },
                                       .items = "subscribed_topic_names",
                                       .each = TOPIC(ACL_DESCRIBE, NULL),
                                       .all = true },
    [KF_API_SHARE_GROUP_DESCRIBE] = { .items = "group_ids",
                                      .each = { ACL_DESCRIBE, ACL_GROUP, NULL },
                                      .answer = allow_describe_share_groups },
    [KF_API_SHARE_FETCH] = { .whole = { GROUP(ACL_READ) } },
    [KF_API_SHARE_ACKNOWLEDGE] = { .whole = { GROUP(ACL_READ) },
                                   .items = "topics",
                                   .each = TOPIC(ACL_READ, "name") },
    [KF_API_ALTER_SHARE_GROUP_OFFSETS] = { .whole = { GROUP(ACL_READ) },
                                           .items = "topics",
                                           .each = TOPIC(ACL_READ, "topic_name"),
                                           .answer = allow_alter_share_offsets },
    [KF_API_DELETE_SHARE_GROUP_OFFSETS] = { .whole = { GROUP(ACL_DELETE) },
                                            .items = "topics",
                                            .each = TOPIC(ACL_READ, "topic_name") },

    [KF_API_INIT_PRODUCER_ID] = { .first = allow_init_producer },
    [KF_API_ADD_PARTITIONS_TO_TXN] = { .first = allow_add_partitions },
    [KF_API_ADD_OFFSETS_TO_TXN] = { .whole = { TRANSACTION, GROUP(ACL_READ) } },
    [KF_API_END_TXN] = { .whole = { TRANSACTION } },
    [KF_API_TXN_OFFSET_COMMIT] = { .whole = { TRANSACTION, GROUP(ACL_READ) },
                                   .items = "topics",
                                   .each = TOPIC(ACL_READ, "name") },
    [KF_API_WRITE_TXN_MARKERS] = { .instead = CLUSTER(ACL_ALTER),
                                   .whole = { CLUSTER(ACL_CLUSTER_ACTION) } },
    [KF_API_DESCRIBE_TRANSACTIONS] = { .items = "transactional_ids",
                                       .each = { ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, NULL },
                                       .answer = allow_describe_transactions },
    [KF_API_LIST_TRANSACTIONS] = { .answer = allow_list_transactions },

    [KF_API_DESCRIBE_CONFIGS] = { .items = "resources",
                                  .each = { ACL_DESCRIBE_CONFIGS, 0, "resource_name" } },
    [KF_API_LIST_CONFIG_RESOURCES] = { .whole = { CLUSTER(ACL_DESCRIBE_CONFIGS) } },
    [KF_API_DESCRIBE_CLIENT_QUOTAS] = { .whole = { CLUSTER(ACL_DESCRIBE_CONFIGS) } },
    [KF_API_DESCRIBE_USER_SCRAM_CREDENTIALS] = { .whole = { CLUSTER(ACL_DESCRIBE) },
                                                 .named = true },
    [KF_API_DESCRIBE_ACLS] = { .whole = { CLUSTER(ACL_DESCRIBE) } },
    [KF_API_DESCRIBE_LOG_DIRS] = { .whole = { CLUSTER(ACL_DESCRIBE) } },
    [KF_API_ALTER_REPLICA_LOG_DIRS] = { .first = allow_move_replicas },

    [KF_API_INITIALIZE_SHARE_GROUP_STATE] = { .whole = { CLUSTER(ACL_CLUSTER_ACTION) } },
    [KF_API_READ_SHARE_GROUP_STATE] = { .whole = { CLUSTER(ACL_CLUSTER_ACTION) } },
    [KF_API_WRITE_SHARE_GROUP_STATE] = { .whole = { CLUSTER(ACL_CLUSTER_ACTION) } },
    [KF_API_DELETE_SHARE_GROUP_STATE] = { .whole = { CLUSTER(ACL_CLUSTER_ACTION) } },
    [KF_API_READ_SHARE_GROUP_STATE_SUMMARY] = { .whole = { CLUSTER(ACL_CLUSTER_ACTION) } },
};

static struct str topic_of(void *broker, const struct uuid *id)
{
    return allow_topic_name(broker, str_make("", 0), id);
}

static bool asked(struct request *r, void *msg)
{
    struct judging *j = r->judged;
    const void *answer = judge_request(j, msg);

    if (!answer)
        return true;
    r->judge = NULL;
    request_reply(r, j->api->response, answer);
    return false;
}

static const void *answering(struct request *r, const void *msg)
{
    return judge_answer(r->judged, msg);
}

void allow_begin(struct broker *b, struct request *r)
{
    static const struct request_judge judge = { asked, answering };
    static const struct judge_rule none;
    const struct judge_rule *rule = &rules[r->api_key];
    struct judging *j;

    if (!memcmp(rule, &none, sizeof(none)))
        return;
    j = arena_new(r->arena, struct judging);
    *j = (struct judging){ .who = allow_asker(b, r), .rule = rule, .api = kf_api(r->api_key),
                           .version = r->api_version, .arena = r->arena, .topic = topic_of,
                           .ctx = b };
    r->judged = j;
    r->judge = &judge;
}
