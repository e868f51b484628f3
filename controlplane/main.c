/* klammd - the control plane. See docs/architecture.md.
 *
 *   klammd --config klammd.yaml                run
 *   klammd doctor                              what is wrong with it (controlplane/doctor.h)
 *   klammd init --listen ADDRESS --subnet ZONE=CIDR...   a first klammd.yaml (controlplane/config/init.h)
 *   klammd token create --config klammd.yaml   a one-time join token on standard output
 *   klammd backup FILE ..., klammd restore FILE ...   controlplane/backup/backup.h */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <event2/event.h>
#include <event2/thread.h>

#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/service.h"
#include "common/version.h"
#include "controlplane/admin/metrics.h"
#include "controlplane/admin/top.h"
#include "controlplane/aws/cloudwatch/alarms.h"
#include "controlplane/autoscale/autoscaler.h"
#include "controlplane/backup/backup.h"
#include "controlplane/collect/intake.h"
#include "controlplane/config/init.h"
#include "controlplane/config/names.h"
#include "controlplane/config/owner.h"
#include "controlplane/console/console.h"
#include "controlplane/doctor.h"
#include "controlplane/fleet/fleet.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/fleet/objects/location.h"
#include "controlplane/fleet/security/expiry.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/fleet/trust.h"
#include "controlplane/health/monitor.h"
#include "controlplane/logs/service.h"
#include "controlplane/metrics/history.h"
#include "controlplane/msk/scram.h"
#include "controlplane/rest/api.h"
#include "controlplane/room.h"
#include "controlplane/store/lock.h"
#include "controlplane/store/sober.h"

enum { JOIN_BYTES_MAX = 64 * 1024, REFRESH_S = 60, CLOCK_S = 5 };

struct klammd {
    struct config *config;
    struct store *store;
    struct ca *ca;
    struct event_base *base;
    struct fleet *fleet;
    struct health_monitor *health;
    struct autoscaler *autoscaler;
    struct metric_intake *intake;
    struct api api;
    SSL_CTX *rest_tls, *agents_tls;
    struct http_server *rest, *rest_http, *agents;
    json_t *logged_expiries; /* of expiry_log */
};

static int usage(FILE *to)
{
    fputs("usage: klammd --config FILE\n"
          "       klammd init --listen ADDRESS --subnet ZONE=CIDR...\n"
          "       klammd token create --config FILE\n"
          "       klammd backup|restore --help\n"
          "       klammd doctor [--config FILE]\n", to);
    return to == stdout ? 0 : 2;
}

/* The authority is made once the store is whole: a store that is empty beside it has been cut off.
 */
static bool is_emptied(const char *path, const char *data_dir)
{
    OWNED_MEM char *authority = mem_printf("%s/pki/ca.crt", data_dir);
    struct stat store, pki;

    return !stat(path, &store) && !store.st_size && !stat(authority, &pki);
}

static err_t open_store(struct klammd *k, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/klammd.db", k->config->data_dir);
    err_t e = fs_mkdirs(fs_posix(), k->config->data_dir, 0700);

    if (e)
        return why(reterr, e, "%s: %s", k->config->data_dir, err_text(e));
    if (is_emptied(path, k->config->data_dir))
        return why(reterr, ERR_CORRUPT,
                   "%s: the database is empty, although %s/pki exists; restore a backup, or delete the empty "
                   "file to start with no clusters and no nodes",
                   path, k->config->data_dir);
    return store_open(path, &k->store, reterr);
}

static void handle_api_or_metrics(struct http_request *r)
{
    const struct api *api = r->ctx;

    if (!console_handle(r, api->config->region) && !room_refuses(api->store, r) &&
        !metrics_handle(api->store, api->config, fleet_rotation(api->fleet)->ca, r))
        api_handle(r);
}

static err_t listen_at(struct klammd *k, const struct address *a, SSL_CTX *tls, bool agents,
                       struct http_server **ret, struct why *reterr)
{
    struct http_server_options o = {
        .base = k->base,
        .host = a->host,
        .port = a->port,
        .tls = tls,
        .handle = agents ? fleet_handle : handle_api_or_metrics,
        .ctx = agents ? (void *)k->fleet : (void *)&k->api,
        .stranger_bytes_max = agents ? JOIN_BYTES_MAX : 0,
    };

    return a->port ? http_server_new(&o, ret, reterr) : ERR_OK;
}

/* Without the authority's key klammd still answers who reads, and changes nothing. */
static err_t open_authority(struct klammd *k, const char *const *names, struct why *reterr)
{
    struct why reason;
    err_t e = ca_open(k->config->data_dir, names, &k->ca, reterr);

    if (!e || ca_open_without_key(k->config->data_dir, &k->ca, &reason))
        return e;
    log_event(LOG_ERROR, "key_missing", "reason=\"%s\"", reterr->text);
    store_hold(k->store, "klammd cannot use its private key, pki/ca.key in data_dir. No changes are possible "
                         "until you restore the key from a backup and restart klammd.");
    return ERR_OK;
}

static err_t start(struct klammd *k, struct why *reterr)
{
    char **names = names_of(k->config);
    int lock; /* until the end */
    err_t e = store_lock(k->config->data_dir, &lock, reterr);

    if (!e) {
        backup_tidy(k->config->data_dir);
        e = open_store(k, reterr);
    }
    if (!e)
        e = open_authority(k, (const char *const *)names, reterr);
    names_free(names);
    if (!e)
        e = object_location_check(k->store, k->config, reterr);
    if (!e)
        e = token_keys_update(k->store, NULL, clock_wall_ms(), reterr);
    if (!e)
        e = ca_server_context(k->ca, false, &k->rest_tls, reterr);
    if (!e)
        e = ca_server_context(k->ca, true, &k->agents_tls, reterr);
    if (e)
        return e;
    scram_start(k->store, k->config);
    k->base = event_base_new();
    k->fleet = fleet_new(k->base, k->store, k->ca, k->config);
    k->health = health_monitor_new(k->base, k->store, k->fleet, k->config);
    k->autoscaler = autoscaler_new(k->base, k->store, k->fleet, k->config);
    k->api = (struct api){ .store = k->store, .config = k->config, .fleet = k->fleet };
    k->api.metrics = metric_history_new(k->base, k->config->data_dir, k->config->metrics_bytes_max);
    if (!k->api.metrics)
        return why(reterr, ERR_NOMEM, "cannot start the threads of the metric history");
    k->api.alarms = alarms_new(k->base, k->store, k->config, k->api.metrics);
    k->intake = metric_intake_new(k->base, k->store, k->fleet, k->config, k->api.metrics);
    k->api.logs = log_service_new(k->base, k->store, k->fleet, k->config);
    if (!k->api.logs)
        return why(reterr, ERR_NOMEM, "cannot start the thread for logs.db");
    k->api.object_checks = object_checks_new(k->base, k->config);
    if (!k->api.object_checks)
        return why(reterr, ERR_NOMEM, "cannot start the threads that test the object store");
    e = listen_at(k, &k->config->rest, k->rest_tls, false, &k->rest, reterr);
    if (!e)
        e = listen_at(k, &k->config->rest_http, NULL, false, &k->rest_http, reterr);
    if (!e)
        e = listen_at(k, &k->config->agents, k->agents_tls, true, &k->agents, reterr);
    return e;
}

static void stop(struct klammd *k)
{
    metric_history_free(k->api.metrics); /* first, because it answers the calls that wait for it */
    log_service_free(k->api.logs);
    if (k->fleet)
        object_keeper_end_calls(fleet_objects(k->fleet));
    top_stop();
    http_server_free(k->rest);
    http_server_free(k->rest_http);
    http_server_free(k->agents);
    object_checks_free(k->api.object_checks);
    metric_intake_free(k->intake);
    alarms_free(k->api.alarms);
    autoscaler_free(k->autoscaler);
    health_monitor_free(k->health);
    fleet_free(k->fleet);
    if (k->base)
        event_base_free(k->base);
    SSL_CTX_free(k->rest_tls);
    SSL_CTX_free(k->agents_tls);
    ca_free(k->ca);
    store_free(k->store);
    config_free(k->config);
}

static void on_signal(evutil_socket_t number, short what, void *ctx)
{
    (void)number;
    (void)what;
    event_base_loopbreak(ctx);
}

/* What follows the clock is looked at anew. */
static void look_at_clock(evutil_socket_t fd, short what, void *ctx)
{
    struct klammd *k = ctx;
    int64_t jumped_ms = sober_jumped_ms(k->store);

    (void)fd;
    (void)what;
    if (!jumped_ms)
        return;
    log_event(LOG_WARN, "clock_jumped", "by_s=%lld", (long long)jumped_ms / 1000);
    fleet_wake(k->fleet);
}

static void refresh(evutil_socket_t fd, short what, void *ctx)
{
    struct klammd *k = ctx;
    char **names = names_of(k->config); /* a network may have come up since the start */
    struct why reason;

    (void)fd;
    (void)what;
    if (ca_refresh(k->ca, (const char *const *)names, &reason))
        log_event(LOG_ERROR, "certificate_not_renewed", "reason=\"%s\"", reason.text);
    names_free(names);
    expiry_log(k->ca, k->store, clock_wall_ms(), k->logged_expiries);
}

static void run(struct klammd *k)
{
    static const struct timeval often = { REFRESH_S, 0 }, soon = { CLOCK_S, 0 };
    struct event *certificate = event_new(k->base, -1, EV_PERSIST, refresh, k);
    struct event *clock = event_new(k->base, -1, EV_PERSIST, look_at_clock, k);
    struct event *term = evsignal_new(k->base, SIGTERM, on_signal, k->base);
    struct event *interrupt = evsignal_new(k->base, SIGINT, on_signal, k->base);

    event_add(certificate, &often);
    event_add(clock, &soon);
    event_add(term, NULL);
    event_add(interrupt, NULL);
    log_event(LOG_INFO, "klammd_ready", "rest=%s:%u agents=%s:%u", k->config->rest.host, k->config->rest.port,
              k->config->agents.host, k->config->agents.port);
    k->logged_expiries = json_object();
    expiry_log(k->ca, k->store, clock_wall_ms(), k->logged_expiries);
    service_ready();
    event_base_dispatch(k->base);
    json_decref(k->logged_expiries);
    event_free(certificate);
    event_free(clock);
    event_free(term);
    event_free(interrupt);
    log_event(LOG_INFO, "klammd_stopped", "clean=true");
}

static err_t create_token(struct klammd *k, struct why *reterr)
{
    char token[JOIN_TOKEN_SECRET_HEX + 1];
    err_t e = owner_become(k->config->data_dir, reterr);

    if (!e)
        e = open_store(k, reterr);
    if (e)
        return e;
    if (store_trouble(k->store))
        return why(reterr, ERR_CONFLICT, "%s", store_trouble(k->store));
    store_begin(k->store);
    fleet_put_token(k->store, token);
    e = store_commit(k->store, reterr);
    if (!e)
        puts(token);
    return e;
}

/* A descriptor for every agent's long poll and every caller: as many as the system lets us have. */
static void raise_descriptors(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit))
        return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
}

int main(int argc, char **argv)
{
    bool token = argc == 5 && !strcmp(argv[1], "token") && !strcmp(argv[2], "create");
    struct klammd k = { 0 };
    struct why reason;
    err_t e;

    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return usage(stdout);
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return version_print("klammd");
    if (argc > 1 && !strcmp(argv[1], "init"))
        return init_command(argc - 1, argv + 1);
    if (argc > 1 && (strcmp(argv[1], "backup") == 0 || strcmp(argv[1], "restore") == 0))
        return backup_command(argc - 1, argv + 1);
    if (argc > 1 && !strcmp(argv[1], "doctor"))
        return doctor_command(argc - 1, argv + 1);
    if (!(argc == 3 || token) || strcmp(argv[argc - 2], "--config") != 0)
        return usage(stderr);
    (void)log_format_from_environment();
    signal(SIGPIPE, SIG_IGN);
    umask(077);
    raise_descriptors();
    e = config_load(argv[argc - 1], &k.config, &reason);
    if (!e)
        e = token ? create_token(&k, &reason) : start(&k, &reason);
    if (e)
        fprintf(stderr, "klammd: %s\n", reason.text);
    else if (!token)
        run(&k);
    stop(&k);
    return e ? 1 : 0;
}
