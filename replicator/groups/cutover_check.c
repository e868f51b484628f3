#include "replicator/groups/cutover_check.h"

#include "api/replicator/status.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "common/mem.h"
#include "common/printable.h"

void cutover_check_done(struct cutover_check *c)
{
    map_done(&c->ends);
    map_done(&c->commits);
    json_decref(c->topics);
    auditor_done(&c->auditor);
    verification_done(&c->verification);
    *c = (struct cutover_check){ 0 };
}

void cutover_check_follow(struct cutover_check *c, const struct replicator_spec *spec)
{
    if (c->state.id == spec->cutover_id && c->state.quiet_ms == spec->cutover_quiet_ms)
        return;
    cutover_check_done(c);
    c->state = cutover_begin(spec->cutover_id, spec->cutover_quiet_ms);
    c->auditor.mode = spec->is_cutover_full ? AUDIT_FULL : AUDIT_QUICK;
}

/* The maps hold hashes as their values, which must not be NULL. */
static void add_to_hash(struct map *hashes, struct str name, uint64_t part)
{
    uintptr_t hash = (uintptr_t)map_get_str(hashes, name);

    map_set(hashes, name.p, name.n, (void *)(uintptr_t)(map_hash(hash, &part, sizeof(part)) | 1));
}

static uint64_t hash_offset(const struct replicated_partition *p, int64_t offset)
{
    const int64_t numbers[] = { p->index, offset };
    struct str topic = p->topic->names[REPLICATOR_SOURCE];

    return map_hash(map_hash(0, topic.p, topic.n), numbers, sizeof(numbers));
}

static bool must_be_quiet(const struct cutover_check *c, const struct replicated_partition *p)
{
    struct str name = p->topic->names[REPLICATOR_SOURCE];

    return json_object_getn(c->topics, name.p, name.n) != NULL;
}

static void observe_producers(struct cutover_check *c, const struct round *r, struct topology *t,
                              struct cutover_observation *o)
{
    struct map ends = { 0 };

    /* In this order, a transaction that starts in between counts as open. */
    topology_list_offsets(t, REPLICATOR_SOURCE, OFFSET_STABLE);
    topology_list_offsets(t, REPLICATOR_SOURCE, OFFSET_END);
    c->partitions = 0;
    for (const struct replicated_partition *p = NULL; (p = round_next_checked(r, p)); c->partitions++) {
        const int64_t *offsets = p->sides[REPLICATOR_SOURCE].offsets;

        if (offsets[OFFSET_STABLE] < 0 || offsets[OFFSET_END] < 0)
            why_set_first(&o->unknown, "%.*s-%d is unavailable at the source", PARTITION_ARG(p));
        else if (!must_be_quiet(c, p))
            continue;
        else if (offsets[OFFSET_STABLE] < offsets[OFFSET_END])
            why_set_first(&o->obstacles[CUTOVER_WAITING_FOR_PRODUCERS],
                          "%.*s-%d has an open transaction or new records from offset %lld at the source",
                          PARTITION_ARG(p), (long long)offsets[OFFSET_STABLE]);
        add_to_hash(&ends, p->topic->names[REPLICATOR_SOURCE], hash_offset(p, offsets[OFFSET_END]));
    }
    if (o->unknown.text[0]) {
        map_done(&ends);
        return;
    }
    for (size_t i = 0; c->has_ends && i < t->topics_n; i++) {
        struct str name = t->topics[i].names[REPLICATOR_SOURCE];

        if (map_get_str(&ends, name) != map_get_str(&c->ends, name))
            why_set_first(&o->written, "topic %.*s was written to last", STR_ARG(name));
    }
    map_done(&c->ends);
    c->ends = ends;
    c->has_ends = true;
}

static void observe_lag(const struct cutover_check *c, const struct round *r, struct why *ret)
{
    const struct replicated_partition *worst = NULL;
    int64_t total = 0, highest = 0;

    for (const struct replicated_partition *p = NULL; (p = round_next_checked(r, p));) {
        struct partition_runs runs;
        int64_t lag;

        if (resolver_get_runs(r->resolver, p, &runs, ret))
            return;
        if (!p->topic->logs[REPLICATOR_TARGET].is_known)
            why_set_first(ret, "the target topic of %.*s-%d is not ready", PARTITION_ARG(p));
        lag = p->sides[REPLICATOR_SOURCE].offsets[OFFSET_END] -
              runs.directions.forward.position->open.source_to;
        if (lag < 0) {
            why_set_first(ret, "%.*s-%d was truncated at the source", PARTITION_ARG(p));
            return;
        }
        if (!must_be_quiet(c, p))
            continue;
        total += lag;
        if (lag > highest) {
            highest = lag;
            worst = p;
        }
    }
    if (worst)
        why_set_first(ret, "the lag is %lld, of which %lld is in %.*s-%d", (long long)total,
                      (long long)highest, PARTITION_ARG(worst));
}

static void observe_members(const struct round *r, struct why *ret)
{
    const struct listed_group *first = NULL;
    size_t n = 0;

    for (size_t i = 0; i < r->selected.n; i++)
        if (r->selected.items[i].has_members && r->selected.items[i].kind != GROUP_OTHER &&
            map_get_str(&r->switching, r->selected.items[i].name) && !n++)
            first = &r->selected.items[i];
    if (n == 1)
        why_set_first(ret, "group %.*s has members at the source", STR_ARG(first->name));
    else if (n)
        why_set_first(ret, "%zu groups have members at the source, including %.*s", n, STR_ARG(first->name));
}

/* The consumers of a simple group can be noticed only by their commits. */
static void observe_commits(struct cutover_check *c, const struct round *r, struct cutover_observation *o)
{
    const struct placement *placements = (const struct placement *)r->placements.p;
    struct map commits = { 0 };
    struct slice name;
    void *hash;

    for (size_t i = 0; i < r->placements.n / sizeof(*placements); i++) {
        const struct placement *at = &placements[i];
        uint64_t part = hash_offset(at->partition, at->committed);
        int64_t expected = at->resolution.translation.offset;
        /* Consumers that keep committing at the target must not prevent a verdict. */
        int target = at->has_moved ? 2 : (at->target > expected) - (at->target < expected);

        if (at->has_left || (at->is_echo && at->target >= 0))
            continue;
        if (at->resolution.translation.accuracy == TRANSLATION_AHEAD && !must_be_quiet(c, at->partition))
            why_set_first(&o->obstacles[CUTOVER_WAITING_FOR_LAG],
                          "group %.*s has read records of %.*s-%d that are not copied yet",
                          STR_ARG(at->group->name), PARTITION_ARG(at->partition));
        o->fingerprint +=
            map_hash(map_hash(part, &target, sizeof(target)), at->group->name.p, at->group->name.n);
        if (at->group->kind == GROUP_SIMPLE)
            add_to_hash(&commits, at->group->name, part);
    }
    if (r->obstacle.text[0]) {
        map_done(&commits);
        return;
    }
    for (size_t at = 0; c->has_commits && map_next(&commits, &at, &name, &hash);)
        if (hash != map_get(&c->commits, name.p, name.n))
            why_set_first(&o->committed, "group %.*s has committed offsets", (int)name.n,
                          (const char *)name.p);
    map_done(&c->commits);
    c->commits = commits;
    c->has_commits = true;
}

static bool concerns_cutover(const struct round *r, const json_t *problem)
{
    struct str group = json_get_str(problem, "group"), topic = json_get_str(problem, "topic");

    if (group.p)
        return map_get_str(&r->switching, group) || !group_list_find(&r->selected, group);
    return !topic.p || round_checks_topic(r, topic);
}

static json_t *collect_problems(const struct round *r)
{
    json_auto_t *all = json_array();
    json_t *problems = json_array();

    for (enum board_slot slot = BOARD_COPY; slot < BOARD_GROUPS; slot++) {
        json_auto_t *document = board_read(r->board, slot);

        json_array_extend(all, json_object_get(document, "problems"));
    }
    json_array_extend(all, r->problems);
    for (size_t i = 0; i < json_array_size(all); i++)
        if (concerns_cutover(r, json_array_get(all, i)))
            json_array_append(problems, json_array_get(all, i));
    return problems;
}

static uint64_t hash_circumstances(const struct round *r, const struct topology *t)
{
    json_t *problems = collect_problems(r);
    const struct kf_metadata_response *m = t->metadata[REPLICATOR_SOURCE];
    uint64_t hash = (uint64_t)r->settings->spec.revision;

    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *code = json_object_get(json_array_get(problems, i), "code");

        hash += map_hash(0, json_string_value(code), json_string_length(code));
    }
    for (int32_t i = 0; i < m->topics_n; i++)
        if (replicator_filter_selects(r->settings->topics, m->topics[i].name) &&
            round_checks_topic(r, m->topics[i].name))
            hash += map_hash(1, m->topics[i].name.p, m->topics[i].name.n);
    json_decref(problems);
    return hash;
}

static void apply_observation(struct cutover_check *c, struct cutover_observation *o)
{
    enum cutover_phase before = c->state.phase;

    c->is_stuck = false;
    o->now_ms = clock_mono_ms();
    c->is_due = cutover_observe(&c->state, o);
    c->is_in_pass &= c->is_due && !o->written.text[0];
    if (c->state.phase != before)
        log_event(LOG_INFO, "cutover_phase", "id=%lld phase=%s", (long long)c->state.id,
                  cutover_phase_name(c->state.phase));
}

void cutover_check_report_outage(struct cutover_check *c, const char *reason)
{
    struct cutover_observation o = { 0 };

    why_set_first(&o.unknown, "the clusters cannot be checked: %s", reason);
    apply_observation(c, &o);
}

static bool needs_operator(const struct round *r, const json_t *problem)
{
    enum replicator_problem kind = replicator_problem_find(json_get_text(problem, "code"));
    const struct replicated_partition *p =
        kind == PROBLEM_CHANGE_WITHHELD
            ? topology_find(r->resolver->topology, json_get_str(problem, "topic"), 0)
            : NULL;

    /* A withheld setting stops nothing, unlike a withheld record or partition. */
    if (p)
        return json_object_get(problem, "partition") ||
               p[p->topic->partitions_n - 1].sides[REPLICATOR_TARGET].leader < 0;
    return json_object_get(problem, "token") || kind == PROBLEM_TARGET_BLOCKED;
}

static bool is_stuck(const struct cutover_check *c, const struct round *r)
{
    json_auto_t *problems = c->state.phase == CUTOVER_WAITING_FOR_LAG ? collect_problems(r) : NULL;

    for (size_t i = 0; i < json_array_size(problems); i++)
        if (needs_operator(r, json_array_get(problems, i)))
            return true;
    return false;
}

static void select_topics(struct cutover_check *c, struct round *r, const struct topology *t)
{
    json_decref(c->topics);
    c->topics = json_object();
    for (size_t i = 0; i < t->topics_n; i++) {
        struct str name = t->topics[i].names[REPLICATOR_SOURCE];

        if (!settings_switches_topic(r->settings, name))
            continue;
        json_object_setn(c->topics, name.p, name.n, json_true());
        map_set(&r->checked_topics, name.p, name.n, r);
    }
}

void cutover_check_observe(struct cutover_check *c, struct round *r, struct topology *t)
{
    struct cutover_observation o = { 0 };

    select_topics(c, r, t);
    o.fingerprint = hash_circumstances(r, t);
    observe_producers(c, r, t, &o);
    observe_lag(c, r, &o.obstacles[CUTOVER_WAITING_FOR_LAG]);
    observe_members(r, &o.obstacles[CUTOVER_WAITING_FOR_CONSUMERS]);
    observe_commits(c, r, &o);
    o.obstacles[CUTOVER_SYNCING_OFFSETS] = r->obstacle.text[0] ? r->obstacle : r->pending;
    c->groups = r->switching_groups;
    apply_observation(c, &o);
    c->is_stuck = is_stuck(c, r);
}

static err_t reach_verdict(struct cutover_check *c, const struct round *r)
{
    json_auto_t *problems = collect_problems(r);
    struct verification result;
    err_t e = verify_clusters(r, &c->auditor, problems, &result, &c->interruption);

    if (e)
        return e;
    e = result.findings_n ? ERR_OK : round_release_clients(r, &c->interruption);
    verification_done(e ? &result : &c->verification);
    if (e)
        return e;
    c->verification = result;
    c->is_in_pass = false;
    cutover_record_verdict(&c->state, !result.findings_n, clock_mono_ms());
    return ERR_OK;
}

bool cutover_check_verify(struct cutover_check *c, struct round *r, struct topology *t)
{
    err_t e;

    if (!c->is_due && c->state.phase > CUTOVER_VERIFYING)
        return false;
    if (!c->is_in_pass)
        auditor_begin_pass(&c->auditor, c->is_due && c->verification.findings_n);
    c->is_in_pass = c->is_due;
    c->interruption = (struct why){ "" };
    e = auditor_run(&c->auditor, r, t, &r->checked_topics, c->is_due, c->is_due ? &c->interruption : NULL);
    return e == ERR_BUSY || (!e && c->is_due && !reach_verdict(c, r));
}

static void write_message(const struct cutover_check *c, const struct replicator_spec *spec, struct buf *out)
{
    enum { PROGRESS_MIN = 1000000 };
    int64_t total = c->auditor.offsets_total, remaining = c->auditor.offsets_remaining;
    const struct verification *v = &c->verification;

    if (c->state.phase == CUTOVER_READY) {
        buf_put_text(out, "Clients can switch to the target.");
        if (!spec->syncs_groups)
            buf_put_text(out, " Consumer group offsets are not synchronized by this replicator.");
        if (v->moved.text[0])
            buf_printf(out, " Groups that have committed at the target keep their offsets there, such as %s.",
                       v->moved.text);
        if (v->has_skipped)
            buf_put_text(out, " Some of the source's records were skipped when a problem was resolved.");
    } else if (c->state.phase == CUTOVER_FAILED) {
        buf_printf(out, "Clients must not switch yet: the verification has %lld finding%s.",
                   (long long)v->findings_n, v->findings_n == 1 ? "" : "s");
    } else if (c->state.phase != CUTOVER_VERIFYING) {
        buf_put_text(out, c->state.message.text);
    } else if (c->interruption.text[0]) {
        buf_printf(out, "The verification is waiting: %s.", c->interruption.text);
    } else {
        buf_put_text(out, "Comparing the records and the groups' offsets on both sides.");
    }
    if (c->state.phase <= CUTOVER_VERIFYING && total && (spec->is_cutover_full || remaining > PROGRESS_MIN))
        buf_printf(out, " Examined %d%% of the logs.", (int)(100 - 100 * (double)remaining / (double)total));
}

json_t *cutover_check_describe(const struct cutover_check *c, const struct replicator_spec *spec)
{
    enum cutover_phase phase = c->state.phase;
    char message[2 * sizeof(struct why)];
    json_auto_t *topics = json_array();
    OWNED_BUF text = { 0 };
    const char *name;
    json_t *value;

    if (!c->state.id)
        return NULL;
    write_message(c, spec, &text);
    printable_copy(str_of(buf_text(&text)), sizeof(message) - 1, message);
    json_object_foreach (c->topics, name, value)
        json_array_append_new(topics, json_string(name));
    return json_pack(
        "{s:I, s:s, s:s, s:o, s:o, s:I, s:I, s:I, s:b, s:O, s:{s:I, s:I}, s:b}", "id",
        (json_int_t)c->state.id, "phase", cutover_phase_name(phase), "message", message, "findings",
        phase == CUTOVER_FAILED ? json_incref(c->verification.findings) : json_array(), "warnings",
        phase > CUTOVER_VERIFYING ? json_incref(c->verification.warnings) : json_array(), "partitions",
        (json_int_t)c->partitions, "groups", (json_int_t)c->groups, "recordsCompared",
        (json_int_t)(phase > CUTOVER_VERIFYING ? c->verification.records_compared : 0), "full",
        c->auditor.mode == AUDIT_FULL, "topics", topics, "progress", "offsets",
        (json_int_t)(c->auditor.offsets_total - c->auditor.offsets_remaining), "offsetsTotal",
        (json_int_t)c->auditor.offsets_total, "stuck", c->is_stuck);
}
