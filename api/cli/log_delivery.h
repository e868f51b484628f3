/* log_delivery - the options that choose the destinations of broker logs, and their description. */
#ifndef KLAMM_API_CLI_LOG_DELIVERY_H
#define KLAMM_API_CLI_LOG_DELIVERY_H

#include "api/cli/cli.h"

#define LOG_DELIVERY_OPTIONS                                                                      \
    { "log-group", "NAME", "deliver broker logs to this existing CloudWatch Logs group" },        \
    { "log-bucket", "NAME", "deliver broker logs to this existing bucket of the object store" },  \
    { "log-prefix", "TEXT", "with --log-bucket: key prefix of the log objects (default: none)" }

#define LOG_DELIVERY_STOP_OPTIONS                                           \
    { "no-log-group", NULL, "stop delivering broker logs to a log group" }, \
    { "no-log-bucket", NULL, "stop delivering broker logs to a bucket" }

/* Sets loggingInfo in `request` if one of the options is given. Returns an exit code. */
int log_delivery_add(const struct cli *c, json_t *request);
/* UpdateMonitoring replaces loggingInfo as a whole, so this adds the current destinations that `request` does
 * not name. The cluster is the command's first argument. Returns an exit code. */
int log_delivery_keep_others(struct cli *c, json_t *request);
/* The destinations in DescribeClusterV2's clusterInfo as one string, which is empty if there are none. */
json_t *log_delivery_summarize(const json_t *cluster);
/* The same for an object of destinations, such as brokerLogs. */
json_t *log_delivery_describe(const json_t *logs);

#endif
