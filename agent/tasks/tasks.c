#include "agent/tasks/tasks.h"

#include <string.h>

#include "agent/tasks/status_file.h"
#include "common/fs.h"
#include "common/log.h"

struct entry {
    const struct task_kind *kind;
    char *id;
    struct task *task;
};

struct tasks {
    struct task_options o;
    struct entry *items;
    size_t n;
    size_t turn; /* rotates the order in reports, so that every status gets room */
    struct loop_timer tick;
};

static void remove_entry(struct tasks *all, size_t i)
{
    task_free(all->items[i].task);
    mem_free(all->items[i].id);
    all->items[i] = all->items[--all->n];
}

static void on_tick(struct loop_timer *t)
{
    struct tasks *all = container_of(t, struct tasks, tick);

    for (size_t i = all->n; i-- > 0;) {
        task_tick(all->items[i].task);
        if (task_is_removed(all->items[i].task))
            remove_entry(all, i);
    }
    all->turn++;
    if (all->n)
        loop_timer_in(all->o.shared->loop, t, TASK_TICK_MS);
}

/* Returns NULL if the node has too many. */
static struct task *find_or_add(struct tasks *all, const struct task_kind *kind, const char *owner_id,
                                int64_t index)
{
    OWNED_MEM char *id = task_make_id(kind, owner_id, index);
    size_t same_kind = 0;

    for (size_t i = 0; i < all->n; i++) {
        if (strcmp(all->items[i].id, id) == 0)
            return all->items[i].task;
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
    all->items[all->n] = (struct entry){ kind, mem_strdup(id), task_new(&all->o, kind, owner_id, index) };
    return all->items[all->n++].task;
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
        if (all->items[i].kind == kind && !task_is_listed(all->items[i].task, wanted))
            task_retire(all->items[i].task);
    for (size_t i = 0; i < json_array_size(wanted); i++) {
        struct wanted_task w;
        struct task *t = NULL;
        struct why reason;

        if (wanted_task_decode(json_array_get(wanted, i), &w, &reason))
            log_event(LOG_ERROR, "wanted_refused", "reason=\"%s[%zu].%s\"", kind->plural, i, reason.text);
        else
            t = find_or_add(all, kind, w.id, w.index);
        if (t)
            task_want(t, &w);
    }
}

void tasks_want(struct tasks *all, const json_t *answer)
{
    task_kinds_each(kind)
        if (json_is_array(json_object_get(answer, kind->plural)))
            want_kind(all, kind, json_object_get(answer, kind->plural));
}

void tasks_report(struct tasks *all, json_t *report)
{
    size_t room = STATUS_REPORT_BYTES;

    task_kinds_each(kind)
        json_object_set_new(report, kind->plural, json_array());
    for (size_t i = 0; i < all->n; i++) {
        const struct entry *e = &all->items[(all->turn + i) % all->n];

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
