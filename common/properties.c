#include "common/properties.h"

#include "common/buf.h"
#include "common/fs.h"
#include "common/hex.h"
#include "common/map.h"
#include "common/text.h"
#include "common/utf8.h"

enum { FILE_BYTES_MAX = 1024 * 1024 };

struct entry {
    char *key, *value;
};

struct properties {
    struct entry *entries;
    size_t n, capacity;
    struct map positions; /* by key: the index in `entries` plus one */
};

/* Reads one logical line at a time; a bad escape marks it. */
struct reader {
    const char *p, *end;
    unsigned line;
    bool bad;
    bool latin1; /* bytes above 127 are letters, not parts of UTF-8 */
};

struct properties *properties_new(void)
{
    return mem_new(struct properties);
}

struct properties *properties_free(struct properties *p)
{
    if (!p)
        return NULL;
    for (size_t i = 0; i < p->n; i++) {
        mem_free(p->entries[i].key);
        mem_free(p->entries[i].value);
    }
    mem_free(p->entries);
    map_done(&p->positions);
    mem_free(p);
    return NULL;
}

static struct entry *find(const struct properties *p, const char *key)
{
    uintptr_t position = (uintptr_t)map_get_str(&p->positions, str_of(key));

    return position ? &p->entries[position - 1] : NULL;
}

static void index_entry(struct properties *p, size_t i)
{
    (void)map_set(&p->positions, p->entries[i].key, strlen(p->entries[i].key), (void *)(uintptr_t)(i + 1));
}

const char *properties_get(const struct properties *p, const char *key)
{
    const struct entry *e = find(p, key);

    return e ? e->value : NULL;
}

void properties_set(struct properties *p, const char *key, const char *value)
{
    struct entry *e = find(p, key);

    if (e) {
        mem_free(e->value);
        e->value = mem_strdup(value);
        return;
    }
    MEM_MAKE_ROOM(p->entries, p->n, p->capacity, 32);
    p->entries[p->n++] = (struct entry){ mem_strdup(key), mem_strdup(value) };
    index_entry(p, p->n - 1);
}

void properties_remove(struct properties *p, const char *key)
{
    struct entry *e = find(p, key);

    if (!e)
        return;
    (void)map_remove(&p->positions, key, strlen(key));
    mem_free(e->key);
    mem_free(e->value);
    p->n--;
    memmove(e, e + 1, (size_t)(p->entries + p->n - e) * sizeof(*e));
    for (size_t i = (size_t)(e - p->entries); i < p->n; i++)
        index_entry(p, i);
}

size_t properties_n(const struct properties *p)
{
    return p->n;
}

const char *properties_key(const struct properties *p, size_t i)
{
    return p->entries[i].key;
}

const char *properties_value(const struct properties *p, size_t i)
{
    return p->entries[i].value;
}

static bool blank(char c)
{
    return c == ' ' || c == '\t' || c == '\f';
}

static bool line_end(char c)
{
    return c == '\n' || c == '\r';
}

static void skip_blanks(struct reader *r)
{
    while (r->p < r->end && blank(*r->p))
        r->p++;
}

/* One line terminator: \n, \r or \r\n. */
static void skip_line_end(struct reader *r)
{
    if (r->p < r->end && *r->p == '\r')
        r->p++;
    else if (r->p < r->end && *r->p == '\n')
        r->p++;
    if (r->p < r->end && r->p[-1] == '\r' && *r->p == '\n')
        r->p++;
    r->line++;
}

static void put_utf8(struct buf *b, unsigned c)
{
    if (c < 0x80) {
        buf_put_u8(b, (uint8_t)c);
    } else if (c < 0x800) {
        buf_put_u8(b, (uint8_t)(0xc0 | c >> 6));
        buf_put_u8(b, (uint8_t)(0x80 | (c & 0x3f)));
    } else if (c >= 0x10000) {
        buf_put_u8(b, (uint8_t)(0xf0 | c >> 18));
        buf_put_u8(b, (uint8_t)(0x80 | (c >> 12 & 0x3f)));
        buf_put_u8(b, (uint8_t)(0x80 | (c >> 6 & 0x3f)));
        buf_put_u8(b, (uint8_t)(0x80 | (c & 0x3f)));
    } else {
        buf_put_u8(b, (uint8_t)(0xe0 | c >> 12));
        buf_put_u8(b, (uint8_t)(0x80 | (c >> 6 & 0x3f)));
        buf_put_u8(b, (uint8_t)(0x80 | (c & 0x3f)));
    }
}

/* Four hexadecimal digits; 0, which stands for nothing, when they are none. */
static unsigned read_unit(struct reader *r)
{
    unsigned c = 0;

    for (int i = 0; i < 4; i++, r->p++) {
        int digit = r->p < r->end ? hex_parse_digit(*r->p) : -1;

        if (digit < 0)
            return 0;
        c = c << 4 | (unsigned)digit;
    }
    return c;
}

/* \uXXXX; what lies beyond takes two of them, as in UTF-16. */
static void read_unicode(struct reader *r, struct buf *ret)
{
    unsigned c = read_unit(r), low = 0;

    if (c >= 0xd800 && c < 0xdc00 && r->end - r->p >= 2 && r->p[0] == '\\' && r->p[1] == 'u') {
        r->p += 2;
        low = read_unit(r);
        c = low >= 0xdc00 && low < 0xe000 ? 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00) : 0;
    }
    if (!c || (c >= 0xd800 && c < 0xe000)) {
        r->bad = true;
        return;
    }
    put_utf8(ret, c);
}

/* What stands behind a backslash. */
static void read_escape(struct reader *r, struct buf *ret)
{
    static const char names[] = "tnrf", values[] = "\t\n\r\f";
    const char *at;

    if (r->p == r->end)
        return;
    if (line_end(*r->p)) {
        skip_line_end(r);
        skip_blanks(r);
        return;
    }
    if (*r->p == 'u') {
        r->p++;
        read_unicode(r, ret);
        return;
    }
    at = strchr(names, *r->p);
    buf_put_u8(ret, (uint8_t)(at && *at ? values[at - names] : *r->p));
    r->p++;
}

/* Up to the end of the logical line, or of the key. */
static void read_part(struct reader *r, bool key, struct buf *ret)
{
    while (r->p < r->end && !line_end(*r->p) && !r->bad) {
        char c = *r->p;

        if (key && (blank(c) || c == '=' || c == ':'))
            return;
        r->p++;
        if (c == '\\')
            read_escape(r, ret);
        else if (c && r->latin1)
            put_utf8(ret, (uint8_t)c);
        else if (c)
            buf_put_u8(ret, (uint8_t)c);
        else
            r->bad = true;
    }
}

/* Blanks, also where lines are joined. */
static void skip_to_text(struct reader *r)
{
    skip_blanks(r);
    while (r->end - r->p >= 2 && r->p[0] == '\\' && line_end(r->p[1])) {
        r->p++;
        skip_line_end(r);
        skip_blanks(r);
    }
}

static void skip_separator(struct reader *r)
{
    skip_to_text(r);
    if (r->p < r->end && (*r->p == '=' || *r->p == ':'))
        r->p++;
    skip_to_text(r);
}

static void read_line(struct reader *r, struct properties *p)
{
    OWNED_BUF key = { 0 }, value = { 0 };

    skip_to_text(r);
    if (r->p < r->end && (*r->p == '#' || *r->p == '!')) {
        while (r->p < r->end && !line_end(*r->p))
            r->p++;
    } else if (r->p < r->end && !line_end(*r->p)) {
        read_part(r, true, &key);
        skip_separator(r);
        read_part(r, false, &value);
        if (!r->bad)
            properties_set(p, buf_text(&key), buf_text(&value));
    }
    if (!r->bad && r->p < r->end)
        skip_line_end(r);
}

static bool is_utf8(struct str text)
{
    for (size_t at = 0, begin = 0; at < text.n; begin = at)
        if (utf8_next(text, &at) == 0xfffd && at == begin + 1) /* a byte that begins nothing */
            return false;
    return true;
}

err_t properties_parse(struct str text, struct properties **ret, struct why *reterr)
{
    OWNED(properties) p = properties_new();
    struct reader r = { text.p, text.p + text.n, 1, false, !is_utf8(text) };

    /* Editors can start a file with a byte order mark. */
    if (str_has_prefix(text, "\xff\xfe") || str_has_prefix(text, "\xfe\xff"))
        return why(reterr, ERR_MALFORMED, "the file is encoded as UTF-16; save it as UTF-8");
    if (str_has_prefix(text, "\xef\xbb\xbf"))
        r.p += 3;
    while (r.p < r.end && !r.bad)
        read_line(&r, p);
    if (r.bad)
        return why(reterr, ERR_MALFORMED,
                   "line %u: invalid \\u escape or NUL byte; \\u must be followed by four hexadecimal digits "
                   "that encode a character other than 0000", r.line);
    *ret = p;
    p = NULL;
    return ERR_OK;
}

err_t properties_read(const char *path, struct properties **ret, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    struct why inner;
    err_t e = fs_read_all(fs_posix(), path, FILE_BYTES_MAX, &text);

    if (e)
        return why(reterr, e, "%s: %s", path, fs_error_text(e));
    e = properties_parse(str_make((const char *)text.p, text.n), ret, &inner);
    return e ? why(reterr, e, "%s: %s", path, inner.text) : ERR_OK;
}
