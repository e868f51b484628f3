/* restore - names that klammd and its clients share for restores (docs/reference/klamm-api.md). */
#ifndef KLAMM_API_REST_RESTORE_H
#define KLAMM_API_REST_RESTORE_H

/* The error type of a request that should be repeated, because its restore point is still being checked. */
#define RESTORE_CHECK_IN_PROGRESS "CheckInProgressException"
/* The query parameter that identifies such repetitions. Requests with the same value share one check, and do
 * not use the result of any other. */
#define RESTORE_CHECK_TOKEN "checkToken"
/* The query parameter of a dry run that names the ARN of a failed restore which would be deleted first. */
#define RESTORE_REPLACES "replaces"
/* The topic property that fills a new topic from a restore point. It gives access to another topic's records,
 * so only KlammRestoreTopic may set it. */
#define RESTORE_FROM_PROPERTY "klamm.restore.from"

#endif
