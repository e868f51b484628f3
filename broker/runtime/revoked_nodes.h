/* revoked_nodes - the revoked keys of the cluster's internal CA, from files/revoked-nodes in the directory of
 * a managed process. The format is that of tls_revoked_parse_keys; an absent file lists no keys. */
#ifndef KLAMM_BROKER_RUNTIME_REVOKED_NODES_H
#define KLAMM_BROKER_RUNTIME_REVOKED_NODES_H

#include <sys/stat.h>

#include "common/buf.h"
#include "common/err.h"

struct revoked_nodes {
    struct buf keys;  /* for tls_revoked_enforce */
    uint64_t edition; /* grows whenever `keys` changes */
    char *path;       /* NULL: the process is not managed */
    struct stat seen;
    err_t error;      /* of the last attempt to load the file */
};

/* `directory` is klamm.managed.directory, or NULL. */
void revoked_nodes_init(struct revoked_nodes *r, const char *directory);
void revoked_nodes_done(struct revoked_nodes *r);
/* Reloads the file if it has changed. While it cannot be loaded, the previous keys stay revoked and the
 * call returns an error; the first failure is logged. */
err_t revoked_nodes_refresh(struct revoked_nodes *r, struct why *reterr);

#endif
