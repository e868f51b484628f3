#include "replicator/status_file.h"

#include "api/replicator/status.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/log.h"
#include "common/mem.h"

static void add_problem(const struct status_history *h, const json_t *problem, json_t *now, json_t *current,
                        json_t *list)
{
    const json_t *partition = json_object_get(problem, "partition");
    OWNED_MEM char *identity = mem_printf(
        "%s/%s/%lld/%s", json_get_text_or_empty(problem, "code"), json_get_text_or_empty(problem, "topic"),
        partition ? json_integer_value(partition) : -1, json_get_text_or_empty(problem, "group"));
    const json_t *previous = json_object_get(h->problems, identity);
    json_t *copy = json_deep_copy(problem);

    json_object_set(copy, "sinceMs", previous ? json_object_get(previous, "sinceMs") : now);
    if (!previous)
        log_event(LOG_WARN, "replication_problem", "code=%s message=\"%s\"",
                  json_get_text_or_empty(problem, "code"), json_get_text_or_empty(problem, "message"));
    json_object_set(current, identity, copy);
    json_array_append_new(list, copy);
}

/* Lists the most serious of `all`. */
static json_t *list_problems(struct status_history *h, const json_t *all, json_t *now)
{
    json_t *current = json_object(), *list = json_array(), *problem;
    const char *identity;

    for (int kind = 0; kind < PROBLEM_KINDS; kind++) {
        const char *code = replicator_problem_code((enum replicator_problem)kind);

        for (size_t i = 0; i < json_array_size(all) && json_array_size(list) < REPLICATOR_PROBLEMS_MAX; i++)
            if (strcmp(json_get_text_or_empty(json_array_get(all, i), "code"), code) == 0)
                add_problem(h, json_array_get(all, i), now, current, list);
    }
    json_object_foreach(h->problems, identity, problem)
        if (!json_object_get(current, identity))
            log_event(LOG_INFO, "replication_problem_ended", "code=%s topic=%s",
                      json_get_text_or_empty(problem, "code"), json_get_text_or_empty(problem, "topic"));
    json_decref(h->problems);
    h->problems = current;
    return list;
}

/* The copier reports each blocked or withheld partition as unavailable, which would hide the cause. */
static void drop_symptoms(json_t *all, const json_t *closed)
{
    for (size_t i = json_array_size(all); i--;) {
        const json_t *problem = json_array_get(all, i);
        json_int_t first = json_get_int_or(closed, json_get_text_or_empty(problem, "topic"), INT32_MAX);

        if (json_get_int(problem, "partition") >= first &&
            json_has_text(problem, "code", replicator_problem_code(PROBLEM_TARGET_PARTITION_UNAVAILABLE)))
            json_array_remove(all, i);
    }
}

static void add_handover(json_t *status, const json_t *post)
{
    json_t *topics = json_deep_copy(json_object_get(status, "topics")), *topic;
    json_t *blocks = json_object_get(post, "blocks"), *previews = json_object_get(post, "previews");
    size_t i;

    json_array_foreach (topics, i, topic)
        json_object_set(topic, "finish", json_object_get(previews, json_get_text_or_empty(topic, "name")));
    json_object_update_new(status, json_pack("{s:o*, s:o, s:O*}", "topics", topics, "blocks",
                                             blocks ? json_incref(blocks) : json_object(), "finish",
                                             json_object_get(post, "finish")));
}

json_t *status_compose(struct status_history *h, struct board *board, const char *config_error)
{
    json_t *parts[BOARD_SLOTS], *all = json_array(), *status, *groups;

    for (int slot = 0; slot < BOARD_SLOTS; slot++)
        parts[slot] = board_read(board, (enum board_slot)slot);
    status = json_copy(parts[BOARD_COPY]);
    if (config_error)
        replicator_problem_add(all, PROBLEM_INVALID_CONFIGURATION,
                               "The new configuration is ignored, because it is invalid: %s", config_error);
    for (int slot = 0; slot < BOARD_SLOTS; slot++)
        if (slot == BOARD_COPY || json_is_true(json_object_get(status, "verified")))
            json_array_extend(all, json_object_get(parts[slot], "problems"));
    drop_symptoms(all, json_object_get(parts[BOARD_TOPICS], "closed"));
    json_object_del(status, "verified");
    json_object_del(status, "origins");
    add_handover(status, parts[BOARD_TOPICS]);
    json_object_set_new(status, "problems", list_problems(h, all, json_object_get(status, "atMs")));
    json_object_set_new(status, "problemCount", json_integer((json_int_t)json_array_size(all)));
    groups = json_object_get(parts[BOARD_GROUPS], "groups");
    json_object_set_new(status, "groups",
                        groups ? json_incref(groups)
                               : json_pack("{s:n, s:i, s:n}", "count", "syncFailures", 0, "syncedAtMs"));
    if (json_object_get(parts[BOARD_GROUPS], "cutover"))
        json_object_set(status, "cutover", json_object_get(parts[BOARD_GROUPS], "cutover"));
    for (int slot = 0; slot < BOARD_SLOTS; slot++)
        json_decref(parts[slot]);
    json_decref(all);
    return status;
}

err_t status_write(const char *path, const json_t *status)
{
    OWNED_MEM char *text = json_dumps(status, JSON_COMPACT);

    return text ? fs_put(path, slice_make(text, strlen(text)), 0640) : ERR_NOMEM;
}
