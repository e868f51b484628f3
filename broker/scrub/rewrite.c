/* scrub_rewrite and scrub_discard (job.h). */
#include <sys/stat.h>

#include "broker/log/clean/clean_write.h"
#include "broker/log/files/names.h"
#include "broker/scrub/audit.h"

enum { FETCH_AHEAD_BYTES = 1024 * 1024 };

struct rewrite {
    struct scrub_job *job;
    struct scrub_reader reader;
    struct clean_writer writer;
    struct audit audit;
    struct scrub_batch local; /* the next valid local batch */
    bool has_local;
    bool in_damage;           /* local batches count again once a peer has confirmed one */
    unsigned peer;            /* the last one that answered */
};

static err_t advance_local(struct rewrite *w)
{
    err_t e = ERR_OK;

    while (!e && (!w->has_local || w->local.head.last < w->writer.next)) {
        e = scrub_reader_next(&w->reader, &w->local);
        w->has_local = !e;
        w->in_damage |= w->reader.skipped > 0;
    }
    return e == ERR_AGAIN ? ERR_OK : e;
}

static err_t write_batch(struct rewrite *w, const struct head *h, const uint8_t *bytes)
{
    struct scrub_batch batch = { *h, bytes, clean_writer_size(&w->writer) };
    size_t at = w->writer.out.n;

    audit_batch(&w->audit, &batch);
    epochs_assign(&w->job->findings.epochs, h->epoch, h->base);
    buf_put(&w->writer.out, bytes, (size_t)h->size);
    return clean_writer_put(&w->writer, at);
}

/* A replica that is not eligible may have diverged, which its leader epochs show. */
static bool read_peer(struct rewrite *w, unsigned peer, int64_t offset, struct head *ret,
                      const uint8_t **ret_bytes)
{
    struct scrub_peers *peers = w->job->peers;

    return !scrub_peer_read(peers, peer, offset, FETCH_AHEAD_BYTES, ret, ret_bytes) &&
           (scrub_peer_is_eligible(peers, peer) || ret->epoch == epochs_of(&w->job->epochs, ret->last));
}

/* A peer's gap is copied only if no other peer fills it. */
static err_t read_remote(struct rewrite *w, struct head *ret, const uint8_t **ret_bytes)
{
    int64_t offset = w->writer.next > w->job->log_start ? w->writer.next : w->job->log_start;
    unsigned n = scrub_peers_count(w->job->peers), first = w->peer;
    bool has_batch = false;

    if (offset >= w->job->high_watermark)
        return ERR_CONFLICT;
    for (unsigned i = 0; i < n && !(has_batch && (w->job->compacted || ret->base <= offset)); i++) {
        const uint8_t *bytes;
        struct head h;

        if (!read_peer(w, (first + i) % n, offset, &h, &bytes) || (has_batch && h.base >= ret->base))
            continue;
        has_batch = true;
        *ret = h;
        *ret_bytes = bytes;
        w->peer = (first + i) % n;
    }
    return has_batch ? ERR_OK : ERR_UNREACHABLE;
}

/* ERR_AGAIN if the peer has nothing more for this segment. */
static err_t copy_remote(struct rewrite *w)
{
    const struct head *local = &w->local.head;
    const uint8_t *bytes = NULL;
    struct head h;
    err_t e = read_remote(w, &h, &bytes);

    if (e)
        return e;
    if (h.base >= w->job->segment.next)
        return ERR_AGAIN;
    if (h.base < w->writer.next || h.last >= w->job->segment.next)
        return ERR_CONFLICT;
    w->in_damage = !w->has_local || local->base != h.base || local->crc != h.crc;
    if (w->in_damage)
        w->job->output.fetched_bytes += h.size;
    if (!w->job->pace(w->job->arg, 0))
        return ERR_CLOSED;
    return write_batch(w, &h, bytes);
}

/* ERR_AGAIN at the end of the segment. */
static err_t copy_next(struct rewrite *w)
{
    const struct scrub_findings *found = &w->job->findings;
    bool fills_gaps = found->bad_records && !w->job->compacted;
    err_t e = w->writer.next < w->job->segment.next ? advance_local(w) : ERR_AGAIN;

    if (e)
        return e;
    if (found->foreign || w->in_damage)
        return copy_remote(w);
    if (!w->has_local)
        return found->lacks_tail ? copy_remote(w) : ERR_AGAIN;
    if (w->local.head.base == w->writer.next || (w->local.head.base > w->writer.next && !fills_gaps))
        return write_batch(w, &w->local.head, w->local.bytes);
    return copy_remote(w);
}

/* Replicas compact independently. A range in another state could restore a value whose tombstone is about
 * to be removed here, so a peer's batches must fill the damaged bytes exactly. */
static err_t finish_files(struct rewrite *w)
{
    struct scrub_job *job = w->job;
    struct stat st;

    if (job->compacted && job->output.fetched_bytes &&
        (job->findings.foreign || clean_writer_size(&w->writer) != job->segment.size))
        return ERR_CONFLICT;
    if (fstat(w->reader.fd, &st))
        return ERR_IO;
    job->output.size = clean_writer_size(&w->writer);
    job->findings.open_since = audit_open_since(&w->audit);
    buf_put(&w->writer.aborted, w->audit.aborted.p, w->audit.aborted.n);
    buf_put(&job->output.aborted, w->audit.aborted.p, w->audit.aborted.n);
    return clean_writer_finish(&w->writer, (int64_t)st.st_mtime * 1000);
}

err_t scrub_rewrite(struct scrub_job *job)
{
    struct rewrite w = { .job = job };
    err_t e = scrub_reader_open(&w.reader, job);

    if (e) {
        scrub_reader_close(&w.reader);
        return e;
    }
    epochs_clear(&job->findings.epochs);
    if (audit_load(&w.audit, job)) {
        audit_done(&w.audit);
        scrub_reader_close(&w.reader);
        return ERR_NOMEM;
    }
    e = clean_writer_open(&w.writer, fs_posix(), job->dir, job->segment.base, job->index_interval);
    while (!e)
        e = copy_next(&w);
    if (e == ERR_AGAIN)
        e = w.audit.error ? w.audit.error : finish_files(&w);
    clean_writer_done(&w.writer, !e);
    audit_done(&w.audit);
    scrub_reader_close(&w.reader);
    return e;
}

void scrub_discard(const struct scrub_job *job)
{
    for (int kind = FILE_LOG; kind <= FILE_TXNINDEX; kind++)
        (void)fs_unlink(fs_posix(), path_of(job->dir, job->segment.base, (enum file_kind)kind,
                                            FILE_CLEANED).text);
}
