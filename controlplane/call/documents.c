#include "controlplane/call/documents.h"

#include <stdlib.h>

#include "common/hex.h"
#include "common/log.h"
#include "common/rng.h"
#include "common/text.h"
#include "common/uuid.h"

const json_t *document_find(struct call *c, const char *arn)
{
    return store_document(c->store, document_kind_of(arn), arn);
}

const char **document_list_keys(struct call *c, const json_t *object, const char *prefix, size_t *ret_n)
{
    const char **keys = arena_array(c->arena, json_object_size(object) + 1, sizeof(*keys)), *key;
    json_t *value;

    *ret_n = 0;
    json_object_foreach ((json_t *)(uintptr_t)object, key, value)
        if (text_has_prefix(key, prefix))
            keys[(*ret_n)++] = arena_printf(c->arena, "%s", key); /* also when it is removed meanwhile */
    qsort(keys, *ret_n, sizeof(*keys), text_compare);
    return keys;
}

const char **document_list(struct call *c, enum document_kind kind, const char *prefix, size_t *ret_n)
{
    return document_list_keys(c, store_documents(c->store, kind), prefix, ret_n);
}

json_t *document_copy_without(const json_t *document, const char *member)
{
    json_t *copy = json_deep_copy(document);

    json_object_del(copy, member);
    return copy;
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

    *ret = (struct page){ .max = (int)target_number(c, most, 1, limit, limit), .token = token };
    if (text && !page_token_parse(c, str_of(text), &ret->after))
        target_refuse(c, wrong,
                      "%s: the pagination token is not valid. Use the token from the previous response.",
                      token);
    return !call_refused(c);
}

const char *document_make_random(struct call *c, const char *alphabet, size_t n)
{
    char *text = arena_alloc(c->arena, n + 1);

    rng_system(text, n);
    for (size_t i = 0; i < n; i++)
        text[i] = alphabet[(uint8_t)text[i] % strlen(alphabet)];
    return text;
}

const char *entity_id(struct call *c, const char *prefix, unsigned digits)
{
    return arena_printf(c->arena, "%s%s", prefix,
                        document_make_random(c, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567", digits));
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

bool document_load_sealing_key(struct call *c, const char *type, uint8_t ret[SEAL_KEY_BYTES])
{
    struct why reason;

    if (!seal_key(c->config->data_dir, ret, &reason))
        return true;
    log_event(LOG_ERROR, "keys_unusable", "reason=\"%s\"", reason.text);
    call_refuse(c, 500, type, "",
                "klammd cannot load the encryption key that protects its stored keys and secrets. See the "
                "klammd log for the cause.");
    return false;
}

bool document_list_has(const json_t *list, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), value))
            return true;
    return false;
}
