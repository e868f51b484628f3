#include "api/kafka/routes.h"
#include "broker/backup/backup.h"
#include "broker/backup/recovery.h"
#include "broker/node.h"
#include "broker/node_access.h"
#include "broker/node_beats.h"
#include "broker/node_sasl.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "broker/config/config_revocation.h"
#include "broker/config/config_tls.h"
#include "broker/controller/controller_shell.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/roles.h"
#include "broker/coordinator/share_coordinator.h"
#include "broker/coordinator/txn_coordinator.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/share/share_sessions.h"
#include "broker/lag/lag.h"
#include "broker/log/files/preload.h"
#include "broker/net/conn_limits.h"
#include "broker/net/request_counters.h"
#include "broker/replica/batch_notes.h"
#include "broker/security/authorizer.h"
#include "broker/server/append_queue.h"
#include "broker/server/batch_checks.h"
#include "broker/server/broker.h"
#include "broker/runtime/broker_life.h"
#include "broker/storage/cleaned.h"
#include "broker/storage/cleaning.h"
#include "broker/runtime/client_quotas.h"
#include "broker/server/controller_link.h"
#include "broker/storage/directories.h"
#include "broker/fetcher/fetcher.h"
#include "broker/runtime/flushed.h"
#include "broker/server/flushing.h"
#include "broker/server/housekeeping.h"
#include "broker/server/leadership.h"
#include "broker/server/leading.h"
#include "broker/runtime/monitor_page.h"
#include "broker/storage/moving.h"
#include "broker/runtime/networks.h"
#include "broker/runtime/node_tls.h"
#include "broker/runtime/offline.h"
#include "broker/runtime/opening.h"
#include "broker/server/producer_ids.h"
#include "broker/server/producers.h"
#include "broker/runtime/publish.h"
#include "broker/runtime/replica_status.h"
#include "broker/storage/scrubbing.h"
#include "broker/runtime/shut_listeners.h"
#include "broker/runtime/silent_brokers.h"
#include "broker/server/throttling.h"
#include "broker/tiering/tiering.h"
#include "broker/server/writeback.h"
#include "common/clock.h"
#include "common/limits.h"
#include "common/log.h"
#include "common/rng.h"
#include "common/tls/tls.h"

enum {
    FAILURE_LOOK_MS = 2000,
};

/* The process: a broker, a controller, or both. */
struct node {
    struct broker b;
    struct controller *controller;
    struct authorizer *controller_authorizer; /* the broker has one of its own */
    struct node_beats *beats;
    struct node_access *access;
    struct loop_watch signals;
    struct loop_timer failure;
    struct loop_timer stop_timer;
    int64_t stop_wait_ms; /* 0: not set */
};

static void stop(struct node *n)
{
    if (n->stop_wait_ms)
        loop_timer_in(n->b.loop, &n->stop_timer, n->stop_wait_ms);
    if (n->b.config->broker)
        life_stop(&n->b);
    else
        loop_stop(n->b.loop);
}

/* Acts as a second signal, which container engines do not send before they kill the process. */
static void end_stop_wait(struct loop_timer *t)
{
    struct node *n = container_of(t, struct node, stop_timer);

    if (n->b.life.state != LIFE_STOPPING)
        return;
    log_event(LOG_WARN, "controlled_shutdown_timed_out", "reason=\"%s\"",
              "no controller confirmed the shutdown within KLAMM_STOP_WAIT_SECONDS");
    life_stop(&n->b);
}

static err_t read_stop_wait(struct node *n, struct why *reterr)
{
    const char *text = getenv("KLAMM_STOP_WAIT_SECONDS");
    char *end;
    long seconds;

    if (!text || !*text)
        return ERR_OK;
    seconds = strtol(text, &end, 10);
    if (end[strspn(end, " \r")] || seconds < 1 || seconds > LIFE_STOP_MS_MAX / 1000)
        return why(reterr, ERR_INVALID, "KLAMM_STOP_WAIT_SECONDS must be a number from 1 to %d",
                   LIFE_STOP_MS_MAX / 1000);
    n->stop_wait_ms = seconds * 1000;
    n->stop_timer.fire = end_stop_wait;
    return ERR_OK;
}

static void on_signal(struct loop_watch *w, uint32_t events)
{
    struct node *n = container_of(w, struct node, signals);
    struct signalfd_siginfo info;

    (void)events;
    if (read(w->fd, &info, sizeof(info)) != (ssize_t)sizeof(info))
        return;
    if (info.ssi_signo != SIGUSR1) {
        stop(n);
    } else if (n->b.scrubbing && n->b.published) {
        tiering_verify(&n->b);
        scrubbing_verify(n->b.scrubbing);
    }
}

/* Blocked before any thread starts, so that all inherit it. */
static err_t catch_signals(struct node *n, struct why *reterr)
{
    sigset_t set;

    if (read_stop_wait(n, reterr))
        return ERR_INVALID;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGUSR1);
    sigaddset(&set, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    sigdelset(&set, SIGPIPE);
    n->signals = (struct loop_watch){ .fd = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC),
                                      .events = EPOLLIN, .ready = on_signal };
    if (n->signals.fd < 0)
        return why(reterr, ERR_IO, "cannot set up signal handling: signalfd failed");
    return loop_watch(n->b.loop, &n->signals);
}

static const struct uuid *metadata_directory_id(const struct broker *b)
{
    for (unsigned i = 0; i < b->dirs_n; i++)
        if (strcmp(b->config->log_dirs[i], b->config->metadata_log_dir) == 0)
            return &b->dirs[i].meta.directory_id;
    return &b->dirs[0].meta.directory_id;
}

static void read_routes(const struct config *c)
{
    if (config_get(c, "klamm.routes.file"))
        routes_add(config_get(c, "klamm.routes.file"));
}

/* For a thread of this node; NULL when none is configured. */
static err_t start_authorizer(const struct config *c, struct authorizer **ret, struct why *reterr)
{
    err_t e;

    if (!*config_text(c, "authorizer.class.name"))
        return ERR_OK;
    e = authorizer_new(config_get(c, "super.users"), config_get(c, "allow.everyone.if.no.acl.found"),
                       ret, reterr);
    return e || !config_get(c, "klamm.iam.file")
               ? e
               : authorizer_read_iam(*ret, config_get(c, "klamm.iam.file"), reterr);
}

static const char *config_for_controller(void *ctx, const char *name)
{
    return config_get(ctx, name);
}

static void exchange_certificate(void *controller, const char *listener, SSL_CTX *c)
{
    controller_set_tls(controller, listener, c);
}

static err_t check_controller_listeners(const struct config *c, struct why *reterr)
{
    const struct config_listener *first = config_listener(c, c->controller_listener);
    unsigned others = 0;

    for (unsigned i = 0; i < c->listeners_n; i++)
        others += c->listeners[i].controller && c->listeners[i].bound && &c->listeners[i] != first;
    if (c->controller && others >= CONTROLLER_LISTENERS_MAX)
        return why(reterr, ERR_UNSUPPORTED, "controller.listener.names has more than %d listeners",
                   CONTROLLER_LISTENERS_MAX);
    return ERR_OK;
}

/* Those of the controller's listeners that are not its first. */
static err_t other_listeners(const struct node *n, const struct config_listener *first,
                             struct controller_listener *ret, unsigned *ret_n, struct why *reterr)
{
    const struct config *c = n->b.config;

    for (unsigned i = 0; i < c->listeners_n; i++) {
        const struct config_listener *l = &c->listeners[i];
        struct controller_listener *o = &ret[*ret_n];
        err_t e;

        if (!l->controller || !l->bound || l == first)
            continue;
        *o = (struct controller_listener){ l->name, l->host, l->port, l->advertised_host,
                                           l->advertised_port, NULL,
                                           node_tls_principals(&n->b, l) };
        e = node_tls_listener(&n->b, l, &o->tls, reterr);
        if (e)
            return e;
        (*ret_n)++;
    }
    return ERR_OK;
}

static err_t start_controller(struct node *n, struct why *reterr)
{
    const struct config *c = n->b.config;
    const struct config_listener *l = config_listener(c, c->controller_listener);
    struct controller_voter *voters = mem_zero((c->voters_n + 1) * sizeof(*voters));
    struct controller_voter *bootstrap = mem_zero((c->bootstrap_n + 1) * sizeof(*bootstrap));
    struct controller_listener others[CONTROLLER_LISTENERS_MAX] = { 0 };
    struct controller_options o = {
        .fs = fs_posix(), .node_id = c->node_id, .cluster_id = n->b.cluster_id,
        .metadata_log_dir = c->metadata_log_dir, .directory_id = *metadata_directory_id(&n->b),
        .listener_name = l->name, .host = l->host, .port = l->port,
        .advertised_host = l->advertised_host, .advertised_port = l->advertised_port,
        .others = others, .voters = voters, .voters_n = c->voters_n,
        .bootstrap = bootstrap, .bootstrap_n = c->bootstrap_n,
        .auto_join = config_bool(c, "controller.quorum.auto.join.enable"),
        .election_backoff_ms = config_int(c, "controller.quorum.election.backoff.max.ms"),
        .election_timeout_ms = config_int(c, "controller.quorum.election.timeout.ms"),
        .fetch_timeout_ms = config_int(c, "controller.quorum.fetch.timeout.ms"),
        .session_timeout_ms = config_int(c, "broker.session.timeout.ms"),
        .idle_interval_ms = config_int(c, "metadata.max.idle.interval.ms"),
        .snapshot_bytes = config_int(c, "metadata.log.max.record.bytes.between.snapshots"),
        .snapshot_interval_ms = config_int(c, "metadata.log.max.snapshot.interval.ms"),
        .retention_bytes = config_int(c, "metadata.max.retention.bytes"),
        .retention_ms = config_int(c, "metadata.max.retention.ms"),
        .segment_bytes = config_int(c, "metadata.log.segment.bytes"),
        .connections_max = (uint32_t)config_int(c, "max.connections"),
        .request_bytes_max = (size_t)config_int(c, "socket.request.max.bytes"),
        .monitoring_file = c->broker ? NULL : config_text(c, "klamm.monitoring.file"),
        .to_controllers = n->b.to_controllers, .principal_rules = node_tls_principals(&n->b, l),
        .to_brokers = c->broker ? n->b.to_brokers : n->b.to_controllers,
        .config = config_for_controller, .config_ctx = (void *)(uintptr_t)c, .node = c,
    };
    err_t e = start_authorizer(c, &n->controller_authorizer, reterr);

    o.authorizer = n->controller_authorizer;

    for (unsigned i = 0; i < c->voters_n; i++)
        voters[i] =
            (struct controller_voter){ c->voters[i].id, c->voters[i].host, c->voters[i].port };
    for (unsigned i = 0; i < c->bootstrap_n; i++)
        bootstrap[i] = (struct controller_voter){ -1, c->bootstrap[i].host, c->bootstrap[i].port };
    if (!o.idle_interval_ms)
        o.idle_interval_ms = -1;
    if (!o.snapshot_interval_ms)
        o.snapshot_interval_ms = -1;
    if (!e)
        e = node_tls_listener(&n->b, l, &o.tls, reterr);
    if (!e)
        e = other_listeners(n, l, others, &o.others_n, reterr);
    if (!e)
        e = controller_start(&o, &n->controller, reterr);
    tls_context_free(o.tls);
    for (unsigned i = 0; i < o.others_n; i++)
        tls_context_free(others[i].tls);
    mem_free(voters);
    mem_free(bootstrap);
    return e;
}

static void failure_look(struct loop_timer *t)
{
    struct node *n = container_of(t, struct node, failure);
    err_t e = controller_failure(n->controller);

    if (e) {
        log_event(LOG_ERROR, "controller_failed", "error=%s", err_name(e));
        n->b.exit_code = 1;
        loop_stop(n->b.loop);
        return;
    }
    loop_timer_in(n->b.loop, t, FAILURE_LOOK_MS);
}

static void renew_image(void *ctx, int64_t end_offset, int32_t epoch)
{
    struct broker *b = ctx;
    const struct topic_state *t;

    (void)end_offset;
    (void)epoch;
    /* What the snapshot does not name any more must be looked at as well. */
    for (size_t at = 0; (t = image_topic_next(b->image, &at));)
        (void)map_set(&b->changed_topics, t->name, strlen(t->name), b);
    b->kept_changed = true;
    image_free(b->image);
    b->image = image_new();
}

static err_t take_record(void *ctx, int64_t offset, struct slice record, struct why *reterr)
{
    struct broker *b = ctx;

    return image_apply(b->image, offset, record, broker_note_change, b, reterr);
}

static void metadata_advanced(void *ctx, int64_t high_watermark)
{
    struct broker *b = ctx;

    if (b->published)
        broker_publish(b);
    b->metadata_offset = high_watermark - 1;
    life_metadata(b);
}

static void leader_changed(void *ctx, int32_t leader_id, int32_t epoch, const char *host,
                           uint16_t port)
{
    struct broker *b = ctx;
    struct node *n = container_of(b, struct node, b);

    log_event(LOG_INFO, "controller_is", "leader=%d epoch=%d host=%s port=%u", leader_id, epoch,
              host ? host : "", port);
    link_leader(b->link, host, port);
    link_leader(b->forwarding, host, port);
    node_beats_leader(n->beats, host, port);
}

static err_t write_snapshot(void *ctx, err_t (*emit)(void *emit_ctx, struct slice record),
                            void *emit_ctx)
{
    struct broker *b = ctx;

    return image_snapshot(b->image, emit, emit_ctx);
}

static void metadata_failed(void *ctx, err_t e, const char *reason)
{
    struct broker *b = ctx;

    log_event(LOG_ERROR, "metadata_fault", "error=%s reason=\"%s\"", err_name(e), reason);
    b->exit_code = 1;
    loop_stop(b->loop);
}

static void metadata_damaged(void *ctx, const char *reason, const char *path)
{
    (void)ctx;
    log_event(LOG_ERROR, "metadata_log_damaged",
              "reason=\"%s\" aside=%s next=\"this node is not a quorum voter, so it fetches the metadata log "
              "again from the active controller\"",
              reason, path);
}

/* A combined node dials the controller's listener as any other would. */
static err_t start_observer(struct node *n, struct why *reterr)
{
    struct broker *b = &n->b;
    const struct config *c = b->config;
    bool from_voters = !c->bootstrap_n;
    unsigned servers_n = from_voters ? c->voters_n : c->bootstrap_n;
    struct observer_server *servers = mem_zero(servers_n * sizeof(*servers));
    struct observer_options o = {
        .loop = b->loop, .fs = fs_posix(), .cluster_id = b->cluster_id, .node_id = c->node_id,
        .metadata_log_dir = n->controller ? NULL : c->metadata_log_dir,
        .directory_id = *metadata_directory_id(b), .servers = servers, .servers_n = servers_n,
        .security = b->to_controllers,
        .fetch_timeout_ms = config_int(c, "controller.quorum.fetch.timeout.ms"),
        .snapshot_bytes = config_int(c, "metadata.log.max.record.bytes.between.snapshots"),
        .snapshot_interval_ms = config_int(c, "metadata.log.max.snapshot.interval.ms"),
        .callbacks = { .snapshot_begin = renew_image, .record = take_record,
                       .advanced = metadata_advanced, .leader = leader_changed,
                       .snapshot = write_snapshot, .failed = metadata_failed,
                       .damaged = metadata_damaged },
        .ctx = b,
    };
    err_t e;

    for (unsigned i = 0; i < servers_n; i++) {
        const struct config_voter *v = from_voters ? &c->voters[i] : &c->bootstrap[i];

        servers[i] = (struct observer_server){ v->host, v->port };
        /* Tests let the kernel pick the controller's port. */
        if (n->controller && v->id == c->node_id && !v->port)
            servers[i].port = controller_port(n->controller);
    }
    e = observer_new(&o, &b->observer, reterr);
    mem_free(servers);
    return e;
}

/* Bound now, so that a taken port is known; accepting only once the broker may serve. */
static err_t start_listeners(struct broker *b, struct why *reterr)
{
    const struct config *c = b->config;

    b->conn_limits = conn_limits_new(b->loop);
    b->listeners = mem_zero(c->listeners_n * sizeof(*b->listeners));
    b->listener_names = mem_zero(c->listeners_n * sizeof(*b->listener_names));
    for (unsigned i = 0; i < c->listeners_n; i++) {
        const struct config_listener *l = &c->listeners[i];
        struct listener_options o = {
            .loop = b->loop, .name = l->name, .host = l->host, .port = l->port,
            .privileged = strcmp(l->name, c->inter_broker_listener) == 0,
            .is_management = config_is_managed(c) && strcmp(l->name, c->inter_broker_listener) == 0 &&
                             strcmp(l->name, "PLAINTEXT") != 0, /* old clusters share it with clients */
            .request_bytes_max = (size_t)config_int(c, "socket.request.max.bytes"),
            .idle_ms_max = config_int(c, "connections.max.idle.ms"),
            .connections_max = (uint32_t)config_int(c, "max.connections"), .limits = b->conn_limits,
            .principal_rules = node_tls_principals(b, l),
            .handle = broker_handle, .ctx = b, .counters = b->counters, .paused = true,
            .streams = b->threads.streams, .inspect = batch_notes_add,
            .meter = &b->request_meter, .reviews_certificates = config_closes_revoked(c),
        };
        err_t e;

        if (l->controller || !l->bound)
            continue;
        e = node_tls_listener(b, l, &o.tls, reterr);
        if (!e)
            e = node_sasl_listener(b, l, &o, reterr);
        if (!e)
            e = listener_new(&o, &b->listeners[b->listeners_n], reterr);
        tls_context_free(o.tls);
        if (e)
            return e;
        b->listener_names[b->listeners_n] = l->name;
        log_event(LOG_INFO, "listening", "listener=%s host=%s port=%u", l->name, l->host,
                  listener_port(b->listeners[b->listeners_n]));
        b->listeners_n++;
    }
    return ERR_OK;
}

static bool selects_by_rack(const struct config *c)
{
    const char *selector = config_text(c, "replica.selector.class");

    return selector && strstr(selector, "RackAwareReplicaSelector");
}

static void render_metrics(void *broker, enum monitoring_level level, struct metrics *m)
{
    const struct broker *b = broker;

    lag_metrics(b->lag, level, m); /* first, because monitor_page may fill the page */
    monitor_page(broker, level, m);
    lag_slice_metrics(b->lag, m);
}

static void start_monitoring(struct broker *b)
{
    struct monitoring_options o = { .loop = b->loop, .file = config_text(b->config, "klamm.monitoring.file"),
                                    .render = render_metrics, .switched = monitor_switched, .ctx = b };

    b->monitoring = monitoring_new(&o);
    b->lag = b->monitoring ? lag_new(b) : NULL;
}

static void start_counters(struct broker *b)
{
    b->counters = request_counters_new(b->loop);
    b->counters->threads = (struct thread_metrics){ .streams = b->threads.streams, .io = b->threads.jobs,
                                                    .checks = batch_checks_get_jobs(b->batch_checks),
                                                    .cpus = b->threads.cpus };
}

static void read_static_properties(struct broker *b)
{
    b->fetch_bytes_max = (int32_t)config_int(b->config, "fetch.max.bytes");
    b->rack_aware = selects_by_rack(b->config);
    b->verifies_txns = config_bool(b->config, "transaction.partition.verification.enable");
}

enum { FORWARDED_AT_ONCE = 4 }; /* a controller serves a connection's requests one at a time anyway */

static err_t start_object_store(struct broker *b, struct why *reterr)
{
    err_t e = tiering_start(b, fetcher_ask_uploaded, reterr);

    b->backup = backup_new(b);
    b->recovery = recovery_new(b);
    return e;
}

static err_t start_broker(struct node *n, struct why *reterr)
{
    struct broker *b = &n->b;
    OWNED_MEM char *link_id = listener_make_sender_id(b->config->node_id, "controller");
    OWNED_MEM char *forwarding_id = listener_make_sender_id(b->config->node_id, "forwarding");
    uint64_t seed;
    err_t e;

    rng_system(&seed, sizeof(seed));
    b->incarnation = uuid_random();
    releasing_init(b);
    b->batch_checks = batch_checks_new(b->loop);
    start_counters(b);
    b->link = link_new(b->loop, link_id);
    link_secure(b->link, b->to_controllers);
    b->forwarding = link_new(b->loop, forwarding_id);
    link_secure(b->forwarding, b->to_controllers);
    link_set_window(b->forwarding, FORWARDED_AT_ONCE);
    b->leading = leading_new(b);
    b->directories = directories_new(b, offline_take);
    throttling_init(b);
    b->fetchers = fetchers_new(b);
    b->silent_brokers = silent_brokers_new(b);
    b->roles = coordinator_roles;
    b->roles_n = coordinator_roles_n;
    b->preload = preload_new(b->loop);
    b->producers_reader = producers_reader_new(b->loop, b->preload);
    b->writeback = writeback_new("/proc/vmstat");
    b->coordinator = coordinator_new(b);
    b->transactions = transactions_new(b);
    b->share_coordinator = share_coordinator_new(b);
    b->share_sessions = share_sessions_new(b);
    b->metadata_offset = -1;
    read_static_properties(b);
    fetch_sessions_init(&b->sessions,
                        (unsigned)config_int(b->config, "max.incremental.fetch.session.cache.slots"), seed);
    refusals_init(&b->refusals, seed);
    leadership_configure(b);
    producer_ids_init(b);
    broker_quotas_init(b);
    b->house = house_new(b, &broker_house_hooks);
    if (!b->house)
        return why(reterr, ERR_NOMEM, "cannot start the log maintenance thread");
    b->cleaned = cleaned_new(b);
    b->cleaning = cleaning_new(b);
    if (!b->cleaning)
        return why(reterr, ERR_NOMEM, "cannot start the compaction thread");
    b->moving = moving_new(b, flushed_wake_waiters);
    b->scrubbing = scrubbing_new(b);
    b->replica_status = replica_status_new(b);
    e = start_object_store(b, reterr);
    if (!e)
        e = start_authorizer(b->config, &b->authorizer, reterr);
    if (e)
        return e;
    e = flushing_start(b, flushed_log);
    if (e)
        return why(reterr, e, "out of file descriptors at startup; raise the open file limit (ulimit -n)");
    e = start_listeners(b, reterr);
    n->beats = node_beats_new(b);
    if (!e)
        e = start_observer(n, reterr);
    if (e)
        return e;
    start_monitoring(b);
    b->networks = networks_new(b);
    b->shut = shut_listeners_new(b);
    life_begin(b);
    return ERR_OK;
}

/* A write that ends needs most of the broker. */
static void finish_writes(struct broker *b)
{
    struct replicas_walk at = { 0 };
    struct partition *p;

    while ((p = replicas_next(&b->replicas, &at)))
        append_queue_stop(p, KF_ERR_NOT_LEADER_OR_FOLLOWER);
}

/* Requests first, then what they stand on; logs last, so that the directories are called
 * clean only when nothing can touch them any more. */
static void stop_broker(struct broker *b)
{
    bool clean = b->published;

    b->monitoring = monitoring_free(b->monitoring);
    b->lag = lag_free(b->lag);
    b->shut = shut_listeners_free(b->shut);
    b->networks = networks_free(b->networks);
    loop_timer_clear(b->loop, &b->traffic_tick);
    for (unsigned i = 0; i < b->listeners_n; i++)
        listener_free(b->listeners[i]);
    b->conn_limits = conn_limits_free(b->conn_limits);
    node_sasl_stop(b);
    mem_free(b->listeners);
    mem_free(b->listener_names);
    finish_writes(b);
    b->recovery = recovery_free(b->recovery);
    b->backup = backup_free(b->backup);
    tiering_stop(b);
    b->batch_checks = batch_checks_free(b->batch_checks);
    b->preload = preload_free(b->preload);
    b->share_sessions = share_sessions_free(b->share_sessions);
    b->observer = observer_free(b->observer);
    loop_timer_clear(b->loop, &b->life_timer);
    loop_timer_clear(b->loop, &b->slow_start_timer);
    b->moving = moving_free(b->moving, &clean);
    b->cleaning = cleaning_free(b->cleaning); /* looks at the flushers */
    flushing_stop(b);
    b->replica_status = replica_status_free(b->replica_status);
    b->house = house_free(b->house);
    if (b->sessions.lru.next)
        fetch_sessions_done(&b->sessions);
    b->opening = opening_free(b->opening);
    for (unsigned i = 0; i < b->dirs_n; i++)
        log_dir_close_ahead(b->dirs[i].dir);
    releasing_end(b);
    clean &= broker_close_logs(b);
    b->scrubbing = scrubbing_free(b->scrubbing); /* the logs call it */
    b->cleaned = cleaned_free(b->cleaned);
    b->producers_reader = producers_reader_free(b->producers_reader);
    b->fetchers = fetchers_free(b->fetchers);
    b->silent_brokers = silent_brokers_free(b->silent_brokers);
    b->coordinator = coordinator_free(b->coordinator);
    b->transactions = transactions_free(b->transactions);
    b->share_coordinator = share_coordinator_free(b->share_coordinator);
    b->leading = leading_free(b->leading);
    b->directories = directories_free(b->directories);
    b->link = link_free(b->link);
    b->forwarding = link_free(b->forwarding);
    threads_stop(&b->threads);
    replicas_done(&b->replicas);
    refusals_done(&b->refusals);
    map_done(&b->changed_topics);
    map_done(&b->wished_topics);
    map_done(&b->warned_configs);
    map_done(&b->telemetry);
    client_quotas_done(&b->quotas);
    request_counters_free(b->counters);
    authorizer_free(b->authorizer);
    b->writeback = writeback_free(b->writeback);
    image_free(b->image);
    arena_done(&b->life_arena);
    for (unsigned i = 0; i < b->dirs_n; i++) {
        err_t e = log_dir_free(b->dirs[i].dir, clean, b->life.epoch);

        if (e)
            log_event(LOG_ERROR, "directory_not_closed", "dir=%s error=%s", b->config->log_dirs[i],
                      err_name(e));
    }
    mem_free(b->dirs);
}

/* The steps of a start that precede the log directories. */
static err_t prepare_start(struct broker *b, struct why *reterr)
{
    const struct config *c = b->config;
    err_t e = node_tls_start(b, reterr);

    if (!e)
        e = node_sasl_start(b, reterr);
    return e ? e : check_controller_listeners(c, reterr);
}

err_t broker_check(const struct config *c, config_warning_fn warn, struct why *reterr)
{
    OWNED(loop) loop = NULL;
    struct broker b = { .config = c };
    err_t e = loop_new(&loop);

    if (e)
        return why(reterr, e, "cannot create an event loop: %s", err_name(e));
    b.loop = loop;
    b.image = image_new();
    e = prepare_start(&b, reterr);
    if (!e)
        e = start_authorizer(c, &b.authorizer, reterr);
    if (!e)
        e = config_tls_check_and_warn(c, warn, reterr);
    for (unsigned i = 0; i < c->listeners_n && !e; i++)
        e = node_sasl_check_listener(c, &c->listeners[i], reterr);
    authorizer_free(b.authorizer);
    node_tls_stop(&b);
    image_free(b.image);
    return e;
}

static err_t start(struct node *n, struct why *reterr)
{
    err_t e = catch_signals(n, reterr);

    read_routes(n->b.config);
    n->b.image = image_new();
    if (!e)
        e = prepare_start(&n->b, reterr);
    if (!e)
        e = directories_start(&n->b, reterr);
    if (!e && n->b.config->controller)
        e = start_controller(n, reterr);
    if (!e && n->controller) {
        node_tls_on_controller(&n->b, exchange_certificate, n->controller);
        n->failure.fire = failure_look;
        loop_timer_in(n->b.loop, &n->failure, FAILURE_LOOK_MS);
    }
    if (!e && n->b.config->broker)
        e = threads_start(&n->b.threads, n->b.loop, reterr);
    if (!e && n->b.config->broker)
        e = start_broker(n, reterr);
    if (!e)
        n->access = node_access_new(&n->b, n->controller);
    return e;
}

int broker_run(const struct config *c)
{
    OWNED(loop) loop = NULL;
    struct why reason = { "" };
    struct node n = { .b = { .config = c } };
    err_t e = loop_new(&loop);

    if (e)
        return 1;
    n.b.loop = loop;
    n.b.life.epoch = -1;
    n.signals.fd = -1;
    e = start(&n, &reason);
    if (e) {
        log_event(LOG_ERROR, "start_refused", "error=%s reason=\"%s\"", err_name(e), reason.text);
        n.b.exit_code = 1;
    } else {
        e = loop_run(loop);
    }
    loop_close_posts(loop);
    n.access = node_access_free(n.access);
    n.beats = node_beats_free(n.beats);
    stop_broker(&n.b);
    loop_timer_clear(loop, &n.failure);
    loop_timer_clear(loop, &n.stop_timer);
    controller_stop(n.controller);
    authorizer_free(n.controller_authorizer);
    node_tls_stop(&n.b);
    if (n.signals.fd >= 0) {
        loop_unwatch(loop, &n.signals);
        close(n.signals.fd);
    }
    log_event(LOG_INFO, "stopped", "node=%d code=%d", c->node_id, n.b.exit_code);
    return n.b.exit_code;
}
