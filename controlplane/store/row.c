#include "controlplane/store/row.h"

#include <stdarg.h>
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

sqlite3_stmt *row_prepare(sqlite3 *db, const char *sql, const char *types, ...)
{
    sqlite3_stmt *q = NULL;
    va_list args;

    if (!db || sqlite3_prepare_v2(db, sql, -1, &q, NULL))
        return NULL;
    va_start(args, types);
    for (int i = 0; types[i]; i++) {
        if (types[i] == 's')
            sqlite3_bind_text(q, i + 1, va_arg(args, const char *), -1, SQLITE_TRANSIENT);
        else
            sqlite3_bind_int64(q, i + 1, va_arg(args, int64_t));
    }
    va_end(args);
    return q;
}
