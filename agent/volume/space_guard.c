#include "agent/volume/space_guard.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/volume/limit.h"
#include "agent/volume/space.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/list.h"
#include "common/log.h"
#include "common/mem.h"

enum { CHECK_MS = 1000, TIGHT_CHECK_MS = 100, RECLAIM_MS = 5000, MEMINFO_BYTES_MAX = 65536 };
#define TIGHT_BYTES ((int64_t)8 << 30)

struct guarded_volume {
    struct list node;
    char *dir, *image, *data;
    atomic_bool is_stopped;
    /* Owned by the thread. */
    struct space_growth growth;
    bool has_holes, has_failed;
    int64_t reclaimed_ms, reclaimed_at_bytes; /* the last reclaim, and the volume's usage then */
};

struct space_guard {
    struct loop *loop;
    const char *data_dir;
    void (*changed)(void *ctx);
    void *ctx;
    bool has_thread;
    struct loop_task notify;
    atomic_bool is_notifying;
    pthread_mutex_t lock; /* of the members below; never held during I/O */
    pthread_cond_t visited;
    struct list volumes;
    const struct guarded_volume *visiting;
};

typedef void (*visit_fn)(struct space_guard *g, struct guarded_volume *v, struct space_view *view);

static void visit_volumes(struct space_guard *g, visit_fn visit, struct space_view *view)
{
    pthread_mutex_lock(&g->lock);
    for (struct list *at = g->volumes.next; at != &g->volumes; at = at->next) {
        struct guarded_volume *v = list_item(at, struct guarded_volume, node);

        g->visiting = v;
        pthread_mutex_unlock(&g->lock);
        visit(g, v, view);
        pthread_mutex_lock(&g->lock);
        g->visiting = NULL;
        pthread_cond_broadcast(&g->visited);
    }
    pthread_mutex_unlock(&g->lock);
}

static int64_t read_dirty_bytes(void)
{
    static const char *const labels[] = { "\nDirty:", "\nWriteback:" };
    OWNED_BUF text = { 0 };
    int64_t bytes = 0;

    if (fs_read_proc("/proc/meminfo", MEMINFO_BYTES_MAX, &text))
        return INT64_MAX;
    for (size_t i = 0; i < ARRAY_LEN(labels); i++) {
        const char *line = strstr(buf_text(&text), labels[i]);

        if (!line)
            return INT64_MAX;
        bytes += strtoll(line + strlen(labels[i]), NULL, 10) * 1024;
    }
    return bytes;
}

static void measure_volume(struct space_guard *g, struct guarded_volume *v, struct space_view *view)
{
    struct statvfs inside;
    struct stat image;

    (void)g;
    if (stat(v->image, &image) < 0)
        return;
    v->has_holes = image.st_blocks * 512 < image.st_size;
    if (!v->has_holes)
        return;
    if (statvfs(v->data, &inside) == 0)
        space_note_usage(&v->growth, (int64_t)((inside.f_blocks - inside.f_bfree) * inside.f_frsize),
                         clock_mono_ms());
    view->volume_count++;
    view->hole_bytes += image.st_size - image.st_blocks * 512;
    view->growth_bytes += space_recent_growth(&v->growth);
}

static void apply_decision(struct space_guard *g, struct guarded_volume *v, struct space_view *view)
{
    bool was_stopped = atomic_load(&v->is_stopped);
    bool stop = v->has_holes && space_must_stop(view, was_stopped);
    err_t e = limit_set_stopped(v->dir, stop); /* every time: the loop may have replaced the file */

    if (e && !v->has_failed)
        log_event(LOG_ERROR, "volume_not_limited", "dir=%s reason=\"%s\"", v->dir, err_text(e));
    v->has_failed = e != ERR_OK;
    if (e || stop == was_stopped)
        return;
    log_event(stop ? LOG_ERROR : LOG_INFO, stop ? "writes_stopped" : "writes_resumed",
              "dir=%s disk_free_bytes=%lld after_writeback=%lld", v->dir, (long long)view->free_bytes,
              (long long)space_left(view));
    v->reclaimed_at_bytes = 0;
    atomic_store(&v->is_stopped, stop);
    if (!atomic_exchange(&g->is_notifying, true))
        loop_post(g->loop, &g->notify);
}

/* Writes the dirty pages while they fit, and returns the blocks of deleted files to the disk. */
static void reclaim_blocks(struct space_guard *g, struct guarded_volume *v, struct space_view *view)
{
    struct fstrim_range everything = { .len = UINT64_MAX };
    int fd;

    (void)g;
    if (!atomic_load(&v->is_stopped) || v->growth.used_bytes == v->reclaimed_at_bytes ||
        clock_mono_ms() - v->reclaimed_ms < RECLAIM_MS)
        return;
    fd = open(v->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    if (space_left(view) > 0 && syncfs(fd) == 0)
        space_note_synced(&v->growth);
    (void)ioctl(fd, FITRIM, &everything); /* not every disk supports it */
    close(fd);
    v->reclaimed_ms = clock_mono_ms();
    v->reclaimed_at_bytes = v->growth.used_bytes;
}

/* Returns the time until the next check. Dirty pages are counted first, so that none is missed. */
static int check_disk(struct space_guard *g)
{
    struct space_view view = { .dirty_bytes = read_dirty_bytes() };
    struct statvfs disk;

    visit_volumes(g, measure_volume, &view);
    if (statvfs(g->data_dir, &disk) < 0)
        return CHECK_MS;
    view.free_bytes = (int64_t)(disk.f_bavail * disk.f_frsize);
    visit_volumes(g, apply_decision, &view);
    visit_volumes(g, reclaim_blocks, &view);
    return view.volume_count && space_left(&view) < TIGHT_BYTES ? TIGHT_CHECK_MS : CHECK_MS;
}

static void *run_checks(void *arg)
{
    for (;;)
        (void)poll(NULL, 0, check_disk(arg));
    return NULL;
}

/* With all signals blocked: the loop receives them through a signalfd. */
static void start_thread(struct space_guard *g)
{
    sigset_t all, before;
    pthread_t thread;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    g->has_thread = pthread_create(&thread, NULL, run_checks, g) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (g->has_thread)
        pthread_detach(thread);
    else
        log_event(LOG_ERROR, "space_not_guarded", "reason=\"no thread could be started\"");
}

static void on_notify(struct loop_task *t)
{
    struct space_guard *g = container_of(t, struct space_guard, notify);

    atomic_store(&g->is_notifying, false);
    g->changed(g->ctx);
}

struct space_guard *space_guard_new(struct loop *loop, const char *data_dir, void (*changed)(void *ctx),
                                    void *ctx)
{
    struct space_guard *g = mem_new(struct space_guard);

    g->loop = loop;
    g->data_dir = data_dir;
    g->changed = changed;
    g->ctx = ctx;
    g->notify.run = on_notify;
    pthread_mutex_init(&g->lock, NULL);
    pthread_cond_init(&g->visited, NULL);
    list_init(&g->volumes);
    return g;
}

/* Only the loop changes the list, so it reads it without the lock. */
static struct guarded_volume *find_volume(struct space_guard *g, const char *dir)
{
    if (!g)
        return NULL;
    list_each (node, &g->volumes)
        if (strcmp(list_item(node, struct guarded_volume, node)->dir, dir) == 0)
            return list_item(node, struct guarded_volume, node);
    return NULL;
}

void space_guard_add(struct space_guard *g, const char *dir, const char *image_name)
{
    OWNED_MEM char *image = mem_printf("%s/%s", dir, image_name);
    struct guarded_volume *v;

    if (!g || find_volume(g, dir) || !fs_exists(image))
        return;
    v = mem_new(struct guarded_volume);
    v->dir = mem_strdup(dir);
    v->image = mem_strdup(image);
    v->data = mem_printf("%s/data", dir);
    atomic_store(&v->is_stopped, limit_is_stopped(dir));
    pthread_mutex_lock(&g->lock);
    list_push(&g->volumes, &v->node);
    pthread_mutex_unlock(&g->lock);
    if (!g->has_thread)
        start_thread(g);
}

void space_guard_remove(struct space_guard *g, const char *dir)
{
    struct guarded_volume *v = find_volume(g, dir);

    if (!v)
        return;
    pthread_mutex_lock(&g->lock);
    while (g->visiting == v)
        pthread_cond_wait(&g->visited, &g->lock);
    list_remove(&v->node);
    pthread_mutex_unlock(&g->lock);
    mem_free(v->dir);
    mem_free(v->image);
    mem_free(v->data);
    mem_free(v);
}

bool space_guard_has_stopped(struct space_guard *g, const char *dir)
{
    struct guarded_volume *v = find_volume(g, dir);

    return v && atomic_load(&v->is_stopped);
}
