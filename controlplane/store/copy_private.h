/* copy_private - what a store and a replica share about generations (copy.h) and positions. */
#ifndef KLAMM_CONTROLPLANE_STORE_COPY_PRIVATE_H
#define KLAMM_CONTROLPLANE_STORE_COPY_PRIVATE_H

#include <sqlite3.h>
#include <stdint.h>

#include "controlplane/store/replica.h"

/* The rows of store_begin_generation, for a generation above `newest`. Returns SQLite's status. */
int store_write_generation(sqlite3 *db, int64_t now_ms, int64_t newest);
/* Returns 0 if there is no such counter. */
int64_t store_read_counter(sqlite3 *db, const char *name);
/* Leaves `ret` unchanged if the database has never been replicated. */
err_t store_read_position(sqlite3 *db, struct replica_position *ret, struct why *reterr);

#endif
