#include "controlplane/msk/replicator_plan.h"

#include "controlplane/fleet/foresee_internal.h"
#include "controlplane/fleet/replicators/replicators.h"
#include "controlplane/store/replicator.h"

static void add_step(struct foresight *ret, const struct replicator *r, const char *action)
{
    json_array_append_new(ret->steps, json_pack("{s:s, s:s, s:s, s:s*}", "action", action, "process",
                                                "replicator", "id", r->name, "node", r->host));
    ret->seconds += strcmp(action, "launch") == 0 ? FORESEE_LAUNCH_S : FORESEE_APPLY_S;
}

static bool contains(const json_t *list, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), value))
            return true;
    return false;
}

static void add_losses(struct fleet *f, const struct replicator *r, struct foresight *ret)
{
    const json_t *problems = json_object_get(replicators_observe(f, r).status, "problems");

    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);

        if (contains(r->resolutions, json_object_get(problem, "token")))
            foresee_risk(ret, FORESEE_HIGH, "The loss would be accepted: %s",
                         json_string_value(json_object_get(problem, "message")));
    }
}

static void add_replicator(struct fleet *f, const struct replicator *old, const struct replicator *r,
                           struct foresight *ret)
{
    if (!old) {
        add_step(ret, r, "launch");
    } else if (r->state == REPLICATOR_DELETING && old->state != REPLICATOR_DELETING) {
        add_step(ret, r, "remove");
        if (old->state != REPLICATOR_FAILED)
            foresee_risk(ret, FORESEE_MEDIUM,
                         "Replicator %s would stop copying. A new replicator cannot resume at its positions.",
                         r->name);
    } else if (strcmp(old->current_version, r->current_version) != 0) {
        add_step(ret, r, "apply");
    } else if (!json_equal(old->cutover, r->cutover)) {
        add_step(ret, r, json_object_size(r->cutover) ? "verify" : "cancel");
    } else if (!json_equal(old->resolutions, r->resolutions)) {
        add_step(ret, r, "apply");
        add_losses(f, r, ret);
    }
}

void replicator_plan_add(struct fleet *f, struct store *before, struct store *fork, struct foresight *ret)
{
    list_each(link, store_replicators(fork)) {
        const struct replicator *r = list_item(link, struct replicator, node);

        add_replicator(f, store_replicator(before, str_of(r->arn)), r, ret);
    }
}
