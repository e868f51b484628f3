#include "broker/storage/repairing.h"

#include "broker/config/tiering_config.h"
#include "broker/config/topic_config.h"
#include "broker/server/broker.h"
#include "broker/server/flushing.h"
#include "broker/server/housekeeping.h"
#include "broker/server/replica_events.h"
#include "common/log.h"

enum { SUBSTITUTE_WAIT_MS = 10000 };

/* The partition may go meanwhile. */
struct repair {
    struct flusher_task task;
    struct broker *b;
    struct log_dir *dir;
    char *topic;
    struct uuid topic_id;
    int32_t index;
    struct log_config config;
    enum replica_damage damage;
    int64_t from;
    struct why reason;
    err_t error;
};

bool repairing_is_leftover(const struct broker *b, const struct partition *p)
{
    struct log_dir_remains remains;

    return log_dir_describe(p->dir, str_of(p->topic->name), p->index, &remains) &&
           !uuid_is_zero(&remains.topic_id) && !image_topic_by_id(b->image, &remains.topic_id);
}

bool repairing_is_allowed(const struct broker *b, const struct partition *p, const struct partition_state *s,
                          enum replica_damage damage)
{
    struct config_levels levels = config_levels(b->config, b->image);
    int32_t id = b->config->node_id;

    /* The leader may be adding the replica to the ISR just now. The controller's answer rules that out. */
    if (p->was_serving && !partition_replica_is_lost(s, id))
        return false;
    if (s->leader >= 0 && s->leader != id && !ids_has(s->isr, s->isr_n, id) && !ids_has(s->elr, s->elr_n, id))
        return true;
    /* A sole replica has no follower that would truncate, and these repairs destroy no record. */
    if (s->replicas_n == 1 && damage != DAMAGE_RECORDS &&
        (damage != DAMAGE_FOREIGN || repairing_is_leftover(b, p)))
        return true;
    /* The controller prefers any other replica, so it must know first that this one is damaged. */
    return s->leader < 0 && (s->replicas_n == 1 || partition_replica_is_lost(s, id)) &&
           topic_config_bool(&levels, str_of(p->topic->name), "unclean.leader.election.enable");
}

static bool is_next_leader(const struct broker *b, const struct partition_state *s)
{
    int32_t last = s->last_known_elr_n ? s->last_known_elr[0] : -1;

    return s->leader < 0 && b->config->node_id == (s->isr_n ? s->isr[0] : s->elr_n ? s->elr[0] : last);
}

/* A replica that is not eligible may be intact. The controller gets time to elect it, and only a replica
 * without files then takes precedence. */
bool repairing_needs_store(const struct broker *b, struct partition *p, const struct partition_state *s)
{
    int64_t now_ms = loop_now_ms(b->loop), since_ms = p->leaderless_ms;
    bool has_candidate = false;

    p->leaderless_ms = 0;
    if (p->repairing || !tiering_is_express(b->config) || !is_next_leader(b, s))
        return false;
    for (int32_t i = 0; i < s->replicas_n; i++) {
        int32_t id = s->replicas[i];

        if (partition_replica_is_lost(s, id))
            continue;
        if (id == b->config->node_id || ids_has(s->isr, s->isr_n, id) || ids_has(s->elr, s->elr_n, id))
            return false;
        has_candidate = true;
    }
    if (!has_candidate || p->damage != DAMAGE_MISSING)
        return !has_candidate;
    if (since_ms && now_ms - since_ms >= SUBSTITUTE_WAIT_MS)
        return true;
    p->leaderless_ms = since_ms ? since_ms : now_ms;
    return false;
}

static void run(struct flusher_task *t)
{
    struct repair *r = container_of(t, struct repair, task);

    if (r->damage == DAMAGE_MISSING)
        return;
    if (r->damage != DAMAGE_FOREIGN)
        r->error = log_dir_repair_ahead(r->dir, str_of(r->topic), r->index, &r->topic_id, &r->config,
                                        r->from, &r->reason);
    if (r->damage != DAMAGE_FOREIGN && r->error != ERR_CONFLICT)
        return;
    r->error = log_dir_set_aside(r->dir, str_of(r->topic), r->index, true);
    if (r->error)
        (void)why(&r->reason, r->error, "cannot rename the partition's directory: %s", err_text(r->error));
    else
        log_event(LOG_WARN, "stray_partition", "dir=%s topic=%s partition=%d", log_dir_path(r->dir), r->topic,
                  r->index);
}

/* ERR_BUSY: it is still being closed. */
static void is_repaired(struct repair *r, struct partition *p)
{
    p->repairing = false;
    if (r->error == ERR_BUSY || r->error == ERR_NO_SPACE) {
        p->unopened = true;
        house_unopened(r->b->house);
        return;
    }
    if (r->error) {
        log_event(LOG_ERROR, "replica_not_repaired", "topic=%s partition=%d error=%s reason=\"%s\"", r->topic,
                  r->index, err_name(r->error), r->reason.text);
        return;
    }
    if (p->damaged)
        replica_status_event(
            r->b, p, REPLICA_REPAIRED, "%s, and the missing records are being fetched from the leader",
            r->damage == DAMAGE_FOREIGN ? "the replica's directory was renamed and replaced with an empty one"
                                        : "the log was truncated to remove the damaged records");
    p->damaged = p->was_serving = false;
    p->unopened = true;
    house_unopened(r->b->house);
    house_name_free(r->b->house);
}

static void done(struct flusher_task *t)
{
    struct repair *r = container_of(t, struct repair, task);
    struct partition *p = topic_partition(replicas_topic_by_id(&r->b->replicas, &r->topic_id), r->index);

    if (p && p->repairing)
        is_repaired(r, p);
    mem_free(r->topic);
    mem_free(r);
}

void repairing_begin(struct broker *b, struct partition *p)
{
    struct repair *r;

    if (p->repairing)
        return;
    p->repairing = true;
    r = mem_new(struct repair);
    *r = (struct repair){ .task = { .run = run, .done = done }, .b = b, .dir = p->dir,
                          .topic = mem_strdup(p->topic->name), .topic_id = p->topic->id, .index = p->index,
                          .config = p->topic->config, .damage = p->damage, .from = p->damaged_from };
    flusher_do(flushing_of(b, p->dir), &r->task);
}
