#include "controlplane/fleet/encryption/key_chain.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/json.h"
#include "common/rng.h"
#include "controlplane/store/copy.h"

#define SEAL_LABEL "volume-key-chain"

static const json_t *find_chain(struct store *s)
{
    return store_document(s, DOCUMENT_KEY_CHAIN, "");
}

static bool open_seed(const json_t *link, const uint8_t sealing[SEAL_KEY_BYTES], uint8_t ret[SEAL_KEY_BYTES])
{
    const char *sealed = json_string_value(json_object_get(link, "seed"));
    OWNED_BUF plain = { 0 };

    if (!sealed || seal_break(sealing, SEAL_LABEL, sealed, &plain) || plain.n != SEAL_KEY_BYTES)
        return false;
    memcpy(ret, plain.p, SEAL_KEY_BYTES);
    explicit_bzero(plain.p, plain.n);
    return true;
}

/* Wipes `seed`. */
static void set_seed(json_t *link, const uint8_t sealing[SEAL_KEY_BYTES], json_int_t index,
                     uint8_t seed[SEAL_KEY_BYTES])
{
    OWNED_MEM char *sealed = seal(sealing, SEAL_LABEL, slice_make(seed, SEAL_KEY_BYTES));

    explicit_bzero(seed, SEAL_KEY_BYTES);
    json_object_set_new(link, "index", json_integer(index));
    json_object_set_new(link, "seed", json_string(sealed));
}

/* Existing backups depend on the texts in this function and the next, so they must never change. */
static void advance_seed(uint8_t seed[SEAL_KEY_BYTES])
{
    uint8_t next[SEAL_KEY_BYTES];

    seal_derive(seed, str_of("next seed"), next);
    memcpy(seed, next, sizeof(next));
    explicit_bzero(next, sizeof(next));
}

static void derive_key(const uint8_t seed[SEAL_KEY_BYTES], const struct volume_name *volume,
                       const char *key_id, uint8_t ret[VOLUME_KEY_BYTES])
{
    for (size_t part = 0; part < VOLUME_KEY_BYTES / SEAL_KEY_BYTES; part++) {
        OWNED_MEM char *purpose =
            mem_printf("volume key %zu %s %s %s", part, key_id, volume->process_id, volume->node);

        seal_derive(seed, str_of(purpose), ret + part * SEAL_KEY_BYTES);
    }
}

bool key_chain_is_prepared(struct store *s)
{
    return find_chain(s) && json_get_int(find_chain(s), "generation") == store_generation(s);
}

/* A backup that was taken during a recovery keeps the older seed. */
static void begin_recovery(json_t *chain, const json_t *from, int64_t now_ms)
{
    if (!json_object_get(chain, "recovery"))
        json_object_set_new(chain, "recovery",
                            json_pack("{s:O, s:O, s:{}}", "index", json_object_get(from, "index"), "seed",
                                      json_object_get(from, "seed"), "destroyed"));
    json_object_set_new(json_object_get(chain, "recovery"), "sinceMs", json_integer(now_ms));
}

void key_chain_recover_from(struct store *s, const json_t *earlier, int64_t now_ms)
{
    json_t *chain = earlier ? json_deep_copy(find_chain(s)) : NULL;

    if (!chain)
        return;
    begin_recovery(chain, earlier, now_ms);
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", chain);
}

void key_chain_prepare(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], int64_t now_ms)
{
    json_t *chain = json_deep_copy(find_chain(s));
    uint8_t seed[SEAL_KEY_BYTES];

    if (!chain) {
        chain = json_object();
        rng_system(seed, sizeof(seed));
        set_seed(chain, sealing, 1, seed);
    } else {
        begin_recovery(chain, chain, now_ms);
    }
    json_object_set_new(chain, "generation", json_integer(store_generation(s)));
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", chain);
}

bool key_chain_next(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], const struct volume_name *volume,
                    char ret_id[VOLUME_KEY_ID_MAX], uint8_t ret[VOLUME_KEY_BYTES])
{
    json_int_t index = json_get_int(find_chain(s), "index");
    uint8_t seed[SEAL_KEY_BYTES];
    uint64_t suffix;
    json_t *chain;

    if (!open_seed(find_chain(s), sealing, seed))
        return false;
    rng_system(&suffix, sizeof(suffix));
    (void)snprintf(ret_id, VOLUME_KEY_ID_MAX, "%lld-%016llx", (long long)index, (unsigned long long)suffix);
    derive_key(seed, volume, ret_id, ret);
    advance_seed(seed);
    chain = json_deep_copy(find_chain(s));
    set_seed(chain, sealing, index + 1, seed);
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", chain);
    return true;
}

bool key_chain_recover(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES],
                       const struct volume_name *volume, const char *key_id, uint8_t ret[VOLUME_KEY_BYTES])
{
    const json_t *recovery = json_object_get(find_chain(s), "recovery");
    char *end;
    long long first = json_get_int(recovery, "index"), index = strtoll(key_id, &end, 10);
    uint8_t seed[SEAL_KEY_BYTES];

    if (*end != '-' || index < first || index - first > KEY_CHAIN_RECOVERY_MAX ||
        json_object_get(json_object_get(recovery, "destroyed"), key_id) ||
        !open_seed(recovery, sealing, seed))
        return false;
    for (long long i = first; i < index; i++)
        advance_seed(seed);
    derive_key(seed, volume, key_id, ret);
    explicit_bzero(seed, sizeof(seed));
    return true;
}

int64_t key_chain_recovery_since_ms(struct store *s)
{
    return json_get_int(json_object_get(find_chain(s), "recovery"), "sinceMs");
}

void key_chain_end_recovery(struct store *s)
{
    json_t *chain = json_deep_copy(find_chain(s));

    json_object_del(chain, "recovery");
    json_object_set_new(chain, "scrub", json_true());
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", chain);
}

void key_chain_note_destroyed(struct store *s, const char *key_id)
{
    json_t *chain = json_deep_copy(find_chain(s)), *recovery = json_object_get(chain, "recovery");

    if (recovery)
        json_object_set_new(json_object_get(recovery, "destroyed"), key_id, json_true());
    json_object_set_new(chain, "scrub", json_true());
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", chain);
}

void key_chain_note_scrub_needed(struct store *s)
{
    json_t *chain = json_deep_copy(find_chain(s));

    json_object_set_new(chain, "scrub", json_true());
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", chain);
}

bool key_chain_needs_scrub(struct store *s)
{
    return json_is_true(json_object_get(find_chain(s), "scrub"));
}

void key_chain_note_scrubbed(struct store *s)
{
    json_t *chain = json_deep_copy(find_chain(s));

    json_object_del(chain, "scrub");
    store_put_document(s, DOCUMENT_KEY_CHAIN, "", chain);
}
