/* Asks the source where its partitions start and end, and whether they were truncated. */
#include "api/kafka/msg/list_offsets.h"
#include "api/kafka/msg/offset_for_leader_epoch.h"
#include "replicator/copy/copier_internal.h"

enum { END_REFRESH_MS = 2000, QUERY_GAP_MS = 20, TIMESTAMP_LATEST = -1, TIMESTAMP_EARLIEST = -2 };

static enum query choose_query(const struct copier *c, const struct partition *p)
{
    if (p->reading || p->read_at_ms > c->now_ms)
        return QUERY_NONE;
    if (!p->has_working && p->start_offset < 0 && !p->topic->is_new)
        return c->spec->starts_at_earliest ? QUERY_EARLIEST : QUERY_LATEST;
    if (p->has_working && !partition_is_recreated(p, SOURCE) && p->hold.retry_at_ms != INT64_MAX) {
        if (p->fetch_epoch >= 0 && p->checked_epoch != p->leaders[SOURCE].epoch)
            return QUERY_EPOCH;
        if (p->query)
            return p->query;
    }
    /* The lag must be known while the partition is not being fetched. */
    return !p->end_known_ms || c->now_ms - p->end_known_ms >= END_REFRESH_MS ? QUERY_WATERMARK : QUERY_NONE;
}

/* The source's log now ends, or differs, at `offset`. */
static void handle_truncation(struct copier *c, struct partition *p, int64_t offset)
{
    /* The records that are gone may not have been copied yet. */
    if (!list_empty(&p->inputs)) {
        partition_drop_inputs(c, p);
        return;
    }
    partition_hold(c, p, PROBLEM_SOURCE_TRUNCATED, offset, -1,
                   "the source lost its records from offset %lld, but copying had reached offset %lld, so it "
                   "has stopped. Resolving this problem keeps those copies and continues at offset %lld.",
                   (long long)offset, (long long)p->built_offset, (long long)offset);
}

static void receive_offset(struct copier *c, struct partition *p, enum query query, int64_t offset)
{
    enum query needed = p->query;

    p->reading = NULL;
    if (query == QUERY_WATERMARK) {
        p->high_watermark = offset;
        p->end_known_ms = c->now_ms;
    }
    if (!partition_can_copy(c, p))
        trouble_clear(&p->troubles[SOURCE]);
    if (!p->has_working && p->start_offset < 0 && !p->topic->is_new && query != QUERY_WATERMARK) {
        p->start_offset = offset;
        c->sweep_ms = 0;
    }
    if (needed != query || partition_is_recreated(p, SOURCE))
        return;
    p->query = QUERY_NONE;
    if (query == QUERY_EARLIEST && offset > p->fetch_offset) {
        struct input *loss = mem_new(struct input);

        *loss = (struct input){ .next_offset = offset, .leader_epoch = -1, .is_loss = true };
        partition_queue_input(c, p, loss);
    } else if (query == QUERY_EARLIEST) {
        p->query = QUERY_LATEST;
    } else if (offset < p->fetch_offset) {
        handle_truncation(c, p, offset);
    } else {
        p->read_at_ms = c->now_ms + RETRY_MS;
    }
}

static void receive_offsets(struct request *r, const void *msg, const char *failure)
{
    const struct kf_list_offsets_response *response = msg;
    struct copier *c = r->copier;

    r->broker->is_querying = false;
    for (int32_t i = 0; response && i < response->topics_n; i++) {
        const struct topic *t = map_get_str(&c->by_name[SOURCE], response->topics[i].name);

        for (int32_t j = 0; j < response->topics[i].partitions_n; j++) {
            const struct kf_list_offsets_response_list_offsets_partition_response *answer =
                &response->topics[i].partitions[j];
            struct partition *p = topic_find_partition(t, answer->partition_index);

            if (p && p->reading == r && answer->error_code)
                fetch_fail_partition(c, p, answer->error_code, NULL);
            else if (p && p->reading == r && answer->offset >= 0)
                receive_offset(c, p, r->query, answer->offset);
        }
    }
    fetch_fail_remaining(r, response ? "the response had no offset for the partition" : failure);
}

static void receive_epoch(struct copier *c, struct partition *p,
                          const struct kf_offset_for_leader_epoch_response_epoch_end_offset *answer)
{
    p->reading = NULL;
    p->checked_epoch = p->asked_epoch;
    if (partition_is_recreated(p, SOURCE))
        return;
    if (answer->end_offset >= 0 && answer->end_offset < p->fetch_offset)
        handle_truncation(c, p, answer->end_offset);
    else if (answer->end_offset < 0 && p->asked_epoch >= 0 && p->asked_epoch < p->fetch_epoch)
        handle_truncation(c, p, 0);
}

static void receive_epochs(struct request *r, const void *msg, const char *failure)
{
    const struct kf_offset_for_leader_epoch_response *response = msg;
    struct copier *c = r->copier;

    r->broker->is_querying = false;
    for (int32_t i = 0; response && i < response->topics_n; i++) {
        const struct topic *t = map_get_str(&c->by_name[SOURCE], response->topics[i].topic);

        for (int32_t j = 0; j < response->topics[i].partitions_n; j++) {
            const struct kf_offset_for_leader_epoch_response_epoch_end_offset *answer =
                &response->topics[i].partitions[j];
            struct partition *p = topic_find_partition(t, answer->partition);

            if (p && p->reading == r && answer->error_code)
                fetch_fail_partition(c, p, answer->error_code, NULL);
            else if (p && p->reading == r)
                receive_epoch(c, p, answer);
        }
    }
    fetch_fail_remaining(r, response ? "the response did not include the partition" : failure);
}

static void send_offsets(struct request *r, struct arena *a)
{
    struct kf_list_offsets_request *m = MESSAGE_NEW(a, kf_list_offsets_request);
    struct kf_list_offsets_request_list_offsets_partition *entries =
        arena_array(a, r->partitions_n, sizeof(*entries));

    m->replica_id = -1;
    m->isolation_level = r->query == QUERY_WATERMARK ? 0 : READ_COMMITTED;
    m->topics = arena_array(a, r->partitions_n, sizeof(*m->topics));
    for (size_t i = 0; i < r->partitions_n; i++) {
        const struct partition *p = r->partitions[i];

        if (request_starts_topic(r, i))
            m->topics[m->topics_n++] = (struct kf_list_offsets_request_list_offsets_topic){
                .name = str_of(p->topic->names[SOURCE]), .partitions = &entries[i]
            };
        m->topics[m->topics_n - 1].partitions_n++;
        entries[i].partition_index = p->index;
        entries[i].current_leader_epoch = p->asked_epoch;
        entries[i].timestamp = r->query == QUERY_EARLIEST ? TIMESTAMP_EARLIEST : TIMESTAMP_LATEST;
    }
    request_send(r, SOURCE, LANE_CONTROL, &r->broker->endpoint, KF_API_LIST_OFFSETS, 7, m);
}

static void send_epochs(struct request *r, struct arena *a)
{
    struct kf_offset_for_leader_epoch_request *m = MESSAGE_NEW(a, kf_offset_for_leader_epoch_request);
    struct kf_offset_for_leader_epoch_request_offset_for_leader_partition *entries =
        arena_array(a, r->partitions_n, sizeof(*entries));

    m->replica_id = -1;
    m->topics = arena_array(a, r->partitions_n, sizeof(*m->topics));
    for (size_t i = 0; i < r->partitions_n; i++) {
        const struct partition *p = r->partitions[i];

        if (request_starts_topic(r, i))
            m->topics[m->topics_n++] = (struct kf_offset_for_leader_epoch_request_offset_for_leader_topic){
                .topic = str_of(p->topic->names[SOURCE]), .partitions = &entries[i]
            };
        m->topics[m->topics_n - 1].partitions_n++;
        entries[i].partition = p->index;
        entries[i].current_leader_epoch = p->asked_epoch;
        entries[i].leader_epoch = p->fetch_epoch;
    }
    r->handle = receive_epochs;
    request_send(r, SOURCE, LANE_CONTROL, &r->broker->endpoint, KF_API_OFFSET_FOR_LEADER_EPOCH, 4, m);
}

/* Returns the most urgent query of the broker's partitions, and adds those that need it. */
static enum query collect_partitions(const struct copier *c, struct request *r)
{
    enum query chosen = QUERY_NONE;

    for (size_t i = 0; i < c->selected_n; i++) {
        struct partition *p = c->selected[i];
        enum query query = p->leaders[SOURCE].broker == r->broker ? choose_query(c, p) : QUERY_NONE;

        if (query && (!chosen || query < chosen)) {
            chosen = query;
            r->partitions_n = 0;
        }
        if (query && query == chosen)
            request_add(r, p);
    }
    return chosen;
}

void offsets_step(struct copier *c, struct broker *broker)
{
    OWNED_ARENA a = { 0 };
    struct request *r;
    struct why reason;
    err_t e;

    if (broker->is_querying || broker->query_at_ms > c->now_ms)
        return;
    broker->query_at_ms = c->now_ms + QUERY_GAP_MS;
    r = request_new(c, broker, receive_offsets);
    r->query = collect_partitions(c, r);
    e = r->query ? request_connect(c, SOURCE, LANE_CONTROL, &broker->endpoint, &reason) : ERR_AGAIN;
    if (e) {
        for (size_t i = 0; i < r->partitions_n && e != ERR_AGAIN; i++)
            fetch_fail_partition(c, r->partitions[i], KF_ERR_NETWORK_EXCEPTION, reason.text);
        request_free(r);
        return;
    }
    for (size_t i = 0; i < r->partitions_n; i++) {
        r->partitions[i]->reading = r;
        r->partitions[i]->asked_epoch = r->partitions[i]->leaders[SOURCE].epoch;
    }
    broker->is_querying = true;
    if (r->query == QUERY_EPOCH)
        send_epochs(r, &a);
    else
        send_offsets(r, &a);
}
