/* Whether klammd can use the object store. The agents test it from their nodes. */
#include "api/doctor/finding.h"
#include "api/objects/remedy.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/objects/checks.h"

void doctor_object_store(struct doctor *d, const struct object_check_result *probe)
{
    if (probe && probe->error)
        finding_add(d->findings, FINDING_ERROR, "object-store", "klammd",
                    "klammd cannot use the object store: %s\n%s", probe->reason.text,
                    object_find_remedy(probe->reason.text));
}
