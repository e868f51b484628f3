#include "broker/server/writeback.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broker/server/broker.h"
#include "common/fs.h"
#include "common/log.h"

enum { PROC_BYTES_MAX = 256 * 1024, TOLD_MS = 60 * 1000, FOLLOWER_SHARE = 4, REST_MS_MIN = 10 };

struct writeback {
    struct write_pace pace;
    const char *vmstat;
    char *group;      /* the cgroup's directory; NULL: none limits this process */
    int64_t told_ms;  /* when the log last said that writers are held back; 0: never */
};

/* --- what the kernel says --- */

/* The number after `name` at a line's begin; 0 when there is none. */
static int64_t field(const char *text, const char *name)
{
    size_t n = strlen(name);

    for (const char *at = text; at && *at; at = strchr(at, '\n')) {
        at += *at == '\n';
        if (strncmp(at, name, n) == 0 && at[n] == ' ')
            return strtoll(at + n, NULL, 10);
    }
    return 0;
}

struct write_backlog writeback_machine(const char *vmstat, int64_t page)
{
    return (struct write_backlog){
        .waiting = page * (field(vmstat, "nr_dirty") + field(vmstat, "nr_writeback")),
        .limit = page / 2 * (field(vmstat, "nr_dirty_threshold") +
                             field(vmstat, "nr_dirty_background_threshold")),
        .written = page * field(vmstat, "nr_written"),
    };
}

struct write_backlog writeback_group(const char *vmstat, int64_t page, const char *stat, int64_t max,
                                     int64_t used)
{
    struct write_backlog all = writeback_machine(vmstat, page);
    int64_t cache = page * (field(vmstat, "nr_free_pages") + field(vmstat, "nr_active_file") +
                            field(vmstat, "nr_inactive_file"));
    int64_t own = field(stat, "active_file") + field(stat, "inactive_file") + (max > used ? max - used : 0);

    return (struct write_backlog){
        .waiting = field(stat, "file_dirty") + field(stat, "file_writeback"),
        .limit = cache > own ? (int64_t)((double)all.limit * (double)own / (double)cache) : all.limit,
        .written = all.written,
    };
}

/* A number, or "max". */
static int64_t group_number(const char *group, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/%s", group, name);
    OWNED_BUF text = { 0 };

    if (fs_read_proc(path, PROC_BYTES_MAX, &text) || strncmp(buf_text(&text), "max", 3) == 0)
        return INT64_MAX;
    return strtoll(buf_text(&text), NULL, 10);
}

/* The nearest group above this process with a limit. */
static char *limiting_group(void)
{
    static const char root[] = "/sys/fs/cgroup";
    OWNED_BUF self = { 0 };
    const char *own;
    char *path, *slash;

    if (fs_read_proc("/proc/self/cgroup", PROC_BYTES_MAX, &self))
        return NULL;
    own = strstr(buf_text(&self), "0::/");
    if (!own)
        return NULL;
    path = mem_printf("%s%.*s", root, (int)strcspn(own + 3, "\n"), own + 3);
    while (group_number(path, "memory.max") == INT64_MAX) {
        slash = strrchr(path, '/');
        if (slash < path + sizeof(root) - 1) {
            mem_free(path);
            return NULL;
        }
        *slash = '\0';
    }
    return path;
}

static double part(const struct write_backlog *l)
{
    return l->limit > 0 ? (double)l->waiting / (double)l->limit : 0;
}

/* The kernel asks both, the machine and the group. */
static struct write_backlog backlog(const struct writeback *w)
{
    OWNED_BUF vmstat = { 0 }, stat = { 0 };
    OWNED_MEM char *path = w->group ? mem_printf("%s/memory.stat", w->group) : NULL;
    int64_t page = sysconf(_SC_PAGESIZE);
    struct write_backlog all, group;

    if (fs_read_proc(w->vmstat, PROC_BYTES_MAX, &vmstat))
        return (struct write_backlog){ 0 };
    all = writeback_machine(buf_text(&vmstat), page);
    if (!path || fs_read_proc(path, PROC_BYTES_MAX, &stat))
        return all;
    group = writeback_group(buf_text(&vmstat), page, buf_text(&stat), group_number(w->group, "memory.max"),
                            group_number(w->group, "memory.current"));
    return part(&group) > part(&all) ? group : all;
}

/* --- who waits --- */

struct writeback *writeback_new(const char *vmstat)
{
    struct writeback *w = mem_new(struct writeback);

    w->vmstat = vmstat;
    w->group = limiting_group();
    return w;
}

struct writeback *writeback_free(struct writeback *w)
{
    if (w)
        mem_free(w->group);
    mem_free(w);
    return NULL;
}

static void tell(struct writeback *w, const struct write_backlog *l, int64_t now_ms)
{
    if (w->pace.rate_per_ms <= 0 || (w->told_ms && now_ms - w->told_ms < TOLD_MS))
        return;
    w->told_ms = now_ms;
    log_event(
        LOG_WARN, "writers_held_back",
        "reason=\"the disk cannot keep up with writes\" unwritten_mb=%lld limit_mb=%lld disk_mb_per_s=%.0f",
        (long long)(l->waiting / 1000000), (long long)(l->limit / 1000000), w->pace.taken_per_ms / 1000);
}

static int64_t wait_ms(struct broker *b, double *clear_ms, int64_t bytes, int64_t share)
{
    struct writeback *w = b->writeback;
    int64_t now_ms;

    if (!w)
        return 0;
    now_ms = loop_now_ms(b->loop);
    if (write_pace_due(&w->pace, bytes, now_ms)) {
        struct write_backlog l = backlog(w);

        write_pace_look(&w->pace, &l, now_ms);
        tell(w, &l, now_ms);
    }
    return write_pace_wait_ms(&w->pace, clear_ms, bytes / share, now_ms);
}

int32_t writeback_of_client(struct broker *b, struct request *r, int64_t bytes)
{
    int64_t ms = wait_ms(b, request_clear_ms(r), bytes, 1);

    if (ms)
        request_mute(r, ms);
    return (int32_t)ms;
}

/* Followers go before clients, lest they fall out of the in-sync set. A rest shorter than a look costs more
 * than it holds back; it is not forgotten. */
int64_t writeback_of_follower(struct broker *b, double *clear_ms, int64_t bytes)
{
    int64_t ms = wait_ms(b, clear_ms, bytes, FOLLOWER_SHARE);

    return ms < REST_MS_MIN ? 0 : ms;
}
