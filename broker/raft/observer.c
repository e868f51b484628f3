#include "broker/raft/observer_internal.h"

#include "api/kafka/errors.h"
#include "api/kafka/metadata_topic.h"
#include "api/kafka/msg/fetch.h"
#include "api/kafka/msg/fetch_snapshot.h"
#include "common/backoff.h"
#include "common/mem.h"

enum { FETCH_IDS_SINCE = 13, FETCH_REPLICA_STATE_SINCE = 15, TIMEOUT_DEFAULT_MS = 2000 };
static const int64_t snapshot_bytes_default = 20971520;

static void ask(struct observer *o);

static struct observer *of(void *ctx)
{
    return ctx;
}

/* Once more after a while; longer each time that all servers have been asked until something works:
 * an election takes a few milliseconds, and who finds its leader late serves late. */
static void back_off(struct observer *o)
{
    kf_link_close(&o->link);
    kf_link_wake_in(&o->link, o->backoff_ms);
    if (++o->failures % o->o.servers_n == 0)
        o->backoff_ms = backoff_next_ms(o->backoff_ms, OBSERVER_BACKOFF_MIN_MS, OBSERVER_BACKOFF_MAX_MS);
}

static void record_failure(struct observer *o, const char *reason)
{
    (void)why(&o->failure, ERR_IO, "controller %s:%u: %s", o->peer_host, o->link.port, reason);
}

static void works(struct observer *o)
{
    o->backoff_ms = OBSERVER_BACKOFF_MIN_MS;
    o->failures = 0;
}

static void tell_leader(struct observer *o)
{
    bool known = o->leader >= 0 && o->leader_host;

    o->o.callbacks.leader(o->o.ctx, known ? o->leader : -1, o->epoch, known ? o->leader_host : NULL,
                          o->leader_port);
}

/* Epochs never go back. `host` NULL: the endpoint is not known. */
static void adopt(struct observer *o, int32_t leader, int32_t epoch, const char *host,
                  size_t host_n, uint16_t port)
{
    OWNED_MEM char *had = o->leader_host;

    if (epoch < o->epoch || (epoch == o->epoch && leader < 0 && o->leader >= 0)) {
        had = NULL;
        return;
    }
    if (epoch == o->epoch && leader == o->leader &&
        (!host || (had && strlen(had) == host_n && memcmp(had, host, host_n) == 0 &&
                   port == o->leader_port))) {
        had = NULL;
        return;
    }
    if (epoch != o->epoch || leader != o->leader)
        o->silent_until_ms = 0;
    o->epoch = epoch;
    o->leader = leader;
    o->leader_host = host && leader >= 0 ? mem_strndup(host, host_n) : NULL;
    o->leader_port = port;
    tell_leader(o);
}

static bool is_leader(const struct observer *o, const char *host, uint16_t port)
{
    return o->leader_host && o->leader >= 0 && port == o->leader_port && strcmp(host, o->leader_host) == 0;
}

static bool leader_is_silent(const struct observer *o)
{
    return loop_now_ms(o->o.loop) < o->silent_until_ms;
}

static void up(void *ctx)
{
    ask(of(ctx));
}

/* The others notice the same silence at about the same time, and elect another one: until they have, they
 * would send this node back to where nobody answers. */
static void down(void *ctx)
{
    struct observer *o = of(ctx);

    record_failure(o, o->link.reason.text);
    if (o->link.error == ERR_TIMEOUT && is_leader(o, o->peer_host, o->link.port))
        o->silent_until_ms = loop_now_ms(o->o.loop) + OBSERVER_SILENT_MS;
    back_off(o);
}

static bool choose_peer(void *ctx)
{
    struct observer *o = of(ctx);
    struct observer_server s = { o->leader_host, o->leader_port };

    if (o->dead)
        return false;
    if (!o->leader_host || o->leader < 0 || o->failures) {
        s = o->servers[o->next_server++ % o->o.servers_n];
        if (leader_is_silent(o) && is_leader(o, s.host, s.port))
            s = o->servers[o->next_server++ % o->o.servers_n];
    }
    mem_free(o->peer_host);
    o->link.host = o->peer_host = mem_strdup(s.host);
    o->link.port = s.port;
    return true;
}

/* The leader named in an answer, with its endpoint when the version has one. */
static void learn(struct observer *o, int32_t leader, int32_t epoch,
                  const struct kf_fetch_response *m)
{
    for (int32_t n = 0; n < m->node_endpoints_n; n++) {
        if (m->node_endpoints[n].node_id == leader) {
            adopt(o, leader, epoch, m->node_endpoints[n].host.p, m->node_endpoints[n].host.n,
                  (uint16_t)m->node_endpoints[n].port);
            return;
        }
    }
    adopt(o, leader, epoch, NULL, 0, 0);
}

/* Not from this peer: to the leader when its endpoint is known and we are not there yet. */
static void go_to_leader(struct observer *o)
{
    if (!o->leader_host || is_leader(o, o->peer_host, o->link.port) || leader_is_silent(o)) {
        back_off(o);
        return;
    }
    kf_link_close(&o->link);
    works(o);
    kf_link_wake(&o->link);
}

static void on_partition(struct observer *o, const struct kf_fetch_response *m,
                         const struct kf_fetch_response_partition_data *p)
{
    int64_t before = o->applied, end = observer_end(o);

    learn(o, p->current_leader.leader_id, p->current_leader.leader_epoch, m);
    if (p->error_code) {
        record_failure(o, o->leader < 0 ? "the quorum has no leader" : kf_error_name(p->error_code));
        if (p->error_code == KF_ERR_FENCED_LEADER_EPOCH && o->leader_host &&
            o->link.port == o->leader_port && strcmp(o->peer_host, o->leader_host) == 0)
            ask(o); /* the epoch is right now */
        else
            go_to_leader(o);
        return;
    }
    if (!o->leader_host && o->leader >= 0)
        adopt(o, o->leader, o->epoch, o->peer_host, strlen(o->peer_host), o->link.port);
    works(o);
    o->failure.text[0] = '\0';
    if (p->diverging_epoch.end_offset >= 0) {
        observer_truncate(o, p->diverging_epoch.epoch, p->diverging_epoch.end_offset);
    } else if (p->snapshot_id.end_offset >= 0) {
        o->fetching = (struct snapshot_id){ p->snapshot_id.end_offset, p->snapshot_id.epoch };
        buf_clear(&o->snapshot);
    } else {
        observer_store(o, p->records, p->high_watermark);
        if (p->high_watermark >= 0 && o->applied >= p->high_watermark)
            o->current_ms = o->asked_ms;
    }
    if (o->dead)
        return;
    /* Records without progress (bad bytes, or not committed yet and not stored): not in a hurry. */
    if (p->records.n && o->applied == before && observer_end(o) == end)
        kf_link_wake_in(&o->link, OBSERVER_BACKOFF_MIN_MS);
    else
        ask(o);
}

static void on_fetch(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct observer *o = of(ctx);
    const struct kf_fetch_response *m = msg;

    (void)version;
    if (e == ERR_OK && m->error_code)
        record_failure(o, kf_error_name(m->error_code));
    if (e == ERR_OK && m->error_code == 0 && m->responses_n == 1 &&
        m->responses[0].partitions_n == 1)
        on_partition(o, m, &m->responses[0].partitions[0]);
    else if (e == ERR_OK) /* otherwise `down` follows */
        back_off(o);
}

static void on_snapshot_part(struct observer *o,
                             const struct kf_fetch_snapshot_response_partition_snapshot *p)
{
    if (p->error_code || p->position != (int64_t)o->snapshot.n ||
        p->size > OBSERVER_SNAPSHOT_BYTES_MAX ||
        p->size - p->position < (int64_t)p->unaligned_records.n) {
        o->fetching.end_offset = -1; /* begin again with a Fetch */
        buf_clear(&o->snapshot);
        kf_link_wake_in(&o->link, o->backoff_ms);
        return;
    }
    buf_put(&o->snapshot, p->unaligned_records.p, p->unaligned_records.n);
    if ((int64_t)o->snapshot.n == p->size)
        observer_snapshot_done(o);
    if (!o->dead)
        ask(o);
}

static void on_snapshot(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct observer *o = of(ctx);
    const struct kf_fetch_snapshot_response *m = msg;

    (void)version;
    if (e == ERR_OK && m->error_code == 0 && m->topics_n == 1 && m->topics[0].partitions_n == 1)
        on_snapshot_part(o, &m->topics[0].partitions[0]);
    else if (e == ERR_OK)
        back_off(o);
}

static void ask_fetch(struct observer *o)
{
    int16_t version = kf_channel_version(o->link.channel, KF_API_FETCH, -1);
    struct kf_fetch_request_fetch_partition p;
    struct kf_fetch_request_fetch_topic t;
    struct kf_fetch_request r;

    kf_init(&kf_fetch_request_schema, &r);
    memset(&t, 0, sizeof(t));
    memset(&p, 0, sizeof(p));
    p.current_leader_epoch = o->epoch;
    p.fetch_offset = observer_end(o);
    p.last_fetched_epoch = observer_last_epoch(o);
    p.log_start_offset = -1;
    p.partition_max_bytes = OBSERVER_FETCH_BYTES;
    p.replica_directory_id = o->o.directory_id;
    p.high_watermark = o->high_watermark;
    if (version < FETCH_IDS_SINCE)
        t.topic = str_of(METADATA_TOPIC);
    t.topic_id = uuid_metadata_topic;
    t.partitions = &p, t.partitions_n = 1;
    r.cluster_id = str_of(o->cluster_id);
    /* Without a log of its own it is a reader beside the voter of the same id, not a replica. */
    if (version < FETCH_REPLICA_STATE_SINCE)
        r.replica_id = o->log ? o->o.node_id : -1;
    else
        r.replica_state.replica_id = o->log ? o->o.node_id : -1;
    r.max_wait_ms = OBSERVER_MAX_WAIT_MS;
    r.max_bytes = OBSERVER_FETCH_BYTES;
    r.topics = &t, r.topics_n = 1;
    o->asked_ms = loop_now_ms(o->o.loop);
    kf_link_call(&o->link, KF_API_FETCH, &r, OBSERVER_MAX_WAIT_MS + o->o.fetch_timeout_ms, on_fetch);
}

static void ask_snapshot(struct observer *o)
{
    struct kf_fetch_snapshot_request_partition_snapshot p = {
        .current_leader_epoch = o->epoch,
        .snapshot_id = { o->fetching.end_offset, o->fetching.epoch },
        .position = (int64_t)o->snapshot.n,
        .replica_directory_id = o->o.directory_id,
    };
    struct kf_fetch_snapshot_request_topic_snapshot t = {
        .name = STR_LIT(METADATA_TOPIC),
        .partitions = &p,
        .partitions_n = 1,
    };
    struct kf_fetch_snapshot_request r = {
        .cluster_id = str_of(o->cluster_id),
        .replica_id = o->o.node_id,
        .max_bytes = OBSERVER_FETCH_BYTES,
        .topics = &t,
        .topics_n = 1,
    };

    kf_link_call(&o->link, KF_API_FETCH_SNAPSHOT, &r, OBSERVER_MAX_WAIT_MS + o->o.fetch_timeout_ms,
                 on_snapshot);
}

static void ask(struct observer *o)
{
    if (o->skips && loop_now_ms(o->o.loop) >= o->store_again_ms)
        o->skips = false;
    if (o->fetching.end_offset >= 0)
        ask_snapshot(o);
    else
        ask_fetch(o);
}

static err_t check(const struct observer_options *o, struct why *reterr)
{
    if (!o->servers_n)
        return why(reterr, ERR_INVALID,
                   "no controller is configured: "
                   "set controller.quorum.bootstrap.servers or controller.quorum.voters");
    return ERR_OK;
}

static err_t open_log(struct observer *o, struct why *reterr)
{
    err_t e = metadata_log_open(o->o.fs, o->o.metadata_log_dir, 0, &o->log, reterr);

    if (!e)
        e = metadata_log_check_snapshots(o->log, reterr);
    if (e)
        o->log = metadata_log_close(o->log);
    return e;
}

static err_t open_or_begin_anew(struct observer *o, struct why *reterr)
{
    OWNED_MEM char *path = NULL;
    struct why damage = { "" };
    err_t e = open_log(o, &damage);

    if (e && e != ERR_CORRUPT)
        return why(reterr, e, "%s", damage.text);
    if (!e)
        return ERR_OK;
    e = metadata_log_set_aside(o->o.fs, o->o.metadata_log_dir, &path);
    if (e)
        return why(reterr, e, "%s; the damaged metadata log also could not be renamed: %s", damage.text,
                   err_text(e));
    if (o->o.callbacks.damaged)
        o->o.callbacks.damaged(o->o.ctx, damage.text, path);
    return open_log(o, reterr);
}

static err_t start_flusher(struct observer *o, struct why *reterr)
{
    err_t e = flusher_new(o->o.loop, NULL, NULL, &o->flusher);

    if (e)
        return why(reterr, e,
                   "cannot open the metadata log: out of file descriptors; raise the limit on open files "
                   "(ulimit -n)");
    flusher_set_age(o->flusher, INT64_MAX); /* what is lost of it is fetched anew */
    log_set_flusher(o->log->log, o->flusher);
    o->preload = preload_new(o->o.loop);
    return ERR_OK;
}

err_t observer_new(const struct observer_options *options, struct observer **ret,
                   struct why *reterr)
{
    struct observer *o;
    err_t e = check(options, reterr);

    if (e)
        return e;
    o = mem_new(struct observer);
    o->o = *options;
    o->cluster_id = mem_strdup(options->cluster_id);
    o->servers = mem_zero(options->servers_n * sizeof(*o->servers));
    for (unsigned n = 0; n < options->servers_n; n++)
        o->servers[n] = (struct observer_server){ mem_strdup(options->servers[n].host),
                                                  options->servers[n].port };
    o->o.fetch_timeout_ms =
        options->fetch_timeout_ms ? options->fetch_timeout_ms : TIMEOUT_DEFAULT_MS;
    o->o.snapshot_bytes =
        options->snapshot_bytes ? options->snapshot_bytes : snapshot_bytes_default;
    o->leader = -1;
    o->high_watermark = -1;
    o->current_ms = INT64_MIN;
    o->fetching.end_offset = -1;
    o->unstored = -1;
    o->backoff_ms = OBSERVER_BACKOFF_MIN_MS;
    o->link = (struct kf_link){ .loop = o->o.loop, .security = o->o.security, .client_id = "klamm-observer",
                                .connect_timeout_ms = o->o.fetch_timeout_ms, .choose_address = choose_peer,
                                .ready = up, .failed = down, .ctx = o };
    o->last_snapshot_ms = loop_now_ms(options->loop);
    if (options->metadata_log_dir)
        e = open_or_begin_anew(o, reterr);
    if (!e && o->log)
        e = start_flusher(o, reterr);
    if (e) {
        observer_free(o);
        return e;
    }
    o->epoch = observer_last_epoch(o);
    kf_link_wake_in(&o->link, 0);
    *ret = o;
    return ERR_OK;
}

struct observer *observer_free(struct observer *o)
{
    if (!o)
        return NULL;
    kf_link_close(&o->link);
    o->dead = true;
    preload_forget(&o->evicted);
    preload_free(o->preload);
    flusher_free(o->flusher);
    metadata_log_close(o->log);
    voters_done(&o->voters);
    for (unsigned n = 0; n < o->o.servers_n; n++)
        mem_free((void *)(uintptr_t)o->servers[n].host);
    mem_free(o->servers);
    mem_free(o->cluster_id);
    mem_free(o->peer_host);
    mem_free(o->leader_host);
    buf_done(&o->snapshot);
    mem_free(o);
    return NULL;
}

int64_t observer_current_ms(const struct observer *o)
{
    return o->current_ms;
}

const char *observer_get_failure(const struct observer *o)
{
    return o->failure.text;
}

int16_t observer_kraft_version(const struct observer *o)
{
    return o->kraft_version;
}
