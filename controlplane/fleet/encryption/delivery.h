/* delivery - klammd's side of api/agent/encryption.h: tells agents which volumes to encrypt, sends the data
 * keys that they ask for, and destroys keys that are no longer needed.
 *
 *   E1  a key is committed to the store before its identifier is sent
 *   E2  a plain key is sent only to the node that it was generated for, only while the node's latest report
 *       asks for it, and only while its KMS key is enabled
 *   E3  a destroyed key is also removed from the free pages and the write-ahead log of the database, even if
 *       klammd is killed in between
 *   E4  after a restore, keys that are newer than the backup are recovered when agents report their volumes
 *       (key_chain.h). This ends once all nodes have reported and DELIVERY_RECOVERY_MS have passed.
 *
 * Functions that return an error do so only if the store is broken. */
#ifndef KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_DELIVERY_H
#define KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_DELIVERY_H

#include "controlplane/config/config.h"
#include "controlplane/fleet/encryption/data_keys.h"

#define DELIVERY_RECOVERY_MS ((int64_t)7 * 24 * 3600 * 1000)
enum { DELIVERY_RESEND_MS = 1000 };

struct key_delivery {
    struct key_store keys;
    const struct config *config;
    /* By node name: {reported, wanted, requests, incomplete}. The first two are sets of process IDs, from the
     * node's latest report and poll response. `requests` maps a process ID to {keyId, open, sentMs}. */
    json_t *nodes;
    int64_t scrub_after_ms; /* by the monotonic clock */
};

/* The arguments are borrowed. With `sealing` NULL, no key is ever generated or sent. */
void key_delivery_init(struct key_delivery *d, struct store *s, const struct config *config,
                       const uint8_t *sealing);
void key_delivery_done(struct key_delivery *d);

/* Reads a node's report, after its processes have been updated from it. If the store cannot be changed, only
 * requests for existing keys take effect. Sets `*ret_news` if the reconciler should run. */
err_t key_delivery_take_report(struct key_delivery *d, const struct node *n, const json_t *report,
                               bool *ret_news, struct why *reterr);
/* Whether the node's poll should be answered now. */
bool key_delivery_has_news(struct key_delivery *d, const struct node *n);
/* Adds `encryption` to the processes of a poll response, and adds `keys`. A process whose key cannot be
 * stored at the moment is left out. */
err_t key_delivery_answer_poll(struct key_delivery *d, const struct node *n, json_t *response,
                               struct why *reterr);
/* Appends a stored key to the list `keys`, unless it is unknown or its KMS key is not enabled. */
void key_delivery_add_key(struct key_delivery *d, const struct volume_name *volume, const char *key_id,
                          json_t *keys);
/* For the reconciliation loop. Each gives the time after which to call it again; 0: no need. */
err_t key_delivery_look_at_cluster(struct key_delivery *d, const struct cluster *c, int64_t *ret_again_ms,
                                   struct why *reterr);
int64_t key_delivery_look_at_node(const struct key_delivery *d, const struct node *n);
/* For each turn. With `has_orphans`, it also checks the keys of clusters that do not exist. */
err_t key_delivery_look(struct key_delivery *d, bool has_orphans, int64_t *ret_again_ms, struct why *reterr);

#endif
