#include "common/threads/streams.h"

#include "common/invariant.h"
#include "common/loop_load.h"
#include "common/rng.h"
#include "common/threads/balance.h"
#include "common/threads/stream_internal.h"

enum {
    THREADS_MAX = 256,
    NS_PER_MS = 1000 * 1000,
    RANDOM_WINDOW_MS = 10,
    RANDOM_ONE_IN = 4,
    MOVE_WINDOWS = 5, /* between two attempts to even out the threads, so that the last one shows */
};

struct streams {
    struct loop *loop;
    const struct jobs *jobs;
    enum streams_mode mode;
    unsigned limit;
    uint64_t loans_n;
    struct rng rng;
    struct balance balance;
    struct loop_timer tick; /* ends the windows while connections are lent */

    int64_t window, window_began_ns;
    int64_t loop_busy_ns, jobs_busy_ns; /* when the window began */

    unsigned threads_n;
    struct stream_thread *threads[THREADS_MAX];
    struct balance_thread loads[THREADS_MAX];
    int64_t thread_busy_ns[THREADS_MAX]; /* when the window began */
};

static unsigned compute_load(int64_t busy_ns, int64_t window_ns)
{
    return (unsigned)(busy_ns * 1000 / window_ns);
}

/* The owner is called later, from a report, because it may change the list that the caller is walking. */
static void request_recall(struct stream *s, bool stays_heavy)
{
    struct stream_thread *t = s->thread;
    bool posts;

    s->o.usage->is_heavy = stays_heavy;
    pthread_mutex_lock(&t->lock);
    s->news.wants_recall = true;
    if (list_empty(&s->reports))
        list_push(&t->reports, &s->reports);
    posts = !t->is_report_posted;
    t->is_report_posted = true;
    pthread_mutex_unlock(&t->lock);
    if (posts)
        loop_post(t->loop, &t->report);
}

/* Recalled connections are lent again, to a thread with less load. */
static void move_excess(struct streams *p, int64_t window_ns)
{
    unsigned from = 0, excess = balance_find_excess(p->loads, p->threads_n, p->limit, &from), moved = 0;

    if (!excess)
        return;
    list_each(node, &p->threads[from]->streams) {
        struct stream *s = list_item(node, struct stream, node);
        unsigned load = compute_load(s->window_busy_ns, window_ns);

        if (moved < excess && s->window_busy_ns && moved + load < excess + excess / 2) {
            request_recall(s, true);
            moved += load ? load : 1;
        }
    }
}

/* Returns whether the thread still has streams. */
static bool review_streams(struct streams *p, unsigned i, bool is_calm)
{
    struct stream_thread *t = p->threads[i];

    list_each_item (s, &t->streams, struct stream, node) {
        s->window_busy_ns = 0;
        s->idle_windows++;
        if (i >= p->limit)
            request_recall(s, true);
        else if (p->mode == STREAMS_RANDOM && !rng_below(&p->rng, RANDOM_ONE_IN))
            request_recall(s, rng_below(&p->rng, 2));
        else if (p->mode == STREAMS_ON_DEMAND && (is_calm || s->idle_windows > BALANCE_CALM_WINDOWS))
            request_recall(s, false);
    }
    if (!t->streams_n)
        stream_buffers_trim(t);
    return t->streams_n > 0;
}

static void schedule_tick(struct streams *p)
{
    if (!p->tick.slot)
        loop_timer_in(p->loop, &p->tick, p->mode == STREAMS_RANDOM ? RANDOM_WINDOW_MS : BALANCE_WINDOW_MS);
}

static void end_window(struct streams *p)
{
    const struct loop_load *loop = loop_load(p->loop);
    int64_t window_ns = loop->turn_ns - p->window_began_ns + 1;
    int64_t jobs_busy_ns = p->jobs ? jobs_get_stats(p->jobs).busy_ns : 0;
    unsigned other_load = compute_load(jobs_busy_ns - p->jobs_busy_ns, window_ns);
    bool is_calm, has_streams = false;

    for (unsigned i = 0; i < p->threads_n; i++) {
        const struct stream_thread *t = p->threads[i];

        p->loads[i].load = compute_load(t->busy_ns - p->thread_busy_ns[i], window_ns);
        p->loads[i].streams_n = t->streams_n;
        p->thread_busy_ns[i] = t->busy_ns;
        other_load += p->loads[i].load;
    }
    balance_step(&p->balance, compute_load(loop->busy_ns - p->loop_busy_ns, window_ns), other_load);
    is_calm = !p->balance.threshold_bytes;
    if (p->mode != STREAMS_RANDOM && p->window % MOVE_WINDOWS == 0)
        move_excess(p, window_ns);
    for (unsigned i = 0; i < p->threads_n; i++)
        has_streams |= review_streams(p, i, is_calm);
    p->window++;
    p->window_began_ns = loop->turn_ns;
    p->loop_busy_ns = loop->busy_ns;
    p->jobs_busy_ns = jobs_busy_ns;
    if (has_streams || !is_calm)
        schedule_tick(p);
}

static void fire_tick(struct loop_timer *t)
{
    end_window(container_of(t, struct streams, tick));
}

void streams_note_traffic(struct streams *p, struct stream_usage *u, size_t bytes)
{
    if (!p || !p->limit)
        return;
    if (p->mode != STREAMS_ON_DEMAND) {
        u->is_heavy |= p->mode == STREAMS_ALWAYS || !rng_below(&p->rng, 2);
        return;
    }
    if (!p->tick.slot &&
        loop_load(p->loop)->turn_ns - p->window_began_ns >= (int64_t)BALANCE_WINDOW_MS * NS_PER_MS)
        end_window(p);
    if (!p->balance.threshold_bytes)
        return;
    u->bytes = (u->window == p->window ? u->bytes : 0) + (int64_t)bytes;
    u->window = p->window;
    u->is_heavy |= u->bytes >= p->balance.threshold_bytes;
}

/* Returns -1 if there is none. */
static int choose_thread(struct streams *p)
{
    unsigned i;

    if (!p->limit || (p->mode == STREAMS_ON_DEMAND && !p->balance.threshold_bytes))
        return -1;
    i = p->mode == STREAMS_RANDOM ? (unsigned)rng_below(&p->rng, p->limit)
                                  : balance_choose_thread(p->loads, p->threads_n, p->limit);
    if (i < p->threads_n)
        return (int)i;
    p->threads[p->threads_n] = stream_thread_new(p->loop, p->threads_n);
    if (p->threads[p->threads_n])
        return (int)p->threads_n++;
    return p->threads_n ? (int)balance_choose_thread(p->loads, p->threads_n, p->threads_n) : -1;
}

struct stream *stream_lend(struct streams *p, const struct stream_options *o)
{
    int i = choose_thread(p);
    struct stream *s;

    INVARIANT(o->unread.n <= stream_frame_max(o->usage));
    s = i < 0 ? NULL : stream_new(p->threads[i], o);
    if (!s) {
        o->usage->is_heavy = false;
        return NULL;
    }
    p->loads[i].load += BALANCE_NEW_LOAD;
    p->loans_n++;
    schedule_tick(p);
    return s;
}

struct streams *streams_new(struct loop *loop, const struct jobs *jobs, enum streams_mode mode)
{
    struct streams *p = mem_new(struct streams);
    uint64_t seed;

    p->loop = loop;
    p->jobs = jobs;
    p->mode = mode;
    p->tick.fire = fire_tick;
    p->window_began_ns = loop_load(loop)->turn_ns;
    p->loop_busy_ns = loop_load(loop)->busy_ns;
    rng_system(&seed, sizeof(seed));
    rng_seed(&p->rng, seed);
    return p;
}

struct streams *streams_free(struct streams *p)
{
    if (!p)
        return NULL;
    loop_timer_clear(p->loop, &p->tick);
    for (unsigned i = 0; i < p->threads_n; i++)
        stream_thread_free(p->threads[i]);
    mem_free(p);
    return NULL;
}

void streams_set_limit(struct streams *p, unsigned n)
{
    p->limit = n < THREADS_MAX ? n : THREADS_MAX;
}

struct streams_stats streams_get_stats(const struct streams *p)
{
    struct streams_stats stats = { .threads_n = p->threads_n, .limit = p->limit, .loans_n = p->loans_n };

    for (unsigned i = 0; i < p->threads_n; i++) {
        stats.lent_n += p->threads[i]->streams_n;
        stats.busy_ns += p->threads[i]->busy_ns;
    }
    return stats;
}
