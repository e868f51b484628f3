#include <openssl/crypto.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/pca/pca.h"
#include "controlplane/call/documents.h"
#include "controlplane/store/seal.h"

/* An RSA key that a thread makes. The list is that of klammd's loop alone. Who asks for more keys
 * than this at once waits for the others: an authority stays CREATING until a look at it finds
 * room. */
enum { JOBS_MAX = 2 };

static struct job {
    char arn[256]; /* "": none */
    char algorithm[32]; /* the authority may go meanwhile, with its text */
    pthread_t thread;
    EVP_PKEY *key;
    atomic_bool done;
} jobs[JOBS_MAX];

static atomic_bool stopped;

static void *run(void *ctx)
{
    struct job *j = ctx;

    j->key = x509_make_key(j->algorithm, &stopped);
    atomic_store(&j->done, true);
    return NULL;
}

static struct job *job_of(const char *arn)
{
    for (unsigned i = 0; i < JOBS_MAX; i++)
        if (strcmp(jobs[i].arn, arn) == 0)
            return &jobs[i];
    return NULL;
}

static EVP_PKEY *take(struct job *j)
{
    EVP_PKEY *key;

    pthread_join(j->thread, NULL);
    key = j->key;
    j->key = NULL;
    j->arn[0] = 0;
    return key;
}

/* OpenSSL takes its memory away at exit: no thread may be in it then. */
static void stop_all(void)
{
    atomic_store(&stopped, true);
    for (unsigned i = 0; i < JOBS_MAX; i++)
        if (*jobs[i].arn)
            EVP_PKEY_free(take(&jobs[i]));
}

static void start(struct job *j, const char *arn, const char *algorithm)
{
    static bool stops;

    if (!stops)
        stops = atexit(stop_all) == 0;
    (void)snprintf(j->algorithm, sizeof(j->algorithm), "%s", algorithm);
    atomic_store(&j->done, false);
    if (stops && pthread_create(&j->thread, NULL, run, j) == 0)
        (void)snprintf(j->arn, sizeof(j->arn), "%s", arn);
    /* Else the next look tries again. */
}

/* Those of authorities that were deleted meanwhile. */
static void drop_unwanted(struct call *c)
{
    for (unsigned i = 0; i < JOBS_MAX; i++)
        if (*jobs[i].arn && atomic_load(&jobs[i].done) && !document_find(c, jobs[i].arn))
            EVP_PKEY_free(take(&jobs[i]));
}

/* The caller's; NULL: not yet. */
static EVP_PKEY *made(struct call *c, const char *arn, const char *algorithm)
{
    struct job *j = job_of(arn);

    if (x509_is_quick(algorithm))
        return x509_make_key(algorithm, NULL);
    if (j)
        return atomic_load(&j->done) ? take(j) : NULL;
    drop_unwanted(c);
    j = job_of("");
    if (j)
        start(j, arn, algorithm);
    return NULL;
}

static char *sealed(struct call *c, const char *arn, const EVP_PKEY *key)
{
    uint8_t sealing[SEAL_KEY_BYTES];
    OWNED_BUF der = { 0 };
    char *ret;

    if (!document_load_sealing_key(c, "RequestFailedException", sealing))
        return NULL;
    x509_put_key(&der, key);
    ret = seal(sealing, arn, buf_slice(&der));
    OPENSSL_cleanse(der.p, der.n);
    return ret;
}

static void keep(struct call *c, const char *arn, EVP_PKEY *key)
{
    const json_t *configuration = json_object_get(document_find(c, arn), "configuration");
    OWNED_MEM char *text = sealed(c, arn, key), *csr = NULL;
    X509_NAME *name;
    struct why reason;

    if (!text)
        return;
    name = x509_name(json_object_get(configuration, "Subject"),
                     &reason); /* looked at before it was kept */
    csr = x509_authority_request(key, name, json_get_text_or_empty(configuration, "SigningAlgorithm"));
    X509_NAME_free(name);
    pca_change(c, arn,
               json_pack("{s:s, s:s, s:s, s:I}", "state", "PENDING_CERTIFICATE", "key", text, "csr",
                         csr, "changed", (json_int_t)c->now_ms));
    log_event(LOG_INFO, "authority_created", "arn=%s", arn);
}

void pca_advance(struct call *c, const char *arn)
{
    const json_t *a = document_find(c, arn);
    EVP_PKEY *key;

    if (strcmp(json_get_text_or_empty(a, "state"), "CREATING") != 0 || c->fork || !store_has_room(c->store))
        return;
    key = made(c, arn, json_get_text_or_empty(json_object_get(a, "configuration"), "KeyAlgorithm"));
    if (key)
        keep(c, arn, key);
    EVP_PKEY_free(key);
}

EVP_PKEY *pca_key(struct call *c, const char *arn)
{
    uint8_t sealing[SEAL_KEY_BYTES];
    OWNED_BUF der = { 0 };
    EVP_PKEY *key = NULL;

    if (!document_load_sealing_key(c, "RequestFailedException", sealing))
        return NULL;
    if (!seal_break(sealing, arn, json_get_text_or_empty(document_find(c, arn), "key"), &der))
        key = x509_read_key(buf_slice(&der));
    OPENSSL_cleanse(der.p, der.n);
    if (!key)
        call_refuse(c, 500, "RequestFailedException", "",
                    "The key of the certificate authority %s cannot be decrypted, because it was encrypted "
                    "by a different klammd installation.", arn);
    return key;
}
