/* tables - reads and writes any row of the store's database as a change (changes.h).
 *
 * The tables and their columns are taken from the database, so a migration needs no code here. The table
 * `replica` is left out, because it describes one machine's copy. Errors are those of store_error. */
#ifndef KLAMM_CONTROLPLANE_STORE_TABLES_H
#define KLAMM_CONTROLPLANE_STORE_TABLES_H

#include "common/err.h"
#include "controlplane/store/changes.h"

struct table {
    char *name;
    char **columns;
    bool *is_key; /* per column */
    int columns_n;
    bool has_rowid;
    sqlite3_stmt *select, *delete, *insert;
    char *insert_sql;
};

struct tables {
    sqlite3 *db;
    struct table *all;
    size_t n;
};

/* Call tables_done even after a failure, and before the database is closed. */
err_t tables_load(struct tables *t, sqlite3 *db, struct why *reterr);
void tables_done(struct tables *t);
/* NULL if there is no such table. */
struct table *tables_find(const struct tables *t, struct str name);

/* Appends the present state of the row that `identity` denotes, or its deletion. */
err_t tables_read_row(struct tables *t, struct slice identity, struct buf *to, struct why *reterr);
/* Calls `visit` with a change for every row; its error ends the walk. */
typedef err_t (*tables_visit_fn)(void *ctx, struct slice change, struct why *reterr);
err_t tables_read_all(struct tables *t, tables_visit_fn visit, void *ctx, struct why *reterr);

/* Both need an open transaction, and foreign keys turned off: the changes include cascaded deletions.
 * ERR_MALFORMED: the changes cannot be decoded, or do not fit the schema. */
err_t tables_apply(struct tables *t, struct slice changes, struct why *reterr);
err_t tables_clear(struct tables *t, struct why *reterr);

#endif
