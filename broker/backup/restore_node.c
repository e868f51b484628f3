/* Downloads the partitions that a restore assigns to this broker into its log directories. */
#include "broker/backup/restore_internal.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "broker/config/topic_config.h"
#include "broker/metadata/topic_name.h"
#include "broker/txn/txn.h"

/* Present in a log directory while the logs in it are the remains of a restore. */
#define INCOMPLETE_FILE "restore-incomplete"

enum { THREADS = 8 };

struct download {
    struct restore *r;
    struct log_dir **dirs;
    struct restored_log *logs;
    size_t logs_n;
    struct map by_partition; /* struct partition_key */
};

struct partition_key {
    struct uuid topic_id;
    int32_t index;
};

static struct restored_log *find_log(const struct download *d, const struct uuid *topic_id, int32_t index)
{
    struct partition_key key = { *topic_id, index };

    return map_get(&d->by_partition, &key, sizeof(key));
}

/* --- directories --- */

static bool is_log_name(const char *name)
{
    const char *dash = strrchr(name, '-');

    return dash && dash[1] && strspn(dash + 1, "0123456789") == strlen(dash + 1) &&
           strcmp(name, METADATA_TOPIC "-0") != 0;
}

static bool is_checkpoint_name(const char *name)
{
    const char *suffix = strstr(name, "-offset-checkpoint");

    return suffix && strcmp(suffix, "-offset-checkpoint") == 0;
}

static err_t clear_directory(const char *dir, struct why *reterr)
{
    OWNED_MEM char *marker = mem_printf("%s/" INCOMPLETE_FILE, dir);
    OWNED_MEM char *names = NULL;
    bool is_repeated = fs_exists(marker);
    err_t e = fs_mkdirs(fs_posix(), dir, 0755);

    if (!e)
        e = fs_list(dir, &names);
    for (const char *name = names; !e && *name; name += strlen(name) + 1) {
        OWNED_MEM char *path = mem_printf("%s/%s", dir, name);

        if (is_log_name(name) && !is_repeated)
            return why(reterr, ERR_EXISTS, "--restore requires an empty log directory, but %s exists", path);
        if (is_log_name(name) || is_checkpoint_name(name))
            e = fs_remove_tree(fs_posix(), path);
    }
    if (!e)
        e = fs_replace(fs_posix(), marker, slice_make("", 0), 0644);
    return e ? why(reterr, e, "cannot prepare log directory %s: %s", dir, fs_error_text(e)) : ERR_OK;
}

static err_t open_directories(struct download *d, struct why *reterr)
{
    const struct config *c = d->r->config;
    err_t e = ERR_OK;

    d->dirs = arena_array(&d->r->arena, c->log_dirs_n, sizeof(struct log_dir *));
    for (unsigned i = 0; !e && i < c->log_dirs_n; i++) {
        e = clear_directory(c->log_dirs[i], reterr);
        if (!e)
            e = log_dir_new(&(struct log_dir_options){ .fs = fs_posix(), .path = c->log_dirs[i] },
                            &d->dirs[i], reterr);
    }
    return e;
}

static err_t close_directories(struct download *d, err_t e, struct why *reterr)
{
    for (struct restored_log *l = d->logs; l < d->logs + d->logs_n; l++) {
        if (l->log)
            (void)log_dir_close_partition(l->dir, l->log, false);
        txns_free(l->txns);
    }
    for (unsigned i = 0; i < d->r->config->log_dirs_n && d->dirs[i]; i++) {
        err_t closed = log_dir_free(d->dirs[i], !e, RESTORE_BROKER_EPOCH);

        if (closed && !e)
            e = why(reterr, closed, "cannot write the checkpoints of %s: %s", d->r->config->log_dirs[i],
                    err_text(closed));
    }
    return e;
}

void restore_finish(const struct restore *r)
{
    for (unsigned i = 0; i < r->config->log_dirs_n; i++) {
        OWNED_MEM char *marker = mem_printf("%s/" INCOMPLETE_FILE, r->config->log_dirs[i]);

        (void)fs_unlink(fs_posix(), marker);
    }
}

static void choose_logs(struct download *d)
{
    struct restore *r = d->r;
    struct config_levels levels = config_levels(r->config, r->reader->image);

    d->logs = arena_array(&r->arena, r->plan.partitions_n + 1, sizeof(*d->logs));
    for (size_t i = 0; i < r->plan.partitions_n; i++) {
        const struct restore_partition *p = &r->plan.partitions[i];
        struct partition_key key = { p->topic->id, p->index };
        struct restored_log *l = &d->logs[d->logs_n];

        if (p->replicas[0] != r->config->node_id)
            continue;
        *l = (struct restored_log){ .planned = p, .config = topic_log_config(&levels, str_of(p->topic->name)),
                                    .dir = d->dirs[d->logs_n++ % r->config->log_dirs_n] };
        l->config.flush_messages = INT64_MAX;
        (void)map_set(&d->by_partition, &key, sizeof(key), l);
    }
}

/* --- work for each log --- */

struct worker {
    pthread_t thread;
    struct download *d;
    err_t (*run)(const struct restore *r, struct restored_log *l, struct why *reterr);
    atomic_size_t *next;
    err_t result;
    struct why why;
};

static void *run_worker(void *arg)
{
    struct worker *w = arg;

    for (size_t i; !w->result && (i = atomic_fetch_add(w->next, 1)) < w->d->logs_n;)
        w->result = w->run(w->d->r, &w->d->logs[i], &w->why);
    if (w->result)
        atomic_store(w->next, w->d->logs_n);
    return NULL;
}

/* Several threads hide the latency of the store and of the disk. The caller is the first worker. */
static err_t run_for_logs(struct download *d,
                          err_t (*run)(const struct restore *r, struct restored_log *l, struct why *reterr),
                          struct why *reterr)
{
    struct worker workers[THREADS];
    atomic_size_t next = 0;
    err_t e = ERR_OK;
    int n = 1;

    for (int i = 0; i < THREADS; i++)
        workers[i] = (struct worker){ .d = d, .run = run, .next = &next };
    while (n < THREADS && pthread_create(&workers[n].thread, NULL, run_worker, &workers[n]) == 0)
        n++;
    (void)run_worker(&workers[0]);
    for (int i = 0; i < n; i++) {
        if (i)
            (void)pthread_join(workers[i].thread, NULL);
        if (!e && workers[i].result)
            e = why(reterr, workers[i].result, "%s", workers[i].why.text);
    }
    return e;
}

/* --- packs --- */

static err_t load_positions(struct download *d, struct why *reterr)
{
    err_t e = point_load_positions(d->r->reader, reterr);

    for (struct restored_log *l = d->logs; !e && l < d->logs + d->logs_n; l++) {
        l->stored = point_find_partition(d->r->reader, &l->planned->topic->id, l->planned->index);
        l->position = l->stored->position;
        if (!l->stored->source)
            e = point_explain_gap(d->r->reader, l->stored, 0, reterr);
    }
    return e;
}

static err_t append_extent(void *ctx, struct point_partition *p, const struct pack_extent *x,
                           uint8_t *batches, struct why *reterr)
{
    struct restored_log *l = find_log(ctx, &p->topic->id, p->index);

    return l ? restore_append_extent(l, x, batches, reterr) : ERR_OK;
}

static bool needs_source(const struct download *d, const struct point_source *source)
{
    for (const struct restored_log *l = d->logs; l < d->logs + d->logs_n; l++)
        if (l->stored->source == source && l->next < l->position.end)
            return true;
    return false;
}

err_t restore_logs(struct restore *r, struct why *reterr)
{
    struct download d = { .r = r };
    err_t e = open_directories(&d, reterr);

    choose_logs(&d);
    if (!e)
        e = load_positions(&d, reterr);
    if (!e)
        e = run_for_logs(&d, restore_begin_log, reterr);
    for (uint32_t i = 0; !e && i < r->reader->point.packs_n; i++)
        if (needs_source(&d, &r->reader->sources[i]))
            e = point_visit_extents(r->reader, &r->reader->sources[i], append_extent, &d, reterr);
    if (!e)
        e = run_for_logs(&d, restore_end_log, reterr);
    e = close_directories(&d, e, reterr);
    if (!e)
        printf("Restored %zu partitions.\n", d.logs_n);
    map_done(&d.by_partition);
    return e;
}
