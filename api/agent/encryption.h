/* encryption - what klammd and an agent exchange about encryption at rest (see messages.h).
 *
 *   wanted process   encryption: {mode, keyId, convert}                  absent: mode "none"
 *   seen process     encryption: {state, reason, keyId, locked, needsKey, copiedBytes, totalBytes}
 *                                                                        absent: an older agent
 *   node facts       encryption: {supported, reason}                     absent: an older agent
 *   poll response    keys: [{id, keyId, key}]                            absent: none
 *
 * The wanted mode and key identifier apply when a volume is created or converted. An existing volume keeps
 * its state and its key whatever is wanted, so the agent stores the key identifier with the volume, durably
 * and before it encrypts anything.
 *
 * Plain keys are not part of a wanted process, so storing or logging one cannot disclose them. An agent that
 * needs a key, to create, convert or unlock a volume, reports the process as "starting" with `needsKey` and
 * `keyId`. klammd then answers the node's poll with the key, whatever the revisions are. If klammd withholds
 * the key, the agent keeps waiting. A key may arrive more than once. The agent must never write it to a file
 * or a log, and wipes it after use. */
#ifndef KLAMM_API_AGENT_ENCRYPTION_H
#define KLAMM_API_AGENT_ENCRYPTION_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/err.h"

enum {
    VOLUME_KEY_BYTES = 64,
    VOLUME_KEY_ID_MAX = 64, /* including the NUL; the characters are a-z, 0-9 and '-' */
    ENCRYPTION_REASON_MAX = 256,
};

enum encryption_mode {
    ENCRYPTION_NONE,     /* a new volume is not encrypted */
    ENCRYPTION_WANTED,   /* a new volume is encrypted if the node supports that */
    ENCRYPTION_REQUIRED, /* a new volume is encrypted, or the process fails with the reason */
};

struct wanted_encryption {
    enum encryption_mode mode;
    char key_id[VOLUME_KEY_ID_MAX]; /* "" with a mode other than none: there is no key, so the agent waits */
    /* An unencrypted volume is converted before the next launch of the process, which a newer `restart`
     * brings about. If the conversion fails, the process is seen "failed" and the volume is unchanged. A
     * newer revision without `convert` abandons an unfinished conversion. */
    bool convert;
};

enum encryption_state { ENCRYPTED_UNKNOWN, ENCRYPTED_NO, ENCRYPTED_YES };

struct seen_encryption {
    enum encryption_state state;        /* unknown: there is no volume yet, or the agent is older */
    char reason[ENCRYPTION_REASON_MAX]; /* why the volume is not encrypted; "": it was not requested */
    char key_id[VOLUME_KEY_ID_MAX];     /* of the volume, or of its creation or conversion; "": none */
    bool locked;                        /* it is encrypted, and the kernel does not have the key */
    bool needs_key;                     /* the agent is waiting for `key_id` */
    int64_t copied_bytes, total_bytes;  /* of a conversion in progress; total 0: none */
};

struct node_encryption {
    enum encryption_state supported;    /* whether new volumes can be encrypted; unknown: an older agent */
    char reason[ENCRYPTION_REASON_MAX]; /* why not */
};

/* The encoders set the member "encryption" of `to`, unless there is nothing to report. The decoders read it
 * from `from`; ERR_INVALID names the invalid member. Reasons that are too long are truncated. */
void wanted_encryption_encode(const struct wanted_encryption *w, json_t *to);
err_t wanted_encryption_decode(const json_t *from, struct wanted_encryption *ret, struct why *reterr);
void seen_encryption_encode(const struct seen_encryption *s, json_t *to);
err_t seen_encryption_decode(const json_t *from, struct seen_encryption *ret, struct why *reterr);
void node_encryption_encode(const struct node_encryption *n, json_t *to);
err_t node_encryption_decode(const json_t *from, struct node_encryption *ret, struct why *reterr);

/* Appends a key to `keys`, the list in a poll response. */
void volume_keys_add(json_t *keys, const char *process_id, const char *key_id,
                     const uint8_t key[VOLUME_KEY_BYTES]);
/* Returns false if `keys`, which may be NULL, has no valid entry for this process and key identifier. */
bool volume_keys_find(const json_t *keys, const char *process_id, const char *key_id,
                      uint8_t ret[VOLUME_KEY_BYTES]);
/* Overwrites the keys in `keys`, which may be NULL, before the list is freed. */
void volume_keys_wipe(const json_t *keys);

#endif
