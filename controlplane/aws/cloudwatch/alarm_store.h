/* alarm_store - alarms as documents in klammd.db, and what their changes leave behind.
 *
 * An alarm's document is stored under its ARN:
 *
 *   {arn, definition: {the members of PutMetricAlarm, without Tags}, tags: {key: value},
 * updated_ms, state, reason, reason_data (optional), state_ms}
 *
 * A state change writes the document, the alarm's history, the events of its clusters and the
 * notifications to send in one transaction, so a crash loses none of them. A notification is a
 * document as well:
 *
 *   {action, notice: the request body, clusters: {ARN: true}, created_ms}
 *
 * Call the functions that write between store_begin and store_commit. */
#ifndef KLAMM_CONTROLPLANE_AWS_CLOUDWATCH_ALARM_STORE_H
#define KLAMM_CONTROLPLANE_AWS_CLOUDWATCH_ALARM_STORE_H

#include "controlplane/aws/cloudwatch/alarm_rule.h"
#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

enum { ALARMS_MAX = 5000 };

struct alarm_change {
    enum alarm_state state;
    const char *reason;
    const char *reason_data; /* may be NULL */
};

/* Records an item of the alarm's history. Takes over `data`. The summary is cut to CloudWatch's
 * limit. */
void alarm_record(struct store *s, const char *alarm_name, const char *type, int64_t now_ms,
                  json_t *data, const char *summary);

/* Changes the state, which must differ from the alarm's. Returns a new array with the notifications
 * that the change calls for, which the caller passes to alarm_outbox_add in the same transaction.
 */
json_t *alarm_change_state(struct store *s, const struct config *config, const char *arn,
                           const struct alarm_change *change, int64_t now_ms);

/* Records the outcome of a notification. `failure` is a sentence, or NULL if it was delivered. */
void alarm_record_action(struct store *s, const json_t *notification, const char *failure,
                         int64_t now_ms);

/* Commits, or stops klammd, as call_commit does. */
void alarm_commit(struct store *s);

#endif
