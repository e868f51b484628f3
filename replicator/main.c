/* klamm-replicator: copies topics and consumer group offsets from one Kafka cluster to another. */
#include <getopt.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "api/kafka/routes.h"
#include "common/fs.h"
#include "common/fs_changed.h"
#include "common/invariant.h"
#include "common/log.h"
#include "common/utf8.h"
#include "common/version.h"
#include "replicator/check/check.h"
#include "replicator/copy/copier.h"
#include "replicator/groups/group_sync.h"
#include "replicator/links.h"
#include "replicator/status_file.h"
#include "replicator/topics/topic_sync.h"

enum {
    TICK_MS = 100,
    STATUS_MS = 1000,
    STOP_MS = 5000,
    HEAP_BLOCK_BYTES_MAX = 16 << 20,
    HEAP_KEPT_BYTES = 64 << 20
};

struct replicator {
    const char *config_path, *data_dir;
    char *status_path, *config_error;
    struct stat config_seen;
    struct loop *loop;
    struct board *board;
    struct links *links;
    struct copier *copier;
    struct status_history history;
    struct loop_task step;
    struct loop_timer step_timer, tick;
    struct loop_watch signals;
    uint64_t edition;
    int64_t status_at_ms, stop_at_ms;
    err_t status_error;
};

static int print_usage(FILE *to)
{
    (void)fputs("usage: klamm-replicator --config FILE --data-dir DIR [--routes FILE]\n\n"
                "Copies topics and consumer group offsets from one Kafka cluster to another.\n"
                "klamm-agent starts this program. To create a replicator, run `klamm replicator create`.\n\n"
                "  --config FILE   the configuration, which is reloaded when it changes\n"
                "  --data-dir DIR  where to write status.json and cached data\n"
                "  --routes FILE   the actual addresses of brokers that share their node's address\n",
                to);
    return to == stdout ? 0 : 2;
}

/* Returns NULL after a failure. */
static struct settings *load_settings(const char *path, struct why *reterr)
{
    struct settings *settings = NULL;
    OWNED_BUF bytes = { 0 };
    err_t e = fs_read_all(fs_posix(), path, REPLICATOR_SPEC_BYTES_MAX, &bytes);
    json_error_t error;
    json_t *document;
    struct str text;

    if (e) {
        (void)why(reterr, e, "cannot read %s: %s", path, fs_error_text(e));
        return NULL;
    }
    text = utf8_trim(str_make(buf_text(&bytes), bytes.n));
    document = json_loadb(text.p, text.n, JSON_REJECT_DUPLICATES, &error);
    /* The parser's message could quote a secret. */
    if (!document)
        e = why(reterr, ERR_INVALID, "%s is not valid JSON in UTF-8 (line %d, column %d)", path, error.line,
                error.column);
    else
        e = settings_new(document, &settings, reterr);
    json_decref(document);
    return e ? NULL : settings;
}

static void wake_copier(void *ctx)
{
    struct replicator *r = ctx;

    loop_defer(r->loop, &r->step);
}

static void start_copier(struct replicator *r, struct settings *settings)
{
    links_free(r->links);
    copier_free(r->copier);
    r->links = links_new(r->loop, r->board, &r->step);
    r->copier = copier_new(&(struct copier_options){ links_transport(r->links), settings, wake_copier, r });
    r->edition = UINT64_MAX;
    wake_copier(r);
    log_event(LOG_INFO, "replicator_started", "name=%s id=%s generation=%lld", settings->spec.name,
              settings->spec.id, (long long)settings->spec.generation);
}

static bool is_same_flow(const struct replicator_spec *a, const struct replicator_spec *b)
{
    OWNED_MEM char *prefix_a = replicator_target_topic(a, str_of(""));
    OWNED_MEM char *prefix_b = replicator_target_topic(b, str_of(""));

    return strcmp(a->id, b->id) == 0 && strcmp(prefix_a, prefix_b) == 0;
}

static bool needs_new_copier(const struct replicator_spec *a, const struct replicator_spec *b)
{
    for (int side = 0; side < REPLICATOR_SIDES; side++)
        if (!str_eq(str_of(a->clusters[side].cluster_id), str_of(b->clusters[side].cluster_id)))
            return true;
    return a->generation != b->generation;
}

static void reload_settings(struct replicator *r)
{
    struct settings *current = board_get_settings(r->board);
    struct why reason = { "" };
    struct settings *next = load_settings(r->config_path, &reason);

    if (next && !is_same_flow(&current->spec, &next->spec)) {
        (void)why(&reason, ERR_INVALID, "the id and the names of the target topics cannot change");
        next = settings_free(next);
    }
    mem_free(r->config_error);
    r->config_error = next ? NULL : mem_strdup(reason.text);
    if (next) {
        board_set_settings(r->board, settings_ref(next));
        if (needs_new_copier(&current->spec, &next->spec))
            start_copier(r, next);
        else
            copier_set_settings(r->copier, next);
        log_event(LOG_INFO, "configuration_loaded", "revision=%lld", (long long)next->spec.revision);
    }
    settings_free(next);
    settings_free(current);
    r->status_at_ms = 0;
}

static void publish_status(struct replicator *r)
{
    json_t *status;
    err_t e;

    board_post(r->board, BOARD_COPY, copier_report(r->copier));
    if (r->edition != copier_edition(r->copier))
        board_wake(r->board);
    r->edition = copier_edition(r->copier);
    status = status_compose(&r->history, r->board, r->config_error);
    e = status_write(r->status_path, status);
    json_decref(status);
    if (e && e != r->status_error)
        log_event(LOG_ERROR, "status_not_written", "reason=\"%s\"", fs_error_text(e));
    r->status_error = e;
    r->status_at_ms = loop_now_ms(r->loop) + STATUS_MS;
    links_close_idle(r->links);
}

static void step_copier(struct loop_task *task)
{
    struct replicator *r = container_of(task, struct replicator, step);
    int64_t now_ms = loop_now_ms(r->loop);

    loop_timer_set(r->loop, &r->step_timer, copier_step(r->copier, now_ms, clock_wall_ms()));
    if (r->edition != copier_edition(r->copier) || r->status_at_ms <= now_ms)
        publish_status(r);
    if (r->stop_at_ms && (copier_has_stopped(r->copier) || r->stop_at_ms <= now_ms))
        loop_stop(r->loop);
}

static void fire_step(struct loop_timer *timer)
{
    wake_copier(container_of(timer, struct replicator, step_timer));
}

static void fire_tick(struct loop_timer *timer)
{
    struct replicator *r = container_of(timer, struct replicator, tick);
    json_t *topics = board_read(r->board, BOARD_TOPICS), *groups = board_read(r->board, BOARD_GROUPS);

    if (!r->stop_at_ms && fs_changed(r->config_path, &r->config_seen))
        reload_settings(r);
    copier_set_limits(r->copier, json_object_get(topics, "limits"));
    copier_set_origins(r->copier, json_object_get(groups, "origins"));
    copier_set_switched(r->copier, json_object_get(groups, "switchedTopics"));
    json_decref(topics);
    json_decref(groups);
    loop_timer_in(r->loop, timer, TICK_MS);
}

static void receive_signal(struct loop_watch *watch, uint32_t events)
{
    struct replicator *r = container_of(watch, struct replicator, signals);
    struct signalfd_siginfo signal;

    (void)events;
    if (read(watch->fd, &signal, sizeof(signal)) != sizeof(signal) || r->stop_at_ms)
        return;
    r->stop_at_ms = loop_now_ms(r->loop) + STOP_MS;
    board_stop(r->board);
    copier_stop(r->copier);
    wake_copier(r);
}

static void *run_topic_sync(void *ctx)
{
    topic_sync_run(((struct replicator *)ctx)->board);
    return NULL;
}

static void *run_group_sync(void *ctx)
{
    const struct replicator *r = ctx;

    group_sync_run(r->board, r->data_dir);
    return NULL;
}

static void start_thread(struct replicator *r, void *(*run)(void *), const char *name)
{
    pthread_t thread;

    MUST(pthread_create(&thread, NULL, run, r) == 0);
    (void)pthread_setname_np(thread, name);
    (void)pthread_detach(thread);
}

static err_t start(struct replicator *r, struct why *reterr)
{
    struct settings *settings;
    sigset_t stops;
    err_t e;

    (void)fs_changed(r->config_path, &r->config_seen);
    settings = load_settings(r->config_path, reterr);
    if (!settings)
        return ERR_INVALID;
    r->board = board_new(settings);
    e = fs_exists(r->data_dir) ? ERR_OK : fs_mkdirs(fs_posix(), r->data_dir, 0750);
    if (e)
        return why(reterr, e, "cannot create %s: %s", r->data_dir, fs_error_text(e));
    sigemptyset(&stops);
    sigaddset(&stops, SIGTERM);
    sigaddset(&stops, SIGINT);
    pthread_sigmask(SIG_BLOCK, &stops, NULL);
    r->signals = (struct loop_watch){ signalfd(-1, &stops, SFD_CLOEXEC), EPOLLIN, receive_signal };
    if (r->signals.fd < 0 || loop_new(&r->loop) || loop_watch(r->loop, &r->signals))
        return why(reterr, ERR_IO, "cannot create the event loop");
    r->status_path = mem_printf("%s/status.json", r->data_dir);
    r->step.run = step_copier;
    r->step_timer.fire = fire_step;
    r->tick.fire = fire_tick;
    loop_timer_in(r->loop, &r->tick, 0);
    start_copier(r, settings);
    start_thread(r, run_topic_sync, "klamm-topics");
    start_thread(r, run_group_sync, "klamm-groups");
    return ERR_OK;
}

/* Returns -1 to continue, or else the exit code. */
static int parse_options(int argc, char **argv, struct replicator *r)
{
    static const struct option options[] = {
        { "config", required_argument, NULL, 'c' }, { "data-dir", required_argument, NULL, 'd' },
        { "routes", required_argument, NULL, 'r' }, { "help", no_argument, NULL, 'h' },
        { "version", no_argument, NULL, 'v' },      { NULL, 0, NULL, 0 },
    };

    for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        if (option == 'c')
            r->config_path = optarg;
        else if (option == 'd')
            r->data_dir = optarg;
        else if (option == 'r')
            routes_add(optarg);
        else if (option == 'v')
            return version_print("klamm-replicator");
        else
            return print_usage(option == 'h' ? stdout : stderr);
    }
    return optind == argc && r->config_path && r->data_dir ? -1 : print_usage(stderr);
}

int main(int argc, char **argv)
{
    static struct replicator r;
    struct why reason = { "" };
    int code = parse_options(argc, argv, &r);
    err_t e;

    if (code >= 0)
        return code;
    (void)log_format_from_environment();
    (void)signal(SIGPIPE, SIG_IGN);
    /* Batches are large and short-lived. Mapping each one would cost more than copying it. */
    (void)mallopt(M_MMAP_THRESHOLD, HEAP_BLOCK_BYTES_MAX);
    (void)mallopt(M_TRIM_THRESHOLD, HEAP_KEPT_BYTES);
    json_object_seed(0);
    check_run_if_requested(r.config_path, r.data_dir);
    if (start(&r, &reason)) {
        (void)fprintf(stderr, "klamm-replicator: %s\n", reason.text);
        return 1;
    }
    e = loop_run(r.loop);
    log_event(LOG_INFO, "replicator_stopped", "committed=%s",
              copier_has_stopped(r.copier) ? "true" : "false");
    /* The other threads can be blocked in a request, and have nothing to save. */
    _exit(e ? 1 : 0);
}
