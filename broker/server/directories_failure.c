/* Records that a log directory or a replica has failed.
 *
 * This file calls no other part of the server, so any of them can report a failure. The callback that was
 * given to directories_new acts on it at the end of the turn. */
#include "broker/server/directories_failure.h"

#include "broker/log/trust.h"
#include "broker/metadata/record.h"
#include "broker/server/broker.h"
#include "broker/server/directories_internal.h"
#include "common/log.h"

struct broker_dir *directories_find(struct broker *b, const struct log_dir *dir)
{
    for (unsigned i = 0; i < b->dirs_n; i++)
        if (b->dirs[i].dir == dir)
            return &b->dirs[i];
    return NULL;
}

bool directories_known(const struct broker *b)
{
    return image_feature(b->image, "metadata.version") >= METADATA_VERSION_DIRECTORIES;
}

void directories_fail(struct broker *b, struct broker_dir *d)
{
    if (!d || d->failing)
        return;
    d->failing = true;
    loop_defer(b->loop, &b->directories->failed);
}

void directories_dir_suspect(struct broker *b, const struct log_dir *dir, err_t e)
{
    if (e == ERR_IO || e == ERR_NOT_FOUND)
        directories_fail(b, directories_find(b, dir));
}

/* A rejected write (too large, out of order, no space) does not mean that the disk has failed. */
static bool storage_failed(const struct log *l, err_t e)
{
    return e == ERR_IO || e == ERR_NOT_FOUND || log_broken(l);
}

void directories_suspect(struct broker *b, const struct partition *p, err_t e)
{
    struct broker_dir *d = p->log && storage_failed(p->log, e) ? directories_find(b, p->dir) : NULL;

    if (d && !d->failing)
        log_event(LOG_ERROR, "log_failed", "log=%s error=%s", log_path(p->log), err_name(e));
    directories_fail(b, d);
}

void directories_check(struct broker *b)
{
    for (unsigned i = 0; i < b->dirs_n; i++)
        if (__atomic_load_n(&b->dirs[i].suspect, __ATOMIC_RELAXED))
            directories_fail(b, &b->dirs[i]);
}

/* The last in-sync replica stays open, because no other copy of its readable records exists. */
static bool others_in_sync(const struct broker *b, const struct partition *p)
{
    const struct topic_state *t = image_topic_by_id(b->image, &p->topic->id);
    const struct partition_state *s =
        t && p->index < t->partitions_n ? &t->partitions[p->index] : NULL;

    return s && (s->isr_n > 1 || (s->isr_n == 1 && s->isr[0] != b->config->node_id));
}

bool directories_replace(struct broker *b, struct partition *p, enum replica_damage damage, int64_t offset)
{
    if (!p->log || p->unreadable || !others_in_sync(b, p) || !directories_known(b))
        return p->unreadable;
    p->unreadable = true;
    p->damage = damage;
    p->damaged_from = offset;
    b->directories->unreadable = true;
    loop_defer(b->loop, &b->directories->failed);
    return true;
}

int16_t directories_read_error(struct broker *b, struct partition *p, int64_t offset, err_t e)
{
    if (e == ERR_OK)
        return KF_ERR_NONE;
    if (e == ERR_BUSY) /* the data is being read into memory; clients retry */
        return KF_ERR_NOT_LEADER_OR_FOLLOWER;
    if (e == ERR_OUT_OF_RANGE)
        return KF_ERR_OFFSET_OUT_OF_RANGE;
    if (e == ERR_CORRUPT && p->log && log_has_health(p->log, SEGMENT_SUSPECT))
        return KF_ERR_KAFKA_STORAGE_ERROR;
    if (e == ERR_CORRUPT) {
        if (p->log && !log_has_damage(p->log))
            (void)directories_replace(b, p, DAMAGE_RECORDS, offset);
        return KF_ERR_CORRUPT_MESSAGE;
    }
    directories_suspect(b, p, e);
    return KF_ERR_KAFKA_STORAGE_ERROR;
}
