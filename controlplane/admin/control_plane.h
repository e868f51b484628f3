/* control_plane - the state of replicated klammds in the API, the metrics and `klamm doctor`. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_CONTROL_PLANE_H
#define KLAMM_CONTROLPLANE_ADMIN_CONTROL_PLANE_H

#include "common/metrics/metrics.h"
#include "controlplane/call/call.h"
#include "controlplane/ha/member.h"

void rest_klamm_describe_control_plane(struct call *c);
void rest_klamm_hand_over_leadership(struct call *c);

/* These take the result of member_describe. */
void control_plane_put_metrics(const json_t *status, struct metrics *m);
void control_plane_add_findings(const json_t *status, json_t *findings);
/* Missing and old backups are notices, because the operator may have another schedule. */
void control_plane_check_backups(const json_t *status, json_t *notices);

#endif
