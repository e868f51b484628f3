/* identities - the certificates of a cluster's processes.
 *
 * Every cluster has an authority of its own, which signs what its nodes show each other and what the agents
 * show them: whoever has such a certificate may do everything in that cluster, and nothing in another. What
 * brokers show to clients is signed by klammd's authority (ca.h), which clients trust.
 *
 * They are kept in the store (store/documents.h), the keys sealed (controlplane/store/seal.h), and made anew
 * when two thirds of their life are over: nodes take a new one without a restart. The cluster's CA is
 * renewed in the same way, with the same key. A process also gets new keys when it is placed on another node,
 * and a broker when klammd's CA is rotated. node_keys.h describes which keys are revoked. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_IDENTITIES_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_IDENTITIES_H

#include "controlplane/config/config.h"
#include "controlplane/fleet/security/ca.h"
#include "controlplane/store/seal.h"
#include "controlplane/store/store.h"

/* All borrowed. */
struct identities {
    const struct ca *ca;
    const uint8_t *seal; /* SEAL_KEY_BYTES */
    int64_t lifetime_s;
    struct listener_domains domains;
};

/* Makes what is missing, of another address or old, in a transaction of its own. What is new the agents
 * are told with their polls. `ret_again_ms`: look again after so long; 0: need not. An error: the store is
 * broken. */
err_t identities_look(const struct identities *i, struct store *s, struct cluster *c, int64_t now_ms,
                      int64_t *ret_again_ms, struct why *reterr);

/* Puts the files of a process (api/agent/messages.h) into `to`, and tells since which revision they are so.
 * False: it has no certificate yet, or none that can be opened. */
bool identities_files(const struct identities *i, struct store *s, const struct process *p, json_t *to,
                      int64_t *ret_revision);

/* Of the newest files of `c`; 0: there are none. */
int64_t identities_revision(struct store *s, const struct cluster *c);

/* Whether the processes of `c` need such files. */
bool identities_needed(struct store *s, const struct cluster *c);

/* What all brokers of `c` are handed beside that is another one, named by its hash: the agents are told. An
 * error: the store is broken. */
err_t identities_hand(struct store *s, struct cluster *c, const char *hash, struct why *reterr);

/* Returns the revision since which the files of the process hold a certificate for clients from the CA that
 * signs now. 0: it has no such certificate at all; INT64_MAX: it still has one from another CA. */
int64_t identities_issuer_revision(const struct ca *ca, struct store *s, const struct process *p);
/* Whether the process has a key that a removed node may also hold, and that cannot be revoked yet. */
bool identities_has_shared_key(struct store *s, const struct process *p);

/* Between store_begin and store_commit: those of a cluster that goes. */
void identities_forget(struct store *s, const struct cluster *c);

#endif
