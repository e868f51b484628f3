/* scrub_fuzz - any bytes as the files of a segment. The check ends without an error, and a segment that can
 * be rewritten without a peer passes the next check.
 *
 *   byte 0: bit 0 compacted;  byte 1: the segment's next offset
 *   then .index, .timeindex, .txnindex and .snapshot, each a length (2 bytes) and its bytes; then the .log
 *
 * Checksums of the batches are corrected, because few random bytes would pass them. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "api/kafka/batch.h"
#include "broker/log/files/names.h"
#include "broker/scrub/job.h"
#include "common/cursor.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void write_file(const char *dir, enum file_kind kind, const uint8_t *p, size_t n)
{
    int fd = open(path_of(dir, 0, kind, FILE_LIVE).text, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);

    MUST(fd >= 0 && (!n || write(fd, p, n) == (ssize_t)n));
    close(fd);
}

static void write_part(struct cursor *c, const char *dir, enum file_kind kind)
{
    size_t n = cursor_be16(c);

    n = n < cursor_left(c) ? n : cursor_left(c);
    if (n)
        write_file(dir, kind, cursor_take(c, n), n);
}

static void correct_checksums(struct buf *log)
{
    struct head h;

    for (size_t at = 0; at + HEAD_BYTES <= log->n; at += (size_t)h.size) {
        if (!head_parse(log->p + at, &h) || (size_t)h.size > log->n - at)
            return;
        be32_put(log->p + at + BATCH_AT_CRC,
                 crc32c(0, log->p + at + HEAD_CRC_FROM, (size_t)h.size - HEAD_CRC_FROM));
    }
}

static bool continue_always(void *arg, size_t bytes)
{
    (void)arg;
    (void)bytes;
    return true;
}

/* An empty transaction index has no file. */
static void swap_files(const char *dir)
{
    for (int i = FILE_LOG; i <= FILE_TXNINDEX; i++) {
        struct path live = path_of(dir, 0, (enum file_kind)i, FILE_LIVE);

        (void)unlink(live.text);
        MUST(!rename(path_of(dir, 0, (enum file_kind)i, FILE_CLEANED).text, live.text) || i == FILE_TXNINDEX);
    }
}

static void check_and_rewrite(struct scrub_job *job)
{
    struct scrub_job again = *job;

    MUST(!scrub_check(job));
    if (!scrub_rewrite(job)) {
        swap_files(job->dir);
        again.segment.size = job->output.size;
        MUST(!scrub_check(&again));
        INVARIANT(!again.findings.bad_records && !again.findings.bad_indexes);
    }
    epochs_done(&again.findings.epochs);
    epochs_done(&job->findings.epochs);
    buf_done(&job->output.aborted);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char dir[64];
    struct cursor c = cursor_over(slice_make(data, n));
    struct scrub_job job = { .dir = dir, .leader_epoch = INT32_MAX, .index_interval = 100,
                             .checks_aborted = true, .pace = continue_always };
    OWNED_BUF log = { 0 };

    (void)snprintf(dir, sizeof(dir), "/tmp/klamm-fuzz-scrub-%d", (int)getpid());
    MUST(!fs_mkdirs(fs_posix(), dir, 0755));
    job.compacted = cursor_u8(&c) & 1;
    job.high_watermark = job.segment.next = cursor_u8(&c);
    write_part(&c, dir, FILE_INDEX);
    write_part(&c, dir, FILE_TIMEINDEX);
    write_part(&c, dir, FILE_TXNINDEX);
    write_part(&c, dir, FILE_SNAPSHOT);
    buf_put(&log, c.p, cursor_left(&c));
    correct_checksums(&log);
    write_file(dir, FILE_LOG, log.p, log.n);
    job.segment.size = (int64_t)log.n;
    job.peers = scrub_peers_new(NULL, "t", &(struct uuid){ 0 }, 0);
    check_and_rewrite(&job);
    scrub_peers_free(job.peers);
    MUST(!fs_remove_tree(fs_posix(), dir));
    return 0;
}
