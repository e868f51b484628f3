/* Reads committed records from the source. */
#include "replicator/copy/copier_internal.h"
#include "replicator/state/committed.h"

enum {
    /* Shared by the fetchers that have a backlog. It limits the throughput to this much per round trip. */
    FETCH_BYTES = 24 << 20,
    FETCH_BYTES_MAX = 8 << 20,
    FETCH_WAIT_MS = 500,
    /* After a small response, the next fetch waits, so that it carries more records. */
    PACE_MS = 10,
    PARTITIONS_PER_MS = 50,
    BUSY_MS = 1000,
    DENIED_RETRY_MS = 5000,
    UNREADABLE_RETRY_MS = 30000,
};

void fetch_fail_partition(struct copier *c, struct partition *p, int16_t error, const char *reason)
{
    p->reading = NULL;
    p->read_at_ms = c->now_ms + RETRY_MS;
    if (error == KF_ERR_TOPIC_AUTHORIZATION_FAILED) {
        p->read_at_ms = c->now_ms + DENIED_RETRY_MS;
        if (!p->hold.message)
            partition_hold(c, p, PROBLEM_SOURCE_AUTHORIZATION, -1, 0,
                           "the source does not allow Read and Describe on the topic.");
        return;
    }
    if (trouble_has_lasted(c, &p->troubles[SOURCE], PATIENCE_MS))
        p->read_at_ms = c->now_ms + 10L * RETRY_MS;
    trouble_note(c, &p->troubles[SOURCE], reason ? reason : kf_error_name(error));
    c->clusters[SOURCE].is_outdated = true;
}

void fetch_fail_remaining(struct request *r, const char *failure)
{
    for (size_t i = 0; i < r->partitions_n; i++)
        if (r->partitions[i]->reading == r)
            fetch_fail_partition(r->copier, r->partitions[i], KF_ERR_NETWORK_EXCEPTION, failure);
}

static void hold_unreadable(struct copier *c, struct partition *p, err_t e, struct slice bytes)
{
    struct kf_batch batch;
    bool has_range = !kf_batch_parse(bytes, &batch) && batch.last_offset >= p->fetch_offset &&
                     batch.last_offset < p->end_offset;
    int64_t last = has_range ? batch.last_offset : p->fetch_offset;

    partition_hold(c, p, PROBLEM_SOURCE_BATCH_UNREADABLE, last + 1, UNREADABLE_RETRY_MS,
                   "the source batch at offset %lld %s. Resolving this problem skips to offset %lld.",
                   (long long)p->fetch_offset,
                   e == ERR_UNSUPPORTED ? "has a message format from before Apache Kafka 0.11" : "is corrupt",
                   (long long)last + 1);
}

/* Returns a reference to memory that holds `records`, and points `records` into it. Copying them would be a
 * fifth of the copier's work, so it takes the connection's buffer if it can. */
static struct fetched *keep_records(struct request *r, struct slice *records)
{
    struct link_address from = { REPLICATOR_SOURCE,
                                 (enum lane)(LANE_DATA + (r->fetcher - r->broker->fetchers)),
                                 r->broker->endpoint.host, r->broker->endpoint.port };
    struct transport *transport = r->copier->o.transport;
    struct fetched *f = r->fetched;

    if (!f) {
        f = mem_new(struct fetched);
        if (transport->take_input(transport, &from, records->p, &f->bytes)) {
            r->fetched = f;
            f->references++;
        } else {
            buf_put(&f->bytes, records->p, records->n);
            *records = buf_slice(&f->bytes);
        }
        r->copier->input_bytes += f->bytes.capacity;
    }
    f->references++;
    return f;
}

/* A tombstone stays for delete.retention.ms, so only a reader that has been behind for longer can miss it. */
static bool has_outlived_tombstones(const struct copier *c, const struct partition *p)
{
    return p->topic->tombstone_ms >= 0 && p->fetch_offset > p->working.first_offset &&
           c->wall_ms - p->working.history.caught_up_ms > p->topic->tombstone_ms;
}

static void queue_batches(struct request *r, struct partition *p,
                          struct kf_fetch_response_partition_data data)
{
    struct fetched *fetched = keep_records(r, &data.records);
    bool is_late = has_outlived_tombstones(r->copier, p);
    int64_t next_offset = p->fetch_offset;
    struct copier *c = r->copier;
    struct committed_walk walk;
    struct input *in = NULL;
    struct kf_batch batch;
    bool has_data;
    err_t e;

    committed_begin(&walk, &data);
    while (!(e = committed_next(&walk, &batch, &has_data))) {
        if (batch.last_offset < next_offset)
            continue;
        if (in && has_data && in->batches.n && in->batches.p + in->batches.n != batch.bytes.p) {
            partition_queue_input(c, p, in);
            in = NULL;
        }
        in = in ? in : mem_new(struct input);
        if (has_data && !in->batches.n) {
            in->batches.p = batch.bytes.p;
            in->fetched = fetched;
            fetched->references++;
        }
        in->batches.n += has_data ? batch.bytes.n : 0;
        in->may_lack_tombstones |= is_late && (batch.base_offset > next_offset ||
                                               batch.count <= batch.last_offset - batch.base_offset);
        in->next_offset = next_offset = batch.last_offset + 1;
        in->leader_epoch = batch.leader_epoch;
    }
    if (in)
        partition_queue_input(c, p, in);
    /* A hold discards the inputs, so it waits until the records before the bad batch are built. */
    if (e != ERR_AGAIN && list_empty(&p->inputs))
        hold_unreadable(c, p, e, walk.left);
    else if (e != ERR_AGAIN)
        p->read_at_ms = c->now_ms + RETRY_MS;
    committed_done(&walk);
    fetched_release(c, fetched);
}

static void record_end(struct copier *c, struct partition *p,
                       const struct kf_fetch_response_partition_data *data)
{
    bool is_reached = p->committed.open.source_to >= p->goal_offset;

    if (data->last_stable_offset >= data->high_watermark)
        p->unstable_since_ms = 0;
    else if (!p->unstable_since_ms || data->last_stable_offset != p->end_offset)
        p->unstable_since_ms = c->now_ms;
    p->end_offset = data->last_stable_offset;
    p->high_watermark = max_i64(data->high_watermark, p->end_offset);
    p->end_known_ms = c->now_ms;

    /* Before the first record, the target has no key that a tombstone would have to delete. */
    if (p->fetch_offset == p->working.first_offset)
        p->working.history.caught_up_ms = c->wall_ms;
    else if (is_reached && p->goal_wall_ms)
        p->working.history.caught_up_ms = p->committed.history.caught_up_ms = p->goal_wall_ms;
    if (is_reached) {
        p->goal_offset = p->end_offset;
        p->goal_wall_ms = c->wall_ms;
    }
}

static void receive_partition(struct request *r, struct partition *p,
                              const struct kf_fetch_response_partition_data *data)
{
    int64_t asked_offset = p->fetch_offset;
    struct copier *c = r->copier;

    p->reading = NULL;
    if (data->error_code == KF_ERR_OFFSET_OUT_OF_RANGE) {
        p->query = QUERY_EARLIEST;
        trouble_note(c, &p->troubles[SOURCE], kf_error_name(data->error_code));
        return;
    }
    if (data->error_code) {
        fetch_fail_partition(c, p, data->error_code, NULL);
        return;
    }
    trouble_clear(&p->troubles[SOURCE]);
    if (p->hold.problem == PROBLEM_SOURCE_AUTHORIZATION)
        partition_release(p);
    record_end(c, p, data);
    c->bytes_in += (int64_t)data->records.n;
    if (data->records.n && partition_can_copy(c, p))
        queue_batches(r, p, *data);
    p->is_starved = p->fetch_offset == asked_offset && asked_offset < p->end_offset;
}

static void schedule_next_fetch(struct request *r, const struct partition *last_served)
{
    struct copier *c = r->copier;
    struct fetcher *f = r->fetcher;
    const struct partition *starved = NULL;

    if (r->bytes >= WINDOW_BYTES_MIN / 2 && last_served)
        f->busy_until_ms = c->now_ms + BUSY_MS;
    else if (f->fetch_at_ms <= c->now_ms)
        f->fetch_at_ms = c->now_ms + PACE_MS + (int64_t)r->partitions_n / PARTITIONS_PER_MS;
    /* A broker fills a response in request order, and exceeds the limit only for its first batch. */
    for (size_t i = 1; i < r->partitions_n && !starved; i++)
        starved = r->partitions[i]->is_starved ? r->partitions[i] : NULL;
    for (size_t i = 0; i < c->selected_n && last_served; i++)
        if (c->selected[i] == (starved ? starved : last_served))
            f->fetch_from = starved ? i : i + 1;
}

static void receive_fetch(struct request *r, const void *msg, const char *failure)
{
    const struct kf_fetch_response *response = msg;
    const struct partition *last_served = NULL;
    struct copier *c = r->copier;

    r->fetcher->is_fetching = false;
    for (int32_t i = 0; response && i < response->responses_n; i++) {
        const struct kf_fetch_response_fetchable_topic_response *topic = &response->responses[i];
        const struct topic *t = topic->topic.n
                                    ? map_get_str(&c->by_name[SOURCE], topic->topic)
                                    : map_get(&c->by_source_id, &topic->topic_id, sizeof(struct uuid));

        for (int32_t j = 0; j < topic->partitions_n; j++) {
            struct partition *p = topic_find_partition(t, topic->partitions[j].partition_index);

            if (!p || p->reading != r)
                continue;
            receive_partition(r, p, &topic->partitions[j]);
            r->bytes += topic->partitions[j].records.n;
            last_served = topic->partitions[j].records.n ? p : last_served;
            if (topic->partitions[j].records.n && p->fetch_offset < p->end_offset)
                c->behind_until_ms = c->now_ms + 2L * RETRY_MS;
        }
    }
    if (response && response->throttle_time_ms > 0) {
        /* A throttled fetch is answered without partitions. */
        c->clusters[SOURCE].throttle_ms += response->throttle_time_ms;
        r->fetcher->fetch_at_ms = c->now_ms + response->throttle_time_ms;
        for (size_t i = 0; i < r->partitions_n; i++)
            if (r->partitions[i]->reading == r)
                r->partitions[i]->reading = NULL;
    }
    fetch_fail_remaining(r, response ? "the response did not include the partition" : failure);
    request_adapt_window(r, response && response->throttle_time_ms > 0, FETCH_BYTES_MAX, &r->fetcher->window);
    schedule_next_fetch(r, last_served);
    fetched_release(c, r->fetched);
}

static bool can_fetch(const struct copier *c, const struct partition *p)
{
    const struct leader *leader = &p->leaders[SOURCE];

    return !p->reading && !p->query && p->read_at_ms <= c->now_ms && partition_can_copy(c, p) &&
           (p->checked_epoch == leader->epoch || p->fetch_epoch < 0) &&
           (list_empty(&p->inputs) || (!partition_is_suspect(p) && !p->troubles[TARGET].since_ms));
}

static int32_t count_busy_fetchers(const struct copier *c, const struct broker *b)
{
    int32_t busy = 0;

    for (int i = 0; i < FETCHERS; i++)
        busy += b->fetchers[i].busy_until_ms > c->now_ms;
    return busy;
}

static int32_t choose_fetch_bytes(const struct copier *c, const struct fetcher *f)
{
    const struct cluster *source = &c->clusters[SOURCE];
    int32_t busy = 0, bytes;

    for (size_t i = 0; i < source->brokers_n; i++)
        busy += count_busy_fetchers(c, source->brokers[i]);
    if (!busy || f->busy_until_ms <= c->now_ms)
        return WINDOW_BYTES_MIN;
    bytes = FETCH_BYTES / busy < (int32_t)f->window ? FETCH_BYTES / busy : (int32_t)f->window;
    return bytes > WINDOW_BYTES_MIN ? bytes : WINDOW_BYTES_MIN;
}

static void send_fetch(struct copier *c, struct request *r, enum lane lane, bool is_complete)
{
    OWNED_ARENA a = { 0 };
    struct kf_fetch_request *m = MESSAGE_NEW(&a, kf_fetch_request);
    struct kf_fetch_request_fetch_partition *entries = arena_array(&a, r->partitions_n, sizeof(*entries));
    int16_t version_max = 15;

    m->isolation_level = READ_COMMITTED;
    m->min_bytes = 1;
    m->max_bytes = choose_fetch_bytes(c, r->fetcher);
    m->max_wait_ms = is_complete ? FETCH_WAIT_MS : RETRY_MS;
    m->rack_id = str_of("");
    m->topics = arena_array(&a, r->partitions_n, sizeof(*m->topics));
    for (size_t i = 0; i < r->partitions_n; i++) {
        struct partition *p = r->partitions[i];

        if (request_starts_topic(r, i))
            m->topics[m->topics_n++] = (struct kf_fetch_request_fetch_topic){
                .topic = str_of(p->topic->names[SOURCE]), .topic_id = p->topic->ids[SOURCE],
                .partitions = &entries[i]
            };
        m->topics[m->topics_n - 1].partitions_n++;
        entries[i] = (struct kf_fetch_request_fetch_partition){
            .partition = p->index, .current_leader_epoch = p->leaders[SOURCE].epoch,
            .fetch_offset = p->fetch_offset, .last_fetched_epoch = -1, .log_start_offset = -1,
            .partition_max_bytes = partition_is_suspect(p) ? WINDOW_BYTES_MIN : m->max_bytes,
            .high_watermark = INT64_MAX
        };
        if (uuid_is_zero(&p->topic->ids[SOURCE]))
            version_max = 12;
        p->reading = r;
        p->checked_epoch = p->leaders[SOURCE].epoch;
    }
    r->fetcher->is_fetching = true;
    request_send(r, SOURCE, lane, &r->broker->endpoint, KF_API_FETCH, version_max, m);
}

static void step_fetcher(struct copier *c, struct broker *broker, int index, bool has_backlog)
{
    enum lane lane = (enum lane)(LANE_DATA + index);
    struct fetcher *f = &broker->fetchers[index];
    bool is_complete = !has_backlog;
    struct request *r;
    struct why reason;
    err_t e;

    if (f->is_fetching || c->input_bytes >= INPUT_BYTES || !copier_is_due(c, f->fetch_at_ms))
        return;
    r = request_new(c, broker, receive_fetch);
    r->fetcher = f;
    for (size_t i = 0; i < c->selected_n; i++) {
        struct partition *p = c->selected[(f->fetch_from + i) % c->selected_n];

        if (p->leaders[SOURCE].broker != broker || (has_backlog && p->fetcher != index))
            continue;
        if (can_fetch(c, p))
            request_add(r, p);
        else
            is_complete = false;
    }
    e = r->partitions_n ? request_connect(c, SOURCE, lane, &broker->endpoint, &reason) : ERR_AGAIN;
    if (!e) {
        send_fetch(c, r, lane, is_complete);
        return;
    }
    for (size_t i = 0; i < r->partitions_n && e != ERR_AGAIN; i++)
        fetch_fail_partition(c, r->partitions[i], KF_ERR_NETWORK_EXCEPTION, reason.text);
    request_free(r);
    f->fetch_at_ms = c->now_ms + PACE_MS;
}

void fetch_step(struct copier *c, struct broker *broker)
{
    bool has_backlog = count_busy_fetchers(c, broker) > 0;

    for (int i = 0; i < (has_backlog ? FETCHERS : 1); i++)
        step_fetcher(c, broker, i, has_backlog);
}
