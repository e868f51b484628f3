/* A leader verifies the object from which a follower is to restart its log (fetcher_bootstrap.c). Otherwise,
 * damage in it would keep the follower out of sync until the next upload. */
#include "broker/tiering/tiering_internal.h"

struct restart_check {
    struct job job;
    struct broker *b;
    struct uuid topic_id;
    int32_t partition;
    int64_t generation, asked_ms, end;
    struct remote_place place;
    struct remote_segment segment;
    err_t result;
};

static void run_check(struct job *j)
{
    struct restart_check *c = container_of(j, struct restart_check, job);
    struct why reason; /* the comparison that follows reports the damage */

    c->result = remote_verify(&c->place, &c->segment, false, &reason);
}

static void require_confirmation(struct tier_partition *t, const struct restart_check *c)
{
    t->restart = (struct tier_restart){ .asked_ms = tier_now_ms(t->all), .end = c->end, .has_damage = true };
    if (t->core.confirmed > c->segment.base) /* the damage is newer than the comparison */
        t->core.confirmed = 0;
    tier_schedule(t, 0);
}

static void end_check(struct job *j)
{
    struct restart_check *c = container_of(j, struct restart_check, job);
    struct partition *p = topic_partition(replicas_topic_by_id(&c->b->replicas, &c->topic_id), c->partition);
    struct tier_partition *t = p ? p->tier : NULL;

    /* An Express leader finds a missing object in its listing. */
    if (t && t->generation == c->generation && t->restart.asked_ms == c->asked_ms &&
        (t->all->is_express ? c->result == ERR_CORRUPT : tier_is_damage(c->result)))
        require_confirmation(t, c);
    mem_free(c);
}

void tier_verify_restart(struct tier_partition *t, int64_t end)
{
    const struct log *l = t->p->log;
    const struct remote_segment *s = catalog_find_epoch(&t->core.catalog, end - 1, log_epoch_of(l, end - 1));
    struct restart_check *c;

    if (!s || end <= log_local_start_offset(l))
        return;
    c = mem_new(struct restart_check);
    *c = (struct restart_check){ .job = { .run = run_check, .done = end_check }, .b = t->all->b,
                                 .topic_id = t->p->topic->id, .partition = t->p->index,
                                 .generation = t->generation, .asked_ms = t->restart.asked_ms,
                                 .end = end, .place = t->place, .segment = *s };
    tier_submit_job(t->all, POOL_LEADER, &c->job);
}

bool tier_has_failed_restart(const struct tier_partition *t, int64_t offset)
{
    const struct log *l = t->p->log;
    int64_t confirmed = tier_find_confirmed(&t->core, tier_make_lineage(l), log_local_start_offset(l));

    return t->restart.has_damage && t->restart.answered_ms && confirmed < t->restart.end &&
           confirmed <= offset;
}
