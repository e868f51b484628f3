/* Reports a cluster whose data keys klammd cannot send. */
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/health/checks.h"

void health_check_encryption(struct health *h, struct store *s, const struct config *config)
{
    struct encryption_problem problem;

    (void)config;
    if (encryption_find_problem(s, h->cluster, h->wall_ms, &problem))
        health_add(h, problem.waiting || problem.permanent ? HEALTH_CRITICAL : HEALTH_WARNING, problem.code,
                   problem.waiting ? problem.waiting->host : NULL, "%s", problem.message);
}
