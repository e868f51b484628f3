#include "controlplane/store/row.h"

#include <string.h>

#include "common/invariant.h"

static int place_in_row(sqlite3_stmt *q, const char *column)
{
    int i = 0, n = sqlite3_column_count(q);

    while (i < n && strcmp(sqlite3_column_name(q, i), column) != 0)
        i++;
    INVARIANT(i < n);
    return i;
}

const char *row_text(sqlite3_stmt *q, const char *column)
{
    return (const char *)sqlite3_column_text(q, place_in_row(q, column));
}

int64_t row_int(sqlite3_stmt *q, const char *column)
{
    return sqlite3_column_int64(q, place_in_row(q, column));
}

struct slice row_bytes(sqlite3_stmt *q, const char *column)
{
    int place = place_in_row(q, column);
    const void *p = sqlite3_column_blob(q, place);

    return slice_make(p, p ? (size_t)sqlite3_column_bytes(q, place) : 0);
}

sqlite3_value *row_value(sqlite3_stmt *q, const char *column)
{
    return sqlite3_column_value(q, place_in_row(q, column));
}
