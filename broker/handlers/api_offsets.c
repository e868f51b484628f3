#include "api/kafka/msg/list_offsets.h"
#include "api/kafka/msg/offset_for_leader_epoch.h"
#include "api/kafka/size_lookup.h"

#include "broker/log/lookup.h"
#include "broker/log/files/preload.h"
#include "broker/log/remote.h"
#include "broker/replica/leader.h"
#include "broker/server/batch_search.h"
#include "broker/server/broker.h"
#include "broker/server/directories_failure.h"
#include "broker/handlers/api_lag_probe.h"
#include "broker/handlers/handlers.h"
#include "broker/server/leadership.h"
#include "broker/server/producers.h"
#include "broker/tiering/remote_read.h"
#include "broker/tiering/tiering.h"
#include "broker/tiering/tiering_figures.h"
#include "common/clock.h"
#include "common/limits.h"

enum {
    LATEST = -1, EARLIEST = -2, MAX_TIMESTAMP = -3, EARLIEST_LOCAL = -4, LATEST_TIERED = -5,
    EARLIEST_PENDING_UPLOAD = -6,
    LEADER_EPOCH_SINCE = 4, MAX_TIMESTAMP_SINCE = 7, EARLIEST_LOCAL_SINCE = 8, LATEST_TIERED_SINCE = 9,
    EARLIEST_PENDING_SINCE = 11, NOT_AVAILABLE_SINCE = 5,
    CONSUMER = -1,  /* the replica id of one */
    DEBUGGING = -2, /* asks any replica, who leads or not */
    READ_COMMITTED = 1,
    REMOTE_POLL_MS = 5,
    NOT_BEGUN = INT32_MIN, /* lookup.leader_epoch */
};

typedef struct kf_list_offsets_request_list_offsets_partition list_in;
typedef struct kf_list_offsets_response_list_offsets_partition_response list_out;

/* A longer name is no topic's either, and would be hashed in full for each of its partitions. */
static struct str clip_name(struct str name)
{
    return name.n > TOPIC_NAME_MAX ? str_make(name.p, TOPIC_NAME_MAX + 1) : name;
}

/* The partition when it is served here, else its error. */
static struct partition *find(struct broker *b, struct str topic, int32_t index, int32_t leader_epoch,
                              int16_t *ret_error)
{
    struct partition *p = topic_partition(replicas_topic(&b->replicas, topic), index);

    *ret_error = p ? partition_error(b, p) : missing_partition_error(b, topic, NULL, index);
    if (!*ret_error && leader_epoch >= 0 && leader_epoch != p->leader_epoch)
        *ret_error = leader_epoch < p->leader_epoch ? KF_ERR_FENCED_LEADER_EPOCH
                                                    : KF_ERR_UNKNOWN_LEADER_EPOCH;
    return *ret_error ? NULL : p;
}

static bool special_known(int64_t timestamp, int16_t version)
{
    switch (timestamp) {
    case MAX_TIMESTAMP:
        return version >= MAX_TIMESTAMP_SINCE;
    case EARLIEST_LOCAL:
        return version >= EARLIEST_LOCAL_SINCE;
    case LATEST_TIERED:
        return version >= LATEST_TIERED_SINCE;
    case EARLIEST_PENDING_UPLOAD:
        return version >= EARLIEST_PENDING_SINCE;
    case KF_LOOKUP_REMOTE_BYTES:
    case KF_LOOKUP_TOTAL_BYTES:
        return true;
    default:
        return timestamp >= EARLIEST;
    }
}

/* The lookup by timestamp of the current partition, which can take several turns. */
struct lookup {
    struct time_search search;
    struct remote_search remote;
    bool unfinished;
    bool awaits_remote;    /* it is repeated after a pause, */
    int64_t remote_due_ms; /* until this time */
    int32_t leader_epoch; /* in which it began */
};

/* Who asks. */
struct reader {
    int32_t replica; /* CONSUMER, DEBUGGING */
    bool committed;  /* READ_COMMITTED */
    struct preload_wait *absent;   /* hears when the answer is in memory, if it is not */
    struct producers_wait *unknown; /* and when it is known where READ_COMMITTED ends */
    struct lookup *lookup;
};

static struct partition *find_any(struct broker *b, struct str topic, int32_t index, int16_t *ret_error)
{
    struct partition *p = topic_partition(replicas_topic(&b->replicas, topic), index);

    *ret_error = !p                              ? missing_partition_error(b, topic, NULL, index)
                 : !p->log || log_broken(p->log) ? KF_ERR_KAFKA_STORAGE_ERROR
                                                 : KF_ERR_NONE;
    return *ret_error ? NULL : p;
}

/* Consumers look below the high watermark or the last stable offset, replicas at the whole log. */
static err_t find_visible(struct partition *p, const struct reader *by, int64_t *ret)
{
    *ret = by->replica == CONSUMER ? partition_high_watermark(p) : log_end_offset(p->log);
    return by->replica == CONSUMER && by->committed ? producers_last_stable(p, ret) : ERR_OK;
}

/* A new leader's high watermark is behind until the followers have fetched: what the one before
 * has shown is not to be denied (KIP-207). */
static bool lags(const struct partition *p, const struct reader *by)
{
    return by->replica == CONSUMER && partition_high_watermark(p) < p->leader->epoch_start;
}

static int16_t await_remote(const struct broker *b, struct lookup *l)
{
    l->awaits_remote = loop_now_ms(b->loop) < l->remote_due_ms;
    return l->awaits_remote ? KF_ERR_NONE : KF_ERR_REQUEST_TIMED_OUT;
}

/* Clients see neither offset before they could fetch it. */
static int16_t look_up_uploaded(struct broker *b, struct partition *p, int64_t timestamp,
                                const struct reader *by, int64_t visible, list_out *out)
{
    int64_t uploaded, offset;

    if (!p->tier || !p->leads || !log_is_tiered(p->log))
        return KF_ERR_NONE;
    if (by->replica >= 0 && !tiering_find_restart(p, &uploaded))
        return KF_ERR_OFFSET_NOT_AVAILABLE; /* a follower retries, and must not block its connection */
    if (by->replica < 0 && !tiering_find_uploaded(p, &uploaded))
        return await_remote(b, by->lookup);
    offset = timestamp == LATEST_TIERED ? uploaded - 1 : uploaded;
    if (offset < log_start_offset(p->log) || (by->replica == CONSUMER && offset >= visible))
        return KF_ERR_NONE;
    out->offset = offset;
    out->leader_epoch = log_epoch_of(p->log, offset);
    return KF_ERR_NONE;
}

static void begin_search(struct lookup *l, const struct partition *p, int64_t timestamp)
{
    time_search_done(&l->search);
    l->search = (struct time_search){ .timestamp = timestamp, .wants_largest = timestamp == MAX_TIMESTAMP };
    if (l->leader_epoch == p->leader_epoch)
        return;
    remote_search_done(&l->remote);
    l->remote = (struct remote_search){ .timestamp = timestamp };
    l->leader_epoch = p->leader_epoch;
}

/* Returns false if the search continues in the local log. It comes back here whenever retention has removed a
 * local segment meanwhile. As in Apache Kafka, the largest timestamp is only sought locally. */
static bool search_remote(struct broker *b, struct partition *p, struct lookup *l, list_out *out,
                          int16_t *ret_error)
{
    if (!log_is_tiered(p->log) || l->search.wants_largest || l->remote.from >= log_local_start_offset(p->log))
        return false;
    if (!remote_search_step(p, &l->remote, ret_error)) {
        *ret_error = await_remote(b, l);
        return true;
    }
    if (!*ret_error && l->remote.found_offset < 0) {
        begin_search(l, p, l->remote.timestamp);
        return false;
    }
    out->offset = l->remote.found_offset;
    out->timestamp = l->remote.found_timestamp;
    out->leader_epoch = log_epoch_of(p->log, out->offset);
    return true;
}

static err_t look_up_time(struct broker *b, const struct partition *p, const struct reader *by, list_out *out)
{
    struct lookup *l = by->lookup;
    err_t e;

    do {
        preload_look(by->absent);
        e = log_search_time(p->log, &l->search);
    } while (!preload_looked(b->preload, by->absent, &e));
    l->unfinished = e == ERR_AGAIN;
    out->offset = l->search.found_offset;
    out->timestamp = l->search.found_timestamp;
    out->leader_epoch = l->search.found_epoch;
    return e;
}

static int16_t look_up(struct broker *b, struct partition *p, int64_t timestamp, const struct reader *by,
                       list_out *out)
{
    int16_t error = KF_ERR_NONE;
    int64_t visible;
    err_t e;

    /* A successor may have moved both ends of the log (0013). */
    if (by->replica == CONSUMER && leadership_for_clients(b, p) != LEADERSHIP_CONFIRMED)
        return KF_ERR_OFFSET_NOT_AVAILABLE;
    e = find_visible(p, by, &visible);
    if (e == ERR_BUSY) {
        producers_await(p, by->unknown);
        return KF_ERR_NONE;
    }
    if (e)
        return directories_read_error(b, p, log_local_start_offset(p->log), e);
    switch (timestamp) {
    case LATEST:
        if (lags(p, by))
            return KF_ERR_OFFSET_NOT_AVAILABLE;
        out->offset = visible;
        out->leader_epoch = by->replica == DEBUGGING ? log_last_epoch(p->log) : p->leader_epoch;
        return KF_ERR_NONE;
    case EARLIEST:
    case EARLIEST_LOCAL:
        out->offset = timestamp == EARLIEST ? log_start_offset(p->log) : log_local_start_offset(p->log);
        out->leader_epoch = log_epoch_of(p->log, out->offset);
        return KF_ERR_NONE;
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD:
        return look_up_uploaded(b, p, timestamp, by, visible, out);
    case KF_LOOKUP_REMOTE_BYTES:
        out->offset = tiering_measure_remote(p);
        return KF_ERR_NONE;
    case KF_LOOKUP_TOTAL_BYTES:
        out->offset = tiering_measure_total(p);
        return KF_ERR_NONE;
    }
    if (by->lookup->leader_epoch != p->leader_epoch)
        begin_search(by->lookup, p, timestamp);
    if (!search_remote(b, p, by->lookup, out, &error))
        e = look_up_time(b, p, by, out);
    if (error || by->lookup->awaits_remote)
        return error;
    if (e == ERR_BUSY || e == ERR_AGAIN) /* asked again */
        return KF_ERR_NONE;
    if (e)
        return directories_read_error(b, p, log_local_start_offset(p->log), e);
    if (out->offset >= visible)
        out->offset = -1;
    /* The first record after a time stays the first; the latest timestamp and "none" depend on the end. */
    if ((out->offset < 0 || timestamp == MAX_TIMESTAMP) && lags(p, by))
        return KF_ERR_OFFSET_NOT_AVAILABLE;
    return KF_ERR_NONE;
}

/* The controller asks how far a damaged log extended before it elects a replica that is not eligible. */
static bool list_damaged(struct broker *b, const struct request *r, struct str topic, list_out *out)
{
    const struct partition *p = topic_partition(replicas_topic(&b->replicas, topic), out->partition_index);

    if (!p || !p->damaged || p->extent.end < 0)
        return false;
    out->offset = p->extent.end;
    out->leader_epoch = r->api_version < LEADER_EPOCH_SINCE ? -1 : p->extent.epoch;
    return true;
}

static void list_partition(struct broker *b, const struct request *r, struct str topic,
                           const struct reader *by, const list_in *in, list_out *out)
{
    struct partition *p;

    out->partition_index = in->partition_index;
    if (by->replica == DEBUGGING && in->timestamp == LATEST && list_damaged(b, r, topic, out))
        return;
    p = by->replica == DEBUGGING
            ? find_any(b, topic, in->partition_index, &out->error_code)
            : find(b, topic, in->partition_index, in->current_leader_epoch, &out->error_code);
    if (!p)
        return;
    out->error_code = special_known(in->timestamp, r->api_version)
                          ? look_up(b, p, in->timestamp, by, out) : KF_ERR_UNSUPPORTED_VERSION;
    if (out->error_code == KF_ERR_OFFSET_NOT_AVAILABLE && r->api_version < NOT_AVAILABLE_SINCE)
        out->error_code = KF_ERR_LEADER_NOT_AVAILABLE;
    if (out->offset < 0 || out->error_code)
        out->offset = out->timestamp = -1;
    if (out->offset < 0 || r->api_version < LEADER_EPOCH_SINCE)
        out->leader_epoch = -1;
}

/* A request under way. It makes two passes over its partitions, each in as many turns as it needs. */
struct listing {
    struct preload_wait absent;
    struct producers_wait unknown;
    struct loop_timer next_turn;
    struct lookup lookup;
    struct batch_search *searching; /* on another thread; NULL: none */
    struct broker *b;
    struct request *r;
    const struct kf_list_offsets_request *q;
    struct kf_list_offsets_response *m;
    bool prepared;            /* the first pass is over */
    struct map topics;        /* first pass: a name -> its first entry */
    struct map partitions;    /* first pass: a struct partition_name -> its first list_out */
    const void *first_entry;  /* of the current topic */
    int32_t topic, partition; /* whose turn it is */
};

struct partition_name {
    const void *topic;
    int64_t index;
};

/* As in Apache Kafka, every mention of a repeated partition is refused, even across entries of its topic. */
static bool prepare_answer(struct listing *l)
{
    struct kf_list_offsets_request_list_offsets_topic *t = &l->q->topics[l->topic];
    list_out *out = &l->m->topics[l->topic].partitions[l->partition], *earlier;
    struct partition_name key;

    kf_init(&kf_list_offsets_response_list_offsets_partition_response_schema, out);
    out->partition_index = t->partitions[l->partition].partition_index;
    if (!l->partition && !(l->first_entry = map_get_str(&l->topics, t->name))) {
        (void)map_set(&l->topics, t->name.p, t->name.n, t);
        l->first_entry = t;
    }
    key = (struct partition_name){ l->first_entry, out->partition_index };
    earlier = map_set(&l->partitions, &key, sizeof(key), out);
    if (earlier)
        earlier->error_code = out->error_code = KF_ERR_INVALID_REQUEST;
    return true;
}

static void listing_searched(void *arg, int64_t spent_ns);

/* False: it is called again for the same partition. */
static bool list_one(struct listing *l)
{
    const struct kf_list_offsets_request_list_offsets_topic *t = &l->q->topics[l->topic];
    struct reader by = { l->q->replica_id, l->q->isolation_level == READ_COMMITTED, &l->absent,
                         &l->unknown, &l->lookup };
    list_out *out = &l->m->topics[l->topic].partitions[l->partition];

    if (out->error_code == KF_ERR_INVALID_REQUEST)
        return true;
    l->lookup.unfinished = l->lookup.awaits_remote = false;
    list_partition(l->b, l->r, clip_name(t->name), &by, &t->partitions[l->partition], out);
    if (l->lookup.unfinished && l->lookup.search.batch.n)
        l->searching = batch_search_begin(l->b, &l->lookup.search, listing_searched, l);
    if (l->lookup.awaits_remote)
        loop_timer_in(l->b->loop, &l->next_turn, REMOTE_POLL_MS);
    if (l->lookup.unfinished || l->lookup.awaits_remote || l->absent.job || !list_empty(&l->unknown.node))
        return false;
    time_search_done(&l->lookup.search);
    remote_search_done(&l->lookup.remote);
    l->lookup.leader_epoch = NOT_BEGUN;
    l->absent.misses = 0;
    return true;
}

/* Calls `step` for the remaining partitions. False: resume_listing will be called. */
static bool run_pass(struct listing *l, bool (*step)(struct listing *l))
{
    for (; l->topic < l->q->topics_n; l->topic++, l->partition = 0)
        while (l->partition < l->q->topics[l->topic].partitions_n) {
            if (request_should_yield(l->r)) {
                loop_timer_in(l->b->loop, &l->next_turn, 1);
                return false;
            }
            if (step(l))
                l->partition++;
            else if (l->searching || l->lookup.awaits_remote || l->absent.job ||
                     !list_empty(&l->unknown.node))
                return false;
        }
    return true;
}

static void listing_gone(struct request *r)
{
    struct listing *l = r->parked;

    preload_forget(&l->absent);
    list_remove(&l->unknown.node);
    loop_timer_clear(l->b->loop, &l->next_turn);
    batch_search_cancel(l->searching);
    time_search_done(&l->lookup.search);
    remote_search_done(&l->lookup.remote);
    map_done(&l->topics);
    map_done(&l->partitions);
}

static void list_or_wait(struct listing *l)
{
    if (!l->prepared) {
        if (!run_pass(l, prepare_answer))
            return;
        map_done(&l->topics);
        map_done(&l->partitions);
        l->prepared = true;
        l->topic = 0;
    }
    if (run_pass(l, list_one))
        request_reply(l->r, &kf_list_offsets_response_schema, l->m);
}

static void resume_listing(struct listing *l)
{
    request_resume(l->r);
    list_or_wait(l);
}

static void listing_searched(void *arg, int64_t spent_ns)
{
    struct listing *l = arg;

    l->searching = NULL;
    request_charge(l->r, spent_ns);
    resume_listing(l);
}

static void listing_loaded(struct preload_wait *w)
{
    resume_listing(container_of(w, struct listing, absent));
}

static void listing_known(struct producers_wait *w)
{
    resume_listing(container_of(w, struct listing, unknown));
}

static void listing_turn(struct loop_timer *t)
{
    resume_listing(container_of(t, struct listing, next_turn));
}

static struct kf_list_offsets_response *empty_answer(struct request *r,
                                                     const struct kf_list_offsets_request *q)
{
    struct kf_list_offsets_response *m = MESSAGE_NEW(r->arena, kf_list_offsets_response);

    KF_ALLOC_ARRAY(r->arena, m->topics, q->topics_n);
    for (int32_t i = 0; i < q->topics_n; i++) {
        m->topics[i].name = q->topics[i].name;
        KF_ALLOC_ARRAY(r->arena, m->topics[i].partitions, q->topics[i].partitions_n);
    }
    return m;
}

void api_list_offsets(struct broker *b, struct request *r)
{
    struct kf_list_offsets_request *q = REQUEST_DECODE(r, kf_list_offsets_request);
    struct listing *l;

    if (!q)
        return;
    if (q->replica_id == LAG_PROBE_REPLICA) {
        api_lag_probe(b, r, q);
        return;
    }
    l = arena_new(r->arena, struct listing);
    *l = (struct listing){ .absent.ready = listing_loaded, .unknown.known = listing_known, .b = b, .r = r,
                           .q = q, .m = empty_answer(r, q), .next_turn.fire = listing_turn,
                           .lookup.leader_epoch = NOT_BEGUN };
    l->lookup.remote_due_ms =
        clock_after_ms(loop_now_ms(b->loop), q->timeout_ms > 0 ? q->timeout_ms : remote_search_timeout_ms(b));
    list_init(&l->unknown.node);
    r->parked = l;
    r->cancelled = listing_gone;
    list_or_wait(l);
}

typedef struct kf_offset_for_leader_epoch_request_offset_for_leader_partition epoch_in;
typedef struct kf_offset_for_leader_epoch_response_epoch_end_offset epoch_out;

static void end_of_epoch(struct broker *b, struct str topic, const epoch_in *in, epoch_out *out)
{
    struct partition *p;

    kf_init(&kf_offset_for_leader_epoch_response_epoch_end_offset_schema, out);
    out->partition = in->partition;
    p = find(b, topic, in->partition, in->current_leader_epoch, &out->error_code);
    if (p)
        log_end_offset_for_epoch(p->log, in->leader_epoch, &out->leader_epoch, &out->end_offset);
    /* Of an epoch that this log has not: another may lead by now, and have it (0013). */
    if (p && out->end_offset < 0 && !leadership_has_committed(b, p))
        out->error_code = KF_ERR_NOT_LEADER_OR_FOLLOWER;
}

/* An OffsetForLeaderEpoch request under way. */
struct epoch_listing {
    struct loop_timer next_turn;
    struct broker *b;
    struct request *r;
    const struct kf_offset_for_leader_epoch_request *q;
    struct kf_offset_for_leader_epoch_response *m;
    int32_t topic, partition; /* the next to answer */
};

static void list_epochs(struct epoch_listing *l)
{
    for (; l->topic < l->q->topics_n; l->topic++, l->partition = 0)
        for (; l->partition < l->q->topics[l->topic].partitions_n; l->partition++) {
            if (request_should_yield(l->r)) {
                loop_timer_in(l->b->loop, &l->next_turn, 1);
                return;
            }
            end_of_epoch(l->b, clip_name(l->q->topics[l->topic].topic),
                         &l->q->topics[l->topic].partitions[l->partition],
                         &l->m->topics[l->topic].partitions[l->partition]);
        }
    request_reply(l->r, &kf_offset_for_leader_epoch_response_schema, l->m);
}

static void resume_epochs(struct loop_timer *t)
{
    struct epoch_listing *l = container_of(t, struct epoch_listing, next_turn);

    request_resume(l->r);
    list_epochs(l);
}

static void cancel_epochs(struct request *r)
{
    struct epoch_listing *l = r->parked;

    loop_timer_clear(l->b->loop, &l->next_turn);
}

void api_offset_for_leader_epoch(struct broker *b, struct request *r)
{
    struct kf_offset_for_leader_epoch_request *q =
        REQUEST_DECODE(r, kf_offset_for_leader_epoch_request);
    struct kf_offset_for_leader_epoch_response *m;
    struct epoch_listing *l;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_offset_for_leader_epoch_response);
    KF_ALLOC_ARRAY(r->arena, m->topics, q->topics_n);
    for (int32_t i = 0; i < q->topics_n; i++) {
        int32_t n = q->topics[i].partitions_n;

        m->topics[i].topic = q->topics[i].topic;
        KF_ALLOC_ARRAY(r->arena, m->topics[i].partitions, n);
    }
    l = arena_new(r->arena, struct epoch_listing);
    *l = (struct epoch_listing){ .next_turn.fire = resume_epochs, .b = b, .r = r, .q = q, .m = m };
    r->parked = l;
    r->cancelled = cancel_epochs;
    list_epochs(l);
}
