/* Changes of a position that no record causes: its start, and the resolutions of its problems. */
#include "replicator/copy/copier_internal.h"

/* Kafka's default transaction.timeout.ms. */
enum { OPEN_TRANSACTION_MS = 60000 };
/* The group thread learns of a passed cutover check within this time. */
enum { SWITCH_DELAY_MS = 5000 };

/* A token depends only on stored state, so it stays valid across restarts. */
static char *make_token(const struct partition *p, enum replicator_problem problem, int64_t offset)
{
    return mem_printf("%s:%s:%d:%d:%lld", strchr(replicator_problem_code(problem), '.') + 1,
                      p->topic->names[SOURCE], p->index, p->working.lineage, (long long)offset);
}

/* One token covers the whole topic. */
static char *make_deletion_token(const struct topic *t)
{
    for (int32_t i = 0; i < t->partitions_n && t->is_deleted; i++) {
        const struct partition *p = t->partitions[i];

        if (p->has_working && !uuid_is_zero(&p->working.source_topic_id))
            return mem_printf("SourceTopicDeleted:%s", uuid_print(&p->working.source_topic_id).text);
    }
    return NULL;
}

/* Moves `token`, which may be NULL. */
static bool is_resolved(const struct copier *c, char *token)
{
    bool is_found = false;

    for (size_t i = 0; token && i < json_array_size(c->spec->resolutions) && !is_found; i++)
        is_found = str_is(str_of(json_string_value(json_array_get(c->spec->resolutions, i))), token);
    mem_free(token);
    return is_found;
}

static void move_position(struct copier *c, struct partition *p)
{
    partition_release(p);
    partition_seek(c, p);
    partition_mark_dirty(c, p);
}

static void start_position(struct copier *c, struct partition *p, int64_t offset)
{
    p->working = (struct position){ .source_topic_id = p->topic->ids[SOURCE],
                                    .first_offset = offset,
                                    .leader_epoch = -1,
                                    .open = chunk_begin(offset, 0) };
    p->has_working = true;
    move_position(c, p);
}

/* The runs so far become obsolete, because the offsets of one side start over. */
static void start_lineage(struct copier *c, struct partition *p, int64_t offset, bool is_target_new)
{
    struct position *w = &p->working;
    struct position_history *h = &w->history;

    if (!p->topic->is_listed[SOURCE] || partition_is_recreated(p, SOURCE)) {
        h->earlier_topic_id = w->source_topic_id;
        h->earlier_end = w->open.target_end;
    }
    h->left_out = (struct offset_range){ 0 };
    h->skipped_offsets = 0;
    if (is_target_new)
        *h = (struct position_history){ 0 };
    p->goal_offset = p->goal_wall_ms = 0;
    origins_forget(p);
    w->lineage++;
    w->first_offset = offset;
    w->leader_epoch = -1;
    w->lost_offsets = w->lost_until = 0;
    w->open = chunk_begin(offset, is_target_new ? 0 : w->open.target_end);
    w->source_topic_id = p->topic->is_listed[SOURCE] ? p->topic->ids[SOURCE] : (struct uuid){ 0 };
    if (is_target_new)
        w->target_topic_id = (struct uuid){ 0 };
    p->suspect_until = 0;
    move_position(c, p);
}

static void resolve_hold(struct copier *c, struct partition *p)
{
    const struct hold *h = &p->hold;

    if (h->problem == PROBLEM_SOURCE_TRUNCATED || h->problem == PROBLEM_TARGET_TOPIC_RECREATED) {
        start_lineage(c, p, h->resume_offset, h->problem == PROBLEM_TARGET_TOPIC_RECREATED);
        return;
    }
    range_extend(&p->working.history.left_out, h->offset, h->resume_offset);
    p->working.history.skipped_offsets += h->resume_offset - h->offset;
    p->working.open.source_to = h->resume_offset;
    p->working.leader_epoch = -1; /* the skipped offsets can have a later one */
    move_position(c, p);
}

/* NULL if there is no such problem. */
static char *make_tombstone_token(const struct partition *p)
{
    int64_t end = p->has_working ? p->working.history.tombstones_missed_end : 0;

    return end ? make_token(p, PROBLEM_TOMBSTONES_MISSED, end) : NULL;
}

static char *make_approval_token(const struct partition *p)
{
    return make_token(p, PROBLEM_CHANGE_WITHHELD, p->built_offset);
}

static void apply_resolutions(struct copier *c, struct partition *p)
{
    bool is_target_new = partition_is_recreated(p, TARGET);
    const struct hold *h = &p->hold;

    if (p->working.lost_offsets &&
        is_resolved(c, make_token(p, PROBLEM_SOURCE_RECORDS_DELETED, p->working.lost_until))) {
        p->working.lost_offsets = 0;
        partition_mark_dirty(c, p);
    }
    if (is_resolved(c, make_tombstone_token(p))) {
        p->working.history.tombstones_missed_end = 0;
        p->working.history.caught_up_ms = c->wall_ms;
        partition_mark_dirty(c, p);
    }
    if (partition_is_recreated(p, SOURCE)) {
        if (is_resolved(c, make_token(p, PROBLEM_SOURCE_TOPIC_RECREATED, 0)))
            start_lineage(c, p, 0, is_target_new);
    } else if (is_target_new) {
        if (is_resolved(c, make_token(p, PROBLEM_TARGET_TOPIC_RECREATED, 0)))
            start_lineage(c, p, p->working.first_offset, true);
    } else if (h->message && h->resume_offset >= 0 &&
               is_resolved(c, make_token(p, h->problem, h->resume_offset))) {
        resolve_hold(c, p);
    }
}

static void check_target(struct copier *c, struct partition *p)
{
    const struct leader *leader = &p->leaders[TARGET];
    const struct topic *t = p->topic;
    const char *reason = NULL;

    if (!t->is_listed[TARGET] || !t->message_bytes_max)
        reason = "the topic does not exist, or its configuration cannot be read";
    else if (!leader->broker)
        reason = "the partition does not exist or has no leader";
    else if (leader->in_sync_n < t->in_sync_min)
        reason = "it has fewer in-sync replicas than min.insync.replicas";
    if (reason) {
        /* A new topic appears within moments, and an outage is not worth polling for. */
        c->clusters[TARGET].is_outdated |= !trouble_has_lasted(c, &p->troubles[TARGET], PATIENCE_MS);
        trouble_note(c, &p->troubles[TARGET], reason);
    } else if (!p->outputs_n && list_empty(&p->inputs) && !partition_is_suspect(p)) {
        trouble_clear(&p->troubles[TARGET]);
    }
}

static void sweep_partition(struct copier *c, struct partition *p)
{
    if (!p->leaders[SOURCE].broker) {
        c->clusters[SOURCE].is_outdated |= !trouble_has_lasted(c, &p->troubles[SOURCE], PATIENCE_MS);
        trouble_note(c, &p->troubles[SOURCE], "the partition has no leader");
    }
    check_target(c, p);
    /* Starting a new partition at 0 reports whatever the source has already deleted. */
    if (!p->has_working && (p->topic->is_new || p->start_offset >= 0))
        start_position(c, p, p->start_offset >= 0 ? p->start_offset : 0);
    if (!p->has_working)
        return;
    if (uuid_is_zero(&p->working.source_topic_id) && !uuid_is_zero(&p->topic->ids[SOURCE])) {
        p->working.source_topic_id = p->topic->ids[SOURCE];
        /* The topic was only hidden by its permissions. */
        if (uuid_eq(&p->working.history.earlier_topic_id, &p->topic->ids[SOURCE]))
            p->working.history.earlier_end = 0;
        partition_mark_dirty(c, p);
    }
    if (p->withheld_since_ms && (p->topic->has_switched || is_resolved(c, make_approval_token(p)))) {
        p->withheld_since_ms = 0;
        p->is_approved = true;
    }
    if (p->topic->is_compacted_more && p->working.history.compacted_end < p->working.open.target_end) {
        p->working.history.compacted_end = p->working.open.target_end;
        partition_mark_dirty(c, p);
    }
    if (!p->outputs_n && json_array_size(c->spec->resolutions))
        apply_resolutions(c, p);
    if (!list_empty(&p->inputs) && !partition_can_copy(c, p))
        partition_drop_inputs(c, p);
}

static void forget_deleted_topic(struct copier *c, struct topic *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++)
        if (t->partitions[i]->has_working && !t->partitions[i]->outputs_n)
            start_lineage(c, t->partitions[i], 0, false);
}

void positions_sweep(struct copier *c)
{
    INVARIANT(c->transaction.phase == PHASE_COPY);
    for (size_t i = 0; i < c->selected_n; i++)
        sweep_partition(c, c->selected[i]);
    for (size_t i = 0; i < c->topics_n && json_array_size(c->spec->resolutions); i++)
        if (is_resolved(c, make_deletion_token(c->topics[i])))
            forget_deleted_topic(c, c->topics[i]);
}

/* Moves `token`, which may be NULL. */
static void add_problem(json_t *problems, const struct partition *p, enum replicator_problem kind,
                        char *token, const char *message)
{
    json_t *problem = replicator_problem_add(problems, kind, "Partition %s-%d: %s", p->topic->names[SOURCE],
                                             p->index, message);

    json_object_set_new(problem, "topic", json_string(p->topic->names[SOURCE]));
    json_object_set_new(problem, "partition", json_integer(p->index));
    if (token)
        json_object_set_new(problem, "token", json_string(token));
    mem_free(token);
}

static void describe_trouble(const struct copier *c, const struct partition *p, int side, json_t *problems)
{
    OWNED_MEM char *message = NULL;

    /* If the whole cluster is unreachable, that is the only problem worth reporting. */
    if (!trouble_has_lasted(c, &p->troubles[side], PATIENCE_MS) || c->clusters[side].trouble.since_ms)
        return;
    message = mem_printf("cannot %s: %s.", side == SOURCE ? "read from the source" : "write to the target",
                         p->troubles[side].reason);
    add_problem(problems, p,
                side == SOURCE ? PROBLEM_SOURCE_PARTITION_UNAVAILABLE : PROBLEM_TARGET_PARTITION_UNAVAILABLE,
                NULL, message);
}

static void describe_waits(const struct copier *c, const struct partition *p, json_t *problems)
{
    if (p->withheld_since_ms && c->now_ms - p->withheld_since_ms >= SWITCH_DELAY_MS)
        add_problem(problems, p, PROBLEM_CHANGE_WITHHELD, make_approval_token(p),
                    "the new cluster has records of its own, but the topic has passed no cutover check. The "
                    "way back needs approval to copy them, and all later ones, to the old cluster. Do not "
                    "approve the records of a trial.");
    if (p->question.asked_ms && c->now_ms - p->question.asked_ms >= PATIENCE_MS)
        add_problem(problems, p, PROBLEM_SOURCE_PARTITION_UNAVAILABLE, NULL,
                    "copying waits for the source's topics " REPLICATOR_STATE_TOPIC_PREFIX
                    "*, which show whether the next record came from the target.");
    if (p->unstable_since_ms && p->end_known_ms - p->unstable_since_ms >= OPEN_TRANSACTION_MS &&
        partition_can_copy(c, p)) {
        OWNED_MEM char *message =
            mem_printf("a transaction at the source has been open at offset %lld for over a minute. No later "
                       "record is copied until it ends.",
                       (long long)p->end_offset);

        add_problem(problems, p, PROBLEM_SOURCE_TRANSACTION_OPEN, NULL, message);
    }
}

void positions_describe(const struct copier *c, const struct partition *p, json_t *problems)
{
    const struct hold *h = &p->hold;

    if (p->has_working && p->working.lost_offsets) {
        OWNED_MEM char *message = mem_printf(
            "the source deleted %lld offsets below offset %lld before they were copied. Copying continues. "
            "Resolving this problem acknowledges the loss.",
            (long long)p->working.lost_offsets, (long long)p->working.lost_until);

        add_problem(problems, p, PROBLEM_SOURCE_RECORDS_DELETED,
                    make_token(p, PROBLEM_SOURCE_RECORDS_DELETED, p->working.lost_until), message);
    }
    if (p->has_working && p->working.history.tombstones_missed_end)
        add_problem(problems, p, PROBLEM_TOMBSTONES_MISSED, make_tombstone_token(p),
                    "copying was behind for longer than delete.retention.ms, and the source compacted unread "
                    "records meanwhile, so the target may keep deleted keys. Copying continues. A full "
                    "cutover check finds such keys.");
    if (partition_is_recreated(p, SOURCE)) {
        add_problem(problems, p, PROBLEM_SOURCE_TOPIC_RECREATED,
                    make_token(p, PROBLEM_SOURCE_TOPIC_RECREATED, 0),
                    "the source topic was deleted and created again, so copying has stopped. Resolving this "
                    "problem appends the new topic's records to the target topic.");
    } else if (partition_is_recreated(p, TARGET)) {
        OWNED_MEM char *message = mem_printf(
            "the target topic was deleted and created again, so copying has stopped. Resolving this problem "
            "copies the records again, as far as the source still has them.%s",
            p->working.history.left_out.to ? " That also restores the deleted topic's own records." : "");

        add_problem(problems, p, PROBLEM_TARGET_TOPIC_RECREATED,
                    make_token(p, PROBLEM_TARGET_TOPIC_RECREATED, 0), message);
    } else if (h->message) {
        add_problem(problems, p, h->problem,
                    h->resume_offset >= 0 ? make_token(p, h->problem, h->resume_offset) : NULL, h->message);
    } else {
        describe_waits(c, p, problems);
        describe_trouble(c, p, SOURCE, problems);
        if (!p->topic->is_denied)
            describe_trouble(c, p, TARGET, problems);
    }
}

void positions_describe_topic(const struct topic *t, json_t *problems)
{
    OWNED_MEM char *token = make_deletion_token(t);
    json_t *problem = NULL;

    if (token) {
        problem = replicator_problem_add(
            problems, PROBLEM_SOURCE_TOPIC_DELETED,
            "Topic %s was deleted at the source, or the replicator is no longer authorized to describe it. "
            "The target topic is unchanged. Resolving this problem forgets the topic's position.",
            t->names[SOURCE]);
        json_object_set_new(problem, "token", json_string(token));
    } else if (t->is_selected && t->is_denied) {
        problem = replicator_problem_add(problems, PROBLEM_TARGET_AUTHORIZATION,
                                         "The target does not allow Describe on topic %s.", t->names[TARGET]);
    }
    if (problem)
        json_object_set_new(problem, "topic", json_string(t->names[SOURCE]));
}
