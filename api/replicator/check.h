/* check - the spec and the status of a klamm-replicator process that only examines its two clusters.
 *
 *   spec     {check: the replicator's spec (spec.h), timeoutMs, onlyFilters, isTargetTiered,
 *             others: [{name, topicReplication}]}
 *   status   {generation, revision, startedMs, atMs, state, findings (api/doctor/finding.h)}
 *
 * The replicator's spec is nested, so that an older program refuses it instead of copying records. `others`
 * are the installation's other replicators with the same source, target and style of names.
 *
 * Each status is a valid result, because its findings name the steps that have not finished. */
#ifndef KLAMM_API_REPLICATOR_CHECK_H
#define KLAMM_API_REPLICATOR_CHECK_H

/* The `check` of a finding that says that some or all steps did not run. */
#define REPLICATOR_CHECK_INCOMPLETE "incomplete"
/* The IAM path of the roles that `klamm replicator create` makes. */
#define REPLICATOR_ROLE_PATH "/klamm-replicator/"

enum { REPLICATOR_CHECK_SECONDS_MAX = 25 }; /* less than the timeout of a REST call */

#endif
