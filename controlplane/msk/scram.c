#include "controlplane/msk/scram.h"

#include <openssl/crypto.h>

#include "api/kafka/scram.h"
#include "api/rest/members.h"
#include "api/rest/security.h"
#include "common/base64.h"
#include "common/log.h"
#include "common/rng.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/fleet/security/admission.h"

enum { SECRETS_MAX = 10, SALT_BYTES = 32 };

/* A user without a secret: what stands in front of his name, where else is an ARN. */
#define OWN "user:"

/* The principal of a cluster's own nodes (controlplane/fleet/network/listeners.c). */
#define NODES "__klamm"

static const char *text_of(const json_t *o, const char *name)
{
    return json_string_value(json_object_get(o, name));
}

static void set_bytes(json_t *o, const char *name, const void *p, size_t n)
{
    OWNED_BUF text = { 0 };

    base64_put(&text, slice_make(p, n));
    json_object_set_new(o, name, json_stringn((const char *)text.p, text.n));
}

bool scram_is_name(const char *name)
{
    size_t n = strlen(name);

    for (size_t i = 0; i < n; i++)
        if ((unsigned char)name[i] < ' ')
            return false;
    return n && n <= SCRAM_NAME_MAX && strcmp(name, NODES) != 0;
}

bool scram_is_own(const char *key)
{
    return strncmp(key, OWN, strlen(OWN)) == 0;
}

const char *scram_own_key(struct call *c, const char *name)
{
    return arena_printf(c->arena, OWN "%s", name);
}

json_t *scram_credential(const char *name, const char *password, const char *version)
{
    struct scram_key salted, stored, server;
    uint8_t salt[SALT_BYTES];
    json_t *o;

    rng_system(salt, sizeof(salt));
    if (!scram_salt_password(SCRAM_SHA_512, str_of(password), slice_make(salt, sizeof(salt)),
                             SCRAM_ITERATIONS_MIN, &salted) ||
        !scram_keys(SCRAM_SHA_512, slice_make(salted.p, scram_key_n(SCRAM_SHA_512)), NULL, &stored,
                    &server))
        return NULL;
    OPENSSL_cleanse(&salted, sizeof(salted));
    o = json_pack("{s:s, s:i, s:s}", "name", name, "iterations", SCRAM_ITERATIONS_MIN, "versionId",
                  version);
    set_bytes(o, "salt", salt, sizeof(salt));
    set_bytes(o, "storedKey", stored.p, scram_key_n(SCRAM_SHA_512));
    set_bytes(o, "serverKey", server.p, scram_key_n(SCRAM_SHA_512));
    return o;
}

/* The user of a secret's current value; NULL, and `ret_wrong` says why. */
static json_t *user_of(struct call *c, const char *arn, const char **ret_wrong)
{
    OWNED_BUF value = { 0 };
    const char *version, *name, *password;
    json_t *o, *user = NULL;

    *ret_wrong = "Amazon MSK wasn't able to access the provided secret.";
    if (!secret_read(c, arn, &value, &version))
        return NULL;
    *ret_wrong = "The provided secret has an invalid format. Its value must be JSON with username "
                 "and password.";
    o = json_loadb((const char *)value.p, value.n, 0, NULL);
    name = text_of(o, "username");
    password = text_of(o, "password");
    if (name && *name && strlen(name) <= SCRAM_NAME_MAX && strcmp(name, NODES) != 0 && password &&
        *password)
        user = scram_credential(name, password, version);
    json_decref(o);
    if (value.n)
        OPENSSL_cleanse(value.p, value.n);
    return user;
}

/* --- the association --- */

const json_t *scram_associated(struct call *c, const struct cluster *cluster)
{
    char id[ADMISSION_ID_BYTES];

    admission_scram_id(cluster, id);
    return json_object_get(store_resources(c->store), id);
}

void scram_keep(struct call *c, const struct cluster *cluster, json_t *all)
{
    char id[ADMISSION_ID_BYTES];

    admission_scram_id(cluster, id);
    document_put(c, id, all);
}

/* Whether another secret than `own` has the user. */
static bool is_taken(const json_t *all, const char *own, const char *name)
{
    json_t *user;
    const char *arn;

    json_object_foreach ((json_t *)(uintptr_t)all, arn, user) {
        const char *its = text_of(user, "name");

        if (its && strcmp(its, name) == 0 && strcmp(arn, own) != 0)
            return true;
    }
    return false;
}

/* The user of a secret that may be associated; NULL, and `ret_wrong` says why not. */
static json_t *new_user(struct call *c, const char *arn, const json_t *all, const char **ret_wrong)
{
    json_t *user = user_of(c, arn, ret_wrong);

    if (!user || !is_taken(all, arn, text_of(user, "name")))
        return user;
    *ret_wrong = "Another secret that is associated with the cluster has the same username.";
    json_decref(user);
    return NULL;
}

/* Of a secret that has no value yet: nobody, until scram_follow finds one. Terraform makes a secret
 * and its value one after the other, and associates the secret meanwhile: an MSK cluster takes so
 * long to be made that the value is always there first. */
static json_t *nobody_yet(void)
{
    return json_pack("{s:s}", "versionId", "");
}

/* Why a secret is not taken; NULL: it is in `all`. */
static const char *associate(struct call *c, const char *arn, json_t *all)
{
    const json_t *secret = document_find(c, arn);
    const char *wrong, *key = text_of(secret, "kmsKeyId");
    json_t *user;

    if (!strstr(arn, ":secret:") || !secret)
        return "Amazon MSK wasn't able to access the provided secret.";
    if (strncmp(text_of(secret, "name"), "AmazonMSK_", 10) != 0)
        return "The provided secret arn cannot be used with Amazon MSK. Secret names must have the "
               "prefix 'AmazonMSK_'";
    if (!key || strstr(key, "alias/aws/"))
        return "The provided secret is encrypted with the default key. You can't use this secret "
               "with Amazon MSK.";
    if (json_object_get(all, arn))
        return NULL;
    if (json_object_size(all) >= SCRAM_USERS_MAX)
        return "A cluster can have at most 1000 SCRAM users.";
    user = secret_current(c, arn) ? new_user(c, arn, all, &wrong) : nobody_yet();
    if (user)
        json_object_set_new(all, arn, user);
    return user ? NULL : wrong;
}

static const char *disassociate(struct call *c, const char *arn, json_t *all)
{
    (void)c;
    return json_object_del(all, arn) ? "The provided secret isn't associated with the cluster."
                                     : NULL;
}

/* --- calls --- */

static const json_t *arns_given(struct call *c)
{
    const json_t *arns = json_object_get(c->body, "secretArnList");
    struct refusal refusal = { 0 };

    if (!members_check(members_secrets, c->body, &refusal))
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    else if (json_array_size(arns) > SECRETS_MAX)
        call_bad(c, "secretArnList", "secretArnList: a request can contain at most %d secrets.", SECRETS_MAX);
    return arns;
}

/* Each secret by itself; the answer waits until the brokers know of it. */
static void each(struct call *c,
                 const char *(*change)(struct call *c, const char *arn, json_t *all))
{
    struct cluster *cluster = call_cluster(c);
    const json_t *arns = cluster ? arns_given(c) : NULL, *arn;
    json_t *all, *failed;
    size_t i;

    if (call_refused(c))
        return;
    all = scram_associated(c, cluster) ? json_deep_copy(scram_associated(c, cluster)) : json_object();
    failed = json_array();
    json_array_foreach(arns, i, arn)
    {
        const char *wrong = change(c, json_string_value(arn), all);

        if (wrong)
            json_array_append_new(failed,
                                  json_pack("{s:s, s:s, s:O}", "errorCode", "InvalidSecretArn",
                                            "errorMessage", wrong, "secretArn", arn));
    }
    scram_keep(c, cluster, all);
    c->answer =
        json_pack("{s:s, s:o}", "clusterArn", cluster->arn, "unprocessedScramSecrets", failed);
    c->handed = cluster;
}

void scram_check_cluster(struct call *c, const struct cluster *cluster)
{
    struct security s;

    security_of(cluster->spec, &s);
    if (!s.scram)
        call_bad(c, "clusterArn",
                 "SASL/SCRAM authentication is not enabled for the cluster. Enable it with UpdateSecurity, "
                 "then try again.");
}

void rest_associate_scram_secrets(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);

    if (!cluster)
        return;
    scram_check_cluster(c, cluster);
    each(c, associate);
}

/* Also where SCRAM was turned off since: what was associated must have a way to go. */
void rest_disassociate_scram_secrets(struct call *c)
{
    each(c, disassociate);
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void rest_list_scram_secrets(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    json_t *all = cluster ? (json_t *)(uintptr_t)scram_associated(c, cluster) : NULL,
           *items = json_array(), *user;
    const char **arns = arena_alloc(c->arena, (json_object_size(all) + 1) * sizeof(*arns)), *arn;
    struct page page;
    size_t n = 0;

    c->answer = json_pack("{s:o}", "secretArnList", items);
    if (!cluster || !call_page(c, &page))
        return;
    json_object_foreach (all, arn, user)
        if (!scram_is_own(arn))
            arns[n++] = arn;
    qsort(arns, n, sizeof(*arns), compare);
    for (size_t i = 0; i < n; i++)
        if (page_take(&page, arns[i]))
            json_array_append_new(items, json_string(arns[i]));
    page_end(c, &page);
}

/* --- secrets change --- */

/* True: `all` has something new. */
static bool follow(struct call *c, const struct cluster *cluster, json_t *all)
{
    bool news = false;
    const char *arn;
    json_t *old;
    void *next;

    json_object_foreach_safe(all, next, arn, old)
    {
        const char *version = secret_current(c, arn), *wrong;
        json_t *user;

        if (!version || strcmp(version, text_of(old, "versionId")) == 0)
            continue;
        user = new_user(c, arn, all, &wrong);
        if (!user)
            log_event(LOG_WARN, "scram_secret_unusable", "cluster=%s secret=%s reason=\"%s\"",
                      cluster->name, arn, wrong);
        else
            json_object_set_new(all, arn, user);
        news |= user != NULL;
    }
    return news;
}

void scram_follow(struct call *c)
{
    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);
        json_t *all = json_deep_copy(scram_associated(c, cluster));

        if (all && follow(c, cluster, all))
            scram_keep(c, cluster, all);
        else
            json_decref(all);
    }
}
