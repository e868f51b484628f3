#include "controlplane/msk/scram.h"

#include <openssl/crypto.h>

#include "api/config/config_managed.h"
#include "api/kafka/scram.h"
#include "api/rest/members.h"
#include "api/rest/security.h"
#include "common/base64.h"
#include "common/json.h"
#include "common/log.h"
#include "common/rng.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/store/scram_users.h"

enum { SECRETS_MAX = 10, SALT_BYTES = 32 };

/* A user without a secret: what stands in front of his name, where else is an ARN. */
#define OWN "user:"

/* The principal of a cluster's own nodes (controlplane/fleet/network/listeners.c). */
#define NODES CONFIG_MANAGED_PRINCIPAL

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

static json_t *derive_credential(const char *name, const char *password, struct slice salt)
{
    struct scram_key salted, stored, server;
    json_t *o;

    if (!scram_salt_password(SCRAM_SHA_512, str_of(password), salt, SCRAM_ITERATIONS_MIN, &salted) ||
        !scram_keys(SCRAM_SHA_512, slice_make(salted.p, scram_key_n(SCRAM_SHA_512)), NULL, &stored,
                    &server))
        return NULL;
    OPENSSL_cleanse(&salted, sizeof(salted));
    o = json_pack("{s:s, s:i, s:s}", "name", name, "iterations", SCRAM_ITERATIONS_MIN, "versionId", "");
    set_bytes(o, "salt", salt.p, salt.n);
    set_bytes(o, "storedKey", stored.p, scram_key_n(SCRAM_SHA_512));
    set_bytes(o, "serverKey", server.p, scram_key_n(SCRAM_SHA_512));
    return o;
}

static json_t *new_credential(const char *name, const char *password)
{
    uint8_t salt[SALT_BYTES];

    rng_system(salt, sizeof(salt));
    return derive_credential(name, password, slice_make(salt, sizeof(salt)));
}

json_t *scram_credential_for(struct call *c, const struct cluster *cluster, const char *key, const char *name,
                             const char *password)
{
    json_t *old = scram_users_open_one(c->store, c->config->data_dir, cluster, key), *user = NULL;
    OWNED_BUF salt = { 0 };
    bool same;

    if (old && strcmp(json_get_text(old, "name"), name) == 0 &&
        base64_read(str_of(json_get_text(old, "salt")), &salt))
        user = derive_credential(name, password, buf_slice(&salt));
    same = json_equal(json_object_get(user, "storedKey"), json_object_get(old, "storedKey"));
    json_decref(old);
    json_decref(user);
    if (!same)
        return new_credential(name, password);
    user = document_with(json_object_get(scram_associated(c, cluster), key),
                         json_pack("{s:s}", "versionId", ""));
    json_object_del(user, "problem");
    return user;
}

/* --- the association --- */

const json_t *scram_associated(struct call *c, const struct cluster *cluster)
{
    return scram_users_stored(c->store, cluster);
}

bool scram_seal(struct call *c, const struct cluster *cluster, json_t *all)
{
    struct why reason;

    if (!scram_users_seal(c->config->data_dir, cluster, all, &reason))
        return true;
    log_event(LOG_ERROR, "keys_unusable", "reason=\"%s\"", reason.text);
    call_refuse(c, 500, "InternalServerErrorException", "",
                "klammd cannot load the encryption key that protects SCRAM credentials. See the klammd log "
                "for the cause.");
    return false;
}

void scram_keep(struct call *c, const struct cluster *cluster, json_t *all)
{
    if (scram_seal(c, cluster, all))
        document_put_as(c, DOCUMENT_SCRAM_USERS, cluster->uuid, all);
    else
        json_decref(all);
}

/* Returns why the secret defines no user, or NULL after adding it to `all`. */
static const char *add_entry(struct call *c, const struct cluster *cluster, const char *arn, json_t *all)
{
    json_auto_t *owners = scram_name_owners(all), *entry = scram_examine_secret(c, cluster, arn, owners);
    const char *problem = json_get_text(entry, "problem");

    if (problem)
        problem = arena_printf(c->arena, "%s", problem);
    else
        json_object_set(all, arn, entry);
    return problem;
}

/* Why a secret is not taken; NULL: it is in `all`. */
static const char *associate(struct call *c, const struct cluster *cluster, const char *arn, json_t *all)
{
    const json_t *secret = document_find(c, arn);
    const char *key = kms_lookup(c, secret_key_id(secret)), *current_key = secret_current_key(c, arn);

    if (strncmp(arn, SECRET_ARN_PREFIX, strlen(SECRET_ARN_PREFIX)) != 0 || !secret ||
        json_object_get(secret, "deletionMs") || (current_key && kms_unusable_state(c, current_key)))
        return "Amazon MSK wasn't able to access the provided secret.";
    if (strncmp(json_get_text(secret, "name"), "AmazonMSK_", 10) != 0)
        return "The provided secret arn cannot be used with Amazon MSK. Secret names must have the "
               "prefix 'AmazonMSK_'";
    if (strstr(secret_key_id(secret), "alias/aws/") || (key && kms_is_aws_managed(c, key)))
        return "The provided secret is encrypted with the default key. You can't use this secret "
               "with Amazon MSK.";
    if (!json_object_get(all, arn) && json_object_size(all) >= SCRAM_USERS_MAX)
        return "A cluster can have at most 1000 SCRAM users.";
    return add_entry(c, cluster, arn, all);
}

static const char *disassociate(struct call *c, const struct cluster *cluster, const char *arn, json_t *all)
{
    (void)c;
    (void)cluster;
    if (scram_is_own(arn)) /* a user without a secret, whom only klamm:DeleteUser may remove */
        return "The provided secret isn't associated with the cluster.";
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
static void each(struct call *c, const char *(*change)(struct call *c, const struct cluster *cluster,
                                                       const char *arn, json_t *all))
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
        const char *wrong = change(c, cluster, json_string_value(arn), all);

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
    if (!cluster_get_spec(cluster)->security.scram)
        call_bad(c, "clusterArn",
                 "SASL/SCRAM authentication is not enabled for the cluster. Enable it with UpdateSecurity "
                 "(`klamm cluster secure CLUSTER --scram on`), then try again.");
}

/* A denial refuses the whole request, before any secret is associated. */
static void check_key_permissions(struct call *c)
{
    const json_t *arns = arns_given(c);

    for (size_t i = 0; i < json_array_size(arns) && !call_refused(c); i++) {
        const char *arn = json_string_value(json_array_get(arns, i));
        const char *keys[] = { secret_current_key(c, arn),
                               kms_lookup(c, secret_key_id(document_find(c, arn))) };

        for (size_t k = 0; k < ARRAY_LEN(keys); k++)
            if (keys[k] && document_find(c, keys[k]) && !kms_is_aws_managed(c, keys[k]))
                (void)kms_allow_grant_to_msk(c, keys[k]);
    }
}

void rest_associate_scram_secrets(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);

    if (!cluster)
        return;
    scram_check_cluster(c, cluster);
    check_key_permissions(c);
    each(c, associate);
}

/* Also where SCRAM was turned off since: what was associated must have a way to go. */
void rest_disassociate_scram_secrets(struct call *c)
{
    each(c, disassociate);
}

void rest_list_scram_secrets(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    size_t n;
    const char **arns = document_list_keys(c, cluster ? scram_associated(c, cluster) : NULL, "", &n);
    json_t *items = json_array();
    struct page page;

    c->answer = json_pack("{s:o}", "secretArnList", items);
    if (!cluster || !call_page(c, &page))
        return;
    for (size_t i = 0; i < n; i++)
        if (!scram_is_own(arns[i]) && page_take(&page, arns[i]))
            json_array_append_new(items, json_string(arns[i]));
    page_end(c, &page);
}
