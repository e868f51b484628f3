/* operations - the history of cluster operations, most of which is only on disk.
 *
 * Memory holds the unfinished operations, each cluster's newest one, and the OPERATIONS_CACHED others that
 * were used last. A pointer to one of those others stays valid until that many more have been looked up or
 * superseded, so it must not be kept beyond the current request or step.
 *
 * A fork keeps all its operations in memory, and never reads others. If the database cannot be read, the
 * store is broken, as after a failed commit. */
#ifndef KLAMM_CONTROLPLANE_STORE_OPERATIONS_H
#define KLAMM_CONTROLPLANE_STORE_OPERATIONS_H

#include "controlplane/store/store.h"

enum { OPERATIONS_CACHED = 256 };

/* Walks over stored operations, newest first. The public members are valid until the next step. */
struct operation_cursor {
    unsigned number; /* its position among all operations, from 1 */
    const char *cluster_arn;
    /* private */
    struct store *store;
    struct sqlite3_stmt *rows;
    struct operation *loaded;
};

/* With a `cluster_arn`, the cost depends only on that cluster's operations; NULL selects all clusters. A
 * `plan_member` other than NULL selects the operations whose plan has it. The store must not be a fork. */
struct operation_cursor *operation_cursor_new(struct store *s, const char *cluster_arn,
                                              const char *plan_member);
bool operation_cursor_next(struct operation_cursor *cursor);
/* Returns the current operation, which is valid until the next step. */
const struct operation *operation_cursor_read(struct operation_cursor *cursor);
struct operation_cursor *operation_cursor_free(struct operation_cursor *cursor);
DEFINE_OWNED(operation_cursor)

/* Returns a borrowed object with the number of stored operations by type and then by the name of their state.
 * A number can be 0. */
json_t *store_count_operations(struct store *s);

#endif
