#include "api/cli/cli.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/aws/sigv4.h"
#include "api/cli/print.h"
#include "api/rest/restore.h"
#include "api/rest/unconfirmed.h"
#include "common/invariant.h"
#include "common/text.h"

#define CLUSTER "{cluster}"

const struct cli_option cli_common_options[] = {
    { "endpoint", "URL",
      "URL of klammd, the control plane (default: $KLAMM_ENDPOINT, $AWS_ENDPOINT_URL_KAFKA or "
      "$AWS_ENDPOINT_URL)" },
    { "region", "NAME",
      "region used to sign requests (default: $AWS_REGION, $AWS_DEFAULT_REGION or us-east-1)" },
    { "credentials", "FILE",
      "AWS credentials file (default: $KLAMM_CREDENTIALS_FILE, then the standard AWS variables and files)" },
    { "profile", "NAME",
      "profile in the credentials file (default: $AWS_DEFAULT_PROFILE, $AWS_PROFILE or \"default\")" },
    { "ca-file", "FILE", "CA bundle that verifies an HTTPS endpoint (default: $AWS_CA_BUNDLE)" },
    { "output", "FORMAT", "output format: table (default), json or yaml; short form -o" },
    { "dry-run", NULL, "show what the command would change, without changing anything" },
    { "help", NULL, "show this help; short form -h" },
    { NULL, NULL, NULL },
};

static bool has_stale_answer;

/* What a stale answer lacks may exist. */
int cli_fail(int code, const char *format, ...)
{
    va_list ap;

    fputs("klamm: ", stderr);
    va_start(ap, format);
    vfprintf(stderr, format, ap);
    va_end(ap);
    fputc('\n', stderr);
    return code == CLI_NOT_FOUND && has_stale_answer ? CLI_UNREACHABLE : code;
}

bool cli_is_away(err_t e)
{
    return e == ERR_UNREACHABLE || e == ERR_BUSY || e == ERR_TIMEOUT;
}

int cli_exit_of(err_t e)
{
    switch (e) {
    case ERR_OK:
        return CLI_OK;
    case ERR_UNREACHABLE:
    case ERR_CLOSED:
    case ERR_TIMEOUT:
        return CLI_UNREACHABLE;
    case ERR_NOT_FOUND:
        return CLI_NOT_FOUND;
    case ERR_NOMEM:
    case ERR_IO:
    case ERR_NO_SPACE:
    case ERR_CORRUPT:
    case ERR_MALFORMED:
    case ERR_TOO_LARGE:
    case ERR_INVALID:
    case ERR_UNSUPPORTED:
    case ERR_EXISTS:
    case ERR_CONFLICT:
    case ERR_UNAUTHENTICATED:
    case ERR_FORBIDDEN:
    case ERR_OUT_OF_RANGE:
    case ERR_NOT_LEADER:
    case ERR_STALE:
    case ERR_BUSY:
    case ERR_AGAIN:
        return CLI_REFUSED;
    }
    return CLI_REFUSED;
}

/* The option, else the first of the environment's names that is set, else `otherwise`. */
static const char *setting(const struct cli *c, const char *option, const char *const *names,
                           const char *otherwise)
{
    const char *value = args_get(c->args, option);

    for (; !value && *names; names++) {
        value = getenv(*names);
        if (value && !*value)
            value = NULL;
    }
    return value ? value : otherwise;
}

/* The change was made, so the exit code stays 0. */
static void warn_unconfirmed(const char *header)
{
    OWNED_BUF lines = { 0 };

    unconfirmed_explain_header(header, &lines);
    fprintf(stderr,
            "klamm: warning: the change is saved, but these processes may still enforce the previous access "
            "rules:\n%sRun `klamm doctor` for their current state and for what to do.\n",
            buf_text(&lines));
}

static void warn_stale(void)
{
    if (!has_stale_answer)
        fputs("klamm: warning: this klammd has no leader, so its answers may be out of date\n", stderr);
    has_stale_answer = true;
}

const char *cli_get_endpoint(const struct cli *c)
{
    static const char *const endpoints[] = { "KLAMM_ENDPOINT", "AWS_ENDPOINT_URL_KAFKA",
                                             "AWS_ENDPOINT_URL", NULL };

    return setting(c, "endpoint", endpoints, NULL);
}

err_t cli_find_klammd(struct cli *c, struct why *reterr)
{
    static const char *const regions[] = { "AWS_REGION", "AWS_DEFAULT_REGION", NULL };
    static const char *const ca_files[] = { "AWS_CA_BUNDLE", NULL };
    OWNED(credentials) credentials = NULL;
    struct rest_client_config config = {
        .endpoint = cli_get_endpoint(c),
        .region = setting(c, "region", regions, "us-east-1"),
        .ca_file = setting(c, "ca-file", ca_files, NULL),
        .timeout_ms = c->timeout_ms,
    };
    err_t e;

    if (!config.endpoint)
        return why(reterr, ERR_INVALID, "no endpoint is configured: pass --endpoint URL or set "
                                        "KLAMM_ENDPOINT (after `klammd init`, run `. /etc/klamm/admin.env`; "
                                        "after `make run`, run `. var/dev/env`)");
    e = credentials_find(args_get(c->args, "credentials"), args_get(c->args, "profile"), &credentials,
                         reterr);
    if (e)
        return e;
    config.credentials = credentials;
    e = rest_client_new(&config, &c->client, reterr);
    if (e)
        return e;
    rest_client_dry(c->client, c->dry);
    rest_client_on_unconfirmed(c->client, warn_unconfirmed);
    rest_client_on_stale(c->client, warn_stale);
    return ERR_OK;
}

int cli_connect(struct cli *c)
{
    struct why reason;

    return cli_find_klammd(c, &reason) ? cli_fail(CLI_USAGE, "%s", reason.text) : CLI_OK;
}

static void expand_target(const struct cli *c, const char *target, struct buf *ret)
{
    for (const char *at; (at = strchr(target, '{')); target = strchr(at, '}') + 1) {
        const char *value = text_has_prefix(at, CLUSTER) ? c->cluster_arn : c->args->positional[at[1] - '1'];

        INVARIANT(value);
        buf_put(ret, target, (size_t)(at - target));
        uri_encode(str_of(value), false, ret);
    }
    buf_put_text(ret, target);
}

err_t cli_send(struct cli *c, const char *method, const char *target, const json_t *body, json_t **ret,
               struct rest_refusal *reterr)
{
    OWNED_BUF expanded = { 0 };

    expand_target(c, target, &expanded);
    return rest_client_call(c->client, method, buf_text(&expanded), body, ret, reterr);
}

json_t *cli_try_get(struct cli *c, const char *path, const char *arn)
{
    OWNED_MEM char *target = rest_path(path, arn);
    struct rest_refusal refusal;
    json_t *answer = NULL;

    return cli_send(c, "GET", target, NULL, &answer, &refusal) ? NULL : answer;
}

int cli_call(struct cli *c, const char *method, const char *target, const json_t *body,
             json_t **ret)
{
    struct rest_refusal refusal;
    bool dry = c->dry && strcmp(method, "GET") != 0;
    json_t *plan = NULL;
    int code = strstr(target, CLUSTER) ? cli_resolve_cluster(c) : CLI_OK;
    err_t e;

    if (code)
        return code;
    e = cli_send(c, method, target, body, dry ? &plan : ret, &refusal);
    if (!e && dry)
        return cli_planned(c, plan);
    if (!e && ret && json_is_string(json_object_get(*ret, "warning")))
        fprintf(stderr, "klamm: warning: %s\n", cli_text(*ret, "warning"));
    if (!e)
        return CLI_OK;
    if (refusal.status && strcmp(refusal.type, RESTORE_CHECK_IN_PROGRESS) == 0)
        return CLI_CHECKING;
    if (!refusal.status)
        return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
    return cli_fail(cli_exit_of(e), "%s (%s, HTTP %ld)",
                    *refusal.message ? refusal.message : refusal.why.text,
                    *refusal.type ? refusal.type : "no error type", refusal.status);
}

int cli_call_pages(struct cli *c, const char *target, const char *member, json_t **ret)
{
    json_t *all = json_array(), *page = NULL;
    OWNED_MEM char *next = mem_strdup(target);
    int code = CLI_OK;

    while (next && (code = cli_call(c, "GET", next, NULL, &page)) == CLI_OK) {
        const char *token = json_string_value(json_object_get(page, "nextToken"));

        json_array_extend(all, json_object_get(page, member));
        mem_free(next);
        next = token ? rest_query(target, "nextToken", token) : NULL;
        json_decref(page);
    }
    if (code)
        json_decref(all);
    else
        *ret = all;
    return code;
}

int cli_show(struct cli *c, const char *method, const char *target, const json_t *body,
             void (*print)(const json_t *answer))
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, method, target, body, &answer);

    if (!code)
        (c->json ? cli_print_json : print)(answer);
    return code;
}

int cli_show_member(struct cli *c, const char *method, const char *target, const json_t *body,
                    const char *member)
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, method, target, body, &answer);

    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        puts(cli_text(answer, member));
    return code;
}

int cli_show_line(struct cli *c, const char *method, const char *target, const json_t *body,
                  const char *format, ...)
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, method, target, body, &answer);
    va_list ap;

    va_start(ap, format);
    if (!code && c->json)
        cli_print_json(answer);
    else if (!code)
        vprintf(format, ap);
    va_end(ap);
    return code;
}

int cli_show_pages(struct cli *c, const char *target, const char *member, void (*print)(const json_t *all))
{
    json_auto_t *all = NULL;
    int code = cli_call_pages(c, target, member, &all);

    if (!code)
        (c->json ? cli_print_json : print)(all);
    return code;
}

int cli_list_with(struct cli *c, const char *target, const char *member, const struct table_column *columns,
                  void (*complete)(json_t *row))
{
    json_auto_t *rows = NULL;
    int code = cli_call_pages(c, target, member, &rows);

    for (size_t i = 0; complete && !c->json && i < json_array_size(rows); i++)
        complete(json_array_get(rows, i));
    if (!code && c->json)
        cli_print_json(rows);
    else if (!code)
        print_table(columns, rows);
    return code;
}

int cli_list(struct cli *c, const char *target, const char *member, const struct table_column *columns)
{
    return cli_list_with(c, target, member, columns, NULL);
}

int cli_find_cluster(struct cli *c, const char *name_or_arn, char **ret)
{
    OWNED_MEM char *target = rest_query("/api/v2/clusters", "clusterNameFilter", name_or_arn);
    json_t *list = NULL, *info;
    size_t i;
    int code;

    if (strncmp(name_or_arn, "arn:", 4) == 0) {
        *ret = mem_strdup(name_or_arn);
        return CLI_OK;
    }
    code = cli_call_pages(c, target, "clusterInfoList", &list);
    if (code)
        return code;
    *ret = NULL;
    /* The filter is a prefix. */
    json_array_foreach (list, i, info)
        if (!*ret && strcmp(cli_text(info, "clusterName"), name_or_arn) == 0)
            *ret = mem_strdup(cli_text(info, "clusterArn"));
    json_decref(list);
    if (!*ret && has_stale_answer)
        return cli_fail(CLI_UNREACHABLE, "this klammd cannot confirm whether the cluster exists");
    return *ret ? CLI_OK : CLI_NOT_FOUND;
}

int cli_cluster_arn(struct cli *c, const char *name_or_arn, char **ret)
{
    int code = cli_find_cluster(c, name_or_arn, ret);

    if (code == CLI_NOT_FOUND)
        cli_fail(code, "no cluster is named '%s'; run `klamm cluster list` to see all clusters", name_or_arn);
    return code;
}

int cli_describe(struct cli *c, const char *arn, json_t **ret)
{
    OWNED_MEM char *target = rest_path("/api/v2/clusters/%s", arn);
    json_auto_t *answer = NULL;
    int code = cli_call(c, "GET", target, NULL, &answer);

    if (code)
        return code;
    *ret = json_incref(json_object_get(answer, "clusterInfo"));
    return *ret ? CLI_OK : cli_fail(CLI_REFUSED, "unexpected response from klammd: clusterInfo is missing");
}

int cli_add_switch(struct cli *c, const char *option, json_t *to, const char *name)
{
    const char *value = args_get(c->args, option);
    bool on = value && strcmp(value, "on") == 0;

    if (!value)
        return CLI_OK;
    if (!on && strcmp(value, "off") != 0)
        return cli_fail(CLI_USAGE, "--%s: '%s' must be on or off", option, value);
    json_object_set_new(to, name, json_pack("{s:b}", "enabled", on));
    return CLI_OK;
}

int cli_resolve_cluster(struct cli *c)
{
    if (c->cluster_arn || !c->args->positional_n)
        return CLI_OK;
    return cli_cluster_arn(c, c->args->positional[0], &c->cluster_arn);
}

int cli_describe_named(struct cli *c, json_t **ret)
{
    int code = cli_resolve_cluster(c);

    return code ? code : cli_describe(c, c->cluster_arn, ret);
}

int cli_read_number(const struct args *args, const char *name, int64_t least, int64_t most, int64_t *ret)
{
    struct why reason;

    if (args_number(args, name, least, most, ret, &reason))
        return cli_fail(CLI_USAGE, "%s", reason.text);
    return CLI_OK;
}
