#include "broker/tiering/remote_cache.h"

#include <pthread.h>
#include <sys/resource.h>

#include "broker/tiering/tiering_internal.h"
#include "common/log.h"

enum {
    FAILURE_MS = 1000,
    IN_USE_MS = 1000, /* a reader does not evict what another has loaded or used within this time */
    IDLE_MS = 10000,  /* nor does read-ahead within this time */
    EXPIRY_MS = 60000,
    ENTRY_BYTES = 1024,
    READER_NICE = 10,
    REUSED_BYTES_MIN = 512 << 10, /* the allocator reuses smaller buffers by itself */
    REUSED_STEP_BYTES = 128 << 10,
    SPARES_MAX = 32,
};

struct entry_key {
    struct uuid topic_id;
    int64_t end;
    uint64_t nonce;
    int32_t partition, number;
};

struct buffer {
    uint8_t *p;
    size_t n;
};

struct entry {
    struct remote_cached visible;
    struct job job;
    struct remote_cache *cache;
    struct list node; /* in one of the cache's lists, unless it is loading */
    struct entry_key key;
    int64_t bytes, used_ms, loaded_ms;
    struct buffer memory; /* of a block */
    /* The load's own copies. */
    struct remote_place place;
    struct remote_segment segment;
    struct remote_block_entry block;
    struct remote_cached outcome;
    struct why why;
};

struct remote_cache {
    struct tiering *all;
    pthread_t reactor;
    struct map entries;
    struct list consumed, in_use; /* each with the least recently used first */
    struct list retired;          /* evicted in this turn, and possibly still referenced */
    struct loop_timer reap, expiry;
    int64_t bytes, limit;
    struct buffer spares[SPARES_MAX]; /* the oldest first */
    unsigned spares_n;
    int64_t spare_bytes;
    int64_t quiet_until_ms[ERR_AGAIN + 1]; /* limits the logging of each kind of failure */
};

static uint8_t *remove_spare(struct remote_cache *c, unsigned i)
{
    uint8_t *p = c->spares[i].p;

    c->spare_bytes -= (int64_t)c->spares[i].n;
    memmove(&c->spares[i], &c->spares[i + 1], (--c->spares_n - i) * sizeof(*c->spares));
    return p;
}

static void trim_spares(struct remote_cache *c, int64_t limit)
{
    while (c->spares_n == SPARES_MAX || (c->spares_n && c->bytes + c->spare_bytes > limit))
        mem_free(remove_spare(c, 0));
}

static void add_spare(struct remote_cache *c, struct buffer b)
{
    if (!b.p || b.n < REUSED_BYTES_MIN) {
        mem_free(b.p);
        return;
    }
    c->spares[c->spares_n++] = b;
    c->spare_bytes += (int64_t)b.n;
    trim_spares(c, c->bytes ? c->limit : 0); /* an empty cache has no expiry timer to free them */
}

/* NULL if there is none of this size. */
static uint8_t *take_spare(struct remote_cache *c, size_t n)
{
    for (unsigned i = c->spares_n; i > 0; i--)
        if (c->spares[i - 1].n == n)
            return remove_spare(c, i - 1);
    return NULL;
}

static void reap_entries(struct loop_timer *timer)
{
    struct remote_cache *c = container_of(timer, struct remote_cache, reap);

    list_each_item (e, &c->retired, struct entry, node) {
        remote_index_done(&e->visible.index);
        add_spare(c, e->memory);
        mem_free(e);
    }
    list_init(&c->retired);
}

static void evict_entry(struct remote_cache *c, struct entry *e)
{
    (void)map_remove(&c->entries, &e->key, sizeof(e->key));
    c->bytes -= e->bytes;
    list_remove(&e->node);
    list_push(&c->retired, &e->node);
    loop_timer_in(c->all->b->loop, &c->reap, 0);
}

/* Evicts from the front of `from` while the cache exceeds `target` and the entry is `age_ms` old. */
static void evict_older(struct remote_cache *c, struct list *from, int64_t target, int64_t age_ms)
{
    while (c->bytes > target && !list_empty(from)) {
        struct entry *e = list_item(from->next, struct entry, node);

        if (tier_now_ms(c->all) - e->used_ms < age_ms)
            return;
        evict_entry(c, e);
    }
}

static void expire_entries(struct loop_timer *timer)
{
    struct remote_cache *c = container_of(timer, struct remote_cache, expiry);

    evict_older(c, &c->consumed, 0, IDLE_MS);
    evict_older(c, &c->in_use, 0, EXPIRY_MS);
    trim_spares(c, 0);
    if (c->bytes)
        loop_timer_in(c->all->b->loop, timer, IDLE_MS);
}

/* Read-ahead leaves a quarter of the cache to the blocks that readers are waiting for. */
static bool make_room(struct remote_cache *c, int64_t bytes, bool is_read_ahead)
{
    int64_t target = (is_read_ahead ? c->limit - c->limit / 4 : c->limit) - bytes;

    evict_older(c, &c->consumed, target, 0);
    evict_older(c, &c->in_use, target, is_read_ahead ? IDLE_MS : IN_USE_MS);
    return c->bytes <= target || (!is_read_ahead && !c->bytes);
}

static void touch_entry(struct entry *e, struct list *to)
{
    e->used_ms = tier_now_ms(e->cache->all);
    list_remove(&e->node);
    list_push(to, &e->node);
}

/* Read-ahead comes in bursts, which must not keep the reactor from the CPU. On Linux, niceness belongs to a
 * thread. The reactor runs a job itself if no thread can start. */
static void lower_priority(const struct remote_cache *c)
{
    static _Thread_local bool is_lowered;

    if (!is_lowered && !pthread_equal(pthread_self(), c->reactor))
        (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + READER_NICE);
    is_lowered = true;
}

static err_t load_block(struct entry *e, struct remote_block *ret)
{
    if (!e->memory.p)
        e->memory.p = mem_try(e->memory.n);
    if (!e->memory.p)
        return why(&e->why, ERR_NOMEM, "not enough memory to read %zu bytes", e->memory.n);
    if (remote_is_small(&e->segment))
        return remote_read_small(&e->place, &e->segment, e->memory.p, ret, &e->why);
    return remote_read_block(&e->place, &e->segment, (uint32_t)e->key.number, &e->block, e->memory.p, ret,
                             &e->why);
}

static void run_load(struct job *j)
{
    struct entry *e = container_of(j, struct entry, job);
    struct remote_cached *out = &e->outcome;

    lower_priority(e->cache);
    if (e->key.number == REMOTE_PART_INDEX)
        out->result = remote_load_index(&e->place, &e->segment, &out->index, &e->why);
    else
        out->result = load_block(e, &out->block);
}

static void report_load(struct entry *e, struct tier_partition *t)
{
    struct remote_cache *c = e->cache;
    err_t result = e->outcome.result;

    tier_count(t, TRAFFIC_REMOTE_FETCHES, 1);
    if (!result) {
        tier_count(t, TRAFFIC_REMOTE_FETCH_BYTES, e->visible.block.batches.n);
        return;
    }
    tier_count(t, TRAFFIC_REMOTE_FETCHES_FAILED, 1);
    tier_note_read(t, &e->segment, result, &e->why);
    if (tier_now_ms(c->all) < c->quiet_until_ms[result])
        return;
    c->quiet_until_ms[result] = tier_now_ms(c->all) + IDLE_MS;
    log_event(LOG_ERROR, "remote_read_failed", "topic=%s partition=%d error=%s reason=\"%s\"",
              t->p->topic->name, t->p->index, err_name(result), e->why.text);
}

static void end_load(struct job *j)
{
    struct entry *e = container_of(j, struct entry, job);
    struct remote_cache *c = e->cache;
    struct partition *p =
        topic_partition(replicas_topic_by_id(&c->all->b->replicas, &e->key.topic_id), e->key.partition);

    e->outcome.read_ahead = e->visible.read_ahead;
    e->visible = e->outcome;
    e->loaded_ms = tier_now_ms(c->all);
    if (e->visible.result == ERR_BUSY) /* the store's own meaning */
        e->visible.result = ERR_UNREACHABLE;
    if (e->visible.result) {
        c->bytes -= e->bytes - ENTRY_BYTES;
        e->bytes = ENTRY_BYTES;
        add_spare(c, e->memory);
        e->memory.p = NULL;
    }
    touch_entry(e, e->visible.result ? &c->consumed : &c->in_use);
    if (!p || !p->tier)
        return;
    report_load(e, p->tier);
    tier_wake_readers(p);
}

static size_t count_read_bytes(const struct remote_part *part)
{
    if (part->number == REMOTE_PART_INDEX)
        return REMOTE_HEAD_BYTES_MAX;
    return remote_is_small(part->segment) ? part->segment->object_bytes
                                          : (size_t)part->entry.bytes + SECTION_TAG_BYTES;
}

/* Rounding lets blocks of similar sizes share their buffers. */
static size_t size_buffer(const struct remote_part *part)
{
    size_t n = count_read_bytes(part);

    return n < REUSED_BYTES_MIN ? n : (n + REUSED_STEP_BYTES - 1) / REUSED_STEP_BYTES * REUSED_STEP_BYTES;
}

static int64_t estimate_bytes(const struct remote_part *part)
{
    return ENTRY_BYTES + (int64_t)size_buffer(part);
}

static struct entry *begin_load(struct tier_partition *t, const struct remote_part *part,
                                const struct entry_key *key)
{
    struct remote_cache *c = t->all->cache;
    struct entry *e = mem_new(struct entry);

    *e = (struct entry){ .visible.result = ERR_BUSY, .job = { .run = run_load, .done = end_load }, .cache = c,
                         .key = *key, .bytes = estimate_bytes(part), .place = t->place,
                         .segment = *part->segment, .block = part->entry };
    list_init(&e->node);
    (void)map_set(&c->entries, key, sizeof(*key), e);
    c->bytes += e->bytes;
    e->memory = (struct buffer){ take_spare(c, size_buffer(part)), size_buffer(part) };
    trim_spares(c, c->limit);
    if (!c->expiry.slot)
        loop_timer_in(c->all->b->loop, &c->expiry, IDLE_MS);
    tier_charge_quota(t->all, &t->all->fetch_quota, (int64_t)count_read_bytes(part));
    tier_submit_job(t->all, POOL_READ, &e->job);
    return e;
}

struct remote_cached *remote_cache_get(struct tier_partition *t, const struct remote_part *part,
                                       bool is_read_ahead)
{
    struct entry_key key = { t->p->topic->id, part->segment->end, part->segment->nonce, t->p->index,
                             part->number };
    struct remote_cache *c = t->all->cache;
    struct entry *e = map_get(&c->entries, &key, sizeof(key));

    /* However busy the entry is, a load must show in time that another replica has replaced the object. */
    if (e && !e->visible.result && !is_read_ahead && tier_now_ms(c->all) - e->loaded_ms >= EXPIRY_MS) {
        evict_entry(c, e);
        e = NULL;
    }
    if (e && !e->visible.result && !is_read_ahead)
        touch_entry(e, &c->in_use);
    if (e && e->visible.result && e->visible.result != ERR_BUSY &&
        tier_now_ms(c->all) - e->used_ms >= FAILURE_MS && !is_read_ahead) {
        evict_entry(c, e);
        e = NULL;
    }
    if (e)
        return &e->visible;
    if (tier_is_throttled(t->all, &t->all->fetch_quota) || !make_room(c, estimate_bytes(part), is_read_ahead))
        return NULL;
    return &begin_load(t, part, &key)->visible;
}

void remote_cache_release(struct remote_cache *c, struct remote_cached *block)
{
    touch_entry(container_of(block, struct entry, visible), &c->consumed);
}

struct remote_cache *remote_cache_new(struct tiering *all)
{
    struct remote_cache *c = mem_new(struct remote_cache);

    c->all = all;
    c->reactor = pthread_self();
    list_init(&c->consumed);
    list_init(&c->in_use);
    list_init(&c->retired);
    c->reap.fire = reap_entries;
    c->expiry.fire = expire_entries;
    return c;
}

void remote_cache_free(struct remote_cache *c)
{
    evict_older(c, &c->consumed, 0, 0);
    evict_older(c, &c->in_use, 0, 0);
    reap_entries(&c->reap);
    trim_spares(c, 0);
    loop_timer_clear(c->all->b->loop, &c->reap);
    loop_timer_clear(c->all->b->loop, &c->expiry);
    map_done(&c->entries);
    mem_free(c);
}

void remote_cache_set_limit(struct remote_cache *c, int64_t bytes)
{
    c->limit = bytes;
}

int64_t remote_cache_count_bytes(const struct remote_cache *c)
{
    return c->bytes + c->spare_bytes;
}
