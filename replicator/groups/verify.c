#include "replicator/groups/verify.h"

#include <stdarg.h>
#include <stdio.h>

#include "api/kafka/api_keys.h"
#include "api/replicator/status.h"
#include "common/json.h"
#include "common/printable.h"
#include "replicator/groups/spans.h"

enum { FINDINGS_MAX = 50, SIMILAR_WARNINGS_MAX = 3, FINDING_BYTES = 1200 };

/* Each text follows "The record at offset N of TOPIC-P at the SIDE". */
static const struct {
    enum cutover_risk risk;
    const char *text;
} faults[AUDIT_FAULTS] = {
    [FAULT_UNCOPIED] = { RISK_MISSING_RECORDS, "was not copied." },
    [FAULT_LEFT_OUT] = { RISK_MISSING_RECORDS,
                         "was not copied, because its header says that it came from the target, but the "
                         "check cannot verify that the target has it. The target topic may have been "
                         "recreated, or the opposite replicator's state topic is deleted or hidden." },
    [FAULT_UNSTARTED] = { RISK_MISSING_RECORDS,
                          "precedes the offset where copying started, so this replicator left it out." },
    [FAULT_EXPIRED] = { RISK_MISSING_RECORDS,
                        "is missing at the target, which has already deleted its copy. Raise retention.bytes "
                        "or retention.ms: copies can be larger than their originals." },
    [FAULT_CUT_OFF] = { RISK_MISSING_RECORDS,
                        "is missing at the target, whose log ends before its place." },
    [FAULT_REMOVED] = { RISK_MISSING_RECORDS,
                        "is missing at the target, where compaction has removed it." },
    [FAULT_STALE_KEY] = { RISK_FOREIGN_RECORDS,
                          "has a key that the source has deleted. The target has missed its tombstone." },
    [FAULT_FOREIGN] = { RISK_FOREIGN_RECORDS,
                        "was not written by this replicator, and the source does not have it." },
    [FAULT_ORPHAN] = { RISK_FOREIGN_RECORDS, "is from before the source topic was deleted." },
    [FAULT_DUPLICATE] = { RISK_FOREIGN_RECORDS,
                          "came from the source, but not through this replicator, so records can be there "
                          "twice. Another replicator copies the topic, or did so earlier." },
};

void verification_done(struct verification *v)
{
    json_decref(v->findings);
    json_decref(v->warnings);
}

/* Returns how many warnings have had this format, including the new one. */
static uintptr_t count_warning(struct verifier *v, const char *format)
{
    uintptr_t n = (uintptr_t)map_get_str(&v->warning_counts, str_of(format)) + 1;

    map_set(&v->warning_counts, format, strlen(format), (void *)n);
    return n;
}

void verify_report(struct verifier *v, int risk, const char *format, ...)
{
    static const char *const risks[RISKS] = { CUTOVER_RISK_NAMES };
    bool is_accepted = risk < RISKS && v->round->settings->spec.cutover_accepts[risk];
    bool is_finding = !is_accepted && risk != VERIFY_WARNING;
    json_t *list = is_finding ? v->result.findings : v->result.warnings;
    uintptr_t similar = is_finding ? 0 : count_warning(v, format);
    char text[FINDING_BYTES], clean[FINDING_BYTES + 1];
    OWNED_BUF line = { 0 };
    va_list args;

    v->result.findings_n += is_finding;
    if (json_array_size(list) >= FINDINGS_MAX || similar > SIMILAR_WARNINGS_MAX)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    printable_copy(str_of(text), FINDING_BYTES, clean);
    buf_printf(&line, "%s%s", is_accepted ? "Accepted: " : "", clean);
    if (is_finding && risk < RISKS)
        buf_printf(&line, " To switch anyway, use --accept %s.", risks[risk]);
    if (similar == SIMILAR_WARNINGS_MAX)
        buf_put_text(&line, " Further warnings of this kind are not listed.");
    json_array_append_new(list, json_string(buf_text(&line)));
}

static void check_problems(struct verifier *v, const json_t *problems)
{
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        const char *code = json_get_text_or_empty(problem, "code");
        bool is_harmless = replicator_problem_find(code) == PROBLEM_CHANGE_WITHHELD;

        verify_report(v, is_harmless ? VERIFY_WARNING : VERIFY_FINDING, "%s: %s%s", code,
                      json_get_text_or_empty(problem, "message"),
                      json_object_get(problem, "token") && !is_harmless
                          ? " To accept the loss, resolve this problem."
                          : "");
    }
}

static void check_unreplicated_topics(struct verifier *v)
{
    const struct round *r = v->round;
    const struct topology *t = r->resolver->topology;
    const struct kf_metadata_response *m = t->metadata[REPLICATOR_SOURCE];
    bool has_identical_names = r->settings->spec.has_identical_names;

    for (int32_t i = 0; i < m->topics_n; i++) {
        struct str name = m->topics[i].name;
        bool is_internal = m->topics[i].is_internal || replicator_topic_is_internal(name);

        if (!name.n || topology_find(t, name, 0) || !round_checks_topic(r, name) ||
            (!has_identical_names &&
             replicator_topic_came_from(name, r->resolver->cluster_ids[REPLICATOR_TARGET])))
            continue;
        if (!is_internal && replicator_filter_selects(r->settings->topics, name))
            verify_report(v, VERIFY_FINDING, "Topic %.*s matches the topic filter, but is not replicated. %s",
                          STR_ARG(name),
                          r->settings->spec.detects_topics
                              ? "Exclude it, or use another replicator for it."
                              : "Exclude it, or turn on detectAndCopyNewTopics.");
        else if (map_get_str(&r->checked_topics, name))
            verify_report(v, r->settings->cutover_groups ? RISK_MISSING_RECORDS : VERIFY_WARNING,
                          "A switching group has offsets in topic %.*s, which this replicator does not copy.",
                          STR_ARG(name));
        else if (!is_internal)
            verify_report(v, VERIFY_WARNING, "Topic %.*s is not replicated, so its clients cannot switch.",
                          STR_ARG(name));
    }
    if (!t->topics_n)
        verify_report(v, VERIFY_FINDING,
                      "No topic is replicated. Check the topic filter, and the permissions at the source.");
}

/* A misspelled name must not yield a check of nothing. */
static void check_selection(struct verifier *v, const json_t *expressions, bool are_groups)
{
    const struct round *r = v->round;
    const struct topology *t = r->resolver->topology;

    for (size_t i = 0; i < json_array_size(expressions); i++) {
        json_auto_t *one = json_pack("[O]", json_array_get(expressions, i));
        struct replicator_filter *filter;
        bool matches = false;

        if (replicator_filter_new(one, NULL, &filter, NULL))
            continue;
        for (size_t k = 0; !matches && k < (are_groups ? r->selected.n : t->topics_n); k++)
            matches = replicator_filter_selects(filter, are_groups ? r->selected.items[k].name
                                                                   : t->topics[k].names[REPLICATOR_SOURCE]);
        replicator_filter_free(filter);
        if (!matches)
            verify_report(v, VERIFY_FINDING,
                          "The expression '%s' matches the whole name of no %s at the source.",
                          json_string_value(json_array_get(one, 0)),
                          are_groups ? "synchronized group" : "replicated topic");
    }
}

static bool has_switched(const struct verifier *v, const struct replicated_topic *topic)
{
    return notes_has_switch(&v->round->resolver->own->notes, topic->names[REPLICATOR_SOURCE],
                            &topic->ids[REPLICATOR_TARGET]);
}

/* Deleting the target topic is no remedy if clients use it, or if the source's records came from there. */
static const char *choose_remedy(const struct verifier *v, const struct replicated_partition *p,
                                 const struct directions *d, const struct audit *a)
{
    bool has_originals = v->round->settings->spec.is_way_back || a->faults[FAULT_LEFT_OUT] >= 0;

    for (size_t i = 0; i < d->reverse_n; i++)
        has_originals |= d->reverse[i].position->open.target_end > 0;
    if (has_switched(v, p->topic))
        return " The topic has passed an earlier check, so its producers may have switched.";
    if (has_originals)
        return "";
    return " If no consumer has switched to the target topic, and it holds nothing else that you need, "
           "delete it, and resolve the resulting problem to copy it again.";
}

static void check_retention(struct verifier *v, const struct replicated_topic *topic)
{
    int64_t source_ms = topic->logs[REPLICATOR_SOURCE].retention_ms;
    int64_t target_ms = topic->logs[REPLICATOR_TARGET].retention_ms;

    if (topic->logs[REPLICATOR_SOURCE].is_known && target_ms >= 0 && (source_ms < 0 || target_ms < source_ms))
        verify_report(v, source_ms < 0 ? RISK_MISSING_RECORDS : VERIFY_WARNING,
                      "The target deletes the records of topic %.*s after %lld ms, but the source keeps them "
                      "%s. Compare cleanup.policy and retention.ms.",
                      STR_ARG(topic->names[REPLICATOR_SOURCE]), (long long)target_ms,
                      source_ms < 0 ? "for ever" : "longer");
}

/* A way back that has copied a trial's records makes both sides agree, but not right. */
static err_t check_early_records(struct verifier *v, const struct replicated_partition *p,
                                 const struct directions *d)
{
    if (has_switched(v, p->topic) || !d->forward.position->open.target_end)
        return ERR_OK;
    for (size_t i = 0; i < d->reverse_n; i++) {
        struct span s;
        err_t e = span_find(d, (int)i + 1, REPLICATOR_TARGET, d->target_start, &s);

        if (e)
            return e;
        if (s.length && json_get_bool(((const struct ledger *)d->reverse[i].ctx)->owner, "wayBack"))
            verify_report(v, RISK_FOREIGN_RECORDS,
                          "The record at offset %lld of %.*s-%d was written at the target before the topic "
                          "had passed a check, and the way back has copied it. If it is from a trial, both "
                          "clusters have that trial's output.",
                          (long long)s.at[REPLICATOR_TARGET], PARTITION_ARG(p));
    }
    return ERR_OK;
}

static void check_topic(struct verifier *v, const struct replicated_topic *topic, const char *remedy)
{
    const struct kf_metadata_response_metadata_response_topic *target =
        topology_describe(v->round->resolver->topology, REPLICATOR_TARGET, topic->names[REPLICATOR_TARGET]);
    struct str name = topic->names[REPLICATOR_SOURCE];

    check_retention(v, topic);
    if (target->partitions_n != topic->partitions_n)
        verify_report(v, RISK_PARTITIONS,
                      "Topic %.*s has %d partitions at the source and %d at the target, so keys would change "
                      "their partitions.%s",
                      STR_ARG(name), topic->partitions_n, target->partitions_n, remedy);
    if (topic->logs[REPLICATOR_TARGET].is_compacted && !topic->logs[REPLICATOR_SOURCE].is_compacted)
        verify_report(v, RISK_MISSING_RECORDS,
                      "Topic %.*s is compacted only at the target, which removes records that consumers have "
                      "not read.%s",
                      STR_ARG(name), remedy);
}

static void report_faults(struct verifier *v, const struct replicated_partition *p, const struct audit *a,
                          const struct directions *d)
{
    const struct position *position = d->forward.position;
    const char *remedy = choose_remedy(v, p, d, a);

    if (a->faults[FAULT_DIFFERENT] >= 0)
        verify_report(v, RISK_MISSING_RECORDS,
                      "The record at offset %lld of %.*s-%d is not the same at the target: it differs in its "
                      "%s. A topic was recreated, has lost records, or has LogAppendTime.%s",
                      (long long)a->faults[FAULT_DIFFERENT], PARTITION_ARG(p), a->difference, remedy);
    for (int i = FAULT_DIFFERENT + 1; i < AUDIT_FAULTS; i++) {
        /* The starting position was chosen, but a compacted topic is a table that needs all of its keys. */
        bool is_chosen = i == FAULT_UNSTARTED &&
                         (position->lineage || !p->topic->logs[REPLICATOR_SOURCE].is_compacted);

        /* A group may follow producers that have switched. */
        is_chosen |= i == FAULT_FOREIGN && a->faults[i] >= position->open.target_end &&
                     has_switched(v, p->topic) &&
                     !settings_switches_topic(v->round->settings, p->topic->names[REPLICATOR_SOURCE]);
        if (a->faults[i] >= 0)
            verify_report(v, is_chosen ? VERIFY_WARNING : (int)faults[i].risk,
                          "The record at offset %lld of %.*s-%d at the %s %s%s", (long long)a->faults[i],
                          PARTITION_ARG(p), i < FAULT_STALE_KEY ? "source" : "target", faults[i].text,
                          i == FAULT_UNSTARTED ? "" : remedy);
    }
}

static err_t check_partition(struct verifier *v, const struct replicated_partition *p, struct why *reterr)
{
    struct audit *a = auditor_find(v->auditor, p);
    struct partition_runs runs;
    const struct directions *d = &runs.directions;
    struct offset_range forgotten;
    struct span first;

    if (!a || resolver_get_runs(v->round->resolver, p, &runs, NULL) ||
        span_find(d, MAPPING_FORWARD, REPLICATOR_TARGET, d->target_start, &first) ||
        span_find_forgotten(d, REPLICATOR_TARGET, &forgotten) || check_early_records(v, p, d))
        return why(reterr, ERR_AGAIN, "the runs of %.*s-%d are not available", PARTITION_ARG(p));
    /* The copier reports its problems only once a second. */
    if ((d->forward.position->lost_offsets || d->forward.position->history.tombstones_missed_end) &&
        !v->result.findings_n)
        return why(reterr, ERR_AGAIN, "a loss in %.*s-%d has not been reported yet", PARTITION_ARG(p));
    if (!p->index)
        check_topic(v, p->topic, choose_remedy(v, p, d, a));
    if (settings_switches_topic(v->round->settings, p->topic->names[REPLICATOR_SOURCE]))
        audit_judge_keys(a);
    report_faults(v, p, a, d);
    v->result.records_compared += v->auditor->mode == AUDIT_FULL ? a->compared : a->sampled;
    v->result.has_skipped |= a->skipped > 0;
    if (first.at[REPLICATOR_SOURCE] < d->source_start || d->target_start < forgotten.to)
        verify_report(v, VERIFY_WARNING,
                      "The target still has records of %.*s-%d that the source has deleted. Only a consumer "
                      "that starts at the beginning reads them.",
                      PARTITION_ARG(p));
    if (a->skipped)
        verify_report(v, VERIFY_WARNING,
                      "The target lacks the record at offset %lld of %.*s-%d, which a resolution skipped.",
                      (long long)a->last_skipped, PARTITION_ARG(p));
    if (a->has_new_timestamps)
        verify_report(v, VERIFY_WARNING,
                      "Copies in %.*s-%d have new timestamps, because the target topic has LogAppendTime.",
                      PARTITION_ARG(p));
    if (a->has_too_many_keys)
        verify_report(v, VERIFY_WARNING,
                      "The check cannot verify every deleted key of %.*s-%d until both sides have compacted "
                      "it equally far.",
                      PARTITION_ARG(p));
    return ERR_OK;
}

static err_t check_release(struct verifier *v, enum replicator_side side, struct why *reterr)
{
    const struct topology *t = v->round->resolver->topology;
    int16_t version = kf_cluster_version(t->sessions[side], KF_ANY_BROKER, KF_API_OFFSET_FETCH);
    const char *name = side == REPLICATOR_SOURCE ? "source" : "target";

    if (version < 0)
        return why(reterr, ERR_AGAIN, "the %s is unavailable", name);
    if (version < FIRST_VERSION_WITH_STABLE_OFFSETS && v->round->groups)
        verify_report(v, RISK_GROUP_OFFSETS,
                      "The check cannot verify that no transaction is committing offsets, because the %s has "
                      "an older protocol than Apache Kafka 2.5.",
                      name);
    if (t->topics_n && uuid_is_zero(&t->topics[0].ids[side]) && v->auditor->mode != AUDIT_FULL)
        verify_report(v, VERIFY_WARNING,
                      "The %s has no topic IDs, so only samples of the records show that no topic was "
                      "recreated. --full compares all of them.",
                      name);
    return ERR_OK;
}

err_t verify_clusters(const struct round *r, const struct auditor *auditor, const json_t *problems,
                      struct verification *ret, struct why *reterr)
{
    struct verifier v = { r, auditor, .result = { .findings = json_array(), .warnings = json_array() } };
    err_t e = ERR_OK;

    check_problems(&v, problems);
    check_selection(&v, r->settings->spec.cutover_topics, false);
    check_selection(&v, r->settings->spec.cutover_groups, true);
    check_unreplicated_topics(&v);
    for (const struct replicated_partition *p = NULL; !e && (p = round_next_checked(r, p));)
        e = check_partition(&v, p, reterr);
    for (enum replicator_side side = 0; !e && side < REPLICATOR_SIDES; side++)
        e = check_release(&v, side, reterr);
    if (!e)
        e = verify_groups(&v, reterr);
    map_done(&v.warning_counts);
    if (e)
        verification_done(&v.result);
    else
        *ret = v.result;
    return e;
}
