/* Checks each group's actual offsets at the target, whoever committed them: the records that the group has
 * not read must be the same on both sides. */
#include "replicator/groups/spans.h"
#include "replicator/groups/verify.h"

#define RESET_OFFSET                                                                                         \
    "Stop its consumers at the target and delete its offsets there, or leave it out if it has already moved."

enum { BATCH_GROUPS = 50 };

/* Where the two sides' unread records begin. */
struct reading {
    int64_t needed;   /* the lowest target offset of a record that is unread at the source */
    bool is_expired;  /* the target has deleted such a record */
    bool is_repeated; /* the target would return a record that was read at the source */
};

/* `source` may precede the log start. */
static err_t locate_unread(const struct directions *d, int64_t source, int64_t target, struct reading *ret)
{
    struct offset_range forgotten[REPLICATOR_SIDES];
    int64_t returned = INT64_MAX;
    err_t e = span_find_lowest_twin(d, REPLICATOR_SOURCE, max_i64(source, d->source_start), &ret->needed);

    target = max_i64(target, d->target_start);
    if (!e)
        e = span_find_lowest_twin(d, REPLICATOR_TARGET, target, &returned);
    for (enum replicator_side side = 0; !e && side < REPLICATOR_SIDES; side++)
        e = span_find_forgotten(d, side, &forgotten[side]);
    if (e)
        return e;
    /* A group that is out of range at the source has no place to keep. */
    ret->is_expired = source >= d->source_start &&
                      (ret->needed < d->target_start || source < forgotten[REPLICATOR_SOURCE].to);
    ret->is_repeated = returned < source || target < forgotten[REPLICATOR_TARGET].to;
    ret->needed = max_i64(ret->needed, d->target_start);
    return ERR_OK;
}

static const char *choose_remedy(const struct verifier *v, const struct placement *at)
{
    if (at->is_withheld)
        return "It has passed no cutover check in the other direction, so its offsets at the source may be "
               "those of a trial. If they are right, name the group with --groups.";
    if (at->is_echo)
        return at->target < 0 ? "It was deleted there. To restore it, name the group with --groups."
                              : "If it has already moved, leave it out.";
    if (at->target < 0 && !at->has_consumers)
        return "See the group's problem.";
    return v->round->settings->spec.is_way_back
               ? "If it has not stayed at the target, stop its consumers and commit that offset there."
               : RESET_OFFSET;
}

static void judge_placement(struct verifier *v, const struct placement *at, const struct reading *unread)
{
    const struct replicated_partition *p = at->partition;
    const int64_t *log = p->sides[REPLICATOR_TARGET].offsets;
    const struct audit *audit = auditor_find(v->auditor, p);
    int64_t foreign = audit_find_foreign(audit);
    long long expected = at->resolution.translation.offset;
    bool is_outside = at->target > log[OFFSET_END] ||
                      (at->target < log[OFFSET_START] && unread->needed != INT64_MAX);
    struct str group = at->group->name;

    if (at->target < 0)
        verify_report(v, RISK_GROUP_OFFSETS,
                      "Group %.*s has no offset for %.*s-%d at the target, but should have %lld. %s",
                      STR_ARG(group), PARTITION_ARG(p), expected, choose_remedy(v, at));
    else if (at->release == RELEASE_REWOUND)
        verify_report(v, RISK_GROUP_OFFSETS,
                      "Group %.*s had switched, but then lost its offsets at the target. It would repeat "
                      "what it has read since the switch.",
                      STR_ARG(group));
    else if (at->target == expected && unread->is_repeated && !unread->is_expired)
        verify_report(v, RISK_GROUP_OFFSETS,
                      "Group %.*s would repeat records of %.*s-%d, because both sides have been written to, "
                      "and order their records differently. Let it read to the end at the source.",
                      STR_ARG(group), PARTITION_ARG(p));
    else if (is_outside || unread->needed < at->target || (unread->is_repeated && !unread->is_expired))
        verify_report(v, RISK_GROUP_OFFSETS,
                      "Group %.*s would %s records of %.*s-%d: its offset at the target is %lld, and its "
                      "first unread record is at %lld. %s",
                      STR_ARG(group), is_outside || unread->needed < at->target ? "skip" : "repeat",
                      PARTITION_ARG(p), (long long)at->target, expected, choose_remedy(v, at));
    else if (unread->is_expired || at->resolution.translation.accuracy == TRANSLATION_UNCOPIED ||
             (at->committed > 0 && at->committed < audit->tombstones_removed_end))
        verify_report(v, RISK_GROUP_OFFSETS,
                      "Group %.*s has not read records of %.*s-%d that the target lacks. Let it catch up at "
                      "the source.",
                      STR_ARG(group), PARTITION_ARG(p));
    else if (at->has_consumers && !at->release)
        verify_report(v, RISK_GROUP_OFFSETS,
                      "Group %.*s already has consumers at the target, which would take records from the "
                      "switching ones. Stop them.",
                      STR_ARG(group));
    else if (foreign >= 0 && foreign < at->target)
        verify_report(v, RISK_FOREIGN_RECORDS,
                      "Group %.*s would never read the record at offset %lld of %.*s-%d at the target, which "
                      "this replicator did not write.",
                      STR_ARG(group), (long long)foreign, PARTITION_ARG(p));
    else if (at->committed > p->sides[REPLICATOR_SOURCE].offsets[OFFSET_END])
        verify_report(v, VERIFY_WARNING,
                      "Group %.*s is beyond the end of %.*s-%d at the source. At the target, it continues at "
                      "the end, whatever its auto.offset.reset.",
                      STR_ARG(group), PARTITION_ARG(p));
}

static err_t read_runs(const struct verifier *v, const struct replicated_partition *p, int64_t source,
                       int64_t target, struct reading *ret, struct why *reterr)
{
    struct partition_runs runs;
    err_t e = resolver_get_runs(v->round->resolver, p, &runs, reterr);

    if (!e && locate_unread(&runs.directions, source, target, ret))
        return why(reterr, ERR_AGAIN, "the runs of %.*s-%d are not available", PARTITION_ARG(p));
    return e;
}

static err_t check_placement(struct verifier *v, const struct placement *at, struct why *reterr)
{
    enum accuracy accuracy = at->resolution.translation.accuracy;
    struct reading unread = { 0 };
    err_t e = read_runs(v, at->partition, min_i64(at->committed, at->resolution.source), at->target, &unread,
                        reterr);

    /* The copy of a deleted offset is harmless if it is at the start. */
    if (e || (at->is_echo && at->target < 0 && !unread.is_repeated && !unread.is_expired))
        return e;
    if ((accuracy == TRANSLATION_REPEATING || accuracy == TRANSLATION_NOT_BACK) &&
        (at->target < 0 || unread.is_repeated || unread.needed < at->target))
        verify_report(v, RISK_GROUP_OFFSETS,
                      "Group %.*s reads records of %.*s-%d that came from the target, and LEGACY does not "
                      "translate their offsets. Use a replicator with ENHANCED, or set the group's offsets "
                      "at the target.",
                      STR_ARG(at->group->name), PARTITION_ARG(at->partition));
    else
        judge_placement(v, at, &unread);
    return ERR_OK;
}

struct place {
    const struct listed_group *group; /* NULL if the source does not have it */
    const struct replicated_partition *partition;
};

/* Whether the group is known to run at the target, so that its offsets there are the true ones. */
static bool lives_at_target(const struct round *r, struct str group, const struct place *at, int64_t offset)
{
    const struct notes *notes = &r->resolver->own->notes;
    struct note_key key = { group, at->partition->topic->names[REPLICATOR_SOURCE], at->partition->index };
    bool has_members = group_list_find(&r->lists[REPLICATOR_TARGET], group)->has_members;

    if (r->settings->cutover_groups)
        return false;
    if (!at->group)
        return has_members || (r->settings->spec.is_way_back && !round_was_released_there(r, key));
    return notes_get_release(notes, group) && (has_members || !note_explains(notes_find(notes, key), offset));
}

/* Without an offset at the source, the group would start over there. */
static err_t check_target_group(struct verifier *v, const struct group_offsets *g, const struct map *places,
                                struct why *reterr)
{
    const struct round *r = v->round;
    bool switches = r->settings->cutover_groups || map_get_str(&r->switching, g->group);

    if (g->error)
        return why(reterr, g->error, "the target does not return the offsets of group %.*s: %s",
                   STR_ARG(g->group), g->reason);
    for (const struct committed_offset *o = g->items; g->n && o < g->items + g->n; o++) {
        struct place at = { group_list_find(&r->selected, g->group),
                            topology_find_by_target(r->resolver->topology, o->topic, o->partition) };
        struct reading unread = { 0 };
        err_t e;

        if (!at.partition || o->offset < 0 || map_get(places, &at, sizeof(at)) ||
            !(switches ||
              settings_switches_topic(r->settings, at.partition->topic->names[REPLICATOR_SOURCE])) ||
            lives_at_target(r, g->group, &at, o->offset))
            continue;
        e = read_runs(v, at.partition, -1, o->offset, &unread, reterr);
        if (e)
            return e;
        if (unread.needed >= o->offset)
            continue;
        verify_report(v, RISK_GROUP_OFFSETS,
                      "Group %.*s has offset %lld for %.*s-%d at the target, but none at the source, so it "
                      "would skip records instead of starting over. " RESET_OFFSET,
                      STR_ARG(g->group), (long long)o->offset, PARTITION_ARG(at.partition));
        break;
    }
    return ERR_OK;
}

static bool may_switch(const struct settings *s, const struct listed_group *g)
{
    return (g->kind == GROUP_CONSUMER || g->kind == GROUP_SIMPLE) &&
           replicator_filter_selects(s->groups, g->name) &&
           (!s->cutover_groups || replicator_filter_selects(s->cutover_groups, g->name));
}

static void check_excluded_group(struct verifier *v, const struct group_offsets *g)
{
    for (size_t i = 0; i < g->n; i++)
        if (topology_find(v->round->resolver->topology, g->items[i].topic, 0) &&
            settings_switches_topic(v->round->settings, g->items[i].topic)) {
            verify_report(v, VERIFY_WARNING,
                          "Group %.*s reads topic %.*s, but cannot switch: the group filter leaves it out.",
                          STR_ARG(g->group), STR_ARG(g->items[i].topic));
            return;
        }
}

/* Reads the offsets that the round has not: all of those at the target, or the source's excluded ones. */
static err_t check_other_groups(struct verifier *v, enum replicator_side side, const struct map *places,
                                struct why *reterr)
{
    const struct group_list *listed = &v->round->lists[side];
    const struct settings *s = v->round->settings;
    err_t e = ERR_OK;

    for (size_t at = 0; !e && at < listed->n;) {
        struct group_offsets batch[BATCH_GROUPS];
        OWNED_ARENA a = { 0 };
        size_t n = 0;

        for (; at < listed->n && n < BATCH_GROUPS; at++)
            if (side == REPLICATOR_TARGET ? may_switch(s, &listed->items[at])
                                          : !replicator_filter_selects(s->groups, listed->items[at].name))
                batch[n++] = (struct group_offsets){ .group = listed->items[at].name,
                                                     .coordinator = listed->items[at].coordinator };
        coordinator_fetch_offsets(v->round->resolver->topology->sessions[side], batch, n, false, &a);
        for (size_t i = 0; !e && i < n; i++)
            if (side == REPLICATOR_TARGET)
                e = check_target_group(v, &batch[i], places, reterr);
            else
                check_excluded_group(v, &batch[i]);
    }
    return e;
}

static void check_unsynchronized_groups(struct verifier *v)
{
    const struct round *r = v->round;
    const struct group_list *listed = &r->lists[REPLICATOR_SOURCE];

    for (size_t i = 0; i < listed->n; i++)
        if (may_switch(r->settings, &listed->items[i]) &&
            !group_list_find(&r->selected, listed->items[i].name))
            verify_report(v, RISK_GROUP_OFFSETS,
                          "Group %.*s matches the group filter, but is not synchronized. Exclude it, or turn "
                          "on detectAndCopyNewConsumerGroups.",
                          STR_ARG(listed->items[i].name));
    if (r->staying.text[0])
        verify_report(v, VERIFY_WARNING,
                      "%s. It receives the switching producers' records only while a replicator copies them "
                      "back.",
                      r->staying.text);
}

err_t verify_groups(struct verifier *v, struct why *reterr)
{
    const struct placement *placements = (const struct placement *)v->round->placements.p;
    const struct listed_group *failed = NULL; /* one finding for each group is enough */
    struct map places = { 0 };
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < v->round->placements.n / sizeof(*placements); i++) {
        const struct placement *at = &placements[i];
        int64_t findings_n = v->result.findings_n;

        map_set(&places, &(struct place){ at->group, at->partition }, sizeof(struct place), v);
        if (at->has_left)
            why_set_first(&v->result.moved, "%.*s", STR_ARG(at->group->name));
        else if (at->group != failed)
            e = check_placement(v, at, reterr);
        failed = v->result.findings_n > findings_n ? at->group : failed;
    }
    check_unsynchronized_groups(v);
    if (!e)
        e = check_other_groups(v, REPLICATOR_TARGET, &places, reterr);
    if (!e && !v->round->settings->cutover_groups)
        e = check_other_groups(v, REPLICATOR_SOURCE, NULL, reterr);
    map_done(&places);
    return e;
}
