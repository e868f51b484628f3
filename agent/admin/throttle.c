#include "agent/admin/throttle.h"

#include <stdlib.h>

#include "agent/rebalance/execute.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/describe_configs.h"
#include "api/kafka/msg/incremental_alter_configs.h"
#include "common/clock.h"

enum { TOPIC = 2, BROKER = 4, SET = 0, DELETE = 1, SOURCE_DEFAULT = 5 };
enum { CONTROLLER_MS = 4000, SAMPLE_MS = 400 };
/* The lowest bits of every rate that this module sets. */
enum { RATE_MASK = 0xffff, RATE_MARK = 75 };

typedef struct kf_list_partition_reassignments_response_ongoing_topic_reassignment moving_topic;

static const char *const broker_keys[] = { "leader.replication.throttled.rate",
                                           "follower.replication.throttled.rate" };
static const char *const topic_keys[] = { "leader.replication.throttled.replicas",
                                          "follower.replication.throttled.replicas" };

/* A broker or a topic, and the values of its two throttle properties; NULL: not set. */
struct throttled {
    int32_t node; /* that answers for it */
    int8_t type;
    const char *name;
    const char *values[2];
};

void throttled_replicas_add(struct buf *list, int32_t partition, int32_t broker)
{
    buf_printf(list, "%s%d:%d", list->n ? "," : "", partition, broker);
}

void throttled_replicas_done(struct throttled_replicas *r)
{
    buf_done(&r->leaders);
    buf_done(&r->followers);
}

static const char *const *list_keys(const struct throttled *t)
{
    return t->type == TOPIC ? topic_keys : broker_keys;
}

/* A deleted topic has no throttle. */
static bool check_result(struct work *w, int16_t code, struct str message)
{
    return code == KF_ERR_UNKNOWN_TOPIC_OR_PARTITION || code == KF_ERR_INVALID_TOPIC_EXCEPTION ||
           work_fine(w, code, message);
}

static bool read_values(struct work *w, struct throttled *t)
{
    struct str keys[] = { str_of(list_keys(t)[0]), str_of(list_keys(t)[1]) };
    struct kf_describe_configs_request_describe_configs_resource resource = {
        .resource_type = t->type, .resource_name = str_of(t->name),
        .configuration_keys = keys, .configuration_keys_n = 2,
    };
    const struct kf_describe_configs_response *m;
    struct kf_describe_configs_request q;

    kf_init(&kf_describe_configs_request_schema, &q);
    q.resources = &resource;
    q.resources_n = 1;
    if (!work_call(w, t->node, KF_API_DESCRIBE_CONFIGS, &q, (const void **)&m))
        return false;
    if (m->results_n != 1)
        return work_fail(w, "UNKNOWN_SERVER_ERROR", "DescribeConfigs returned no result for %s", t->name);
    for (int32_t c = 0; c < m->results[0].configs_n; c++)
        for (int k = 0; k < 2; k++)
            if (str_eq(m->results[0].configs[c].name, keys[k]) && m->results[0].configs[c].value.n &&
                m->results[0].configs[c].config_source != SOURCE_DEFAULT)
                t->values[k] = arena_text(&w->arena, m->results[0].configs[c].value);
    return check_result(w, m->results[0].error_code, m->results[0].error_message);
}

/* "*" on a topic, and an unmarked rate, were set by somebody else. */
static bool is_foreign(const struct throttled *t, int k)
{
    if (!t->values[k])
        return false;
    return t->type == TOPIC ? strcmp(t->values[k], "*") == 0
                            : (strtoll(t->values[k], NULL, 10) & RATE_MASK) != RATE_MARK;
}

/* Changes the values that differ and are not foreign. NULL removes one. */
static bool write_values(struct work *w, const struct throttled *t, const char *leader, const char *follower)
{
    struct kf_incremental_alter_configs_request_alterable_config configs[2];
    struct kf_incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = t->type, .resource_name = str_of(t->name), .configs = configs,
    };
    const struct kf_incremental_alter_configs_response *m;
    struct kf_incremental_alter_configs_request q;
    const char *wanted[] = { leader, follower };

    for (int k = 0; k < 2; k++) {
        bool same = wanted[k] && t->values[k] ? !strcmp(wanted[k], t->values[k]) : wanted[k] == t->values[k];

        if (!same && !is_foreign(t, k))
            configs[resource.configs_n++] = (struct kf_incremental_alter_configs_request_alterable_config){
                str_of(list_keys(t)[k]), wanted[k] ? SET : DELETE, str_of(wanted[k]) };
    }
    if (!resource.configs_n)
        return true;
    kf_init(&kf_incremental_alter_configs_request_schema, &q);
    q.resources = &resource;
    q.resources_n = 1;
    return work_call(w, t->node, KF_API_INCREMENTAL_ALTER_CONFIGS, &q, (const void **)&m) &&
           (!m->responses_n || check_result(w, m->responses[0].error_code, m->responses[0].error_message));
}

static bool read_broker(struct work *w, unsigned index, struct throttled *ret)
{
    int32_t id = w->cluster->nodes[index].id;

    *ret = (struct throttled){ .node = id, .type = BROKER, .name = arena_printf(&w->arena, "%d", id) };
    return read_values(w, ret);
}

static bool sample_sizes(struct work *w, struct survey *s, int64_t since_ms)
{
    for (unsigned i = 0; i < s->brokers_n; i++) {
        const struct kf_describe_log_dirs_response *m;
        struct kf_describe_log_dirs_request q;

        kf_init(&kf_describe_log_dirs_request_schema, &q);
        q.topics_n = -1;
        if (!work_call(w, s->brokers[i].id, KF_API_DESCRIBE_LOG_DIRS, &q, (const void **)&m))
            return false;
        (void)survey_log_dirs(s, s->brokers[i].id, m, since_ms, NULL); /* its traffic counts as zero */
    }
    return true;
}

/* Fills the input of execute_rate, which subtracts the clients' traffic from the default rate. */
static bool measure_traffic(struct work *w, struct survey *s, struct execute *x)
{
    const struct kf_metadata_response *m;
    int64_t from_ms;

    if (!work_fetch_metadata(w, WORK_OWN, NULL, -1, &m))
        return false;
    x->planned = true;
    if (survey_metadata(s, m, NULL, 0, NULL)) /* another topic is changing: assume no traffic */
        return true;
    if (!sample_sizes(w, s, 0))
        return false;
    for (from_ms = clock_mono_ms(); clock_mono_ms() - from_ms < SAMPLE_MS;)
        work_pause();
    if (!sample_sizes(w, s, clock_mono_ms() - from_ms))
        return false;
    x->in = survey_input(s, &w->arena);
    return true;
}

static bool set_rates(struct work *w)
{
    struct execute x = { .wish.rate_bytes = json_integer_value(json_object_get(w->with, "rate")) };
    struct survey s = { 0 };
    unsigned n = 0;
    bool ok = work_learn(w, &n);

    for (unsigned i = 1; ok && i <= n; i++) {
        struct throttled t;
        const char *rate;

        ok = read_broker(w, i, &t);
        if (!ok || (!x.wish.rate_bytes && t.values[0] && t.values[1]))
            continue;
        ok = x.wish.rate_bytes || x.planned || measure_traffic(w, &s, &x);
        rate = arena_printf(&w->arena, "%lld",
                            (long long)((execute_rate(&x, t.node) & ~(int64_t)RATE_MASK) | RATE_MARK));
        ok = ok && write_values(w, &t, rate, rate);
    }
    survey_done(&s);
    return ok;
}

/* `ret_all`: every broker of the cluster was available. */
static bool remove_rates(struct work *w, bool *ret_all)
{
    unsigned n = 0;
    bool ok = work_learn(w, &n);

    for (unsigned i = 1; ok && i <= n; i++) {
        struct throttled t;

        ok = read_broker(w, i, &t) && write_values(w, &t, NULL, NULL);
    }
    *ret_all = n >= json_integer_value(json_object_get(w->with, "brokers"));
    return ok;
}

static bool set_lists(struct work *w, const char *topic, struct throttled_replicas *r)
{
    struct throttled t = { .node = WORK_OWN, .type = TOPIC, .name = topic };

    return read_values(w, &t) && write_values(w, &t, r->followers.n ? buf_text(&r->leaders) : NULL,
                                              r->followers.n ? buf_text(&r->followers) : NULL);
}

bool throttle_topic(struct work *w, const char *topic, struct throttled_replicas *r)
{
    return !r->followers.n || (set_rates(w) && set_lists(w, topic, r));
}

/* False if a partition also loses a replica: that reassignment, and its throttle, are somebody else's. */
static bool list_added_replicas(const moving_topic *t, struct throttled_replicas *ret)
{
    for (int32_t i = 0; t && i < t->partitions_n; i++) {
        const struct kf_list_partition_reassignments_response_ongoing_partition_reassignment *p =
            &t->partitions[i];

        if (p->removing_replicas_n)
            return false;
        for (int32_t r = 0; r < p->replicas_n; r++) {
            bool added = ids_has(p->adding_replicas, p->adding_replicas_n, p->replicas[r]);

            throttled_replicas_add(added ? &ret->followers : &ret->leaders, p->partition_index,
                                   p->replicas[r]);
        }
    }
    return true;
}

/* Sets or removes the lists of one topic. */
static bool update_topic(struct work *w, const struct kf_list_partition_reassignments_response *m,
                         const char *topic, bool *ret_copying)
{
    struct throttled_replicas r = { 0 };
    const moving_topic *moving = NULL;
    bool ok = true;

    for (int32_t i = 0; i < m->topics_n; i++)
        if (str_is(m->topics[i].name, topic))
            moving = &m->topics[i];
    *ret_copying = false;
    if (list_added_replicas(moving, &r)) {
        *ret_copying = r.followers.n > 0;
        ok = set_lists(w, topic, &r);
    }
    throttled_replicas_done(&r);
    return ok;
}

void work_throttle_replicas(struct work *w)
{
    const struct kf_list_partition_reassignments_response *m;
    struct kf_list_partition_reassignments_request q;
    bool any_copying = false, all_brokers = true, ok;
    json_t *finished = json_array(), *topic;
    size_t i;

    kf_init(&kf_list_partition_reassignments_request_schema, &q);
    q.timeout_ms = CONTROLLER_MS;
    ok = work_call(w, WORK_OWN, KF_API_LIST_PARTITION_REASSIGNMENTS, &q, (const void **)&m) &&
         work_fine(w, m->error_code, m->error_message);
    json_array_foreach (json_object_get(w->with, "topics"), i, topic) {
        bool copying = false;

        ok = ok && (!json_is_string(topic) || update_topic(w, m, json_string_value(topic), &copying));
        any_copying |= copying;
        if (!copying)
            json_array_append_new(finished, json_deep_copy(topic));
    }
    ok = ok && (any_copying ? set_rates(w) : remove_rates(w, &all_brokers));
    if (!all_brokers)
        json_array_clear(finished);
    if (ok)
        w->found = json_pack("{s:O}", "finished", finished);
    json_decref(finished);
}
