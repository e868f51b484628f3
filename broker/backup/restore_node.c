/* Downloads the partitions that a restore assigns to this broker into its log directories. */
#include "broker/backup/restore_internal.h"

#include <stdio.h>

#include "broker/backup/download.h"
#include "broker/config/topic_config.h"
#include "broker/metadata/topic_name.h"

/* Present in a log directory while the logs in it are the remains of a restore. */
#define INCOMPLETE_FILE "restore-incomplete"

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

static err_t open_directories(const struct config *c, struct log_dir **dirs, struct why *reterr)
{
    err_t e = ERR_OK;

    for (unsigned i = 0; !e && i < c->log_dirs_n; i++) {
        e = clear_directory(c->log_dirs[i], reterr);
        if (!e)
            e = log_dir_new(&(struct log_dir_options){ .fs = fs_posix(), .path = c->log_dirs[i] }, &dirs[i],
                            reterr);
    }
    return e;
}

static err_t close_directories(const struct config *c, struct log_dir **dirs, err_t e, struct why *reterr)
{
    for (unsigned i = 0; i < c->log_dirs_n && dirs[i]; i++) {
        err_t closed = log_dir_free(dirs[i], !e, RESTORE_BROKER_EPOCH);

        if (closed && !e)
            e = why(reterr, closed, "cannot write the checkpoints of %s: %s", c->log_dirs[i],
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

/* --- logs --- */

static err_t add_log(struct restore *r, struct download *d, const struct restore_partition *p,
                     struct log_dir *dir, bool is_partial, struct why *reterr)
{
    struct config_levels levels = config_levels(r->config, r->reader->image);
    struct point_partition *stored = point_find_partition(r->reader, &p->topic->id, p->index);
    err_t e = stored->source ? ERR_OK
              : is_partial   ? point_guess_position(r->reader, stored, reterr)
                             : point_explain_gap(r->reader, stored, 0, reterr);

    d->logs[d->logs_n++] = (struct download_log){
        .dir = dir, .topic = p->topic->name, .topic_id = p->topic->id, .index = p->index,
        .config = topic_log_config(&levels, str_of(p->topic->name)), .epoch = p->epoch, .stored = stored,
        .position = stored->position, .accepts_loss = is_partial
    };
    return e;
}

static err_t report_logs(struct download *d, struct why *reterr)
{
    for (struct download_log *l = d->logs; l < d->logs + d->logs_n; l++) {
        if (l->result)
            return why(reterr, l->result, "%s", l->why.text);
        if (l->skipped.n)
            printf("Partition %s-%d lacks the offsets %s.\n", l->topic, l->index, buf_text(&l->skipped));
        if (!l->stored->source)
            printf("Partition %s-%d lacks any records from offset %lld on.\n", l->topic, l->index,
                   (long long)l->position.end);
    }
    printf("Restored %zu partitions.\n", d->logs_n);
    return ERR_OK;
}

err_t restore_logs(struct restore *r, bool is_partial, struct why *reterr)
{
    const struct config *c = r->config;
    struct log_dir **dirs = arena_array(&r->arena, c->log_dirs_n, sizeof(struct log_dir *));
    struct download d = { .reader = r->reader,
                          .logs = arena_array(&r->arena, r->plan.partitions_n + 1, sizeof(*d.logs)) };
    err_t e = open_directories(c, dirs, reterr);

    if (!e)
        e = point_load_positions(r->reader, reterr);
    for (size_t i = 0; !e && i < r->plan.partitions_n; i++)
        if (r->plan.partitions[i].replicas[0] == c->node_id)
            e = add_log(r, &d, &r->plan.partitions[i], dirs[d.logs_n % c->log_dirs_n], is_partial, reterr);
    if (!e) {
        download_run(&d);
        e = report_logs(&d, reterr);
    }
    download_done(&d);
    return close_directories(c, dirs, e, reterr);
}
