#include "broker/backup/backup_internal.h"

#include "broker/config/tiering_config.h"

enum { THREADS = 7, JOB_COST = 1 << 30 };

struct backup *backup_new(struct broker *b)
{
    struct backup *k;

    if (!b->tiering || !b->tiering->is_express)
        return NULL;
    k = mem_new(struct backup);
    k->b = b;
    k->pool = jobs_new(b->loop, "klamm-backup");
    jobs_set_limit(k->pool, THREADS);
    k->member = member_new(k);
    k->director = director_new(k);
    k->pack_scrub = pack_scrub_new(k);
    k->point_scrub = point_scrub_new(k);
    return k;
}

struct backup *backup_free(struct backup *k)
{
    if (!k)
        return NULL;
    k->is_stopping = true;
    object_store_interrupt(k->b->tiering->store);
    jobs_free(k->pool);
    point_scrub_free(k->point_scrub);
    pack_scrub_free(k->pack_scrub);
    director_free(k->director);
    member_free(k->member);
    mem_free(k);
    return NULL;
}

bool backup_find_place(const struct backup *k, struct point_place *ret)
{
    const struct tiering *all = k->b->tiering;

    *ret = (struct point_place){ .store = all->store, .data_key = all->has_key ? all->key : NULL };
    return tiering_find_store_id(k->b->image, &ret->store_id);
}

void backup_submit_job(struct backup *k, struct job *j)
{
    j->cost = JOB_COST;
    job_submit(k->pool, j);
}

struct tier_partition *backup_find_partition(const struct broker *b, const struct pack_position *x)
{
    const struct topic *topic = replicas_topic_by_id(&b->replicas, &x->topic_id);
    const struct partition *p = topic_partition(topic, x->partition);

    return p && p->log && p->tier && p->tier->led_epoch == x->leader_epoch ? p->tier : NULL;
}

void backup_unpin(const struct broker *b, const struct pack_position *positions, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct tier_partition *t = backup_find_partition(b, &positions[i]);

        if (!t)
            continue;
        t->backup.is_pinned = false;
        if (t->backup.floor < t->uploaded)
            tier_schedule(t, 0);
    }
}
