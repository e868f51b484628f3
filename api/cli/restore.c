#include "api/cli/restore.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "api/cli/follow.h"
#include "api/cli/print.h"
#include "api/iam/value.h"
#include "api/rest/restore.h"
#include "common/clock.h"

#define POINTS_PATH "/klamm/v1/restore-points"

enum { REPEAT_MS = 200, CLOCK_SKEW_MS = 60000 };

static const struct cli_option list_options[] = {
    { "history", NULL, "also list the older restore points that are kept" },
    { "check", NULL, "check the objects of every listed point, and wait for the results" },
    { "timeout", "SECONDS", "maximum time to wait with --check (default: 3600)" },
    { NULL, NULL, NULL },
};

static const struct cli_option restore_options[] = {
    { "at", "TIME", "use the newest restore point up to TIME, such as 2026-01-31T09:30:00Z" },
    { "rehearse", NULL, "restore a copy, and leave the source and its objects unchanged" },
    { "topics", "NAMES", "restore only these comma-separated topics; makes a copy, like --rehearse" },
    { "partial", NULL, "if objects are missing or damaged, restore the records that can be read" },
    { "brokers", "N", "number of brokers (default: that of the source)" },
    { "subnets", "IDS", "three comma-separated subnet IDs (default: those of the source)" },
    { "security-groups", "IDS", "comma-separated security group IDs (default: those of the source)" },
    { "request", "FILE", "read further members of the KlammRestoreCluster request from a JSON file" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

int restore_begin_wait(const struct cli *c, struct restore_wait *ret)
{
    struct uuid token = uuid_random();
    int64_t seconds;
    int code = follow_read_timeout(c, &seconds);

    *ret = (struct restore_wait){ .deadline_ms = clock_mono_ms() + seconds * 1000,
                                  .token = uuid_print(&token) };
    return code;
}

bool restore_should_repeat(struct restore_wait *w, int *code)
{
    if (*code != CLI_CHECKING)
        return false;
    if (clock_mono_ms() >= w->deadline_ms) {
        *code = cli_fail(CLI_TIMEOUT, "the objects are still being checked; use a longer --timeout");
        return false;
    }
    if (!w->was_announced)
        fprintf(stderr, "Checking the objects. This reads the packs and all compacted topics.\n");
    w->was_announced = true;
    (void)poll(NULL, 0, REPEAT_MS);
    return true;
}

/* Also accepts what `date` prints: a space before the time, and an offset without a colon. */
int restore_read_time(const struct cli *c, int64_t *ret_ms, struct buf *ret_text)
{
    const char *text = args_get(c->args, "at"), *offset;

    *ret_ms = INT64_MAX;
    if (!text)
        return CLI_OK;
    offset = strchr(text, ':') ? strpbrk(strchr(text, ':'), "+-") : NULL;
    for (const char *at = text; *at; at++) {
        if (offset && strlen(offset) == strlen("+hhmm") && at - offset == strlen("+hh"))
            buf_put_u8(ret_text, ':');
        if (*at != ' ' || at + 1 != offset)
            buf_put_u8(ret_text, (uint8_t)(*at == ' ' ? 'T' : *at));
    }
    if (!strchr(text, '-') || !iam_date_read(str_of(buf_text(ret_text)), ret_ms) || *ret_ms < 0)
        return cli_fail(CLI_USAGE, "--at: '%s' must be an ISO 8601 time, such as 2026-01-31T09:30:00Z", text);
    if (*ret_ms > clock_wall_ms() + CLOCK_SKEW_MS)
        return cli_fail(CLI_USAGE, "--at: '%s' is in the future; a time without an offset is in UTC", text);
    return CLI_OK;
}

void restore_print_warnings(const json_t *answer)
{
    const json_t *warnings = json_object_get(answer, "warnings");

    for (size_t i = 0; i < json_array_size(warnings); i++)
        fprintf(stderr, "klamm: warning: %s\n", json_string_value(json_array_get(warnings, i)));
}

/* --- klamm cluster restorable --- */

static size_t count_verdicts(const json_t *points, const char *verdict)
{
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(points); i++)
        n += strcmp(cli_text(json_array_get(points, i), "verdict"), verdict) == 0;
    return n;
}

/* For a cluster without restore points. CLI_OK if it exists and may still write one. */
static int explain_absence(struct cli *c, const char *name)
{
    OWNED_MEM char *arn = NULL;
    json_auto_t *cluster = NULL;
    const json_t *state;
    int code = cli_find_cluster(c, name, &arn);

    if (code == CLI_NOT_FOUND)
        return cli_fail(code, "no restore point of '%s' was found, and no cluster has that name; see `klamm "
                              "cluster restorable`", name);
    if (!code)
        code = cli_describe(c, arn, &cluster);
    state = json_object_get(cluster, "stateInfo");
    if (!code && strcmp(cli_text(state, "code"), "Superseded") == 0)
        code = cli_fail(CLI_NOT_FOUND, "no restore point of '%s' was found. %s", name,
                        cli_text(state, "message"));
    return code;
}

/* A reason that applies to a cluster is the same for all its points. */
static void shorten_reasons(json_t *points)
{
    for (size_t i = json_array_size(points); i > 1; i--) {
        json_t *point = json_array_get(points, i - 1);

        if (json_equal(json_object_get(point, "reason"),
                       json_object_get(json_array_get(points, i - 2), "reason")))
            json_object_set_new(point, "reason", json_string("(as above)"));
    }
}

static int list_points(struct cli *c)
{
    static const struct table_column columns[] = {
        { "CLUSTER", "clusterName" }, { "TIME", "time" },     { "RESTORABLE", "restorable" },
        { "OBJECTS", "verdict" },     { "REASON", "reason" }, { NULL, NULL },
    };
    static const struct table_column history_columns[] = {
        { "CLUSTER", "clusterName" }, { "TIME", "time" },         { "RESTORABLE", "restorable" },
        { "OBJECTS", "verdict" },     { "ID", "restorePointId" }, { "REASON", "reason" },
        { NULL, NULL },
    };
    bool checks = args_get(c->args, "check") != NULL, has_history = args_get(c->args, "history") != NULL;
    const char *cluster = c->args->positional_n ? c->args->positional[0] : NULL;
    struct restore_wait wait;
    int code = restore_begin_wait(c, &wait);
    OWNED_MEM char *path = mem_printf(POINTS_PATH "?history=%s%s&" RESTORE_CHECK_TOKEN "=%s",
                                      has_history ? "true" : "false", checks ? "&check=true" : "",
                                      wait.token.text);
    OWNED_MEM char *target = rest_query(path, "cluster", cluster);
    json_t *points = NULL;
    size_t failed_n;

    if (code)
        return code;
    do {
        json_decref(points);
        points = NULL;
        code = cli_call_pages(c, target, "restorePoints", &points);
        code = !code && checks && count_verdicts(points, "CHECKING") ? CLI_CHECKING : code;
    } while (restore_should_repeat(&wait, &code));
    if (!code && cluster && !json_array_size(points))
        code = explain_absence(c, cluster);
    if (!code && c->json) {
        cli_print_json(points);
    } else if (!code) {
        shorten_reasons(points);
        print_table(has_history ? history_columns : columns, points);
    }
    failed_n = json_array_size(points) - count_verdicts(points, "COMPLETE");
    if (!code && checks && failed_n)
        code = cli_fail(CLI_REFUSED, "%zu of %zu restore points did not pass the check", failed_n,
                        json_array_size(points));
    json_decref(points);
    return code;
}

/* --- klamm cluster restore --- */

static bool names_cluster(const char *source, const json_t *point)
{
    static const char *const members[] = { "clusterName", "clusterArn", "sourceClusterName",
                                           "sourceClusterArn" };

    for (size_t i = 0; *source && i < ARRAY_LEN(members); i++)
        if (strcmp(source, cli_text(point, members[i])) == 0)
            return true;
    return false;
}

/* An ID has the form FOLDER/STORE_ID/NAME. Returns it without the name. */
static struct str find_history(const json_t *point)
{
    const char *id = cli_text(point, "restorePointId"), *slash = strrchr(id, '/');

    return str_make(id, slash ? (size_t)(slash - id) : 0);
}

/* Each history is listed newest first. */
static int choose_point(struct cli *c, const json_t *points, int64_t at_ms, const json_t **ret)
{
    const char *source = c->args->positional[0], *oldest = NULL;
    OWNED_BUF choices = { 0 };
    size_t n = 0;
    int code;

    for (size_t i = 0; i < json_array_size(points); i++) {
        const json_t *point = json_array_get(points, i);
        int64_t time_ms = 0;

        (void)iam_date_read(str_of(cli_text(point, "time")), &time_ms);
        if (!names_cluster(source, point) && strcmp(source, cli_text(point, "restorePointId")) != 0)
            continue;
        if (!oldest || strcmp(cli_text(point, "time"), oldest) < 0)
            oldest = cli_text(point, "time");
        if (time_ms > at_ms || (n && str_eq(find_history(point), find_history(*ret))))
            continue;
        *ret = point;
        buf_printf(&choices, "\n  %s  %s", cli_text(point, "time"), cli_text(point, "restorePointId"));
        n++;
    }
    if (!n && oldest)
        return cli_fail(CLI_NOT_FOUND,
                        "no restore point of '%s' was found from that time or earlier; the oldest is from %s",
                        source, oldest);
    if (!n && !strstr(source, ".point") && (code = explain_absence(c, source)))
        return code;
    if (!n)
        return cli_fail(CLI_NOT_FOUND,
                        "no restore point of '%s' was found; see `klamm cluster restorable --history`",
                        source);
    if (n > 1)
        return cli_fail(CLI_USAGE, "'%s' has several restore points; specify one of these IDs instead:%s",
                        source, buf_text(&choices));
    return CLI_OK;
}

/* Returns false if the option is not valid UTF-8. */
static bool add_list(const struct cli *c, const char *option, json_t *to, const char *member)
{
    OWNED_MEM char *text = args_get(c->args, option) ? mem_strdup(args_get(c->args, option)) : NULL;
    char *rest = text, *item;

    if (text)
        json_object_set_new(to, member, json_array());
    while ((item = strsep(&rest, ",")))
        if (json_array_append_new(json_object_get(to, member), json_string(item)))
            return false;
    return true;
}

/* The caller frees `*ret`, also after a failure. */
static int build_request(const struct cli *c, json_t **ret)
{
    const char *file = args_get(c->args, "request");
    int64_t brokers = 0;
    json_error_t error;

    *ret = file ? json_load_file(file, 0, &error) : json_object();
    if (!json_is_object(*ret))
        return cli_fail(CLI_USAGE, "--request: %s: %s", file, *ret ? "must contain an object" : error.text);
    if (cli_read_number(c->args, "brokers", 1, 1000, &brokers))
        return CLI_USAGE;
    if (brokers)
        json_object_set_new(*ret, "numberOfBrokerNodes", json_integer(brokers));
    if (args_get(c->args, "rehearse"))
        json_object_set_new(*ret, "rehearse", json_true());
    if (args_get(c->args, "partial"))
        json_object_set_new(*ret, "partial", json_true());
    if (json_object_set_new(*ret, "clusterName", json_string(c->args->positional[1])) ||
        !add_list(c, "topics", *ret, "topics") || !add_list(c, "subnets", *ret, "clientSubnets") ||
        !add_list(c, "security-groups", *ret, "securityGroups"))
        return cli_fail(CLI_USAGE, "the arguments are not valid UTF-8");
    return CLI_OK;
}

static int follow_restore(struct cli *c, json_t *answer)
{
    const char *arn = cli_text(answer, "clusterArn");
    bool is_copy = json_is_true(json_object_get(answer, "copy"));
    bool may_advance = is_copy && !args_get(c->args, "at") && !strstr(c->args->positional[0], ".point");
    int code = CLI_OK;

    if (!c->json)
        fprintf(stderr, "The restore point is from %s%s. %s\n", cli_text(answer, "restorePointTime"),
                may_advance ? ", or later if the source is running" : "",
                is_copy ? "Its objects are copied, and the source is not changed."
                        : "Once it has been downloaded, the source can never run again.");
    restore_print_warnings(answer);
    if (!args_get(c->args, "no-wait")) {
        code = follow_cluster(c, arn);
        json_object_set_new(answer, "state", json_string("ACTIVE"));
    }
    if (code == CLI_NOT_FOUND)
        return cli_fail(code, "the cluster was deleted while it was being restored");
    if (code == CLI_REFUSED)
        return cli_fail(code, "the restore has failed; fix the cause, and run the same command again");
    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        printf("%s\n", arn);
    return code;
}

/* Returns the ARN of an earlier attempt with the same name, or NULL. klammd lists only clusters that never
 * ran. */
static const char *find_failed_attempt(const struct cli *c, const json_t *point)
{
    const json_t *arns = json_object_get(point, "failedRestores");
    OWNED_MEM char *part = mem_printf(":cluster/%s/", c->args->positional[1]);

    for (size_t i = 0; i < json_array_size(arns); i++) {
        const char *arn = json_string_value(json_array_get(arns, i));

        if (arn && strstr(arn, part))
            return arn;
    }
    return NULL;
}

/* Frees the name, so that the same command can be repeated. */
static int delete_failed_attempt(struct cli *c, const char *arn)
{
    OWNED_MEM char *target = rest_path("/v1/clusters/%s", arn);
    int code;

    fprintf(stderr, "Deleting the cluster %s, whose restore has failed.\n", c->args->positional[1]);
    code = cli_call(c, "DELETE", target, NULL, NULL);
    code = code ? code : follow_cluster(c, arn);
    return code == CLI_NOT_FOUND ? CLI_OK : code;
}

/* A dry run, so that a restore that will be refused leaves the failed attempt and its logs. */
static int try_restore(struct cli *c, const char *target, const json_t *request)
{
    json_auto_t *plan = NULL;
    int code;

    rest_client_dry(c->client, true);
    code = cli_call(c, "POST", target, request, &plan);
    rest_client_dry(c->client, false);
    return code;
}

static int post_restore(struct cli *c, const json_t *point, const json_t *request, const char *token,
                        json_t **ret)
{
    const char *failed = find_failed_attempt(c, point);
    OWNED_MEM char *path = rest_query("/klamm/v1/restores", RESTORE_CHECK_TOKEN, token);
    OWNED_MEM char *replacing = rest_query(path, RESTORE_REPLACES, failed);
    int code;

    if (!failed || c->dry)
        return cli_call(c, "POST", replacing, request, ret);
    code = try_restore(c, replacing, request);
    if (!code)
        code = delete_failed_attempt(c, failed);
    return code ? code : cli_call(c, "POST", path, request, ret);
}

static int request_restore(struct cli *c, json_t *request, int64_t at_ms, const char *token, json_t **ret)
{
    bool is_copy = json_is_true(json_object_get(request, "rehearse")) || json_object_get(request, "topics");
    const char *source = c->args->positional[0], *all = POINTS_PATH "?history=true&check=false";
    OWNED_MEM char *target = strstr(source, ".point") ? mem_strdup(all) : rest_query(all, "cluster", source);
    const json_t *point = NULL;
    json_auto_t *points = NULL;
    int code = cli_call_pages(c, target, "restorePoints", &points);

    if (!code)
        code = choose_point(c, points, at_ms, &point);
    if (!code) {
        struct str history = find_history(point);
        /* A running source may replace its newest point before the copy is complete. */
        bool takes_newest = is_copy && at_ms == INT64_MAX && names_cluster(source, point);

        json_object_set_new(request, "restorePointId",
                            takes_newest ? json_stringn(history.p, history.n)
                                         : json_string(cli_text(point, "restorePointId")));
        code = post_restore(c, point, request, token, ret);
    }
    return code;
}

static int restore_cluster(struct cli *c)
{
    json_auto_t *request = NULL, *answer = NULL;
    struct restore_wait wait;
    OWNED_BUF time = { 0 };
    int64_t at_ms;
    int code = restore_begin_wait(c, &wait);

    if (!code)
        code = restore_read_time(c, &at_ms, &time);
    if (!code)
        code = build_request(c, &request);
    if (!code) {
        do
            code = request_restore(c, request, at_ms, wait.token.text, &answer);
        while (restore_should_repeat(&wait, &code));
    }
    if (!code)
        code = follow_restore(c, answer);
    return code;
}

const struct cli_command cli_restore_commands[] = {
    { "cluster restorable", "[CLUSTER]", "list the restore points of Express clusters",
      "Lists the newest restore point of each cluster, and checks its objects if the cluster has stopped. It "
      "reads the object store, so it also finds clusters that klammd does not know.",
      0, 1, list_options, CLI_CALLS, list_points },
    { "cluster restore", "SOURCE NAME", "restore an Express cluster from the object store",
      "Creates the cluster NAME from the newest restore point of SOURCE, which is a cluster's name or ARN, "
      "or from the restore point with the ID SOURCE. Unless it makes a copy, the new cluster takes over the "
      "source's objects, so the source can never run again. Do not delete the source first, because that "
      "deletes its objects. If the restore fails, run the same command again.",
      2, 2, restore_options, CLI_CALLS, restore_cluster },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
