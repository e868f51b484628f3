/* The copier's part of the status. */
#include "replicator/copy/copier_internal.h"

enum { LATENCY_PERIOD_MS = 5000, UNREACHABLE_MS = 3000 };

static const char *const side_names[] = { "source", "target" };

void latency_note(struct latency *l, int64_t now_ms, int64_t ms)
{
    int64_t period = now_ms / LATENCY_PERIOD_MS, n = ARRAY_LEN(l->periods);
    int64_t until_ms = (period + n) * LATENCY_PERIOD_MS, *max_ms = &l->periods[period % n].max_ms;

    if (l->periods[period % n].until_ms != until_ms)
        *max_ms = 0;
    l->periods[period % n].until_ms = until_ms;
    if (ms > *max_ms)
        *max_ms = ms;
}

/* Returns -1 if nothing was copied. */
static int64_t read_latency(const struct latency *l, int64_t now_ms)
{
    int64_t max_ms = -1;

    for (size_t i = 0; i < ARRAY_LEN(l->periods); i++)
        if (l->periods[i].until_ms > now_ms && l->periods[i].max_ms > max_ms)
            max_ms = l->periods[i].max_ms;
    return max_ms;
}

/* Returns -1 if the lag is unknown. */
static int64_t measure_lag(const struct copier *c, const struct topic *t)
{
    int64_t lag = 0;

    for (int32_t i = 0; i < t->selected_n; i++) {
        const struct partition *p = t->partitions[i];
        int64_t position = p->has_committed ? p->committed.open.source_to : p->start_offset;

        if (partition_is_recreated(p, SOURCE) || (position < 0 && t->is_new))
            position = 0;
        if (position < 0 || !p->end_known_ms || c->now_ms - p->end_known_ms > PATIENCE_MS)
            return -1;
        lag += max_i64(p->high_watermark - position, 0);
    }
    return lag;
}

static json_t *encode_figure(int64_t figure)
{
    return figure < 0 ? json_null() : json_integer(figure);
}

static bool is_reachable(const struct copier *c, const struct cluster *cluster)
{
    return (cluster->id || cluster->wrong_id) && !trouble_has_lasted(c, &cluster->trouble, UNREACHABLE_MS);
}

static json_t *report_cluster(const struct copier *c, int side, json_t *problems)
{
    const struct cluster *cluster = &c->clusters[side];
    const char *expected = cluster->id ? cluster->id : c->spec->clusters[side].cluster_id;

    if (cluster->is_refused && (!cluster->id || trouble_has_lasted(c, &cluster->trouble, UNREACHABLE_MS)))
        replicator_problem_add(problems,
                               side == SOURCE ? PROBLEM_SOURCE_AUTHENTICATION : PROBLEM_TARGET_AUTHENTICATION,
                               "Authentication with the %s cluster failed: %s", side_names[side],
                               cluster->trouble.reason);
    else if (trouble_has_lasted(c, &cluster->trouble, UNREACHABLE_MS))
        replicator_problem_add(
            problems, side == SOURCE ? PROBLEM_SOURCE_UNREACHABLE : PROBLEM_TARGET_UNREACHABLE,
            "The %s cluster is unreachable: %s", side_names[side], cluster->trouble.reason);
    else if (cluster->wrong_id)
        replicator_problem_add(problems,
                               side == SOURCE ? PROBLEM_SOURCE_CLUSTER_ID : PROBLEM_TARGET_CLUSTER_ID,
                               "The %s cluster has the id '%s', but '%s' is expected.", side_names[side],
                               cluster->wrong_id, expected ? expected : "any other");
    return json_pack("{s:b, s:o?, s:I, s:I}", "reachable", is_reachable(c, cluster), "clusterId",
                     cluster->id ? json_string(cluster->id) : NULL, "authErrors",
                     (json_int_t)c->o.transport->failed_logins[side], "throttleMs",
                     (json_int_t)cluster->throttle_ms);
}

static void report_transactions(const struct copier *c, json_t *problems)
{
    const struct transaction *t = &c->transaction;
    const char *topic = c->state.topic.names[TARGET];

    if (c->clusters[SOURCE].is_verified && c->clusters[TARGET].is_verified && !clusters_are_verified(c))
        replicator_problem_add(problems, PROBLEM_INVALID_CONFIGURATION,
                               "The source and the target have the same cluster id, %s.",
                               c->clusters[SOURCE].id);
    else if (c->state.fault)
        replicator_problem_add(problems, PROBLEM_STATE_UNUSABLE,
                               "Copying has stopped, because the state topic %s %s. Create a new replicator.",
                               topic, c->state.fault);
    else if (t->is_denied)
        replicator_problem_add(
            problems, PROBLEM_TARGET_AUTHORIZATION,
            "The target answers %s. It must allow Write and Describe on the transactional id "
            "%s, and Read, Write and Describe on the topic %s.",
            t->trouble.reason, t->id, topic);
    else if (trouble_has_lasted(c, &t->trouble, PATIENCE_MS) && !c->clusters[TARGET].trouble.since_ms)
        replicator_problem_add(problems, PROBLEM_TRANSACTIONS_FAILING,
                               "No transaction can be committed at the target: %s.", t->trouble.reason);
}

static json_t *report_topics(const struct copier *c, json_t *problems, json_t *totals)
{
    int64_t total_lag = c->is_selection_current || c->is_running ? 0 : -1, max_latency = -1;
    json_t *topics = json_array();

    for (size_t i = 0; i < c->topics_n; i++) {
        const struct topic *t = c->topics[i];
        int64_t lag = measure_lag(c, t), latency = read_latency(&t->latency, c->now_ms);

        positions_describe_topic(t, problems);
        if (!t->is_selected)
            continue;
        for (int32_t j = 0; j < t->selected_n; j++)
            positions_describe(c, t->partitions[j], problems);
        total_lag = lag < 0 || total_lag < 0 ? -1 : total_lag + lag;
        max_latency = latency > max_latency ? latency : max_latency;
        json_array_append_new(topics,
                              json_pack("{s:s, s:s, s:i, s:o, s:o, s:I, s:I}", "name", t->names[SOURCE],
                                        "targetName", t->names[TARGET], "partitions", t->selected_n,
                                        "messageLag", encode_figure(lag), "latencyMs", encode_figure(latency),
                                        "records", (json_int_t)t->records, "bytes", (json_int_t)t->bytes));
    }
    if (!is_reachable(c, &c->clusters[SOURCE]) || c->transaction.phase == PHASE_FENCED)
        total_lag = -1;
    json_object_set_new(totals, "messageLag", encode_figure(total_lag));
    json_object_set_new(totals, "latencyMs", encode_figure(max_latency));
    return topics;
}

json_t *copier_report(const struct copier *c)
{
    bool is_fenced = c->transaction.phase == PHASE_FENCED;
    const char *state = c->is_running ? "RUNNING" : "STARTING";
    json_t *problems = json_copy(c->selection_problems);
    json_t *totals = json_pack("{s:I, s:I, s:I, s:I, s:I}", "records", (json_int_t)c->records, "bytes",
                               (json_int_t)c->bytes, "bytesIn", (json_int_t)c->bytes_in, "loopRecords",
                               (json_int_t)c->loop_records, "failures", (json_int_t)c->failures);
    json_t *report = json_pack("{s:I, s:I, s:I, s:I, s:s, s:b, s:o, s:o}", "generation",
                               (json_int_t)c->spec->generation, "revision", (json_int_t)c->spec->revision,
                               "startedMs", (json_int_t)c->started_wall_ms, "atMs", (json_int_t)c->wall_ms,
                               "state", is_fenced ? "FENCED" : state, "verified",
                               clusters_are_verified(c) && c->transaction.phase < PHASE_FENCED, "problems",
                               problems, "totals", totals);

    for (int side = 0; side < REPLICATOR_SIDES; side++)
        json_object_set_new(report, side_names[side], report_cluster(c, side, problems));
    report_transactions(c, problems);
    json_object_set_new(report, "topics", report_topics(c, problems, totals));
    json_object_set_new(report, "origins", origins_list_questions(c));
    if (is_fenced)
        json_array_clear(problems);
    return report;
}
