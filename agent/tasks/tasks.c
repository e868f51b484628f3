#include "agent/tasks/tasks.h"

#include <string.h>

#include "agent/tasks/status_file.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/log.h"
#include "common/printable.h"

enum { EXAMINATIONS_MAX = 4 }; /* at a time, because no memory is reserved for them */

struct entry {
    const struct task_kind *kind;
    char *id;
    struct task *task;
    int64_t deadline_ms; /* 0 unless the task is an examination */
    json_t *answer;      /* while it examines */
};

struct tasks {
    struct task_options o;
    struct entry *items;
    size_t n;
    size_t turn; /* rotates the order in reports, so that every status gets room */
    struct loop_timer tick;
    json_t *answers; /* of the listed examinations, by owner ID; `isDone` marks the complete ones */
};

static void remove_entry(struct tasks *all, size_t i)
{
    task_free(all->items[i].task);
    mem_free(all->items[i].id);
    json_decref(all->items[i].answer);
    all->items[i] = all->items[--all->n];
}

static void complete_answer(const struct tasks *all, json_t *answer, const char *failure)
{
    char message[TASK_REASON_BYTES];

    printable_copy(str_of(failure), sizeof(message) - 1, message);
    json_object_update_new(answer,
                           json_pack("{s:b, s:s*}", "isDone", 1, "message", *message ? message : NULL));
    all->o.shared->changed(all->o.shared->ctx);
}

static void follow_examination(const struct tasks *all, struct entry *e)
{
    json_t *status = task_get_status(e->task);
    const char *failure = task_get_failure(e->task);

    if (status)
        json_object_set(e->answer, "status", status);
    if (!*failure && !json_has_text(status, "state", TASK_FINISHED) &&
        loop_now_ms(all->o.shared->loop) < e->deadline_ms)
        return;
    complete_answer(all, e->answer, *failure || status ? failure : "the process wrote no result in time");
    json_decref(e->answer);
    e->answer = NULL;
    task_retire(e->task);
}

static void on_tick(struct loop_timer *t)
{
    struct tasks *all = container_of(t, struct tasks, tick);

    for (size_t i = all->n; i-- > 0;) {
        task_tick(all->items[i].task);
        if (all->items[i].answer)
            follow_examination(all, &all->items[i]);
        if (task_is_removed(all->items[i].task))
            remove_entry(all, i);
    }
    all->turn++;
    if (all->n)
        loop_timer_in(all->o.shared->loop, t, TASK_TICK_MS);
}

/* Returns NULL if the node has too many. */
static struct entry *find_or_add(struct tasks *all, const struct task_kind *kind, const char *owner_id,
                                 int64_t index)
{
    OWNED_MEM char *id = task_make_id(kind, owner_id, index);
    size_t same_kind = 0;

    for (size_t i = 0; i < all->n; i++) {
        if (strcmp(all->items[i].id, id) == 0)
            return &all->items[i];
        same_kind += all->items[i].kind == kind;
    }
    if (same_kind == AGENT_TASKS_MAX) {
        log_event(LOG_ERROR, "process_refused", "id=%s reason=\"a node can run at most %d %s\"", owner_id,
                  AGENT_TASKS_MAX, kind->plural);
        return NULL;
    }
    if (!all->n)
        loop_timer_in(all->o.shared->loop, &all->tick, TASK_TICK_MS);
    all->items = mem_resize_array(all->items, all->n + 1, sizeof(*all->items));
    all->items[all->n] = (struct entry){ .kind = kind,
                                         .id = mem_strdup(id),
                                         .task = task_new(&all->o, kind, owner_id, index) };
    return &all->items[all->n++];
}

static void load_owner(struct tasks *all, const char *root, const char *owner_id)
{
    OWNED_MEM char *dir = mem_printf("%s/%s", root, owner_id), *names = NULL;

    for (const char *name = fs_list(dir, &names) ? "" : names; *name; name += strlen(name) + 1) {
        int64_t index;
        const struct task_kind *kind = task_parse_name(name, &index);

        if (kind)
            (void)find_or_add(all, kind, owner_id, index);
    }
}

struct tasks *tasks_new(const struct task_options *o)
{
    struct tasks *all = mem_new(struct tasks);
    OWNED_MEM char *root = mem_printf("%s/processes", o->data_dir), *ids = NULL;

    all->o = *o;
    all->tick.fire = on_tick;
    for (const char *id = fs_list(root, &ids) ? "" : ids; *id; id += strlen(id) + 1)
        if (task_owner_id_is_valid(id))
            load_owner(all, root, id);
    return all;
}

struct tasks *tasks_free(struct tasks *all)
{
    if (!all)
        return NULL;
    while (all->n)
        remove_entry(all, 0);
    loop_timer_clear(all->o.shared->loop, &all->tick);
    json_decref(all->answers);
    mem_free(all->items);
    mem_free(all);
    return NULL;
}

void tasks_start(struct tasks *all)
{
    for (size_t i = 0; i < all->n; i++)
        task_start(all->items[i].task);
}

/* An item that cannot be decoded still protects its task from removal. */
static void want_kind(struct tasks *all, const struct task_kind *kind, const json_t *wanted)
{
    for (size_t i = 0; i < all->n; i++)
        if (all->items[i].kind == kind && !all->items[i].answer &&
            !task_is_listed(all->items[i].task, wanted))
            task_retire(all->items[i].task);
    for (size_t i = 0; i < json_array_size(wanted); i++) {
        struct wanted_task w;
        struct entry *e = NULL;
        struct why reason;

        if (wanted_task_decode(json_array_get(wanted, i), &w, &reason))
            log_event(LOG_ERROR, "wanted_refused", "reason=\"%s[%zu].%s\"", kind->plural, i, reason.text);
        else
            e = find_or_add(all, kind, w.id, w.index);
        if (e)
            task_want(e->task, &w);
    }
}

/* Returns a new reference to its answer. */
static json_t *start_examination(struct tasks *all, const json_t *ask, const struct wanted_task *w)
{
    const json_t *with = json_object_get(ask, "with");
    const struct task_kind *kind = task_find_kind(json_get_text_or_empty(with, "kind"));
    json_t *answer = json_pack("{s:I}", "id", json_get_int(ask, "id"));
    size_t running = 0;
    struct entry *e;

    for (size_t i = 0; i < all->n; i++)
        running += all->items[i].answer != NULL;
    e = kind && running < EXAMINATIONS_MAX ? find_or_add(all, kind, w->id, w->index) : NULL;
    if (!e || e->answer) {
        complete_answer(all, answer, kind ? "the node is busy with other checks" : "the agent is too old");
        return answer;
    }
    e->answer = json_incref(answer);
    e->deadline_ms = loop_now_ms(all->o.shared->loop) + json_get_int(with, "timeoutMs");
    task_want(e->task, w);
    return answer;
}

static void want_examinations(struct tasks *all, const json_t *asks)
{
    json_auto_t *before = all->answers;
    json_t *ask, *known;
    struct wanted_task w;
    size_t i;

    all->answers = json_object();
    json_array_foreach (asks, i, ask) {
        if (!json_has_text(ask, "action", "examine") ||
            wanted_task_decode(json_object_get(ask, "with"), &w, NULL))
            continue;
        known = json_object_get(before, w.id);
        json_object_set_new(all->answers, w.id, known ? json_incref(known) : start_examination(all, ask, &w));
    }
}

void tasks_want(struct tasks *all, const json_t *answer)
{
    want_examinations(all, json_object_get(answer, "asks"));
    task_kinds_each(kind)
        if (json_is_array(json_object_get(answer, kind->plural)))
            want_kind(all, kind, json_object_get(answer, kind->plural));
}

void tasks_report(struct tasks *all, json_t *report)
{
    size_t room = STATUS_REPORT_BYTES;
    const char *id;
    json_t *answer;

    json_object_foreach (all->answers, id, answer) {
        size_t bytes = json_dumpb(json_object_get(answer, "status"), NULL, 0, JSON_COMPACT);

        if (json_get_bool(answer, "isDone") && bytes <= room) {
            json_array_append(json_object_get(report, "answers"), answer);
            room -= bytes;
        }
    }
    task_kinds_each(kind)
        json_object_set_new(report, kind->plural, json_array());
    for (size_t i = 0; i < all->n; i++) {
        const struct entry *e = &all->items[(all->turn + i) % all->n];

        if (!e->deadline_ms)
            json_array_append_new(json_object_get(report, e->kind->plural), task_report(e->task, &room));
    }
}

bool tasks_contain(const struct tasks *all, const char *id)
{
    for (size_t i = 0; i < all->n; i++)
        if (strcmp(all->items[i].id, id) == 0)
            return true;
    return false;
}

void tasks_shutdown(struct tasks *all)
{
    for (size_t i = 0; i < all->n; i++)
        task_shutdown(all->items[i].task);
}

bool tasks_are_down(const struct tasks *all)
{
    for (size_t i = 0; i < all->n; i++)
        if (!task_is_down(all->items[i].task))
            return false;
    return true;
}
