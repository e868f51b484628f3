#include "broker/runtime/holding.h"

#include "broker/config/topic_config.h"
#include "broker/server/broker.h"
#include "broker/server/housekeeping.h"
#include "broker/runtime/offline.h"
#include "broker/tiering/tiering.h"

/* Partitions that are elected together share one pass over the restore point. */
enum { GATHER_MS = 50 };

/* A topic that enables unclean elections has chosen not to wait for a replica that has records. */
static bool may_lack_records(const struct broker *b, const struct partition *p,
                             const struct partition_state *s)
{
    struct config_levels levels = config_levels(b->config, b->image);

    if (!p->topic->config.remote_generation && !p->topic->config.backup_generation)
        return false;
    if (p->was_emptied || p->is_held)
        return true;
    return s->leader_recovery && p->log &&
           (log_end_offset(p->log) == 0 ||
            !topic_config_bool(&levels, str_of(p->topic->name), "unclean.leader.election.enable"));
}

bool holding_update(struct broker *b, struct partition *p, const struct partition_state *s)
{
    int32_t self = b->config->node_id;

    if (p->fetched && !s->leader_recovery &&
        (ids_has(s->isr, s->isr_n, self) || ids_has(s->elr, s->elr_n, self)))
        p->was_emptied = false;
    p->is_held = b->recovery_timer && s->leader == self && p->released_epoch != s->leader_epoch + 1 &&
                 !(p->leads && p->leader && p->leader_epoch == s->leader_epoch) && may_lack_records(b, p, s);
    if (p->is_held && !b->recovery_timer->slot)
        loop_timer_in(b->loop, b->recovery_timer, GATHER_MS);
    return p->is_held;
}

/* The next publication of its topic opens the log if necessary, and sets the role. */
static void publish_soon(struct broker *b, struct partition *p)
{
    p->needs_role = true;
    house_unopened(b->house);
    house_name_free(b->house);
}

void holding_release(struct broker *b, struct partition *p)
{
    p->released_epoch = p->leader_epoch + 1;
    p->is_held = p->was_emptied = false;
    publish_soon(b, p);
}

void holding_close(struct broker *b, struct partition *p)
{
    tiering_forget(p);
    offline_close_replica(b, p);
    p->repairing = true;
}

void holding_reopen(struct broker *b, struct partition *p, struct log_dir *dir, const char *topic,
                    int32_t index)
{
    if (p)
        p->repairing = false;
    if (!p || !partition_is_hosted(p)) {
        releasing_unopened(b, dir, topic, index);
        return;
    }
    p->unopened = true;
    publish_soon(b, p);
}
