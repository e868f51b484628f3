/* klamm cluster secure; klamm scram list, add, remove: who may connect, and how */
#include <stdio.h>

#include "api/cli/follow.h"

static const struct cli_option secure_options[] = {
    { "client-broker", "MODE", "encryption between clients and brokers: TLS, TLS_PLAINTEXT or PLAINTEXT" },
    { "unauthenticated", "SWITCH", "on or off: allow unauthenticated clients" },
    { "scram", "SWITCH",
      "on or off: SASL/SCRAM authentication (add users with `klamm user add` or `klamm scram add`)" },
    { "iam", "SWITCH", "on or off: IAM authentication" },
    { "authority", "ARN",
      "enable mutual TLS and trust this certificate authority (see `klamm ca list`); can be repeated" },
    FOLLOW_OPTIONS,
    { NULL, NULL, NULL },
};

/* What is given, as UpdateSecurity wants it, into `body`. */
static int read_options(struct cli *c, json_t *body)
{
    json_auto_t *authentication = json_object(), *sasl = json_object(), *authorities = json_array();
    const char *mode = args_get(c->args, "client-broker"), *arn;
    int code = cli_add_switch(c, "unauthenticated", authentication, "unauthenticated");

    if (!code)
        code = cli_add_switch(c, "scram", sasl, "scram");
    if (!code)
        code = cli_add_switch(c, "iam", sasl, "iam");
    for (unsigned i = 0; (arn = args_nth(c->args, "authority", i)); i++)
        json_array_append_new(authorities, json_string(arn));
    if (json_array_size(authorities))
        json_object_set_new(
            authentication, "tls",
            json_pack("{s:b, s:O}", "enabled", 1, "certificateAuthorityArnList", authorities));
    if (json_object_size(sasl))
        json_object_set(authentication, "sasl", sasl);
    if (json_object_size(authentication))
        json_object_set(body, "clientAuthentication", authentication);
    if (mode)
        json_object_set_new(body, "encryptionInfo",
                            json_pack("{s:{s:s}}", "encryptionInTransit", "clientBroker", mode));
    return code || json_object_size(body) ? code : cli_fail(CLI_USAGE,
                                                            "specify at least one of --client-broker, "
                                                            "--unauthenticated, --scram, --iam and "
                                                            "--authority");
}

static int secure(struct cli *c)
{
    json_auto_t *body = json_object();
    int code = read_options(c, body);

    return code ? code : follow_update(c, "PATCH", "/v1/clusters/{cluster}/security", json_incref(body));
}

static void print_secrets(const json_t *all)
{
    for (size_t i = 0; i < json_array_size(all); i++)
        puts(json_string_value(json_array_get(all, i)));
}

static int scram_list(struct cli *c)
{
    return cli_show_pages(c, "/v1/clusters/{cluster}/scram-secrets", "secretArnList", print_secrets);
}

/* Each secret that was not taken is named with its reason. */
static int tell_failures(const json_t *answer)
{
    const json_t *failed = json_object_get(answer, "unprocessedScramSecrets"), *one;
    size_t i;

    json_array_foreach(failed, i, one)(void)
        cli_fail(CLI_REFUSED, "%s: %s", cli_text(one, "secretArn"), cli_text(one, "errorMessage"));
    return json_array_size(failed) ? CLI_REFUSED : CLI_OK;
}

static int change_secrets(struct cli *c, const char *method)
{
    json_auto_t *secrets = json_array(), *body = json_pack("{s:O}", "secretArnList", secrets), *answer = NULL;
    int code;

    for (unsigned i = 1; i < c->args->positional_n; i++)
        json_array_append_new(secrets, json_string(c->args->positional[i]));
    code = cli_call(c, method, "/v1/clusters/{cluster}/scram-secrets", body, &answer);
    if (!code && c->json)
        cli_print_json(answer);
    return code ? code : tell_failures(answer);
}

static int scram_add(struct cli *c)
{
    return change_secrets(c, "POST");
}

static int scram_remove(struct cli *c)
{
    return change_secrets(c, "PATCH");
}

const struct cli_command cli_access_commands[] = {
    { "cluster secure", "CLUSTER", "change client authentication and encryption",
      "Calls UpdateSecurity. Settings that you omit are unchanged. Enabling a new listener causes one "
      "rolling restart.",
      1, 1, secure_options, false, secure },
    { "scram list", "CLUSTER", "list the SCRAM secrets associated with a cluster", NULL, 1, 1, NULL,
      false, scram_list },
    { "scram add", "CLUSTER SECRET_ARN...", "associate Secrets Manager secrets with a cluster",
      "The user in each secret can then authenticate with SASL/SCRAM. The secret's name must start with "
      "AmazonMSK_, and its value must be JSON with a username and a password.",
      2, ARGS_MAX, NULL, false, scram_add },
    { "scram remove", "CLUSTER SECRET_ARN...", "disassociate secrets and revoke their users' access", NULL, 2,
      ARGS_MAX, NULL, false, scram_remove },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
