#include "agent/watch/sync.h"

#include <stdio.h>

#include "api/kafka/ids.h"

enum { CONNECT_MS = 2000, ANSWER_MS = 10000 };

typedef struct kf_metadata_response_metadata_response_partition partition_in;

static bool misses(const partition_in *p, int32_t node_id,
                   enum sync_goal goal)
{
    bool in_sync = ids_has(p->isr_nodes, p->isr_nodes_n, node_id);

    if (goal == SYNC_CAUGHT_UP)
        return !in_sync && ids_has(p->replica_nodes, p->replica_nodes_n, node_id);
    return in_sync && p->isr_nodes_n < p->replica_nodes_n;
}

int sync_missing(const struct kf_metadata_response *m, int32_t node_id, enum sync_goal goal, char *ret)
{
    struct str topic = str_of("");
    int32_t partition = 0;
    int n = 0;

    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t p = 0; p < m->topics[t].partitions_n; p++) {
            if (!misses(&m->topics[t].partitions[p], node_id, goal) || n++)
                continue;
            topic = m->topics[t].name;
            partition = m->topics[t].partitions[p].partition_index;
        }
    ret[0] = '\0';
    if (n)
        (void)snprintf(ret, SYNC_REASON_BYTES, "%s: %d partitions are not in sync, such as %.*s-%d",
                       goal == SYNC_CAUGHT_UP ? "catching up" : "waiting to stop", n,
                       (int)(topic.n < 200 ? topic.n : 200), topic.p, partition);
    return n;
}

static void try_again(void *ctx)
{
    struct sync *s = ctx;

    s->wait_ms = s->wait_ms * 3 / 2 + 1;
    if (s->wait_ms > SYNC_MS_MAX)
        s->wait_ms = SYNC_MS_MAX;
    kf_link_wake_in(&s->link, s->wait_ms);
}

static void note(struct sync *s, const char *reason)
{
    int64_t now_ms = loop_now_ms(s->link.loop);

    if (strcmp(s->reason, reason) == 0 || (s->said_ms && now_ms - s->said_ms < SYNC_SAY_MS))
        return;
    (void)snprintf(s->reason, sizeof(s->reason), "%s", reason);
    s->said_ms = now_ms;
    if (s->waits)
        s->waits(s);
}

static void on_metadata(void *ctx, err_t e, const void *msg, int16_t version)
{
    char reason[SYNC_REASON_BYTES];
    struct sync *s = ctx;

    (void)version;
    if (e)
        return; /* the channel goes down: the link calls try_again */
    if (sync_missing(msg, s->node_id, s->goal, reason)) {
        note(s, reason);
        try_again(s);
        return;
    }
    sync_end(s);
    s->reached(s);
}

static void ask(void *ctx)
{
    struct kf_metadata_request all_topics = { .topics_n = -1 };
    struct sync *s = ctx;

    kf_link_call(&s->link, KF_API_METADATA, &all_topics, ANSWER_MS, on_metadata);
}

void sync_begin(struct sync *s, enum sync_goal goal)
{
    sync_end(s);
    s->goal = goal;
    s->under_way = true;
    s->link.connect_timeout_ms = CONNECT_MS;
    s->link.ready = ask;
    s->link.failed = try_again;
    s->link.ctx = s;
    s->wait_ms = SYNC_MS_MIN;
    s->said_ms = 0;
    kf_link_wake_in(&s->link, 0);
}

void sync_end(struct sync *s)
{
    kf_link_close(&s->link);
    s->under_way = false;
    s->reason[0] = '\0';
}
