#include "replicator/groups/auditor.h"

#include "common/clock.h"
#include "common/map_values.h"
#include "common/mem.h"

enum { SLICE_MS = 3000, AHEAD_OFFSETS_MIN = 10000 };

struct entry {
    struct audit audit;
    uint64_t identity, pass;
    bool has_goals, is_sampled;
    /* These two belong to one run. */
    const struct replicated_partition *partition;
    struct buf group_offsets;
};

/* What the threads of one run share. */
struct shift {
    struct audit_step step;
    struct entry **entries;
    size_t n, next;
    bool samples;
    pthread_mutex_t lock;
    err_t error; /* the first */
    struct why reason;
};

struct worker {
    struct shift *shift;
    struct kf_cluster **sessions;
    pthread_t thread;
};

void auditor_done(struct auditor *a)
{
    struct entry *entry;

    for (size_t at = 0; (entry = map_next_value(&a->entries, &at));) {
        audit_done(&entry->audit);
        buf_done(&entry->group_offsets);
    }
    map_free_values(&a->entries);
    for (int i = 0; i < AUDITOR_THREADS; i++)
        for (int side = 0; side < REPLICATOR_SIDES; side++)
            kf_cluster_free(a->sessions[i][side]);
    settings_free(a->settings);
    *a = (struct auditor){ 0 };
}

static void restart_entry(struct entry *entry)
{
    audit_done(&entry->audit);
    entry->audit = audit_begin();
    entry->has_goals = false;
}

void auditor_begin_pass(struct auditor *a, bool rechecks)
{
    struct entry *entry;

    a->pass++;
    for (size_t at = 0; rechecks && (entry = map_next_value(&a->entries, &at));)
        for (int i = 0; i < AUDIT_FAULTS; i++)
            if (entry->audit.faults[i] >= 0)
                restart_entry(entry);
}

static char *make_key(const struct replicated_partition *p)
{
    return mem_printf("%.*s-%d", PARTITION_ARG(p));
}

static struct entry *find_entry(const struct auditor *a, const struct replicated_partition *p)
{
    OWNED_MEM char *key = make_key(p);

    return map_get_str(&a->entries, str_of(key));
}

struct audit *auditor_find(const struct auditor *a, const struct replicated_partition *p)
{
    struct entry *entry = find_entry(a, p);

    if (!entry || !entry->has_goals || entry->pass != a->pass || audit_count_remaining(&entry->audit, p))
        return NULL;
    return &entry->audit;
}

/* Changes when what an audit has established no longer holds. */
static uint64_t hash_identity(const struct replicated_partition *p, const struct directions *d)
{
    uint64_t hash = map_hash((uint64_t)d->forward.position->lineage, p->topic->ids, sizeof(p->topic->ids));

    for (size_t i = 0; i < d->reverse_n; i++) {
        const char *topic = ((const struct ledger *)d->reverse[i].ctx)->topic;

        hash = map_hash(hash + (uint64_t)d->reverse[i].position->lineage, topic, strlen(topic));
    }
    return hash;
}

/* Returns NULL, and sets `reterr`, if the partition cannot be audited now. */
static struct entry *prepare_entry(struct auditor *a, const struct resolver *resolver,
                                   const struct replicated_partition *p, struct why *reterr)
{
    int64_t target_end = p->sides[REPLICATOR_TARGET].offsets[OFFSET_END];
    struct entry *entry = find_entry(a, p);
    struct partition_runs runs;

    if (resolver_get_runs(resolver, p, &runs, reterr))
        return NULL;
    if (target_end < 0 || p->sides[REPLICATOR_TARGET].offsets[OFFSET_STABLE] < 0) {
        (void)why(reterr, ERR_AGAIN, "%.*s-%d is unavailable at the target", PARTITION_ARG(p));
        return NULL;
    }
    if (!entry) {
        OWNED_MEM char *key = make_key(p);

        entry = mem_new(struct entry);
        map_set(&a->entries, key, strlen(key), entry);
    }
    if (entry->identity != hash_identity(p, &runs.directions) ||
        entry->audit.goals[REPLICATOR_TARGET] > target_end)
        restart_entry(entry);
    entry->identity = hash_identity(p, &runs.directions);
    entry->partition = p;
    buf_clear(&entry->group_offsets);
    if (entry->has_goals && entry->pass == a->pass)
        return entry;
    if (a->mode != AUDIT_OWN_RECORDS)
        entry->audit.goals[REPLICATOR_SOURCE] = runs.directions.forward.position->open.source_to;
    entry->audit.goals[REPLICATOR_TARGET] = target_end;
    entry->has_goals = true;
    entry->is_sampled = false;
    entry->pass = a->pass;
    return entry;
}

/* Records the outcome of a worker's last entry, and returns its next one, or NULL. */
static struct entry *take_entry(struct shift *s, err_t e, const struct why *reason)
{
    struct entry *entry = NULL;

    pthread_mutex_lock(&s->lock);
    if (e && e != ERR_BUSY && !s->error) {
        s->error = e;
        s->reason = *reason;
    }
    if (s->next < s->n && clock_mono_ms() < s->step.deadline_ms)
        entry = s->entries[s->next++];
    pthread_mutex_unlock(&s->lock);
    return entry;
}

static void *run_worker(void *ctx)
{
    struct worker *w = ctx;
    struct audit_step step = w->shift->step;
    struct why reason = { "" };
    struct entry *entry;
    err_t e = ERR_OK;

    step.sessions = w->sessions;
    while ((entry = take_entry(w->shift, e, &reason))) {
        step.partition = entry->partition;
        if (w->shift->samples) {
            e = audit_sample(&entry->audit, &step, (const void *)entry->group_offsets.p,
                             entry->group_offsets.n / sizeof(int64_t), &reason);
            entry->is_sampled = !e;
        } else {
            e = audit_advance(&entry->audit, &step, &reason);
        }
    }
    return NULL;
}

static void configure_sessions(struct auditor *a, const struct round *r)
{
    struct settings *previous = a->settings;

    a->settings = board_get_settings(r->board);
    for (int i = 0; i < AUDITOR_THREADS; i++) {
        settings_configure_sessions(a->settings, previous, a->sessions[i]);
        for (int side = 0; side < REPLICATOR_SIDES; side++) {
            const struct kf_metadata_response *m = r->resolver->topology->metadata[side];

            for (int32_t k = 0; k < m->brokers_n; k++)
                kf_cluster_add_broker(a->sessions[i][side], m->brokers[k].node_id, m->brokers[k].host,
                                      m->brokers[k].port);
        }
    }
    settings_free(previous);
}

/* Works on those of `entries` that lack samples, or that have at least `offsets_min` to go. */
static void run_shift(struct auditor *a, struct shift *s, struct entry **entries, int64_t offsets_min)
{
    struct worker workers[AUDITOR_THREADS];
    size_t started = 1;

    s->n = s->next = 0;
    for (; *entries; entries++)
        if (s->samples ? !(*entries)->is_sampled
                       : audit_count_remaining(&(*entries)->audit, (*entries)->partition) >= offsets_min)
            s->entries[s->n++] = *entries;
    s->step.deadline_ms = clock_mono_ms() + SLICE_MS;
    for (int i = 0; i < AUDITOR_THREADS; i++)
        workers[i] = (struct worker){ .shift = s, .sessions = a->sessions[i] };
    while (started < AUDITOR_THREADS && started < s->n &&
           pthread_create(&workers[started].thread, NULL, run_worker, &workers[started]) == 0)
        started++;
    (void)run_worker(&workers[0]);
    while (--started)
        (void)pthread_join(workers[started].thread, NULL);
}

static void measure_progress(struct auditor *a, struct entry **entries)
{
    a->offsets_remaining = a->offsets_total = 0;
    for (; *entries; entries++) {
        struct audit fresh = audit_begin();

        memcpy(fresh.goals, (*entries)->audit.goals, sizeof(fresh.goals));
        a->offsets_total += audit_count_remaining(&fresh, (*entries)->partition);
        a->offsets_remaining += audit_count_remaining(&(*entries)->audit, (*entries)->partition);
    }
}

static void take_samples(struct auditor *a, const struct round *r, struct shift *s, struct entry **entries)
{
    const struct placement *placements = (const struct placement *)r->placements.p;

    for (size_t i = 0; i < r->placements.n / sizeof(*placements); i++)
        if (!placements[i].has_left)
            buf_put(&find_entry(a, placements[i].partition)->group_offsets, &placements[i].resolution.source,
                    sizeof(int64_t));
    s->samples = true;
    run_shift(a, s, entries, 0);
}

/* Whether the refresh has kept the mappings to which the entries' cursors and goals refer. */
static bool are_unchanged(const struct resolver *resolver, struct entry **entries)
{
    struct partition_runs runs;

    for (; *entries; entries++)
        if (resolver_get_runs(resolver, (*entries)->partition, &runs, NULL) ||
            (*entries)->identity != hash_identity((*entries)->partition, &runs.directions))
            return false;
    return true;
}

err_t auditor_run(struct auditor *a, struct round *r, struct topology *t, const struct map *topics,
                  bool concludes, struct why *reterr)
{
    struct shift s = { .step = { .resolver = r->resolver, .spec = &r->settings->spec, .mode = a->mode },
                       .lock = PTHREAD_MUTEX_INITIALIZER };
    struct entry **entries;
    OWNED_ARENA arena = { 0 };
    size_t n = 0;

    s.step.ledger_lock = &s.lock;
    for (size_t i = 0; i < t->topics_n; i++)
        n += (size_t)t->topics[i].partitions_n;
    entries = (struct entry **)arena_array(&arena, n + 1, sizeof(struct entry *));
    s.entries = (struct entry **)arena_array(&arena, n + 1, sizeof(struct entry *));
    /* The positions precede the end offsets, and those precede the runs. So the target has every copy before
     * the source's goal, and the runs cover every copy before that goal or the target's stable offset. */
    topology_list_offsets(t, REPLICATOR_TARGET, OFFSET_STABLE);
    topology_list_offsets(t, REPLICATOR_TARGET, OFFSET_END);
    n = 0;
    for (const struct replicated_partition *p = NULL; (p = topology_next(t, p));) {
        if (!map_get_str(topics, p->topic->names[REPLICATOR_SOURCE]))
            continue;
        entries[n] = prepare_entry(a, r->resolver, p, s.error ? NULL : &s.reason);
        s.error = entries[n] ? s.error : ERR_AGAIN;
        n += entries[n] != NULL;
    }
    if (round_refresh_state(r, reterr))
        return ERR_AGAIN;
    if (!are_unchanged(r->resolver, entries))
        return ERR_BUSY;
    configure_sessions(a, r);
    run_shift(a, &s, entries, concludes ? 1 : AHEAD_OFFSETS_MIN);
    measure_progress(a, entries);
    if (concludes && !s.error && !a->offsets_remaining && a->mode != AUDIT_OWN_RECORDS)
        take_samples(a, r, &s, entries);
    if (s.error)
        return why(reterr, s.error, "%s", s.reason.text);
    if (!concludes)
        return clock_mono_ms() >= s.step.deadline_ms ? ERR_BUSY : ERR_OK;
    return a->offsets_remaining || s.next < s.n ? ERR_BUSY : ERR_OK;
}
