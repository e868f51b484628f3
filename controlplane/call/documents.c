#include "controlplane/call/documents.h"

#include <stdlib.h>

#include "common/hex.h"
#include "common/rng.h"
#include "common/text.h"
#include "common/uuid.h"

const json_t *document_find(struct call *c, const char *arn)
{
    return store_document(c->store, document_kind_of(arn), arn);
}

const char **document_list(struct call *c, enum document_kind kind, const char *prefix, size_t *ret_n)
{
    json_t *all = store_documents(c->store, kind), *value;
    const char **arns = arena_alloc(c->arena, (json_object_size(all) + 1) * sizeof(*arns)), *arn;

    *ret_n = 0;
    json_object_foreach (all, arn, value)
        if (strncmp(arn, prefix, strlen(prefix)) == 0)
            arns[(*ret_n)++] =
                arena_printf(c->arena, "%s", arn); /* also when it is removed meanwhile */
    qsort(arns, *ret_n, sizeof(*arns), text_compare);
    return arns;
}

json_t *document_with(const json_t *document, json_t *members)
{
    json_t *ret = document ? json_deep_copy(document) : json_object();

    json_object_update(ret, members);
    json_decref(members);
    return ret;
}

const char *document_uuid(struct call *c)
{
    struct uuid id = uuid_random();

    return arena_printf(c->arena, "%s", hex_format_uuid(id.b).text);
}

void document_put_as(struct call *c, enum document_kind kind, const char *name, json_t *document)
{
    store_begin(c->store);
    store_put_document(c->store, kind, name, document);
    call_commit(c);
}

void document_put(struct call *c, const char *arn, json_t *document)
{
    document_put_as(c, document_kind_of(arn), arn, document);
}

void document_remove(struct call *c, const char *arn)
{
    document_put(c, arn, NULL);
}

bool document_page(struct call *c, const char *most, int limit, const char *token,
                   const char *wrong, struct page *ret)
{
    const char *text = target_text(c, token, false);

    *ret = (struct page){ .max = (int)target_number(c, most, 1, limit, limit) };
    if (text && !page_token_parse(c, str_of(text), &ret->after))
        target_refuse(c, wrong,
                      "%s: the pagination token is not valid. Use the token from the previous response.",
                      token);
    return !call_refused(c);
}

const char *entity_id(struct call *c, const char *prefix, unsigned digits)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    uint8_t random[32];

    rng_system(random, sizeof(random));
    for (unsigned i = 0; i < sizeof(random); i++)
        random[i] = (uint8_t)letters[random[i] % 32];
    return arena_printf(c->arena, "%s%.*s", prefix, (int)digits, (const char *)random);
}

json_t *entity_time(json_int_t ms)
{
    time_t seconds = ms / 1000;
    char text[40];
    struct tm tm;

    gmtime_r(&seconds, &tm);
    (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm);
    return json_string(text);
}
