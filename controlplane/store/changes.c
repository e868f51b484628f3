#include "controlplane/store/changes.h"

#include "common/invariant.h"

static void put_bytes(struct buf *to, const void *p, size_t n)
{
    INVARIANT(n <= INT32_MAX);
    buf_put_uvarint(to, (uint32_t)n);
    if (n)
        buf_put(to, p, n);
}

static struct slice take_bytes(struct cursor *c)
{
    uint32_t n = cursor_uvarint(c);
    const uint8_t *p = cursor_take(c, n);

    return slice_make(p, p ? n : 0);
}

static struct str take_name(struct cursor *c)
{
    struct slice bytes = take_bytes(c);

    return str_make((const char *)bytes.p, bytes.n);
}

void change_put_identity(struct buf *to, const char *table, struct slice key)
{
    put_bytes(to, table, strlen(table));
    put_bytes(to, key.p, key.n);
}

void change_put_row(struct buf *to, struct slice row)
{
    put_bytes(to, row.p, row.n);
}

void change_put_field(struct buf *to, const char *name, sqlite3_value *value)
{
    int type = sqlite3_value_type(value);

    INVARIANT(type != SQLITE_FLOAT); /* no table has such a column */
    put_bytes(to, name, strlen(name));
    if (type == SQLITE_NULL) {
        buf_put_u8(to, 'n');
    } else if (type == SQLITE_INTEGER) {
        buf_put_u8(to, 'i');
        buf_put_varlong(to, sqlite3_value_int64(value));
    } else {
        const void *p = sqlite3_value_blob(value);

        buf_put_u8(to, type == SQLITE_TEXT ? 't' : 'b');
        put_bytes(to, p, (size_t)sqlite3_value_bytes(value));
    }
}

bool change_next(struct cursor *c, struct change *ret)
{
    const uint8_t *start = c->p;

    if (!cursor_left(c))
        return false;
    ret->table = take_name(c);
    ret->key = take_bytes(c);
    ret->identity = slice_make(start, (size_t)(c->p - start));
    ret->row = take_bytes(c);
    ret->encoded = slice_make(start, (size_t)(c->p - start));
    return !cursor_bad(c);
}

bool change_next_field(struct cursor *c, struct change_field *ret)
{
    if (!cursor_left(c))
        return false;
    *ret = (struct change_field){ .name = take_name(c) };
    ret->type = (char)cursor_u8(c);
    if (ret->type == 'i')
        ret->number = cursor_varlong(c);
    else if (ret->type == 't' || ret->type == 'b')
        ret->bytes = take_bytes(c);
    else if (ret->type != 'n')
        cursor_fail(c);
    return !cursor_bad(c);
}

int change_bind_field(sqlite3_stmt *q, int parameter, const struct change_field *f)
{
    switch (f->type) {
    case 'i':
        return sqlite3_bind_int64(q, parameter, f->number);
    case 't':
        return sqlite3_bind_text64(q, parameter, (const char *)f->bytes.p, f->bytes.n, SQLITE_STATIC,
                                   SQLITE_UTF8);
    case 'b':
        return sqlite3_bind_blob64(q, parameter, f->bytes.p, f->bytes.n, SQLITE_STATIC);
    default:
        return sqlite3_bind_null(q, parameter);
    }
}
