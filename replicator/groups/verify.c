#include "replicator/groups/verify.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/printable.h"
#include "replicator/groups/digests.h"

enum { SAMPLE_OFFSETS = 100, FINDINGS_MAX = 50, FINDING_BYTES = 1200 };

struct comparison {
    const struct replicated_partition *partition;
    struct partition_runs runs;
    struct digest_reader source, target;
    int64_t source_end, target_end;
    struct verification *result;
};

__attribute__((format(printf, 2, 3))) static void add_finding(struct verification *v, const char *format, ...)
{
    char text[FINDING_BYTES], clean[FINDING_BYTES + 1];
    va_list args;

    if (v->findings_n++ >= FINDINGS_MAX)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    printable_copy(str_of(text), FINDING_BYTES, clean);
    json_array_append_new(v->findings, json_string(clean));
}

static void check_problems(const json_t *problems, struct verification *v)
{
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        struct str code = str_of(json_string_value(json_object_get(problem, "code")));
        struct str message = str_of(json_string_value(json_object_get(problem, "message")));

        add_finding(v, "%.*s: %.*s%s", STR_ARG(code), STR_ARG(message),
                    json_object_get(problem, "token") ? " To accept the loss, resolve this problem." : "");
    }
}

static void check_topics(const struct round *r, struct verification *v)
{
    const struct topology *t = r->resolver->topology;
    const struct kf_metadata_response *m = t->metadata[REPLICATOR_SOURCE];
    bool has_identical_names = r->settings->spec.has_identical_names;

    for (int32_t i = 0; i < m->topics_n; i++) {
        struct str name = m->topics[i].name;

        if (!name.n || m->topics[i].is_internal || replicator_topic_is_internal(name) ||
            topology_find(t, name, 0) || !replicator_filter_selects(r->settings->topics, name) ||
            (!has_identical_names &&
             replicator_topic_came_from(name, r->resolver->cluster_ids[REPLICATOR_TARGET])))
            continue;
        add_finding(v, "Topic %.*s matches the topic filter, but is not replicated. %s", STR_ARG(name),
                    r->settings->spec.detects_topics ? "Exclude it, or use another replicator for it."
                                                     : "Exclude it, or turn on detectAndCopyNewTopics.");
    }
    if (!t->topics_n)
        add_finding(v, "No topic is replicated. Check the topic filter, and the permissions at the source.");
}

static err_t begin_comparison(const struct round *r, const struct replicated_partition *p,
                              struct comparison *c, struct why *reterr)
{
    const struct resolver *resolver = r->resolver;
    err_t e;

    c->partition = p;
    c->source =
        (struct digest_reader){ .address = topology_get_address(resolver->topology, p, REPLICATOR_SOURCE),
                                .peer_cluster_id = resolver->cluster_ids[REPLICATOR_TARGET] };
    c->target =
        (struct digest_reader){ .address = topology_get_address(resolver->topology, p, REPLICATOR_TARGET),
                                .peer_cluster_id = resolver->cluster_ids[REPLICATOR_SOURCE] };
    c->source_end = p->sides[REPLICATOR_SOURCE].offsets[OFFSET_END];
    c->target_end = p->sides[REPLICATOR_TARGET].offsets[OFFSET_STABLE];
    e = resolver_get_runs(resolver, p, &c->runs, reterr);
    if (!e && !round_may_continue(r))
        return why(reterr, ERR_STALE, "this process is stopping");
    if (!e && (c->target_end < 0 || p->sides[REPLICATOR_TARGET].offsets[OFFSET_END] < 0))
        return why(reterr, ERR_AGAIN, "%.*s-%d is unavailable at the target", PARTITION_ARG(p));
    return e;
}

static void end_comparison(struct comparison *c)
{
    digest_reader_done(&c->source);
    digest_reader_done(&c->target);
}

/* Compares a source record with its counterpart. `*ret_fault` is empty if they agree, or if compaction has
 * removed the counterpart. */
static err_t compare_record(struct comparison *c, const struct digest *original, struct why *ret_fault,
                            struct why *reterr)
{
    int64_t offset, at;
    struct digest copy;
    err_t e = translate_record(&c->runs.directions, original->offset, &offset);

    c->result->records_uncopied += e == ERR_NOT_FOUND && !original->is_from_peer;
    if (e == ERR_NOT_FOUND)
        return ERR_OK;
    if (e)
        return why(reterr, e, "the runs of %.*s-%d are not available", PARTITION_ARG(c->partition));
    if (offset < c->runs.directions.target_start) {
        if (!original->is_from_peer)
            why_set_first(ret_fault, "the target has already deleted its copy at offset %lld. Check the "
                                     "target topic's retention, and copy the topic again", (long long)offset);
        return ERR_OK;
    }
    if (offset >= c->partition->sides[REPLICATOR_TARGET].offsets[OFFSET_END]) {
        why_set_first(ret_fault, "the target's log ends before its copy at offset %lld. Copy the topic again",
                      (long long)offset);
        return ERR_OK;
    }
    if (offset >= c->target_end)
        return why(reterr, ERR_AGAIN, "the copy of %.*s-%d has an open transaction from offset %lld",
                   PARTITION_ARG(c->partition), (long long)c->target_end);
    at = offset;
    e = digest_reader_find(&c->target, &at, offset + 1, &copy, reterr);
    if (e)
        return e == ERR_NOT_FOUND ? ERR_OK : e;
    c->result->records_compared++;
    if (!copy.is_record)
        why_set_first(ret_fault, "the target has no committed record at offset %lld. Copy the topic again",
                      (long long)offset);
    else if (digest_find_difference(original, &copy))
        why_set_first(ret_fault, "its copy at offset %lld differs in its %s. Check the target topic's "
                                 "configuration, and copy the topic again",
                      (long long)offset, digest_find_difference(original, &copy));
    return ERR_OK;
}

/* Compares the first `max` source records from `offset` on, until one is wrong. */
static err_t compare_records(struct comparison *c, int64_t offset, int max, struct why *reterr)
{
    struct why fault = { "" };
    struct digest original;
    err_t e = ERR_OK;

    for (int i = 0; !e && i < max; i++, offset++) {
        e = digest_reader_find_record(&c->source, &offset, c->source_end, &original, reterr);
        if (!e)
            e = compare_record(c, &original, &fault, reterr);
        if (fault.text[0]) {
            add_finding(c->result, "The record at offset %lld of %.*s-%d is not the same at the target: %s.",
                        (long long)offset, PARTITION_ARG(c->partition), fault.text);
            break;
        }
    }
    return e == ERR_NOT_FOUND ? ERR_OK : e;
}

static err_t compare_last_records(struct comparison *c, struct why *reterr)
{
    const struct directions *d = &c->runs.directions;
    const struct position *position = d->forward.position;
    int64_t from = position->open.source_end - SAMPLE_OFFSETS;

    if (from < position->first_offset)
        from = position->first_offset;
    return compare_records(c, from < d->source_start ? d->source_start : from, SAMPLE_OFFSETS, reterr);
}

/* Offsets that differ are equivalent if no record lies between them. */
static err_t compare_offsets(struct comparison *c, const struct placement *at, bool *ret_is_same,
                             struct why *reterr)
{
    int64_t expected = at->resolution.translation.offset, start = c->runs.directions.target_start;
    int64_t from = at->target < expected ? at->target : expected;
    int64_t until = at->target < expected ? expected : at->target;
    struct digest between;
    err_t e = ERR_OK;

    if (at->target >= start && until <= c->target_end)
        e = digest_reader_find_record(&c->target, &from, until, &between, reterr);
    *ret_is_same = at->target == expected || e == ERR_NOT_FOUND;
    return e == ERR_NOT_FOUND ? ERR_OK : e;
}

static err_t compare_group(struct comparison *c, const struct placement *at, struct why *reterr)
{
    struct translation expected = at->resolution.translation;
    bool is_same;
    err_t e;

    if (expected.accuracy == TRANSLATION_REPEATING || expected.accuracy == TRANSLATION_NOT_BACK) {
        add_finding(c->result,
                    "Group %.*s reads records of %.*s-%d that came from the target, and LEGACY does "
                    "not translate their offsets. Use a replicator with ENHANCED, or exclude the "
                    "group and set its offsets at the target.",
                    STR_ARG(at->group->name), PARTITION_ARG(c->partition));
        return ERR_OK;
    }
    if (expected.accuracy == TRANSLATION_UNCOPIED || expected.accuracy == TRANSLATION_HELD)
        return ERR_OK; /* reported as a problem */
    e = compare_offsets(c, at, &is_same, reterr);
    if (e || is_same)
        return e ? e : compare_records(c, at->resolution.source, 1, reterr);
    if (at->target < 0)
        add_finding(c->result, "Group %.*s has no offset for %.*s-%d at the target. %s",
                    STR_ARG(at->group->name), PARTITION_ARG(c->partition),
                    at->has_consumers ? "Stop its consumers there, so that the offset can be committed."
                                      : "See the group's problem.");
    else
        add_finding(c->result,
                    "Group %.*s would %s records of %.*s-%d: its offset at the target is %lld, but "
                    "should be %lld. Stop its consumers there and delete that offset, or exclude "
                    "the group if it has already moved.",
                    STR_ARG(at->group->name), at->target < expected.offset ? "repeat" : "skip",
                    PARTITION_ARG(c->partition), (long long)at->target, (long long)expected.offset);
    return ERR_OK;
}

/* Compares a group's next record, or the partition's last records if `at` is NULL. */
static err_t compare_partition(const struct round *r, const struct replicated_partition *p,
                               const struct placement *at, struct verification *v, struct why *reterr)
{
    struct comparison c = { .result = v };
    err_t e = begin_comparison(r, p, &c, reterr);

    if (!e)
        e = at ? compare_group(&c, at, reterr) : compare_last_records(&c, reterr);
    end_comparison(&c);
    return e;
}

err_t verify_clusters(const struct round *r, const json_t *problems, struct verification *ret,
                      struct why *reterr)
{
    const struct placement *placements = (const struct placement *)r->placements.p;
    const struct topology *t = r->resolver->topology;
    struct verification v = { .findings = json_array() };
    err_t e = ERR_OK;

    check_problems(problems, &v);
    check_topics(r, &v);
    for (const struct replicated_partition *p = NULL; !e && (p = topology_next(t, p));)
        e = compare_partition(r, p, NULL, &v, reterr);
    for (size_t i = 0; !e && i < r->placements.n / sizeof(*placements); i++)
        if (placements[i].has_moved)
            why_set_first(&v.moved, "%.*s", STR_ARG(placements[i].group->name));
        else
            e = compare_partition(r, placements[i].partition, &placements[i], &v, reterr);
    if (e)
        json_decref(v.findings);
    else
        *ret = v;
    return e;
}
