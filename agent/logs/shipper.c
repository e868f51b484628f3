#include "agent/logs/shipper.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#include "agent/logs/tail.h"
#include "agent/report/http.h"
#include "agent/supervise/journal.h"
#include "api/agent/tasks.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/map.h"

/* Replacing invalid bytes can triple the size of a request, which must stay below 1 MiB. */
enum {
    ROUND_MS = 500,
    REQUEST_BYTES = 256 << 10,
    BATCH_BYTES = 128 << 10,
    BATCH_BYTES_MIN = 32 << 10,
    BATCH_LINES = 2000,
    RETRY_MS_MAX = 4000,
    UNSUPPORTED_RETRY_MS = 15000,
    UNPLACED_RETRY_MS = 10000,
    CONFIRM_MS = 60000, /* klammd may have lost logs.db, and with it the position of an idle log */
    HANG_UP_MS = 2000,
};

struct source {
    char *id, *dir;
    char position[AGENT_LOGS_POSITION_BYTES];
    bool has_position;
    bool is_idle; /* everything was read when log.txt had `size` and `modified` */
    bool is_failing;
    off_t size;
    struct timespec modified;
    int64_t ask_at_ms;
};

struct log_shipper {
    struct link *link;
    char *root;
    struct http_client *http;
    pthread_t thread;
    pthread_mutex_t lock; /* for `wake`, and keeps http_wake apart from http_hang_up */
    pthread_cond_t wake;
    atomic_bool stop;
    struct source **sources; /* sorted by cluster and name */
    size_t sources_n, next;
    int64_t sent_ms, retry_ms;
};

struct round {
    json_t *batches;
    size_t bytes, lines;
    int64_t now_ms;
};

static void free_source(struct source *source)
{
    mem_free(source->id);
    mem_free(source->dir);
    mem_free(source);
}

static void add_cluster(struct log_shipper *s, struct map *old, const char *cluster)
{
    OWNED_MEM char *dir = mem_printf("%s/%s", s->root, cluster), *names = NULL;

    if (fs_list(dir, &names))
        return;
    for (const char *name = names; *name; name += strlen(name) + 1) {
        OWNED_MEM char *id = mem_printf("%s/%s", cluster, name);
        struct source *source;

        if (strncmp(name, "broker-", 7) != 0 && strncmp(name, "controller-", 11) != 0 &&
            !task_parse_name(name, &(int64_t){ 0 }))
            continue;
        source = map_remove(old, id, strlen(id));
        if (!source) {
            source = mem_new(struct source);
            source->id = mem_strdup(id);
            source->dir = mem_printf("%s/%s", dir, name);
        }
        s->sources = mem_resize_array(s->sources, s->sources_n + 1, sizeof(struct source *));
        s->sources[s->sources_n++] = source;
    }
}

static void list_sources(struct log_shipper *s)
{
    OWNED_MEM char *clusters = NULL;
    struct map old = { 0 };
    void *gone;

    if (fs_list(s->root, &clusters))
        return;
    for (size_t i = 0; i < s->sources_n; i++)
        map_set(&old, s->sources[i]->id, strlen(s->sources[i]->id), s->sources[i]);
    s->sources_n = 0;
    for (const char *cluster = clusters; *cluster; cluster += strlen(cluster) + 1)
        add_cluster(s, &old, cluster);
    for (size_t at = 0; map_next(&old, &at, NULL, &gone);)
        free_source(gone);
    map_done(&old);
}

static bool may_have_lines(struct source *source)
{
    OWNED_MEM char *path = journal_path(source->dir, 0);
    struct stat st = { 0 };

    (void)stat(path, &st);
    if (st.st_size != source->size || st.st_mtim.tv_sec != source->modified.tv_sec ||
        st.st_mtim.tv_nsec != source->modified.tv_nsec)
        source->is_idle = false;
    source->size = st.st_size;
    source->modified = st.st_mtim;
    return !source->is_idle;
}

/* Returns NULL if there is nothing new. */
static json_t *read_batch(struct source *source, struct round *r)
{
    size_t room = REQUEST_BYTES - r->bytes;
    struct tail_result tail = { .lines = json_array() };
    err_t e =
        tail_read(source->dir, source->position, room < BATCH_BYTES ? room : BATCH_BYTES, BATCH_LINES, &tail);
    bool is_failing = e && e != ERR_AGAIN;

    if (is_failing && !source->is_failing)
        log_event(LOG_WARN, "log_unreadable", "id=%s reason=\"%s\"", source->id, err_text(e));
    source->is_failing = is_failing;
    if (e || strcmp(tail.position, source->position) == 0) {
        source->is_idle = !e;
        json_decref(tail.lines);
        return NULL;
    }
    r->bytes += tail.bytes;
    r->lines += json_array_size(tail.lines);
    return json_pack("{s:s, s:s, s:s, s:o}", "process", source->id, "from", source->position, "to",
                     tail.position, "lines", tail.lines);
}

static void fill_round(struct log_shipper *s, struct round *r)
{
    for (size_t i = 0; i < s->sources_n; i++) {
        struct source *source = s->sources[s->next % s->sources_n];
        json_t *batch;

        if (r->bytes + BATCH_BYTES_MIN > REQUEST_BYTES || r->lines + BATCH_LINES > AGENT_LOGS_LINES_MAX ||
            json_array_size(r->batches) == AGENT_LOGS_BATCHES_MAX)
            return;
        s->next = (s->next + 1) % s->sources_n;
        batch = source->has_position && may_have_lines(source) ? read_batch(source, r) : NULL;
        if (!batch && r->now_ms >= source->ask_at_ms)
            batch = json_pack("{s:s}", "process", source->id);
        if (batch)
            json_array_append_new(r->batches, batch);
    }
}

static void take_positions(struct log_shipper *s, const json_t *positions, int64_t now_ms)
{
    for (size_t i = 0; i < s->sources_n; i++) {
        struct source *source = s->sources[i];
        const json_t *position = json_object_get(positions, source->id);

        if (!position)
            continue;
        source->has_position = json_is_string(position);
        source->is_idle = false;
        /* Rounded, so that one request confirms all idle logs. */
        source->ask_at_ms =
            source->has_position ? (now_ms / CONFIRM_MS + 1) * CONFIRM_MS : now_ms + UNPLACED_RETRY_MS;
        if (source->has_position)
            (void)snprintf(source->position, sizeof(source->position), "%s", json_string_value(position));
    }
}

/* Returns the time to wait before the next round. */
static int64_t send_round(struct log_shipper *s, const struct round *r)
{
    json_t *body = json_pack("{s:O}", "batches", r->batches), *answer = NULL;
    struct why reason = { "" };
    long status = 0;
    err_t e = link_post(s->link, s->http, &s->stop, AGENT_LOGS_PATH, !r->bytes, body, &status, &answer,
                        &reason);

    s->sent_ms = r->now_ms;
    if (!e && status == 200) {
        take_positions(s, json_object_get(answer, "positions"), r->now_ms);
        s->retry_ms = 0;
    } else {
        const char *message = json_string_value(json_object_get(answer, "message"));

        /* The link reports an unreachable klammd, and an older klammd returns 404. */
        if (!e && status != 404 && !s->retry_ms)
            log_event(LOG_WARN, "log_delivery_delayed", "status=%ld reason=\"%s\"", status,
                      message ? message : "");
        s->retry_ms = s->retry_ms < RETRY_MS_MAX ? s->retry_ms + ROUND_MS : RETRY_MS_MAX;
    }
    json_decref(body);
    json_decref(answer);
    return status == 404 ? UNSUPPORTED_RETRY_MS : ROUND_MS + s->retry_ms;
}

static void wait_ms(struct log_shipper *s, int64_t ms)
{
    int64_t end_ms = clock_mono_ms() + ms;
    struct timespec end = { .tv_sec = end_ms / 1000, .tv_nsec = end_ms % 1000 * 1000000 };

    pthread_mutex_lock(&s->lock);
    if (http_is_open(s->http) && end_ms - s->sent_ms > HANG_UP_MS)
        http_hang_up(s->http);
    while (!atomic_load(&s->stop) && !pthread_cond_clockwait(&s->wake, &s->lock, CLOCK_MONOTONIC, &end))
        ;
    pthread_mutex_unlock(&s->lock);
}

static void *run(void *ctx)
{
    struct log_shipper *s = ctx;

    while (!atomic_load(&s->stop)) {
        struct round r = { .batches = json_array(), .now_ms = clock_mono_ms() };
        int64_t pause_ms;

        list_sources(s);
        fill_round(s, &r);
        pause_ms = json_array_size(r.batches) ? send_round(s, &r) : ROUND_MS;
        json_decref(r.batches);
        wait_ms(s, pause_ms);
    }
    return NULL;
}

static struct log_shipper *free_shipper(struct log_shipper *s)
{
    for (size_t i = 0; i < s->sources_n; i++)
        free_source(s->sources[i]);
    mem_free(s->sources);
    mem_free(s->root);
    http_free(s->http);
    pthread_mutex_destroy(&s->lock);
    pthread_cond_destroy(&s->wake);
    mem_free(s);
    return NULL;
}

struct log_shipper *log_shipper_start(struct link *link, const char *data_dir)
{
    struct log_shipper *s = mem_new(struct log_shipper);
    int error;

    s->link = link;
    s->root = mem_printf("%s/processes", data_dir);
    s->http = http_new();
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->wake, NULL);
    error = pthread_create(&s->thread, NULL, run, s);
    if (!error)
        return s;
    log_event(LOG_ERROR, "log_delivery_disabled", "reason=\"cannot start a thread: %s\"", strerror(error));
    return free_shipper(s);
}

struct log_shipper *log_shipper_stop(struct log_shipper *s)
{
    if (!s)
        return NULL;
    pthread_mutex_lock(&s->lock);
    atomic_store(&s->stop, true);
    pthread_cond_signal(&s->wake);
    http_wake(s->http);
    pthread_mutex_unlock(&s->lock);
    pthread_join(s->thread, NULL);
    return free_shipper(s);
}
