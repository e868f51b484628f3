#include "replicator/topics/topic_sync.h"

#include "replicator/topics/acl_sync.h"
#include "replicator/topics/blocks.h"
#include "replicator/topics/config_sync.h"
#include "replicator/topics/creation.h"
#include "replicator/topics/finish.h"
#include "replicator/topics/guard.h"
#include "replicator/topics/inspection.h"

enum { PAUSE_MIN_MS = 20, PAUSE_MAX_MS = 4000, CONFIRMATION_MS = 200, ACL_INTERVAL_MS = 30000 };

struct schedule {
    int64_t configs_ms, acls_ms; /* when each is due */
};

static bool take_turn(int64_t *due_ms, int64_t now_ms, int64_t interval_ms)
{
    if (now_ms < *due_ms)
        return false;
    *due_ms = now_ms + interval_ms;
    return true;
}

static void run_round(struct topic_table *t, struct schedule *s)
{
    OWNED_ARENA a = { 0 };
    int64_t now_ms = t->context.now_ms;

    if (!inspect_presence(t))
        return;
    if (t->state.presence == PRESENCE_MISSING)
        create_state_topic(t);
    if (t->state.presence != PRESENCE_EXISTS || !inspect_state_topic(t, &a) || !t->context.reference)
        return;
    guard_read_answers(t);
    if (t->is_source_reachable)
        create_missing_topics(t);
    sync_configs(
        t, take_turn(&s->configs_ms, now_ms, config_choose_interval_ms(t->context.has_identical_names)));
    if (topic_table_is_stopping(t))
        return;
    create_missing_partitions(t);
    finish_topics(t);
    sync_acls(t, take_turn(&s->acls_ms, now_ms, ACL_INTERVAL_MS));
    (void)inspect_limits(t);
    t->context.reference = NULL;
}

/* The pause grows with the time for which the topic has been incomplete. */
static int64_t choose_topic_pause(struct synced_topic *topic, int64_t now_ms)
{
    if (topic->limits && topic->partitions >= topic->wanted_partitions && !topic->inquiry_ms) {
        topic->incomplete_since_ms = 0;
        return PAUSE_MAX_MS;
    }
    if (!topic->incomplete_since_ms)
        topic->incomplete_since_ms = now_ms;
    return PAUSE_MIN_MS + (now_ms - topic->incomplete_since_ms) / 2;
}

static int64_t choose_pause(struct topic_table *t, const struct schedule *s)
{
    int64_t now_ms = t->context.now_ms, pause_ms = PAUSE_MAX_MS;

    for (size_t i = 0; i <= t->topics_n; i++) {
        int64_t ms = choose_topic_pause(i < t->topics_n ? t->topics[i] : &t->state, now_ms);

        pause_ms = ms < pause_ms ? ms : pause_ms;
    }
    if (s->configs_ms > now_ms && s->configs_ms - now_ms < pause_ms)
        pause_ms = s->configs_ms - now_ms;
    return pause_ms;
}

void topic_sync_run(struct board *board)
{
    struct schedule schedule = { 0 };
    struct topic_table table = topic_table_make(board);
    uint64_t wakes = 0;
    int64_t pause_ms = 0;

    while (board_wait(board, &wakes, pause_ms)) {
        bool is_verified = topic_table_refresh(&table), is_confirming = sync_blocks(&table);

        if (json_object_size(table.blocks)) /* a silent target makes the round slow */
            topic_table_post(&table);
        pause_ms = PAUSE_MAX_MS;
        if (is_verified) {
            run_round(&table, &schedule);
            pause_ms = choose_pause(&table, &schedule);
        }
        if (is_confirming && pause_ms > CONFIRMATION_MS)
            pause_ms = CONFIRMATION_MS;
        topic_table_post(&table);
    }
    topic_table_done(&table);
}
