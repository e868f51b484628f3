#include "common/fs_memory.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"

enum { STEP = 64 * 1024, CACHESTAT = 451 /* in every architecture; C libraries do not know it yet */ };

static __thread struct fs_miss *misses;
static __thread uint64_t opened_elsewhere;

void fs_memory_only(struct fs_miss *ret, uint64_t opened)
{
    *ret = (struct fs_miss){ .fd = -1 };
    misses = ret;
    opened_elsewhere = opened;
}

uint64_t fs_memory_path(const char *path)
{
    uint64_t sum = 14695981039346656037u;

    for (; *path; path++)
        sum = (sum ^ (unsigned char)*path) * 1099511628211u;
    return sum | 1;
}

void fs_memory_end(void)
{
    misses = NULL;
}

void fs_miss_done(struct fs_miss *m)
{
    if (m->fd >= 0)
        close(m->fd);
    mem_free(m->path);
    *m = (struct fs_miss){ .fd = -1 };
}

bool fs_memory_holds(void)
{
    return misses;
}

/* Pages that hold some of the `n` bytes at `offset`. */
static uint64_t pages_of(int64_t offset, int64_t n)
{
    int64_t page = sysconf(_SC_PAGESIZE);

    return n > 0 ? (uint64_t)((offset + n - 1) / page - offset / page + 1) : 0;
}

/* A read that finds nothing sends for it, also when it must not wait for it, and with a device that hangs
 * the sending alone may wait. So the kernel is asked first, when it is new enough to tell. */
static bool is_cached(int fd, int64_t offset, size_t n)
{
    struct { uint64_t offset, n; } range = { (uint64_t)offset, n };
    struct { uint64_t cached, dirty, writeback, evicted, recently_evicted; } ret;
    struct stat st;

    if (!n || syscall(CACHESTAT, fd, &range, &ret, 0) || ret.cached >= pages_of(offset, (int64_t)n))
        return true;
    return !fstat(fd, &st) && st.st_size < offset + (int64_t)n &&
           ret.cached >= pages_of(offset, st.st_size - offset);
}

/* A file system without the flag has no other way. */
static ssize_t read_now(int fd, void *p, size_t n, int64_t offset)
{
    struct iovec v = { p, n };
    ssize_t got = preadv2(fd, &v, 1, offset, RWF_NOWAIT);

    return got < 0 && errno == EOPNOTSUPP ? pread(fd, p, n, offset) : got;
}

err_t fs_memory_lacks(int fd, int64_t offset, size_t n)
{
    if (!misses->n)
        *misses = (struct fs_miss){ .fd = fcntl(fd, F_DUPFD_CLOEXEC, 0), .offset = offset, .n = n };
    return ERR_BUSY;
}

/* EAGAIN: the kernel would have to ask the device for a name or an inode. */
static int open_known(const char *path, int flags)
{
    struct open_how how = { .flags = (unsigned)flags | O_CLOEXEC, .resolve = RESOLVE_CACHED };
    int fd = (int)syscall(SYS_openat2, AT_FDCWD, fs_local(path), &how, sizeof(how));

    return fd < 0 && (errno == ENOSYS || errno == EINVAL) ? open(fs_local(path), flags | O_CLOEXEC) : fd;
}

/* Says which device the path is on. */
static int open_above(const char *path)
{
    OWNED_MEM char *above = mem_strdup(path);
    char *slash;
    int fd = -1;

    while (fd < 0 && (slash = strrchr(above, '/')) && slash != above) {
        *slash = '\0';
        fd = open_known(above, O_PATH);
    }
    return fd < 0 ? open(*path == '/' ? "/" : ".", O_PATH | O_CLOEXEC) : fd;
}

static void lacks_path(const char *path)
{
    if (!misses->n)
        *misses = (struct fs_miss){ .fd = open_above(path), .path = mem_strdup(path), .n = 1 };
}

static bool is_opened(const char *path)
{
    return opened_elsewhere && opened_elsewhere == fs_memory_path(path);
}

bool fs_memory_lists(const char *path)
{
    if (!misses || is_opened(path))
        return true;
    lacks_path(path);
    errno = EAGAIN;
    return false;
}

int fs_memory_open(const char *path, int flags)
{
    int fd = open_known(path, flags);

    if (fd >= 0 || errno != EAGAIN)
        return fd;
    if (is_opened(path))
        return open(fs_local(path), flags | O_CLOEXEC);
    lacks_path(path);
    errno = EAGAIN;
    return -1;
}

ssize_t fs_memory_pread(int fd, void *p, size_t n, int64_t offset)
{
    ssize_t got = -1;

    errno = EAGAIN;
    if (is_cached(fd, offset, n))
        got = read_now(fd, p, n, offset);
    if (got < 0 && errno == EAGAIN) {
        (void)fs_memory_lacks(fd, offset, n);
        errno = EAGAIN;
    }
    return got;
}

static bool is_there(int fd, int64_t offset)
{
    char byte;

    return read_now(fd, &byte, 1, offset) >= 0 || errno != EAGAIN;
}

size_t fs_memory_span(int fd, int64_t offset, size_t n)
{
    bool all = is_cached(fd, offset, n);

    for (size_t at = 0; at < n; at += STEP) {
        size_t part = n - at < STEP ? n - at : STEP;

        if ((!all && !is_cached(fd, offset + (int64_t)at, part)) || !is_there(fd, offset + (int64_t)at))
            return at;
    }
    return n && !is_there(fd, offset + (int64_t)n - 1) ? (n - 1) / STEP * STEP : n;
}
