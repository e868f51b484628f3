#include "controlplane/fleet/replicas/replica_events.h"

#include <stdio.h>
#include <string.h>

#include "api/agent/replicas.h"
#include "controlplane/store/event.h"

enum { HOUR_MS = 3600 * 1000 };

#define OMITTED "REPLICA_EVENTS_OMITTED"
#define STOPPED "STORAGE_WRITES_STOPPED"

enum event_group { GROUP_REPLICAS, GROUP_PARTITIONS, GROUP_OBJECTS, GROUP_BROKER, GROUPS };

struct event_kind {
    const char *name, *type, *verb; /* without a verb, the broker's message stands alone */
    bool is_problem;
    enum event_group group;
};

static const struct event_kind kinds[] = {
    { "replica_damaged", "REPLICA_DAMAGED", "is damaged", true, GROUP_REPLICAS },
    { "replica_differs", "REPLICA_DIFFERS", "differs from another copy", true, GROUP_REPLICAS },
    { "replica_repaired", "REPLICA_REPAIRED", "was repaired", false, GROUP_REPLICAS },
    { "partition_recovered", "PARTITION_RECOVERED", NULL, false, GROUP_PARTITIONS },
    { "partition_restored", "PARTITION_RESTORED", NULL, false, GROUP_PARTITIONS },
    { "partition_recovery_failed", "PARTITION_RECOVERY_FAILED", NULL, true, GROUP_REPLICAS },
    { "volume_empty", "VOLUME_EMPTY", NULL, false, GROUP_BROKER },
    { "restore_point_regressed", "RESTORE_POINT_REGRESSED", NULL, true, GROUP_BROKER },
    { "object_lost", "OBJECT_LOST", NULL, true, GROUP_OBJECTS },
    { "object_repaired", "OBJECT_REPAIRED", NULL, false, GROUP_OBJECTS },
};

struct broker_event {
    const struct event_kind *kind;
    const char *incarnation, *topic, *message;
    json_int_t number;
    int partition;
};

/* What the cluster's history holds about one broker. */
struct history {
    int32_t broker;
    int64_t now_ms;
    json_t *numbers;  /* the highest event number by incarnation */
    json_t *messages; /* the last message by replica */
    int recent_counts[GROUPS];
    bool has_omitted, are_writes_stopped;
};

static bool decode_event(json_t *o, struct broker_event *ret)
{
    const char *kind;

    if (json_unpack(o, "{ss sI ss ss si ss}", "incarnation", &ret->incarnation, "number", &ret->number,
                    "kind", &kind, "topic", &ret->topic, "partition", &ret->partition, "message",
                    &ret->message) || strlen(ret->incarnation) >= PROCESS_INCARNATION_BYTES)
        return false;
    ret->kind = NULL; /* of a newer broker: acknowledged, but not recorded */
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (strcmp(kind, kinds[i].name) == 0)
            ret->kind = &kinds[i];
    return true;
}

static json_t *describe_broker(const struct process *p)
{
    return json_pack("{ss si ss ss}", "process", "broker", "id", p->node_id, "node", p->host, "zone",
                     p->zone);
}

static void remember_event(struct history *h, const struct broker_event *e, const char *message)
{
    OWNED_MEM char *replica = mem_printf("%s-%d", e->topic, e->partition);

    json_object_set_new(h->numbers, e->incarnation, json_integer(e->number));
    json_object_set_new(h->messages, replica, json_string(message));
}

static void read_history(void *ctx, const struct event *stored)
{
    struct history *h = ctx;
    bool is_recent = h->now_ms - stored->at_ms < HOUR_MS;
    struct broker_event e = { .topic = "", .partition = -1 };

    if (json_integer_value(json_object_get(stored->detail, "id")) != h->broker)
        return;
    h->are_writes_stopped = strcmp(stored->type, STOPPED) == 0;
    h->has_omitted |= is_recent && strcmp(stored->type, OMITTED) == 0;
    if (json_unpack(stored->detail, "{ss sI s?s s?i}", "incarnation", &e.incarnation, "brokerEventNumber",
                    &e.number, "topicName", &e.topic, "partition", &e.partition))
        return;
    remember_event(h, &e, stored->message);
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        h->recent_counts[kinds[i].group] += is_recent && strcmp(stored->type, kinds[i].type) == 0;
}

static void record_omission(struct store *s, const struct process *p, struct history *h)
{
    if (!h->has_omitted)
        store_put_event(s, p->cluster->arn, OMITTED, describe_broker(p),
                        "Broker %d reported too many damage, repair or recovery events within an hour, so "
                        "some are omitted here. For the full list, see the broker's log on node %s.",
                        p->node_id, p->host);
    h->has_omitted = true;
}

static char *format_message(const struct process *p, const struct broker_event *e)
{
    if (!*e->topic)
        return mem_printf("Broker %d: %s.", p->node_id, e->message);
    if (!e->kind->verb)
        return mem_printf("Partition %s-%d on broker %d: %s.", e->topic, e->partition, p->node_id,
                          e->message);
    return mem_printf("Replica %s-%d on broker %d %s: %s.", e->topic, e->partition, p->node_id, e->kind->verb,
                      e->message);
}

static void record_event(struct store *s, const struct process *p, const struct broker_event *e,
                         struct history *h)
{
    OWNED_MEM char *replica = mem_printf("%s-%d", e->topic, e->partition);
    OWNED_MEM char *message = format_message(p, e);
    int limit = e->kind->group == GROUP_PARTITIONS ? PARTITION_EVENTS_PER_HOUR : REPLICA_EVENTS_PER_HOUR;
    const char *last = json_string_value(json_object_get(h->messages, replica));
    json_t *detail;

    if (e->number <= json_integer_value(json_object_get(h->numbers, e->incarnation)) ||
        (e->kind->is_problem && last && strcmp(last, message) == 0))
        return;
    if (h->recent_counts[e->kind->group] >= limit) {
        record_omission(s, p, h);
        return;
    }
    detail = describe_broker(p);
    if (*e->topic)
        json_object_update_new(detail,
                               json_pack("{ss si}", "topicName", e->topic, "partition", e->partition));
    json_object_update_new(
        detail, json_pack("{ss sI}", "incarnation", e->incarnation, "brokerEventNumber", e->number));
    store_put_event(s, p->cluster->arn, e->kind->type, detail, "%s", message);
    remember_event(h, e, message);
    h->recent_counts[e->kind->group]++;
}

/* An agent repeats its events until a poll acknowledges them. */
static size_t count_known_events(const struct process *p, const json_t *events)
{
    struct broker_event e;

    for (size_t count = json_array_size(events); count; count--)
        if (decode_event(json_array_get(events, count - 1), &e) &&
            strcmp(e.incarnation, p->last_event.incarnation) == 0 && e.number <= p->last_event.number)
            return count;
    return 0;
}

bool replica_events_are_new(const struct process *p, const json_t *events)
{
    return count_known_events(p, events) < json_array_size(events);
}

void replica_events_record(struct store *s, struct process *p, const json_t *events, int64_t now_ms)
{
    struct history h = { .broker = p->node_id, .now_ms = now_ms };
    size_t first = count_known_events(p, events);

    if (first == json_array_size(events))
        return;
    h.numbers = json_object();
    h.messages = json_object();
    store_events_of_type(s, p->cluster->arn, "", read_history, &h);
    for (size_t i = first; i < json_array_size(events) && i < REPLICA_EVENTS_PER_REPORT; i++) {
        struct broker_event e;

        if (!decode_event(json_array_get(events, i), &e))
            continue;
        if (e.kind)
            record_event(s, p, &e, &h);
        (void)snprintf(p->last_event.incarnation, sizeof(p->last_event.incarnation), "%s", e.incarnation);
        p->last_event.number = e.number;
    }
    json_decref(h.numbers);
    json_decref(h.messages);
}

void replica_events_note_writes(struct store *s, struct process *p, bool are_stopped)
{
    struct history h = { .broker = p->node_id, .are_writes_stopped = p->writes_stopped };
    json_t *detail;

    if (!p->writes_known)
        store_events_of_type(s, p->cluster->arn, "STORAGE_WRITES_", read_history, &h);
    p->writes_known = true;
    p->writes_stopped = are_stopped;
    if (are_stopped == h.are_writes_stopped)
        return;
    detail = describe_broker(p);
    if (!are_stopped) {
        store_put_event(s, p->cluster->arn, "STORAGE_WRITES_RESUMED", detail,
                        "Broker %d is accepting writes again: the disk of node %s has enough free space.",
                        p->node_id, p->host);
        return;
    }
    json_object_set_new(detail, "whatToDo",
                        json_string("Free space on the node's disk; writes resume automatically."));
    store_put_event(s, p->cluster->arn, STOPPED, detail,
                    "Broker %d is rejecting writes: the disk of node %s is nearly full.", p->node_id,
                    p->host);
}

json_t *replica_events_acknowledge(const struct process *p)
{
    if (!p->last_event.number)
        return NULL;
    return json_pack("{ss sI}", "incarnation", p->last_event.incarnation, "number",
                     (json_int_t)p->last_event.number);
}
