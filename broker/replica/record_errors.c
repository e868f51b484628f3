#include "broker/replica/record_errors.h"

#include "api/kafka/batch.h"
#include "api/kafka/errors.h"

enum { SHOWN = 3, NO_TIMESTAMP = -1 };

struct search {
    const struct client_batch_place *at;
    const struct head *head;
    const char *keyless;  /* what is said of every record without a key */
    bool of_time;         /* one timestamp at least is at fault */
    int32_t found;
};

static int64_t minus(int64_t a, int64_t b)
{
    return (int64_t)((uint64_t)a - (uint64_t)b); /* wraps as Java's */
}

static bool out_of_range(const struct client_batch_place *at, int64_t timestamp)
{
    int64_t age = minus(at->now_ms, timestamp);

    return age > at->config->timestamp_before_max_ms ||
           minus(0, age) > at->config->timestamp_after_max_ms;
}

bool record_errors_none(const struct record_walk *w, const struct head *h,
                        const struct client_batch_place *at)
{
    if ((h->attributes & HEAD_ATTR_APPEND_TIME) || (at->config->compact && w->keyless))
        return false;
    if (at->config->log_append_time ||
        (w->min_timestamp == NO_TIMESTAMP && w->max_timestamp == NO_TIMESTAMP))
        return true;
    return w->min_timestamp >= 0 && !out_of_range(at, w->min_timestamp) &&
           !out_of_range(at, w->max_timestamp);
}

static const char *of_key(struct search *s)
{
    if (!s->keyless)
        s->keyless = arena_printf(s->at->arena, "Compacted topic cannot accept message without key in "
                                  "topic partition %.*s-%d", STR_ARG(s->at->topic), s->at->partition);
    return s->keyless;
}

static long long size_of(struct slice part, bool partly)
{
    return part.p || !partly ? (long long)part.n : -1;
}

static const char *of_type(const struct search *s, const struct kf_record *r)
{
    bool partly = s->head->attributes & HEAD_ATTR_CODEC; /* Apache skips the bytes of these */

    return arena_printf(s->at->arena, "Invalid timestamp type in message %sDefaultRecord(offset=%lld, "
                        "timestamp=%lld, key=%lld bytes, value=%lld bytes). Producer should not set "
                        "timestamp type to LogAppendTime.", partly ? "Partial" : "",
                        (long long)r->offset, (long long)r->timestamp, size_of(r->key, partly),
                        size_of(r->value, partly));
}

static const char *of_range(const struct search *s, const struct kf_record *r)
{
    const struct log_config *c = s->at->config;

    return arena_printf(s->at->arena, "Timestamp %lld of message with offset %lld is out of range. The "
                        "timestamp should be within [%lld, %lld]", (long long)r->timestamp,
                        (long long)r->offset,
                        (long long)minus(s->at->now_ms, c->timestamp_before_max_ms),
                        (long long)minus(s->at->now_ms, minus(0, c->timestamp_after_max_ms)));
}

/* NULL for a record that is fine. Only `named` records cost a message. */
static const char *fault_of(struct search *s, const struct kf_record *r, bool named)
{
    const struct log_config *c = s->at->config;

    if (c->compact && !r->key.p)
        return named ? of_key(s) : "";
    if (!c->log_append_time && r->timestamp != NO_TIMESTAMP) {
        if (!out_of_range(s->at, r->timestamp))
            return NULL;
        s->of_time = true;
        return named ? of_range(s, r) : "";
    }
    if (!(s->head->attributes & HEAD_ATTR_APPEND_TIME))
        return NULL;
    s->of_time = true;
    return named ? of_type(s, r) : "";
}

static const char *summary(const struct search *s, const struct client_batch *b)
{
    OWNED_BUF text = { 0 };

    if (s->of_time)
        return "One or more records have been rejected due to invalid timestamp";
    if (!b->records_n)
        return "One or more records have been rejected";
    buf_printf(&text, "One or more records have been rejected due to %d record errors in total, and only "
               "showing the first three errors at most: [", s->found);
    for (int32_t i = 0; i < b->records_n && i < SHOWN; i++)
        buf_printf(&text, "%sRecordError(batchIndex=%d, message='%.*s')", i ? ", " : "",
                   b->records[i].batch_index, STR_ARG(b->records[i].batch_index_error_message));
    buf_put_text(&text, "]");
    return arena_text(s->at->arena, str_make((const char *)text.p, text.n));
}

void record_errors_find(struct slice records, const struct client_batch_place *at, struct client_batch *b)
{
    const struct head *h = &b->head;
    struct kf_records walk = { cursor_over(records), h->count, 0, h->base_timestamp, -1 };
    int32_t left = RECORD_ERRORS_MAX - at->records_named, most = h->count < left ? h->count : left;
    OWNED_BUF named = { 0 };
    struct search s = { .at = at, .head = h };
    struct kf_record r;

    for (int32_t i = 0; !kf_records_next(&walk, &r); i++) {
        const char *message;

        if (h->attributes & HEAD_ATTR_APPEND_TIME)
            r.timestamp = h->max_timestamp;
        message = fault_of(&s, &r, s.found < most);
        if (!message)
            continue;
        if (s.found++ < most)
            buf_put(&named, &(record_error){ i, str_of(message) }, sizeof(record_error));
    }
    if (!s.found)
        return;
    b->records_n = (int32_t)(named.n / sizeof(record_error));
    if (named.n)
        b->records = memcpy(arena_alloc(at->arena, named.n), named.p, named.n);
    b->error = s.of_time ? KF_ERR_INVALID_TIMESTAMP : KF_ERR_INVALID_RECORD;
    b->message = summary(&s, b);
}
