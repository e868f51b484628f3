#include "controlplane/fleet/security/book.h"

#include <openssl/crypto.h>

#include "api/agent/messages.h"
#include "api/iam/book.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/store/access.h"

/* A policy's JSON, new. One that brokers would refuse the whole book for denies everything. */
static json_t *read_policy(const char *text, enum iam_policy_kind kind)
{
    json_t *document = json_loads(text, 0, NULL);
    OWNED(iam_policy) policy = NULL;
    struct why reason = { "" };

    if (document && !iam_policy_read(document, kind, &policy, &reason))
        return document;
    log_event(LOG_ERROR, "policy_unreadable", "reason=\"%s\"", reason.text);
    json_decref(document);
    document = json_pack("{s:s, s:{s:s, s:s, s:s}}", "Version", "2012-10-17", "Statement", "Effect",
                         "Deny", "Action", "*", "Resource", "*");
    if (kind == IAM_RESOURCE_POLICY)
        json_object_set_new(json_object_get(document, "Statement"), "Principal", json_string("*"));
    return document;
}

static json_t *read_inline_policies(const json_t *document)
{
    json_t *policies = json_array(), *text;
    const char *name;

    json_object_foreach (json_object_get(document, "inline"), name, text)
        json_array_append_new(policies, read_policy(json_string_value(text), IAM_IDENTITY_POLICY));
    return policies;
}

static json_t *copy_list(const json_t *document, const char *member)
{
    const json_t *list = json_object_get(document, member);

    return list ? json_deep_copy(list) : json_array();
}

static json_t *make_principal(const struct book_source *from, const char *kind, const json_t *document)
{
    OWNED_MEM char *arn = access_arn(from->config->account_id, kind, document);
    json_t *policies = read_inline_policies(document);
    json_t *entry = iam_book_principal_new(&(struct iam_book_principal){
        .arn = str_of(arn),
        .name = str_of(json_get_text(document, "name")),
        .id = str_of(json_get_text(document, "id")),
        .tags = json_object_get(document, "tags"),
        .policies = policies,
        .created_ms = json_integer_value(json_object_get(document, "created")) });

    json_decref(policies);
    json_object_set_new(entry, "attached", copy_list(document, "attached"));
    json_object_set_new(entry, "groups", copy_list(document, "groups"));
    if (json_get_text(document, "boundary"))
        json_object_set_new(entry, "boundaryArn", json_string(json_get_text(document, "boundary")));
    return entry;
}

static json_t *make_policy(const char *account, const json_t *document)
{
    OWNED_MEM char *arn = access_arn(account, "policy", document);

    return json_pack("{s:s, s:[o]}", "arn", arn, "policies",
                     read_policy(access_policy_text(document), IAM_IDENTITY_POLICY));
}

static json_t *make_key(const struct book_source *from, const char *id, const json_t *key)
{
    const json_t *user = access_find(from->store, "user", json_get_text(key, "user"));
    OWNED_MEM char *arn = user ? access_arn(from->config->account_id, "user", user) : NULL;
    OWNED_BUF secret = { 0 };
    json_t *entry = NULL;

    if (!user || !json_is_true(json_object_get(key, "active")))
        return NULL;
    if (seal_break(from->sealing, id, json_get_text(key, "secret"), &secret))
        log_event(LOG_ERROR, "access_key_unusable",
                  "id=%s reason=\"the key was encrypted by a different klammd installation\"", id);
    else
        entry = iam_book_key_new(str_of(from->config->region), str_of(id), str_of(arn),
                                 str_make((char *)secret.p, secret.n), from->now_ms);
    OPENSSL_cleanse(secret.p, secret.n);
    return entry;
}

json_t *book_entry(const struct book_source *from, const char *kind, const char *name)
{
    const json_t *document = json_object_get(store_identities(from->store, kind), name);

    if (!document)
        return NULL;
    if (strcmp(kind, "access-key") == 0)
        return make_key(from, name, document);
    if (strcmp(kind, "policy") == 0)
        return make_policy(from->config->account_id, document);
    if (strcmp(kind, "group") == 0)
        return json_pack("{s:o, s:o}", "policies", read_inline_policies(document), "attached",
                         copy_list(document, "attached"));
    return make_principal(from, kind, document);
}

static char *make_admin_arn(const struct book_source *from, const struct access_key *k)
{
    return mem_printf("arn:aws:iam::%s:user/%s", from->config->account_id, k->id);
}

json_t *book_admin_entry(const struct book_source *from, const struct access_key *k)
{
    OWNED_MEM char *arn = make_admin_arn(from, k);

    return iam_book_principal_new(&(struct iam_book_principal){
        .arn = str_of(arn), .name = str_of(k->id), .id = str_of(k->id), .admin = true });
}

json_t *book_admin_key_entry(const struct book_source *from, const struct access_key *k)
{
    OWNED_MEM char *arn = make_admin_arn(from, k);

    return iam_book_key_new(str_of(from->config->region), str_of(k->id), str_of(arn), str_of(k->secret),
                            from->now_ms);
}

json_t *book_aws_policy_entry(const char *name)
{
    return make_policy("aws", access_managed(name));
}

static void add_iam_members(json_t *book, const struct cluster *c)
{
    json_t *document = c->policy ? read_policy(c->policy, IAM_RESOURCE_POLICY) : NULL;

    if (document)
        iam_book_set_resource(book, document);
    json_decref(document);
    if (json_object_size(c->tags))
        json_object_set_new(book, "tags", json_deep_copy(c->tags));
    json_object_set_new(book, "journal", json_string(WANTED_IAM_JOURNAL));
}

err_t book_write(struct store *s, const struct config *config, const struct cluster *c, bool uses_iam,
                 int64_t now_ms, struct buf *ret, struct why *reterr)
{
    static const uint8_t placeholder[SEAL_KEY_BYTES];
    uint8_t sealing[SEAL_KEY_BYTES];
    json_t *book;
    err_t e = seal_key(config->data_dir, sealing, reterr);

    if (e)
        return e;
    book = iam_book_new(str_of(config->region), str_of(c->arn), placeholder);
    token_keys_add_to_book(book, s, sealing, c, false, now_ms);
    OPENSSL_cleanse(sealing, sizeof(sealing));
    if (uses_iam)
        add_iam_members(book, c);
    iam_book_write(book, ret);
    json_decref(book);
    return ERR_OK;
}
