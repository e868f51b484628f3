#include "controlplane/fleet/security/book.h"

#include <stdlib.h>

#include "api/iam/book.h"
#include "controlplane/store/access.h"
#include "tests/lib/test.h"

#define ACCOUNT "arn:aws:iam::123456789012:"
#define READ                                                                                       \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"kafka-cluster:*" \
    "\",\"Resource\":\"*\"}}"

enum { DAY_MS = 86400 * 1000 };

static const int64_t now_ms = 1798761600000;

struct life {
    char *dir;
    struct store *store;
    struct config config;
    struct cluster *cluster;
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
}

static void end(struct life *l)
{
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

static struct iam_book *book_of(struct life *l)
{
    OWNED_BUF text = { 0 };
    struct iam_book *book;
    struct why reason;

    assert_ok(book_write(l->store, &l->config, l->cluster, now_ms, &text, &reason));
    assert_ok(iam_book_parse(str_make((char *)text.p, text.n), &book, &reason));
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

static void its_revision_grows_with_each_change_and_each_day(void **state)
{
    struct life l;
    int64_t seen;

    (void)state;
    begin(&l);
    seen = book_revision(l.store, now_ms);
    assert_true(book_revision(l.store, now_ms + DAY_MS - 1) == seen);
    put(&l, "user", "alice", user("Alice", READ));
    assert_true(book_revision(l.store, now_ms) > seen);
    seen = book_revision(l.store, now_ms);
    assert_true(book_revision(l.store, now_ms + DAY_MS) > seen);
    end(&l);
}

TEST_MAIN(TEST(a_book_has_active_keys_and_all_policies),
          TEST(a_policy_that_does_not_read_denies_all),
          TEST(its_revision_grows_with_each_change_and_each_day))
