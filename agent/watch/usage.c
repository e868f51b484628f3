#include "agent/watch/usage.h"

#include <stdio.h>

#include "agent/volume/limit.h"
#include "api/agent/cluster_view.h"
#include "api/agent/messages.h"
#include "api/kafka/resource.h"

enum { CONNECT_MS = 2000, ANSWER_MS = 10000 };

bool usage_sum(const struct kf_describe_log_dirs_response *m, int64_t *ret_used, int64_t *ret_total)
{
    *ret_used = *ret_total = 0;
    for (int32_t i = 0; i < m->results_n; i++) {
        int64_t total = m->results[i].total_bytes, usable = m->results[i].usable_bytes;

        if (m->results[i].error_code || total <= 0 || total > AGENT_BYTES_MAX - *ret_total || usable < 0)
            continue;
        if (total == LIMIT_STOPPED_BYTES) /* the node's disk is full; growing the volume would not help */
            continue;
        *ret_total += total;
        *ret_used += usable < total ? total - usable : 0;
    }
    return *ret_total > 0;
}

int64_t usage_replicas(const struct kf_describe_log_dirs_response *m)
{
    int64_t n = 0;

    for (int32_t i = 0; i < m->results_n; i++)
        for (int32_t k = 0; k < m->results[i].topics_n; k++)
            for (int32_t p = 0; p < m->results[i].topics[k].partitions_n; p++)
                n += !m->results[i].topics[k].partitions[p].is_future_key;
    return n;
}

bool usage_differs(const struct usage *u, int64_t used, int64_t total)
{
    int64_t step = total / USAGE_STEPS, by = used - u->announced_bytes;
    bool is_full = total - used < VOLUME_FREE_BYTES_MIN;
    bool was_full = u->total_bytes - u->used_bytes < VOLUME_FREE_BYTES_MIN;

    return total != u->total_bytes || is_full != was_full || (by < 0 ? -by : by) > step;
}

bool usage_figures(const struct kf_describe_configs_response *m, struct figures *ret)
{
    struct str value = { 0 };
    json_t *o;
    bool good;

    if (m->results_n == 1 && m->results[0].configs_n == 1 &&
        str_is(m->results[0].configs[0].name, FIGURES_KEY))
        value = m->results[0].configs[0].value;
    o = value.n ? json_loadb(value.p, value.n, 0, NULL) : NULL;
    good = o && !figures_decode(o, ret, NULL);
    json_decref(o);
    return good;
}

static void rest(void *ctx)
{
    struct usage *u = ctx;

    kf_link_wake_in(&u->link, USAGE_EVERY_MS);
}

static void on_answer(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct usage *u = ctx;
    int64_t used, total, replicas;
    bool is_urgent;

    (void)version;
    if (e)
        return; /* the channel goes down: the link calls rest */
    rest(u);
    replicas = u->until_count ? u->replicas : usage_replicas(msg);
    u->until_count = (u->until_count ? u->until_count : USAGE_COUNTS) - 1;
    if (!usage_sum(msg, &used, &total))
        return;
    is_urgent = usage_differs(u, used, total) || replicas != u->replicas;
    u->used_bytes = used;
    u->total_bytes = total;
    u->replicas = replicas;
    if (!is_urgent)
        return;
    u->announced_bytes = used;
    u->changed(u);
}

static void on_figures(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct usage *u = ctx;
    struct figures f;
    bool is_urgent;

    (void)version;
    if (e || !usage_figures(msg, &f))
        return;
    is_urgent = f.offline != u->figures.offline || f.uploads.is_known != u->figures.uploads.is_known ||
                f.uploads.awaits_store != u->figures.uploads.awaits_store;
    u->figures = f;
    if (is_urgent)
        u->changed(u);
}

static void ask_figures(struct usage *u)
{
    struct kf_describe_configs_request_describe_configs_resource of;
    struct kf_describe_configs_request r;
    struct kf_call call = { KF_API_DESCRIBE_CONFIGS, -1, &r, ANSWER_MS, on_figures, u };
    struct str key = str_of(FIGURES_KEY);
    char id[12];

    kf_init(&kf_describe_configs_request_schema, &r);
    kf_init(&kf_describe_configs_request_describe_configs_resource_schema, &of);
    of.resource_type = RESOURCE_BROKER;
    of.resource_name = str_make(id, (size_t)snprintf(id, sizeof(id), "%d", u->node_id));
    of.configuration_keys = &key;
    of.configuration_keys_n = 1;
    r.resources = &of;
    r.resources_n = 1;
    (void)kf_channel_call(u->link.channel, &call, NULL); /* it is asked again soon */
}

static void ask(void *ctx)
{
    struct kf_describe_log_dirs_request r;
    struct usage *u = ctx;

    kf_init(&kf_describe_log_dirs_request_schema, &r);
    r.topics_n = u->until_count ? 0 : -1; /* of no topic: the space alone; of all */
    if (!u->until_count || u->figures.uploads.awaits_store)
        ask_figures(u);
    kf_link_call(&u->link, KF_API_DESCRIBE_LOG_DIRS, &r, ANSWER_MS, on_answer);
}

void usage_begin(struct usage *u)
{
    usage_end(u);
    u->until_count = 0;
    u->link.connect_timeout_ms = CONNECT_MS;
    u->link.ready = ask;
    u->link.failed = rest;
    u->link.ctx = u;
    kf_link_wake_in(&u->link, 0);
}

void usage_end(struct usage *u)
{
    kf_link_close(&u->link);
}
