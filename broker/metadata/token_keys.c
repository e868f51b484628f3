#include "broker/metadata/token_keys.h"

#include <openssl/crypto.h>
#include <pthread.h>

#include "broker/metadata/record.h"
#include "broker/metadata/tokens.h"
#include "common/base64.h"
#include "common/invariant.h"
#include "common/list.h"
#include "common/log.h"
#include "common/map.h"
#include "common/mem.h"

enum { HASHES = 2 };

static const enum scram_hash hashes[HASHES] = { SCRAM_SHA_256, SCRAM_SHA_512 };

struct keys {
    struct scram_key stored, server;
    bool made;
};

struct entry {
    struct list node; /* of `fresh`, until the thread has made its keys */
    struct str id;
    char salt[SCRAM_NONCE_N];
    struct keys keys[HASHES];
    unsigned round; /* that has seen it last */
};

struct token_keys {
    const char *secret_key;
    unsigned round;
    pthread_t thread;
    pthread_mutex_t lock; /* guards what follows */
    pthread_cond_t wake;
    bool ends;
    struct map entries; /* by id */
    struct list fresh;
};

static struct keys derive(const char *secret_key, struct str id, const char *salt,
                          enum scram_hash h)
{
    struct token_hmac hmac = token_hmac(secret_key, id);
    struct scram_key salted;
    struct keys k = { 0 };
    OWNED_BUF password = { 0 };

    base64_put(&password, slice_make(hmac.p, sizeof(hmac.p)));
    k.made = scram_salt_password(h, str_make((const char *)password.p, password.n),
                                 slice_make(salt, SCRAM_NONCE_N), SCRAM_ITERATIONS_MIN, &salted) &&
             scram_keys(h, slice_make(salted.p, scram_key_n(h)), NULL, &k.stored, &k.server);
    OPENSSL_cleanse(&salted, sizeof(salted));
    OPENSSL_cleanse(password.p, password.n);
    return k;
}

static void entry_free(struct entry *e)
{
    list_remove(&e->node);
    str_drop(&e->id);
    OPENSSL_cleanse(e->keys, sizeof(e->keys));
    mem_free(e);
}

/* With the lock, which it leaves meanwhile: the token may go. */
static void make_next(struct token_keys *t)
{
    struct entry *e = list_item(t->fresh.next, struct entry, node);
    struct str id = str_keep(e->id);
    char salt[SCRAM_NONCE_N];
    struct keys made[HASHES];

    memcpy(salt, e->salt, sizeof(salt));
    pthread_mutex_unlock(&t->lock);
    for (int i = 0; i < HASHES; i++)
        made[i] = derive(t->secret_key, id, salt, hashes[i]);
    pthread_mutex_lock(&t->lock);
    e = map_get_str(&t->entries, id);
    if (e && memcmp(e->salt, salt, sizeof(salt)) == 0) {
        memcpy(e->keys, made, sizeof(made));
        list_remove(&e->node);
    }
    OPENSSL_cleanse(made, sizeof(made));
    str_drop(&id);
}

static void *run(void *ctx)
{
    struct token_keys *t = ctx;

    pthread_mutex_lock(&t->lock);
    while (!t->ends) {
        if (list_empty(&t->fresh))
            pthread_cond_wait(&t->wake, &t->lock);
        else
            make_next(t);
    }
    pthread_mutex_unlock(&t->lock);
    return NULL;
}

struct token_keys *token_keys_new(const char *secret_key)
{
    struct token_keys *t;

    if (!secret_key || !*secret_key)
        return NULL;
    t = mem_new(struct token_keys);
    t->secret_key = secret_key;
    pthread_mutex_init(&t->lock, NULL);
    pthread_cond_init(&t->wake, NULL);
    list_init(&t->fresh);
    if (pthread_create(&t->thread, NULL, run, t) == 0)
        return t;
    log_event(LOG_ERROR, "delegation_tokens_off",
              "reason=\"cannot start the thread that computes delegation token credentials\"");
    mem_free(t);
    return NULL;
}

struct token_keys *token_keys_free(struct token_keys *t)
{
    void *e;

    if (!t)
        return NULL;
    pthread_mutex_lock(&t->lock);
    t->ends = true;
    pthread_cond_signal(&t->wake);
    pthread_mutex_unlock(&t->lock);
    pthread_join(t->thread, NULL);
    for (size_t at = 0; map_next(&t->entries, &at, NULL, &e);)
        entry_free(e);
    map_done(&t->entries);
    pthread_cond_destroy(&t->wake);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
    return NULL;
}

static void see(struct token_keys *t, struct str id)
{
    struct entry *e = map_get_str(&t->entries, id);

    if (!e) {
        e = mem_new(struct entry);
        e->id = str_keep(id);
        scram_nonce(e->salt);
        list_init(&e->node);
        list_push(&t->fresh, &e->node);
        map_set(&t->entries, id.p, id.n, e);
        pthread_cond_signal(&t->wake);
    }
    e->round = t->round;
}

static void forget_unseen(struct token_keys *t, struct arena *a)
{
    struct entry **gone = arena_array(a, t->entries.n + 1, sizeof(struct entry *));
    size_t n = 0;
    void *e;

    for (size_t at = 0; map_next(&t->entries, &at, NULL, &e);)
        if (((struct entry *)e)->round != t->round)
            gone[n++] = e;
    while (n--) {
        map_remove(&t->entries, gone[n]->id.p, gone[n]->id.n);
        entry_free(gone[n]);
    }
}

void token_keys_follow(struct token_keys *t, const struct image *i)
{
    struct kf_delegation_token_record r;
    OWNED_ARENA a = { 0 };

    if (!t)
        return;
    pthread_mutex_lock(&t->lock);
    t->round++;
    for (size_t at = 0; token_next(i, &a, &at, &r);)
        see(t, r.token_id);
    forget_unseen(t, &a);
    pthread_mutex_unlock(&t->lock);
}

static struct keys keys_of(struct token_keys *t, struct str id, enum scram_hash h,
                           char ret_salt[SCRAM_NONCE_N])
{
    struct keys found = { 0 };
    struct entry *e;

    pthread_mutex_lock(&t->lock);
    e = map_get_str(&t->entries, id);
    if (e) {
        struct keys *k = &e->keys[h == SCRAM_SHA_256 ? 0 : 1];

        if (!k->made)
            *k = derive(t->secret_key, id, e->salt, h);
        found = *k;
        memcpy(ret_salt, e->salt, SCRAM_NONCE_N);
    }
    pthread_mutex_unlock(&t->lock);
    return found;
}

bool token_keys_find(struct token_keys *t, const struct image *i, enum scram_hash h, struct str id,
                     struct arena *a, struct scram_credential *ret)
{
    struct kf_delegation_token_record r = { .token_id = id };
    struct keys *k = arena_new(a, struct keys);
    char *salt = arena_alloc(a, SCRAM_NONCE_N);
    struct slice record;

    if (!image_record_find(i, RECORD_DELEGATION_TOKEN, &r, &record))
        return false;
    record_read(record, a, &r);
    *k = keys_of(t, id, h, salt);
    if (!k->made) { /* it has come since the last look */
        token_keys_follow(t, i);
        *k = keys_of(t, id, h, salt);
    }
    *ret = (struct scram_credential){
        .salt = slice_make(salt, SCRAM_NONCE_N),
        .stored_key = slice_make(k->stored.p, scram_key_n(h)),
        .server_key = slice_make(k->server.p, scram_key_n(h)),
        .iterations = SCRAM_ITERATIONS_MIN,
        .owner = arena_str(a, principal_of(r.owner).name),
        .expires_ms = r.expiration_timestamp,
    };
    return k->made;
}
