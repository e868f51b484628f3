#include "api/kafka/msg/fetch.h"

#include "broker/log/aborted.h"
#include "broker/log/files/preload.h"
#include "broker/replica/rack_aware.h"
#include "broker/server/broker.h"
#include "broker/runtime/client_quotas.h"
#include "broker/server/directories_failure.h"
#include "broker/handlers/shared/allow.h"
#include "broker/handlers/fetch_reply.h"
#include "broker/handlers/fetch_request.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/partition_limit.h"
#include "broker/server/leadership.h"
#include "broker/server/leading.h"
#include "broker/server/producers.h"
#include "broker/net/request_accounting.h"
#include "broker/tiering/remote_read.h"
#include "broker/server/throttling.h"
#include "broker/tiering/tiering.h"
#include "common/clock.h"
#include "common/invariant.h"

enum {
    SESSION_SINCE = 7, IDS_SINCE = 13, STATE_SINCE = 15,
    FOLLOWERS_SERVE_SINCE = 11, READ_COMMITTED = 1, EPOCH_NEW = 0, EPOCH_NONE = -1, NODES_MAX = 64,
    HOLLOW_SPANS_MAX = 64,
    READS_MAX = 2000,   /* partitions that one response has records of; the others come first in the next */
    /* Listing so many partitions already takes much of a turn, so the response has records of fewer. */
    WIDE_PARTITIONS = 20000, WIDE_READS_MAX = 250,
    /* A fetch that goes back to waiting rests 1 ms for so much work, about 20 times as long as it took. */
    REST_RESULTS = 200, REST_READS = 20,
    /* Reads vary in cost, so after this many the rest is also a multiple of the time that they took. */
    TIMED_READS = 200, REST_FACTOR = 10,
    PAUSE_MS = 2,       /* between two long steps of a request, so that other clients get a whole turn */
};

/* One fetch under way; lives in its request's arena, also while it waits. */
struct fetch {
    struct broker *b;
    struct request *r;
    const struct asker *who;
    struct fetch_session *session;
    struct loop_timer timer;
    struct loop_task woken;
    int32_t max_bytes, min_bytes;
    bool full;         /* every partition is answered, not only what changed */
    bool one_request;  /* the session ends with the request */
    bool committed;    /* READ_COMMITTED */
    struct str rack;   /* of the consumer, "" when it says none; in the frame */
    int64_t replica_epoch; /* a follower's broker epoch, -1 when not told */
    struct fetch_result *results;
    struct fetch_partition **sources; /* of the results */
    unsigned results_n, results_room, reads;
    size_t bytes;
    int64_t due_ms;    /* when it is answered with what there is */
    struct preload_wait absent; /* records that are read into memory */
    struct producers_wait unknown; /* a partition's producers, which say where READ_COMMITTED ends */
    bool awaits_remote; /* records are being read from tiered storage */
    int64_t begun_ms;
    bool urgent;       /* an error, or news that must not wait for bytes */
    int64_t rest_ms;   /* not evaluated again before this time */
};

static struct fetch_partition *bind_again(struct fetch *f, struct fetch_partition *p)
{
    const struct topic *t = f->session->by_topic_id ? replicas_topic_by_id(&f->b->replicas, &p->topic_id)
                                                    : replicas_topic(&f->b->replicas, p->topic);

    if (!p->partition)
        fetch_partition_bind(p, topic_partition(t, p->index));
    return p;
}

static int16_t epoch_error(const struct fetch_partition *p)
{
    if (p->leader_epoch < 0 || p->leader_epoch == p->partition->leader_epoch)
        return KF_ERR_NONE;
    return p->leader_epoch < p->partition->leader_epoch ? KF_ERR_FENCED_LEADER_EPOCH
                                                        : KF_ERR_UNKNOWN_LEADER_EPOCH;
}

static bool is_follower(const struct fetch *f)
{
    return f->session->replica >= 0;
}

/* KIP-392: a replica serves consumers as well as the leader does, up to its own high watermark. */
static int16_t role_error(const struct fetch *f, const struct partition *p)
{
    int16_t e = partition_error(f->b, p);

    if (e != KF_ERR_NOT_LEADER_OR_FOLLOWER || is_follower(f) ||
        f->r->api_version < FOLLOWERS_SERVE_SINCE || !p->log)
        return e;
    return log_broken(p->log) ? KF_ERR_KAFKA_STORAGE_ERROR : KF_ERR_NONE;
}

/* Who is not in the assignment may know a newer one than this broker does. */
static int16_t source_error(const struct fetch *f, const struct fetch_partition *p)
{
    int16_t e;

    if (!p->partition)
        return missing_partition_error(f->b, p->topic, f->session->by_topic_id ? &p->topic_id : NULL,
                                       p->index);
    e = role_error(f, p->partition);
    if (!e)
        e = epoch_error(p);
    if (!e && is_follower(f) && !leader_has_replica(p->partition->leader, f->session->replica))
        e = p->leader_epoch >= 0 ? KF_ERR_UNKNOWN_LEADER_EPOCH : KF_ERR_NOT_LEADER_OR_FOLLOWER;
    return e;
}

/* OFFSET_OUT_OF_RANGE resets a consumer. A replica that may lack committed records makes it retry (0013). */
static int16_t above_the_end(const struct fetch *f, const struct partition *p)
{
    if (is_follower(f) || leadership_has_committed(f->b, p))
        return KF_ERR_OFFSET_OUT_OF_RANGE;
    return p->leader ? KF_ERR_OFFSET_NOT_AVAILABLE : KF_ERR_NOT_LEADER_OR_FOLLOWER;
}

/* The client's last epoch ended before its offset: it has what this log has not. */
static bool diverges(const struct fetch *f, const struct fetch_partition *p, struct fetch_result *ret)
{
    int32_t epoch;
    int64_t end;

    if (p->last_epoch < 0)
        return false;
    if (tiering_awaits_epoch(p->partition, p->last_epoch)) {
        ret->error = KF_ERR_NOT_LEADER_OR_FOLLOWER;
        return true;
    }
    log_end_offset_for_epoch(p->partition->log, p->last_epoch, &epoch, &end);
    if (epoch == p->last_epoch && end >= p->offset)
        return false;
    if (epoch < 0 || end < 0 || p->offset < ret->log_start) {
        ret->error = p->offset < ret->log_start ? KF_ERR_OFFSET_OUT_OF_RANGE : above_the_end(f, p->partition);
        return true;
    }
    ret->diverging_epoch = epoch;
    ret->diverging_end = end;
    return true;
}

/* What a follower asks for says what it has; the high watermark may rise by it, and goes out
 * with this very answer. */
static bool learn(const struct fetch *f, struct fetch_partition *p)
{
    struct leader_fetch has = { .replica = f->session->replica, .broker_epoch = f->replica_epoch,
                                .offset = p->offset, .log_start = p->log_start };

    if (!is_follower(f) || !p->fresh)
        return true;
    p->fresh = false;
    return leading_fetched(f->b, p->partition, &has);
}

/* The leader sends a consumer to the replica of its rack, and no records. */
static int32_t preferred(const struct fetch *f, const struct fetch_partition *p)
{
    if (!f->b->rack_aware || !f->rack.n || is_follower(f) || !p->partition->leader)
        return -1;
    return rack_aware_replica(p->partition->leader, f->b->image, f->rack, f->r->listener_name, p->offset);
}

/* Where this reader's log ends. The last stable offset is told to all; who does not wait for it is
 * not worth reading the log for it. */
static err_t find_ends(const struct fetch *f, struct partition *p, struct fetch_result *ret)
{
    bool committed = f->committed && !is_follower(f);
    err_t e = ERR_OK;

    ret->high_watermark = ret->last_stable = partition_high_watermark(p);
    if (committed || p->producers_ready)
        e = producers_last_stable(p, &ret->last_stable);
    ret->readable = is_follower(f) ? log_end_offset(p->log)
                    : committed    ? ret->last_stable : ret->high_watermark;
    return e;
}

/* The aborted transactions that the records may hold parts of. */
static err_t add_aborted(const struct fetch *f, const struct fetch_partition *p, int64_t offset,
                         struct fetch_result *ret)
{
    struct log *l = p->partition->log;
    OWNED_BUF found = { 0 };
    uint8_t *copy;
    err_t e;

    if (!f->committed || is_follower(f) || !ret->span.n || !log_has_aborted(l, offset))
        return ERR_OK;
    e = log_aborted(l, offset, log_span_upper(l, &ret->span, ret->readable), &found);
    if (e || !found.n)
        return e;
    copy = arena_alloc(f->r->arena, found.n);
    memcpy(copy, found.p, found.n);
    ret->aborted = slice_make(copy, found.n);
    return ERR_OK;
}

/* Compaction may leave of a segment no more than batches without a record. Followers keep them; a
 * consumer gets what comes behind when there is something, since librdkafka takes an answer without
 * records for one that was too small, and fails after ten. */
static err_t read_behind_hollow(const struct fetch *f, const struct fetch_partition *p, size_t max_bytes,
                                struct fetch_result *ret)
{
    struct log_span next;
    int64_t end;
    err_t e;

    for (int i = 0; i < HOLLOW_SPANS_MAX && !is_follower(f); i++) {
        end = log_span_hollow_end(&ret->span);
        if (end < 0 || end >= ret->readable)
            break;
        e = log_read(p->partition->log, end, max_bytes, ret->readable, !f->bytes, &next);
        if (e || !next.n)
            return e;
        log_span_done(&ret->span);
        ret->span = next;
    }
    return ERR_OK;
}

/* A fetch that is still below the local start has found that no remote records follow its offset. */
static err_t read_records(const struct fetch *f, const struct fetch_partition *p, size_t max_bytes,
                          struct fetch_result *ret)
{
    int64_t local_start = log_local_start_offset(p->partition->log);
    int64_t offset = p->offset < local_start ? local_start : p->offset;
    err_t e;

    e = log_read(p->partition->log, offset, max_bytes, ret->readable, !f->bytes, &ret->span);
    if (!e)
        e = read_behind_hollow(f, p, max_bytes, ret);
    if (!e)
        e = add_aborted(f, p, offset, ret);
    if (e)
        log_span_done(&ret->span);
    return e;
}

/* The reactor waits for no device: what is not in memory is read in by other threads. The fetch has no
 * records of the partition until then. */
static err_t read_present(struct fetch *f, const struct fetch_partition *p, size_t max_bytes,
                          struct fetch_result *ret)
{
    err_t e;

    do {
        preload_look(&f->absent);
        e = read_records(f, p, max_bytes, ret);
    } while (!preload_looked(f->b->preload, &f->absent, &e));
    if (!e && ret->span.n && !ret->span.recent) /* the device works on while the client does */
        preload_ahead(f->b->preload, ret->span.fd, ret->span.position + (int64_t)ret->span.n);
    return e == ERR_BUSY ? ERR_OK : e;
}

/* When a throttle holds the partition back the fetch looks again once it does not. */
static size_t throttled_room(struct fetch *f, const struct fetch_partition *p)
{
    int64_t now_ms = loop_now_ms(f->b->loop), wait_ms = f->due_ms - now_ms;
    size_t room = is_follower(f) ? throttling_room(f->b, p->partition, f->session->replica, &wait_ms)
                                 : SIZE_MAX;

    if (now_ms + wait_ms < f->due_ms)
        f->due_ms = now_ms + wait_ms;
    return room;
}

/* Whether the answer has room for records of the partition: for as many as it asked for, are left of the
 * whole, and the throttle lets through. */
static bool has_room(struct fetch *f, const struct fetch_partition *p, size_t *ret)
{
    size_t left = f->bytes < (size_t)f->max_bytes ? (size_t)f->max_bytes - f->bytes : 0;
    size_t throttled = throttled_room(f, p);

    *ret = p->max_bytes < 0 ? 0 : (size_t)p->max_bytes;
    if (*ret > left)
        *ret = left;
    if (*ret > throttled)
        *ret = throttled;
    return throttled && (left || !f->bytes);
}

/* Returns false if the records are to be read from the local log instead. */
static bool read_remote(struct fetch *f, const struct fetch_partition *p, size_t max_bytes,
                        struct fetch_result *ret)
{
    struct remote_read q = { .offset = p->offset, .limit = ret->readable, .max_bytes = max_bytes,
                             .at_least_one = !f->bytes };
    int64_t due_ms = f->begun_ms + remote_read_wait_ms(f->b);

    if (f->bytes && request_has_tight_memory(f->r)) /* they stay in memory until the client has read them */
        return true;
    ret->error = remote_read(p->partition, &q, f->committed ? f->r->arena : NULL);
    ret->remote = q.batches;
    ret->aborted = q.aborted;
    f->awaits_remote |= q.is_pending;
    f->urgent |= q.batches.n > 0; /* a read ends with its block, so waiting would not reach min_bytes */
    if (q.is_pending && f->due_ms < due_ms)
        f->due_ms = due_ms;
    return q.offset < log_local_start_offset(p->partition->log);
}

static bool has_read_enough(const struct fetch *f)
{
    return f->reads == (f->full && f->session->n > WIDE_PARTITIONS ? WIDE_READS_MAX : READS_MAX);
}

static void read_partition(struct fetch *f, struct fetch_partition *p, struct fetch_result *ret)
{
    struct log *l = p->partition->log;
    size_t most;
    err_t e;

    ret->log_start = log_start_offset(l);
    if (diverges(f, p, ret))
        return;
    if (p->offset < ret->log_start || p->offset > log_end_offset(l)) {
        ret->error = p->offset < ret->log_start ? KF_ERR_OFFSET_OUT_OF_RANGE : above_the_end(f, p->partition);
        return;
    }
    if (is_follower(f) && tiering_must_bootstrap(f->b, p->partition, p->offset, p->last_epoch)) {
        ret->error = KF_ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
        ret->high_watermark = partition_high_watermark(p->partition);
        return;
    }
    if (!learn(f, p)) {
        ret->error = KF_ERR_NOT_LEADER_OR_FOLLOWER;
        return;
    }
    e = find_ends(f, p->partition, ret);
    if (e == ERR_BUSY) { /* no records until it is known */
        producers_await(p->partition, &f->unknown);
        ret->last_stable = -1;
        return;
    }
    ret->error = directories_read_error(f->b, p->partition, log_local_start_offset(l), e);
    if (ret->error)
        return;
    ret->preferred = preferred(f, p);
    if (ret->preferred >= 0)
        return;
    if (p->offset >= ret->readable || has_read_enough(f) || !has_room(f, p, &most))
        return;
    f->reads++;
    if (p->offset < log_local_start_offset(l) && read_remote(f, p, most, ret))
        return;
    ret->error = directories_read_error(f->b, p->partition, p->offset, read_present(f, p, most, ret));
}

static void hint_leader(const struct fetch *f, const struct fetch_partition *p, struct fetch_result *ret)
{
    const struct topic_state *t = f->session->by_topic_id ? image_topic_by_id(f->b->image, &p->topic_id)
                                                          : image_topic(f->b->image, p->topic);

    if (!t || p->index < 0 || p->index >= t->partitions_n ||
        (ret->error != KF_ERR_NOT_LEADER_OR_FOLLOWER && ret->error != KF_ERR_FENCED_LEADER_EPOCH))
        return;
    ret->leader_id = t->partitions[p->index].leader;
    ret->leader_epoch = t->partitions[p->index].leader_epoch;
}

static void forget_failed(struct fetch_result *r)
{
    r->high_watermark = r->last_stable = r->log_start = -1;
}

/* A replica that is told at once where the log begins lets go of what lies below: a waiting
 * DeleteRecords ends by that. */
static bool start_moved(const struct fetch *f, const struct fetch_partition *p, const struct fetch_result *r)
{
    return is_follower(f) && p->sent_log_start >= 0 && r->log_start > p->sent_log_start;
}

/* A follower needs leave for the cluster, a consumer for each topic. */
static int16_t refusal_of(const struct fetch *f, const struct fetch_partition *p)
{
    struct str name;
    bool allowed;

    if (!f->who)
        return KF_ERR_NONE;
    name = p->partition ? str_of(p->partition->topic->name)
                        : allow_topic_name(f->b, p->topic, &p->topic_id);
    allowed = is_follower(f) ? allow_cluster(f->who, ACL_CLUSTER_ACTION)
                             : !name.n || allow(f->who, ACL_READ, ACL_TOPIC, name);
    return allowed ? KF_ERR_NONE : KF_ERR_TOPIC_AUTHORIZATION_FAILED;
}

/* Clients retry a failed remote read at once, so its response waits as an empty one would. */
static bool is_urgent_error(const struct fetch_partition *p, const struct fetch_result *r)
{
    bool is_store_error = r->error == KF_ERR_UNKNOWN_SERVER_ERROR || r->error == KF_ERR_CORRUPT_MESSAGE;

    return r->error && !(is_store_error && p->partition && p->partition->log &&
                         p->offset < log_local_start_offset(p->partition->log));
}

/* Looks at one partition; true when the answer must name it. */
static bool evaluate(struct fetch *f, struct fetch_partition *p, struct fetch_result *ret)
{
    bool news;

    *ret = (struct fetch_result){ .topic = p->topic, .topic_id = p->topic_id, .index = p->index,
                                  .diverging_epoch = -1, .leader_id = -1, .leader_epoch = -1, .preferred = -1,
                                  .aborted_list = f->committed };
    forget_failed(ret);
    bind_again(f, p);
    ret->error = refusal_of(f, p);
    if (!ret->error)
        ret->error = source_error(f, p);
    if (!ret->error)
        read_partition(f, p, ret);
    if (ret->error && ret->error != KF_ERR_OFFSET_MOVED_TO_TIERED_STORAGE) {
        forget_failed(ret);
        hint_leader(f, p, ret);
    }
    f->bytes += fetch_result_bytes(ret);
    f->urgent |= is_urgent_error(p, ret) || ret->diverging_epoch >= 0 || ret->preferred >= 0 ||
                 start_moved(f, p, ret);
    news = ret->error || fetch_result_bytes(ret) || ret->diverging_epoch >= 0 || ret->preferred >= 0 ||
           ret->high_watermark != p->sent_high_watermark || ret->log_start != p->sent_log_start;
    if (!news && p->offset >= ret->readable) /* nothing unread was left out for its size */
        fetch_partition_clean(p);
    return news || f->full;
}

static void release(struct fetch *f)
{
    for (unsigned i = 0; i < f->results_n; i++)
        if (f->results[i].span.n)
            log_span_done(&f->results[i].span);
    f->results_n = f->reads = 0;
    f->bytes = 0;
    f->urgent = f->awaits_remote = false;
}

/* An incremental fetch costs memory by what has changed, not by the size of its session. */
static void grow_results(struct fetch *f)
{
    unsigned room = f->full ? (unsigned)f->session->n : 2 * f->results_room + 4;
    struct fetch_result *results = arena_array(f->r->arena, room, sizeof(*results));
    struct fetch_partition **sources = arena_array(f->r->arena, room, sizeof(*sources));

    if (f->results_n) {
        memcpy(results, f->results, f->results_n * sizeof(*results));
        memcpy(sources, f->sources, f->results_n * sizeof(*sources));
    }
    f->results = results;
    f->sources = sources;
    f->results_room = room;
}

/* In the order of the request, or of who waits longest. */
static void collect(struct fetch *f)
{
    struct list *from = f->full ? &f->session->all : &f->session->dirty;

    list_each(node, from) {
        struct fetch_partition *p = f->full ? list_item(node, struct fetch_partition, node)
                                            : list_item(node, struct fetch_partition, dirty);

        if (f->results_n == f->results_room)
            grow_results(f);
        if (evaluate(f, p, &f->results[f->results_n]))
            f->sources[f->results_n++] = p;
    }
    f->urgent |= has_read_enough(f) && f->bytes;
}

/* Records of one partition go out. */
static void note_sent(struct fetch *f, struct partition *p, size_t n)
{
    if (is_follower(f)) {
        throttling_sent(f->b, p, (int64_t)n);
        f->b->traffic.count[TRAFFIC_REPLICATION_OUT] += n;
    } else {
        traffic_add(&p->topic->traffic, &f->b->traffic, TRAFFIC_BYTES_OUT, n);
    }
}

/* What is answered now needs no repetition; who got records goes to the end of the line
 * and stays dirty until the client has moved on; after an error all is said again. */
static void settle(struct fetch *f)
{
    for (unsigned i = 0; i < f->results_n; i++) {
        struct fetch_partition *p = f->sources[i];
        const struct fetch_result *r = &f->results[i];

        if (fetch_result_bytes(r))
            note_sent(f, p->partition, fetch_result_bytes(r));
        p->sent_high_watermark = r->error ? -1 : r->high_watermark;
        p->sent_log_start = r->error ? -1 : r->log_start;
        if (r->error || fetch_result_bytes(r) || r->diverging_epoch >= 0) {
            fetch_partition_clean(p);
            fetch_partition_mark(p);
        } else if (p->offset >= r->readable) {
            fetch_partition_clean(p);
        }
    }
}

static unsigned hinted_nodes(struct fetch *f, struct fetch_node *nodes)
{
    unsigned n = 0;

    for (unsigned i = 0; i < f->results_n && n < NODES_MAX; i++) {
        int32_t id = f->results[i].leader_id;
        const struct broker_registration *reg = id < 0 ? NULL : image_broker(f->b->image, id);
        const struct endpoint *e = broker_endpoint(reg, f->r->listener_name);
        bool known = !e;

        for (unsigned k = 0; k < n; k++)
            known |= nodes[k].id == id;
        if (!known)
            nodes[n++] = (struct fetch_node){ id, broker_choose_host(f->b, f->r, e), reg->rack, e->port };
    }
    return n;
}

static void end_fetch(struct fetch *f)
{
    loop_timer_clear(f->b->loop, &f->timer);
    loop_undefer(f->b->loop, &f->woken);
    preload_forget(&f->absent);
    list_remove(&f->unknown.node);
    f->session->waiter = NULL;
    if (f->one_request)
        fetch_session_free(&f->b->sessions, f->session);
}

/* What a consumer gets counts for its quota; over it, it is not heard for a while. */
static void throttle(struct fetch *f, struct buf *body)
{
    size_t bytes = body->n;

    for (unsigned i = 0; i < f->results_n; i++)
        bytes += fetch_result_bytes(&f->results[i]);
    if (!is_follower(f))
        be32_put(body->p, (uint32_t)broker_quotas_record(f->b, QUOTA_FETCH, f->r, f->r->client_id,
                                                         (int64_t)bytes));
}

static void answer(struct fetch *f)
{
    struct fetch_node nodes[NODES_MAX];
    struct fetch_reply reply = {
        .version = f->r->api_version, .session_id = f->session->id, .results = f->results,
        .results_n = f->results_n, .nodes = nodes, .nodes_n = hinted_nodes(f, nodes),
    };
    struct log_span *spans = arena_array(f->r->arena, f->reads, sizeof(*spans));
    struct slice *remote = arena_array(f->r->arena, f->reads, sizeof(*remote));
    size_t *at = arena_array(f->r->arena, f->reads, sizeof(*at));
    struct buf body = { 0 };
    unsigned n = 0;

    for (unsigned i = 0; i < f->results_n; i++) {
        if (fetch_result_bytes(&f->results[i])) {
            INVARIANT(n < f->reads);
            remote[n] = f->results[i].remote;
            spans[n++] = f->results[i].span;
        }
        if (f->results[i].error)
            request_count_error(f->r, f->results[i].error);
    }
    fetch_reply_encode(&reply, &body, at);
    throttle(f, &body);
    settle(f);
    end_fetch(f);
    request_reply_mixed(f->r, &body, spans, remote, at, n);
}

/* An answer without records would say that there are none. */
static bool is_loading(const struct fetch *f)
{
    bool awaits_remote = f->awaits_remote && loop_now_ms(f->b->loop) < f->due_ms;

    return (f->absent.job || !list_empty(&f->unknown.node) || awaits_remote) && !f->bytes && !f->urgent;
}

/* Something has changed: an answer, or back to sleep. */
static void look(struct fetch *f)
{
    bool due = loop_now_ms(f->b->loop) >= f->due_ms;

    request_begin_work(f->r);
    collect(f);
    if (!is_loading(f) && (due || f->urgent || f->bytes >= (size_t)f->min_bytes)) {
        answer(f);
        return;
    }
    f->rest_ms = loop_now_ms(f->b->loop) + f->results_n / REST_RESULTS + f->reads / REST_READS;
    if (f->reads >= TIMED_READS)
        f->rest_ms += REST_FACTOR * (clock_mono_ms() - loop_now_ms(f->b->loop));
    request_set_local_wait(f->r, is_loading(f));
    release(f);
    request_end_work(f->r);
    if (loop_now_ms(f->b->loop) < f->due_ms)
        loop_timer_set(f->b->loop, &f->timer, f->due_ms);
}

static void timed_out(struct loop_timer *t)
{
    look(container_of(t, struct fetch, timer));
}

/* Something the fetch waits for has grown. */
static void look_again(struct loop_task *t)
{
    look(container_of(t, struct fetch, woken));
}

static void loaded(struct preload_wait *w)
{
    look(container_of(w, struct fetch, absent));
}

static void known(struct producers_wait *w)
{
    struct fetch *f = container_of(w, struct fetch, unknown);

    loop_defer(f->b->loop, &f->woken);
}

static void wake(struct fetch_session *s)
{
    struct fetch *f = s->waiter;
    int64_t at_ms = f->rest_ms < f->due_ms ? f->rest_ms : f->due_ms;

    if (at_ms > loop_now_ms(f->b->loop))
        loop_timer_set(f->b->loop, &f->timer, at_ms);
    else
        loop_defer(f->b->loop, &f->woken);
}

static void peer_gone(struct request *r)
{
    end_fetch(r->parked);
}

/* A follower's next request is let in meanwhile and ends the wait: it names partitions that
 * the follower has begun to follow. All that the answer needs is in the session. */
static void wait_for_more(struct fetch *f)
{
    request_set_local_wait(f->r, is_loading(f));
    release(f);
    f->r->parked = f;
    f->r->cancelled = peer_gone;
    f->session->waiter = f;
    f->session->wake = wake;
    if (f->due_ms > loop_now_ms(f->b->loop))
        loop_timer_set(f->b->loop, &f->timer, f->due_ms);
    if (is_follower(f) && f->session->id)
        request_let_next(f->r);
}

/* Another connection of the same client still waits on the session: it gets an answer. */
static void end_older_wait(struct fetch_session *s)
{
    if (s && s->waiter) {
        collect(s->waiter);
        answer(s->waiter);
    }
}

static bool known_session(struct broker *b, struct request *r, const struct kf_fetch_request *q,
                          struct fetch_session **ret)
{
    struct fetch_session *s = fetch_session_find(&b->sessions, q->session_id);
    int16_t error = KF_ERR_NONE;

    if (!s)
        error = KF_ERR_FETCH_SESSION_ID_NOT_FOUND;
    else if (s->epoch != q->session_epoch)
        error = KF_ERR_INVALID_FETCH_SESSION_EPOCH;
    else if (s->by_topic_id != (r->api_version >= IDS_SINCE))
        error = KF_ERR_FETCH_SESSION_TOPIC_ID_ERROR;
    if (error) {
        request_reply_error(r, error, NULL);
        return false;
    }
    end_older_wait(s);
    s->epoch = s->epoch == INT32_MAX ? 1 : s->epoch + 1;
    fetch_session_used(&b->sessions, s, loop_now_ms(b->loop));
    *ret = s;
    return true;
}

static void close_session(struct broker *b, int32_t id)
{
    struct fetch_session *s = id ? fetch_session_find(&b->sessions, id) : NULL;

    end_older_wait(s);
    if (s)
        fetch_session_free(&b->sessions, s);
}

/* The session a request belongs to, with what it changes applied; false: answered. */
static bool enter_session(struct fetch *f, const struct kf_fetch_request *q, int32_t replica)
{
    struct broker *b = f->b;
    bool sessions = f->r->api_version >= SESSION_SINCE;
    bool fits = fetch_request_fits_session(q), keep = fits && sessions && q->session_epoch == EPOCH_NEW;

    f->full = !sessions || q->session_epoch == EPOCH_NONE || q->session_epoch == EPOCH_NEW;
    if (!f->full) {
        if (!known_session(b, f->r, q, &f->session))
            return false;
        if (fits) {
            fetch_request_forget(f->session, q);
            fetch_request_apply(f->session, q, true);
        }
        if (fits && fetch_session_charge(&b->sessions, f->session, loop_now_ms(b->loop)))
            return true;
        fetch_session_free(&b->sessions, f->session);
        request_reply_error(f->r, KF_ERR_FETCH_SESSION_ID_NOT_FOUND, NULL);
        return false;
    }
    close_session(b, sessions ? q->session_id : 0);
    f->session = fetch_session_new(f->r->api_version >= IDS_SINCE, replica);
    fetch_request_apply(f->session, q, keep);
    f->one_request = !keep || !fetch_session_keep(&b->sessions, f->session, loop_now_ms(b->loop));
    return true;
}

/* An answer costs no more than a window holds, or its client would wait for longer than that. */
static void limit_by_quota(struct fetch *f)
{
    int64_t most = client_quotas_any(&f->b->quotas)
                       ? client_quotas_most(&f->b->quotas, QUOTA_FETCH,
                                            quota_user_name(f->r->principal_type, f->r->principal_name),
                                            f->r->client_id)
                       : INT64_MAX;

    if (most < f->max_bytes)
        f->max_bytes = (int32_t)most;
}

void api_fetch(struct broker *b, struct request *r)
{
    struct kf_fetch_request *q = REQUEST_DECODE(r, kf_fetch_request);
    int32_t replica;
    struct fetch *f;

    if (!q || !partition_limit_admits(r, fetch_request_partitions(q)))
        return;
    request_allow_reconnect(r);
    f = arena_new(r->arena, struct fetch);
    f->b = b;
    f->r = r;
    f->who = allow_asker(b, r);
    f->timer.fire = timed_out;
    f->woken.run = look_again;
    f->absent.ready = loaded;
    f->unknown.known = known;
    list_init(&f->unknown.node);
    f->absent.least = PRELOAD_BYTES_MAX;
    f->rack = q->rack_id;
    f->committed = q->isolation_level == READ_COMMITTED;
    f->min_bytes = q->min_bytes < 0 ? 0 : q->min_bytes;
    f->begun_ms = loop_now_ms(b->loop);
    f->due_ms = f->begun_ms + q->max_wait_ms;
    f->max_bytes = q->max_bytes < b->fetch_bytes_max ? q->max_bytes : b->fetch_bytes_max;
    replica = r->api_version >= STATE_SINCE ? q->replica_state.replica_id : q->replica_id;
    f->replica_epoch = r->api_version >= STATE_SINCE ? q->replica_state.replica_epoch : -1;
    if (f->max_bytes < 0)
        f->max_bytes = 0;
    r->fetch_kind = replica < 0 ? REQUEST_FETCH_CONSUMER : REQUEST_FETCH_FOLLOWER;
    if (replica < 0)
        limit_by_quota(f);
    if (!enter_session(f, q, replica < 0 ? -1 : replica))
        return;
    if (f->session->n > READS_MAX && request_should_yield(r)) { /* building the session took this turn */
        if (f->full) /* touching its pages is a fifth of the next turn's work */
            grow_results(f);
        wait_for_more(f);
        f->rest_ms = clock_mono_ms() + PAUSE_MS;
        loop_timer_set(b->loop, &f->timer, f->rest_ms);
        return;
    }
    collect(f);
    /* A new session is answered at once when it has nothing to wait for. */
    if (!is_loading(f) && (f->urgent || q->max_wait_ms <= 0 || !f->session->n || f->min_bytes <= 0 ||
                           f->bytes >= (size_t)f->min_bytes))
        answer(f);
    else
        wait_for_more(f);
}
