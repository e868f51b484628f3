/* Another number of replicas for a topic: klamm's own call, for MSK has none. docs/reference/klamm-api.md. */
#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"

static void finish(struct call *c, const json_t *answer)
{
    const char *topic = arena_text(c->arena, c->parameters[1]);
    json_t *replicas = json_object_get(c->body, "replicationFactor");

    if (!admin_is_good(c, answer))
        return;
    admin_event(c, "TOPIC_UPDATED",
                json_pack("{s:s, s:O}", "topicName", topic, "replicationFactor", replicas),
                "The replication factor of topic %s was set to %lld.", topic,
                (long long)json_integer_value(replicas));
    c->answer = json_pack("{s:s, s:O, s:O}", "topicName", topic, "replicationFactor", replicas,
                          "partitionsChanged", json_object_get(answer, "count"));
}

void rest_klamm_set_replicas(struct call *c)
{
    json_t *with =
        json_pack("{s:o}", "topicName", json_stringn(c->parameters[1].p, c->parameters[1].n));
    json_t *replicas = json_object_get(c->body, "replicationFactor");

    if (!with || c->parameters[1].n > ASK_TOPIC_MAX)
        call_bad(c, "topicName", "topicName: must be a UTF-8 string of at most %d characters.",
                 ASK_TOPIC_MAX);
    if (!replicas || json_is_null(replicas))
        call_bad(c, "replicationFactor",
                 "The request is missing a required parameter: replicationFactor.");
    else if (!json_is_integer(replicas) || json_integer_value(replicas) < 1 ||
             json_integer_value(replicas) > INT16_MAX)
        call_bad(c, "replicationFactor", "replicationFactor: must be an integer from 1 to %d.",
                 INT16_MAX);
    if (!with)
        with = json_object();
    json_object_set(with, "replicas", replicas);
    admin_ask(c, ADMIN_SET_REPLICAS, with, finish);
}
