#include "controlplane/store/scram_users.h"

#include <openssl/crypto.h>
#include <string.h>

#include "common/json.h"
#include "common/log.h"
#include "controlplane/store/seal.h"

static const char *const verifier_members[] = { "salt", "storedKey", "serverKey" };

/* Falls back to the key that was last read. Otherwise a passing failure, such as a lack of file
 * descriptors, would withdraw every user from the brokers. */
static err_t load_key(const char *data_dir, uint8_t ret[SEAL_KEY_BYTES], struct why *reterr)
{
    static char *last_dir;
    static uint8_t last_key[SEAL_KEY_BYTES];
    err_t e = seal_key(data_dir, ret, reterr);

    if (!e) {
        store_set_text(&last_dir, data_dir);
        memcpy(last_key, ret, SEAL_KEY_BYTES);
    } else if (last_dir && strcmp(last_dir, data_dir) == 0) {
        memcpy(ret, last_key, SEAL_KEY_BYTES);
        e = ERR_OK;
    }
    return e;
}

/* The associated data. It prevents a verifier from being copied to another user or cluster. */
static char *seal_name(const struct cluster *c, const char *key, const json_t *entry)
{
    return mem_printf("scram/%s\n%s\n%s", c->uuid, key, json_get_text(entry, "name"));
}

json_t *scram_users_stored(struct store *s, const struct cluster *c)
{
    return store_document(s, DOCUMENT_SCRAM_USERS, c->uuid);
}

static void seal_entry(const uint8_t sealing[SEAL_KEY_BYTES], const char *name, json_t *entry)
{
    json_auto_t *verifier = json_object();
    OWNED_MEM char *text = NULL;
    OWNED_MEM char *sealed = NULL;

    for (size_t i = 0; i < ARRAY_LEN(verifier_members); i++) {
        json_object_set(verifier, verifier_members[i], json_object_get(entry, verifier_members[i]));
        json_object_del(entry, verifier_members[i]);
    }
    text = json_dumps(verifier, JSON_COMPACT);
    sealed = seal(sealing, name, slice_make(text, strlen(text)));
    json_object_set_new(entry, "sealed", json_string(sealed));
}

err_t scram_users_seal(const char *data_dir, const struct cluster *c, json_t *entries, struct why *reterr)
{
    uint8_t sealing[SEAL_KEY_BYTES];
    err_t e = load_key(data_dir, sealing, reterr);
    const char *key;
    json_t *entry;

    if (e)
        return e;
    json_object_foreach (entries, key, entry) {
        if (json_get_text(entry, "name") && json_get_text(entry, "storedKey")) {
            OWNED_MEM char *name = seal_name(c, key, entry);

            seal_entry(sealing, name, entry);
        }
    }
    OPENSSL_cleanse(sealing, sizeof(sealing));
    return ERR_OK;
}

static json_t *open_entry(const uint8_t sealing[SEAL_KEY_BYTES], const struct cluster *c, const char *key,
                          const json_t *entry)
{
    OWNED_MEM char *name = seal_name(c, key, entry);
    OWNED_BUF plain = { 0 };
    json_t *user;

    if (!json_get_text(entry, "sealed"))
        return json_deep_copy(entry);
    if (seal_break(sealing, name, json_get_text(entry, "sealed"), &plain)) {
        log_event(LOG_ERROR, "scram_user_unreadable", "cluster=%s user=\"%s\"", c->name,
                  json_get_text(entry, "name"));
        return NULL;
    }
    user = json_loadb((const char *)plain.p, plain.n, 0, NULL);
    json_object_set(user, "name", json_object_get(entry, "name"));
    json_object_set(user, "iterations", json_object_get(entry, "iterations"));
    json_object_set(user, "versionId", json_object_get(entry, "versionId"));
    return user;
}

static bool load_key_or_log(const char *data_dir, uint8_t ret[SEAL_KEY_BYTES])
{
    struct why reason;

    if (!load_key(data_dir, ret, &reason))
        return true;
    log_event(LOG_ERROR, "keys_unusable", "reason=\"%s\"", reason.text);
    return false;
}

json_t *scram_users_open_one(struct store *s, const char *data_dir, const struct cluster *c, const char *key)
{
    const json_t *entry = json_object_get(scram_users_stored(s, c), key);
    uint8_t sealing[SEAL_KEY_BYTES];
    json_t *user;

    if (!json_get_text(entry, "name") || !load_key_or_log(data_dir, sealing))
        return NULL;
    user = open_entry(sealing, c, key, entry);
    OPENSSL_cleanse(sealing, sizeof(sealing));
    return user;
}

json_t *scram_users_open(struct store *s, const char *data_dir, const struct cluster *c)
{
    json_t *entries = scram_users_stored(s, c), *users = json_object(), *entry;
    uint8_t sealing[SEAL_KEY_BYTES];
    const char *key;

    if (!json_object_size(entries) || !load_key_or_log(data_dir, sealing))
        return users;
    json_object_foreach (entries, key, entry) {
        json_t *user = json_get_text(entry, "name") ? open_entry(sealing, c, key, entry) : NULL;

        if (user)
            json_object_set_new(users, json_get_text(entry, "name"), user);
    }
    OPENSSL_cleanse(sealing, sizeof(sealing));
    return users;
}

json_t *scram_users_copy(const char *data_dir, const char *from_uuid, json_t *entries,
                         const struct cluster *to)
{
    const struct cluster from = { .uuid = (char *)(uintptr_t)from_uuid, .name = to->name };
    json_t *copies = json_object(), *entry;
    uint8_t sealing[SEAL_KEY_BYTES];
    const char *key;

    if (!load_key_or_log(data_dir, sealing))
        return copies;
    json_object_foreach (entries, key, entry) {
        json_t *user = json_get_text(entry, "name") ? open_entry(sealing, &from, key, entry) : NULL;

        if (user) {
            OWNED_MEM char *name = seal_name(to, key, entry);

            json_object_update_missing(user, entry);
            seal_entry(sealing, name, user);
            json_object_set_new(copies, key, user);
        } else if (!json_get_text(entry, "name")) {
            json_object_set_new(copies, key, json_deep_copy(entry));
        }
    }
    OPENSSL_cleanse(sealing, sizeof(sealing));
    return copies;
}
