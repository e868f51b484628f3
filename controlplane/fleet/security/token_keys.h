/* token_keys - the keys of session tokens (api/iam/token.h): which ones klammd uses, and which ones the nodes
 * of a cluster get. All derive from klammd's sealing key; the store holds no key.
 *
 * A cluster gets a slot of its own while one is free. The removal of a node begins a new generation, which
 * changes the seal of every slot. klammd uses the new generation once all running brokers have it, or after a
 * day. Brokers keep earlier generations until the tokens that use them have expired.
 *
 * An installation counts as upgraded if it had nodes when it first ran this code. Only such an installation
 * uses the seal of earlier releases, so a node cannot force a new installation to fall back to it.
 *
 * The resource "token-keys" is {"upgraded":<ms, or 0>, "slots":{"<cluster UUID>":3}, "removed":<nodes>,
 * "generations":[{"since":<ms>, "revision":<of the store>}]}. A generation is named by its time, and is 0
 * before the first removal. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_TOKEN_KEYS_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_TOKEN_KEYS_H

#include "api/iam/token.h"
#include "controlplane/store/seal.h"
#include "controlplane/store/store.h"

/* Brings the resource up to date, in a transaction of its own, and gives `c` a slot. Call it before an IAM
 * file is written, and at startup with a NULL `c`. An error means that the store is broken. */
err_t token_keys_update(struct store *s, const struct cluster *c, int64_t now_ms, struct why *reterr);
bool token_keys_has_slot(struct store *s, const struct cluster *c);

/* Returns the keys with which klammd issues and opens tokens now. Does not write to the store. */
void token_keys_issuer(struct store *s, const uint8_t sealing[SEAL_KEY_BYTES], int64_t now_ms,
                       struct iam_token_issuer *ret);

/* Sets "seal" and "sessions" in an IAM file of `c`. `legacy`: a program of an earlier release may read it. */
void token_keys_add_to_book(json_t *book, struct store *s, const uint8_t sealing[SEAL_KEY_BYTES],
                            const struct cluster *c, bool legacy, int64_t now_ms);

#endif
