#include "broker/server/releasing.h"

#include "broker/log/flusher.h"
#include "broker/server/broker.h"
#include "broker/server/flushing.h"
#include "broker/server/housekeeping.h"
#include "common/log.h"

struct released {
    struct flusher_task task;
    struct list node;
    struct broker *b;
    struct log_dir *dir;
    struct log *log;  /* NULL: it is not open, and named */
    char *topic;
    int32_t partition;
    bool deleted;
    const struct partition *heir; /* whose log it was */
    int64_t flushed;  /* up to there */
    err_t error;
};

static void release(struct flusher_task *t)
{
    struct released *r = container_of(t, struct released, task);

    if (!r->log)
        r->error = log_dir_set_aside(r->dir, str_of(r->topic), r->partition, false);
    else if (r->deleted)
        r->error = log_dir_delete_partition(r->dir, r->log);
    else
        (void)log_dir_close_partition(r->dir, r->log, false);
}

static void is_released(struct flusher_task *t)
{
    struct released *r = container_of(t, struct released, task);

    if (r->error)
        log_event(LOG_ERROR, "log_not_deleted", "dir=%s error=%s", log_dir_path(r->dir),
                  err_name(r->error));
    if (r->b->house) {
        house_sweep(r->b->house);
        house_name_free(r->b->house);
    }
    mem_free(r->topic);
    mem_free(r);
}

static void begin(struct released *r)
{
    struct flusher *f = flushing_of(r->b, r->dir);

    if (r->log)
        log_abandon(r->log);
    if (f) {
        flusher_do(f, &r->task);
        return;
    }
    release(&r->task);
    is_released(&r->task);
}

static void begin_flushed(struct broker *b)
{
    list_each_item (r, &b->releasing.logs, struct released, node) {
        if (log_flushing(r->log))
            continue;
        list_remove(&r->node);
        begin(r);
    }
}

static void ended(struct loop_task *t)
{
    begin_flushed(container_of(t, struct broker, releasing.ended));
}

void releasing_init(struct broker *b)
{
    list_init(&b->releasing.logs);
    list_init(&b->releasing.replaced);
    b->releasing.ended.run = ended;
}

static struct released *released_new(struct broker *b, struct log_dir *dir, struct log *l)
{
    struct released *r = mem_new(struct released);

    r->task = (struct flusher_task){ .run = release, .done = is_released };
    list_init(&r->node);
    r->b = b;
    r->dir = dir;
    r->log = l;
    return r;
}

static void let_go(struct released *r, bool deleted)
{
    r->deleted = deleted;
    if (log_flushing(r->log))
        list_push(&r->b->releasing.logs, &r->node);
    else
        begin(r);
}

void releasing_delete(struct broker *b, struct log_dir *d, struct log *l)
{
    let_go(released_new(b, d, l), true);
}

void releasing_close(struct broker *b, struct log_dir *d, struct log *l)
{
    let_go(released_new(b, d, l), false);
}

void releasing_replaced(struct broker *b, struct log_dir *d, struct log *l, const struct partition *p)
{
    struct released *r = released_new(b, d, l);

    r->heir = p;
    r->flushed = log_recovery_point(l);
    list_push(&b->releasing.replaced, &r->node);
    log_set_eager(p->log, true); /* two directories with one name are to be few, and not for long */
    releasing_heir_flushed(b, p);
}

void releasing_heir_flushed(struct broker *b, const struct partition *p)
{
    list_each_item (r, &b->releasing.replaced, struct released, node) {
        if (r->heir != p || log_recovery_point(p->log) < r->flushed)
            continue;
        list_remove(&r->node);
        log_set_eager(p->log, p->topic->durable);
        let_go(r, true);
    }
}

void releasing_heir_closes(struct broker *b, const struct partition *p, bool deleted)
{
    list_each_item (r, &b->releasing.replaced, struct released, node) {
        if (r->heir != p)
            continue;
        list_remove(&r->node);
        let_go(r, deleted);
    }
}

void releasing_unopened(struct broker *b, struct log_dir *d, const char *topic, int32_t partition)
{
    struct released *r = released_new(b, d, NULL);

    r->topic = mem_strdup(topic);
    r->partition = partition;
    begin(r);
}

bool releasing_flushed(struct broker *b, const struct log *l)
{
    list_each(node, &b->releasing.logs)
        if (list_item(node, struct released, node)->log == l) {
            loop_defer(b->loop, &b->releasing.ended); /* flushers do not see their logs closed */
            return true;
        }
    return false;
}

void releasing_end(struct broker *b)
{
    if (!b->releasing.logs.next)
        return;
    loop_undefer(b->loop, &b->releasing.ended);
    list_each_item (r, &b->releasing.replaced, struct released, node) {
        list_remove(&r->node);
        let_go(r, !log_sync(r->heir->log));
    }
    begin_flushed(b);
}
