/* validate_logs - the rules for log destinations that brokers and replicators share. Pure. */
#ifndef KLAMM_CONTROLPLANE_SPEC_VALIDATE_LOGS_H
#define KLAMM_CONTROLPLANE_SPEC_VALIDATE_LOGS_H

#include "api/rest/members.h"

/* The names that refusals use. */
struct log_members {
    const char *parameter; /* "loggingInfo" */
    const char *member;    /* "brokerLogs" */
    const char *subject;   /* "broker" */
};

extern const struct log_members log_members_of_brokers, log_members_of_replicators;

/* `destinations` has the members cloudWatchLogs and s3, and may be NULL. A disabled destination passes. */
bool validate_log_group(const json_t *destinations, const struct log_members *m, struct refusal *reterr);
bool validate_log_bucket(const json_t *destinations, const struct log_members *m, struct refusal *reterr);

#endif
