/* Derives SCRAM users from the secrets that are associated with a cluster, and keeps them in step. */
#include <openssl/crypto.h>

#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/msk/scram.h"
#include "controlplane/store/event.h"
#include "controlplane/store/scram_users.h"

/* Returns why the secret cannot be read, or NULL. Decrypts nothing. */
static const char *find_access_problem(struct call *c, const char *arn)
{
    const json_t *secret = document_find(c, arn);
    const char *key = secret_current_key(c, arn), *state = key ? kms_unusable_state(c, key) : NULL;

    if (!secret || json_object_get(secret, "deletionMs"))
        return "The secret was deleted.";
    return state ? arena_printf(c->arena, "The secret's KMS key is %s.", state) : NULL;
}

/* Returns a string that changes whenever the secret must be examined again. */
static const char *describe_source(struct call *c, const char *arn)
{
    const char *version = secret_current(c, arn), *problem = find_access_problem(c, arn);

    return arena_printf(c->arena, "%s%s", version ? version : "", problem ? problem : "");
}

static json_t *new_problem(const char *problem)
{
    return json_pack("{s:s, s:s}", "versionId", "", "problem", problem);
}

static json_t *entry_from_value(struct call *c, const struct cluster *cluster, const char *arn,
                                const json_t *value, const json_t *owners)
{
    const char *name = json_get_text(value, "username"), *password = json_get_text(value, "password"), *owner;
    json_t *user;

    if (!name || !scram_is_name(name) || !password || !*password)
        return new_problem("The provided secret has an invalid format. Its value must be JSON with username "
                           "and password.");
    owner = json_get_text(owners, name);
    if (owner && strcmp(owner, arn) != 0)
        return new_problem("Another secret that is associated with the cluster has the same username.");
    user = scram_credential_for(c, cluster, arn, name, password);
    json_object_set_new(user, "versionId", json_string(secret_current(c, arn)));
    return user;
}

json_t *scram_examine_secret(struct call *c, const struct cluster *cluster, const char *arn,
                             const json_t *owners)
{
    const char *problem = find_access_problem(c, arn), *version;
    OWNED_BUF plain = { 0 };
    json_t *entry = NULL;

    if (problem) {
        entry = new_problem(problem);
    } else if (!secret_current(c, arn)) {
        /* Terraform may associate a secret before it has stored the value. */
        entry = json_pack("{s:s}", "versionId", "");
    } else if (secret_read(c, arn, &plain, &version)) {
        json_auto_t *value = json_loadb((const char *)plain.p, plain.n, 0, NULL);

        entry = entry_from_value(c, cluster, arn, value, owners);
        OPENSSL_cleanse(plain.p, plain.n);
    }
    /* This failure may pass. Without a source, the entry is examined again after the next change. */
    if (!entry)
        return new_problem("The secret could not be decrypted.");
    json_object_set_new(entry, "source", json_string(describe_source(c, arn)));
    return entry;
}

json_t *scram_name_owners(json_t *entries)
{
    json_t *owners = json_object(), *entry;
    const char *key;

    json_object_foreach (entries, key, entry)
        if (json_get_text(entry, "name"))
            json_object_set_new(owners, json_get_text(entry, "name"), json_string(key));
    return owners;
}

static bool is_up_to_date(struct call *c, const char *key, const json_t *entry)
{
    const char *source = json_get_text(entry, json_get_text(entry, "source") ? "source" : "versionId");

    return scram_is_own(key) || (source && strcmp(source, describe_source(c, key)) == 0);
}

/* Returns the entry that replaces `old`. */
static json_t *next_entry(struct call *c, const struct cluster *cluster, const char *arn, const json_t *old,
                          json_t *owners, bool upgrading)
{
    json_t *entry = scram_examine_secret(c, cluster, arn, owners);

    if (json_get_text(entry, "problem"))
        log_event(LOG_WARN, "scram_secret_unusable", "cluster=%s secret=%s reason=\"%s\"", cluster->name, arn,
                  json_get_text(entry, "problem"));
    /* An upgrade must not lock out a client that has been working. */
    if (upgrading && json_get_text(entry, "problem") && json_get_text(old, "storedKey")) {
        json_object_del(entry, "versionId");
        return document_with(old, entry);
    }
    if (json_get_text(old, "name"))
        json_object_del(owners, json_get_text(old, "name"));
    if (json_get_text(entry, "name"))
        json_object_set_new(owners, json_get_text(entry, "name"), json_string(arn));
    return entry;
}

static void put_events(struct store *s, const struct cluster *cluster, json_t *entries)
{
    const json_t *stored = scram_users_stored(s, cluster);
    const char *key;
    json_t *entry;

    json_object_foreach (entries, key, entry) {
        const char *before = json_get_text(json_object_get(stored, key), "name"),
                   *now = json_get_text(entry, "name");
        const char *problem = json_get_text(entry, "problem");

        if (before && now && strcmp(before, now) == 0)
            continue;
        if (before)
            store_put_event(s, cluster->arn, "USER_DELETED", json_pack("{s:s}", "username", before),
                            "User %s was deleted, because the secret %s no longer defines it.%s%s", before,
                            key, problem ? " " : "", problem ? problem : "");
        if (now)
            store_put_event(s, cluster->arn, "USER_SET", json_pack("{s:s}", "username", now),
                            "The password of user %s was set from the secret %s.", now, key);
    }
}

static void follow_cluster(struct call *c, const struct cluster *cluster, bool upgrading)
{
    json_t *stored = scram_users_stored(c->store, cluster), *entries = json_deep_copy(stored), *old;
    json_auto_t *owners = scram_name_owners(stored);
    const char *key;

    json_object_foreach (stored, key, old)
        if (!is_up_to_date(c, key, old))
            json_object_set_new(entries, key, next_entry(c, cluster, key, old, owners, upgrading));
    if (!entries || !scram_seal(c, cluster, entries) || json_equal(entries, stored)) {
        json_decref(entries);
        return;
    }
    store_begin(c->store);
    put_events(c->store, cluster, entries);
    store_put_document(c->store, DOCUMENT_SCRAM_USERS, cluster->uuid, entries);
    call_commit(c);
}

static void forget_deleted_clusters(struct call *c)
{
    const char *uuid;
    json_t *users;
    void *next;

    json_object_foreach_safe (store_documents(c->store, DOCUMENT_SCRAM_USERS), next, uuid, users)
        if (!store_cluster_by_uuid(c->store, str_of(uuid)))
            document_put_as(c, DOCUMENT_SCRAM_USERS, uuid, NULL);
}

void scram_follow_all(struct call *c, bool upgrading)
{
    forget_deleted_clusters(c);
    list_each (node, store_clusters(c->store))
        follow_cluster(c, list_item(node, struct cluster, node), upgrading);
}

void scram_follow(struct call *c)
{
    scram_follow_all(c, false);
}
