/* Chooses the topics and partitions to copy. */
#include <stdlib.h>

#include "common/limits.h"
#include "replicator/copy/copier_internal.h"

struct candidate {
    const struct kf_metadata_response_metadata_response_topic *described;
    int32_t positions_n; /* up to the last partition that has a position */
};

json_t *selection_make_baseline(const struct copier *c)
{
    return json_pack("{s:o?, s:o?}", "included", json_deep_copy(c->spec->topics_included), "excluded",
                     json_deep_copy(c->spec->topics_excluded));
}

bool selection_has_baseline(const struct copier *c)
{
    json_t *current = selection_make_baseline(c);
    bool is_same = json_equal(current, c->state.baseline);

    json_decref(current);
    return is_same;
}

bool selection_set_baseline(struct copier *c, json_t *baseline)
{
    json_decref(c->state.baseline);
    replicator_filter_free(c->state.baseline_filter);
    c->state.baseline = baseline;
    return !replicator_filter_new(json_object_get(baseline, "included"),
                                  json_object_get(baseline, "excluded"), &c->state.baseline_filter, NULL) &&
           baseline;
}

static int32_t count_positions(const struct topic *t)
{
    int32_t n = t ? t->partitions_n : 0;

    while (n && !t->partitions[n - 1]->has_working)
        n--;
    return n;
}

static bool is_wanted(const struct copier *c, struct str name)
{
    return !replicator_topic_is_internal(name) && replicator_filter_selects(c->o.settings->topics, name) &&
           !replicator_topic_came_from(name, c->clusters[TARGET].id);
}

/* Topics that are being copied keep their place when a limit is reached. */
static int compare_candidates(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;

    if (!a->positions_n != !b->positions_n)
        return a->positions_n ? -1 : 1;
    return str_cmp(a->described->name, b->described->name);
}

static void refuse_topic(struct copier *c, struct str name, const char *reason)
{
    json_t *problem = replicator_problem_add(c->selection_problems, PROBLEM_NOT_REPLICATED, "Topic %.*s %s.",
                                             STR_ARG(name), reason);

    json_object_set_new(problem, "topic", json_stringn(name.p, name.n));
}

/* Returns whether the topic is selected. */
static bool select_topic(struct copier *c, const struct candidate *candidate, size_t topics_n)
{
    const struct kf_metadata_response_metadata_response_topic *d = candidate->described;
    bool is_new = c->state.baseline_filter && replicator_filter_selects(c->state.baseline_filter, d->name);
    OWNED_MEM char *target_name = replicator_target_topic(c->spec, d->name);
    int32_t n = d->partitions_n;
    struct topic *t;

    if (is_new && !c->spec->detects_topics && n > candidate->positions_n) {
        n = candidate->positions_n;
        if (n)
            refuse_topic(c, d->name, "has new partitions, which are not copied because "
                                     "detectAndCopyNewTopics is false");
    }
    if (n <= 0)
        return false;
    if (strlen(target_name) > TOPIC_NAME_MAX) {
        refuse_topic(c, d->name, "is not copied, because its prefixed name would exceed 249 characters");
        return false;
    }
    if (topics_n == REPLICATOR_TOPICS_MAX || c->selected_n + (size_t)n > REPLICATOR_PARTITIONS_MAX) {
        refuse_topic(c, d->name, "is not copied, because a replicator copies at most 750 topics and 20,000 "
                                 "partitions; divide the topics among several replicators");
        return false;
    }
    t = topic_get(c, d->name);
    t->is_selected = true;
    t->is_new = is_new;
    if (t->selected_n != n) {
        c->clusters[TARGET].is_outdated = true;
        c->edition++;
    }
    t->selected_n = n;
    topic_get_partition(t, n - 1);
    cluster_update_topic(c, SOURCE, t, d);
    map_set(&c->by_source_id, &t->ids[SOURCE], sizeof(struct uuid), t);
    c->selected = (struct partition **)mem_resize_array((void *)c->selected, c->selected_n + (size_t)n,
                                                        sizeof(struct partition *));
    for (int32_t i = 0; i < n; i++) {
        struct broker *leader = t->partitions[i]->leaders[SOURCE].broker;

        t->partitions[i]->fetcher = leader ? leader->next_fetcher++ % FETCHERS : 0;
        c->selected[c->selected_n++] = t->partitions[i];
    }
    return true;
}

static void release_unselected(struct copier *c, struct topic *t)
{
    t->is_deleted = !t->is_listed[SOURCE] && is_wanted(c, str_of(t->names[SOURCE]));
    if (!t->is_selected && t->selected_n) {
        t->selected_n = 0;
        c->edition++;
    }
    for (int32_t i = t->selected_n; i < t->partitions_n; i++)
        partition_drop_inputs(c, t->partitions[i]);
}

void selection_update(struct copier *c, const struct kf_metadata_response *source)
{
    OWNED_ARENA a = { 0 };
    size_t listed_n = source->topics_n > 0 ? (size_t)source->topics_n : 0, n = 0, topics_n = 0;
    struct candidate *candidates = arena_array(&a, listed_n + 1, sizeof(*candidates));

    for (size_t i = 0; i < c->topics_n; i++)
        c->topics[i]->is_selected = c->topics[i]->is_listed[SOURCE] = false;
    for (size_t i = 0; i < listed_n; i++) {
        const struct kf_metadata_response_metadata_response_topic *d = &source->topics[i];
        struct topic *t = d->name.n ? map_get_str(&c->by_name[SOURCE], d->name) : NULL;

        if (t)
            t->is_listed[SOURCE] = true;
        if (d->name.n && !d->error_code && !d->is_internal && is_wanted(c, d->name))
            candidates[n++] = (struct candidate){ d, count_positions(t) };
    }
    qsort(candidates, n, sizeof(*candidates), compare_candidates);
    c->selected_n = 0;
    map_done(&c->by_source_id);
    json_decref(c->selection_problems);
    c->selection_problems = json_array();
    for (size_t i = 0; i < n; i++)
        if (!i || !str_eq(candidates[i].described->name, candidates[i - 1].described->name))
            topics_n += select_topic(c, &candidates[i], topics_n);
    for (size_t i = 0; i < c->topics_n; i++)
        release_unselected(c, c->topics[i]);
    c->is_selection_current = true;
    c->sweep_ms = 0;
}
