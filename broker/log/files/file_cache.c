#include "broker/log/files/file_cache.h"

#include <sys/resource.h>

#include "broker/log/files/file_pin.h"
#include "broker/log/files/segment.h"
#include "common/invariant.h"
#include "common/mem.h"

enum {
    VISITS_MAX = 256, /* bounds one eviction when most segments cannot be closed */
    SHED_FILES = 8,
    FLUSH_FILES_MIN = 4,
};

struct file_cache {
    struct list open;       /* file_cache_entry.node, least recently used first */
    unsigned segments;      /* in `open` */
    unsigned files;         /* of those segments */
    unsigned reserved, held, stuck;
    unsigned files_max;
    int first_spare_fd;
    bool crowded;           /* the last open returned a spare descriptor, and too few could be closed */
};

static void read_limit(struct file_cache *c)
{
    struct rlimit r;
    int limit = getrlimit(RLIMIT_NOFILE, &r) || r.rlim_cur > INT32_MAX ? INT32_MAX : (int)r.rlim_cur;

    c->files_max = (unsigned)limit / 2;
    c->first_spare_fd = limit - limit / 8;
}

struct file_cache *file_cache_new(void)
{
    struct file_cache *c = mem_new(struct file_cache);

    list_init(&c->open);
    read_limit(c);
    return c;
}

struct file_cache *file_cache_free(struct file_cache *c)
{
    INVARIANT(!c || (!c->segments && !c->files && !c->reserved && !c->held && !c->stuck));
    mem_free(c);
    return NULL;
}

static void set_entry(struct file_cache_entry *e, unsigned files, bool stuck)
{
    struct file_cache *c = e->cache;

    if (files && !e->files) {
        list_push(&c->open, &e->node);
        c->segments++;
    } else if (!files && e->files) {
        list_remove(&e->node);
        c->segments--;
    }
    c->files = c->files - e->files + files;
    c->stuck = c->stuck - e->stuck + stuck;
    e->files = (uint8_t)files;
    e->stuck = stuck;
}

void file_cache_recount(struct segment *s)
{
    int files = (s->fd >= 0) + (s->index.offset.fd >= 0) + (s->index.time.fd >= 0);

    if (s->cached.cache)
        set_entry(&s->cached, (unsigned)files, s->cached.stuck && s->fd >= 0 && s->dirty);
}

void file_cache_touch(struct segment *s)
{
    struct file_cache_entry *e = &s->cached;

    if (!e->files || e->node.next == &e->cache->open)
        return;
    list_remove(&e->node);
    list_push(&e->cache->open, &e->node);
}

static void close_segment(struct segment *s)
{
    s->index.cold |= s->index.offset.fd >= 0 && s->index.time.fd >= 0;
    segment_close_files(s);
    if (s->fd >= 0 && !segment_is_held(s))
        set_entry(&s->cached, s->cached.files, true);
}

/* Returns how many descriptors were closed. Segments that stay open go to the back. */
static unsigned evict(struct file_cache *c, unsigned wanted, const struct segment *keep)
{
    unsigned before = c->files, visits = c->segments < VISITS_MAX ? c->segments : VISITS_MAX;

    for (; visits && before - c->files < wanted; visits--) {
        struct segment *s = list_item(c->open.next, struct segment, cached.node);

        if (s != keep)
            close_segment(s);
        file_cache_touch(s);
    }
    return before - c->files;
}

/* The kernel returns the lowest free descriptor, so all below `fd` are in use. Some above it may be too,
 * which the factor allows for. */
static unsigned count_excess(const struct file_cache *c, int fd)
{
    unsigned used = c->files + c->reserved;
    unsigned over_bound = used > c->files_max ? used - c->files_max : 0;
    unsigned over_spare = fd >= c->first_spare_fd ? 2 * (unsigned)(fd - c->first_spare_fd) + SHED_FILES : 0;

    return over_bound > over_spare ? over_bound : over_spare;
}

void file_cache_note_open(struct segment *s, int fd)
{
    struct file_cache *c = s->cached.cache;
    unsigned excess;

    if (!c)
        return;
    file_cache_recount(s);
    file_cache_touch(s);
    c->crowded = false;
    if (!count_excess(c, fd))
        return;
    read_limit(c); /* it can be changed while the broker runs */
    excess = count_excess(c, fd);
    c->crowded = evict(c, excess, s) < excess && fd >= c->first_spare_fd;
}

void file_cache_add(struct file_cache *c, struct segment *s)
{
    INVARIANT(!s->cached.cache);
    s->cached.cache = c;
    if (segment_is_held(s))
        file_cache_count_held(s, 1);
    file_cache_recount(s);
    if (s->cached.files)
        file_cache_note_open(s, s->fd);
}

void file_cache_remove(struct segment *s)
{
    if (!s->cached.cache)
        return;
    if (segment_is_held(s))
        file_cache_count_held(s, -1);
    set_entry(&s->cached, 0, false);
    s->cached.cache = NULL;
}

void file_cache_count_held(struct segment *s, int change)
{
    if (s->cached.cache)
        s->cached.cache->held += (unsigned)change;
}

bool file_cache_shed(struct file_cache *c, const struct segment *keep)
{
    if (!c)
        return false;
    read_limit(c);
    return evict(c, count_excess(c, 0) + SHED_FILES, keep) > 0;
}

bool file_cache_reserve(struct file_cache *c)
{
    if (!c)
        return true;
    if (c->reserved >= c->files_max / 16)
        return false;
    c->reserved++;
    return true;
}

void file_cache_unreserve(struct file_cache *c, unsigned n)
{
    INVARIANT(!c || c->reserved >= n);
    if (c)
        c->reserved -= n;
}

bool file_cache_may_hold(const struct segment *s)
{
    const struct file_cache *c = s->cached.cache;

    return !c || segment_is_held(s) || (c->held < c->files_max / 2 && (s->fd >= 0 || !c->crowded));
}

bool file_cache_may_dirty(const struct file_cache *c)
{
    return !c || !c->stuck || (c->stuck < c->files_max / 2 && !c->crowded);
}

bool file_cache_wants_flushes(const struct file_cache *c)
{
    return c && (c->stuck || file_pins_are_scarce());
}

unsigned file_cache_flush_share(const struct file_cache *c)
{
    return c ? c->files_max / 32 + FLUSH_FILES_MIN : UINT32_MAX;
}
