/* Ready files for clients of the cluster: whom to trust, and properties for each way that it has. */
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <stdio.h>

#include "api/cli/dev/dev.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/tls/tls_store.h"

enum { PEM_BYTES_MAX = 64 * 1024, PASSWORD_N = 24 };

/* Java reads no PKCS12 file without a password; what is in it is public. */
#define TRUST_PASSWORD "changeit"
/* Without this attribute Java does not take a certificate for one that is trusted. */
#define JAVA_TRUSTS "2.16.840.1.113894.746875.1.1"

static int write_client_file(const struct dev *d, const char *name, struct slice text)
{
    OWNED_MEM char *below = mem_printf("clients/%s", name);

    return dev_write_file(d, below, text);
}

/* Java keeps only one entry for each name. */
static bool add_trusted(STACK_OF(PKCS12_SAFEBAG) **bags, X509 *authority, unsigned index)
{
    PKCS12_SAFEBAG *bag = PKCS12_add_cert(bags, authority);
    ASN1_OBJECT *any = OBJ_txt2obj("2.5.29.37.0", 1);
    OWNED_MEM char *name = index ? mem_printf("klamm-%u", index + 1) : mem_strdup("klamm");
    bool good = bag && PKCS12_add_friendlyname_utf8(bag, name, -1) &&
                PKCS12_add1_attr_by_txt(bag, JAVA_TRUSTS, V_ASN1_OBJECT, (const unsigned char *)any, -1);

    ASN1_OBJECT_free(any);
    return good;
}

static PKCS12 *truststore_of(const struct tls_store *authorities)
{
    STACK_OF(PKCS12_SAFEBAG) *bags = NULL;
    STACK_OF(PKCS7) *safes = NULL;
    PKCS12 *ret = NULL;
    bool good = true;

    for (unsigned i = 0; good && i < authorities->n; i++)
        good = add_trusted(&bags, authorities->certificates[i], i);
    if (good && PKCS12_add_safe(&safes, bags, -1, 0, NULL))
        ret = PKCS12_add_safes(safes, 0);
    if (ret)
        PKCS12_set_mac(ret, TRUST_PASSWORD, -1, NULL, 0, 0, EVP_sha256());
    sk_PKCS7_pop_free(safes, PKCS7_free);
    sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    return ret;
}

static int write_truststore(const struct dev *d, const struct buf *pem)
{
    OWNED(tls_store) authorities = NULL;
    struct why reason;
    err_t e = tls_store_from_pem(str_make((const char *)pem->p, pem->n), NULL, NULL, &authorities, &reason);
    PKCS12 *store = e ? NULL : truststore_of(authorities);
    uint8_t *der = NULL;
    int n = store ? i2d_PKCS12(store, &der) : 0, code;

    code = n > 0 ? write_client_file(d, "truststore.p12", slice_make(der, (size_t)n))
                 : cli_fail(CLI_USAGE, "cannot create a truststore from %s/klammd/pki/ca.crt", d->dir);
    OPENSSL_free(der);
    PKCS12_free(store);
    return code;
}

static int write_trust(const struct dev *d)
{
    OWNED_MEM char *dir = dev_path(d, "clients");
    OWNED_MEM char *path = dev_path(d, "klammd/pki/ca.crt");
    OWNED_BUF pem = { 0 };
    err_t e = fs_mkdirs(fs_posix(), dir, 0700);
    int code;

    if (!e)
        e = fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &pem);
    if (e)
        return cli_fail(CLI_USAGE, "%s: %s", path, err_text(e));
    code = write_client_file(d, "ca.pem", buf_slice(&pem));
    return code ? code : write_truststore(d, &pem);
}

/* For Kafka's tools, by --command-config; `more` are lines of the way's own. */
static int write_properties(const struct dev *d, const char *name, const char *protocol,
                            const char *more)
{
    OWNED_BUF text = { 0 };

    buf_printf(&text,
               "# Written by `klamm dev` on every start.\n"
               "security.protocol=%s\n"
               "ssl.truststore.type=PEM\n"
               "ssl.truststore.location=%s/clients/ca.pem\n%s",
               protocol, d->dir, more);
    return write_client_file(d, name, buf_slice(&text));
}

/* --- a user of SCRAM --- */

static int call_json(const struct dev *d, const char *service, const char *operation, json_t *body,
                     json_t **ret)
{
    struct rest_refusal refusal;
    err_t e = rest_client_json(d->cli->client, service, operation, body, ret, &refusal);

    json_decref(body);
    return e ? cli_fail(CLI_REFUSED, "%s", refusal.why.text) : CLI_OK;
}

static int new_secret(const struct dev *d, const char *password, char **ret_arn)
{
    OWNED_MEM char *value = mem_printf("{\"username\":\"dev\",\"password\":\"%s\"}", password);
    json_auto_t *key = NULL, *secret = NULL;
    int code = call_json(d, "kms", "TrentService.CreateKey", json_object(), &key);

    if (!code)
        code = call_json(d, "secretsmanager", "secretsmanager.CreateSecret",
                         json_pack("{s:s, s:s, s:s}", "Name", "AmazonMSK_dev", "SecretString", value,
                                   "KmsKeyId", json_get_text(json_object_get(key, "KeyMetadata"), "Arn")),
                         &secret);
    if (!code)
        *ret_arn = mem_strdup(json_get_text(secret, "ARN"));
    return code;
}

/* Once: a later run finds the file and the user. */
static int make_user(const struct dev *d)
{
    OWNED_MEM char *file = dev_path(d, "clients/scram.properties");
    OWNED_MEM char *target = rest_path("/v1/clusters/%s/scram-secrets", d->arn);
    OWNED_MEM char *arn = NULL;
    OWNED_MEM char *lines = NULL;
    char password[PASSWORD_N + 1] = "";
    json_auto_t *body = NULL;
    int code;

    if (fs_exists(file))
        return CLI_OK;
    dev_make_random("abcdefghijklmnopqrstuvwxyz234567", PASSWORD_N, password);
    code = new_secret(d, password, &arn);
    if (code)
        return code;
    body = json_pack("{s:[s]}", "secretArnList", arn);
    code = cli_call(d->cli, "POST", target, body, NULL);
    lines = mem_printf("sasl.mechanism=SCRAM-SHA-512\n"
                       "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
                       "required username=\"dev\" password=\"%s\";\n", password);
    return code ? code : write_properties(d, "scram.properties", "SASL_SSL", lines);
}

int dev_clients(struct dev *d)
{
    static const char iam[] =
        "sasl.mechanism=AWS_MSK_IAM\n"
        "sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;\n"
        "sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler\n";
    int code = *d->tls ? write_trust(d) : CLI_OK;

    if (!code && *d->tls)
        code = write_properties(d, "tls.properties", "SSL", "");
    if (!code && *d->iam)
        code = write_properties(d, "iam.properties", "SASL_SSL", iam);
    return code || !*d->scram ? code : make_user(d);
}
