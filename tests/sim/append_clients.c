/* The sources of batches, and the checks of the responses that they receive. */
#include "tests/sim/append.h"

#include "api/kafka/batch.h"
#include "broker/server/producers.h"

enum {
    VALUE_BYTES_MAX = 8192,
    BURST_MAX = 80, /* more than one write takes */
    RESPONSE_BATCHES_MAX = 5,
    PRODUCE_VERSION = 9,
};

struct follower_write {
    struct job job;
    struct log_write write;
    struct buf bytes;
    int first, n; /* attempts */
    bool is_corrupt;
};

static const int32_t no_records_named = 0;

static int get_index(const struct attempt *a)
{
    return (int)(a - world.attempts);
}

static bool has_room(int attempts)
{
    return world.attempts_n + attempts <= ATTEMPTS_MAX;
}

static struct attempt *create_attempt(enum attempt_source source, int producer)
{
    struct attempt *a = &world.attempts[world.attempts_n++];

    *a = (struct attempt){ .source = source, .producer = producer, .count = draw_between(1, 3),
                           .faults_before = world.faults };
    world.unanswered_n++;
    return a;
}

/* A retry has the same number of records as the original. */
static void set_sequence(struct attempt *a, int16_t epoch, int32_t sequence)
{
    a->epoch = epoch;
    a->sequence = sequence;
    a->count = 1 + sequence % 5 % 3;
}

static void encode_batch(const struct attempt *a, int64_t base_offset, int32_t leader_epoch, struct buf *out)
{
    static const uint8_t value[VALUE_BYTES_MAX];
    int attributes = a->producer >= FIRST_TRANSACTIONAL ? KF_ATTR_TRANSACTIONAL : 0;
    size_t start = out->n, value_bytes = (size_t)draw_between(0, (int64_t)world.value_bytes_max);
    struct kf_batch_builder b;
    uint8_t index[sizeof(uint32_t)];
    struct slice key = a->defect == DEFECT_NO_KEY ? slice_make(NULL, 0) : slice_make(index, sizeof(index));

    if (draw_chance(200))
        attributes |= draw_chance(500) ? KF_CODEC_LZ4 : KF_CODEC_SNAPPY;
    be32_put(index, (uint32_t)get_index(a));
    kf_batch_begin(&b, out, base_offset, leader_epoch, (int16_t)attributes);
    if (a->producer != NO_PRODUCER)
        kf_batch_producer(&b, a->producer, a->epoch, a->sequence);
    for (int i = 0; i < a->count; i++)
        kf_batch_put(&b, clock_wall_ms(), key, slice_make(value, value_bytes), NULL, 0);
    CHECK(!kf_batch_end(&b), "a batch cannot be encoded");
    if (a->defect == DEFECT_CHECKSUM)
        out->p[draw_between((int64_t)start + HEAD_BYTES, (int64_t)out->n - 1)] ^= 1;
    if (a->defect == DEFECT_LENGTH)
        out->n = (size_t)draw_between((int64_t)start, (int64_t)out->n - 1);
}

/* --- responses --- */

static void end_attempt(struct attempt *a, enum attempt_state state)
{
    CHECK(a->state == ATTEMPT_SENT || a->state == ATTEMPT_ADMITTED, "batch %d is answered after its end",
          get_index(a));
    a->state = state;
    world.unanswered_n--;
    sim_mix(&world.s, (uint64_t)get_index(a) << 8 | state);
    if (a->producer != NO_PRODUCER && state != ATTEMPT_ACKNOWLEDGED && state != ATTEMPT_DUPLICATE)
        world.senders[a->producer].has_failed = true;
    /* Sending a response can close a connection, which cancels its other batches. */
    if (a->source == SOURCE_CLIENT && draw_chance(20))
        cancel_some_client();
}

static void acknowledge_attempt(struct attempt *a, int64_t base_offset)
{
    TRACE("batch %d is acknowledged at %lld", get_index(a), (long long)base_offset);
    end_attempt(a, ATTEMPT_ACKNOWLEDGED);
    a->base_offset = base_offset;
    a->leader_epoch = world.p.leader_epoch;
    world.unread_n++;
    append_totals.acknowledged++;
}

/* An armed fault can make every operation fail until the end of the step. */
static bool has_met_fault(const struct attempt *a)
{
    return world.files.failed || world.faults > a->faults_before;
}

static void refuse_attempt(struct attempt *a, int error)
{
    bool is_in_doubt = error == KF_ERR_KAFKA_STORAGE_ERROR && log_broken(world.p.log) && has_met_fault(a);

    TRACE("batch %d is refused with error %d", get_index(a), error);
    refusals_note(&world.broker.refusals, &a->client.arrival, clock_mono_ms());
    end_attempt(a, is_in_doubt ? ATTEMPT_IN_DOUBT : ATTEMPT_REFUSED);
    append_totals.refused++;
}

/* One batch must not fail because of another one in the same write. */
static bool is_justified(const struct attempt *a, int16_t error)
{
    const struct log_config *config = log_config(world.p.log);

    switch (error) {
    case KF_ERR_KAFKA_STORAGE_ERROR:
        return has_met_fault(a) || log_may_append(world.p.log);
    case KF_ERR_MESSAGE_TOO_LARGE:
        return a->size > config->max_message_bytes || a->size > config->segment_bytes;
    case KF_ERR_NOT_ENOUGH_REPLICAS:
        return a->client.wants_all && world.leader.committed_n < world.leader.min_isr;
    case KF_ERR_NOT_LEADER_OR_FOLLOWER:
        return (world.is_stopping && a->state == ATTEMPT_SENT) || (a->sequence > 0 && a->is_first);
    case KF_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER:
    case KF_ERR_INVALID_PRODUCER_EPOCH:
        return a->producer != NO_PRODUCER;
    case KF_ERR_INVALID_TXN_STATE:
        return a->producer >= FIRST_TRANSACTIONAL;
    default:
        return false;
    }
}

static void take_result(struct append_client *c, struct partition *p, const struct append_result *r)
{
    struct attempt *a = container_of(c, struct attempt, client);

    (void)p;
    CHECK(!c->queued, "batch %d is still queued during its last call", get_index(a));
    if (r->error) {
        CHECK(is_justified(a, r->error), "batch %d is refused with error %d for no reason", get_index(a),
              r->error);
        refuse_attempt(a, r->error);
        return;
    }
    CHECK(a->state == ATTEMPT_ADMITTED, "batch %d succeeds in state %d", get_index(a), a->state);
    CHECK(r->last_offset - r->base_offset + 1 == a->count, "batch %d gets a wrong range", get_index(a));
    if (!r->duplicate) {
        if (a->is_first)
            check_first_batch(a);
        acknowledge_attempt(a, r->base_offset);
        return;
    }
    TRACE("batch %d is a duplicate of offset %lld", get_index(a), (long long)r->base_offset);
    end_attempt(a, ATTEMPT_DUPLICATE);
    a->base_offset = r->base_offset;
    world.duplicates[world.duplicates_n++] = get_index(a);
    append_totals.duplicates++;
}

static bool admit_batch(struct append_client *c, struct partition *p, const struct client_batch *checked,
                        uint64_t *ret_ticket)
{
    struct attempt *a = container_of(c, struct attempt, client);
    bool is_too_large =
        checked->error == KF_ERR_MESSAGE_TOO_LARGE || checked->error == KF_ERR_RECORD_LIST_TOO_LARGE;

    CHECK(a->state == ATTEMPT_SENT && p->leader, "batch %d is admitted in state %d", get_index(a), a->state);
    CHECK(!checked->too_costly, "the check of batch %d is incomplete", get_index(a));
    CHECK(is_too_large || !checked->error == !a->defect, "batch %d with defect %d has error %d", get_index(a),
          a->defect, checked->error);
    CHECK(is_too_large || a->defect != DEFECT_NO_KEY || checked->records_n == a->count,
          "the invalid records of batch %d are not named", get_index(a));
    if (checked->error || draw_chance(10)) {
        refuse_attempt(a, checked->error);
        return false;
    }
    a->state = ATTEMPT_ADMITTED;
    a->size = checked->head.size;
    a->faults_before = world.faults;
    a->is_first = a->producer != NO_PRODUCER && !producers_ready(p) &&
                  !producer_state_find(&p->producers, a->producer, &(struct producer_view){ 0 });
    *ret_ticket = a->ticket;
    return true;
}

/* --- producers --- */

static struct client_batch_place describe_place(struct arena *arena, size_t inline_bytes)
{
    return (struct client_batch_place){ .topic = str_of(world.topic.name), .config = &world.topic.config,
                                        .version = PRODUCE_VERSION, .now_ms = clock_wall_ms(), .arena = arena,
                                        .inline_bytes = inline_bytes };
}

static void append_inline(struct attempt *a, struct slice records)
{
    OWNED_ARENA arena = { 0 };
    struct client_batch_place at = describe_place(&arena, 0);
    struct client_batch checked = client_batch_check(records, &at);
    uint64_t ticket;

    if (admit_batch(&a->client, &world.p, &checked, &ticket)) {
        uint8_t *bytes = (uint8_t *)(uintptr_t)checked.bytes.p;
        struct append_result r =
            append_with_ticket(&world.broker, &world.p, bytes, checked.bytes.n, &checked.head,
                               a->client.wants_all, at.now_ms, ticket, &a->client.arrival);

        take_result(&a->client, &world.p, &r);
    }
    client_batch_done(&checked);
}

static void queue_batch(struct attempt *a, struct slice records)
{
    struct client_batch_place at = describe_place(NULL, world.inline_bytes);
    struct stream_input *frame = NULL;

    if (draw_chance(700)) {
        frame = mem_zero(sizeof(*frame) + records.n);
        records.p = memcpy(frame->bytes, records.p, records.n);
    }
    a->client.admit = admit_batch;
    a->client.done = take_result;
    a->client.records_named = &no_records_named;
    append_queue_add(&world.broker, &world.p, records, frame, &at, &a->client);
    CHECK(a->state == ATTEMPT_SENT, "batch %d is answered while it is added", get_index(a));
}

static int32_t get_next_sequence(int producer, int16_t epoch)
{
    const struct logged_producer *logged = &world.producers[producer];

    return logged->epoch == epoch ? logged->last_sequence + 1 : 0;
}

/* Repeats a recent batch, which may still be queued, or continues. After a failure, it usually goes back to
 * the end of the log. */
static void choose_sequence(struct attempt *a)
{
    struct sending_producer *sender = &world.senders[a->producer];

    for (int i = get_index(a) - 1, oldest = draw_chance(250) ? 0 : i + 1; i >= oldest; i--) {
        const struct attempt *old = &world.attempts[i];

        if (old->source == SOURCE_CLIENT && old->producer == a->producer && draw_chance(600)) {
            set_sequence(a, old->epoch, old->sequence);
            return;
        }
    }
    if (a->producer < FIRST_TRANSACTIONAL && draw_chance(20))
        *sender = (struct sending_producer){ .epoch = (int16_t)(sender->epoch + 1) };
    if (sender->has_failed && draw_chance(800)) {
        sender->next_sequence = get_next_sequence(a->producer, sender->epoch);
        sender->has_failed = false;
    }
    set_sequence(a, sender->epoch, sender->next_sequence);
    sender->next_sequence += a->count;
}

/* The coordinator confirms the transaction when the batch arrives, so a marker can come before its turn. */
static void verify_transaction(struct attempt *a)
{
    struct producer_batch b = { .producer_id = a->producer, .epoch = a->epoch, .first_sequence = a->sequence,
                                .last_sequence = a->sequence + a->count - 1, .transactional = true };

    if (!producers_ready(&world.p) && producer_needs_ticket(&world.p.producers, &b))
        a->ticket = producer_verify(&world.p.producers, &b, false, clock_wall_ms());
}

static void describe_arrival(struct attempt *a)
{
    struct sending_producer *sender = &world.senders[a->producer];

    sender->connection += draw_chance(100);
    a->client.arrival = (struct batch_arrival){ .producer_id = a->producer, .epoch = a->epoch,
                                                .sequence = a->sequence, .connection = sender->connection,
                                                .number = refusals_number_arrival(&world.broker.refusals) };
}

static void send_from(int producer)
{
    struct attempt *a = create_attempt(SOURCE_CLIENT, producer);
    OWNED_BUF bytes = { 0 };

    if (producer != NO_PRODUCER) {
        choose_sequence(a);
        describe_arrival(a);
    }
    if (producer >= FIRST_TRANSACTIONAL)
        verify_transaction(a);
    if (draw_chance(40))
        a->defect = (enum attempt_defect)draw_between(DEFECT_CHECKSUM, DEFECT_NO_KEY);
    a->client.wants_all = draw_chance(500);
    encode_batch(a, 0, -1, &bytes);
    TRACE("batch %d arrives: producer %d, epoch %d, sequence %d, %d records, %zu bytes, defect %d",
          get_index(a), producer, a->epoch, a->sequence, a->count, bytes.n, a->defect);
    if (world.p.appends || draw_chance(800))
        queue_batch(a, buf_slice(&bytes));
    else
        append_inline(a, buf_slice(&bytes));
}

void send_batch(void)
{
    int producer = draw_chance(250) ? NO_PRODUCER : draw_between(0, PRODUCERS - 1);

    for (int n = draw_chance(700) ? 1 : draw_between(2, 4); n > 0 && has_room(1); n--)
        send_from(producer);
}

void send_burst(void)
{
    for (int n = draw_between(1, BURST_MAX); n > 0 && has_room(1); n--)
        send_from(NO_PRODUCER);
}

/* Like a coordinator's batch, it does not wait for the queue. */
void append_own_batch(void)
{
    OWNED_BUF bytes = { 0 };
    struct attempt *a;

    if (!has_room(1))
        return;
    a = create_attempt(SOURCE_BROKER, NO_PRODUCER);
    encode_batch(a, 0, -1, &bytes);
    TRACE("batch %d is the broker's own", get_index(a));
    append_inline(a, buf_slice(&bytes));
}

void send_marker(void)
{
    int producer = draw_between(FIRST_TRANSACTIONAL, PRODUCERS - 1);
    struct sending_producer *sender = &world.senders[producer];
    struct producer_marker m = { .producer_id = producer, .commit = draw_chance(500) };
    struct append_result r;
    struct attempt *a;

    if (!has_room(1))
        return;
    if (draw_chance(400))
        *sender = (struct sending_producer){ .epoch = (int16_t)(sender->epoch + 1) };
    a = create_attempt(SOURCE_MARKER, producer);
    a->state = ATTEMPT_ADMITTED;
    a->count = 1;
    a->client.wants_all = true;
    m.epoch = a->epoch = sender->epoch;
    m.coordinator_epoch = get_index(a);
    TRACE("batch %d is a marker: producer %d, epoch %d", get_index(a), producer, m.epoch);
    r = append_marker(&world.broker, &world.p, &m, clock_wall_ms());
    take_result(&a->client, &world.p, &r);
}

static void cancel_client(struct attempt *a)
{
    if (a->source != SOURCE_CLIENT)
        return;
    append_queue_cancel(&a->client);
    if (a->state != ATTEMPT_SENT && a->state != ATTEMPT_ADMITTED)
        return;
    TRACE("batch %d is cancelled", get_index(a));
    append_totals.abandoned += a->state == ATTEMPT_ADMITTED;
    end_attempt(a, a->state == ATTEMPT_SENT ? ATTEMPT_CANCELLED : ATTEMPT_ABANDONED);
}

void cancel_some_client(void)
{
    int i = world.attempts_n - draw_between(1, world.unanswered_n + 2);

    if (i >= 0)
        cancel_client(&world.attempts[i]);
}

void cancel_all_clients(void)
{
    for (int i = 0; i < world.attempts_n; i++)
        cancel_client(&world.attempts[i]);
}

/* --- following, in the order of broker/fetcher/fetcher_answer.c --- */

static void complete_follower_write(struct follower_write *w, err_t e)
{
    struct attempt *first = &world.attempts[w->first];

    if (w->is_corrupt)
        CHECK(e == ERR_CORRUPT || (e && log_may_append(world.p.log)), "corrupt batches end with %s",
              err_name(e));
    else
        CHECK(!e || is_justified(first, KF_ERR_KAFKA_STORAGE_ERROR), "valid batches end with %s",
              err_name(e));
    if (!e)
        producers_followed(&world.p, w->bytes.p, w->bytes.n);
    for (struct attempt *a = first; a < first + w->n; a++) {
        if (e)
            refuse_attempt(a, w->is_corrupt ? KF_ERR_CORRUPT_MESSAGE : KF_ERR_KAFKA_STORAGE_ERROR);
        else
            acknowledge_attempt(a, a->base_offset);
    }
    buf_done(&w->bytes);
    mem_free(w);
}

static void run_follower_write(struct job *j)
{
    log_write_run(&container_of(j, struct follower_write, job)->write);
}

static void end_follower_write(struct job *j)
{
    struct follower_write *w = container_of(j, struct follower_write, job);

    world.p.write = NULL;
    complete_follower_write(w, log_write_end(world.p.log, &w->write));
}

/* The first batch may continue the sequence of an idempotent producer. */
static void encode_response(struct follower_write *w)
{
    int64_t offset = log_end_offset(world.p.log);

    for (int i = 0; i < w->n; i++) {
        int producer = i ? NO_PRODUCER : draw_between(NO_PRODUCER, FIRST_TRANSACTIONAL - 1);
        struct attempt *a = create_attempt(SOURCE_LEADER, producer);

        if (producer != NO_PRODUCER)
            set_sequence(a, world.senders[producer].epoch,
                         get_next_sequence(producer, world.senders[producer].epoch));
        if (draw_chance(60))
            a->defect = DEFECT_CHECKSUM;
        w->is_corrupt |= a->defect != DEFECT_NONE;
        a->base_offset = offset;
        encode_batch(a, offset, world.p.leader_epoch, &w->bytes);
        offset += a->count;
    }
}

void receive_from_leader(void)
{
    struct follower_write *w;

    if (world.p.write || !has_room(RESPONSE_BATCHES_MAX))
        return;
    w = mem_new(struct follower_write);
    w->job = (struct job){ .run = run_follower_write, .done = end_follower_write };
    w->first = world.attempts_n;
    w->n = draw_between(1, RESPONSE_BATCHES_MAX);
    encode_response(w);
    TRACE("batches %d to %d arrive from the leader", w->first, w->first + w->n - 1);
    if (!log_write_begin_follower(world.p.log, w->bytes.p, w->bytes.n, &w->write)) {
        complete_follower_write(w, log_append_as_is(world.p.log, w->bytes.p, w->bytes.n));
        return;
    }
    world.p.write = &w->job;
    job_submit(NULL, &w->job);
    append_totals.follower_writes++;
}
