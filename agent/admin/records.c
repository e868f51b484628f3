#include "agent/admin/records.h"

#include <stdlib.h>

#include "agent/admin/records_scan.h"
#include "api/agent/admin.h"
#include "api/kafka/batch.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/fetch.h"
#include "common/hex.h"
#include "common/json.h"
#include "common/limits.h"

enum {
    FETCH_MAX = 12,             /* the last version that names topics */
    FETCH_BYTES = 1 << 20,      /* a first batch that is larger comes whole */
    PARTS_MAX = 50,             /* of a topic that is read as a whole */
    COMMITTED = 1,
    EMPTY_BATCHES_MAX = 16,
    JSON_DEPTH_MAX = 2000,
};

typedef struct kf_fetch_response_partition_data fetched;

bool records_fetch(struct work *w, const struct part *p, int64_t offset, int32_t max_bytes,
                   const fetched **ret)
{
    const struct kf_fetch_response *m;
    struct kf_fetch_request_fetch_partition part;
    struct kf_fetch_request_fetch_topic topic;
    struct kf_fetch_request q;

    kf_init(&kf_fetch_request_fetch_partition_schema, &part);
    kf_init(&kf_fetch_request_fetch_topic_schema, &topic);
    kf_init(&kf_fetch_request_schema, &q);
    part.partition = p->index;
    part.fetch_offset = offset;
    part.partition_max_bytes = max_bytes;
    topic.topic = p->topic;
    topic.partitions = &part;
    topic.partitions_n = 1;
    q.max_bytes = max_bytes;
    q.isolation_level = COMMITTED;
    q.topics = &topic;
    q.topics_n = 1;
    if (!work_call_old(w, p->leader, KF_API_FETCH, FETCH_MAX, &q, (const void **)&m) ||
        !work_fine(w, m->error_code, str_of(NULL)))
        return false;
    if (m->responses_n != 1 || m->responses[0].partitions_n != 1)
        return work_fail(w, "UNKNOWN_SERVER_ERROR",
                         "unexpected response from the broker: expected exactly one partition");
    *ret = &m->responses[0].partitions[0];
    return true;
}

static bool fetch(struct work *w, const struct part *p, int64_t offset, const fetched **ret)
{
    return records_fetch(w, p, offset, FETCH_BYTES, ret) && work_fine(w, (*ret)->error_code, str_of(NULL));
}

/* The next batch of `left`; false: there is none that is whole. */
static bool next_batch(struct slice *left, struct kf_batch *ret)
{
    if (!left->n || kf_batch_parse(*left, ret))
        return false;
    *left = slice_make(left->p + ret->bytes.n, left->n - ret->bytes.n);
    return true;
}

/* --- the time of a record --- */

static bool time_in(const fetched *f, int64_t offset, int64_t *ret_ms)
{
    struct slice left = f->records;
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record r;
    struct kf_batch b;

    while (next_batch(&left, &b)) {
        if (b.last_offset < offset || kf_records_open(&b, &scratch, STORED_PLAIN_BYTES_MAX, &records))
            continue;
        while (!kf_records_next(&records, &r))
            if (r.offset >= offset) {
                *ret_ms = r.timestamp;
                return true;
            }
    }
    return false;
}

bool records_time(struct work *w, const struct part *p, int64_t offset, int64_t *ret_ms)
{
    struct work one = { .cluster = w->cluster, .until_ms = w->until_ms };
    const fetched *f;
    bool found = p->leader >= 0 && fetch(&one, p, offset, &f) && time_in(f, offset, ret_ms);

    arena_done(&one.arena); /* up to a MiB for each that is asked */
    return found;
}

/* --- a look at records --- */

struct look {
    struct work *w;
    const struct part *part;
    int64_t at; /* the next offset */
    json_int_t max, taken;
    json_t *list;
    const char *format;
    size_t bytes_max;
};

static json_t *hex_of(struct slice s)
{
    OWNED_BUF text = { 0 };

    hex_put(&text, s.p, s.n);
    return json_string(text.n ? buf_text(&text) : "");
}

/* klammd rejects a whole report that is nested more deeply than jansson's limit of 2048 levels. */
static bool is_shallow(const json_t *o, int levels_left)
{
    const char *name;
    json_t *child;
    size_t i;

    if (!levels_left)
        return false;
    json_array_foreach (o, i, child)
        if (!is_shallow(child, levels_left - 1))
            return false;
    json_object_foreach ((json_t *)(uintptr_t)o, name, child)
        if (!is_shallow(child, levels_left - 1))
            return false;
    return true;
}

/* Text that is JSON as what it says, when that is asked for; null as null. */
static json_t *json_bytes(const struct look *l, struct slice s)
{
    size_t n = s.n < l->bytes_max ? s.n : l->bytes_max;
    json_t *o = NULL;

    if (!s.p)
        return json_null();
    if (strcmp(l->format, "hex") == 0)
        return hex_of(slice_make(s.p, n));
    if (strcmp(l->format, "json") == 0 && n == s.n)
        o = json_loadb((const char *)s.p, s.n, JSON_DECODE_ANY, NULL);
    if (o && !is_shallow(o, JSON_DEPTH_MAX)) {
        json_decref(o);
        o = NULL;
    }
    return o ? o : work_json(str_make((const char *)s.p, n));
}

/* The size only where less is told. */
static void put_bytes(const struct look *l, const char *name, struct slice s, json_t *to)
{
    OWNED_MEM char *size = mem_printf("%sBytes", name);

    json_object_set_new(to, name, json_bytes(l, s));
    if (s.n > l->bytes_max)
        json_object_set_new(to, size, json_integer((json_int_t)s.n));
}

static json_t *json_record(const struct look *l, const struct kf_record *r)
{
    json_t *headers = json_array(),
           *o = json_pack("{s:i, s:I, s:I}", "partition", l->part->index, "offset",
                          (json_int_t)r->offset, "timestamp", (json_int_t)r->timestamp);
    struct cursor c = r->headers;
    struct kf_record_header h;

    put_bytes(l, "key", r->key, o);
    put_bytes(l, "value", r->value, o);
    while (kf_record_header_next(&c, &h) && json_array_size(headers) < ADMIN_TOLD_MAX) {
        json_t *one = json_pack("{s:o}", "key", work_json(h.key));

        put_bytes(l, "value", h.value, one);
        json_array_append_new(headers, one);
    }
    json_object_set_new(o, "headers", headers);
    return o;
}

static bool take_batch(struct look *l, const struct kf_batch *b)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record r;
    err_t e = kf_records_open(b, &scratch, STORED_PLAIN_BYTES_MAX, &records);

    if (e)
        return work_fail(l->w, "CORRUPT_MESSAGE", "cannot read the record batch at offset %lld: %s",
                         (long long)b->base_offset, err_text(e));
    while (l->taken < l->max && !kf_records_next(&records, &r)) {
        if (r.offset < l->at)
            continue;
        json_array_append_new(l->list, json_record(l, &r));
        l->at = r.offset + 1;
        l->taken++;
    }
    if (l->taken < l->max)
        l->at = b->last_offset + 1;
    return true;
}

/* One fetch; false: failed, or there is no more. */
static bool look_on(struct look *l)
{
    const fetched *f;
    int64_t from = l->at;
    struct slice left;
    struct kf_batch b;
    bool *over;

    if (!fetch(l->w, l->part, l->at, &f))
        return false;
    left = f->records;
    over = arena_alloc(&l->w->arena,
                       (size_t)(f->aborted_transactions_n > 0 ? f->aborted_transactions_n : 0) + 1);
    while (l->taken < l->max && next_batch(&left, &b)) {
        bool aborted = scan_is_aborted(f, &b, over);

        if (b.last_offset < l->at)
            continue;
        if (aborted || (b.attributes & KF_ATTR_CONTROL))
            l->at = b.last_offset + 1;
        else if (!take_batch(l, &b))
            return false;
    }
    return l->taken < l->max && l->at > from;
}

/* --- which of them --- */

static bool choose(struct work *w, struct parts *p)
{
    const json_t *index = json_object_get(w->with, "partition");
    const char *topic = json_get_text_or_empty(w->with, "topicName");
    struct part *one;

    if (!parts_of_topic(w, topic, p))
        return false;
    if (!index)
        return p->n <= PARTS_MAX ||
               work_fail(w, "INVALID_REQUEST",
                         "The topic has %zu partitions, too many to read at once. Specify a partition.",
                         p->n);
    one = parts_find(w, p, str_of(topic), (int32_t)json_integer_value(index));
    if (!one)
        return work_fail(w, "UNKNOWN_TOPIC_OR_PARTITION", "The topic has no partition %lld.",
                         (long long)json_integer_value(index));
    p->v[0] = one;
    p->n = 1;
    return true;
}

/* Where to begin in a partition that has offsets from `start` to `end`, and at the time asked for
 * `at`. */
static int64_t first(const struct work *w, json_int_t max, int64_t start, int64_t end, int64_t at)
{
    const json_t *offset = json_object_get(w->with, "offset");

    if (offset)
        at = json_integer_value(offset);
    else if (json_integer_value(json_object_get(w->with, "time")) == PARTS_LATEST)
        at = end - max;
    if (at > end)
        at = end;
    return at < start ? start : at;
}

/* Moves `at` back by as many offsets as it has in batches without records, such as those of a recovery. */
static bool discount_empty_batches(struct work *w, const struct part *p, int64_t start, int64_t end,
                                   int64_t *at)
{
    for (int i = 0; i < EMPTY_BATCHES_MAX && start < *at && *at < end; i++) {
        const fetched *f;
        struct kf_batch b;

        if (!records_fetch(w, p, *at, KF_BATCH_HEADER, &f))
            return false;
        if (f->error_code || !f->records.n || kf_batch_parse(f->records, &b) || b.count ||
            b.base_offset > *at)
            break;
        *at = b.base_offset - (b.last_offset + 1 - *at);
    }
    if (*at < start)
        *at = start;
    return true;
}

static bool begin(struct work *w, struct parts *p, json_int_t max, int64_t *ret)
{
    int64_t time = json_integer_value(json_object_get(w->with, "time")),
            *start = arena_array(&w->arena, p->n + 1, sizeof(*start)),
            *end = arena_array(&w->arena, p->n + 1, sizeof(*end));

    if (!parts_offsets(w, p, PARTS_EARLIEST, start) || !parts_offsets(w, p, PARTS_LATEST, end) ||
        !parts_offsets(w, p, time, ret))
        return false;
    for (size_t i = 0; i < p->n; i++) {
        if (p->v[i]->leader < 0)
            return work_fail(w, "LEADER_NOT_AVAILABLE", "Partition %d currently has no leader.",
                             p->v[i]->index);
        if (p->v[i]->error)
            return work_fine(w, p->v[i]->error, str_of(NULL));
        /* Nothing is as young as the time: there is nothing to tell. */
        ret[i] = first(w, max, start[i], end[i], ret[i] < 0 ? end[i] : ret[i]);
        if (time == PARTS_LATEST && !json_object_get(w->with, "offset") &&
            !discount_empty_batches(w, p->v[i], start[i], end[i], &ret[i]))
            return false;
    }
    return true;
}

static int by_time(const void *a, const void *b)
{
    const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
    json_int_t i = json_get_int(x, "timestamp"), k = json_get_int(y, "timestamp");

    return (i > k) - (i < k);
}

/* Of several partitions the oldest that were asked for, or the newest. */
static void cut(struct work *w, json_t *list, json_int_t max)
{
    size_t n = json_array_size(list), most = (size_t)max, from;
    json_t **all = arena_array(&w->arena, n + 1, sizeof(*all)), *kept = json_array();
    bool newest = json_integer_value(json_object_get(w->with, "time")) == PARTS_LATEST;

    for (size_t i = 0; i < n; i++)
        all[i] = json_array_get(list, i);
    qsort(all, n, sizeof(*all), by_time);
    from = newest && n > most ? n - most : 0;
    for (size_t i = from; i < n && i < from + most; i++)
        json_array_append(kept, all[i]);
    json_object_set_new(w->found, "records", kept);
}

void work_read_records(struct work *w)
{
    json_int_t max = json_integer_value(json_object_get(w->with, "max"));
    struct look l = { .w = w,
                      .max = max,
                      .list = json_array(),
                      .format = json_get_text_or_empty(w->with, "format"),
                      .bytes_max = (size_t)json_integer_value(json_object_get(w->with, "maxBytes")) };
    struct parts p = { 0 };
    int64_t *from;

    w->found = json_pack("{s:O}", "records", l.list);
    if (choose(w, &p)) {
        from = arena_array(&w->arena, p.n + 1, sizeof(*from));
        for (size_t i = 0, n = begin(w, &p, max, from) ? p.n : 0; i < n && !w->error; i++) {
            l.part = p.v[i];
            l.at = from[i];
            l.taken = 0;
            while (look_on(&l))
                ;
        }
    }
    if (p.n == 1)
        json_object_set_new(w->found, "nextOffset", json_integer(l.at));
    else
        cut(w, l.list, max);
    json_decref(l.list);
    parts_done(&p);
}
