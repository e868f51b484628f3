#include "controlplane/fleet/tasks/task_page.h"

#include "common/json.h"
#include "controlplane/fleet/tasks/tasks.h"

struct page {
    struct store *store;
    struct fleet *fleet;
    struct metrics *metrics;
    const struct task_kind *kind;
};

static void put_state(const struct page *p, const struct task_owner *o)
{
    struct metric_label l[] = { { o->kind->name, str_of(o->name) },
                                { "state", str_of(store_owner_state_name(o->state)) } };

    metrics_sample(p->metrics, l, ARRAY_LEN(l), 1);
}

static void put_reporting(const struct page *p, const struct task_owner *o)
{
    bool is_reporting = true;

    for (int i = 0; i < o->count; i++)
        is_reporting &= tasks_find_current_status(p->fleet, o->tasks[i]) != NULL;
    if (store_owner_is_active(o))
        metrics_sample(p->metrics, &(struct metric_label){ o->kind->name, str_of(o->name) }, 1, is_reporting);
}

/* The state's code can be a problem that only klammd knows of, such as an unreadable secret. */
static void put_problems(const struct page *p, const struct task_owner *o)
{
    json_t *counts = json_object(), *count;
    const char *code;

    for (int task = 0; task < o->count; task++) {
        const json_t *status = tasks_find_current_status(p->fleet, o->tasks[task]);
        const json_t *problems = json_object_get(status, "problems");

        for (size_t i = 0; i < json_array_size(problems); i++) {
            code = json_get_text_or_empty(json_array_get(problems, i), "code");
            json_object_set_new(counts, code, json_integer(json_get_int(counts, code) + 1));
        }
    }
    if (o->state_code && !json_object_get(counts, o->state_code))
        json_object_set_new(counts, o->state_code, json_integer(1));
    json_object_foreach (counts, code, count) {
        struct metric_label l[] = { { o->kind->name, str_of(o->name) }, { "code", str_of(code) } };

        metrics_sample(p->metrics, l, ARRAY_LEN(l), json_number_value(count));
    }
    json_decref(counts);
}

/* Takes over `name` and `help`. */
static void put_family(const struct page *p, void (*put)(const struct page *p, const struct task_owner *o),
                       char *name, char *help)
{
    struct metrics *m = p->metrics;

    metrics_family(m, name, "gauge", help);
    list_each(link, store_owners(p->store))
        if (list_item(link, struct task_owner, node)->kind == p->kind)
            put(p, list_item(link, struct task_owner, node));
    mem_free(name);
    mem_free(help);
}

static bool has_owner(struct store *s, const struct task_kind *kind)
{
    list_each(link, store_owners(s))
        if (list_item(link, struct task_owner, node)->kind == kind)
            return true;
    return false;
}

void task_page_put(struct store *s, struct fleet *f, struct metrics *m)
{
    task_kinds_each(kind) {
        const struct page p = { s, f, m, kind };
        const char *name = kind->name;

        if (!has_owner(s, kind))
            continue;
        put_family(&p, put_state, mem_printf("klamm_%s_state", name),
                   mem_printf("Current state of each %s, given by the state label. The value is always 1.",
                              name));
        put_family(&p, put_reporting, mem_printf("klamm_%s_reporting", name),
                   mem_printf("Whether klammd has a current status from the %s's process.", name));
        put_family(&p, put_problems, mem_printf("klamm_%s_problems", name),
                   mem_strdup("Number of current problems, by code."));
        if (tasks_get_driver(f, kind)->put_metrics)
            tasks_get_driver(f, kind)->put_metrics(s, f, m);
    }
}
