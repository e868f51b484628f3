/* fs_memory - reads that do not wait for a device.
 *
 * Between fs_memory_only and fs_memory_end the preads of fs_posix() by this thread give what the page
 * cache holds, its opens (but those that make files) find what the cache of names holds, and fs_list lists
 * what another thread has listed just now. For what is not there they answer ERR_BUSY: `ret` then says what
 * to read first, on another thread, before the next try (broker/log/files/preload.h does both). File systems
 * and kernels that cannot tell read as always. */
#ifndef KLAMM_COMMON_FS_MEMORY_H
#define KLAMM_COMMON_FS_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/err.h"

/* The first thing that was missing. */
struct fs_miss {
    int fd; /* its own: the reader may close the file at once; -1: there was none to be had */
    char *path; /* to be opened, and `fd` is a directory above it; NULL: `fd` is to be read */
    int64_t offset;
    size_t n; /* 0: all was there */
};

/* `opened`: fs_memory_path of what another thread has opened just now, or 0. That is opened all the same:
 * not every file system remembers a name that is not there. */
void fs_memory_only(struct fs_miss *ret, uint64_t opened);
uint64_t fs_memory_path(const char *path); /* stands for it; not 0 */
void fs_memory_end(void);
void fs_miss_done(struct fs_miss *m);

/* Whether fs_memory_only holds on this thread. */
bool fs_memory_holds(void);
/* As pread(2) under fs_memory_only: EAGAIN notes the miss. For fs_posix(). */
ssize_t fs_memory_pread(int fd, void *p, size_t n, int64_t offset);

/* As open(2) of a file that is there, under fs_memory_only: EAGAIN notes the miss. For fs_posix(). */
int fs_memory_open(const char *path, int flags);

/* Whether the names in the directory `path` may be listed: another thread has just done so. False notes the
 * miss. For fs_list. */
bool fs_memory_lists(const char *path);

/* A reader that looked ahead by fs_memory_span says what it lacks. Returns ERR_BUSY. */
err_t fs_memory_lacks(int fd, int64_t offset, size_t n);

/* How many of the `n` bytes at `offset` are in memory, from the first one on, by steps of 64 KiB. */
size_t fs_memory_span(int fd, int64_t offset, size_t n);

#endif
