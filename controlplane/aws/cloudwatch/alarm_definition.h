/* alarm_definition - the members of PutMetricAlarm, checked and turned into a rule and a plan.
 * Pure. */
#ifndef KLAMM_CONTROLPLANE_AWS_CLOUDWATCH_ALARM_DEFINITION_H
#define KLAMM_CONTROLPLANE_AWS_CLOUDWATCH_ALARM_DEFINITION_H

#include "controlplane/aws/cloudwatch/alarm_rule.h"

/* The member that lists the actions of each state. */
extern const char *const alarm_action_members[ALARM_STATES];

/* `definition` has passed shape_read. The first series of the plan is the one to watch; a second
 * one has its sample counts. Fails with ERR_INVALID or ERR_UNSUPPORTED and a sentence that names
 * the member. */
err_t alarm_compile(const json_t *definition, const char *account_id, struct alarm_rule *ret_rule,
                    struct metric_plan **ret_plan, struct why *reterr);

/* Returns a new array of the metrics that an alarm reads, each with Namespace, MetricName and
 * Dimensions. */
json_t *alarm_list_metrics(const json_t *definition);

/* Returns the index of a name in one of the tables of alarm_rule.h, or `n` if it is absent or NULL.
 */
unsigned alarm_find_name(const char *const *names, unsigned n, const char *name);

#endif
