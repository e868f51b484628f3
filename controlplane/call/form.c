#include "controlplane/call/form.h"

#include <stdlib.h>

#include "api/aws/sigv4.h"
#include "common/mem.h"

#define LIST "member"

static bool is_number(const char *text)
{
    return *text && !text[strspn(text, "0123456789")];
}

/* --- in --- */

/* "Tags.member.1.Key" from `o` down, an object at each level. */
static err_t put(json_t *o, struct str name, const char *value, unsigned depth_max)
{
    for (unsigned depth = 0; depth < depth_max; depth++) {
        struct str part = uri_cut(&name, '.');
        json_t *next;

        if (!part.n)
            return ERR_MALFORMED;
        if (!name.n)
            return json_object_setn_new(o, part.p, part.n, json_string(value)) ? ERR_MALFORMED
                                                                               : ERR_OK;
        next = json_object_getn(o, part.p, part.n);
        if (!next) {
            next = json_object();
            if (json_object_setn_new(o, part.p, part.n, next))
                return ERR_MALFORMED;
        }
        if (!json_is_object(next))
            return ERR_MALFORMED;
        o = next;
    }
    return ERR_MALFORMED;
}

static err_t put_pair(json_t *o, struct str pair, unsigned depth_max)
{
    struct str name = uri_cut(&pair, '=');
    OWNED_BUF plain_name = { 0 };
    OWNED_BUF value = { 0 };

    if (uri_decode(name, true, &plain_name) || uri_decode(pair, true, &value))
        return ERR_MALFORMED;
    return put(o, str_make((char *)plain_name.p, plain_name.n), buf_text(&value), depth_max);
}

static int by_number(const void *a, const void *b)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    size_t n = strlen(x), m = strlen(y);

    return n != m ? (n > m) - (n < m) : strcmp(x, y);
}

static json_t *lists_of(json_t *o);

/* {"2": b, "1": a} as [a, b]. NULL: a name is no number. */
static json_t *list_of(json_t *items)
{
    OWNED_MEM const char **numbers =
        mem_resize_array(NULL, json_object_size(items) + 1, sizeof(*numbers));
    json_t *list = json_array(), *item;
    const char *number;
    size_t n = 0;

    json_object_foreach (items, number, item)
        if (is_number(number))
            numbers[n++] = number;
    qsort(numbers, n, sizeof(*numbers), by_number);
    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, lists_of(json_object_get(items, numbers[i])));
    if (n == json_object_size(items))
        return list;
    json_decref(list);
    return NULL;
}

/* A copy in which {"member": {"1": ..}} has become a list; what is no such list is left out. */
static json_t *lists_of(json_t *o)
{
    json_t *items = json_object_get(o, LIST), *copy, *value;
    const char *name;

    if (!json_is_object(o))
        return json_incref(o);
    if (json_is_object(items) && json_object_size(o) == 1)
        return list_of(items);
    copy = json_object();
    json_object_foreach (o, name, value)
        json_object_set_new(copy, name, lists_of(value));
    return copy;
}

json_t *form_read(struct str form, struct why *reterr)
{
    return form_read_limited(form, FORM_PAIRS_MAX, FORM_DEPTH_MAX, reterr);
}

json_t *form_read_limited(struct str form, unsigned pairs_max, unsigned depth_max, struct why *reterr)
{
    json_t *o = json_object(), *ret = NULL;
    err_t e = ERR_OK;

    for (unsigned n = 0; !e && form.n; n++) {
        struct str pair = uri_cut(&form, '&');

        if (n == pairs_max)
            e = why(reterr, ERR_TOO_LARGE, "The request has more than %u parameters.", pairs_max);
        else if (pair.n && put_pair(o, pair, depth_max))
            e = why(reterr, ERR_MALFORMED, "The request has a malformed parameter: %.*s",
                    (int)(pair.n < 80 ? pair.n : 80), pair.p);
    }
    if (!e && json_is_object(json_object_get(o, LIST)))
        e = why(reterr, ERR_MALFORMED, "The request has a malformed parameter: " LIST ".");
    if (!e)
        ret = lists_of(o);
    json_decref(o);
    return ret;
}

/* --- out --- */

static bool is_utf8(struct str s)
{
    json_auto_t *text = json_stringn(s.p ? s.p : "", s.n);

    return text != NULL;
}

/* Always well-formed: what is not UTF-8 (refusals quote it) becomes character references byte by
 * byte. */
void form_print_text(struct buf *b, struct str s)
{
    bool utf8 = is_utf8(s);

    for (size_t i = 0; i < s.n; i++) {
        uint8_t c = (uint8_t)s.p[i];

        if (c == '<' || c == '>' || c == '&' || c == '"' || c == 0x7f || (c > 0x7f && !utf8) ||
            c == '\n' || c == '\r' || c == '\t')
            buf_printf(b, "&#%u;", c);
        else
            buf_put_u8(b, c >= ' ' ? c : '?');
    }
}

static void print_value(const json_t *v, struct buf *b)
{
    size_t i;
    json_t *item;

    if (json_is_string(v))
        form_print_text(b, str_make(json_string_value(v), json_string_length(v)));
    else if (json_is_integer(v))
        buf_printf(b, "%lld", (long long)json_integer_value(v));
    else if (json_is_boolean(v))
        buf_put_text(b, json_is_true(v) ? "true" : "false");
    else if (json_is_object(v))
        form_print(v, b);
    json_array_foreach(v, i, item)
    {
        buf_put_text(b, "<" LIST ">");
        print_value(item, b);
        buf_put_text(b, "</" LIST ">");
    }
}

void form_print(const json_t *answer, struct buf *ret)
{
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)answer, name, value) {
        if (json_is_null(value))
            continue;
        buf_printf(ret, "<%s>", name);
        print_value(value, ret);
        buf_printf(ret, "</%s>", name);
    }
}
