#include "broker/scrub/reader.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/log/files/names.h"
#include "common/fs.h"
#include "common/invariant.h"

/* XFS blocks appends during a direct read of the same file, so each read is short. */
enum { BLOCK_BYTES = 4096, READ_BYTES = 256 * 1024, BATCH_BYTES_MAX = 256 * 1024 * 1024 };
enum { EVICT_BYTES = 2 * 1024 * 1024 }; /* the largest unit of the page cache */

err_t scrub_reader_open(struct scrub_reader *r, struct scrub_job *job)
{
    struct path path = path_of(job->dir, job->segment.base, FILE_LOG, FILE_LIVE);
    struct statx status;

    *r = (struct scrub_reader){ .job = job, .next_offset = job->segment.base };
    r->fd = open(fs_local(path.text), O_RDONLY | O_CLOEXEC | O_DIRECT);
    if (r->fd < 0 && errno == EINVAL)
        r->fd = open(fs_local(path.text), O_RDONLY | O_CLOEXEC);
    if (r->fd < 0)
        return err_from_errno(errno);
    r->is_encrypted =
        statx(r->fd, "", AT_EMPTY_PATH, 0, &status) == 0 && (status.stx_attributes & STATX_ATTR_ENCRYPTED);
    return ERR_OK;
}

/* The kernel reads encrypted files through the page cache in spite of O_DIRECT. Drops the pages that are read
 * next, so that they come from the disk, and those that were just read. */
static void evict_pages(const struct scrub_reader *r)
{
    int64_t from = r->window_to ? r->window_to - EVICT_BYTES : 0;

    if (r->is_encrypted && r->window_to % EVICT_BYTES == 0)
        (void)posix_fadvise(r->fd, from, r->window_to + EVICT_BYTES - from, POSIX_FADV_DONTNEED);
}

void scrub_reader_close(struct scrub_reader *r)
{
    if (r->fd >= 0)
        close(r->fd);
    free(r->window);
}

/* Fills all `n` bytes: what cannot be read becomes zeros. */
static void read_blocks(int fd, uint8_t *to, size_t n, int64_t position)
{
    size_t step = n;

    for (size_t at = 0; at < n;) {
        ssize_t got = pread(fd, to + at, step, position + (int64_t)at);

        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0 && errno == EINVAL && (fcntl(fd, F_GETFL) & O_DIRECT) && !fcntl(fd, F_SETFL, 0))
            continue; /* the device needs a larger alignment */
        if (got < 0 && step > BLOCK_BYTES) {
            step = BLOCK_BYTES;
            continue;
        }
        got = got < 0 ? 0 : got;
        memset(to + at + got, 0, step - (size_t)got);
        at += step;
    }
}

/* Makes [position, position + n) available. Positions never decrease. */
static err_t load_range(struct scrub_reader *r, int64_t position, int64_t n, const uint8_t **ret)
{
    int64_t from = position - position % BLOCK_BYTES;

    if (position + n > r->window_to) {
        size_t kept = r->window_to > from ? (size_t)(r->window_to - from) : 0;
        size_t needed = ((size_t)(position + n - from) / READ_BYTES + 2) * READ_BYTES;
        uint8_t *window = needed > r->capacity ? aligned_alloc(BLOCK_BYTES, needed) : r->window;

        if (!window)
            return ERR_NOMEM;
        if (kept)
            memmove(window, r->window + (from - r->window_from), kept);
        if (window != r->window) {
            free(r->window);
            r->window = window;
            r->capacity = needed;
        }
        r->window_from = from;
        r->window_to = from + (int64_t)kept;
    }
    while (position + n > r->window_to) {
        int64_t left = r->job->segment.size - r->window_to;

        evict_pages(r);
        read_blocks(r->fd, r->window + (r->window_to - r->window_from), READ_BYTES, r->window_to);
        r->window_to += READ_BYTES;
        if (!r->job->pace(r->job->arg, (size_t)(left < READ_BYTES ? left : READ_BYTES)))
            return ERR_CLOSED;
    }
    INVARIANT(position >= r->window_from);
    *ret = r->window + (position - r->window_from);
    return ERR_OK;
}

static err_t read_batch_at(struct scrub_reader *r, int64_t position, struct scrub_batch *ret)
{
    const struct segment_facts *segment = &r->job->segment;
    struct head *h = &ret->head;
    err_t e = load_range(r, position, HEAD_BYTES, &ret->bytes);

    if (e)
        return e;
    if (!head_parse(ret->bytes, h) || h->size > segment->size - position || h->size > BATCH_BYTES_MAX ||
        h->base < r->next_offset || h->last >= segment->next || h->epoch < -1 ||
        h->epoch > r->job->leader_epoch)
        return ERR_CORRUPT;
    e = load_range(r, position, h->size, &ret->bytes);
    if (e)
        return e;
    ret->position = position;
    return head_crc_ok(h, ret->bytes) ? ERR_OK : ERR_CORRUPT;
}

err_t scrub_reader_next(struct scrub_reader *r, struct scrub_batch *ret)
{
    int64_t size = r->job->segment.size;

    for (int64_t position = r->position; position <= size - HEAD_BYTES; position++) {
        err_t e = read_batch_at(r, position, ret);

        if (e == ERR_CORRUPT)
            continue;
        if (e)
            return e;
        r->skipped = position - r->position;
        r->position = position + ret->head.size;
        r->next_offset = ret->head.last + 1;
        return ERR_OK;
    }
    r->skipped = size - r->position;
    r->position = size;
    return ERR_AGAIN;
}
