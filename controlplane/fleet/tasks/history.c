#include "controlplane/fleet/tasks/history.h"

#include "common/buf.h"
#include "common/json.h"

#define OWN_PREFIX "klammd "

struct recorder {
    json_t *recorded; /* by key: {code, topic, partition, group} */
    json_t *present;  /* the set of keys */
    json_t *events;
};

void task_history_done(struct task_history *h)
{
    json_decref(h->absent_since);
    *h = (struct task_history){ 0 };
}

void task_history_append_event(json_t *events, const char *type, json_t *detail, json_t *message)
{
    json_array_append_new(
        events, json_pack("{s:s, s:o, s:o}", "type", type, "message", message, "detail", json_copy(detail)));
}

static json_t *identify_problem(const json_t *problem)
{
    static const char *const members[] = { "code", "topic", "partition", "group" };
    json_t *identity = json_object();

    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        json_object_set(identity, members[i], json_object_get(problem, members[i]));
    return identity;
}

static bool has_room(const struct recorder *c, const char *code)
{
    unsigned same = 0;
    const char *key;
    json_t *identity;

    json_object_foreach (c->recorded, key, identity)
        same += strcmp(json_get_text_or_empty(identity, "code"), code) == 0;
    return same < HISTORY_PER_CODE_MAX && json_object_size(c->recorded) < HISTORY_RECORDED_MAX;
}

static void note_problem(struct recorder *c, const char *prefix, const json_t *problem)
{
    const char *code = json_get_text_or_empty(problem, "code");
    json_t *identity = identify_problem(problem);
    OWNED_MEM char *text = json_dumps(identity, JSON_COMPACT);
    OWNED_MEM char *key = mem_printf("%s%s", prefix, text);

    json_object_set_new(c->present, key, json_true());
    if (!json_object_get(c->recorded, key) && has_room(c, code)) {
        json_object_set(c->recorded, key, identity);
        task_history_append_event(c->events, "PROBLEM", identity,
                                  json_sprintf("%s: %s", code, json_get_text_or_empty(problem, "message")));
    }
    json_decref(identity);
}

static void clear_problem(struct recorder *c, const char *key, json_t *identity)
{
    const json_t *partition = json_object_get(identity, "partition");
    OWNED_BUF subject = { 0 };

    if (*json_get_text_or_empty(identity, "group"))
        buf_printf(&subject, " of group %s", json_get_text_or_empty(identity, "group"));
    if (json_is_integer(partition))
        buf_printf(&subject, " of partition %lld", (long long)json_integer_value(partition));
    if (*json_get_text_or_empty(identity, "topic"))
        buf_printf(&subject, " of topic %s", json_get_text_or_empty(identity, "topic"));
    task_history_append_event(c->events, "PROBLEM_CLEARED", identity,
                              json_sprintf("The problem %s%s has ended.",
                                           json_get_text_or_empty(identity, "code"), buf_text(&subject)));
    json_object_del(c->recorded, key);
}

static void clear_absent_problems(struct task_history *h, struct recorder *c, bool is_complete,
                                  int64_t now_ms)
{
    json_t *absent_since = json_object(), *identity;
    const char *key;
    void *next;

    json_object_foreach_safe (c->recorded, next, key, identity) {
        const json_t *since = json_object_get(h->absent_since, key);
        int64_t since_ms = since ? json_integer_value(since) : now_ms;

        if (json_object_get(c->present, key) ||
            (!is_complete && strncmp(key, OWN_PREFIX, strlen(OWN_PREFIX)) != 0))
            continue;
        if (now_ms - since_ms >= HISTORY_SETTLE_MS)
            clear_problem(c, key, identity);
        else
            json_object_set_new(absent_since, key, json_integer(since_ms));
    }
    store_set_json(&h->absent_since, absent_since);
}

void task_history_note_problems(struct task_history *h, struct task_owner *o, const struct trouble *own,
                                const json_t *status, int64_t now_ms, json_t *events)
{
    const json_t *problems = json_object_get(status, "problems");
    json_int_t count = json_integer_value(json_object_get(status, "problemCount"));
    json_t *stored = json_object_get(o->fleet, "problems");
    struct recorder c = { .events = events, .present = json_object(),
                          .recorded = json_is_object(stored) ? json_incref(stored) : json_object() };
    /* A process that is still starting has not found its lasting problems again. */
    bool is_complete = strcmp(json_get_text_or_empty(status, "state"), "RUNNING") == 0 &&
                       count <= (json_int_t)json_array_size(problems);

    if (own) {
        json_t *problem = json_pack("{s:s, s:s}", "code", own->code, "message", own->why.text);

        note_problem(&c, OWN_PREFIX, problem);
        json_decref(problem);
    }
    for (size_t i = 0; i < json_array_size(problems); i++)
        note_problem(&c, "", json_array_get(problems, i));
    clear_absent_problems(h, &c, is_complete, now_ms);
    json_object_set_new(o->fleet, "problems", c.recorded);
    json_decref(c.present);
}
