/* preload - reads parts of files into the page cache, on threads of its own, so that the loop's thread
 * never waits for a device (common/fs_memory.h says what is missing). A reader:
 *
 *     do {
 *         preload_look(w);
 *         e = log_read(...);
 *     } while (!preload_looked(p, w, &e));
 *
 * With ERR_BUSY a part is not in memory: `ready` hears when to look again.
 *
 * Threads are made as they are needed, none before the first and PRELOAD_THREADS at most, and half of
 * them at most read from one device: who reads from a slow disk holds up nobody else's.
 *
 * All functions on the loop's thread. */
#ifndef KLAMM_BROKER_LOG_FILES_PRELOAD_H
#define KLAMM_BROKER_LOG_FILES_PRELOAD_H

#include <stddef.h>
#include <stdint.h>

#include "common/fs_memory.h"
#include "common/loop.h"

enum {
    PRELOAD_THREADS = 16,
    PRELOAD_BYTES_MIN = 128 * 1024,
    PRELOAD_BYTES_MAX = 1024 * 1024,
    PRELOAD_MISSES_MAX = 10000, /* of one wait: memory is so short that what was read in is gone again */
};

struct preload;
struct preload_job;

/* In the caller's object, zeroed but for the first two. */
struct preload_wait {
    void (*ready)(struct preload_wait *w); /* read, or failed: the next look tells; NULL is fine */
    size_t least;                          /* bytes to read in at once, for who reads on from there */
    struct preload_job *job;               /* NULL: nothing is under way */
    struct fs_miss miss;                   /* of the look that goes on */
    unsigned misses;                       /* so far; who has come forward may begin anew */
    uint64_t opened;                       /* the file that was opened for it last */
    err_t error;                           /* what the device said of `failed` */
    struct preload_part {
        dev_t device;
        uint64_t file; /* its inode, or what stands for a path */
        int64_t offset;
        size_t n;
    } failed;
};

struct preload *preload_new(struct loop *loop);
/* NULL is fine. Waits for what is being read; nobody is told any more. */
struct preload *preload_free(struct preload *p);
DEFINE_OWNED(preload)

/* From here to preload_looked the reads of fs_posix() by this thread give what is in memory. */
void preload_look(struct preload_wait *w);
/* `e` is what the reads came to. ERR_BUSY afterwards: something is missing and being read in, or will be
 * looked for again when what `w` waits for already is there. What the device refused to give ends with
 * its error. False: nobody else can read it, so the next look waits for the device. */
bool preload_looked(struct preload *p, struct preload_wait *w, err_t *e);

/* For a reader that goes on from there: nothing when it is in memory or being read, or when the device has
 * many such reads waiting. */
void preload_ahead(struct preload *p, int fd, int64_t offset);
/* It is read all the same, and `ready` not called. */
void preload_forget(struct preload_wait *w);

#endif
