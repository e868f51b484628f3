#include "replicator/groups/round.h"

#include <stdarg.h>
#include <stdio.h>

#include "api/kafka/errors.h"
#include "api/replicator/status.h"
#include "common/clock.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/printable.h"
#include "replicator/groups/selection.h"

enum { BATCH_GROUPS = 50, NOTES_MAX = 500000, GROUP_NAME_BYTES = 256 };

/* One group within a batch. */
struct visit {
    const struct listed_group *group;
    struct group_offsets *source, *target, commits;
    bool has_problem;
    enum release release;
    bool switches; /* in the cutover of a final round */
};

void why_set_first(struct why *text, const char *format, ...)
{
    va_list args;

    if (text->text[0])
        return;
    va_start(args, format);
    (void)vsnprintf(text->text, sizeof(text->text), format, args);
    va_end(args);
}

void round_done(struct round *r)
{
    arena_done(&r->arena);
    buf_done(&r->placements);
    map_done(&r->switching);
    map_done(&r->checked_topics);
    json_decref(r->problems);
}

bool round_may_continue(const struct round *r)
{
    json_t *copy = board_read(r->board, BOARD_COPY);
    bool is_verified = json_is_true(json_object_get(copy, "verified"));
    uint64_t wakes = 0;

    json_decref(copy);
    return board_wait(r->board, &wakes, 0) && is_verified;
}

err_t round_refresh_state(struct round *r, struct why *reterr)
{
    struct resolver *resolver = r->resolver;
    /* In this order, our runs include every copy that the opposite positions have passed. */
    err_t e = opposites_refresh(&resolver->opposites, resolver->cluster_ids[REPLICATOR_TARGET], reterr);

    if (!e)
        e = ledger_refresh(resolver->own, STATE_PARTITIONS, reterr);
    if (e)
        return e;
    if (!round_may_continue(r) || !resolver->own->owner ||
        json_integer_value(json_object_get(resolver->own->owner, "generation")) !=
            r->settings->spec.generation)
        return why(reterr, ERR_STALE, "this process is not the replicator's current one");
    return ERR_OK;
}

/* A group has at most one problem. `p` may be NULL. */
static void report_problem(struct round *r, struct visit *v, const struct replicated_partition *p,
                           const char *reason)
{
    char name[GROUP_NAME_BYTES + 1];
    json_t *added;

    if (v->has_problem)
        return;
    v->has_problem = true;
    r->failures++;
    if (!r->problems)
        r->problems = json_array();
    if (json_array_size(r->problems) >= REPLICATOR_PROBLEMS_MAX)
        return;
    printable_copy(v->group->name, GROUP_NAME_BYTES, name);
    added = replicator_problem_add(r->problems, PROBLEM_GROUP_OFFSETS, "Group %s is not synchronized: %s.",
                                   name, reason);
    json_object_set_new(added, "group", json_string(name));
    if (!p)
        return;
    json_object_set_new(added, "topic", json_sprintf("%.*s", STR_ARG(p->topic->names[REPLICATOR_SOURCE])));
    json_object_set_new(added, "partition", json_integer(p->index));
}

static void report_error(struct round *r, struct visit *v, err_t e, const char *action, const char *reason)
{
    struct why text;

    (void)why(&text, e, "%s: %s", action, reason[0] ? reason : err_text(e));
    if (e == ERR_FORBIDDEN || e == ERR_INVALID) {
        report_problem(r, v, NULL, text.text);
        return;
    }
    why_set_first(&r->delay, "group %.*s: %s", STR_ARG(v->group->name), text.text);
    if (v->switches)
        why_set_first(&r->obstacle, "group %.*s: %s", STR_ARG(v->group->name), text.text);
}

static void report_accuracy(struct round *r, struct visit *v, const struct placement *at)
{
    const struct replicated_partition *p = at->partition;
    const struct resolution *found = &at->resolution;
    struct why text;

    if (found->translation.accuracy == TRANSLATION_UNCOPIED) {
        (void)why(&text, ERR_INVALID,
                  "its offset %lld in %.*s-%d precedes the offset where copying started. Let it catch up at "
                  "the source, or exclude it",
                  (long long)found->source, PARTITION_ARG(p));
        report_problem(r, v, p, text.text);
    } else if (found->stalled_topic) {
        (void)why(&text, ERR_INVALID,
                  "the target's record at offset %lld of %.*s-%d has not been copied to the source, and the "
                  "group is held before it. See the opposite replicator's status. If it was deleted, delete "
                  "the source's topic %s to skip such records",
                  (long long)found->translation.offset, PARTITION_ARG(p), found->stalled_topic);
        report_problem(r, v, p, text.text);
    } else if (found->translation.accuracy == TRANSLATION_HELD && v->switches) {
        why_set_first(&r->pending, "group %.*s needs the opposite replicator to catch up in %.*s-%d",
                      STR_ARG(v->group->name), PARTITION_ARG(p));
    }
}

static struct note_key make_key(const struct visit *v, const struct replicated_partition *p)
{
    return (struct note_key){ v->group->name, p->topic->names[REPLICATOR_SOURCE], p->index };
}

static uint32_t hash_metadata(const struct committed_offset *o)
{
    return o && o->metadata.n ? crc32c(0, o->metadata.p, o->metadata.n) : 0;
}

static const struct committed_offset *find_target_offset(const struct visit *v,
                                                         const struct replicated_partition *p)
{
    return group_offsets_find(v->target, p->topic->names[REPLICATOR_TARGET], p->index);
}

/* Completes `at`, and adds the note and the commit that it calls for. */
static void decide_offset(struct round *r, struct visit *v, const struct committed_offset *source,
                          struct placement *at, struct record_list *notes)
{
    const struct replicated_partition *p = at->partition;
    const struct notes *known = &r->resolver->own->notes;
    const struct note *note = notes_find(known, make_key(v, p));
    const struct committed_offset *target = find_target_offset(v, p);
    enum overwrite_action action;
    struct offset_facts facts;
    struct note next;

    facts = (struct offset_facts){ .source = source->offset,
                                   .metadata_crc = hash_metadata(source),
                                   .translation = at->resolution.translation,
                                   .is_two_way = at->resolution.is_two_way,
                                   .target = at->target,
                                   .target_metadata_crc = hash_metadata(target),
                                   .has_consumers = at->has_consumers,
                                   .now_ms = clock_wall_ms() };
    action = overwrite_decide(note, &facts, &next);
    at->has_moved = note && note->written >= 0 && action != OVERWRITE_COMMIT &&
                    (at->target >= 0 ? !note_explains(note, at->target) : target && target->error_code);
    if (action == OVERWRITE_CONFLICT)
        report_problem(
            r, v, p,
            "its consumers have committed on both sides. If it still belongs to the source, delete "
            "its offsets at the target; otherwise exclude it");
    if (action == OVERWRITE_NOTHING || action == OVERWRITE_CONFLICT)
        return;
    if (!note && known->offsets.n >= NOTES_MAX) {
        report_problem(r, v, NULL,
                       "the replicator has reached its limit of 500000 offsets. Exclude some groups");
        return;
    }
    notes_put_note(notes, make_key(v, p), &next);
    if (action == OVERWRITE_COMMIT)
        v->commits.items[v->commits.n++] =
            (struct committed_offset){ .topic = p->topic->names[REPLICATOR_TARGET],
                                       .metadata = source->metadata,
                                       .partition = p->index,
                                       .offset = next.written };
}

/* A trial at the new cluster must not move a group that still belongs to the old one. */
static bool is_withheld(const struct round *r, const struct visit *v, const struct placement *at)
{
    struct note_key key = make_key(v, at->partition);

    if (!r->settings->spec.is_way_back || round_was_released_there(r, key))
        return false;
    if (!v->switches)
        return true;
    return !r->settings->cutover_groups && !r->has_failed_over &&
           group_list_find(&r->lists[REPLICATOR_TARGET], key.group) &&
           !note_explains(notes_find(&r->resolver->own->notes, key), at->target);
}

static struct placement begin_placement(const struct round *r, const struct visit *v,
                                        const struct replicated_partition *p, int64_t offset)
{
    const struct committed_offset *target = find_target_offset(v, p);
    const struct listed_group *listed = group_list_find(&r->lists[REPLICATOR_TARGET], v->group->name);
    struct placement at = { .group = v->group, .partition = p, .committed = offset };

    at.target = target ? target->offset : -1;
    /* The error is UNSTABLE_OFFSET_COMMIT: a transaction at the target is committing this offset. */
    at.has_consumers = (listed && listed->has_members) || (target && target->error_code);
    at.is_echo = opposites_wrote(&r->resolver->opposites, make_key(v, p), offset);
    at.release = v->release;
    at.is_withheld = !at.is_echo && is_withheld(r, v, &at);
    at.has_left = at.is_echo && !r->settings->cutover_groups &&
                  (at.has_consumers ||
                   (at.target >= 0 &&
                    !note_explains(notes_find(&r->resolver->own->notes, make_key(v, p)), at.target)));
    return at;
}

static void set_release(struct visit *v, enum release release, struct record_list *notes)
{
    v->release = release;
    notes_put_release(notes, v->group->name, release);
}

/* A copy is not translated back, unless the group switches and the original is gone. */
static bool may_commit(const struct round *r, const struct visit *v, const struct placement *at)
{
    if (!at->is_echo)
        return !at->is_withheld;
    return v->switches && at->target < 0 && !at->has_consumers &&
           at->resolution.translation.accuracy == TRANSLATION_EXACT &&
           (!r->settings->spec.is_way_back || r->settings->cutover_groups);
}

static void visit_offset(struct round *r, struct visit *v, const struct committed_offset *source,
                         struct record_list *notes)
{
    const struct replicated_partition *p =
        topology_find(r->resolver->topology, source->topic, source->partition);
    struct why reason = { "" };
    struct placement at;
    err_t e = ERR_OK;

    if (p && source->error_code && v->switches)
        why_set_first(&r->pending, "the source answers %s for group %.*s in %.*s-%d",
                      kf_error_name(source->error_code), STR_ARG(v->group->name), PARTITION_ARG(p));
    if (!p || source->offset < 0)
        return;
    at = begin_placement(r, v, p, source->offset);
    if (r->is_final && !v->switches && !v->release && !at.is_echo &&
        settings_switches_topic(r->settings, source->topic))
        why_set_first(&r->staying, "Group %.*s stays at the source, and reads topic %.*s",
                      STR_ARG(v->group->name), STR_ARG(source->topic));
    if (!may_commit(r, v, &at) && !v->switches)
        return;
    if (!at.has_left)
        e = resolver_translate(r->resolver, p, source->offset, source->leader_epoch, &at.resolution, &reason);
    if (e) {
        report_error(r, v, e, "cannot translate its offset", reason.text);
        return;
    }
    if (may_commit(r, v, &at)) {
        decide_offset(r, v, source, &at, notes);
        at.has_left = at.has_moved && v->release && !r->settings->cutover_groups;
        if (v->release == RELEASE_PASSED && at.has_moved)
            set_release(v, RELEASE_MOVED, notes);
        else if (v->release == RELEASE_MOVED && at.target < 0 && !at.has_moved && !at.is_echo)
            set_release(v, RELEASE_REWOUND, notes);
        if (!at.has_moved)
            report_accuracy(r, v, &at);
    } else if (at.is_echo && at.target < 0) {
        report_accuracy(r, v, &at);
    }
    at.resolution.stalled_topic = NULL; /* it does not outlive the batch */
    if (v->switches)
        buf_put(&r->placements, &at, sizeof(at));
}

static void select_for_cutover(struct round *r, struct visit *v)
{
    const struct settings *s = r->settings;
    const struct group_offsets *g = v->source;

    if (s->cutover_groups)
        v->switches = replicator_filter_selects(s->cutover_groups, v->group->name);
    else
        v->switches = !s->cutover_topics || g->error;
    for (size_t i = 0; !s->cutover_groups && !v->switches && i < g->n; i++)
        v->switches = settings_switches_topic(s, g->items[i].topic);
    if (!v->switches)
        return;
    map_set(&r->switching, v->group->name.p, v->group->name.n, r);
    for (size_t i = 0; i < g->n; i++)
        map_set(&r->checked_topics, g->items[i].topic.p, g->items[i].topic.n, r);
}

/* A check that was only a rehearsal must not count later. */
static bool has_resumed_at_source(const struct round *r, const struct visit *v)
{
    for (size_t i = 0; i < v->source->n; i++) {
        const struct committed_offset *o = &v->source->items[i];
        struct note_key key = { v->group->name, o->topic, o->partition };
        const struct note *note = notes_find(&r->resolver->own->notes, key);

        if (o->offset >= 0 && topology_find(r->resolver->topology, o->topic, o->partition) &&
            (!note || note->source != o->offset) && !opposites_wrote(&r->resolver->opposites, key, o->offset))
            return true;
    }
    return v->group->has_members;
}

static bool reads_replicated_topic(const struct round *r, const struct group_offsets *g)
{
    for (size_t i = 0; i < g->n; i++)
        if (topology_find(r->resolver->topology, g->items[i].topic, g->items[i].partition))
            return true;
    return false;
}

/* Leaves the target's coordinator at -1 if the group has nothing to synchronize. */
static void prepare_visit(struct round *r, struct visit *v)
{
    const struct listed_group *listed = group_list_find(&r->lists[REPLICATOR_TARGET], v->group->name);
    struct why reason = { "" };
    err_t e;

    *v->target = (struct group_offsets){ .group = v->group->name, .coordinator = -1 };
    if (r->is_final)
        select_for_cutover(r, v);
    if (v->group->kind == GROUP_SHARE)
        report_problem(
            r, v, NULL,
            "it is a share group, whose delivery state cannot be translated. Exclude it, and set its "
            "start offsets at the target when it moves");
    if (v->source->error)
        report_error(r, v, v->source->error, "cannot read its offsets at the source", v->source->reason);
    if (v->source->error || !reads_replicated_topic(r, v->source))
        return;
    r->groups++;
    r->switching_groups += v->switches;
    if (listed && listed->kind == GROUP_SHARE) {
        report_problem(r, v, NULL,
                       "the target has a share group with this name. Delete that group");
    } else if (listed) {
        v->target->coordinator = listed->coordinator;
    } else {
        e = kf_cluster_find_coordinator(r->resolver->own->session, v->group->name, &v->target->coordinator,
                                        &reason);
        if (e)
            report_error(r, v, e, "cannot find its coordinator at the target", reason.text);
    }
}

static void visit_group(struct round *r, struct visit *v, struct arena *a, struct record_list *notes)
{
    v->release = notes_get_release(&r->resolver->own->notes, v->group->name);
    if (v->release && has_resumed_at_source(r, v))
        set_release(v, RELEASE_NONE, notes);
    if (v->target->error)
        report_error(r, v, v->target->error, "cannot read its offsets at the target", v->target->reason);
    if (v->target->error || v->target->coordinator < 0)
        return;
    v->commits = (struct group_offsets){ .group = v->group->name, .coordinator = v->target->coordinator };
    v->commits.items = arena_array(a, v->source->n, sizeof(*v->commits.items));
    for (size_t i = 0; i < v->source->n; i++)
        visit_offset(r, v, &v->source->items[i], notes);
}

/* Consumers have joined the group at the target since it was listed. */
static bool means_members(int16_t code)
{
    return code == KF_ERR_UNKNOWN_MEMBER_ID || code == KF_ERR_ILLEGAL_GENERATION ||
           code == KF_ERR_REBALANCE_IN_PROGRESS || code == KF_ERR_STALE_MEMBER_EPOCH;
}

static void commit_group(struct round *r, struct visit *v)
{
    const char *action = "cannot commit its offsets at the target";
    struct why reason = { "" };
    err_t e = coordinator_commit_offsets(r->resolver->own->session, &v->commits, &reason);

    if (e)
        report_error(r, v, e, action, reason.text);
    for (size_t i = 0; !e && i < v->source->n; i++) {
        const struct replicated_partition *p =
            topology_find(r->resolver->topology, v->source->items[i].topic, v->source->items[i].partition);
        const struct committed_offset *sent =
            p ? group_offsets_find(&v->commits, p->topic->names[REPLICATOR_TARGET], p->index) : NULL;

        if (sent && !sent->error_code)
            notes_find(&r->resolver->own->notes, make_key(v, p))->is_confirmed = true;
        else if (sent && !means_members(sent->error_code))
            report_error(r, v, partition_convert_error(sent->error_code), action,
                         kf_error_name(sent->error_code));
    }
    if (!v->has_problem && v->switches)
        why_set_first(&r->pending, "the offsets of group %.*s are being committed", STR_ARG(v->group->name));
}

static err_t sync_batch(struct round *r, const struct listed_group *groups, size_t n, struct why *reterr)
{
    struct kf_cluster *const *sessions = r->resolver->topology->sessions;
    struct group_offsets sources[BATCH_GROUPS], targets[BATCH_GROUPS];
    struct visit visits[BATCH_GROUPS];
    OWNED_RECORDS notes = { 0 };
    OWNED_ARENA a = { 0 };
    err_t e;

    for (size_t i = 0; i < n; i++) {
        sources[i] = (struct group_offsets){ .group = groups[i].name, .coordinator = groups[i].coordinator };
        if (groups[i].kind == GROUP_SHARE)
            sources[i].coordinator = -1;
        visits[i] = (struct visit){ .group = &groups[i], .source = &sources[i], .target = &targets[i] };
    }
    coordinator_fetch_offsets(sessions[REPLICATOR_SOURCE], sources, n, r->is_final, &a);
    /* The opposite replicator's notes must be at least as new as the offsets that it has committed. */
    e = round_refresh_state(r, reterr);
    if (e)
        return e;
    for (size_t i = 0; i < n; i++)
        prepare_visit(r, &visits[i]);
    coordinator_fetch_offsets(sessions[REPLICATOR_TARGET], targets, n, true, &a);
    for (size_t i = 0; i < n; i++)
        visit_group(r, &visits[i], &a, &notes);
    e = ledger_append(r->resolver->own, STATE_GROUPS, &notes, reterr);
    for (size_t i = 0; !e && i < n; i++) {
        if (!round_may_continue(r))
            return why(reterr, ERR_STALE, "this process is stopping");
        if (visits[i].commits.n)
            commit_group(r, &visits[i]);
    }
    return e;
}

/* A note is kept while its offset can exist at the target, so that the opposite replicator recognizes it. */
static err_t delete_unused_notes(struct round *r, struct why *reterr)
{
    struct ledger *own = r->resolver->own;
    OWNED_RECORDS tombstones = { 0 };
    struct note_key key;

    for (size_t at = 0; notes_next_key(&own->notes, &at, &key);) {
        OWNED_MEM char *topic = replicator_target_topic(&r->settings->spec, key.topic);
        bool has_group = group_list_find(&r->lists[REPLICATOR_TARGET], key.group) ||
                         group_list_find(&r->selected, key.group);

        if ((!has_group || !topology_describe(r->resolver->topology, REPLICATOR_TARGET, str_of(topic))) &&
            notes_find(&own->notes, key)->written_ms < clock_wall_ms() - OFFSET_REFRESH_MS)
            notes_put_note(&tombstones, key, NULL);
    }
    return ledger_append(own, STATE_GROUPS, &tombstones, reterr);
}

void round_sync_groups(struct round *r)
{
    enum { ROUNDS_PER_CLEANUP = 64 };
    const struct topology *t = r->resolver->topology;
    struct why reason = { "" };
    err_t e;

    for (int side = 0; side < REPLICATOR_SIDES; side++) {
        coordinator_list_groups(t->sessions[side], t->metadata[side], &r->arena, &r->lists[side]);
        if (r->lists[side].error)
            why_set_first(&r->delay, "at the %s, %s", side == REPLICATOR_SOURCE ? "source" : "target",
                          r->lists[side].reason.text);
    }
    r->obstacle = r->delay;
    r->has_failed_over = r->is_final && r->settings->spec.is_way_back && round_detect_failover(r);
    e = selection_apply(r->settings, r->resolver->own, &r->lists[REPLICATOR_SOURCE], &r->arena, &r->selected,
                        &reason);
    for (size_t i = 0; !e && i < r->selected.n; i += BATCH_GROUPS)
        e = sync_batch(r, &r->selected.items[i],
                       r->selected.n - i < BATCH_GROUPS ? r->selected.n - i : BATCH_GROUPS, &reason);
    r->is_complete = !e && !r->lists[REPLICATOR_SOURCE].error;
    if (!e && !r->delay.text[0] && r->resolver->round % ROUNDS_PER_CLEANUP == 0)
        e = delete_unused_notes(r, &reason);
    if (e) {
        why_set_first(&r->delay, "%s", reason.text);
        why_set_first(&r->obstacle, "%s", reason.text);
    }
}
