#include "broker/net/request_counters.h"

#include <string.h>

#include "common/log.h"
#include "common/loop_load.h"
#include "common/rng.h"

static void update_counter(struct request_counter *r, const struct meter_interval *interval, bool rotates)
{
    for (int i = 0; i < REQUEST_VERSIONS_MAX; i++)
        meter_update(&r->by_version[i], interval);
    for (int i = 0; i < REQUEST_ERRORS_MAX; i++)
        meter_update(&r->by_error[i], interval);
    for (int i = 0; rotates && i < REQUEST_MEASURES; i++)
        histogram_rotate(&r->measures[i]);
}

void request_counters_refresh(struct request_counters *c)
{
    list_each_item (l, &c->listeners, struct listener_counters, node)
        if (l->refresh)
            l->refresh(l->listener);
}

void request_counters_update(struct request_counters *c, int64_t elapsed_ns, int64_t busy_ns)
{
    double seconds = (double)elapsed_ns / 1e9;
    bool rotates;

    /* A stall ends one window at most: the requests that it delayed must remain visible. */
    c->window_seconds += seconds;
    rotates = c->window_seconds > REQUEST_WINDOW_SECONDS - 1;
    if (rotates) {
        c->window_seconds = 0;
        c->longest_turn_ns[1] = c->longest_turn_ns[0];
        c->longest_turn_ns[0] = 0;
    }
    meter_interval_advance(&c->interval, seconds);
    for (int i = 0; i < REQUEST_KINDS; i++)
        if (c->of[i])
            update_counter(c->of[i], &c->interval, rotates);
    request_counters_refresh(c);
    list_each(node, &c->listeners)
        for (int i = 0; i < LISTENER_EVENTS; i++)
            meter_update(&list_item(node, struct listener_counters, node)->events[i], &c->interval);
    c->utilization = (double)busy_ns / (double)elapsed_ns;
    c->idle_ns.count += (uint64_t)(elapsed_ns - busy_ns);
    meter_update(&c->idle_ns, &c->interval);
    c->spare_ns.count += (uint64_t)(elapsed_ns - thread_metrics_update(&c->threads, busy_ns, elapsed_ns));
    meter_update(&c->spare_ns, &c->interval);
    client_usage_update(&c->usage, seconds);
}

int64_t request_counters_get_busy_ns(const struct request_counters *c)
{
    return loop_load(c->loop)->busy_ns + c->threads.excess_ns;
}

static void update_on_timer(struct loop_timer *t)
{
    struct request_counters *c = container_of(t, struct request_counters, timer);
    const struct loop_load *load = loop_load(c->loop);

    request_counters_update(c, load->turn_ns - c->updated_ns, load->busy_ns - c->updated_busy_ns);
    c->updated_ns = load->turn_ns;
    c->updated_busy_ns = load->busy_ns;
    loop_timer_in(c->loop, t, REQUEST_UPDATE_MS);
}

static void record_turn(void *ctx, int64_t cpu_ns, int64_t duration_ns)
{
    enum { NS_PER_MS = 1000000 };
    struct request_counters *c = ctx;

    if (cpu_ns > c->longest_turn_ns[0])
        c->longest_turn_ns[0] = cpu_ns;
    if (cpu_ns / NS_PER_MS >= SLOW_TURN_MS)
        log_event(LOG_INFO, "slow_turn", "cpu_ms=%lld duration_ms=%lld", (long long)(cpu_ns / NS_PER_MS),
                  (long long)(duration_ns / NS_PER_MS));
}

struct request_counters *request_counters_new(struct loop *loop)
{
    struct request_counters *c = mem_new(struct request_counters);

    c->loop = loop;
    list_init(&c->listeners);
    rng_system(&c->usage.seed, sizeof(c->usage.seed));
    c->updated_ns = loop_load(loop)->turn_ns;
    c->updated_busy_ns = loop_load(loop)->busy_ns;
    c->timer.fire = update_on_timer;
    loop_timer_in(loop, &c->timer, REQUEST_UPDATE_MS);
    loop_measure_turns(loop, record_turn, c);
    return c;
}

struct request_counters *request_counters_free(struct request_counters *c)
{
    if (!c)
        return NULL;
    loop_timer_clear(c->loop, &c->timer);
    loop_measure_turns(c->loop, NULL, NULL);
    for (int i = 0; i < REQUEST_KINDS; i++)
        mem_free(c->of[i]);
    list_each_item (l, &c->listeners, struct listener_counters, node) {
        mem_free(l->name);
        mem_free(l);
    }
    while (c->spare) {
        struct unsent_response *u = c->spare;

        c->spare = u->next;
        mem_free(u);
    }
    mem_free(c);
    return NULL;
}

struct listener_counters *request_counters_get_listener(struct request_counters *c, const char *name)
{
    struct listener_counters *l;

    list_each(node, &c->listeners) {
        l = list_item(node, struct listener_counters, node);
        if (strcmp(l->name, name) == 0)
            return l;
    }
    l = mem_new(struct listener_counters);
    l->name = mem_strdup(name);
    list_push(&c->listeners, &l->node);
    return l;
}
