/* node_keys - the record of every key that a cluster's internal CA has certified, and which are revoked.
 *
 * A key belongs to one process on one node. It stays in the record until its certificate has expired, also
 * after a renewal has replaced it. It is revoked, permanently, when its node is removed, when its process is
 * placed on another node, or when its process has been deleted.
 *
 * The record is an object in the cluster's document (identities.h):
 *
 *   {SHA-256 of the SubjectPublicKeyInfo: {process, host, expiresMs, revoked, replacedIn, revokeAtMs}} */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_NODE_KEYS_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_NODE_KEYS_H

#include <openssl/x509.h>

#include "controlplane/store/store.h"

/* The file that lists the revoked keys, one hash per line. */
#define NODE_KEYS_FILE "revoked-nodes"

/* The time that a process is given to load a new key after its agent has written the file. Brokers of
 * earlier releases do not confirm that, and look at their files every 10 s. */
enum { NODE_KEYS_RELOAD_MS = 12000 };

/* Records the key of `certificate`. `process` is a name such as "broker-1".
 *
 * If `replaced_in` is not 0, another node may hold a copy of the key, and the files of that revision replace
 * it. The key is then revoked shortly after the process has received those files, and not earlier, because
 * that would cut the process off. */
void node_keys_add(json_t *keys, const X509 *certificate, const char *process, const char *host,
                   int64_t replaced_in);

/* Returns the time until node_keys_update has something to do, at most `longest_ms`; 0: now. */
int64_t node_keys_due_in_ms(json_t *keys, struct store *s, const struct cluster *c, int64_t now_ms,
                            int64_t longest_ms);
/* Revokes the keys that are due, and forgets those that have expired. */
void node_keys_update(json_t *keys, struct store *s, const struct cluster *c, int64_t now_ms);

/* Returns the content of NODE_KEYS_FILE as a new JSON string. `keys` may be NULL. */
json_t *node_keys_list_revoked(json_t *keys);

/* Whether `process` has a key that may have been copied and that is not revoked yet. */
bool node_keys_has_shared(json_t *keys, const char *process);

#endif
