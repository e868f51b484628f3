/* What a start finds in log.dirs. As with Apache Kafka, a directory that fails is offline from the begin, and
 * the broker serves what the others hold; one that is not there or not formatted, another's, or in use
 * stops the start, and so does a failed one with the metadata log. */
#include "broker/storage/directories.h"

#include "broker/server/broker.h"
#include "common/log.h"

enum { SPACE_FLOOR_BYTES = 64 * 1024 * 1024 /* below this produce is refused */ };

static bool has_metadata_log(const struct config *c, const char *path)
{
    return strcmp(path, c->metadata_log_dir) == 0;
}

/* Whose it is: the same cluster's and node's as the others. */
static err_t read_meta(struct broker *b, struct broker_dir *d, const char *path, struct why *reterr)
{
    struct fs *fs = fs_posix();
    err_t e = meta_read(fs, path, &d->meta, reterr);

    if (e == ERR_NOT_FOUND)
        return why(reterr, e, "log directory %s is not formatted: run klamm-broker format", path);
    if (e) /* cannot be read, or holds no such file: nothing is known of it */
        return ERR_IO;
    e = meta_check(&d->meta, path, b->cluster_id, b->config->node_id, reterr);
    if (!e && uuid_is_zero(&d->meta.directory_id)) {
        d->meta.directory_id = uuid_random();
        e = meta_write(fs, path, &d->meta);
        if (e)
            (void)why(reterr, e, "%s: cannot write directory.id to meta.properties: %s", path,
                      fs_error_text(e));
    }
    return e;
}

static err_t open_dir(struct broker *b, struct broker_dir *d, const struct log_dir_options *o,
                      struct why *reterr)
{
    err_t e = read_meta(b, d, o->path, reterr);

    return e ? e : log_dir_new(o, &d->dir, reterr);
}

static err_t take_dir(struct broker *b, const char *path, struct why *reterr)
{
    const struct config *c = b->config;
    struct log_dir_options o = {
        .fs = fs_posix(), .path = path, .space_floor_bytes = SPACE_FLOOR_BYTES,
        .limit_file = config_text(c, "klamm.volume.limit.file"),
        .file_delete_delay_ms = config_int(c, "log.segment.delete.delay.ms"),
    };
    struct broker_dir *d = &b->dirs[b->dirs_n];
    err_t e = open_dir(b, d, &o, reterr);

    if (e == ERR_IO && !has_metadata_log(c, path)) {
        log_event(LOG_ERROR, "directory_offline", "dir=%s reason=\"%s\"", path, reterr->text);
        d->dir = log_dir_new_offline(&o);
        d->failing = d->offline = true;
        e = ERR_OK;
    }
    if (e)
        return e;
    if (log_dir_ignored_checkpoint(d->dir))
        log_event(LOG_WARN, "checkpoint_ignored",
                  "reason=\"%s\" next=\"all logs in the directory will be scanned\"",
                  log_dir_ignored_checkpoint(d->dir));
    b->dirs_n++;
    if (!d->offline && !b->cluster_id)
        b->cluster_id = d->meta.cluster_id;
    return ERR_OK;
}

err_t directories_start(struct broker *b, struct why *reterr)
{
    const struct config *c = b->config;
    unsigned offline = 0;
    err_t e = ERR_OK;

    b->dirs = mem_zero(c->log_dirs_n * sizeof(*b->dirs));
    for (unsigned i = 0; !e && i < c->log_dirs_n; i++) {
        e = take_dir(b, c->log_dirs[i], reterr);
        offline += !e && b->dirs[i].offline;
    }
    if (!e && offline == b->dirs_n)
        return why(reterr, ERR_IO,
                   "log.dirs: none of the %u directories can be used; see the directory_offline log entries "
                   "for the causes",
                   offline);
    return e;
}
