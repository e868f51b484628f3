#include "broker/tiering/tiering_evict.h"

#include "broker/log/evict.h"
#include "broker/server/directories_failure.h"
#include "broker/tiering/tiering_internal.h"
#include "broker/tier/eviction.h"
#include "common/log.h"

enum { CHANGES_PER_ROUND_MAX = 512 }; /* bounds the time on the reactor */

static bool is_cached(const struct partition *p, const struct log_dir *dir)
{
    return p->log && p->dir == dir && p->tier && log_is_evictable(p->log);
}

/* Returns the number of cached segments. */
static size_t sum_logs(struct broker *b, const struct log_dir *dir, struct eviction_space *space)
{
    struct replicas_walk at = { 0 };
    struct partition *p;
    size_t n = 0;

    while ((p = replicas_next(&b->replicas, &at))) {
        if (is_cached(p, dir)) {
            space->cached += log_size_bytes(p->log);
            n += log_count_segments(p->log);
        } else if (p->log && p->dir == dir) {
            space->pinned += log_size_bytes(p->log);
        }
    }
    return n;
}

static void list_segments(struct broker *b, const struct log_dir *dir, struct eviction_segment *ret)
{
    struct replicas_walk at = { 0 };
    struct partition *p;

    while ((p = replicas_next(&b->replicas, &at))) {
        uint32_t n = is_cached(p, dir) ? log_count_segments(p->log) : 0;
        int64_t sealed_ms = 0;

        for (uint32_t i = 0; i < n; i++) {
            struct log_segment_facts s = log_inspect_segment(p->log, i);

            if (s.sealed_ms > sealed_ms) /* the clock may have been set back */
                sealed_ms = s.sealed_ms;
            *ret++ = (struct eviction_segment){ p, n - 1 - i, s.bytes, sealed_ms, s.is_uploaded,
                                                EVICTION_KEEP };
        }
    }
}

/* Returns whether it has tried to change the log. */
static bool perform_act(struct broker *b, const struct eviction_segment *s, bool may_list)
{
    struct partition *p = s->owner;
    int64_t now_ms;
    err_t e;

    if (s->act == EVICTION_KEEP || !p->log || !p->tier) /* an earlier error may have closed it */
        return false;
    now_ms = age_now_ms(&b->age);
    if (s->act == EVICTION_AWAIT) {
        log_await_segment(p->log, s->successors);
        if (may_list)
            tier_note_tick(&p->tier->core);
        tier_schedule(p->tier, 0);
        return false;
    }
    e = s->act == EVICTION_ROLL ? log_seal_active(p->log, now_ms) : log_evict_oldest(p->log, now_ms);
    if (e && e != ERR_BUSY)
        log_event(LOG_ERROR, "eviction_failed", "log=%s error=%s", log_path(p->log), err_name(e));
    directories_suspect(b, p, e);
    return true;
}

static bool evict_from(struct broker *b, struct log_dir *dir, struct eviction_round round)
{
    OWNED_MEM struct eviction_segment *segments = NULL;
    struct eviction_space space = { 0 };
    int64_t total, excess;
    unsigned changes = 0;
    size_t n;

    if (log_dir_space(dir, &space.free, &total) || space.free >= total / 2)
        return false;
    n = sum_logs(b, dir, &space);
    excess = eviction_find_excess(space);
    if (!excess)
        return false;
    segments = mem_resize_array(NULL, n, sizeof(*segments));
    list_segments(b, dir, segments);
    eviction_choose(segments, n, excess, round.is_urgent);
    for (size_t i = 0; i < n && changes < CHANGES_PER_ROUND_MAX; i++)
        changes += perform_act(b, &segments[i], round.may_list);
    return true;
}

bool tiering_evict(struct broker *b, struct eviction_round round)
{
    bool has_excess = false;

    for (unsigned i = 0; i < b->dirs_n; i++)
        if (!b->dirs[i].offline)
            has_excess |= evict_from(b, b->dirs[i].dir, round);
    return has_excess;
}

bool tiering_is_evicting(struct broker *b)
{
    struct replicas_walk at = { 0 };
    struct partition *p;

    while ((p = replicas_next(&b->replicas, &at)))
        if (is_cached(p, p->dir) && log_has_chores(p->log))
            return true;
    return false;
}
