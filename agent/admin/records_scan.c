#include "agent/admin/records_scan.h"

#include <pthread.h>

#include "api/kafka/errors.h"
#include "common/json.h"
#include "common/limits.h"
#include "common/mem.h"

enum {
    WINDOW_BYTES_MAX = 4 << 20,
    WINDOW_FACTOR = 4,
};

/* A forward read of the offsets [at, end) of one lane. */
struct pass {
    struct scan *scan;
    struct scan_lane *lane;
    int64_t at, end;
    size_t bytes;
    bool has_data; /* a batch overlaps the offsets */
    bool dropped;  /* backward: older matches were dropped to stay within the quota */
};

bool scan_is_aborted(const scan_fetched *f, const struct kf_batch *b, bool *ended)
{
    bool aborted = false;

    if (!(b->attributes & KF_ATTR_TRANSACTIONAL))
        return false;
    for (int32_t i = 0; i < f->aborted_transactions_n; i++) {
        const struct kf_fetch_response_aborted_transaction *a = &f->aborted_transactions[i];

        if (ended[i] || a->producer_id != b->producer_id || a->first_offset > b->base_offset)
            continue;
        ended[i] = b->attributes & KF_ATTR_CONTROL;
        aborted = true;
    }
    return aborted;
}

static bool is_finished(const struct pass *p)
{
    return p->at >= p->end || (!p->scan->backward && json_array_size(p->lane->matches) >= p->lane->quota);
}

static void add_match(struct pass *p, const struct kf_record *r)
{
    struct scan_lane *l = p->lane;
    json_t *record = record_encode(l->partition, r, p->scan->max_value_bytes);

    json_array_insert_new(l->matches, p->scan->backward ? 0 : json_array_size(l->matches), record);
    if (json_array_size(l->matches) > l->quota) {
        json_array_remove(l->matches, l->quota);
        p->dropped = true;
    }
}

static void read_batch(struct pass *p, const struct kf_batch *b)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record r;
    err_t e =
        kf_batch_crc_ok(b) ? kf_records_open(b, &scratch, STORED_PLAIN_BYTES_MAX, &records) : ERR_CORRUPT;
    size_t decompressed = e == ERR_TOO_LARGE ? STORED_PLAIN_BYTES_MAX : scratch.n;

    p->bytes += decompressed;
    p->scan->read_bytes += decompressed;
    while (!e && !is_finished(p)) {
        e = kf_records_next(&records, &r);
        if (e || r.offset < p->at)
            continue;
        if (r.offset > b->last_offset) {
            e = ERR_CORRUPT;
            continue;
        }
        if (r.offset < p->end && record_filter_matches(p->scan->filter, &r))
            add_match(p, &r);
        p->at = r.offset + 1;
    }
    if (e && e != ERR_OUT_OF_RANGE)
        p->lane->unreadable = b->base_offset;
    if (e)
        p->at = b->last_offset + 1;
}

/* A small batch can expand enormously, so concurrent searches take turns. This also limits them to
 * one of the cores that the agent shares with the brokers. */
static void read_batch_exclusively(struct pass *p, const struct kf_batch *b)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

    pthread_mutex_lock(&mutex);
    read_batch(p, b);
    pthread_mutex_unlock(&mutex);
}

static void read_batches(struct pass *p, const scan_fetched *f)
{
    size_t aborted_n = f->aborted_transactions_n > 0 ? (size_t)f->aborted_transactions_n : 0;
    OWNED_MEM bool *ended = mem_resize_array(NULL, aborted_n + 1, sizeof(bool));
    struct slice left = f->records;
    struct kf_batch b;

    memset(ended, 0, aborted_n * sizeof(bool));
    while (!is_finished(p) && p->bytes < WINDOW_BYTES_MAX && left.n && !kf_batch_parse(left, &b) &&
           b.last_offset < INT64_MAX) {
        bool hidden = scan_is_aborted(f, &b, ended) || (b.attributes & KF_ATTR_CONTROL);

        left = slice_make(left.p + b.bytes.n, left.n - b.bytes.n);
        if (b.last_offset < p->at)
            continue;
        p->bytes += b.bytes.n;
        p->has_data |= b.base_offset < p->end;
        if (hidden || b.base_offset >= p->end)
            p->at = b.last_offset + 1;
        else
            read_batch_exclusively(p, &b);
    }
}

/* Advances the pass by one fetch, or sets the lane's error. False if the fetch failed. */
static bool fetch_once(struct pass *p)
{
    struct scan *s = p->scan;
    const scan_fetched *f = s->fetch(s->ctx, (size_t)(p->lane - s->lanes), p->at);
    int64_t from = p->at;

    if (!f)
        return false;
    p->lane->error = f->error_code;
    if (f->error_code)
        return true;
    s->read_bytes += f->records.n;
    read_batches(p, f);
    if (p->at == from && f->records.n)
        p->lane->error = KF_ERR_CORRUPT_MESSAGE;
    else if (p->at == from && f->last_stable_offset < p->end)
        p->lane->error = KF_ERR_OFFSET_NOT_AVAILABLE; /* a new leader that is not up to date yet */
    else if (p->at == from || p->at > p->end)
        p->at = p->end; /* compaction has removed the rest */
    return true;
}

static bool step_forward(struct scan *s, struct scan_lane *l)
{
    struct pass p = { .scan = s, .lane = l, .at = l->frontier, .end = l->end };
    bool ok = fetch_once(&p);

    l->frontier = p.at;
    return ok;
}

/* Kafka reads only forward, so this reads a window of offsets below the frontier and keeps its last matches.
 * The window shrinks until it fits WINDOW_BYTES_MAX, and grows over records that do not match. A gap left by
 * compaction is crossed within one step, because the next scan begins with a small window again. */
static bool step_backward(struct scan *s, struct scan_lane *l)
{
    for (bool shrunk = false;;) {
        int64_t size = l->window < l->frontier - l->start ? l->window : l->frontier - l->start;
        struct pass p = { .scan = s, .lane = l, .at = l->frontier - size, .end = l->frontier };

        while (!is_finished(&p) && !l->error && p.bytes < WINDOW_BYTES_MAX)
            if (!fetch_once(&p))
                return false;
        if (is_finished(&p)) {
            l->frontier = p.dropped ? json_get_int(json_array_get(l->matches, l->quota - 1), "offset")
                                    : l->frontier - size;
            if (!p.dropped && (!p.has_data || p.bytes < WINDOW_BYTES_MAX / WINDOW_FACTOR))
                l->window = size < INT64_MAX / WINDOW_FACTOR ? size * WINDOW_FACTOR : INT64_MAX;
            if (p.has_data || shrunk || l->frontier == l->start)
                return true;
            continue;
        }
        json_array_clear(l->matches);
        if (l->error)
            return true;
        l->window = (size - 1) / WINDOW_FACTOR + 1;
        shrunk = true;
    }
}

static bool needs_step(const struct scan *s, const struct scan_lane *l)
{
    return !l->error && !json_array_size(l->matches) &&
           (s->backward ? l->frontier > l->start : l->frontier < l->end);
}

/* Reads until each lane has a match or is exhausted, or the budget ends. False if a fetch failed. */
static bool fill_lanes(struct scan *s, bool *out_of_budget)
{
    for (size_t idle = 0; idle < s->lanes_n && !*out_of_budget; s->first = (s->first + 1) % s->lanes_n) {
        struct scan_lane *l = &s->lanes[s->first];

        if (!needs_step(s, l)) {
            idle++;
            continue;
        }
        idle = 0;
        if (!(s->backward ? step_backward(s, l) : step_forward(s, l)))
            return false;
        if (json_array_size(l->matches) == l->quota && l->quota < s->max_records)
            l->quota *= 2;
        *out_of_budget = s->read_bytes >= s->max_read_bytes || !s->has_time(s->ctx);
    }
    return true;
}

static struct scan_lane *choose_lane(const struct scan *s)
{
    struct scan_lane *best = NULL;
    int64_t best_ms = 0;

    for (size_t i = 0; i < s->lanes_n; i++) {
        const json_t *head = json_array_get(s->lanes[i].matches, 0);
        int64_t ms = json_get_int(head, "timestamp");

        if (head && (!best || (s->backward ? ms > best_ms : ms < best_ms))) {
            best = &s->lanes[i];
            best_ms = ms;
        }
    }
    return best;
}

static bool merge_lanes(struct scan *s, json_t *records)
{
    bool out_of_budget = false;
    size_t bytes = 0;

    while (json_array_size(records) < s->max_records) {
        struct scan_lane *l;

        if (!fill_lanes(s, &out_of_budget))
            return false;
        l = choose_lane(s);
        if (!l)
            break;
        bytes += json_dumpb(json_array_get(l->matches, 0), NULL, 0, JSON_COMPACT);
        if (bytes > s->max_answer_bytes && json_array_size(records))
            break;
        json_array_append(records, json_array_get(l->matches, 0));
        json_array_remove(l->matches, 0);
    }
    return true;
}

json_t *scan_run(struct scan *s)
{
    json_t *records = json_array();
    bool ok;

    for (size_t i = 0; i < s->lanes_n; i++) {
        struct scan_lane *l = &s->lanes[i];

        l->matches = json_array();
        l->frontier = l->position;
        l->unreadable = -1;
        /* A lane's share of the answer: memory must not grow with lanes times records. */
        l->quota = s->max_records / s->lanes_n + 1;
        l->window = (int64_t)l->quota;
    }
    ok = merge_lanes(s, records);
    for (size_t i = 0; i < s->lanes_n; i++) {
        struct scan_lane *l = &s->lanes[i];
        const json_t *head = json_array_get(l->matches, 0);

        l->position = head ? json_get_int(head, "offset") + s->backward : l->frontier;
        json_decref(l->matches);
        l->matches = NULL;
    }
    if (ok)
        return records;
    json_decref(records);
    return NULL;
}

int64_t scan_remaining(const struct scan *s, const struct scan_lane *l)
{
    int64_t n = s->backward ? l->position - l->start : l->end - l->position;

    return n > 0 ? n : 0;
}
