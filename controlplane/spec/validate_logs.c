#include "controlplane/spec/validate_logs.h"

#include <string.h>

enum { BUCKET_NAME_MIN = 3, BUCKET_NAME_MAX = 63 };

const struct log_members log_members_of_brokers = { "loggingInfo", "brokerLogs", "broker" };
const struct log_members log_members_of_replicators = { "logDelivery", "replicatorLogDelivery",
                                                        "replicator" };

bool validate_log_group(const json_t *destinations, const struct log_members *m, struct refusal *r)
{
    const json_t *cloud_watch = json_object_get(destinations, "cloudWatchLogs");

    if (!json_is_true(json_object_get(cloud_watch, "enabled")))
        return true;
    return json_string_length(json_object_get(cloud_watch, "logGroup")) ||
           refuse(r, m->parameter,
                  "To use CloudWatch Logs as a destination for %s logs, you must specify a CloudWatch "
                  "log group. Set %s.%s.cloudWatchLogs.logGroup.",
                  m->subject, m->parameter, m->member);
}

static bool is_bucket_name(const char *name)
{
    size_t n = strlen(name);

    return n >= BUCKET_NAME_MIN && n <= BUCKET_NAME_MAX &&
           !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-")] && !strchr(".-", name[0]) &&
           !strchr(".-", name[n - 1]) && !strstr(name, "..");
}

bool validate_log_bucket(const json_t *destinations, const struct log_members *m, struct refusal *r)
{
    const json_t *s3 = json_object_get(destinations, "s3");
    const char *bucket = json_string_value(json_object_get(s3, "bucket"));

    if (!json_is_true(json_object_get(s3, "enabled")))
        return true;
    if (!bucket || !*bucket)
        return refuse(r, m->parameter,
                      "To use Amazon S3 as a destination for %s logs, you must specify an S3 bucket. Set "
                      "%s.%s.s3.bucket.",
                      m->subject, m->parameter, m->member);
    return is_bucket_name(bucket) ||
           refuse(r, m->parameter,
                  "%s: '%.80s' is not a valid bucket name. It must have %d to %d lowercase letters, "
                  "digits, hyphens and single periods, and begin and end with a letter or digit.",
                  m->parameter, bucket, BUCKET_NAME_MIN, BUCKET_NAME_MAX);
}
