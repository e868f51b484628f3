/* status - which volumes are to be encrypted, and what agents have reported about them and their nodes.
 *
 * The state of a volume comes only from its agent. It is kept in memory, so it is unknown after klammd
 * starts until the agent has reported. The resource `node-encryption/<name>` holds a node's last report of
 * whether it can encrypt, in the form of api/agent/encryption.h. */
#ifndef KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_STATUS_H
#define KLAMM_CONTROLPLANE_FLEET_ENCRYPTION_STATUS_H

#include "controlplane/config/config.h"
#include "controlplane/fleet/encryption/data_keys.h"

/* The mode for new volumes of the cluster. */
enum encryption_mode encryption_mode_of(struct store *s, const struct config *config,
                                        const struct cluster *c);

/* The last report about the volume on the process's current node; never NULL. */
const struct seen_encryption *encryption_of_process(const struct process *p);
/* Why the volume is not encrypted, or why its state is unknown; NULL if it is encrypted. Borrowed. */
const char *encryption_explain_process(const struct process *p);

void encryption_of_node(struct store *s, const char *name, struct node_encryption *ret);
/* False for a node that has just joined, whose agent may yet turn out to support encryption. */
bool encryption_node_has_reported(struct store *s, const struct node *n);
void encryption_put_node(struct key_store *k, const char *name, const struct node_encryption *facts);
/* ERR_UNSUPPORTED, with a clause that names the node, unless it has reported that it can encrypt. */
err_t encryption_check_node(struct store *s, const char *name, struct why *reterr);
/* For placement: why the node may not get new volumes, to follow "NODE is"; NULL if it may. */
const char *encryption_closed_reason(struct store *s, const struct config *config, const char *name);

/* ERR_CONFLICT: new volumes of the cluster would wait for a KMS key that is not enabled. */
err_t encryption_check_new_volumes(struct store *s, const struct config *config, const struct cluster *c,
                                   int64_t now_ms, struct why *reterr);

struct encryption_counts {
    unsigned all, encrypted, unencrypted, unknown;
};
/* Volumes that are being deleted do not count. */
struct encryption_counts encryption_count(const struct cluster *c);
/* One clause for people, such as "2 of 6 volumes are not encrypted". The caller frees. */
char *encryption_summarize(const struct cluster *c);

/* Something that keeps klammd from sending a cluster's data keys. */
struct encryption_problem {
    const char *code;               /* static text, such as "KmsKeyDisabled" */
    char message[768];              /* the cause, the effect and the remedy */
    const struct process *waiting;  /* a process that is waiting for its key, or NULL */
    bool permanent;
};
/* Returns false if there is none. */
bool encryption_find_problem(struct store *s, const struct cluster *c, int64_t now_ms,
                             struct encryption_problem *ret);

#endif
