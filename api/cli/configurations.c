/* klamm config create, update, check, list, describe, revisions, delete */
#include "api/cli/configurations.h"

#include <stdio.h>

#include "api/cli/print.h"
#include "api/rest/configuration.h"
#include "api/rest/configuration_removed.h"
#include "common/fs.h"

static const struct cli_option create_options[] = {
    { "file", "PATH", "file in server.properties format (required)" },
    { "description", "TEXT", "description of the configuration or revision" },
    { NULL, NULL, NULL },
};

static const struct cli_option check_options[] = {
    { "file", "PATH", "file in server.properties format (required)" },
    { "help", NULL, "show this help; short form -h" },
    { NULL, NULL, NULL },
};

static const struct cli_option describe_options[] = {
    { "revision", "N", "revision to print (default: the latest)" },
    { NULL, NULL, NULL },
};

int configurations_find(struct cli *c, const char *name_or_arn, char **ret_arn,
                        int64_t *ret_revision)
{
    json_t *all, *k;
    size_t i;
    int code = cli_call_pages(c, "/v1/configurations", "configurations", &all);

    if (code)
        return code;
    *ret_arn = NULL;
    json_array_foreach(all, i, k)
    {
        if (strcmp(cli_text(k, "name"), name_or_arn) != 0 &&
            strcmp(cli_text(k, "arn"), name_or_arn) != 0)
            continue;
        *ret_arn = mem_strdup(cli_text(k, "arn"));
        if (ret_revision)
            *ret_revision = json_integer_value(cli_at(k, "latestRevision.revision"));
        break;
    }
    json_decref(all);
    return *ret_arn ? CLI_OK
                    : cli_fail(CLI_NOT_FOUND,
                               "no configuration is named '%s'; run `klamm config list` to see all "
                               "configurations",
                               name_or_arn);
}

int configurations_add_info(struct cli *c, json_t *request)
{
    const char *name = args_get(c->args, "configuration");
    OWNED_MEM char *arn = NULL;
    int64_t revision = 0;
    int code;

    if (cli_read_number(c->args, "revision", 1, 1000000, &revision))
        return CLI_USAGE;
    if (!name)
        return revision ? cli_fail(CLI_USAGE, "--revision requires --configuration") : CLI_OK;
    code = configurations_find(c, name, &arn, revision ? NULL : &revision);
    if (!code)
        json_object_set_new(request, "configurationInfo",
                            json_pack("{s:s, s:I}", "arn", arn, "revision", (json_int_t)revision));
    return code;
}

/* The request's common part, out of --file and --description; the caller's. */
static int request(struct cli *c, json_t **ret)
{
    const char *path = args_get(c->args, "file"), *description = args_get(c->args, "description");
    OWNED_MEM char *base64 = NULL;
    OWNED_BUF text = { 0 };
    err_t e;

    if (!path)
        return cli_fail(CLI_USAGE, "--file is required: specify a file in server.properties format");
    e = fs_read_all(fs_posix(), path, CONFIGURATION_BYTES_MAX, &text);
    if (e)
        return cli_fail(CLI_USAGE, "--file: %s: %s", path, fs_error_text(e));
    base64 = configuration_base64_of(str_make(text.p ? (const char *)text.p : "", text.n));
    *ret = json_pack("{s:s, s:s*}", "serverProperties", base64, "description", description);
    return *ret ? CLI_OK : cli_fail(CLI_USAGE, "the arguments are not valid UTF-8");
}

static void print_configuration(const json_t *answer)
{
    static const struct table_column fields[] = {
        { "name", "name" },
        { "arn", "arn" },
        { "revision", "latestRevision.revision" },
        { "created", "creationTime" },
        { "description", "description" },
        { "state", "state" },
        { NULL, NULL },
    };

    print_fields(fields, answer);
}

/* Warns about each property that Kafka 4 removed. `o` is a request or answer with serverProperties. */
static void warn_removed(const json_t *o)
{
    struct refusal refusal = { 0 };
    OWNED_MEM char *text = configuration_text(cli_text(o, "serverProperties"), &refusal);
    json_auto_t *sentences = configuration_explain_removed(str_of(text ? text : ""));

    for (size_t i = 0; i < json_array_size(sentences); i++)
        fprintf(stderr, "klamm: warning: removed in Kafka 4: %s\n",
                json_string_value(json_array_get(sentences, i)));
}

static int check_file(struct cli *c)
{
    OWNED_MEM char *text = NULL;
    struct refusal refusal = { 0 };
    json_auto_t *body = NULL, *properties = NULL;
    json_t *value;
    const char *name;
    int code = request(c, &body);

    if (code)
        return code;
    text = configuration_text(cli_text(body, "serverProperties"), &refusal);
    properties = text ? configuration_properties(str_of(text), &refusal) : NULL;
    if (properties)
        warn_removed(body);
    if (!properties)
        return cli_fail(CLI_REFUSED, "%s", refusal.why.text);
    json_object_foreach (properties, name, value)
        printf("%s=%s\n", name, json_string_value(value));
    return CLI_OK;
}

/* Sends a configuration or a revision. */
static int send_properties(struct cli *c, const char *method, const char *target, const json_t *body)
{
    json_auto_t *answer = NULL;
    int code = cli_call(c, method, target, body, &answer);

    if (code)
        return code;
    warn_removed(body);
    (c->json ? cli_print_json : print_configuration)(answer);
    return CLI_OK;
}

static int create(struct cli *c)
{
    json_auto_t *body = NULL;
    int code = request(c, &body);

    json_object_set_new(body, "name", json_string(c->args->positional[0]));
    return code ? code : send_properties(c, "POST", "/v1/configurations", body);
}

/* `path` has %s for the ARN of the configuration that the first argument names. The caller frees `*ret`. */
static int build_path(struct cli *c, const char *path, char **ret, int64_t *ret_revision)
{
    OWNED_MEM char *arn = NULL;
    int code = configurations_find(c, c->args->positional[0], &arn, ret_revision);

    if (!code)
        *ret = rest_path(path, arn);
    return code;
}

static int update(struct cli *c)
{
    OWNED_MEM char *target = NULL;
    json_auto_t *body = NULL;
    int code = build_path(c, "/v1/configurations/%s", &target, NULL);

    if (!code)
        code = request(c, &body);
    return code ? code : send_properties(c, "PUT", target, body);
}

static int list(struct cli *c)
{
    static const struct table_column columns[] = {
        { "NAME", "name" },
        { "REVISION", "latestRevision.revision" },
        { "STATE", "state" },
        { "CREATED", "creationTime" },
        { "DESCRIPTION", "description" },
        { NULL, NULL },
    };

    return cli_list(c, "/v1/configurations", "configurations", columns);
}

static int revisions(struct cli *c)
{
    static const struct table_column columns[] = {
        { "REVISION", "revision" },
        { "CREATED", "creationTime" },
        { "DESCRIPTION", "description" },
        { NULL, NULL },
    };
    OWNED_MEM char *target = NULL;
    int code = build_path(c, "/v1/configurations/%s/revisions", &target, NULL);

    return code ? code : cli_list(c, target, "revisions", columns);
}

static void print_properties(const json_t *answer)
{
    struct refusal refusal = { 0 };
    OWNED_MEM char *text = configuration_text(cli_text(answer, "serverProperties"), &refusal);

    printf("%s", text ? text : "");
}

static int describe(struct cli *c)
{
    OWNED_MEM char *path = NULL, *target = NULL;
    json_auto_t *answer = NULL;
    int64_t revision = 0;
    int code = cli_read_number(c->args, "revision", 1, 1000000, &revision);

    if (!code)
        code = build_path(c, "/v1/configurations/%s/revisions", &path, revision ? NULL : &revision);
    if (code)
        return code;
    target = mem_printf("%s/%lld", path, (long long)revision);
    code = cli_call(c, "GET", target, NULL, &answer);
    if (code)
        return code;
    (c->json ? cli_print_json : print_properties)(answer);
    warn_removed(answer);
    return CLI_OK;
}

static int delete(struct cli *c)
{
    OWNED_MEM char *target = NULL;
    int code = build_path(c, "/v1/configurations/%s", &target, NULL);

    return code ? code : cli_call(c, "DELETE", target, NULL, NULL);
}

const struct cli_command cli_configuration_commands[] = {
    { "config create", "NAME", "create a configuration from a server.properties file", NULL, 1, 1,
      create_options, false, create },
    { "config update", "CONFIGURATION", "add a revision to a configuration",
      "Clusters keep their current revision. Run `klamm cluster configure` to apply the new one.",
      1, 1, create_options, false, update },
    { "config check", "", "check a server.properties file",
      "Prints the properties that brokers would get, and warns about each one that Kafka 4 removed.\n"
      "Needs no connection to klammd.", 0, 0, check_options, CLI_LOCAL, check_file },
    { "config list", "", "list configurations", NULL, 0, 0, NULL, false, list },
    { "config describe", "CONFIGURATION", "print the properties of a configuration revision", NULL, 1, 1,
      describe_options, false, describe },
    { "config revisions", "CONFIGURATION", "list a configuration's revisions", NULL, 1, 1, NULL,
      false, revisions },
    { "config delete", "CONFIGURATION", "delete a configuration that no cluster uses", NULL, 1, 1,
      NULL, false, delete },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
