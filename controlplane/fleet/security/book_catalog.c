#include "controlplane/fleet/security/book_catalog.h"

#include "api/iam/book_shared.h"
#include "common/clock.h"
#include "common/rng.h"
#include "controlplane/store/access.h"
#include "controlplane/store/identity_watch.h"

enum { DAY_MS = 86400 * 1000, SLICE_MS = 20, BATCH_MS = 200 };

#define KEYS "access-key"

struct book_catalog {
    struct book_source source;
    struct iam_entries entries;
    struct book_edition edition;
    uint64_t epoch;
    json_t *changed; /* {kind: {name: true}}: documents that have changed since the last update */
    json_t *backlog; /* [[kind, name]]: documents to rebuild in slices, from the end */
    json_t *keyless; /* {name: true}: users created in this run that have never had a key */
    int64_t day;     /* for which the signing keys are derived; -1: none yet */
    int64_t restrictions, published_ms;
    /* The entries of the store as klammd found it, which is what most agents have. */
    int64_t initial_sequence;                      /* 0: they are not complete yet */
    char initial_digest[IAM_ENTRIES_DIGEST_BYTES]; /* empty: later removals have been forgotten */
};

static void rebuild_entry(struct book_catalog *c, const char *store_kind, const char *name, bool is_change);

static bool has_changed(const struct book_catalog *c, const char *kind, const char *name)
{
    return json_object_get(json_object_get(c->changed, kind), name);
}

static void note_change(void *ctx, const char *kind, const char *name)
{
    struct book_catalog *c = ctx;

    /* The store still has the previous document, which belongs to the initial entries. */
    if (!c->initial_sequence && !has_changed(c, kind, name))
        rebuild_entry(c, kind, name, false);
    if (!json_object_get(c->changed, kind))
        json_object_set_new(c->changed, kind, json_object());
    json_object_set_new(json_object_get(c->changed, kind), name, json_true());
}

struct book_catalog *book_catalog_new(struct store *s, const struct config *config,
                                      const uint8_t sealing[SEAL_KEY_BYTES], int64_t now_ms)
{
    struct book_catalog *c = mem_new(struct book_catalog);

    *c = (struct book_catalog){ .source = { s, config, sealing, now_ms }, .changed = json_object(),
                                .backlog = json_array(), .keyless = json_object(), .day = -1 };
    iam_entries_init(&c->entries, true);
    rng_system(&c->epoch, sizeof(c->epoch));
    store_watch_identities(s, note_change, c);
    return c;
}

struct book_catalog *book_catalog_free(struct book_catalog *c)
{
    if (!c)
        return NULL;
    store_watch_identities(c->source.store, NULL, NULL);
    iam_entries_clear(&c->entries);
    json_decref(c->changed);
    json_decref(c->backlog);
    json_decref(c->keyless);
    mem_free(c);
    return NULL;
}

/* --- whether a change may take access away --- */

static const struct iam_entry *find_entry(const struct book_catalog *c, const char *kind, const char *name)
{
    OWNED_BUF b = { 0 };

    iam_shared_name(kind, str_of(name), &b);
    return iam_entries_find(&c->entries, str_of(buf_text(&b)));
}

static json_t *parse_entry(const struct iam_entry *entry)
{
    return entry ? json_loadb(entry->text, entry->text_n, 0, NULL) : NULL;
}

/* Entries are written by jansson, so no escape can hide the word. */
static bool may_deny(const char *text)
{
    return !text || strstr(text, "\"Deny\"");
}

static bool policy_may_deny(const struct book_catalog *c, const json_t *arn)
{
    OWNED_BUF name = { 0 };
    const struct iam_entry *entry;

    iam_shared_name_of_arn(str_of(json_string_value(arn)), &name);
    entry = iam_entries_find(&c->entries, str_of(buf_text(&name)));
    return !entry || may_deny(entry->text);
}

static bool group_may_deny(const struct book_catalog *c, const json_t *name)
{
    const struct iam_entry *entry = find_entry(c, "group", json_string_value(name));
    json_t *group = parse_entry(entry), *attached = json_object_get(group, "attached");
    bool ret = !entry || may_deny(entry->text);

    for (size_t i = 0; !ret && i < json_array_size(attached); i++)
        ret = policy_may_deny(c, json_array_get(attached, i));
    json_decref(group);
    return ret;
}

static bool document_may_deny(const struct book_catalog *c, const json_t *document)
{
    OWNED_MEM char *text = json_dumps(document, JSON_COMPACT);

    (void)c;
    return may_deny(text);
}

static bool list_has(const json_t *list, const json_t *item)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), item))
            return true;
    return false;
}

/* True if an entry has only gained policies that deny nothing. */
static bool only_grants(const struct book_catalog *c, const json_t *before, json_t *after)
{
    const char *member;
    json_t *now;

    json_object_foreach (after, member, now) {
        const json_t *old = json_object_get(before, member);
        bool (*denies)(const struct book_catalog *, const json_t *) =
            strcmp(member, "policies") == 0   ? document_may_deny
            : strcmp(member, "attached") == 0 ? policy_may_deny
            : strcmp(member, "groups") == 0   ? group_may_deny
                                              : NULL;

        if (!denies && strcmp(member, "signing") != 0 && !json_equal(old, now))
            return false;
        for (size_t i = 0; denies && i < json_array_size(old); i++)
            if (!list_has(now, json_array_get(old, i)))
                return false;
        for (size_t i = 0; denies && i < json_array_size(now); i++)
            if (!list_has(old, json_array_get(now, i)) && denies(c, json_array_get(now, i)))
                return false;
    }
    return json_object_size(before) == json_object_size(after);
}

/* --- changes --- */

static void note_keys_of(struct book_catalog *c, const char *user)
{
    const char *id;
    json_t *key;

    json_object_foreach (store_identities(c->source.store, KEYS), id, key)
        if (str_is(str_of(json_string_value(json_object_get(key, "user"))), user))
            note_change(c, KEYS, id);
}

static void note_key_owner(struct book_catalog *c, const char *id)
{
    const char *user = json_string_value(json_object_get(access_key(c->source.store, id), "user"));

    if (user)
        json_object_del(c->keyless, user);
}

/* Returns whether the change of a user from `before` to `after` cannot affect any client. */
static bool follow_user(struct book_catalog *c, const char *name, const json_t *before, const json_t *after)
{
    const char *own = json_string_value(json_object_get(after, "name"));
    bool was_keyless = json_object_get(c->keyless, name);

    if (!before && own && find_entry(c, "admin", own)) /* it replaces that administrator's permissions */
        return false;
    if (!before && after && c->edition.number)
        json_object_set_new(c->keyless, name, json_true());
    if (!after)
        json_object_del(c->keyless, name);
    if (before && after && !json_equal(json_object_get(before, "arn"), json_object_get(after, "arn"))) {
        json_object_del(c->keyless, name);
        note_keys_of(c, name);
    }
    return was_keyless || !before;
}

/* Takes over `entry`; NULL removes it. */
static void put_entry(struct book_catalog *c, const char *kind, const char *name, json_t *entry)
{
    OWNED_MEM char *text = entry ? json_dumps(entry, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
    OWNED_BUF full_name = { 0 };

    iam_shared_name(kind, str_of(name), &full_name);
    (void)iam_entries_set(&c->entries, str_of(buf_text(&full_name)), str_of(text));
    json_decref(entry);
}

static void rebuild_entry(struct book_catalog *c, const char *store_kind, const char *name, bool is_change)
{
    bool is_key = strcmp(store_kind, KEYS) == 0, is_harmless;
    const char *kind = is_key ? "key" : store_kind;
    json_t *before, *after;

    if (is_key && find_entry(c, "admin", name))
        return;
    after = book_entry(&c->source, store_kind, name);
    if (is_change) {
        before = parse_entry(find_entry(c, kind, name));
        is_harmless = strcmp(kind, "user") == 0 ? follow_user(c, name, before, after) : !before;
        if (is_key)
            note_key_owner(c, name);
        c->restrictions += !is_harmless && !(before && after && only_grants(c, before, after));
        json_decref(before);
    }
    put_entry(c, kind, name, after);
}

/* Each kind comes after those that it refers to. */
static const char *const kinds[] = { "policy", "group", "role", "user", KEYS };

static void apply_changes(struct book_catalog *c)
{
    const char *name;
    json_t *unused;

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        json_object_foreach (json_object_get(c->changed, kinds[i]), name, unused)
            rebuild_entry(c, kinds[i], name, true);
    json_object_clear(c->changed);
}

static void queue_kind(struct book_catalog *c, const char *kind)
{
    const char *name;
    json_t *unused;

    json_object_foreach (store_identities(c->source.store, kind), name, unused)
        json_array_append_new(c->backlog, json_pack("[s, s]", kind, name));
}

static void begin_day(struct book_catalog *c, int64_t day)
{
    const struct config *config = c->source.config;

    for (unsigned i = 0; i < config->keys_n; i++) {
        const struct access_key *k = &config->keys[i];

        put_entry(c, "admin", k->id, book_admin_entry(&c->source, k));
        put_entry(c, "key", k->id, book_admin_key_entry(&c->source, k));
    }
    for (unsigned i = 0; access_managed_name(i); i++)
        put_entry(c, "aws-policy", access_managed_name(i), book_aws_policy_entry(access_managed_name(i)));
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (c->day < 0 || strcmp(kinds[i], KEYS) == 0)
            queue_kind(c, kinds[i]);
    c->day = day;
}

static void work_on_backlog(struct book_catalog *c)
{
    int64_t until_ms = clock_mono_ms() + SLICE_MS;

    for (size_t n = json_array_size(c->backlog); n; n--) {
        const json_t *item = json_array_get(c->backlog, n - 1);
        const char *kind = json_string_value(json_array_get(item, 0));
        const char *name = json_string_value(json_array_get(item, 1));

        if (!has_changed(c, kind, name))
            rebuild_entry(c, kind, name, false);
        json_array_remove(c->backlog, n - 1);
        if (n % 32 == 0 && clock_mono_ms() >= until_ms)
            return;
    }
}

int64_t book_catalog_update(struct book_catalog *c, int64_t now_ms, int64_t mono_ms)
{
    bool is_busy, is_urgent;

    c->source.now_ms = now_ms;
    if (now_ms / DAY_MS != c->day)
        begin_day(c, now_ms / DAY_MS);
    if (c->initial_sequence)
        apply_changes(c);
    work_on_backlog(c);
    is_busy = json_array_size(c->backlog);
    if (!c->initial_sequence && !is_busy) {
        c->initial_sequence = c->entries.sequence;
        iam_entries_digest(&c->entries, c->initial_digest);
        apply_changes(c);
    }
    if (iam_entries_prune(&c->entries)) {
        c->epoch++;
        c->initial_digest[0] = '\0';
    }
    is_urgent = c->edition.number ? c->restrictions != c->edition.restrictions : !is_busy;
    if (!is_urgent && (is_busy || c->entries.sequence + 1 == c->edition.number))
        return is_busy;
    if (!is_urgent && mono_ms - c->published_ms < BATCH_MS)
        return c->published_ms + BATCH_MS - mono_ms;
    c->edition.number = c->entries.sequence + 1;
    c->edition.restrictions = c->restrictions;
    iam_entries_digest(&c->entries, c->edition.digest);
    c->published_ms = mono_ms;
    return is_busy;
}

const struct book_source *book_catalog_source(const struct book_catalog *c)
{
    return &c->source;
}

const struct book_edition *book_catalog_edition(const struct book_catalog *c)
{
    return &c->edition;
}

struct iam_entries *book_catalog_entries(struct book_catalog *c)
{
    return &c->entries;
}

uint64_t book_catalog_epoch(const struct book_catalog *c)
{
    return c->epoch;
}

int64_t book_catalog_find_initial(const struct book_catalog *c, struct str digest)
{
    return digest.n && str_is(digest, c->initial_digest) ? c->initial_sequence : -1;
}

bool book_catalog_refuses(const struct book_catalog *c, struct str action)
{
    static const char *const additions[] = { "CreateUser",      "CreateRole", "CreateGroup", "CreatePolicy",
                                             "CreateAccessKey", "TagUser",    "TagRole" };
    static const char *const changes[] = { "PutUserPolicy", "PutGroupPolicy", "PutRolePolicy",
                                           "CreatePolicyVersion" };

    for (size_t i = 0; i < ARRAY_LEN(additions); i++)
        if (str_is(action, additions[i]))
            return c->entries.bytes >= BOOK_CATALOG_BYTES_MAX;
    for (size_t i = 0; i < ARRAY_LEN(changes); i++)
        if (str_is(action, changes[i]))
            return c->entries.bytes >= 2 * (size_t)BOOK_CATALOG_BYTES_MAX;
    return false;
}
