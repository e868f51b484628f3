#include "api/iam/book_shared.h"

#include "tests/lib/test.h"

#define IAM "arn:aws:iam::1:"
#define DOCUMENT(effect)                                                                           \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"" effect "\",\"Action\":\"*\","       \
    "\"Resource\":\"*\"}}"
#define ALLOW DOCUMENT("Allow")
#define HEAD                                                                                       \
    "{\"version\":1,\"region\":\"r\",\"cluster\":\"arn:aws:kafka:r:1:cluster/c/u\","               \
    "\"seal\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\","

static const char journal[] =
    "policy/all {\"arn\":\"" IAM "policy/team/All\",\"policies\":[" ALLOW "]}\n"
    "aws-policy/all {\"arn\":\"arn:aws:iam::aws:policy/All\",\"policies\":[" ALLOW "]}\n"
    "group/ops {\"policies\":[" DOCUMENT("Deny") "],\"attached\":[\"" IAM "policy/team/All\"]}\n"
    "user/alice {\"arn\":\"" IAM "user/Alice\",\"policies\":[" ALLOW "],\"groups\":[\"ops\"],"
    "\"attached\":[\"arn:aws:iam::aws:policy/All\",\"" IAM "policy/elsewhere/All\"]}\n"
    "user/bounded {\"arn\":\"" IAM "user/bounded\",\"policies\":[],"
    "\"boundaryArn\":\"" IAM "policy/team/All\"}\n"
    "user/lost {\"arn\":\"" IAM "user/lost\",\"policies\":[],\"boundaryArn\":\"" IAM "policy/gone\"}\n"
    "group/broken {\n"
    "user/victim {\"arn\":\"" IAM "user/victim\",\"policies\":[" ALLOW "],\"groups\":[\"broken\"]}\n"
    "role/app {\"arn\":\"" IAM "role/path/App\",\"policies\":[]}\n"
    "key/AKIA1 {\"id\":\"AKIA1\",\"principal\":\"" IAM "user/Alice\",\"signing\":{}}\n"
    "admin/ROOT {\"arn\":\"" IAM "user/ROOT\",\"admin\":true,\"policies\":[]}\n"
    "key/ROOT {\"id\":\"ROOT\",\"principal\":\"" IAM "user/ROOT\",\"signing\":{}}\n"
    ".\n";

static void load(struct iam_entries *e, bool is_source)
{
    iam_entries_init(e, is_source);
    assert_int_equal(iam_entries_apply(e, str_of(journal)), strlen(journal));
}

static struct iam_book *parse(const char *text)
{
    struct iam_book *b = NULL;
    struct why reason = { "" };

    if (iam_book_parse(str_of(text), &b, &reason))
        fail_msg("%s", reason.text);
    return b;
}

static struct iam_book *expand(struct iam_entries *e, size_t limit, size_t *ret_left_out)
{
    OWNED_BUF text = { 0 };
    OWNED_MEM char *quoted = NULL;
    OWNED_MEM char *whole = NULL;
    json_t *string;

    *ret_left_out = iam_shared_expand(e, limit, &text);
    string = json_string(buf_text(&text));
    quoted = json_dumps(string, JSON_ENCODE_ANY);
    json_decref(string);
    assert_true(strlen(quoted) <= limit);
    whole = mem_printf(HEAD "%s}", buf_text(&text));
    return parse(whole);
}

static void check_identities(const struct iam_book *b)
{
    uint8_t key[IAM_KEY_BYTES];
    struct str owner;

    assert_int_equal(iam_book_identity(b, str_of(IAM "user/Alice"))->policies_n, 4);
    assert_null(iam_book_identity(b, str_of(IAM "user/Alice"))->boundary);
    assert_non_null(iam_book_identity(b, str_of(IAM "user/bounded"))->boundary);
    assert_true(iam_book_identity(b, str_of(IAM "user/ROOT"))->admin);
    assert_non_null(iam_book_role(b, str_of("arn:aws:sts::1:assumed-role/App/s")));
    assert_null(iam_book_role(b, str_of("arn:aws:sts::1:assumed-role/app/s")));
    assert_null(iam_book_role(b, str_of("arn:aws:sts::2:assumed-role/App/s")));
    assert_null(iam_book_identity(b, str_of(IAM "user/alice")));
    assert_null(iam_book_identity(b, str_of(IAM "role/ROOT")));
    assert_null(iam_book_identity(b, str_of(IAM "policy/team/All")));
    assert_null(iam_book_identity(b, str_of(IAM "user/lost")));
    assert_null(iam_book_identity(b, str_of(IAM "user/victim")));
    (void)iam_book_signing(b, str_of("AKIA1"), str_of("20270101"), &owner, key);
    assert_true(str_is(owner, IAM "user/Alice"));
    (void)iam_book_signing(b, str_of("akia1"), str_of("20270101"), &owner, key);
    assert_null(owner.p);
}

static void both_forms_of_a_book_have_the_same_identities(void **state)
{
    OWNED(iam_book) shared = parse(HEAD "\"keys\":[],\"principals\":[],\"journal\":\"j\"}");
    OWNED(iam_book) whole = NULL;
    struct iam_entries e;
    size_t left_out;

    (void)state;
    load(&e, false);
    iam_book_use_entries(shared, &e);
    check_identities(shared);
    whole = expand(&e, 100000, &left_out);
    check_identities(whole);
    assert_int_equal(left_out, 0);

    assert_true(iam_entries_set(&e, str_of("group/ops"), str_of("{\"policies\":[]}")));
    assert_true(iam_entries_set(&e, str_of("user/root"),
                                str_of("{\"arn\":\"" IAM "user/ROOT\",\"policies\":[]}")));
    iam_book_use_entries(shared, &e);
    assert_int_equal(iam_book_identity(shared, str_of(IAM "user/Alice"))->policies_n, 2);
    assert_false(iam_book_identity(shared, str_of(IAM "user/ROOT"))->admin);
    iam_entries_clear(&e);
}

static void a_book_that_is_too_large_leaves_out_whole_principals(void **state)
{
    struct iam_entries e;
    size_t left_out;

    (void)state;
    load(&e, false);
    for (size_t limit = 40; limit < 2000; limit += 7) {
        OWNED(iam_book) b = expand(&e, limit, &left_out);
        const struct iam_identity *alice = iam_book_identity(b, str_of(IAM "user/Alice"));

        assert_true(alice ? alice->policies_n == 4 : left_out > 0);
        assert_true(limit < 300 || iam_book_identity(b, str_of(IAM "user/ROOT")));
    }
    assert_int_equal(left_out, 0);
    iam_entries_clear(&e);
}

static void only_complete_batches_are_applied(void **state)
{
    struct iam_entries e;

    (void)state;
    iam_entries_init(&e, false);
    for (size_t n = 0; n < strlen(journal); n++)
        assert_int_equal(iam_entries_apply(&e, str_make(journal, n)), 0);
    assert_int_equal(iam_entries_apply(&e, str_of("a 1\nb 2\n.\na\n.\nc ends with .\n")), 14);
    assert_int_equal(e.by_name.n, 1);
    assert_string_equal(iam_entries_find(&e, str_of("b"))->text, "2");
    iam_entries_clear(&e);
    assert_int_equal(e.bytes, 0);
}

static void a_copy_converges_page_by_page_while_the_source_changes(void **state)
{
    char wanted[IAM_ENTRIES_DIGEST_BYTES], found[IAM_ENTRIES_DIGEST_BYTES];
    struct iam_entries source, copy;
    int64_t position = 0;
    int pages = 0;

    (void)state;
    load(&source, true);
    iam_entries_init(&copy, true);
    for (; position != source.sequence; pages++) {
        OWNED_BUF page = { 0 };

        if (pages == 3) {
            assert_true(iam_entries_set(&source, str_of("policy/all"), str_make(NULL, 0)));
            assert_true(iam_entries_set(&source, str_of("group/ops"), str_of("{}")));
            assert_false(iam_entries_set(&source, str_of("group/ops"), str_of("{}")));
        }
        position = iam_entries_write(&source, position, 1, &page);
        assert_int_equal(iam_entries_apply(&copy, str_of(buf_text(&page))), page.n);
    }
    assert_int_equal(pages, 14);
    iam_entries_digest(&source, wanted);
    iam_entries_digest(&copy, found);
    assert_string_equal(found, wanted);
    assert_null(iam_entries_find(&copy, str_of("policy/all")));
    assert_true(iam_entries_set(&copy, str_of("group/ops"), str_of("{ }")));
    iam_entries_digest(&copy, found);
    assert_string_not_equal(found, wanted);
    iam_entries_clear(&source);
    iam_entries_clear(&copy);
}

static void removals_are_forgotten_once_they_outnumber_the_entries(void **state)
{
    struct iam_entries e;
    int pruned = 0;

    (void)state;
    load(&e, true);
    for (int i = 0; i < 3000; i++) {
        OWNED_MEM char *name = mem_printf("user/%d", i);

        assert_true(iam_entries_set(&e, str_of(name), str_of("{}")));
        assert_true(iam_entries_set(&e, str_of(name), str_make(NULL, 0)));
        pruned += iam_entries_prune(&e);
    }
    assert_int_equal(pruned, 2);
    assert_int_equal(e.by_name.n - e.removed_n, 12);
    iam_entries_clear(&e);
}

TEST_MAIN(TEST(both_forms_of_a_book_have_the_same_identities),
          TEST(a_book_that_is_too_large_leaves_out_whole_principals), TEST(only_complete_batches_are_applied),
          TEST(a_copy_converges_page_by_page_while_the_source_changes),
          TEST(removals_are_forgotten_once_they_outnumber_the_entries))
