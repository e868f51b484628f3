#include "controlplane/fleet/security/book.h"

#include <stdlib.h>

#include "api/iam/book.h"
#include "controlplane/fleet/security/book_catalog.h"
#include "controlplane/store/access.h"
#include "tests/lib/test.h"

#define ACCOUNT "arn:aws:iam::123456789012:"
#define READ                                                                                       \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"kafka-cluster:*" \
    "\",\"Resource\":\"*\"}}"
#define DENY                                                                                       \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"D\\u0065ny\",\"Action\":\"*\","      \
    "\"Resource\":\"*\"}}"

enum { DAY_MS = 86400 * 1000 };

static const int64_t now_ms = 1798761600000;

struct life {
    char *dir;
    struct store *store;
    struct config config;
    struct cluster *cluster;
    struct book_catalog *catalog;
    int64_t mono_ms;
    uint8_t sealing[SEAL_KEY_BYTES];
};

static char region[] = "us-east-1", account[] = "123456789012", admin[] = "ADMIN",
            admin_secret[] = "0123456789abcdef";

static void begin(struct life *l)
{
    OWNED_MEM char *path = NULL, *make = NULL;
    struct why reason;

    *l = (struct life){ .dir = test_dir() };
    path = mem_printf("%s/klammd.db", l->dir);
    make = mem_printf(
        "mkdir %s/pki && openssl ecparam -genkey -noout -name prime256v1 -out %s/pki/ca.key",
        l->dir, l->dir);
    assert_int_equal(system(make), 0);
    assert_ok(store_open(path, &l->store, &reason));
    assert_ok(seal_key(l->dir, l->sealing, &reason));
    l->config = (struct config){ .data_dir = l->dir,
                                 .region = region,
                                 .account_id = account,
                                 .keys = { { admin, admin_secret } },
                                 .keys_n = 1 };
    l->cluster = store_cluster_new(l->store, "arn:aws:kafka:us-east-1:123456789012:cluster/c/u",
                                   "c", json_object(), json_object());
    store_set_text(&l->cluster->uuid, "u");
    store_set_text(&l->cluster->kafka_id, "k");
    store_set_text(&l->cluster->current_version, "K1");
    l->catalog = book_catalog_new(l->store, &l->config, l->sealing, now_ms);
}

static void end(struct life *l)
{
    book_catalog_free(l->catalog);
    store_free(l->store);
    mem_free(l->dir);
}

static void put(struct life *l, const char *kind, const char *name, json_t *document)
{
    struct why reason;

    store_begin(l->store);
    store_put_identity(l->store, kind, name, document);
    assert_ok(store_commit(l->store, &reason));
}

static void put_key(struct life *l, const char *id, bool active)
{
    OWNED_MEM char *sealed = seal(l->sealing, id, slice_make("secret", 6));

    put(l, "access-key", id,
        json_pack("{s:s, s:b, s:s}", "user", "alice", "active", active, "secret", sealed));
}

static json_t *user(const char *name, const char *policy)
{
    return json_pack("{s:s, s:s, s:s, s:{s:s}, s:[s]}", "name", name, "path", "/", "id", name,
                     "inline", "p", policy, "groups", "ops");
}

static struct book_edition update(struct life *l, int64_t wall_ms)
{
    int64_t again_ms;

    while ((again_ms = book_catalog_update(l->catalog, wall_ms, l->mono_ms)))
        l->mono_ms += again_ms;
    return *book_catalog_edition(l->catalog);
}

static struct iam_book *book_of(struct life *l)
{
    OWNED_BUF text = { 0 };
    struct iam_book *book;
    struct why reason;

    assert_ok(book_write(l->store, &l->config, l->cluster, true, now_ms, &text, &reason));
    assert_ok(iam_book_parse(str_make((char *)text.p, text.n), &book, &reason));
    (void)update(l, now_ms);
    iam_book_use_entries(book, book_catalog_entries(l->catalog));
    return book;
}

static void a_book_has_active_keys_and_all_policies(void **state)
{
    struct str who;
    uint8_t key[IAM_KEY_BYTES];
    const struct iam_identity *alice;
    struct iam_book *book;
    struct life l;

    (void)state;
    begin(&l);
    put(&l, "user", "alice", user("Alice", READ));
    put(&l, "group", "ops",
        json_pack("{s:s, s:s, s:s, s:[s]}", "name", "ops", "path", "/", "id", "g", "attached",
                  "arn:aws:iam::aws:policy/AdministratorAccess"));
    put_key(&l, "AKIA1", true);
    put_key(&l, "AKIA2", false);
    book = book_of(&l);
    assert_true(iam_book_signing(book, str_of("AKIA1"), str_of("20270101"), &who, key));
    assert_true(str_is(who, ACCOUNT "user/Alice"));
    (void)iam_book_signing(book, str_of("AKIA2"), str_of("20270101"), &who, key);
    assert_null(who.p);
    assert_true(iam_book_signing(book, str_of("ADMIN"), str_of("20270101"), &who, key));
    assert_true(iam_book_identity(book, who)->admin);
    alice = iam_book_identity(book, str_of(ACCOUNT "user/Alice"));
    assert_false(alice->admin);
    assert_int_equal(alice->policies_n, 2);
    iam_book_free(book);
    end(&l);
}

/* What an earlier klammd took as a cluster's policy must not cost the others their book. */
static void a_policy_that_does_not_read_denies_all(void **state)
{
    struct iam_request r = { .action = str_of("kafka-cluster:Connect"),
                             .resource = str_of("arn:aws:kafka:us-east-1:123456789012:cluster/c/u"),
                             .principal = str_of(ACCOUNT "user/Alice") };
    struct iam_policies p = { 0 };
    struct iam_book *book;
    struct life l;

    (void)state;
    begin(&l);
    put(&l, "user", "alice", user("Alice", READ));
    store_set_text(&l.cluster->policy, "{\"Version\":\"2012-10-17\",\"Statement\":[{}]}");
    book = book_of(&l);
    p.resource = iam_book_resource(book);
    assert_int_equal(iam_decide(&r, &p).verdict, IAM_EXPLICIT_DENY);
    iam_book_free(book);
    end(&l);
}

static void the_edition_grows_with_each_change_and_each_day(void **state)
{
    struct life l;
    struct book_edition seen;

    (void)state;
    begin(&l);
    seen = update(&l, now_ms);
    assert_int_equal(update(&l, now_ms + DAY_MS - 1).number, seen.number);
    put(&l, "user", "alice", user("Alice", READ));
    put_key(&l, "AKIA1", true);
    assert_true(update(&l, now_ms).number > seen.number);
    seen = update(&l, now_ms);
    assert_true(update(&l, now_ms + DAY_MS).number > seen.number);
    assert_string_not_equal(update(&l, now_ms + DAY_MS).digest, seen.digest);
    assert_int_equal(update(&l, now_ms + DAY_MS).restrictions, 0);
    end(&l);
}

/* Takes over `members`, which replace those of the stored document. */
static bool change_restricts(struct life *l, const char *kind, const char *name, json_t *members)
{
    const json_t *old = access_find(l->store, kind, name);
    json_t *document = old ? json_deep_copy(old) : json_pack("{s:s, s:s}", "name", name, "path", "/");
    int64_t before = update(l, now_ms).restrictions;

    json_object_update_new(document, members);
    put(l, kind, name, document);
    return update(l, now_ms).restrictions != before;
}

static json_t *policy(const char *text)
{
    return json_pack("{s:s, s:{s:{s:s}}}", "default", "v1", "versions", "v1", "text", text);
}

static void only_changes_that_may_take_access_away_are_restrictions(void **state)
{
    static const struct {
        const char *kind, *name, *members;
        bool restricts;
    } steps[] = {
        { "group", "ops", "{\"attached\":[\"" ACCOUNT "policy/read\"]}", false },
        { "group", "jail", "{\"attached\":[\"" ACCOUNT "policy/deny\"]}", false },
        { "user", "bob", "{}", false },
        { "user", "bob", "{\"groups\":[\"jail\"]}", false }, /* it has never had a key */
        { "user", "alice", "{\"groups\":[\"ops\"]}", false },
        { "user", "alice", "{\"attached\":[\"" ACCOUNT "policy/read\"]}", false },
        { "user", "alice", "{\"groups\":[\"ops\",\"jail\"]}", true },
        { "user", "alice", "{\"groups\":[\"jail\"]}", true },
        { "user", "alice", "{\"attached\":[\"" ACCOUNT "policy/read\",\"" ACCOUNT "policy/deny\"]}", true },
        { "user", "alice", "{\"tags\":{\"a\":\"b\"}}", true },
        { "user", "alice", "{\"boundary\":\"" ACCOUNT "policy/read\"}", true },
        { "user", "alice", "{\"path\":\"/moved/\"}", true },
        { "role", "r", "{}", false },
        { "role", "r", "{\"description\":\"brokers do not see it\"}", false },
        { "group", "ops", "{\"attached\":[]}", true },
        { "user", "admin", "{}", false },
        { "user", "other", "{\"name\":\"ADMIN\"}", true },
    };
    struct life l;

    (void)state;
    begin(&l);
    assert_false(change_restricts(&l, "policy", "read", policy(READ)));
    assert_false(change_restricts(&l, "policy", "deny", policy(DENY)));
    assert_false(change_restricts(&l, "user", "alice", json_object()));
    put_key(&l, "AKIA1", true);
    assert_int_equal(update(&l, now_ms).restrictions, 0);
    for (size_t i = 0; i < ARRAY_LEN(steps); i++)
        if (change_restricts(&l, steps[i].kind, steps[i].name, json_loads(steps[i].members, 0, NULL)) !=
            steps[i].restricts)
            fail_msg("step %zu: %s", i, steps[i].members);
    assert_false(change_restricts(&l, "role", "r", json_pack("{s:{s:s}}", "inline", "a", READ)));
    assert_true(
        change_restricts(&l, "role", "r", json_pack("{s:{s:s, s:s}}", "inline", "a", READ, "b", DENY)));
    assert_true(change_restricts(&l, "policy", "read", policy(DENY)));
    end(&l);
}

static void a_key_follows_its_user_and_is_revoked_at_once(void **state)
{
    uint8_t key[IAM_KEY_BYTES];
    struct book_edition before;
    struct iam_book *book;
    struct str who;
    struct life l;

    (void)state;
    begin(&l);
    put(&l, "user", "alice", user("Alice", READ));
    put_key(&l, "AKIA1", true);
    assert_true(change_restricts(&l, "user", "alice", json_pack("{s:s}", "path", "/moved/")));
    book = book_of(&l);
    assert_true(iam_book_signing(book, str_of("AKIA1"), str_of("20270101"), &who, key));
    assert_true(str_is(who, ACCOUNT "user/moved/Alice"));
    assert_null(iam_book_identity(book, str_of(ACCOUNT "user/Alice")));
    iam_book_free(book);
    before = update(&l, now_ms);
    put_key(&l, "AKIA1", false);
    assert_int_equal(book_catalog_update(l.catalog, now_ms, l.mono_ms), 0);
    assert_true(book_catalog_edition(l.catalog)->restrictions > before.restrictions);
    assert_string_not_equal(book_catalog_edition(l.catalog)->digest, before.digest);
    end(&l);
}

static void a_copy_from_before_a_restart_needs_only_the_changes(void **state)
{
    struct book_edition before;
    struct iam_entries copy;
    char digest[IAM_ENTRIES_DIGEST_BYTES];
    OWNED_BUF all = { 0 }, changes = { 0 };
    struct life l;
    int64_t sequence;

    (void)state;
    begin(&l);
    put(&l, "user", "alice", user("Alice", READ));
    put_key(&l, "AKIA1", true);
    put_key(&l, "AKIA2", true);
    before = update(&l, now_ms);
    (void)iam_entries_write(book_catalog_entries(l.catalog), -1, SIZE_MAX, &all);
    book_catalog_free(l.catalog);
    l.catalog = book_catalog_new(l.store, &l.config, l.sealing, now_ms);
    assert_int_equal(book_catalog_find_initial(l.catalog, str_of("")), -1);
    put_key(&l, "AKIA1", false);
    put_key(&l, "AKIA3", true);
    assert_string_not_equal(update(&l, now_ms).digest, before.digest);

    sequence = book_catalog_find_initial(l.catalog, str_of(before.digest));
    assert_int_equal(sequence + 2, book_catalog_entries(l.catalog)->sequence);
    (void)iam_entries_write(book_catalog_entries(l.catalog), sequence, SIZE_MAX, &changes);
    iam_entries_init(&copy, true);
    (void)iam_entries_apply(&copy, str_of(buf_text(&all)));
    (void)iam_entries_apply(&copy, str_of(buf_text(&changes)));
    iam_entries_digest(&copy, digest);
    assert_string_equal(digest, book_catalog_edition(l.catalog)->digest);
    iam_entries_clear(&copy);
    end(&l);
}

static void additions_are_refused_at_the_limit_and_revocations_are_not(void **state)
{
    char *text = mem_zero(BOOK_CATALOG_BYTES_MAX);
    struct life l;

    (void)state;
    begin(&l);
    assert_false(book_catalog_refuses(l.catalog, str_of("CreateUser")));
    (void)iam_entries_set(book_catalog_entries(l.catalog), str_of("x"),
                          str_make(text, BOOK_CATALOG_BYTES_MAX));
    assert_true(book_catalog_refuses(l.catalog, str_of("CreateUser")));
    assert_true(book_catalog_refuses(l.catalog, str_of("TagRole")));
    assert_false(book_catalog_refuses(l.catalog, str_of("PutRolePolicy")));
    assert_false(book_catalog_refuses(l.catalog, str_of("DeleteAccessKey")));
    mem_free(text);
    end(&l);
}

TEST_MAIN(TEST(a_book_has_active_keys_and_all_policies),
          TEST(a_policy_that_does_not_read_denies_all),
          TEST(the_edition_grows_with_each_change_and_each_day),
          TEST(only_changes_that_may_take_access_away_are_restrictions),
          TEST(a_key_follows_its_user_and_is_revoked_at_once),
          TEST(a_copy_from_before_a_restart_needs_only_the_changes),
          TEST(additions_are_refused_at_the_limit_and_revocations_are_not))
