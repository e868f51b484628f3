#include "controlplane/fleet/security/node_keys.h"

#include "common/buf.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/security/x509.h"
#include "controlplane/store/sober.h"

enum verdict { KEEP, FORGET, SCHEDULE, REVOKE };

static bool is_revoked(const json_t *key)
{
    return json_is_true(json_object_get(key, "revoked"));
}

void node_keys_add(json_t *keys, const X509 *certificate, const char *process, const char *host,
                   int64_t replaced_in)
{
    json_t *key = json_pack("{s:s, s:s, s:I}", "process", process, "host", host, "expiresMs",
                            (json_int_t)x509_expires_ms(certificate));
    char hash[X509_HASH_BYTES];

    if (replaced_in)
        json_object_set_new(key, "replacedIn", json_integer(replaced_in));
    x509_hash_key(X509_get0_pubkey(certificate), hash);
    json_object_set_new(keys, hash, key);
}

/* Returns the process that may still use the key, or NULL. A broker that is being deleted needs its key for
 * the controlled shutdown. */
static const struct process *find_holder(const json_t *key, struct store *s, const struct cluster *c)
{
    OWNED_MEM char *id = mem_printf("%s/%s", c->uuid, json_get_text_or_empty(key, "process"));
    const struct process *p = store_process(s, str_of(id));
    const struct node *n = store_node(s, str_of(json_get_text_or_empty(key, "host")));

    if (!p || strcmp(p->host, json_get_text_or_empty(key, "host")) != 0 || (n && n->removed_ms))
        return NULL;
    return p->wanted == WANTED_GONE && p->seen == SEEN_GONE ? NULL : p;
}

static enum verdict judge_key(const json_t *key, struct store *s, const struct cluster *c, int64_t now_ms)
{
    int64_t replaced_in = json_get_int(key, "replacedIn"), revoke_at_ms = json_get_int(key, "revokeAtMs");
    const struct process *p;

    /* A clock that has jumped ahead must not end a revocation. */
    if (json_get_int(key, "expiresMs") + SOBER_DAY_MS < now_ms && sober_is_steady(s))
        return FORGET;
    if (is_revoked(key))
        return KEEP;
    p = find_holder(key, s, c);
    if (!p)
        return REVOKE;
    if (revoke_at_ms) /* a longer wait means that the clock was set back */
        return revoke_at_ms <= now_ms || revoke_at_ms > now_ms + SOBER_JUMP_MS ? REVOKE : KEEP;
    return replaced_in && p->files_revision >= replaced_in ? SCHEDULE : KEEP;
}

int64_t node_keys_due_in_ms(json_t *keys, struct store *s, const struct cluster *c, int64_t now_ms,
                            int64_t longest_ms)
{
    const char *hash;
    json_t *key;

    json_object_foreach (keys, hash, key) {
        int64_t left_ms = json_get_int(key, "revokeAtMs") - now_ms;

        if (judge_key(key, s, c, now_ms) != KEEP)
            return 0;
        if (left_ms > 0 && left_ms < longest_ms)
            longest_ms = left_ms;
    }
    return longest_ms;
}

void node_keys_update(json_t *keys, struct store *s, const struct cluster *c, int64_t now_ms)
{
    const char *hash;
    json_t *key;
    void *next;

    json_object_foreach_safe (keys, next, hash, key) {
        switch (judge_key(key, s, c, now_ms)) {
        case KEEP:
            break;
        case FORGET:
            json_object_del(keys, hash);
            break;
        case SCHEDULE:
            json_object_set_new(key, "revokeAtMs", json_integer(now_ms + NODE_KEYS_RELOAD_MS));
            break;
        case REVOKE:
            json_object_set_new(key, "revoked", json_true());
            log_event(LOG_INFO, "node_key_revoked", "cluster=%s process=%s node=%s key=%s", c->name,
                      json_get_text_or_empty(key, "process"), json_get_text_or_empty(key, "host"), hash);
            break;
        }
    }
}

json_t *node_keys_list_revoked(json_t *keys)
{
    OWNED_BUF text = { 0 };
    const char *hash;
    json_t *key;

    json_object_foreach (keys, hash, key)
        if (is_revoked(key))
            buf_printf(&text, "%s\n", hash);
    return json_string(buf_text(&text));
}

bool node_keys_has_shared(json_t *keys, const char *process)
{
    const char *hash;
    json_t *key;

    json_object_foreach (keys, hash, key)
        if (json_get_int(key, "replacedIn") && !is_revoked(key) &&
            strcmp(json_get_text_or_empty(key, "process"), process) == 0)
            return true;
    return false;
}
