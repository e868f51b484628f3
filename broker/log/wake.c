/* A log that is appended to after a silence: its files are closed, and what an append needs of them may have
 * left memory. */
#include "broker/log/log_internal.h"

#include "common/fs_memory.h"

/* The active segment is opened, its indexes looked at; its last page will be written to, and the first batch
 * tells when it is to roll. */
static err_t open_active(struct segment *s, const struct fs_miss *miss)
{
    uint8_t last;
    err_t e = segment_open(s);

    if (e || segment_empty(s))
        return e;
    e = segment_load(s);
    if (!e)
        e = fs_pread(s->fs, s->fd, &last, 1, s->size - 1);
    return !e && log_first_timestamp(s) < 0 && miss->n ? ERR_BUSY : e;
}

/* A start or a reader can leave a segment open without having read its first batch. */
static bool is_awake(const struct segment *s)
{
    return (s->fd >= 0 || s->pin) && (s->first_timestamp >= 0 || s->dirty || segment_empty(s));
}

void log_wake(struct log *l)
{
    struct segment *s = log_active(l);
    struct fs_miss miss;
    err_t e;

    if (is_awake(s) || !l->flusher || l->cutting || l->broken || l->writing)
        return;
    if (l->woken) { /* it was read in just now, and is gone again: memory is that short */
        l->woken = false;
        return;
    }
    fs_memory_only(&miss, 0);
    e = open_active(s, &miss);
    fs_memory_end();
    fs_miss_done(&miss);
    if (e != ERR_BUSY)
        return;
    segment_close_files(s);
    (void)chore_wake(l, s);
}
