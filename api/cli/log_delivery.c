#include "api/cli/log_delivery.h"

static int add_destination(json_t *logs, const char *name, json_t *destination)
{
    return json_object_set_new(logs, name, destination)
               ? cli_fail(CLI_USAGE, "the arguments are not valid UTF-8")
               : CLI_OK;
}

int log_delivery_add(const struct cli *c, json_t *request)
{
    const char *group = args_get(c->args, "log-group"), *bucket = args_get(c->args, "log-bucket");
    const char *prefix = args_get(c->args, "log-prefix");
    bool stops_group = args_get(c->args, "no-log-group"), stops_bucket = args_get(c->args, "no-log-bucket");
    int code = CLI_OK;
    json_t *logs;

    if (group && stops_group)
        return cli_fail(CLI_USAGE, "specify either --log-group or --no-log-group, not both");
    if (bucket && stops_bucket)
        return cli_fail(CLI_USAGE, "specify either --log-bucket or --no-log-bucket, not both");
    if (prefix && !bucket)
        return cli_fail(CLI_USAGE, "--log-prefix requires --log-bucket");
    if (!group && !stops_group && !bucket && !stops_bucket)
        return CLI_OK;
    logs = json_object();
    json_object_set_new(request, "loggingInfo", json_pack("{s:o}", "brokerLogs", logs));
    if (group || stops_group)
        code = add_destination(logs, "cloudWatchLogs",
                               json_pack("{s:b, s:s*}", "enabled", !stops_group, "logGroup", group));
    if (!code && (bucket || stops_bucket))
        code = add_destination(
            logs, "s3",
            json_pack("{s:b, s:s*, s:s*}", "enabled", !stops_bucket, "bucket", bucket, "prefix", prefix));
    return code;
}

int log_delivery_keep_others(struct cli *c, json_t *request)
{
    json_t *logs = json_object_get(json_object_get(request, "loggingInfo"), "brokerLogs");
    json_auto_t *cluster = NULL;
    int code = logs ? cli_describe_named(c, &cluster) : CLI_OK;
    json_auto_t *current = json_deep_copy(cli_at(cluster, "provisioned.loggingInfo.brokerLogs"));

    json_object_update_missing(logs, current);
    return code;
}

json_t *log_delivery_summarize(const json_t *cluster)
{
    return log_delivery_describe(cli_at(cluster, "provisioned.loggingInfo.brokerLogs"));
}

json_t *log_delivery_describe(const json_t *logs)
{
    OWNED_BUF text = { 0 };

    if (json_is_true(cli_at(logs, "cloudWatchLogs.enabled")))
        buf_printf(&text, "log group %s", cli_text(logs, "cloudWatchLogs.logGroup"));
    if (json_is_true(cli_at(logs, "s3.enabled")))
        buf_printf(&text, "%ss3://%s/%s", text.n ? ", " : "", cli_text(logs, "s3.bucket"),
                   cli_text(logs, "s3.prefix"));
    return json_string(buf_text(&text));
}
