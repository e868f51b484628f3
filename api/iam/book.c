#include "api/iam/book.h"

#include "api/iam/book_shared.h"
#include "api/iam/pattern.h"
#include "common/base64.h"
#include "common/map.h"

struct iam_book {
    json_t *root; /* texts rest on it */
    struct str region, cluster;
    uint8_t seal[IAM_KEY_BYTES];
    struct map keys;       /* of `root`, by their ids */
    struct map identities; /* by their ARNs */
    struct map roles;      /* those that are roles, by "ACCOUNT/NAME" */
    struct iam_policy *resource;
    struct str journal;
    struct iam_entries *entries; /* NULL: the book is self-contained */
    struct map *resolved;        /* identities made from `entries` so far, by ARN */
};

/* "" counts as absent. */
static struct str text_at(const json_t *o, const char *name)
{
    const json_t *v = json_object_get(o, name);

    return json_string_length(v) ? str_make(json_string_value(v), json_string_length(v))
                                 : str_make(NULL, 0);
}

static err_t read_head(struct iam_book *b, struct why *reterr)
{
    const json_t *version = json_object_get(b->root, "version");
    OWNED_BUF seal = { 0 };
    struct str parts[IAM_ARN_PARTS];

    if (!json_is_integer(version) || json_integer_value(version) != IAM_BOOK_VERSION)
        return why(reterr, ERR_UNSUPPORTED, "the version field must be %d", IAM_BOOK_VERSION);
    b->region = text_at(b->root, "region");
    b->cluster = text_at(b->root, "cluster");
    b->journal = text_at(b->root, "journal");
    if (json_object_get(b->root, "journal") && (!b->journal.p || memchr(b->journal.p, '/', b->journal.n)))
        return why(reterr, ERR_MALFORMED, "the journal field must be a file name without a directory");
    if (!b->region.p)
        return why(reterr, ERR_MALFORMED, "the region field is missing");
    if (iam_arn_split(b->cluster, false, parts) < IAM_ARN_PARTS || parts[5].n < 9 ||
        memcmp(parts[5].p, "cluster/", 8) != 0)
        return why(reterr, ERR_MALFORMED, "the cluster field must be a cluster ARN");
    if (iam_book_cluster_tags(b) && !json_is_object(iam_book_cluster_tags(b)))
        return why(reterr, ERR_MALFORMED, "the tags field must be an object");
    if (!base64_read(text_at(b->root, "seal"), &seal) || seal.n != sizeof(b->seal))
        return why(reterr, ERR_MALFORMED, "the seal field must be a base64-encoded 32-byte key");
    memcpy(b->seal, seal.p, seal.n);
    return ERR_OK;
}

static err_t read_keys(struct iam_book *b, struct why *reterr)
{
    const json_t *keys = json_object_get(b->root, "keys");

    if (!json_is_array(keys))
        return why(reterr, ERR_MALFORMED, "the keys field must be a list");
    for (size_t i = 0; i < json_array_size(keys); i++) {
        json_t *k = json_array_get(keys, i);
        struct str id = text_at(k, "id");

        if (!id.p || !text_at(k, "principal").p || !json_is_object(json_object_get(k, "signing")))
            return why(reterr, ERR_MALFORMED,
                       "keys[%zu] must have the fields 'id', 'principal' and 'signing'", i);
        if (map_set(&b->keys, id.p, id.n, k))
            return why(reterr, ERR_MALFORMED, "keys[%zu]: %.*s is listed more than once", i, STR_ARG(id));
    }
    return ERR_OK;
}

static struct iam_identity *identity_free(struct iam_identity *p)
{
    for (unsigned i = 0; i < p->policies_n; i++)
        iam_policy_free((struct iam_policy *)(uintptr_t)p->policies[i]);
    iam_policy_free((struct iam_policy *)(uintptr_t)p->boundary);
    mem_free((void *)(uintptr_t)p->policies);
    mem_free(p);
    return NULL;
}

static err_t read_policies(const json_t *o, struct iam_identity *p, struct why *reterr)
{
    const json_t *all = json_object_get(o, "policies"), *boundary = json_object_get(o, "boundary");
    struct why reason = { "" };
    struct iam_policy *one = NULL;
    const struct iam_policy **list;
    err_t e = ERR_OK;

    if (!json_is_array(all))
        return why(reterr, ERR_MALFORMED, "%.*s: the policies field must be a list", STR_ARG(p->arn));
    p->policies = list = mem_zero((json_array_size(all) + 1) * sizeof(void *));
    for (size_t i = 0; !e && i < json_array_size(all); i++) {
        e = iam_policy_read(json_array_get(all, i), IAM_IDENTITY_POLICY, &one, &reason);
        if (!e)
            list[p->policies_n++] = one;
    }
    if (!e && boundary && !json_is_null(boundary)) {
        e = iam_policy_read(boundary, IAM_IDENTITY_POLICY, &one, &reason);
        if (!e)
            p->boundary = one;
    }
    return e ? why(reterr, e, "%.*s: %s", STR_ARG(p->arn), reason.text) : ERR_OK;
}

/* "ACCOUNT/NAME": a role's name counts once in an account, whatever its path. */
static void put_role_name(struct buf *b, struct str account, struct str name)
{
    buf_printf(b, "%.*s/%.*s", STR_ARG(account), STR_ARG(name));
}

static void index_role(struct iam_book *b, struct iam_identity *p)
{
    struct str parts[IAM_ARN_PARTS];
    OWNED_BUF name = { 0 };
    const char *slash;

    if (iam_arn_split(p->arn, false, parts) < IAM_ARN_PARTS || parts[5].n < 6 ||
        memcmp(parts[5].p, "role/", 5) != 0)
        return;
    slash = memrchr(parts[5].p, '/', parts[5].n);
    put_role_name(&name, parts[4],
                  str_make(slash + 1, (size_t)(parts[5].p + parts[5].n - slash) - 1));
    (void)map_set(&b->roles, name.p, name.n, p);
}

/* Without its policies. */
static struct iam_identity *identity_new(const json_t *o)
{
    struct iam_identity *p = mem_new(struct iam_identity);

    *p = (struct iam_identity){ .arn = text_at(o, "arn"),
                                .name = text_at(o, "name"),
                                .id = text_at(o, "id"),
                                .admin = json_is_true(json_object_get(o, "admin")),
                                .tags = json_object_get(o, "tags"),
                                .created_ms = json_integer_value(json_object_get(o, "created")) };
    return p;
}

static err_t read_principal(struct iam_book *b, const json_t *o, size_t at, struct why *reterr)
{
    const json_t *tags = json_object_get(o, "tags"), *admin = json_object_get(o, "admin");
    struct iam_identity *p;
    struct str arn = text_at(o, "arn");

    if (!arn.p || map_get_str(&b->identities, arn))
        return why(reterr, ERR_MALFORMED, "principals[%zu]: arn is missing or is a duplicate", at);
    if ((tags && !json_is_object(tags)) || (admin && !json_is_boolean(admin)))
        return why(reterr, ERR_MALFORMED,
                   "%.*s: the tags field must be an object, and the admin field must be true or false",
                   STR_ARG(arn));
    p = identity_new(o);
    (void)map_set(&b->identities, arn.p, arn.n, p);
    index_role(b, p);
    return read_policies(o, p, reterr);
}

static err_t read_resource(struct iam_book *b, struct why *reterr)
{
    const json_t *document = json_object_get(b->root, "resource");
    struct why reason = { "" };
    err_t e;

    if (!document || json_is_null(document))
        return ERR_OK;
    e = iam_policy_read(document, IAM_RESOURCE_POLICY, &b->resource, &reason);
    return e ? why(reterr, e, "resource: %s", reason.text) : ERR_OK;
}

err_t iam_book_parse(struct str text, struct iam_book **ret, struct why *reterr)
{
    OWNED(iam_book) b = mem_new(struct iam_book);
    const json_t *principals;
    json_error_t fault;
    err_t e;

    if (text.n > IAM_BOOK_BYTES_MAX)
        return why(reterr, ERR_TOO_LARGE, "the document is larger than %d bytes", IAM_BOOK_BYTES_MAX);
    b->root = json_loadb(text.p ? text.p : "", text.n, JSON_REJECT_DUPLICATES, &fault);
    if (!b->root)
        return why(reterr, ERR_MALFORMED, "line %d, column %d: invalid JSON", fault.line, fault.column);
    e = read_head(b, reterr);
    if (!e)
        e = read_keys(b, reterr);
    principals = json_object_get(b->root, "principals");
    if (!e && !json_is_array(principals))
        e = why(reterr, ERR_MALFORMED, "the principals field must be a list");
    for (size_t i = 0; !e && i < json_array_size(principals); i++)
        e = read_principal(b, json_array_get(principals, i), i, reterr);
    if (!e)
        e = read_resource(b, reterr);
    if (e)
        return e;
    *ret = b;
    b = NULL;
    return ERR_OK;
}

static void forget_resolved(struct iam_book *b)
{
    struct slice name;
    size_t at = 0;
    void *p;

    if (!b->resolved)
        return;
    while (map_next(b->resolved, &at, &name, &p)) {
        mem_free((void *)(uintptr_t)((struct iam_identity *)p)->policies);
        mem_free(p);
    }
    map_done(b->resolved);
    mem_free(b->resolved);
}

struct str iam_book_journal(const struct iam_book *b)
{
    return b->journal;
}

void iam_book_use_entries(struct iam_book *b, struct iam_entries *entries)
{
    forget_resolved(b);
    b->entries = entries;
    b->resolved = mem_new(struct map);
}

/* `principal` is an entry, or NULL. */
static const struct iam_identity *resolve_identity(const struct iam_book *b, const json_t *principal)
{
    struct str arn = text_at(principal, "arn");
    struct iam_identity *p = arn.p ? map_get_str(b->resolved, arn) : NULL;

    if (p || !arn.p)
        return p;
    p = identity_new(principal);
    if (!iam_shared_policies(b->entries, principal, p)) {
        mem_free(p);
        return NULL;
    }
    (void)map_set(b->resolved, arn.p, arn.n, p);
    return p;
}

struct iam_book *iam_book_free(struct iam_book *b)
{
    struct slice name;
    size_t at = 0;
    void *p;

    if (!b)
        return NULL;
    while (map_next(&b->identities, &at, &name, &p))
        identity_free(p);
    forget_resolved(b);
    map_done(&b->keys);
    map_done(&b->identities);
    map_done(&b->roles);
    iam_policy_free(b->resource);
    json_decref(b->root);
    mem_free(b);
    return NULL;
}

struct str iam_book_region(const struct iam_book *b)
{
    return b->region;
}

struct str iam_book_cluster(const struct iam_book *b)
{
    return b->cluster;
}

const uint8_t *iam_book_seal(const struct iam_book *b)
{
    return b->seal;
}

const json_t *iam_book_sessions(const struct iam_book *b)
{
    return json_object_get(b->root, "sessions");
}

const struct iam_policy *iam_book_resource(const struct iam_book *b)
{
    return b->resource;
}

const json_t *iam_book_cluster_tags(const struct iam_book *b)
{
    return json_object_get(b->root, "tags");
}

bool iam_book_signing(const struct iam_book *b, struct str id, struct str date,
                      struct str *ret_principal, uint8_t ret[IAM_KEY_BYTES])
{
    const json_t *k = b->entries ? iam_shared_key(b->entries, id) : map_get_str(&b->keys, id);

    *ret_principal = text_at(k, "principal");
    return k && iam_signing_find(json_object_get(k, "signing"), date, ret);
}

const struct iam_identity *iam_book_identity(const struct iam_book *b, struct str arn)
{
    if (b->entries)
        return resolve_identity(b, iam_shared_principal(b->entries, arn));
    return map_get_str(&b->identities, arn);
}

const struct iam_identity *iam_book_role(const struct iam_book *b, struct str session_arn)
{
    static const char front[] = "assumed-role/";
    struct str parts[IAM_ARN_PARTS], name;
    OWNED_BUF key = { 0 };
    const char *slash;

    if (iam_arn_split(session_arn, false, parts) < IAM_ARN_PARTS || !str_is(parts[2], "sts") ||
        parts[5].n < sizeof(front) || memcmp(parts[5].p, front, sizeof(front) - 1) != 0)
        return NULL;
    name = str_make(parts[5].p + sizeof(front) - 1, parts[5].n - sizeof(front) + 1);
    slash = memchr(name.p, '/', name.n);
    if (!slash)
        return NULL;
    name.n = (size_t)(slash - name.p);
    if (b->entries)
        return resolve_identity(b, iam_shared_role(b->entries, parts[4], name));
    put_role_name(&key, parts[4], name);
    return map_get(&b->roles, key.p, key.n);
}
