#include "broker/storage/cleaned.h"

#include <pthread.h>

#include "broker/log/files/checkpoint.h"
#include "broker/server/broker.h"
#include "broker/server/flushing.h"
#include "common/invariant.h"
#include "common/log.h"
#include "common/map_values.h"

/* The checkpoint of one directory. */
struct cleaned_file {
    struct cleaned *all;
    const struct log_dir *dir;
    uint64_t wanted, written;  /* atomic: cleaned.turn of the last change to what it says, and when it was
                                * written */
    struct flusher_task task;  /* writes it */
    bool busy, again;          /* the task is under way; there is more to write */
    pthread_mutex_t writing;
};

struct cleaned {
    struct broker *b;
    struct cleaned_file *files; /* of b->dirs */
    struct loop_task changed;
    pthread_mutex_t lock;       /* held by whoever changes what is printed, and by who prints */
    struct map logs;            /* "topic-partition" -> cleaned_log */
    uint64_t turn;              /* counts changes */
};

static char *name_of(const char *topic, int32_t index)
{
    return mem_printf("%s-%d", topic, index);
}

static struct cleaned_file *file_of(struct cleaned *c, const struct log_dir *d)
{
    for (unsigned i = 0; d && i < c->b->dirs_n; i++)
        if (c->files[i].dir == d)
            return &c->files[i];
    return NULL;
}

static bool is_written(const struct cleaned_file *f)
{
    return __atomic_load_n(&f->written, __ATOMIC_ACQUIRE) >= __atomic_load_n(&f->wanted, __ATOMIC_ACQUIRE);
}

/* It says what `k` was changed to last. */
static bool is_current(const struct cleaned_file *f, const struct cleaned_log *k)
{
    return is_written(f) || __atomic_load_n(&f->written, __ATOMIC_ACQUIRE) >= k->turn;
}

/* --- writing --- */

static uint64_t print(struct cleaned_file *f, struct buf *ret)
{
    OWNED_BUF lines = { 0 };
    uint64_t turn;
    int64_t n = 0;
    const struct cleaned_log *k;

    pthread_mutex_lock(&f->all->lock);
    for (size_t at = 0; (k = map_next_value(&f->all->logs, &at));) {
        if (k->dir != f->dir || k->first_dirty < 0)
            continue;
        offset_checkpoint_put(&lines, str_of(k->topic), k->index, k->first_dirty);
        n++;
    }
    turn = f->all->turn;
    pthread_mutex_unlock(&f->all->lock);
    checkpoint_head(ret, n);
    buf_put(ret, lines.p, lines.n);
    return turn;
}

static err_t write_file(struct cleaned_file *f, bool durable)
{
    OWNED_MEM char *path = mem_printf("%s/%s", log_dir_path(f->dir), CHECKPOINT_CLEANER);
    OWNED_BUF text = { 0 };
    uint64_t turn = print(f, &text);
    err_t e = durable ? fs_replace(fs_posix(), path, buf_slice(&text), 0644)
                      : checkpoint_replace_soft(fs_posix(), path, buf_slice(&text));

    if (e)
        log_event(LOG_ERROR, "checkpoint_failed", "path=%s error=%s", path, err_name(e));
    else
        __atomic_store_n(&f->written, turn, __ATOMIC_RELEASE);
    return e;
}

err_t cleaned_write(struct cleaned *c, const struct log_dir *d, bool durable)
{
    struct cleaned_file *f = file_of(c, d);
    err_t e = ERR_OK;

    INVARIANT(f);
    pthread_mutex_lock(&f->writing);
    if (durable || !is_written(f))
        e = write_file(f, durable);
    pthread_mutex_unlock(&f->writing);
    return e;
}

static void write_task(struct flusher_task *t)
{
    struct cleaned_file *f = container_of(t, struct cleaned_file, task);

    (void)cleaned_write(f->all, f->dir, false);
}

static void task_done(struct flusher_task *t)
{
    struct cleaned_file *f = container_of(t, struct cleaned_file, task);

    f->busy = false;
    if (f->again)
        loop_defer(f->all->b->loop, &f->all->changed);
}

static void write_changed(struct loop_task *t)
{
    struct cleaned *c = container_of(t, struct cleaned, changed);

    for (unsigned i = 0; i < c->b->dirs_n; i++) {
        struct cleaned_file *f = &c->files[i];

        if (c->b->dirs[i].offline || !f->again || f->busy)
            continue;
        f->busy = true;
        f->again = false;
        flusher_do(c->b->dirs[i].flusher, &f->task);
    }
}

/* --- what is clean --- */

static struct cleaned_log *find(const struct broker *b, const struct partition *p)
{
    OWNED_MEM char *name = NULL;

    if (!b->cleaned || !b->cleaned->logs.n)
        return NULL;
    name = name_of(p->topic->name, p->index);
    return map_get(&b->cleaned->logs, name, strlen(name));
}

struct cleaned_log *cleaned_of(struct cleaned *c, const struct partition *p)
{
    struct cleaned_log *k = find(c->b, p);
    OWNED_MEM char *name = NULL;

    if (k)
        return k;
    name = name_of(p->topic->name, p->index);
    k = mem_new(struct cleaned_log);
    *k = (struct cleaned_log){ .topic = mem_strdup(p->topic->name), .index = p->index, .first_dirty = -1 };
    pthread_mutex_lock(&c->lock);
    (void)map_set(&c->logs, name, strlen(name), k);
    pthread_mutex_unlock(&c->lock);
    return k;
}

static void change(struct cleaned *c, struct cleaned_log *k, const struct log_dir *d, int64_t first_dirty)
{
    struct cleaned_file *before = file_of(c, k->dir), *after = file_of(c, d);

    pthread_mutex_lock(&c->lock);
    k->turn = ++c->turn;
    k->dir = d;
    k->first_dirty = first_dirty;
    pthread_mutex_unlock(&c->lock);
    if (before)
        __atomic_store_n(&before->wanted, k->turn, __ATOMIC_RELEASE);
    if (after)
        __atomic_store_n(&after->wanted, k->turn, __ATOMIC_RELEASE);
}

static void write_soon(struct cleaned *c, const struct log_dir *d)
{
    struct cleaned_file *f = file_of(c, d);

    if (!f)
        return;
    f->again = true;
    loop_defer(c->b->loop, &c->changed);
}

void cleaned_up_to(struct cleaned *c, struct cleaned_log *k, const struct log_dir *d, int64_t first_dirty)
{
    if (k->first_dirty != first_dirty || k->dir != d)
        change(c, k, d, first_dirty);
}

void cleaned_forget(struct broker *b, const struct partition *p)
{
    struct cleaned_log *k = find(b, p);
    const struct log_dir *d = k ? k->dir : NULL;

    if (!k)
        return;
    k->keys = 0;
    k->damaged = false;
    if (k->first_dirty < 0)
        return;
    change(b->cleaned, k, d, -1);
    write_soon(b->cleaned, d);
}

void cleaned_moved(struct broker *b, const struct partition *p)
{
    struct cleaned_log *k = find(b, p);
    const struct log_dir *d = k ? k->dir : NULL;

    if (!k || k->first_dirty < 0)
        return;
    change(b->cleaned, k, p->dir, k->first_dirty);
    write_soon(b->cleaned, d);
    write_soon(b->cleaned, p->dir);
}

static err_t write_first(void *arg)
{
    struct cleaned_file *f = arg;

    return cleaned_write(f->all, f->dir, false);
}

void cleaned_ends(struct broker *b, const struct partition *p)
{
    struct cleaned_log *k = find(b, p);

    if (!k)
        return;
    if (k->first_dirty > log_end_offset(p->log))
        change(b->cleaned, k, k->dir, log_end_offset(p->log));
    for (unsigned i = 0; i < b->dirs_n; i++)
        if (!is_current(&b->cleaned->files[i], k) && !b->dirs[i].offline)
            (void)log_do_first(p->log, write_first, &b->cleaned->files[i]);
}

/* --- begin and end --- */

struct loading {
    struct cleaned *c;
    const struct log_dir *dir;
};

/* A move between directories may have left a line in both. */
static void take_line(void *arg, struct str topic, int32_t index, int64_t offset)
{
    struct loading *l = arg;
    OWNED_MEM char *copy = mem_strndup(topic.p, topic.n);
    OWNED_MEM char *name = name_of(copy, index);
    struct cleaned_log *k = map_get(&l->c->logs, name, strlen(name));

    if (!k) {
        k = mem_new(struct cleaned_log);
        *k = (struct cleaned_log){ .topic = mem_strdup(copy), .index = index, .first_dirty = offset };
        (void)map_set(&l->c->logs, name, strlen(name), k);
    }
    k->dir = l->dir;
    if (offset < k->first_dirty)
        k->first_dirty = offset;
}

static void load(struct cleaned *c, const struct log_dir *d)
{
    OWNED_MEM char *path = mem_printf("%s/%s", log_dir_path(d), CHECKPOINT_CLEANER);
    struct loading l = { c, d };
    struct why reason = { "" };
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, CHECKPOINT_BYTES_MAX, &text);

    if (!e)
        e = offset_checkpoint_parse(str_make((const char *)text.p, text.n), take_line, &l, &reason);
    if (e && e != ERR_NOT_FOUND)
        log_event(LOG_WARN, "checkpoint_ignored", "path=%s reason=\"%s\"", path,
                  reason.text[0] ? reason.text : err_text(e));
}

struct cleaned *cleaned_new(struct broker *b)
{
    struct cleaned *c = mem_new(struct cleaned);

    c->b = b;
    c->changed.run = write_changed;
    c->files = mem_zero((b->dirs_n + 1) * sizeof(*c->files));
    pthread_mutex_init(&c->lock, NULL);
    for (unsigned i = 0; i < b->dirs_n; i++) {
        struct cleaned_file *f = &c->files[i];

        f->all = c;
        f->dir = b->dirs[i].dir;
        f->task = (struct flusher_task){ .run = write_task, .done = task_done };
        pthread_mutex_init(&f->writing, NULL);
        load(c, f->dir);
    }
    return c;
}

struct cleaned *cleaned_free(struct cleaned *c)
{
    void *value;

    if (!c)
        return NULL;
    loop_undefer(c->b->loop, &c->changed);
    for (unsigned i = 0; i < c->b->dirs_n; i++) {
        struct cleaned_file *f = &c->files[i];

        INVARIANT(!f->busy);
        if (!is_written(f) && !c->b->dirs[i].offline)
            (void)cleaned_write(c, f->dir, false);
        pthread_mutex_destroy(&f->writing);
    }
    for (size_t at = 0; map_next(&c->logs, &at, NULL, &value);) {
        mem_free(((struct cleaned_log *)value)->topic);
        mem_free(value);
    }
    map_done(&c->logs);
    pthread_mutex_destroy(&c->lock);
    mem_free(c->files);
    mem_free(c);
    return NULL;
}
