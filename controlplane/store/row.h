/* row - a row of a SELECT, read by the names of its columns, so that a statement which gets another
 * column shifts none. A name that the statement does not have is a mistake of ours. */
#ifndef KLAMM_CONTROLPLANE_STORE_ROW_H
#define KLAMM_CONTROLPLANE_STORE_ROW_H

#include <sqlite3.h>
#include <stdint.h>

#include "common/slice.h"

/* NULL for null; lives until the next step. */
const char *row_text(sqlite3_stmt *q, const char *column);
int64_t row_int(sqlite3_stmt *q, const char *column);
/* A BLOB; lives until the next step. */
struct slice row_bytes(sqlite3_stmt *q, const char *column);
/* Lives until the next step. */
sqlite3_value *row_value(sqlite3_stmt *q, const char *column);

/* Prepares a statement and binds its parameters, one for each letter of `types`: s for text, which may be
 * NULL, and i for an int64_t. Returns NULL on failure, or if `db` is NULL. */
sqlite3_stmt *row_prepare(sqlite3 *db, const char *sql, const char *types, ...);

#endif
