#include "controlplane/fleet/replicators/credentials.h"

#include "api/replicator/oauth_settings.h"
#include "common/json.h"
#include "common/tls/store_cipher.h"
#include "common/tls/tls_store.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

struct secret_member {
    const char *name;      /* in the secret; NULL ends a list */
    const char *spec_name; /* in the spec */
    bool is_optional;
};

static const char *skip_byte_order_mark(const char *text)
{
    size_t n = strlen(BYTE_ORDER_MARK);

    return strncmp(text, BYTE_ORDER_MARK, n) == 0 ? text + n : text;
}

/* The parser's error is not passed on, because it quotes the text. */
static err_t copy_members(const char *arn, const char *text, const struct secret_member *members, json_t *to,
                          struct why *reterr)
{
    json_t *secret = json_loads(skip_byte_order_mark(text), 0, NULL);
    err_t e = ERR_OK;

    if (!json_is_object(secret))
        e = why(reterr, ERR_INVALID, "The secret %.200s must be a JSON object with the member \"%s\".", arn,
                members->name);
    for (const struct secret_member *m = members; !e && m->name; m++) {
        json_t *value = json_object_get(secret, m->name);

        if (json_string_length(value))
            json_object_set(to, m->spec_name, value);
        else if (!m->is_optional || (value && !json_is_string(value) && !json_is_null(value)))
            e = why(reterr, ERR_INVALID, "The member \"%s\" of the secret %.200s must be a non-empty string.",
                    m->name, arn);
    }
    json_decref(secret);
    return e;
}

static err_t read_members(const struct role_use *u, const char *arn, const struct secret_member *members,
                          json_t *to, struct why *reterr)
{
    SECRET_BUF text = { 0 };
    err_t e = u->functions->read_secret(u, arn, &text, reterr);

    return e ? e : copy_members(arn, buf_text(&text), members, to, reterr);
}

/* `origin` is "rootCaCertificate" or the ARN of a secret. */
static err_t add_trusted(const char *origin, const char *pem, json_t *to, struct why *reterr)
{
    OWNED(tls_store) certificates = NULL;
    struct why reason;

    if (tls_store_from_pem(str_of(pem), NULL, NULL, &certificates, &reason))
        return why(reterr, ERR_INVALID, "The CA certificate in %.200s is unusable: %s.", origin, reason.text);
    json_object_set_new(to, "caPem", json_sprintf("%s%s", json_get_text_or_empty(to, "caPem"), pem));
    return ERR_OK;
}

err_t credentials_add_root_ca(const struct role_use *u, const char *root, json_t *to, struct why *reterr)
{
    SECRET_BUF text = { 0 };
    json_t *secret;
    err_t e;

    if (strncmp(root, "arn:", strlen("arn:")) != 0)
        return add_trusted("rootCaCertificate", skip_byte_order_mark(root), to, reterr);
    e = u->functions->read_secret(u, root, &text, reterr);
    if (e)
        return e;
    secret = json_loads(skip_byte_order_mark(buf_text(&text)), 0, NULL);
    e = add_trusted(
        root, skip_byte_order_mark(secret ? json_get_text_or_empty(secret, "certificate") : buf_text(&text)),
        to, reterr);
    json_decref(secret);
    return e;
}

err_t credentials_add_certificate(const struct role_use *u, const char *arn, json_t *side, struct why *reterr)
{
    static const struct secret_member members[] = { { "certificate", "certificatePem", false },
                                                    { "privateKey", "privateKeyPem", false },
                                                    { "privateKeyPassword", "privateKeyPassword", true },
                                                    { 0 } };
    json_t *tls = json_object_get(side, "tls");
    OWNED(tls_store) identity = NULL;
    err_t e = read_members(u, arn, members, tls, reterr);
    const struct str key = str_of(json_get_text_or_empty(tls, "privateKeyPem"));
    struct why reason;

    if (e || !tls_store_from_pem(str_of(json_get_text_or_empty(tls, "certificatePem")), &key,
                                 json_string_value(json_object_get(tls, "privateKeyPassword")), &identity,
                                 &reason))
        return e;
    return why(reterr, ERR_INVALID, "The secret %.200s is unusable: %s.", arn,
               strstr(reason.text, "ssl.key.password") /* the broker's name for the password */
                   ? "the private key is encrypted, and privateKeyPassword is missing or wrong"
                   : reason.text);
}

err_t credentials_add_password(const struct role_use *u, const char *arn, json_t *side, struct why *reterr)
{
    static const struct secret_member members[] = { { "username", "username", false },
                                                    { "password", "password", false },
                                                    { "certificate", "certificate", true },
                                                    { 0 } };
    json_t *sasl = json_object_get(side, "sasl"), *tls = json_object_get(side, "tls");
    err_t e = read_members(u, arn, members, sasl, reterr);

    if (!e && json_object_get(sasl, "certificate") && tls && !json_object_get(tls, "caPem"))
        e = add_trusted(arn, skip_byte_order_mark(json_get_text_or_empty(sasl, "certificate")), tls, reterr);
    json_object_del(sasl, "certificate");
    return e;
}

err_t credentials_add_oauth_client(const struct role_use *u, const char *arn, json_t *side,
                                   struct why *reterr)
{
    SECRET_BUF text = { 0 };
    json_auto_t *client = NULL;
    struct why reason;
    err_t e = u->functions->read_secret(u, arn, &text, reterr);

    if (e)
        return e;
    client = json_loads(skip_byte_order_mark(buf_text(&text)), 0, NULL);
    if (oauth_check_client(client, &reason))
        return why(reterr, ERR_INVALID, "The secret %.200s is unusable: %s.", arn, reason.text);
    json_object_set(json_object_get(side, "sasl"), "client", client);
    return ERR_OK;
}

err_t credentials_add_access_key(const struct role_use *u, const char *arn, json_t *side, struct why *reterr)
{
    static const struct secret_member members[] = { { "accessKeyId", "accessKeyId", false },
                                                    { "secretAccessKey", "secretAccessKey", false },
                                                    { "sessionToken", "sessionToken", true },
                                                    { 0 } };

    return read_members(u, arn, members, json_object_get(side, "sasl"), reterr);
}
