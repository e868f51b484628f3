/* section - protects one part of a remote object with a tag: a checksum, or AES-256-GCM if there is a key.
 *
 * The tag also covers the object's key and the section's number, so bytes from another object or position are
 * rejected. Any thread. */
#ifndef KLAMM_BROKER_TIER_SECTION_H
#define KLAMM_BROKER_TIER_SECTION_H

#include "common/err.h"
#include "common/slice.h"

enum { SECTION_TAG_BYTES = 16, SECTION_KEY_BYTES = 32 };

struct section_id {
    const uint8_t *data_key; /* SECTION_KEY_BYTES, or NULL */
    const char *object_key;
    uint32_t number;
};

/* Encrypts p[0..n) in place, and writes the tag at p + n. One ID must never seal two different contents. */
err_t section_seal(const struct section_id *id, uint8_t *p, size_t n);
/* The reverse. After ERR_CORRUPT, the bytes are decrypted, but must not be trusted. */
err_t section_open(const struct section_id *id, uint8_t *p, size_t n);

#endif
