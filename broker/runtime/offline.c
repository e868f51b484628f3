#include "broker/runtime/offline.h"

#include "broker/server/append_queue.h"
#include "broker/server/broker.h"
#include "broker/runtime/broker_life.h"
#include "broker/storage/cleaning.h"
#include "broker/storage/directories.h"
#include "broker/server/directories_internal.h"
#include "broker/fetcher/fetcher.h"
#include "broker/server/leading.h"
#include "broker/storage/moving.h"
#include "broker/server/producers.h"
#include "broker/server/replica_events.h"
#include "common/log.h"

void offline_close_replica(struct broker *b, struct partition *p)
{
    append_queue_stop(p, KF_ERR_KAFKA_STORAGE_ERROR);
    fetcher_stop(b, p);
    leading_stop(b, p, KF_ERR_KAFKA_STORAGE_ERROR);
    directories_forget(p);
    cleaning_forget(b, p);
    moving_forget(p, false);
    releasing_heir_closes(b, p, false);
    releasing_close(b, p->dir, p->log);
    p->log = NULL;
    producers_forget(p);
    partition_touched(p);
}

/* Of a replica that has just come here the controller may not know: the heartbeat, which names the directory,
 * would not tell it to let others lead. */
static bool knows_place(const struct broker *b, const struct partition *p, const struct broker_dir *d)
{
    const struct topic_state *t = image_topic_by_id(b->image, &p->topic->id);
    const struct partition_state *s =
        t && p->index < t->partitions_n ? &t->partitions[p->index] : NULL;

    if (!directories_known(b) || !s || !s->directories)
        return true; /* or there is nobody to tell */
    for (int32_t i = 0; i < s->replicas_n; i++)
        if (s->replicas[i] == b->config->node_id)
            return uuid_eq(&s->directories[i], &d->meta.directory_id);
    return true;
}

static void spoil(struct flusher_task *t)
{
    log_dir_spoil(container_of(t, struct broker_dir, spoil)->dir);
}

static void is_spoilt(struct flusher_task *t)
{
    (void)t;
}

static void take_offline(struct broker *b, struct broker_dir *d)
{
    struct replicas_walk at = { 0 };
    struct partition *p;

    __atomic_store_n(&d->offline, true, __ATOMIC_RELAXED); /* housekeeping looks at it */
    log_event(LOG_ERROR, "directory_offline", "dir=%s", log_dir_path(d->dir));
    d->spoil = (struct flusher_task){ .run = spoil, .done = is_spoilt };
    flusher_do(d->flusher, &d->spoil); /* the device may not answer */
    moving_dir_failed(b, d);
    while ((p = replicas_next(&b->replicas, &at))) {
        if (!p->log || p->dir != d->dir)
            continue;
        p->lost = !knows_place(b, p, d);
        offline_close_replica(b, p);
        if (p->lost)
            directories_place_wrong(b, p);
    }
}

static void close_unreadable(struct broker *b)
{
    struct replicas_walk at = { 0 };
    struct partition *p;

    b->directories->unreadable = false;
    while ((p = replicas_next(&b->replicas, &at))) {
        if (p->unreadable && p->log) {
            partition_finish_write(p);
            p->was_serving = true;
            p->extent = (struct log_extent){ log_end_offset(p->log),
                                             log_epoch_of(p->log, log_end_offset(p->log) - 1) };
            directories_tell_damaged(b, p, "damaged records cannot be repaired in place");
            offline_close_replica(b, p);
            directories_place_wrong(b, p);
        }
        p->unreadable = false;
    }
}

void offline_take(struct broker *b)
{
    unsigned online = 0;

    if (b->directories->unreadable)
        close_unreadable(b);
    for (unsigned i = 0; i < b->dirs_n; i++) {
        if (b->dirs[i].failing && !b->dirs[i].offline)
            take_offline(b, &b->dirs[i]);
        online += !b->dirs[i].offline;
    }
    if (online) {
        replica_status_changed(b);
        life_hurry(b);
        return;
    }
    log_event(LOG_ERROR, "no_directory_left", "node=%d", b->config->node_id);
    b->exit_code = 1;
    loop_stop(b->loop);
}
