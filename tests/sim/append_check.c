/* Reads the log as a consumer does, and compares it with the responses that the clients have received. */
#include "tests/sim/append.h"

#include "api/kafka/batch.h"
#include "broker/replica/txn_marker.h"

enum { READ_BYTES = 1 << 20 };

int64_t get_logged_end(void)
{
    return world.logged_n ? world.logged[world.logged_n - 1].head.last + 1 : 0;
}

static const struct logged_batch *find_logged(int64_t offset)
{
    int low = 0, high = world.logged_n - 1;

    CHECK(offset >= 0 && offset < get_logged_end(), "offset %lld is not in the log", (long long)offset);
    while (low < high) {
        int middle = (low + high) / 2;

        if (world.logged[middle].head.last < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return &world.logged[low];
}

/* --- producers --- */

static void apply_to_producer(const struct logged_batch *b)
{
    const struct head *h = &b->head;
    struct logged_producer *p;

    if (h->producer_id < 0)
        return;
    p = &world.producers[h->producer_id];
    if (p->epoch != h->producer_epoch)
        p->last_data_offset = p->last_sequence = -1;
    p->epoch = h->producer_epoch;
    p->last_offset = h->last;
    if (head_is_marker(h)) {
        p->txn_first_offset = -1;
        p->last_marker = b->attempt;
        return;
    }
    p->last_sequence = h->base_sequence + h->count - 1;
    p->last_data_offset = h->last;
    if ((h->attributes & HEAD_ATTR_TRANSACTIONAL) && p->txn_first_offset < 0)
        p->txn_first_offset = h->base;
}

void cut_logged(int n)
{
    world.logged_n = n;
    for (int i = 0; i < PRODUCERS; i++)
        world.producers[i] = (struct logged_producer){ -1, -1, -1, -1, -1, -1 };
    for (int i = 0; i < n; i++)
        apply_to_producer(&world.logged[i]);
}

/* A broker that rebuilds its state may forget what is below the start of the log. */
static bool is_remembered(const struct logged_producer *p)
{
    return (p->last_data_offset < 0 ? p->last_offset : p->last_data_offset) >= log_start_offset(world.p.log);
}

static void check_sequence(const struct logged_batch *b)
{
    const struct head *h = &b->head;
    const struct logged_producer *p = &world.producers[h->producer_id];
    int32_t expected = p->epoch == h->producer_epoch ? p->last_sequence + 1 : 0;

    CHECK(b->attempt > p->last_marker, "batch %d follows marker %d, which ended its transaction", b->attempt,
          p->last_marker);
    if (!is_remembered(p))
        return;
    CHECK(h->producer_epoch >= p->epoch, "batch %d has a fenced epoch", b->attempt);
    CHECK(head_is_marker(h) || h->base_sequence == expected, "batch %d has sequence %d instead of %d",
          b->attempt, h->base_sequence, expected);
}

static bool has_failed(const struct attempt *a)
{
    return a->state == ATTEMPT_REFUSED || a->state == ATTEMPT_IN_DOUBT;
}

void check_first_batch(const struct attempt *a)
{
    int index = (int)(a - world.attempts);
    bool is_previous = true, is_resent = false;

    if (!a->sequence)
        return;
    for (int i = index - 1; i >= 0; i--) {
        const struct attempt *old = &world.attempts[i];

        if (old->source != SOURCE_CLIENT || old->producer != a->producer || old->epoch != a->epoch)
            continue;
        CHECK(!is_previous || !has_failed(old) || old->sequence >= a->sequence,
              "batch %d has overtaken the refused batch %d", index, i);
        is_previous = false;
        is_resent |= has_failed(old) && old->sequence >= a->sequence;
    }
    CHECK(is_resent || !world.p.leader_epoch || clock_mono_ms() - world.leader.began_ms >= REFUSAL_UNKNOWN_MS,
          "batch %d starts at sequence %d, but is not a retry", index, a->sequence);
    append_totals.late_starts++;
}

static void check_producer(int id)
{
    const struct logged_producer *p = &world.producers[id];
    struct producer_view v;
    bool is_known = producer_state_find(&world.p.producers, id, &v);

    CHECK(!is_known || p->last_offset >= 0, "producer %d is known, but has no batch in the log", id);
    if (!is_remembered(p))
        return;
    CHECK(is_known, "producer %d is forgotten", id);
    CHECK(v.epoch == p->epoch && v.last_sequence == p->last_sequence && v.last_offset == p->last_data_offset,
          "producer %d has epoch %d, sequence %d and offset %lld, but the log says %d, %d and %lld", id,
          v.epoch, v.last_sequence, (long long)v.last_offset, p->epoch, p->last_sequence,
          (long long)p->last_data_offset);
    CHECK(v.txn_first_offset == p->txn_first_offset ||
              (p->txn_first_offset >= 0 && p->txn_first_offset < log_start_offset(world.p.log)),
          "the transaction of producer %d begins at %lld, but the log says %lld", id,
          (long long)v.txn_first_offset, (long long)p->txn_first_offset);
}

/* --- batches --- */

static int decode_attempt(const struct head *h, const uint8_t *batch)
{
    enum kf_codec codec = (enum kf_codec)(h->attributes & HEAD_ATTR_CODEC);
    struct slice bytes = slice_make(batch + HEAD_BYTES, (size_t)h->size - HEAD_BYTES);
    OWNED_BUF unpacked = { 0 };
    struct producer_marker m;
    struct kf_records records;
    struct kf_record r;

    if (head_is_marker(h) && txn_marker_parse(slice_make(batch, (size_t)h->size), &m))
        return m.coordinator_epoch;
    if (codec) {
        CHECK(!kf_decompress_some(codec, bytes, READ_BYTES, &unpacked), "a batch cannot be decompressed");
        bytes = buf_slice(&unpacked);
    }
    records = (struct kf_records){ cursor_over(bytes), h->count, 0, h->base_timestamp, -1 };
    CHECK(!kf_records_next(&records, &r) && r.key.n == sizeof(uint32_t), "a record cannot be decoded");
    return (int)be32_get(r.key.p);
}

static void check_outcome(const struct logged_batch *b, const struct attempt *a)
{
    const struct head *h = &b->head;

    CHECK(!a->was_logged, "batch %d is in the log twice", b->attempt);
    CHECK(a->state != ATTEMPT_ADMITTED, "batch %d is visible before its write has ended", b->attempt);
    CHECK(a->state == ATTEMPT_ACKNOWLEDGED || a->state == ATTEMPT_ABANDONED ||
              (a->state == ATTEMPT_IN_DOUBT && world.is_recovering),
          "batch %d is in the log, but was refused or cancelled (state %d)", b->attempt, a->state);
    CHECK(h->count == a->count && h->producer_id == a->producer && !a->defect, "batch %d has changed",
          b->attempt);
    CHECK(a->source == SOURCE_LEADER || world.is_recovering || h->last < world.announced_end,
          "batch %d has not been announced", b->attempt);
    if (a->state != ATTEMPT_ACKNOWLEDGED) {
        append_totals.recovered += world.is_recovering;
        return;
    }
    CHECK(h->base == a->base_offset && h->epoch == a->leader_epoch,
          "batch %d is at offset %lld in epoch %d, but was acknowledged at %lld in %d", b->attempt,
          (long long)h->base, h->epoch, (long long)a->base_offset, a->leader_epoch);
    world.unread_n--;
}

static void check_new_batch(const struct head *h, const uint8_t *bytes)
{
    struct logged_batch b = { *h, decode_attempt(h, bytes) };
    struct attempt *a;

    CHECK(b.attempt >= 0 && b.attempt < world.attempts_n, "nobody sent batch %d", b.attempt);
    CHECK(h->base == get_logged_end(), "batch %d leaves a gap in the offsets", b.attempt);
    a = &world.attempts[b.attempt];
    check_outcome(&b, a);
    if (a->source == SOURCE_CLIENT) {
        CHECK(b.attempt >= world.last_client_attempt, "batch %d was overtaken by batch %d", b.attempt,
              world.last_client_attempt);
        world.last_client_attempt = b.attempt;
    }
    if (a->producer != NO_PRODUCER)
        check_sequence(&b);
    a->was_logged = true;
    world.logged[world.logged_n++] = b;
    apply_to_producer(&b);
    sim_mix(&world.s, h->crc);
}

static void check_old_batch(const struct head *h)
{
    const struct head *old = &find_logged(h->base)->head;

    CHECK(h->base == old->base && h->crc == old->crc && h->epoch == old->epoch,
          "the batch at offset %lld has changed", (long long)h->base);
}

int64_t check_read(int64_t offset, size_t max_bytes)
{
    struct log *l = world.p.log;
    OWNED_BUF bytes = { 0 };
    struct log_span span;
    struct head h;
    err_t e = log_read(l, offset, max_bytes, INT64_MAX, true, &span);

    CHECK(!e, "offset %lld cannot be read: %s", (long long)offset, err_name(e));
    CHECK(!span.n == (offset == log_end_offset(l)), "offset %lld has %zu bytes", (long long)offset, span.n);
    if (span.n)
        CHECK(!fs_pread(fs_posix(), span.fd, buf_reserve(&bytes, span.n), span.n, span.position),
              "the file ends before offset %lld", (long long)offset);
    for (size_t at = 0; at < span.n; at += (size_t)h.size) {
        CHECK(span.n - at >= HEAD_BYTES && head_parse(bytes.p + at, &h) && (size_t)h.size <= span.n - at &&
                  head_crc_ok(&h, bytes.p + at),
              "the batch at offset %lld is damaged", (long long)offset);
        CHECK(h.base <= offset && offset <= h.last && h.last < log_end_offset(l),
              "a read at offset %lld returns offset %lld", (long long)offset, (long long)h.base);
        CHECK(log_epoch_of(l, offset) == h.epoch, "offset %lld has epoch %d, but the log says %d",
              (long long)offset, h.epoch, log_epoch_of(l, offset));
        if (h.base < get_logged_end())
            check_old_batch(&h);
        else
            check_new_batch(&h, bytes.p + at);
        offset = h.last + 1;
    }
    log_span_done(&span);
    return offset;
}

static void check_duplicate(int attempt)
{
    const struct attempt *a = &world.attempts[attempt];
    const struct head *h = &find_logged(a->base_offset)->head;

    CHECK(h->base == a->base_offset && h->producer_id == a->producer && h->producer_epoch == a->epoch &&
              h->base_sequence == a->sequence,
          "batch %d is not a duplicate of offset %lld", attempt, (long long)a->base_offset);
}

void check_log(void)
{
    int64_t end = log_end_offset(world.p.log);

    CHECK(end >= get_logged_end(), "the log has lost offsets from %lld on", (long long)end);
    while (get_logged_end() < end)
        (void)check_read(get_logged_end(), READ_BYTES);
    CHECK(!world.unread_n, "%d acknowledged batches are not in the log", world.unread_n);
    while (world.duplicates_n)
        check_duplicate(world.duplicates[--world.duplicates_n]);
    if (!world.p.producers_ready)
        return;
    CHECK(world.p.producers.next_offset == end, "the producer state ends at %lld, and the log at %lld",
          (long long)world.p.producers.next_offset, (long long)end);
    for (int i = 0; i < PRODUCERS; i++)
        check_producer(i);
}

void check_whole_log(void)
{
    for (int64_t offset = log_start_offset(world.p.log); offset < log_end_offset(world.p.log);)
        offset = check_read(offset, READ_BYTES);
    log_check(world.p.log);
    check_log();
}
