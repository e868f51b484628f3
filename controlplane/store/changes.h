/* changes - the encoding of changed rows, in which klammds exchange the content of the store.
 *
 *   changes = change*
 *   change  = bytes(table) bytes(key) bytes(row)     an empty row is a deletion
 *   key     = field*                                 the columns of the primary key
 *   row     = field*                                 all columns, and the rowid if the table has one
 *   field   = bytes(name) type value                 'n': none, 'i': varlong, 't' and 'b': bytes
 *   bytes   = uvarint length, then the content
 *
 * A change holds the whole row, so applying it twice is harmless. Columns are named, so a row of an older
 * schema fits a table to which columns have been added. */
#ifndef KLAMM_CONTROLPLANE_STORE_CHANGES_H
#define KLAMM_CONTROLPLANE_STORE_CHANGES_H

#include <sqlite3.h>

#include "common/buf.h"
#include "common/cursor.h"

/* All members borrow from the encoded bytes. */
struct change {
    struct str table;
    struct slice key, row;
    struct slice identity; /* table and key as encoded: equal exactly for changes of the same row */
    struct slice encoded;
};

struct change_field {
    struct str name;
    char type;
    int64_t number;
    struct slice bytes;
};

void change_put_identity(struct buf *to, const char *table, struct slice key);
/* Completes a change after its identity. */
void change_put_row(struct buf *to, struct slice row);
void change_put_field(struct buf *to, const char *name, sqlite3_value *value);

/* Both return false at the end. They also do for malformed input, and then cursor_bad is true. */
bool change_next(struct cursor *c, struct change *ret);
bool change_next_field(struct cursor *c, struct change_field *ret);

/* The field's bytes must outlive the statement's next step. */
int change_bind_field(sqlite3_stmt *q, int parameter, const struct change_field *f);

#endif
