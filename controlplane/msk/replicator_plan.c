#include "controlplane/msk/replicator_plan.h"

#include "api/replicator/status.h"
#include "common/json.h"
#include "controlplane/call/documents.h"
#include "controlplane/fleet/foresee_internal.h"
#include "controlplane/fleet/replicators/handover.h"
#include "controlplane/fleet/tasks/plan.h"
#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/store/replicator.h"

static void add_decisions(struct fleet *f, const struct replicator *r, struct foresight *ret)
{
    const json_t *problems = json_object_get(tasks_observe(f, r->owner.tasks[0]).status, "problems");

    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);

        if (document_list_has(r->resolutions, json_object_get(problem, "token")))
            foresee_risk(ret, FORESEE_HIGH, "The %s: %s",
                         replicator_problem_find(json_get_text(problem, "code")) == PROBLEM_CHANGE_WITHHELD
                             ? "change would be approved"
                             : "loss would be accepted",
                         json_string_value(json_object_get(problem, "message")));
    }
}

static void add_blocks(const struct replicator *old, const struct replicator *r, struct foresight *ret)
{
    const char *topic;
    json_t *block;

    json_object_foreach (handover_get_blocks(r), topic, block)
        if (!json_equal(block, json_object_get(handover_get_blocks(old), topic)))
            foresee_risk(ret, FORESEE_MEDIUM, "Topic %s would %s at the source.", topic,
                         json_has_text(block, "state", "UNBLOCKING") ? "accept writes" : "reject all writes");
}

static void add_replicator(struct fleet *f, const struct replicator *old, const struct replicator *r,
                           struct foresight *ret)
{
    const struct task *t = r->owner.tasks[0];

    if (r->owner.state == OWNER_DELETING && old->owner.state != OWNER_DELETING) {
        if (old->owner.state != OWNER_FAILED)
            foresee_risk(ret, FORESEE_MEDIUM,
                         "Replicator %s would stop copying. A new replicator cannot resume at its positions.",
                         r->owner.name);
    } else if (strcmp(old->current_version, r->current_version) != 0 ||
               (json_equal(old->cutover, r->cutover) && !json_equal(old->owner.fleet, r->owner.fleet))) {
        task_plan_add_step(ret, t, "apply");
    } else if (!json_equal(old->cutover, r->cutover)) {
        task_plan_add_step(ret, t, json_object_size(r->cutover) ? "verify" : "cancel");
    } else if (!json_equal(old->resolutions, r->resolutions)) {
        task_plan_add_step(ret, t, "apply");
        add_decisions(f, r, ret);
    }
    add_blocks(old, r, ret);
}

void replicator_plan_add(struct fleet *f, struct store *before, struct store *fork, struct foresight *ret)
{
    list_each(link, store_replicators(fork)) {
        const struct replicator *r = list_item(link, struct replicator, node);
        const struct replicator *old = store_replicator(before, str_of(r->owner.arn));

        if (old)
            add_replicator(f, old, r, ret);
    }
}
