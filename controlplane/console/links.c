#include "controlplane/console/links.h"

#include <openssl/crypto.h>

#include "common/hex.h"
#include "common/rng.h"

static struct link {
    char word[LINK_TEXT + 1];
    int64_t ends_ms;
    json_t *keys; /* NULL: the place is free */
} links[LINKS_MAX];

static void forget(struct link *l)
{
    json_decref(l->keys);
    OPENSSL_cleanse(l, sizeof(*l));
}

/* A free place, or that of the link which ends first. */
static struct link *place(int64_t now_ms)
{
    struct link *first = &links[0];

    for (unsigned i = 0; i < LINKS_MAX; i++) {
        if (links[i].keys && links[i].ends_ms <= now_ms)
            forget(&links[i]);
        if (!links[i].keys)
            return &links[i];
        if (links[i].ends_ms < first->ends_ms)
            first = &links[i];
    }
    forget(first);
    return first;
}

void links_put(json_t *keys, int64_t now_ms, char ret[LINK_TEXT + 1])
{
    struct link *l = place(now_ms);
    uint8_t bytes[LINK_BYTES];

    rng_system(bytes, sizeof(bytes));
    hex_encode(bytes, LINK_BYTES, l->word);
    l->ends_ms = now_ms + LINKS_MS;
    l->keys = keys;
    memcpy(ret, l->word, sizeof(l->word));
}

json_t *links_take(struct str word, int64_t now_ms)
{
    if (word.n != LINK_TEXT)
        return NULL;
    for (unsigned i = 0; i < LINKS_MAX; i++) {
        struct link *l = &links[i];
        json_t *keys;

        if (!l->keys || l->ends_ms <= now_ms || CRYPTO_memcmp(l->word, word.p, LINK_TEXT) != 0)
            continue;
        keys = json_incref(l->keys);
        forget(l);
        return keys;
    }
    return NULL;
}
