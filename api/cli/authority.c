/* klamm ca import, list, show */
#include <openssl/pem.h>
#include <stdio.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"
#include "common/fs.h"
#include "common/tls/tls_store.h"

enum { FILE_BYTES_MAX = 512 * 1024, DER_SEQUENCE = 0x30 };

/* --- import --- */

static void put_pem(struct buf *b, X509 *x)
{
    BIO *out = BIO_new(BIO_s_mem());
    char *text;
    long n;

    PEM_write_bio_X509(out, x);
    n = BIO_get_mem_data(out, &text);
    buf_put(b, text, (size_t)n);
    BIO_free(out);
}

/* One certificate in DER, as Windows writes .cer and .crt; false: it is none. */
static bool put_der(struct buf *b, const struct buf *file)
{
    const unsigned char *at = file->p;
    X509 *x = file->n && *at == DER_SEQUENCE ? d2i_X509(NULL, &at, (long)file->n) : NULL;

    if (x)
        put_pem(b, x);
    X509_free(x);
    return x != NULL;
}

/* Certificates alone: a private key that stands in the same file never leaves this machine. */
int cli_read_certificates(const char *path, struct buf *ret)
{
    OWNED_BUF file = { 0 };
    OWNED(tls_store) all = NULL;
    struct why reason;
    err_t e = fs_read_all(fs_posix(), path, FILE_BYTES_MAX, &file);

    if (e)
        return cli_fail(CLI_USAGE, "%s: %s", path, fs_error_text(e));
    if (put_der(ret, &file))
        return CLI_OK;
    if (tls_store_from_pem(str_make((char *)file.p, file.n), NULL, NULL, &all, &reason))
        return cli_fail(CLI_USAGE, "%s: %s", path, reason.text);
    for (unsigned i = 0; i < all->n; i++)
        put_pem(ret, all->certificates[i]);
    return CLI_OK;
}

static int import_file(struct cli *c, const char *path, json_t **ret)
{
    OWNED_BUF pem = { 0 };
    int code = cli_read_certificates(path, &pem);
    json_auto_t *body = json_pack("{s:s}", "certificates", buf_text(&pem));

    return code ? code : cli_call(c, "POST", "/klamm/v1/authorities", body, ret);
}

/* Stops at the first that is refused; those before it are imported, and importing them again
 * changes nothing. */
static int import(struct cli *c)
{
    json_t *all = json_array(), *one;
    int code = CLI_OK;

    for (unsigned i = 0; !code && i < c->args->positional_n; i++) {
        one = NULL;
        code = import_file(c, c->args->positional[i], &one);
        if (!code && !c->json)
            printf("%s\n", cli_text(one, "certificateAuthorityArn"));
        if (!code)
            json_array_append_new(all, one);
    }
    if (c->json && json_array_size(all))
        cli_print_json(all);
    json_decref(all);
    return code;
}

/* --- list and show --- */

static int list(struct cli *c)
{
    static const struct table_column columns[] = {
        { "ARN", "certificateAuthorityArn" },
        { "TYPE", "type" },
        { "STATUS", "status" },
        { "EXPIRES", "notAfter" },
        { "SUBJECT", "subject" },
        { NULL, NULL },
    };

    return cli_list(c, "/klamm/v1/authorities", "authorities", columns);
}

static void print_authority(const json_t *answer)
{
    static const struct table_column fields[] = {
        { "arn", "certificateAuthorityArn" },
        { "type", "type" },
        { "status", "status" },
        { "subject", "subject" },
        { "serial", "serial" },
        { "valid from", "notBefore" },
        { "expires", "notAfter" },
        { NULL, NULL },
    };

    print_fields(fields, answer);
    printf("%s%s", cli_text(answer, "certificate"), cli_text(answer, "certificateChain"));
}

static int show(struct cli *c)
{
    return cli_show(c, "GET", "/klamm/v1/authorities/{1}", NULL, print_authority);
}

const struct cli_command cli_authority_commands[] = {
    { "ca import", "FILE...", "import your own CA certificates for mutual TLS",
      "Each FILE contains the certificate of one certificate authority (CA), in PEM or DER format. A PEM "
      "file can also contain the CA's chain. Private keys in the file are never sent.\n"
      "Prints an ARN for each CA, for use with `klamm cluster secure --authority`. Importing the same "
      "certificate again returns the same ARN.",
      1, ARGS_MAX, NULL, false, import },
    { "ca list", "", "list certificate authorities (imported or ACM Private CA)", NULL, 0, 0, NULL, false,
      list },
    { "ca show", "ARN", "show a certificate authority and its chain", NULL, 1, 1, NULL, false, show },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
