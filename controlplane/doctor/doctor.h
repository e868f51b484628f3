/* doctor - what klammd knows to be wrong, in words (api/doctor/finding.h). Pure. */
#ifndef KLAMM_CONTROLPLANE_DOCTOR_DOCTOR_H
#define KLAMM_CONTROLPLANE_DOCTOR_DOCTOR_H

#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

struct alarms;
struct fleet;
struct metric_history;

struct doctor {
    struct store *store;
    const struct config *config;
    int64_t mono_ms;    /* now */
    const json_t *told; /* what agents have answered (controlplane/fleet/exam.h) */
    json_t *findings;
};

/* Agents that are away, silent or too old, clocks, zones without a node; and what agents have
 * found. */
void doctor_nodes(struct doctor *d);
/* Clusters, their processes and volumes. */
void doctor_clusters(struct doctor *d);
/* Certificates that expire soon, a rotation that does not progress, and node keys that await revocation. */
void doctor_certificates(struct doctor *d, const struct fleet *f);
/* Alarms that cannot be evaluated, and actions that cannot be performed. `alarms` may be NULL. */
void doctor_alarms(struct doctor *d, struct alarms *alarms);
/* Owners of tasks that have failed or have a problem. */
void doctor_tasks(struct doctor *d);
/* Stored IAM and resource policies that do not take effect as written. */
void doctor_policies(struct doctor *d);
/* Users or roles in an installation without strict_permissions. */
void doctor_permissions(struct doctor *d);
/* Faults of the metric history, which may be NULL. Reaching its size limit is added to `notices`. */
void doctor_metric_history(struct doctor *d, struct metric_history *history, json_t *notices);
/* Associated secrets that cannot be used, and values that are not under their secret's KMS key. */
void doctor_secrets(struct doctor *d);
/* Unencrypted volumes and unavailable keys. Adds findings, and appends to `notices`. */
void doctor_encryption(struct doctor *d, json_t *notices);
/* Returns a new list of the clusters that accept unauthenticated or unencrypted clients. These are notices:
 * they have the form of findings, but an open cluster may be intended, so they do not fail `klamm doctor`. */
json_t *doctor_exposure(struct doctor *d);
/* Appends notices about processes that run as root or are not fully confined. */
void doctor_isolation(struct doctor *d, json_t *notices);
/* Provisioned throughput that is not enforced; where it is partly enforced, adds to `notices`. */
void doctor_throughput(struct doctor *d, json_t *notices);
/* Processes that have not confirmed a change of access, or that lack some IAM identities. */
void doctor_delivery(struct doctor *d);
/* Nodes that do not enforce security groups. What an operator may intend is added to `notices`. */
void doctor_firewall(struct doctor *d, json_t *notices);
/* Returns a new list of {component, version, count}. `control_plane` is the result of member_describe. */
json_t *doctor_versions(struct doctor *d, const json_t *control_plane);
struct log_service;
/* Logs that are not stored or not delivered. Recent losses are added to `notices`. `logs` may be NULL. */
void doctor_logs(struct doctor *d, const struct log_service *logs, json_t *notices);
struct object_check_result;
/* A failure of klammd's probe of the object store. `probe` is NULL without a store. */
void doctor_object_store(struct doctor *d, const struct object_check_result *probe);

#endif
