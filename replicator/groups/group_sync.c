#include "replicator/groups/group_sync.h"

#include "api/replicator/status.h"
#include "common/clock.h"
#include "replicator/groups/answers.h"
#include "replicator/groups/cutover_check.h"

enum {
    ROUND_MS = 2000,
    CUTOVER_ROUND_MS = 500,
    QUESTION_ROUND_MS = 200,
    PRUNE_MS = 10000,
    PRUNE_BYTES_MAX = 4 << 20,
    DELAY_PROBLEM_MS = 30000, /* elections and restarts end sooner */
};

struct group_sync {
    struct board *board;
    const char *data_dir;
    struct settings *settings;
    struct kf_cluster *sessions[REPLICATOR_SIDES];
    struct resolver resolver;
    struct cutover_check cutover;
    struct answers answers;
    json_t *problems; /* of the last round that visited all groups */
    json_t *switched;
    struct why delay;
    int64_t delayed_ms, pruned_ms; /* monotonic; 0: never */
    int64_t count, failures, synced_ms;
};

static bool is_delay_a_problem(const struct group_sync *s)
{
    return s->delayed_ms && clock_mono_ms() - s->delayed_ms >= DELAY_PROBLEM_MS;
}

static void post_status(const struct group_sync *s)
{
    json_t *problems = s->problems ? json_copy(s->problems) : json_array();

    if (is_delay_a_problem(s))
        replicator_problem_add(problems, PROBLEM_GROUP_OFFSETS, "Offset synchronization is delayed: %s.",
                               s->delay.text);
    board_post(s->board, BOARD_GROUPS,
               json_pack("{s:o, s:{s:I, s:I, s:o}, s:o*, s:O*, s:O*, s:O*}", "problems", problems,
                         "groups", "count", (json_int_t)s->count, "syncFailures", (json_int_t)s->failures,
                         "syncedAtMs", s->synced_ms ? json_integer(s->synced_ms) : json_null(), "cutover",
                         cutover_check_describe(&s->cutover, &s->settings->spec), "origins",
                         s->answers.origins, "ownRecords", s->answers.for_topics.results, "switchedTopics",
                         s->switched));
}

static void record_round(struct group_sync *s, const struct round *r)
{
    bool syncs = s->settings->spec.syncs_groups;

    s->delay = r->delay;
    if (!r->delay.text[0] || !syncs)
        s->delayed_ms = 0;
    else if (!s->delayed_ms)
        s->delayed_ms = clock_mono_ms();
    s->failures += r->failures + is_delay_a_problem(s);
    if (!r->is_complete && syncs)
        return;
    json_decref(s->problems);
    s->problems = json_incref(r->problems);
    s->count = r->groups;
    if (syncs && !r->delay.text[0])
        s->synced_ms = clock_wall_ms();
}

static void prune_chunks(struct group_sync *s, struct round *r, const struct topology *t)
{
    OWNED_RECORDS tombstones = { 0 };
    struct why reason;

    if (s->pruned_ms && clock_mono_ms() - s->pruned_ms < PRUNE_MS)
        return;
    s->pruned_ms = clock_mono_ms();
    for (const struct replicated_partition *p = NULL;
         tombstones.bytes.n < PRUNE_BYTES_MAX && (p = topology_next(t, p));) {
        struct partition_runs runs;

        if (!resolver_get_runs(&s->resolver, p, &runs, NULL))
            ledger_list_obsolete(s->resolver.own, &runs.directions.forward, runs.directions.source_start,
                                 &tombstones);
    }
    if (ledger_append(s->resolver.own, STATE_CHUNKS, &tombstones, &reason))
        why_set_first(&r->delay, "%s", reason.text);
}

static bool is_lasting(err_t e)
{
    return e == ERR_FORBIDDEN || e == ERR_TOO_LARGE || e == ERR_CORRUPT || e == ERR_UNSUPPORTED;
}

static err_t prepare_round(struct group_sync *s, struct round *r, const json_t *copy, const json_t *limits,
                           struct topology **ret, struct why *reterr)
{
    const struct replicator_spec *spec = &s->settings->spec;
    struct resolver *resolver = &s->resolver;
    struct why reason;
    err_t e = topology_new(s->sessions, json_object_get(copy, "topics"), limits, ret, reterr);
    err_t located = ERR_OK;

    if (e)
        return e;
    resolver->topology = *ret;
    resolver->translates_back = spec->has_enhanced_sync;
    for (int side = 0; side < REPLICATOR_SIDES; side++)
        resolver->cluster_ids[side] = arena_text(&(*ret)->arena, (*ret)->metadata[side]->cluster_id);
    if (!resolver->own)
        resolver->own =
            ledger_new(s->sessions[REPLICATOR_TARGET], str_of(s->settings->state_topic), s->data_dir);
    resolver_begin_round(resolver);
    e = ledger_locate(resolver->own, topology_describe(*ret, REPLICATOR_TARGET, str_of(resolver->own->topic)),
                      reterr);
    if (e)
        return e;
    if (spec->has_identical_names)
        located = opposites_locate(&resolver->opposites, s->sessions[REPLICATOR_SOURCE],
                                   (*ret)->metadata[REPLICATOR_SOURCE], s->data_dir, &reason);
    /* Even after an error, this drops the state topics of unrelated replicators. */
    e = round_refresh_state(r, reterr);
    if (located)
        e = why(reterr, located, "%s", reason.text);
    if (!e || is_lasting(e)) {
        answers_judge_origins(&s->answers, r, *ret, json_object_get(copy, "origins"), !e);
        post_status(s);
    }
    if (!is_lasting(e) || spec->syncs_groups)
        return e;
    /* Only the translation of offsets cannot do without the opposite replicators' runs. */
    opposites_done(&resolver->opposites);
    return round_refresh_state(r, reterr);
}

static bool is_catching_up(const struct resolver *r)
{
    for (size_t i = 0; i < r->opposites.n; i++)
        if (r->opposites.items[i]->is_behind)
            return true;
    return r->own && r->own->is_behind;
}

/* Returns true if the next round is due at once. */
static bool run_round(struct group_sync *s, const json_t *copy)
{
    struct round r = { s->board, s->settings, &s->resolver, .is_final = s->settings->spec.cutover_id != 0 };
    struct topology *t = NULL;
    struct why reason = { "" };
    json_auto_t *topics = board_read(s->board, BOARD_TOPICS);
    err_t e = prepare_round(s, &r, copy, json_object_get(topics, "limits"), &t, &reason);
    bool is_urgent = e == ERR_AGAIN && is_catching_up(&s->resolver);

    if (e) {
        r.delay = reason;
    } else {
        json_decref(s->switched);
        s->switched = round_list_switched_there(&r);
        prune_chunks(s, &r, t);
        is_urgent =
            answers_find_own_records(&s->answers.for_topics, &r, t, json_object_get(topics, "inquiries"));
        if (s->settings->spec.syncs_groups)
            round_sync_groups(&r);
    }
    record_round(s, &r);
    if (r.is_final && e) {
        cutover_check_report_outage(&s->cutover, reason.text);
    } else if (r.is_final) {
        cutover_check_observe(&s->cutover, &r, t);
        post_status(s);
        is_urgent |= cutover_check_verify(&s->cutover, &r, t);
    }
    round_done(&r);
    s->resolver.topology = topology_free(t);
    return is_urgent;
}

static void load_settings(struct group_sync *s)
{
    struct settings *previous = s->settings;

    s->settings = board_get_settings(s->board);
    settings_configure_sessions(s->settings, previous, s->sessions);
    settings_free(previous);
    cutover_check_follow(&s->cutover, &s->settings->spec);
}

static int64_t choose_pause_ms(const struct replicator_spec *spec, const json_t *copy)
{
    if (json_object_size(json_object_get(copy, "origins")))
        return QUESTION_ROUND_MS;
    if (spec->cutover_id)
        return CUTOVER_ROUND_MS;
    return spec->syncs_groups || spec->withholds_records ? ROUND_MS : PRUNE_MS;
}

void group_sync_run(struct board *board, const char *data_dir)
{
    struct group_sync s = { .board = board, .data_dir = data_dir };
    uint64_t wakes = 0;
    int64_t pause_ms = 0;

    while (board_wait(board, &wakes, pause_ms)) {
        json_t *copy = board_read(board, BOARD_COPY);

        load_settings(&s);
        post_status(&s);
        pause_ms = choose_pause_ms(&s.settings->spec, copy);
        if (json_is_true(json_object_get(copy, "verified"))) {
            pause_ms = run_round(&s, copy) ? 0 : pause_ms;
        } else {
            s.delayed_ms = 0;
            if (s.settings->spec.cutover_id)
                cutover_check_report_outage(&s.cutover, "the replicator is not connected to both");
        }
        post_status(&s);
        json_decref(copy);
    }
    cutover_check_done(&s.cutover);
    answers_done(&s.answers);
    resolver_done(&s.resolver);
    json_decref(s.problems);
    json_decref(s.switched);
    kf_cluster_free(s.sessions[REPLICATOR_SOURCE]);
    kf_cluster_free(s.sessions[REPLICATOR_TARGET]);
    settings_free(s.settings);
}
