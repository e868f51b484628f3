#include "controlplane/fleet/tasks/plan.h"

void task_plan_add_step(struct foresight *ret, const struct task *t, const char *action)
{
    OWNED_MEM char *id = store_describe_task(t, t->owner->name);

    json_array_append_new(ret->steps, json_pack("{s:s, s:s, s:s, s:s*}", "action", action, "process",
                                                t->owner->kind->name, "id", id, "node", t->host));
    ret->seconds += strcmp(action, "launch") == 0 ? FORESEE_LAUNCH_S : FORESEE_APPLY_S;
}

static bool is_wanted(const struct task_owner *o, int index)
{
    return o && o->state != OWNER_DELETING && index < o->count;
}

void task_plan_add(struct store *before, struct store *fork, struct foresight *ret)
{
    list_each(link, store_owners(fork)) {
        const struct task_owner *o = list_item(link, struct task_owner, node);
        const struct task_owner *old = store_find_owner(before, o->id);

        for (int i = 0; i < o->tasks_n; i++)
            if (is_wanted(o, i) != is_wanted(old, i))
                task_plan_add_step(ret, o->tasks[i], is_wanted(o, i) ? "launch" : "remove");
            else if (is_wanted(o, i) && !json_equal(o->settings, old->settings))
                task_plan_add_step(ret, o->tasks[i], "apply");
    }
}
