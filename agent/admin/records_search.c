/* search-records (api/agent/admin.h): connects records_scan.h to the brokers.
 *
 * A cursor is {topicId, partition, backward, first, offsets}. `partition` is -1 for all partitions, and
 * `offsets` has the position of each lane. It passes through the caller's hands, so it is validated here. */
#include "agent/admin/records.h"
#include "agent/admin/records_scan.h"
#include "api/agent/admin.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/metadata.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/uuid.h"

enum {
    PARTITIONS_MAX = 1000,
    SCAN_MS = 2000,
    READ_BYTES_MAX = 64 << 20,
    ANSWER_BYTES_MAX = 192 << 10,
    FETCH_BYTES_MAX = 1 << 20,
    FETCH_BYTES_MIN = 16 << 10,
    ROUND_BYTES = 8 << 20, /* one fetch from each partition */
};

struct search {
    struct work *work;
    struct parts parts;
    struct scan scan;
    const json_t *cursor; /* NULL in the first call */
    json_int_t partition;
    struct uuid_text topic_id;
    struct arena fetched;
    int64_t until_ms, skipped;
};

static const scan_fetched *fetch_lane(void *ctx, size_t lane, int64_t offset)
{
    struct search *s = ctx;
    struct work *w = s->work;
    struct arena kept = w->arena;
    size_t bytes = ROUND_BYTES / s->parts.n;
    const scan_fetched *f = NULL;
    bool ok;

    bytes = bytes > FETCH_BYTES_MAX ? FETCH_BYTES_MAX : bytes < FETCH_BYTES_MIN ? FETCH_BYTES_MIN : bytes;
    /* Only the latest response stays in memory. */
    arena_done(&s->fetched);
    w->arena = (struct arena){ 0 };
    ok = records_fetch(w, s->parts.v[lane], offset, (int32_t)bytes, &f);
    s->fetched = w->arena;
    w->arena = kept;
    return ok ? f : NULL;
}

static bool has_time(void *ctx)
{
    return clock_mono_ms() < ((const struct search *)ctx)->until_ms;
}

static bool find_partitions(struct search *s)
{
    struct work *w = s->work;
    const char *topic = json_get_text_or_empty(w->with, "topicName");
    const struct kf_metadata_response *m;

    if (!parts_ask_topic(w, WORK_OWN, topic, &m))
        return false;
    s->topic_id = uuid_print(&m->topics[0].topic_id);
    if (s->cursor && strcmp(json_get_text_or_empty(s->cursor, "topicId"), s->topic_id.text) != 0)
        return work_fail(w, "INCONSISTENT_TOPIC_ID",
                         "The token belongs to another topic, or the topic was deleted and created again. "
                         "Start a new search.");
    for (int32_t i = 0; i < m->topics[0].partitions_n; i++) {
        int32_t index = m->topics[0].partitions[i].partition_index;

        if (s->partition < 0 || s->partition == index)
            parts_get(w, &s->parts, str_of(topic), index)->leader = m->topics[0].partitions[i].leader_id;
    }
    parts_sort(&s->parts);
    if (!s->parts.n)
        return work_fail(w, "UNKNOWN_TOPIC_OR_PARTITION", "The topic has no partition %lld.",
                         (long long)s->partition);
    return s->parts.n <= PARTITIONS_MAX ||
           work_fail(w, "INVALID_REQUEST", "The topic has more than %d partitions. Specify a partition.",
                     PARTITIONS_MAX);
}

/* A lane keeps the first error of its partition. */
static bool list_offsets(struct search *s, int64_t time, int64_t **ret)
{
    *ret = arena_array(&s->work->arena, s->parts.n, sizeof(**ret));
    if (!parts_offsets(s->work, &s->parts, time, *ret))
        return false;
    for (size_t i = 0; i < s->parts.n; i++) {
        struct scan_lane *l = &s->scan.lanes[i];

        if (!l->error)
            l->error = s->parts.v[i]->error;
        if (!l->error && time < 0 && (*ret)[i] < 0)
            l->error = KF_ERR_LEADER_NOT_AVAILABLE;
    }
    return true;
}

static bool make_lanes(struct search *s)
{
    int64_t *start, *end;

    s->scan.lanes_n = s->parts.n;
    s->scan.lanes = arena_array(&s->work->arena, s->parts.n, sizeof(*s->scan.lanes));
    if (!list_offsets(s, PARTS_EARLIEST, &start) || !list_offsets(s, PARTS_LATEST, &end))
        return false;
    for (size_t i = 0; i < s->parts.n; i++) {
        struct scan_lane *l = &s->scan.lanes[i];

        l->partition = s->parts.v[i]->index;
        l->start = l->error ? 0 : start[i];
        l->end = l->error ? 0 : end[i] < start[i] ? start[i] : end[i];
    }
    return true;
}

/* The end offsets are already known, so a record that arrives during the lookup lies behind them. */
static bool seek_lanes(struct search *s)
{
    int64_t time = json_get_int_or(s->work->with, "time", PARTS_LATEST), *at_time = NULL;
    int64_t offset = json_get_int_or(s->work->with, "offset", -1);
    /* A backward search includes the record at its offset or time. */
    int shift = s->scan.backward && (offset >= 0 ? offset : time) < INT64_MAX;

    if (offset < 0 && time >= 0 && !list_offsets(s, time + shift, &at_time))
        return false;
    for (size_t i = 0; i < s->parts.n; i++) {
        struct scan_lane *l = &s->scan.lanes[i];
        int64_t at = time == PARTS_EARLIEST ? l->start : l->end;

        if (l->error)
            return work_fail(s->work, kf_error_name(l->error),
                             "Partition %d is not available. Try again, or specify another partition.",
                             l->partition);
        if (offset >= 0)
            at = offset + shift;
        else if (at_time && at_time[i] >= 0)
            at = at_time[i];
        l->position = at < l->start ? l->start : at > l->end ? l->end : at;
    }
    return true;
}

static bool resume_lanes(struct search *s)
{
    const json_t *offsets = json_object_get(s->cursor, "offsets");

    /* A broker that has not applied new partitions yet must not shorten the cursor. */
    if (json_array_size(offsets) > s->parts.n)
        return work_fail(s->work, "LEADER_NOT_AVAILABLE", "The broker does not know all partitions yet.");
    s->scan.first = (size_t)json_get_int_or(s->cursor, "first", 0) % s->parts.n;
    for (size_t i = 0; i < s->parts.n; i++) {
        struct scan_lane *l = &s->scan.lanes[i];
        const json_t *offset = json_array_get(offsets, i);

        /* A new partition begins at 0: all of it lies ahead going forward, and none going backward. */
        l->position = json_integer_value(offset);
        if (!json_array_size(offsets) || (offset && !json_is_integer(offset)) || l->position < 0)
            return work_fail(s->work, "INVALID_REQUEST", "The token is not valid.");
        if (l->error)
            continue;
        if (l->position > l->end)
            l->error = KF_ERR_OFFSET_OUT_OF_RANGE;
        if (l->position < l->start) {
            s->skipped += s->scan.backward ? 0 : l->start - l->position;
            l->position = l->start;
        }
    }
    return true;
}

static json_t *encode_cursor(const struct search *s, bool at_end)
{
    json_t *offsets = json_array();

    for (size_t i = 0; i < s->scan.lanes_n; i++)
        json_array_append_new(offsets,
                              json_integer(at_end ? s->scan.lanes[i].end : s->scan.lanes[i].position));
    return json_pack("{s:s, s:I, s:b, s:I, s:o}", "topicId", s->topic_id.text, "partition", s->partition,
                     "backward", s->scan.backward && !at_end, "first", (json_int_t)s->scan.first, "offsets",
                     offsets);
}

static json_int_t sum_remaining(const struct scan *scan)
{
    json_int_t sum = 0;

    for (size_t i = 0; i < scan->lanes_n; i++)
        if (__builtin_add_overflow(sum, scan_remaining(scan, &scan->lanes[i]), &sum))
            return INT64_MAX;
    return sum;
}

/* Clears `*complete` if a partition could not be read. */
static json_t *list_problems(const struct scan *scan, bool *complete)
{
    json_t *problems = json_array();

    for (size_t i = 0; i < scan->lanes_n; i++) {
        const struct scan_lane *l = &scan->lanes[i];

        *complete &= !l->error;
        if ((l->error || l->unreadable >= 0) && json_array_size(problems) < ADMIN_TOLD_MAX)
            json_array_append_new(problems,
                                  json_pack("{s:i, s:I, s:s}", "partition", l->partition, "offset",
                                            (json_int_t)(l->unreadable >= 0 ? l->unreadable : l->position),
                                            "error",
                                            l->unreadable >= 0 ? "BATCH_SKIPPED" : kf_error_name(l->error)));
    }
    return problems;
}

static void run_scan(struct search *s)
{
    json_int_t before = sum_remaining(&s->scan), after;
    json_t *records, *problems;
    bool complete;

    s->until_ms = clock_mono_ms() + SCAN_MS;
    /* A dry run leaves no event, so it must not read records. */
    records = json_is_true(json_object_get(s->work->with, "dry")) ? json_array() : scan_run(&s->scan);
    if (!records)
        return;
    after = sum_remaining(&s->scan);
    complete = !after;
    problems = list_problems(&s->scan, &complete);
    s->work->found = json_pack("{s:o, s:I, s:I, s:I, s:b, s:o, s:o}", "records", records, "searchedOffsets",
                               before - after, "remainingOffsets", after, "skippedOffsets",
                               (json_int_t)s->skipped, "complete", complete, "problems", problems, "cursor",
                               encode_cursor(s, false));
    if (!s->cursor)
        json_object_set_new(s->work->found, "endCursor", encode_cursor(s, true));
}

void work_search_records(struct work *w)
{
    const json_t *cursor = json_object_get(w->with, "cursor"), *place = cursor ? cursor : w->with;
    struct record_filter filter;
    struct search s = { .work = w,
                        .parts.committed_only = true,
                        .cursor = cursor,
                        .partition = json_get_int_or(place, "partition", -1) };

    record_filter_init(&filter, json_object_get(w->with, "filter"));
    s.scan = (struct scan){ .backward = json_is_true(json_object_get(place, "backward")),
                            .filter = &filter,
                            .max_records = (size_t)json_get_int_or(w->with, "max", 1),
                            .max_value_bytes = (size_t)json_get_int_or(w->with, "maxBytes", 1),
                            .max_answer_bytes = ANSWER_BYTES_MAX,
                            .max_read_bytes = READ_BYTES_MAX,
                            .fetch = fetch_lane,
                            .has_time = has_time,
                            .ctx = &s };
    if (find_partitions(&s) && make_lanes(&s) && (cursor ? resume_lanes(&s) : seek_lanes(&s)))
        run_scan(&s);
    record_filter_done(&filter);
    arena_done(&s.fetched);
    parts_done(&s.parts);
}
