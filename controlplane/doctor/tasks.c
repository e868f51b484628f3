#include "api/doctor/finding.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/tasks/trouble.h"
#include "controlplane/store/tasks.h"

static void check_owner(struct doctor *d, const struct task_owner *o)
{
    const char *kind = o->kind->name;
    OWNED_MEM char *subject = mem_printf("%s %s", kind, o->name);
    OWNED_MEM char *message = mem_strdup(o->state_message ? o->state_message : "");
    bool is_unknown = strcmp(o->state_code, TROUBLE_UNKNOWN) == 0;

    for (char *end = strchr(message, '\n'); end; end = strchr(end, '\n'))
        *end = ' '; /* a line break would begin the remedy */
    if (o->state == OWNER_FAILED)
        finding_add(d->findings, FINDING_ERROR, kind, subject,
                    "its creation failed with %s: %s\n"
                    "Fix the cause, then delete the %s and create it again.",
                    o->state_code, message, kind);
    else
        finding_add(d->findings, is_unknown ? FINDING_UNKNOWN : FINDING_ERROR, kind, subject,
                    "%s: %s\nRun `klamm %s status %s` for the details.", o->state_code, message, kind,
                    o->name);
}

void doctor_tasks(struct doctor *d)
{
    list_each(link, store_owners(d->store)) {
        const struct task_owner *o = list_item(link, struct task_owner, node);

        if (o->state_code && o->state != OWNER_DELETING)
            check_owner(d, o);
    }
}
