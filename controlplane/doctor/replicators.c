#include "api/doctor/finding.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/replicators/trouble.h"
#include "controlplane/store/replicator.h"

static void check_replicator(struct doctor *d, const struct replicator *r)
{
    OWNED_MEM char *subject = mem_printf("replicator %s", r->name);
    OWNED_MEM char *message = mem_strdup(r->state_message ? r->state_message : "");
    bool is_unknown = strcmp(r->state_code, TROUBLE_UNKNOWN) == 0;

    for (char *end = strchr(message, '\n'); end; end = strchr(end, '\n'))
        *end = ' '; /* a line break would begin the remedy */
    if (r->state == REPLICATOR_FAILED)
        finding_add(d->findings, FINDING_ERROR, "replicator", subject,
                    "its creation failed with %s: %s\n"
                    "Fix the cause, then delete the replicator and create it again.",
                    r->state_code, message);
    else
        finding_add(d->findings, is_unknown ? FINDING_UNKNOWN : FINDING_ERROR, "replicator", subject,
                    "%s: %s\nRun `klamm replicator status %s` for the details.", r->state_code, message,
                    r->name);
}

void doctor_replicators(struct doctor *d)
{
    list_each(link, store_replicators(d->store)) {
        const struct replicator *r = list_item(link, struct replicator, node);

        if (r->state_code && r->state != REPLICATOR_DELETING)
            check_replicator(d, r);
    }
}
