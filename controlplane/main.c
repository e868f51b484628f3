/* klammd - the control plane. See docs/architecture.md.
 *
 *   klammd --config klammd.yaml                run
 *   klammd doctor                              what is wrong with it (controlplane/doctor.h)
 *   klammd init --listen ADDRESS --subnet ZONE=CIDR...   a first klammd.yaml (controlplane/config/init.h)
 *   klammd token create --config klammd.yaml   a one-time join token on standard output
 *   klammd etcd ...                            standbys (controlplane/ha/setup/command.h)
 *   klammd backup FILE ..., klammd restore FILE ...   controlplane/backup/backup.h */
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <event2/event.h>
#include <event2/thread.h>

#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/service.h"
#include "common/text.h"
#include "common/version.h"
#include "controlplane/backup/backup.h"
#include "controlplane/config/init.h"
#include "controlplane/config/names.h"
#include "controlplane/config/owner.h"
#include "controlplane/doctor.h"
#include "controlplane/fleet/security/expiry.h"
#include "controlplane/ha/restart.h"
#include "controlplane/ha/setup/command.h"
#include "controlplane/replicated.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/lock.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/sober.h"
#include "controlplane/token.h"

enum { JOIN_BYTES_MAX = 64 * 1024, REFRESH_S = 60, CLOCK_S = 5 };

struct klammd {
    struct config *config;
    struct ca *ca;
    struct event_base *base;
    struct services services;      /* a standby has neither a store nor a fleet */
    struct replicated *replicated; /* NULL without an etcd section */
    SSL_CTX *rest_tls, *agents_tls;
    struct http_server *rest, *rest_http, *rest_insecure, *agents;
    json_t *logged_expiries; /* of expiry_log */
};

static int usage(FILE *to)
{
    fputs("usage: klammd --config FILE\n"
          "       klammd init --listen ADDRESS --subnet ZONE=CIDR...\n"
          "       klammd token create --config FILE\n"
          "       klammd backup|restore --help\n"
          "       klammd etcd --help\n"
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
    e = store_open(path, &k->services.api.store, reterr);
    if (!e && store_is_replica(k->services.api.store))
        return why(
            reterr, ERR_CONFLICT,
            "%s is shared with other klammds through etcd, but klammd.yaml has no etcd section; restore the "
            "section, or run `klammd etcd revert --force`",
            path);
    return e;
}

static void handle_api(struct http_request *r)
{
    services_handle_api(r->ctx, r);
}

static void handle_agent(struct http_request *r)
{
    services_handle_agent(r->ctx, r);
}

/* Plain HTTP needs no metrics token, which is safe only on the loopback listener. */
static void handle_insecure_api(struct http_request *r)
{
    struct klammd *k = r->ctx;

    if (str_has_prefix(r->path, "/metrics")) {
        http_reply_json(r, 403, NULL, json_pack("{s:s}", "message", "Use the HTTPS endpoint for metrics."));
    } else if (k->replicated) {
        r->ctx = replicated_get_gate(k->replicated);
        gate_handle_api(r);
    } else {
        services_handle_api(&k->services, r);
    }
}

static err_t listen_at(struct klammd *k, const struct address *a, SSL_CTX *tls, bool agents,
                       struct http_server **ret, struct why *reterr)
{
    struct http_server_options o = {
        .base = k->base,
        .host = a->host,
        .port = a->port,
        .tls = tls,
        .handle = agents ? handle_agent : handle_api,
        .ctx = &k->services,
        .stranger_bytes_max = agents ? JOIN_BYTES_MAX : 0,
    };

    if (a == &k->config->rest_insecure) {
        o.handle = handle_insecure_api;
        o.ctx = k;
    } else if (k->replicated) {
        o.handle = agents ? gate_handle_agent : gate_handle_api;
        o.ctx = replicated_get_gate(k->replicated);
    }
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
    store_hold(k->services.api.store,
               "klammd cannot use its private key, pki/ca.key in data_dir. No changes are possible "
               "until you restore the key from a backup and restart klammd.");
    return ERR_OK;
}

static err_t start_alone(struct klammd *k, struct why *reterr)
{
    char **names = names_of(k->config);
    err_t e = open_store(k, reterr);

    if (!e)
        e = open_authority(k, (const char *const *)names, reterr);
    names_free(names);
    if (!e && store_may_have_moved(k->services.api.store))
        names_add_own_urls(k->config);
    return e ? e : services_start(&k->services, k->base, k->ca, reterr);
}

static err_t start(struct klammd *k, struct why *reterr)
{
    int lock; /* until the end */
    err_t e = store_lock(k->config->data_dir, &lock, reterr);

    if (e)
        return e;
    backup_tidy(k->config->data_dir);
    k->base = event_base_new();
    k->services.api.config = k->config;
    e = k->config->etcd.endpoints_n
            ? replicated_new(k->base, k->config, &k->services, &k->replicated, &k->ca, reterr)
            : start_alone(k, reterr);
    if (!e)
        e = ca_server_context(k->ca, false, &k->rest_tls, reterr);
    if (!e)
        e = ca_server_context(k->ca, true, &k->agents_tls, reterr);
    if (!e)
        e = listen_at(k, &k->config->rest, k->rest_tls, false, &k->rest, reterr);
    if (!e)
        e = listen_at(k, &k->config->rest_http, NULL, false, &k->rest_http, reterr);
    if (!e)
        e = listen_at(k, &k->config->rest_insecure, NULL, false, &k->rest_insecure, reterr);
    if (!e)
        e = listen_at(k, &k->config->agents, k->agents_tls, true, &k->agents, reterr);
    return e || !k->replicated ? e : replicated_start(k->replicated, reterr);
}

static int find_timer(const struct event_base *base, const struct event *e, void *ret)
{
    (void)base;
    if (event_get_events(e) & (EV_READ | EV_WRITE | EV_SIGNAL))
        return 0;
    *(struct event **)ret = (struct event *)(uintptr_t)e;
    return 1;
}

/* libevent frees a closed connection only after its deferred callbacks, so the loop runs once more. Timers
 * of event_base_once have outlived their owners by now, and must not fire. */
static void free_event_base(struct event_base *base)
{
    struct event *timer;

    while (event_base_foreach_event(base, find_timer, (void *)&timer) > 0)
        event_del(timer);
    (void)event_base_loop(base, EVLOOP_NONBLOCK);
    event_base_free(base);
}

static void stop(struct klammd *k)
{
    services_end_calls(&k->services);
    http_server_free(k->rest);
    http_server_free(k->rest_http);
    http_server_free(k->rest_insecure);
    http_server_free(k->agents);
    services_stop(&k->services);
    replicated_free(k->replicated);
    if (k->base)
        free_event_base(k->base);
    SSL_CTX_free(k->rest_tls);
    SSL_CTX_free(k->agents_tls);
    ca_free(k->ca);
    config_free(k->config);
}

static void on_restart_signal(evutil_socket_t number, short what, void *ctx)
{
    (void)number;
    (void)what;
    (void)ctx;
    restart_now("a command needs the database");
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
    int64_t jumped_ms = k->services.api.store ? sober_jumped_ms(k->services.api.store) : 0;

    (void)fd;
    (void)what;
    if (!jumped_ms)
        return;
    log_event(LOG_WARN, "clock_jumped", "by_s=%lld", (long long)jumped_ms / 1000);
    marks_note_global_change(k->services.api.store);
}

static void log_expiries(struct klammd *k)
{
    if (k->services.api.store)
        expiry_log(k->ca, k->services.api.store, clock_wall_ms(), k->logged_expiries);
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
    log_expiries(k);
}

static void run(struct klammd *k)
{
    static const struct timeval often = { REFRESH_S, 0 }, soon = { CLOCK_S, 0 };
    struct event *certificate = event_new(k->base, -1, EV_PERSIST, refresh, k);
    struct event *clock = event_new(k->base, -1, EV_PERSIST, look_at_clock, k);
    struct event *term = evsignal_new(k->base, SIGTERM, on_signal, k->base);
    struct event *interrupt = evsignal_new(k->base, SIGINT, on_signal, k->base);
    struct event *restart = evsignal_new(k->base, RESTART_SIGNAL, on_restart_signal, NULL);

    event_add(certificate, &often);
    event_add(clock, &soon);
    event_add(term, NULL);
    event_add(interrupt, NULL);
    event_add(restart, NULL);
    log_event(LOG_INFO, "klammd_ready", "rest=%s:%u agents=%s:%u", k->config->rest.host, k->config->rest.port,
              k->config->agents.host, k->config->agents.port);
    k->logged_expiries = json_object();
    log_expiries(k);
    restart_offer(k->config->data_dir);
    service_ready();
    event_base_dispatch(k->base);
    json_decref(k->logged_expiries);
    event_free(certificate);
    event_free(clock);
    event_free(term);
    event_free(interrupt);
    event_free(restart);
    log_event(LOG_INFO, "klammd_stopped", "clean=true");
}

static err_t create_token(struct klammd *k, struct why *reterr)
{
    char token[JOIN_TOKEN_SECRET_HEX + 1];
    struct store *s;
    err_t e;

    if (k->config->etcd.endpoints_n)
        return token_request(k->config, reterr);
    e = owner_become(k->config->data_dir, reterr);
    if (!e)
        e = open_store(k, reterr);
    if (e)
        return e;
    s = k->services.api.store;
    if (store_trouble(s))
        return why(reterr, ERR_CONFLICT, "%s", store_trouble(s));
    store_begin(s);
    fleet_put_token(s, token);
    e = store_commit(s, reterr);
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
    if (argc > 1 && !strcmp(argv[1], "etcd"))
        return etcd_command(argc - 1, argv + 1);
    if (argc > 1 && !strcmp(argv[1], "doctor"))
        return doctor_command(argc - 1, argv + 1);
    if (!(argc == 3 || token) || strcmp(argv[argc - 2], "--config") != 0)
        return usage(stderr);
    (void)log_format_from_environment();
    signal(SIGPIPE, SIG_IGN);
    umask(077);
    raise_descriptors();
    restart_init(argv);
    e = config_load(argv[argc - 1], &k.config, &reason);
    if (!e && restart_wait_for_command(k.config->data_dir)) {
        k.config = config_free(k.config);
        e = config_load(argv[argc - 1], &k.config, &reason);
    }
    if (!e)
        e = token ? create_token(&k, &reason) : start(&k, &reason);
    if (e)
        fprintf(stderr, "klammd: %s\n", reason.text);
    else if (!token)
        run(&k);
    stop(&k);
    return e ? 1 : 0;
}
