#include "controlplane/logs/bucket.h"

#include <inttypes.h>
#include <strings.h>
#include <time.h>

#include "api/objects/key.h"
#include "controlplane/objects/objects.h"
#include "controlplane/store/tasks.h"

struct log_bucket log_bucket_of_destinations(const json_t *destinations)
{
    const json_t *s3 = json_object_get(destinations, "s3");
    const char *prefix = json_string_value(json_object_get(s3, "prefix"));

    if (!json_is_true(json_object_get(s3, "enabled")))
        return (struct log_bucket){ NULL, "" };
    return (struct log_bucket){ json_string_value(json_object_get(s3, "bucket")), prefix ? prefix : "" };
}

struct log_bucket log_bucket_of_spec(const json_t *spec)
{
    return log_bucket_of_destinations(json_object_get(json_object_get(spec, "loggingInfo"), "brokerLogs"));
}

/* Whole paths are compared, because a directory store needs no bucket, and then has the clusters' folder
 * beside the folders of other buckets. Some stores ignore case. */
err_t log_bucket_check_destination(const struct config *config, const char *destination, struct why *reterr)
{
    const char *bucket = config->objects.bucket, *prefix = config->objects.prefix;
    OWNED_MEM char *reserved = mem_printf(LOG_BUCKET_SCHEME "%s%s%s%sclusters/", bucket ? bucket : "",
                                          bucket ? "/" : "", prefix ? prefix : "", prefix ? "/" : "");

    if (strncasecmp(destination, reserved, strlen(reserved)) == 0)
        return why(reterr, ERR_INVALID,
                   "this location is reserved for the clusters' data; choose another bucket or prefix");
    return ERR_OK;
}

char *log_bucket_make_test_key(const struct config *config, struct log_bucket b)
{
    return mem_printf("%sAWSLogs/%s/klamm-access-test", b.prefix, config->account_id);
}

err_t log_bucket_check(const struct config *config, struct log_bucket b, struct why *reterr)
{
    OWNED_MEM char *key = log_bucket_make_test_key(config, b);
    OWNED_MEM char *destination = mem_printf(LOG_BUCKET_SCHEME "%s/%s", b.name, key);
    int depth = 0;

    if (!objects_are_configured(config))
        return why(reterr, ERR_INVALID, "delivery to S3 needs the section object_store in klammd.yaml");
    for (const char *p = b.prefix; *p; p++)
        depth += *p == '/';
    if (strlen(b.prefix) > LOG_BUCKET_PREFIX_MAX || depth > LOG_BUCKET_PREFIX_DEPTH_MAX ||
        !object_is_key(str_of(key)))
        return why(reterr, ERR_INVALID,
                   "the prefix must have at most %d characters from [A-Za-z0-9._/-] and at most %d folders, "
                   "whose names are not empty and do not begin with '.'",
                   LOG_BUCKET_PREFIX_MAX, LOG_BUCKET_PREFIX_DEPTH_MAX);
    return log_bucket_check_destination(config, destination, reterr);
}

static char *make_destination(const struct config *config, struct log_bucket b, const char *kind,
                              const char *name, const char *id)
{
    if (!b.name)
        return NULL;
    return mem_printf(LOG_BUCKET_SCHEME "%s/%sAWSLogs/%s/%s/%s/%s-%s/", b.name, b.prefix, config->account_id,
                      kind, config->region, name, id);
}

char *log_bucket_make_destination(const struct config *config, const struct cluster *c)
{
    return make_destination(config, log_bucket_of_spec(c->spec), "KafkaBrokerLogs", c->name, c->uuid);
}

char *log_bucket_make_task_destination(const struct config *config, const struct task_owner *o)
{
    return make_destination(config, log_bucket_of_destinations(o->logs), o->kind->log_folder, o->name, o->id);
}

char *log_bucket_get_name(const char *destination)
{
    const char *name = destination + strlen(LOG_BUCKET_SCHEME);

    return mem_strndup(name, strcspn(name, "/"));
}

char *log_bucket_make_key(const char *destination, const char *stream, int64_t time_ms, int64_t id)
{
    const char *slash = strchr(destination + strlen(LOG_BUCKET_SCHEME), '/');
    time_t start = (time_t)((time_ms - time_ms % LOG_BUCKET_PERIOD_MS) / 1000);
    struct tm at = { 0 };

    (void)gmtime_r(&start, &at);
    return mem_printf("%s%04d-%02d-%02d-%02d/%s_%02d-%02d_%08" PRIx32 ".log.gz", slash ? slash + 1 : "",
                      at.tm_year + 1900, at.tm_mon + 1, at.tm_mday, at.tm_hour, stream, at.tm_hour, at.tm_min,
                      (uint32_t)id);
}
