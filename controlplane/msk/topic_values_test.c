#include "tests/lib/stores.h"

#include "api/rest/topic_spelling.h"
#include "controlplane/msk/topic_values.h"

#define RATIO "min.cleanable.dirty.ratio"

#define C "arn:aws:kafka:r:1:topic/c/"

static void keep(struct store *s, const char *topic, const char *configs, bool replace, int64_t now_ms)
{
    json_error_t error;
    json_t *spellings = topic_spellings_parse(configs, &error);

    assert_non_null(spellings);
    store_begin(s);
    topic_values_keep(s, C, topic, spellings, replace, now_ms);
    stores_commit(s);
    json_decref(spellings);
}

static void expect(struct store *s, const char *name, const char *brokers_value, const char *spelling)
{
    json_t *configs = json_pack("{s:s}", name, brokers_value);
    OWNED_MEM char *text = topic_values_print(s, C "t", configs, true);
    OWNED_MEM char *wanted = mem_printf("{\"%s\":%s}", name, spelling);

    assert_string_equal(text, wanted);
    json_decref(configs);
}

static void spellings_survive_a_restart_and_yield_to_the_broker(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);

    (void)state;
    keep(s, "t", "{\"" RATIO "\":0.10}", true, 1);
    keep(s, "t", "{\"preallocate\":\"False\"}", false, 2);
    store_free(s);
    s = stores_open(dir);
    expect(s, RATIO, "0.1", "0.10");
    expect(s, RATIO, "0.2", "0.2");
    expect(s, "preallocate", "false", "\"False\"");
    expect(s, "preallocate", "true", "\"true\"");
    keep(s, "t", "{\"" RATIO "\":null,\"preallocate\":\"false\"}", false, 3);
    assert_null(store_document(s, DOCUMENT_TOPIC_VALUES, C "t"));
    store_free(s);
}

static void documents_of_earlier_releases_keep_their_types(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);

    (void)state;
    store_begin(s);
    store_put_document(s, DOCUMENT_TOPIC_VALUES, C "t", json_pack("{s:{s:b}}", "bare", "retention.ms", true));
    stores_commit(s);
    expect(s, "retention.ms", "5", "5");
    keep(s, "t", "{\"" RATIO "\":\"0.10\"}", false, 1);
    expect(s, "retention.ms", "5", "5");
    keep(s, "t", "{}", true, 2);
    assert_null(store_document(s, DOCUMENT_TOPIC_VALUES, C "t"));
    store_free(s);
}

static void stored_spellings_are_bounded(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *padded = mem_printf("{\"retention.ms\":\"%*d\"}", TOPIC_VALUES_BYTES_MAX, 5);
    struct store *s = stores_open(dir);

    (void)state;
    keep(s, "t", padded, true, 1);
    expect(s, "retention.ms", "5", "\"5\"");
    keep(s, "oldest", "{\"retention.ms\":5}", true, 1);
    for (int i = 1; i < TOPIC_VALUES_TOPICS_MAX; i++) { /* in memory only, for speed */
        OWNED_MEM char *arn = mem_printf(C "%d", i);

        json_object_set_new(store_documents(s, DOCUMENT_TOPIC_VALUES), arn,
                            json_pack("{s:i}", "writtenMs", 2));
    }
    json_object_set_new(store_documents(s, DOCUMENT_TOPIC_VALUES), "other/t", json_object());
    keep(s, "t", "{\"retention.ms\":5}", true, 3);
    assert_int_equal(json_object_size(store_documents(s, DOCUMENT_TOPIC_VALUES)),
                     TOPIC_VALUES_TOPICS_MAX + 1);
    assert_null(store_document(s, DOCUMENT_TOPIC_VALUES, C "oldest"));
    expect(s, "retention.ms", "5", "5");
    store_free(s);
}

static void expect_deleted(struct store *s, struct topic_listing listing, int64_t now_ms, const char *wanted)
{
    json_t *arns = topic_values_find_deleted(s, C, &listing, now_ms);
    OWNED_MEM char *text = json_dumps(arns, JSON_COMPACT);

    assert_string_equal(text, wanted);
    json_decref(arns);
}

static void a_listing_reveals_deleted_topics_only_within_its_range(void **state)
{
    static const char *const names[] = { "__consumer_offsets", "a", "b", "c" };
    const int64_t later = TOPIC_VALUES_GRACE_MS;
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    json_t *b = json_pack("[{s:s}]", "name", "b");

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        keep(s, names[i], "{\"retention.ms\":5}", true, 0);
    expect_deleted(s, (struct topic_listing){ "", "", b, false }, later - 1, "[]");
    expect_deleted(s, (struct topic_listing){ "", "", b, false }, later, "[\"" C "a\",\"" C "c\"]");
    expect_deleted(s, (struct topic_listing){ "", "", b, true }, later, "[\"" C "a\"]");
    expect_deleted(s, (struct topic_listing){ "", "a", b, false }, later, "[\"" C "c\"]");
    expect_deleted(s, (struct topic_listing){ "b", "", b, false }, later, "[]");
    store_begin(s);
    topic_values_forget(s, C);
    stores_commit(s);
    assert_int_equal(json_object_size(store_documents(s, DOCUMENT_TOPIC_VALUES)), 0);
    json_decref(b);
    store_free(s);
}

TEST_MAIN(TEST(spellings_survive_a_restart_and_yield_to_the_broker),
          TEST(documents_of_earlier_releases_keep_their_types), TEST(stored_spellings_are_bounded),
          TEST(a_listing_reveals_deleted_topics_only_within_its_range))
