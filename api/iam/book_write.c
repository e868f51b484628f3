#include "api/iam/book.h"

#include "common/base64.h"

enum { DAY_MS = 86400000 };

static json_t *text_of(struct str s)
{
    return json_stringn(s.p ? s.p : "", s.n);
}

/* jansson counts references even of what it only reads. */
static json_t *shared(const json_t *v)
{
    return json_incref((json_t *)(uintptr_t)v);
}

json_t *iam_book_new(struct str region, struct str cluster_arn, const uint8_t seal[IAM_KEY_BYTES])
{
    OWNED_BUF text = { 0 };

    base64_put(&text, slice_make(seal, IAM_KEY_BYTES));
    return json_pack("{s:i, s:o, s:o, s:s, s:[], s:[]}", "version", IAM_BOOK_VERSION, "region",
                     text_of(region), "cluster", text_of(cluster_arn), "seal", buf_text(&text),
                     "keys", "principals");
}

json_t *iam_book_key_new(struct str region, struct str id, struct str principal, struct str secret,
                         int64_t now_ms)
{
    json_t *signing =
        iam_signing_keys(secret, region, now_ms - DAY_MS, now_ms + (int64_t)IAM_BOOK_DAYS * DAY_MS);

    return json_pack("{s:o, s:o, s:o}", "id", text_of(id), "principal", text_of(principal), "signing",
                     signing);
}

void iam_book_add_key(json_t *book, struct str id, struct str principal, struct str secret,
                      int64_t now_ms)
{
    struct str region = str_of(json_string_value(json_object_get(book, "region")));

    (void)json_array_append_new(json_object_get(book, "keys"),
                                iam_book_key_new(region, id, principal, secret, now_ms));
}

json_t *iam_book_principal_new(const struct iam_book_principal *p)
{
    json_t *o = json_pack("{s:o, s:o, s:o, s:b, s:o, s:o}", "arn", text_of(p->arn), "name",
                          text_of(p->name), "id", text_of(p->id), "admin", p->admin, "tags",
                          p->tags ? shared(p->tags) : json_object(), "policies",
                          p->policies ? shared(p->policies) : json_array());

    if (p->created_ms)
        (void)json_object_set_new(o, "created", json_integer(p->created_ms));
    if (p->boundary)
        (void)json_object_set_new(o, "boundary", shared(p->boundary));
    return o;
}

void iam_book_add_principal(json_t *book, const struct iam_book_principal *p)
{
    (void)json_array_append_new(json_object_get(book, "principals"), iam_book_principal_new(p));
}

void iam_book_set_resource(json_t *book, const json_t *document)
{
    (void)json_object_set_new(book, "resource", shared(document));
}

void iam_book_write(const json_t *book, struct buf *ret)
{
    char *text = json_dumps(book, JSON_COMPACT | JSON_SORT_KEYS);

    buf_put_text(ret, text ? text : "");
    free(text);
}
