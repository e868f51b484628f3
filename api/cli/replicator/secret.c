#include "api/cli/replicator/secret.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/cli/password.h"
#include "api/cli/replicator/commands.h"
#include "api/replicator/oauth_settings.h"
#include "common/fs.h"
#include "common/tls/tls_store.h"

enum { SECRET_BYTES_MAX = 65536 };

static err_t call_secrets(struct cli *c, const char *operation, const json_t *body, json_t **ret,
                          struct rest_refusal *reterr)
{
    OWNED_MEM char *target = mem_printf("secretsmanager.%s", operation);

    return rest_client_json(c->client, "secretsmanager", target, body, ret, reterr);
}

static bool is_missing(const struct rest_refusal *refusal)
{
    return strcmp(refusal->type, "ResourceNotFoundException") == 0;
}

int secret_find_arn(struct cli *c, const char *name_or_arn, char **ret)
{
    json_auto_t *body = json_pack("{s:s}", "SecretId", name_or_arn);
    json_auto_t *answer = NULL;
    struct rest_refusal refusal;
    err_t e;

    if (strncmp(name_or_arn, "arn:", 4) == 0) {
        *ret = mem_strdup(name_or_arn);
        return CLI_OK;
    }
    e = call_secrets(c, "DescribeSecret", body, &answer, &refusal);
    /* The name is not quoted, in case a password was given by mistake. */
    if (e && is_missing(&refusal))
        return cli_fail(CLI_NOT_FOUND, "the secret does not exist; create it with `klamm replicator secret`");
    if (e)
        return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
    *ret = mem_strdup(cli_text(answer, "ARN"));
    return CLI_OK;
}

static int read_file(const char *path, struct buf *ret)
{
    err_t e = fs_read_all(fs_posix(), path, SECRET_BYTES_MAX, ret);

    return e ? cli_fail(CLI_USAGE, "%s: %s", path, fs_error_text(e)) : CLI_OK;
}

static int read_user(struct cli *c, const char *name, json_t **ret)
{
    OWNED_BUF line = { 0 };
    const char *password = NULL;
    int code = cli_read_password(c, &line, &password);

    if (!code)
        *ret = json_pack("{s:s, s:s}", "username", name, "password", password);
    return code;
}

static int add_pairs(struct cli *c, const char *option, const char *prefix, json_t *client)
{
    const char *pair;

    for (unsigned i = 0; (pair = args_nth(c->args, option, i)); i++) {
        size_t n = strcspn(pair, "=");
        OWNED_MEM char *name = mem_printf("%s%.*s", prefix, (int)n, pair);

        if (!pair[n] || json_object_get(client, name) ||
            json_object_set_new(client, name, json_string(pair + n + 1)))
            return cli_fail(CLI_USAGE, "--%s must be NAME=VALUE, once for each name", option);
    }
    return CLI_OK;
}

static int read_oauth_client(struct cli *c, const char *id, json_t **ret)
{
    OWNED_BUF line = { 0 };
    const char *secret = NULL;
    struct why reason;
    int code = cli_read_password(c, &line, &secret);

    *ret = code ? NULL : json_pack("{s:s, s:s}", "client_id", id, "client_secret", secret);
    if (!*ret)
        return code;
    if (add_pairs(c, "extension", OAUTH_EXTENSION_PREFIX, *ret) ||
        add_pairs(c, "parameter", OAUTH_PARAMETER_PREFIX, *ret))
        return CLI_USAGE;
    return oauth_check_client(*ret, &reason) ? cli_fail(CLI_USAGE, "%s", reason.text) : CLI_OK;
}

static int read_identity(struct cli *c, const char *path, json_t **ret)
{
    const char *key_path = args_get(c->args, "private-key"), *password = NULL;
    OWNED_BUF chain = { 0 };
    OWNED_BUF key = { 0 };
    OWNED_BUF line = { 0 };
    OWNED(tls_store) store = NULL;
    struct str key_text;
    struct why reason;
    int code = cli_read_certificates(path, &chain);

    if (!code)
        code = read_file(key_path, &key);
    if (!code && args_get(c->args, "password-file"))
        code = cli_read_password(c, &line, &password);
    if (code)
        return code;
    key_text = str_of(buf_text(&key));
    if (tls_store_from_pem(str_of(buf_text(&chain)), &key_text, password, &store, &reason))
        return cli_fail(CLI_USAGE, "%s: %s", key_path, reason.text);
    *ret = json_pack("{s:s, s:s, s:s*}", "certificate", buf_text(&chain), "privateKey", buf_text(&key),
                     "privateKeyPassword", password);
    return CLI_OK;
}

static int read_access_key(struct cli *c, const char *path, json_t **ret)
{
    const char *profile = args_get(c->args, "key-profile");
    OWNED(credentials) key = NULL;
    struct why reason;

    if (credentials_find(path, profile ? profile : "default", &key, &reason))
        return cli_fail(CLI_USAGE, "--access-key: %s", reason.text);
    *ret = json_pack("{s:s, s:s, s:s*}", "accessKeyId", key->access_key, "secretAccessKey", key->secret,
                     "sessionToken", key->session_token);
    return CLI_OK;
}

static int read_ca(const char *path, json_t **ret)
{
    OWNED_BUF chain = { 0 };
    int code = cli_read_certificates(path, &chain);

    if (!code)
        *ret = json_pack("{s:s}", "certificate", buf_text(&chain));
    return code;
}

static int read_value(struct cli *c, json_t **ret)
{
    const char *user = args_get(c->args, "username"), *certificate = args_get(c->args, "certificate");
    const char *key = args_get(c->args, "access-key"), *ca = args_get(c->args, "ca");
    const char *client = args_get(c->args, "client-id");

    if (!!user + !!client + !!certificate + !!key + !!ca != 1)
        return cli_fail(CLI_USAGE, "specify exactly one of --username, --client-id, --certificate, "
                                   "--access-key and --ca");
    if (!client && (args_get(c->args, "extension") || args_get(c->args, "parameter")))
        return cli_fail(CLI_USAGE, "--extension and --parameter require --client-id");
    if (!certificate != !args_get(c->args, "private-key"))
        return cli_fail(CLI_USAGE, "--certificate and --private-key must be given together");
    if ((key || ca) && args_get(c->args, "password-file"))
        return cli_fail(CLI_USAGE, "--password-file requires --username, --client-id or --certificate");
    if (!key && args_get(c->args, "key-profile"))
        return cli_fail(CLI_USAGE, "--key-profile requires --access-key");
    /* An empty path would select the caller's own credentials. */
    if ((user && !*user) || (key && !*key))
        return cli_fail(CLI_USAGE, "--%s must not be empty", user ? "username" : "access-key");
    if (user)
        return read_user(c, user, ret);
    if (client)
        return read_oauth_client(c, client, ret);
    if (certificate)
        return read_identity(c, certificate, ret);
    return key ? read_access_key(c, key, ret) : read_ca(ca, ret);
}

static json_t *build_request(const char *member, const char *name, const json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT);
    json_t *request = json_pack("{s:s, s:s}", member, name, "SecretString", text);

    free(text);
    return request;
}

int cli_replicator_secret(struct cli *c)
{
    const char *name = c->args->positional[0];
    bool replaces = args_get(c->args, "replace");
    json_auto_t *value = NULL;
    json_auto_t *request = NULL;
    json_auto_t *answer = NULL;
    struct rest_refusal refusal;
    int code = read_value(c, &value);
    err_t e;

    if (code)
        return code;
    request = value ? build_request(replaces ? "SecretId" : "Name", name, value) : NULL;
    if (!request)
        return cli_fail(CLI_USAGE, "the name or the value of the secret is not valid UTF-8");
    e = call_secrets(c, replaces ? "PutSecretValue" : "CreateSecret", request, &answer, &refusal);
    if (e && strcmp(refusal.type, "ResourceExistsException") == 0)
        return cli_fail(CLI_REFUSED, "the secret '%s' exists; add --replace to change its value", name);
    if (e)
        return cli_fail(is_missing(&refusal) ? CLI_NOT_FOUND : cli_exit_of(e), "%s", refusal.why.text);
    if (c->dry)
        return cli_planned(c, json_incref(answer));
    if (c->json)
        cli_print_json(answer);
    else
        printf("%s\n", cli_text(answer, "ARN"));
    return CLI_OK;
}

static const struct cli_option secret_options[] = {
    { "username", "NAME", "store a SASL/SCRAM or SASL/PLAIN user" },
    { "client-id", "ID", "store an OAuth client, whose client secret is read as the password" },
    { "password-file", "FILE",
      "read the password of the user or client (default: standard input) or of an encrypted private key from "
      "the first line of FILE" },
    { "extension", "NAME=VALUE", "SASL extension of the OAuth client, such as logicalCluster; repeatable" },
    { "parameter", "NAME=VALUE", "additional parameter of the token request, such as audience; repeatable" },
    { "certificate", "FILE", "store a client certificate and its chain, for mutual TLS" },
    { "private-key", "FILE", "the client certificate's private key, in PEM format" },
    { "access-key", "FILE", "store the access key in this AWS credentials file, for IAM" },
    { "key-profile", "NAME", "profile in the file of --access-key (default: \"default\")" },
    { "ca", "FILE", "store the CA certificates that verify a cluster's brokers" },
    { "replace", NULL, "replace the value of an existing secret" },
    { NULL, NULL, NULL },
};

const struct cli_command cli_replicator_secret_commands[] = {
    { "replicator secret", "NAME", "store a credential or a CA for a replicator",
      "Creates a Secrets Manager secret in the format that replicators need, and prints its ARN. Specify one "
      "of --username, --client-id, --certificate, --access-key and --ca. For example:\n"
      "  klamm replicator secret old-user --username mirror <password.txt",
      1, 1, secret_options, CLI_CALLS, cli_replicator_secret },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};
