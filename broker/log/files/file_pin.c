#include "broker/log/files/file_pin.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "common/fs.h"

enum { PIN_BYTES = 1, DEFAULT_MAP_COUNT = 65530, NUMBER_BYTES_MAX = 32 };

static pthread_once_t limit_once = PTHREAD_ONCE_INIT;
static long limit;
static atomic_long used;

static void read_limit(void)
{
    OWNED_BUF text = { 0 };
    long count = 0;

    if (!fs_read_proc("/proc/sys/vm/max_map_count", NUMBER_BYTES_MAX, &text))
        count = strtol(buf_text(&text), NULL, 10);
    limit = (count > 0 ? count : DEFAULT_MAP_COUNT) / 4 * 3;
}

static long get_limit(void)
{
    pthread_once(&limit_once, read_limit);
    return limit;
}

struct file_pin *file_pin_new(int fd, bool required)
{
    void *page = MAP_FAILED;

    if (atomic_fetch_add(&used, 1) < (required ? get_limit() : get_limit() / 2))
        page = mmap(NULL, PIN_BYTES, PROT_NONE, MAP_SHARED, fd, 0);
    if (page != MAP_FAILED)
        return page;
    atomic_fetch_sub(&used, 1);
    return NULL;
}

struct file_pin *file_pin_free(struct file_pin *p)
{
    if (p) {
        (void)munmap(p, PIN_BYTES);
        atomic_fetch_sub(&used, 1);
    }
    return NULL;
}

/* The kernel syncs the mapped range, but reports the errors of the whole file. */
err_t file_pin_check(struct file_pin *p)
{
    return p && msync(p, PIN_BYTES, MS_SYNC) ? ERR_IO : ERR_OK;
}

bool file_pins_are_scarce(void)
{
    long n = atomic_load_explicit(&used, memory_order_relaxed);

    return n && n > get_limit() / 8 * 7;
}
