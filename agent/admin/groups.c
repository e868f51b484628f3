#include "agent/admin/groups.h"

#include "api/kafka/errors.h"
#include "api/kafka/msg/delete_groups.h"
#include "api/kafka/msg/find_coordinator.h"
#include "api/kafka/msg/list_groups.h"
#include "common/json.h"
#include "common/word.h"

typedef struct kf_list_groups_response_listed_group listed;

/* --- list --- */

static bool ask_groups(struct work *w, int32_t node, const struct kf_list_groups_response **ret)
{
    struct kf_list_groups_request q;

    kf_init(&kf_list_groups_request_schema, &q);
    return work_call(w, node, KF_API_LIST_GROUPS, &q, (const void **)ret);
}

json_t *group_json(const struct group *g)
{
    return json_pack("{s:s, s:o, s:o, s:o}", "groupId", g->id, "state", work_json(g->state), "type",
                     work_json(g->type), "protocolType", work_json(g->protocol_type));
}

/* No filter fits any. */
static bool is_wanted(const struct work *w, const listed *g)
{
    const char *prefix = json_get_text_or_empty(w->with, "prefix"),
               *state = json_get_text_or_empty(w->with, "state"),
               *type = json_get_text_or_empty(w->with, "type");
    size_t n = strlen(prefix);

    return g->group_id.n >= n && memcmp(g->group_id.p, prefix, n) == 0 &&
           (!*state || word_is(g->group_state, state)) &&
           (!*type || word_is(g->group_type, type));
}

static struct group *keep(struct work *w, int32_t coordinator, const listed *g)
{
    struct group *ret = arena_new(&w->arena, struct group);

    *ret = (struct group){ arena_text(&w->arena, g->group_id), coordinator, g->group_state, g->group_type,
                           g->protocol_type };
    return ret;
}

/* Each broker knows the groups that it coordinates; one that moves meanwhile may be told by two. */
static size_t gather(struct work *w, int32_t coordinator, const struct kf_list_groups_response *m,
                     struct map *seen, struct work_item **items, size_t n)
{
    *items = mem_resize_array(*items, n + (size_t)m->groups_n + 1, sizeof(**items));
    for (int32_t i = 0; i < m->groups_n; i++) {
        const listed *g = &m->groups[i];

        if (is_wanted(w, g) && !map_set(seen, g->group_id.p, g->group_id.n, (void *)(uintptr_t)g)) {
            const struct group *kept = keep(w, coordinator, g);

            (*items)[n++] = (struct work_item){ kept->id, kept };
        }
    }
    return n;
}

size_t groups_gather(struct work *w, struct work_item **ret)
{
    const struct kf_list_groups_response *m;
    struct map seen = { 0 };
    unsigned brokers = 0;
    size_t n = 0;

    *ret = NULL;
    (void)work_learn(w, &brokers);
    for (unsigned b = 1; b <= brokers && !w->error; b++)
        if (ask_groups(w, w->cluster->nodes[b].id, &m) && work_fine(w, m->error_code, str_of(NULL)))
            n = gather(w, w->cluster->nodes[b].id, m, &seen, ret, n);
    map_done(&seen);
    return n;
}

void work_list_groups(struct work *w)
{
    struct work_item *items, *page;
    size_t n = groups_gather(w, &items);
    json_t *list;

    if (!w->error) {
        list = json_array();
        w->found = json_pack("{s:o}", "groups", list);
        page = work_page(w, items, n, &n);
        for (size_t i = 0; i < n; i++)
            json_array_append_new(list, group_json(page[i].of));
    }
    mem_free(items);
}

/* --- one group --- */

/* 0: `ret` is filled; else why there is no answer yet. */
static int16_t look(struct work *w, struct group *ret)
{
    const struct kf_find_coordinator_response *found;
    const struct kf_list_groups_response *m;
    struct kf_find_coordinator_request q;
    struct str key = str_of(ret->id);
    unsigned brokers;

    kf_init(&kf_find_coordinator_request_schema, &q);
    q.coordinator_keys = &key;
    q.coordinator_keys_n = 1;
    if (!work_learn(w, &brokers) ||
        !work_call(w, WORK_OWN, KF_API_FIND_COORDINATOR, &q, (const void **)&found))
        return 0;
    if (found->coordinators_n != 1 || found->coordinators[0].error_code)
        return found->coordinators_n == 1 ? found->coordinators[0].error_code
                                          : KF_ERR_COORDINATOR_NOT_AVAILABLE;
    ret->coordinator = found->coordinators[0].node_id;
    if (!ask_groups(w, ret->coordinator, &m) || m->error_code)
        return w->error ? 0 : m->error_code;
    for (int32_t i = 0; i < m->groups_n; i++)
        if (str_eq(m->groups[i].group_id, key)) {
            ret->state = m->groups[i].group_state;
            ret->type = m->groups[i].group_type;
            ret->protocol_type = m->groups[i].protocol_type;
        }
    return ret->type.p ? 0 : KF_ERR_GROUP_ID_NOT_FOUND;
}

bool group_find(struct work *w, bool may_be_new, struct group *ret)
{
    int16_t error;

    *ret = (struct group){ .id = json_get_text_or_empty(w->with, "groupId") };
    while ((error = look(w, ret)) && kf_error_retriable(error) && work_has_time(w))
        work_pause();
    if (error == KF_ERR_GROUP_ID_NOT_FOUND && may_be_new) {
        ret->state = str_of("Dead");
        ret->type = str_of("classic");
        return !w->error;
    }
    if (error == KF_ERR_GROUP_ID_NOT_FOUND)
        return work_fail(w, "GROUP_ID_NOT_FOUND", "Group %s not found.", ret->id);
    return !w->error && work_fine(w, error, str_of(NULL));
}

void work_delete_group(struct work *w)
{
    const struct kf_delete_groups_response *m;
    struct kf_delete_groups_request q;
    struct group g;
    struct str id;

    if (!group_find(w, false, &g))
        return;
    if (json_is_true(json_object_get(w->with, "dry"))) {
        if (!str_is(g.state, "Empty") && !str_is(g.state, "Dead"))
            work_fail(w, "NON_EMPTY_GROUP", "The group is not empty.");
        return;
    }
    id = str_of(g.id);
    kf_init(&kf_delete_groups_request_schema, &q);
    q.groups_names = &id;
    q.groups_names_n = 1;
    if (!work_call(w, g.coordinator, KF_API_DELETE_GROUPS, &q, (const void **)&m))
        return;
    if (m->results_n != 1)
        work_fail(w, "UNKNOWN_SERVER_ERROR",
                  "unexpected response from the broker: expected exactly one result");
    else if (m->results[0].error_code == KF_ERR_NON_EMPTY_GROUP)
        work_fail(w, "NON_EMPTY_GROUP", "The group is not empty.");
    else
        (void)work_fine(w, m->results[0].error_code, str_of(NULL));
}
