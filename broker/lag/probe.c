#include "broker/lag/probe.h"

#include "api/kafka/batch_head.h"
#include "broker/log/aborted.h"
#include "broker/server/broker.h"
#include "broker/server/leadership.h"
#include "common/endian.h"
#include "common/limits.h"

#define OFFSET_MAX ((int64_t)1 << 61)

enum { FIRST_CODE = -1024 }; /* far below the special timestamps of ListOffsets */

typedef struct kf_list_offsets_response_list_offsets_partition_response probe_result;

int64_t lag_probe_encode(int64_t offset, bool time_known)
{
    if (offset > OFFSET_MAX)
        offset = OFFSET_MAX;
    return FIRST_CODE - (offset < 0 ? 0 : 2 * offset) - time_known;
}

int64_t lag_batch_time(const uint8_t *header, int64_t offset)
{
    uint16_t attributes = be16_get(header + BATCH_AT_ATTRIBUTES);
    int64_t base = (int64_t)be64_get(header + BATCH_AT_BASE_OFFSET);
    int64_t first_ms = (int64_t)be64_get(header + BATCH_AT_BASE_TIMESTAMP);
    int64_t last_ms = (int64_t)be64_get(header + BATCH_AT_MAX_TIMESTAMP);
    int64_t last_delta = be32_get(header + BATCH_AT_LAST_DELTA);

    if ((attributes & KF_ATTR_CONTROL) || !be32_get(header + BATCH_AT_COUNT))
        return LAG_TIME_UNKNOWN;
    if (last_ms < 0)
        return LAG_TIME_MISSING;
    /* With either attribute, the base timestamp is not the time of the first record. */
    if ((attributes & (KF_ATTR_LOG_APPEND_TIME | KF_ATTR_DELETE_HORIZON)) || first_ms < 0 ||
        first_ms > last_ms)
        return last_ms;
    if (offset <= base)
        return first_ms;
    if (offset - base >= last_delta)
        return last_ms;
    return first_ms + (int64_t)((__int128)(last_ms - first_ms) * (offset - base) / last_delta);
}

/* ERR_OUT_OF_RANGE if no batch begins below `end`. */
static err_t read_header(struct log *l, int64_t offset, int64_t end, uint8_t *ret)
{
    struct log_span span;
    err_t e = log_read(l, offset, BATCH_HEAD_BYTES, end, true, &span);

    if (e)
        return e == ERR_OUT_OF_RANGE ? ERR_IO : e;
    if (!span.n)
        return ERR_OUT_OF_RANGE;
    e = fs_pread(fs_posix(), span.fd, ret, BATCH_HEAD_BYTES, span.position);
    log_span_done(&span);
    return e == ERR_OUT_OF_RANGE ? ERR_IO : e;
}

/* What the log holds at a probe's position. */
struct batch_view {
    bool time_known; /* set by the caller; cleared if the record may have been aborted since */
    bool has_header, is_aborted;
    uint8_t header[BATCH_HEAD_BYTES];
};

static err_t check_aborted(struct log *l, struct batch_view *v)
{
    int64_t base = (int64_t)be64_get(v->header + BATCH_AT_BASE_OFFSET);
    int64_t producer_id = (int64_t)be64_get(v->header + BATCH_AT_PRODUCER_ID);
    OWNED_BUF found = { 0 };
    struct aborted_txn t;
    err_t e = log_aborted(l, base, base + 1, &found);

    for (size_t i = 0; !e && txn_entry_get(buf_slice(&found), i, &t); i++)
        if (t.producer_id == producer_id && t.first_offset <= base && base < t.last_offset)
            v->is_aborted = true;
    return e;
}

/* Reads no header if v->time_known stays set. */
static err_t view_batch(const struct lag_prober *p, struct log *l, int64_t end, struct batch_view *v)
{
    bool may_be_aborted = log_has_aborted(l, p->scanned);
    err_t e;

    v->has_header = v->is_aborted = false;
    v->time_known = v->time_known && !may_be_aborted;
    if (v->time_known)
        return ERR_OK;
    e = read_header(l, p->scanned, end, v->header);
    v->has_header = !e;
    if (e || !may_be_aborted || p->aborted_n == LAG_ABORTED_BATCHES_MAX ||
        (be16_get(v->header + BATCH_AT_ATTRIBUTES) & (KF_ATTR_TRANSACTIONAL | KF_ATTR_CONTROL)) !=
            KF_ATTR_TRANSACTIONAL)
        return e;
    return check_aborted(l, v);
}

/* ERR_BUSY with p->absent.job set: the prober continues when the data is in memory. */
static err_t view_cached_batch(struct lag_prober *p, struct log *l, int64_t end, struct batch_view *ret)
{
    struct fs_miss miss = { .fd = -1 };
    err_t e;

    if (loop_now_ms(p->b->loop) >= p->disk_until_ms) {
        fs_memory_only(&miss, 0);
        e = view_batch(p, l, end, ret);
        fs_memory_end();
        fs_miss_done(&miss);
        return e;
    }
    do {
        preload_look(&p->absent);
        e = view_batch(p, l, end, ret);
    } while (!preload_looked(p->b->preload, &p->absent, &e));
    return e;
}

/* Examines one batch. Returns false if the probe needs another call. */
static bool probe_log(struct lag_prober *p, struct log *l, int64_t offset, bool time_known, probe_result *out)
{
    int64_t start = log_start_offset(l), end = log_high_watermark(l), from = offset < start ? start : offset;
    struct batch_view v = { .time_known = time_known && offset >= start && p->scanned <= offset };
    const uint8_t *header = v.header;
    err_t e;

    out->offset = from < end ? end - from : 0;
    if (from < log_local_start_offset(l)) { /* a probe does not read from tiered storage */
        out->timestamp = v.time_known ? LAG_TIME_UNCHANGED : LAG_TIME_UNKNOWN;
        return true;
    }
    if (p->scanned < from)
        p->scanned = from;
    e = p->scanned < end ? view_cached_batch(p, l, end, &v) : ERR_OUT_OF_RANGE;
    if (v.has_header && !p->absent.job) /* an unreadable index must not hide a stuck consumer */
        e = ERR_OK;
    if (e == ERR_OUT_OF_RANGE) /* at most transaction markers, aborted records and empty batches remain */
        out->offset = 0;
    if (e)
        return !p->absent.job;
    if (v.time_known)
        out->timestamp = LAG_TIME_UNCHANGED;
    else if (v.is_aborted)
        p->aborted_n++;
    else
        out->timestamp = lag_batch_time(header, p->scanned);
    if (out->timestamp != LAG_TIME_UNKNOWN)
        return true;
    from = (int64_t)(be64_get(header + BATCH_AT_BASE_OFFSET) + be32_get(header + BATCH_AT_LAST_DELTA) + 1);
    if (from <= p->scanned) /* a damaged header */
        return true;
    p->scanned = from;
    return from < end && loop_now_ms(p->b->loop) >= p->disk_until_ms;
}

static bool probe_partition(struct lag_prober *p, struct str topic, int64_t code, probe_result *out)
{
    const struct topic *t = topic.n <= TOPIC_NAME_MAX ? replicas_topic(&p->b->replicas, topic) : NULL;
    const struct partition *partition = topic_partition(t, out->partition_index);

    if (code > FIRST_CODE)
        out->error_code = KF_ERR_INVALID_REQUEST;
    else if (!partition)
        out->error_code = KF_ERR_NOT_LEADER_OR_FOLLOWER;
    else
        out->error_code = leadership_error(p->b, partition);
    if (!out->error_code && !leadership_knows_end(p->b, partition))
        out->error_code = KF_ERR_OFFSET_NOT_AVAILABLE;
    return out->error_code ||
           probe_log(p, partition->log, (FIRST_CODE - code) / 2, (FIRST_CODE - code) % 2, out);
}

static void advance(struct lag_prober *p)
{
    const struct kf_list_offsets_request_list_offsets_topic *in = &p->request->topics[p->topic];
    struct kf_list_offsets_response_list_offsets_topic_response *out = &p->response->topics[p->topic];
    probe_result *result;

    if (!out->partitions) {
        out->name = in->name;
        out->partitions_n = in->partitions_n;
        out->partitions = arena_array(p->arena, (size_t)in->partitions_n + 1, sizeof(*out->partitions));
    }
    if (p->partition >= in->partitions_n) {
        p->topic++;
        p->partition = 0;
        return;
    }
    result = &out->partitions[p->partition];
    *result = (probe_result){ .partition_index = in->partitions[p->partition].partition_index,
                              .offset = -1, .timestamp = LAG_TIME_UNKNOWN, .leader_epoch = LAG_PROBE_EPOCH };
    if (!probe_partition(p, in->name, in->partitions[p->partition].timestamp, result))
        return;
    p->partition++;
    p->scanned = 0;
    p->aborted_n = 0;
    p->absent.misses = 0;
}

static void run_slice(struct loop_timer *t)
{
    struct lag_prober *p = container_of(t, struct lag_prober, next_slice);
    int64_t begin_ns = clock_mono_ns(), spent_ns = 0;

    preload_forget(&p->absent); /* still pending if the time for the disk has run out */
    while (p->topic < p->request->topics_n && !p->absent.job && spent_ns < LAG_SLICE_NS) {
        advance(p);
        spent_ns = clock_mono_ns() - begin_ns;
    }
    p->spent_ns += spent_ns;
    if (p->topic < p->request->topics_n)
        loop_timer_set(p->b->loop, t, p->absent.job ? p->disk_until_ms : 0);
    else
        p->done(p);
}

static void resume_after_read(struct preload_wait *w)
{
    struct lag_prober *p = container_of(w, struct lag_prober, absent);

    loop_timer_in(p->b->loop, &p->next_slice, 0);
}

void lag_prober_start(struct lag_prober *p, struct broker *b, const struct kf_list_offsets_request *request,
                      struct arena *a, void (*done)(struct lag_prober *p))
{
    struct kf_list_offsets_response *m = MESSAGE_NEW(a, kf_list_offsets_response);

    m->topics = arena_array(a, (size_t)request->topics_n + 1, sizeof(*m->topics));
    m->topics_n = request->topics_n;
    *p = (struct lag_prober){ .b = b, .request = request, .response = m, .done = done, .arena = a,
                              .next_slice.fire = run_slice, .absent.ready = resume_after_read,
                              .disk_until_ms = loop_now_ms(b->loop) + LAG_PROBE_DISK_MS };
    loop_timer_in(b->loop, &p->next_slice, 0);
}

void lag_prober_cancel(struct lag_prober *p)
{
    if (!p->b)
        return;
    preload_forget(&p->absent);
    loop_timer_clear(p->b->loop, &p->next_slice);
}
