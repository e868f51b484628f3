#include "controlplane/fleet/security/book.h"

#include <openssl/crypto.h>

#include "api/iam/book.h"
#include "common/log.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/store/access.h"

enum { DAY_MS = 86400 * 1000, ACCESS_BITS = 48 };

struct writer {
    struct store *store;
    const struct config *config;
    int64_t now_ms;
    uint8_t sealing[SEAL_KEY_BYTES];
    json_t *book;
};

int64_t book_revision(const struct store *s, int64_t now_ms)
{
    return (now_ms / DAY_MS << ACCESS_BITS) + store_access_revision(s);
}

static const char *text_of(const json_t *document, const char *member)
{
    return json_string_value(json_object_get(document, member));
}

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

static void add_principal(struct writer *w, const char *kind, const json_t *document)
{
    const char *account = w->config->account_id,
               *limit = access_boundary(w->store, account, document);
    OWNED_MEM char *arn = access_arn(account, kind, document);
    json_t *texts = access_policies(w->store, account, document), *policies = json_array(), *text,
           *boundary = limit ? read_policy(limit, IAM_IDENTITY_POLICY) : NULL;
    int64_t created_ms = json_integer_value(json_object_get(document, "created"));
    size_t i;

    json_array_foreach(texts, i, text)
        json_array_append_new(policies, read_policy(json_string_value(text), IAM_IDENTITY_POLICY));
    iam_book_add_principal(w->book,
                           &(struct iam_book_principal){ .arn = str_of(arn),
                                                         .name = str_of(text_of(document, "name")),
                                                         .id = str_of(text_of(document, "id")),
                                                         .created_ms = created_ms,
                                                         .tags = json_object_get(document, "tags"),
                                                         .policies = policies,
                                                         .boundary = boundary });
    json_decref(texts);
    json_decref(policies);
    json_decref(boundary);
}

static void add_principals(struct writer *w, const char *kind)
{
    const char *name;
    json_t *document;

    json_object_foreach (store_identities(w->store, kind), name, document)
        add_principal(w, kind, document);
}

static void add_key(struct writer *w, const char *id, const json_t *key)
{
    const json_t *user = access_find(w->store, "user", text_of(key, "user"));
    OWNED_MEM char *arn = user ? access_arn(w->config->account_id, "user", user) : NULL;
    OWNED_BUF secret = { 0 };

    if (!user || !json_is_true(json_object_get(key, "active")))
        return;
    if (seal_break(w->sealing, id, text_of(key, "secret"), &secret))
        log_event(LOG_ERROR, "access_key_unusable",
                  "id=%s reason=\"the key was encrypted by a different klammd installation\"", id);
    else
        iam_book_add_key(w->book, str_of(id), str_of(arn), str_make((char *)secret.p, secret.n),
                         w->now_ms);
    OPENSSL_cleanse(secret.p, secret.n);
}

/* A user who has the name of an administrator's key keeps his own policies. */
static void add_administrator(struct writer *w, const struct access_key *k)
{
    OWNED_MEM char *arn = mem_printf("arn:aws:iam::%s:user/%s", w->config->account_id, k->id);

    iam_book_add_key(w->book, str_of(k->id), str_of(arn), str_of(k->secret), w->now_ms);
    if (!access_find(w->store, "user", k->id))
        iam_book_add_principal(w->book, &(struct iam_book_principal){ .arn = str_of(arn),
                                                                      .name = str_of(k->id),
                                                                      .id = str_of(k->id),
                                                                      .admin = true });
}

static void add_policy(struct writer *w, const struct cluster *c)
{
    json_t *document = c->policy ? read_policy(c->policy, IAM_RESOURCE_POLICY) : NULL;

    if (document)
        iam_book_set_resource(w->book, document);
    json_decref(document);
}

err_t book_write(struct store *s, const struct config *config, const struct cluster *c,
                 int64_t now_ms, struct buf *ret, struct why *reterr)
{
    struct writer w = { .store = s, .config = config, .now_ms = now_ms };
    const uint8_t tokens[SEAL_KEY_BYTES] = { 0 };
    const char *id;
    json_t *key;
    err_t e = seal_key(config->data_dir, w.sealing, reterr);

    if (e)
        return e;
    w.book = iam_book_new(str_of(config->region), str_of(c->arn), tokens);
    token_keys_add_to_book(w.book, s, w.sealing, c, true, now_ms);
    for (unsigned i = 0; i < config->keys_n; i++)
        add_administrator(&w, &config->keys[i]);
    json_object_foreach (store_identities(s, "access-key"), id, key)
        add_key(&w, id, key);
    add_principals(&w, "user");
    add_principals(&w, "role");
    add_policy(&w, c);
    if (json_object_size(c->tags))
        json_object_set_new(w.book, "tags", json_deep_copy(c->tags));
    iam_book_write(w.book, ret);
    json_decref(w.book);
    OPENSSL_cleanse(w.sealing, sizeof(w.sealing));
    return ERR_OK;
}
