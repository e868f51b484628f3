#include "broker/log/remote.h"

#include <stdlib.h>

#include "broker/log/log_internal.h"
#include "broker/log/files/names.h"
#include "common/invariant.h"

enum { FILE_BYTES_MAX = 128 };

static void print_start(int64_t generation, int64_t start, struct buf *ret)
{
    buf_printf(ret, "0\n%lld %lld\n", (long long)generation, (long long)start);
}

static bool parse_start(struct buf *text, int64_t *ret_generation, int64_t *ret_start)
{
    OWNED_BUF expected = { 0 };
    char *end;

    if (strncmp(buf_text(text), "0\n", 2) != 0)
        return false;
    *ret_generation = strtoll(buf_text(text) + 2, &end, 10);
    *ret_start = strtoll(end, NULL, 10);
    print_start(*ret_generation, *ret_start, &expected);
    return *ret_start >= 0 && slice_eq(buf_slice(text), buf_slice(&expected));
}

err_t log_set_remote_start(struct log *l, int64_t start)
{
    OWNED_BUF text = { 0 };

    PUBLISH(l->remote_start, start);
    l->has_remote_file = true;
    print_start(l->config.remote_generation, start, &text);
    return chore_replace_durably(l, LOG_REMOTE_FILE, buf_slice(&text));
}

err_t log_load_remote_start(struct log *l, int64_t checkpoint)
{
    OWNED_BUF text = { 0 };
    int64_t generation, start;
    err_t e;

    if (!log_is_tiered(l))
        return ERR_OK;
    e = fs_read_all(l->fs, path_in(l->dir, LOG_REMOTE_FILE).text, FILE_BYTES_MAX, &text);
    if (e && e != ERR_NOT_FOUND && e != ERR_TOO_LARGE)
        return e;
    if (e || !parse_start(&text, &generation, &start)) {
        l->remote_start = checkpoint > 0 ? checkpoint : 0;
        return ERR_OK;
    }
    if (generation != l->config.remote_generation) /* tiering was disabled meanwhile */
        return log_set_remote_start(l, l->start);
    l->has_remote_file = true;
    /* A crash can leave the checkpoint ahead of the file, with records below it that were never uploaded. */
    if (checkpoint > start && checkpoint > l->segments[0]->base)
        return log_set_remote_start(l, checkpoint);
    l->remote_start = start;
    if (l->start < start)
        l->start = start;
    if (l->high_watermark < start)
        l->high_watermark = start;
    return ERR_OK;
}

void log_reset_remote(struct log *l)
{
    l->uploaded = l->awaited_end = 0;
    l->has_remote_file = false;
    PUBLISH(l->remote_start, -1);
    epochs_truncate_start(&l->epochs, l->start);
    if (log_is_tiered(l) && log_set_remote_start(l, l->start))
        l->broken = true;
    if (log_store_epochs(l))
        l->broken = true;
}

int64_t log_limit_promise(const struct log *l, int64_t offset)
{
    int64_t start = log_start_offset(l);

    return OBSERVE(l->unsynced_start) && offset > start ? start : offset;
}

const struct epochs *log_epochs(const struct log *l)
{
    return &l->epochs;
}

void log_set_uploaded(struct log *l, int64_t offset)
{
    INVARIANT(log_is_tiered(l) && offset <= l->end);
    l->uploaded = offset;
}

int64_t log_find_awaited_end(const struct log *l)
{
    int64_t end = l->awaited_end;

    return !l->config.remote_copy_disabled && end > l->uploaded && end > l->start ? end : 0;
}

int64_t log_find_segment_base(const struct log *l, int64_t offset)
{
    return l->segments[log_floor(l, offset)]->base;
}

int64_t log_sum_sealed_bytes(const struct log *l, int64_t offset, int64_t *ret_segments)
{
    int64_t bytes = 0;

    *ret_segments = 0;
    for (uint32_t i = log_floor(l, offset); i + 1 < l->segments_n; i++) {
        bytes += l->segments[i]->size;
        ++*ret_segments;
    }
    return bytes;
}

err_t log_restore_epochs(struct log *l, const struct epochs *older)
{
    if (l->broken)
        return ERR_IO;
    epochs_prepend(&l->epochs, older, l->end);
    epochs_truncate_start(&l->epochs, log_start_offset(l));
    return log_store_epochs(l);
}

err_t log_adopt_history(struct log *l, const struct log *original)
{
    err_t e;

    /* Not log_reconfigure, which would store the copy's own start first. */
    l->config.remote_generation = original->config.remote_generation;
    e = log_set_remote_start(l, log_start_offset(original));
    INVARIANT(l->remote_start <= l->start);
    return e ? e : log_restore_epochs(l, &original->epochs);
}

/* The files must be durable before the new segment exists. Otherwise a crash could leave that segment with
 * the old epochs, which would select the wrong objects. */
err_t log_install_history(struct log *l, int64_t offset, const struct log_history *h)
{
    struct path snapshot = path_of(l->dir, offset, FILE_SNAPSHOT, FILE_LIVE);
    struct epochs history = { 0 };
    OWNED_BUF text = { 0 };
    err_t e;

    INVARIANT(log_is_tiered(l) && h->start <= offset);
    epochs_prepend(&history, h->epochs, offset);
    epochs_truncate_start(&history, h->start);
    epochs_truncate_end(&history, offset);
    epochs_done(&l->epochs);
    l->epochs = history;
    l->epochs.changed = l->epochs_wait = false;
    epoch_checkpoint_print(history.entries, history.n, &text);
    e = log_set_remote_start(l, h->start);
    if (!e)
        e = chore_replace_durably(l, CHECKPOINT_EPOCHS, buf_slice(&text));
    if (!e && h->producers.n)
        e = chore_replace_durably(l, strrchr(snapshot.text, '/') + 1, h->producers);
    return e;
}
