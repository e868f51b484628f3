#include "tests/lib/test.h"

#include "broker/log/remote.h"
#include "broker/log/files/txn_index.h"
#include "broker/tier/remote_io.h"
#include "tests/lib/batches.h"

enum { BATCHES = 5, RECORDS = 2, END = BATCHES * RECORDS, EPOCH = 3, BATCH_MS = 1000, SMALL_VALUE = 10 };

static const uint8_t key[SECTION_KEY_BYTES] = { 1 }, other_key[SECTION_KEY_BYTES] = { 2 };
static const uint8_t *const keys[] = { NULL, key };

struct fixture {
    struct log *log;
    struct remote_place at;
    struct buf batches; /* all that the log has */
    struct remote_segment s;
    struct why why;
};

static void open_fixture(struct fixture *f, const uint8_t *data_key, size_t value_bytes)
{
    OWNED_MEM char *top = test_dir();
    OWNED_MEM char *dir = mem_printf("%s/t-0", top);
    OWNED_MEM char *endpoint = mem_printf("file://%s", top);
    struct log_open o = { .fs = fs_posix(), .dir = dir, .config = log_config_default(), .log_start = -1 };

    *f = (struct fixture){ .at = { .data_key = data_key, .folder = { "topic/0/" } } };
    o.config.max_message_bytes = REMOTE_BLOCK_BYTES;
    assert_ok(log_new(&o, &f->log, NULL));
    assert_ok(object_store_new(&(struct object_store_options){ .endpoint = endpoint }, &f->at.store,
                               &f->why));
    for (int64_t i = 0; i < BATCHES; i++)
        test_batch_put(&f->batches, &(struct test_batch){ i * RECORDS, RECORDS, EPOCH, (i + 1) * BATCH_MS,
                                                          value_bytes, (uint64_t)i });
    assert_ok(log_append_as_is(f->log, f->batches.p, f->batches.n));
}

static void close_fixture(struct fixture *f)
{
    assert_ok(log_close(f->log, false));
    object_store_free(f->at.store);
    buf_done(&f->batches);
}

/* One aborted transaction spans the offsets 1 to 5. */
static struct remote_upload prepare_upload(const struct fixture *f)
{
    struct remote_upload u = { .segment = { .end = END, .epoch = EPOCH, .writer_epoch = EPOCH, .nonce = 1 } };

    assert_ok(log_read_for_copy(f->log, 0, REMOTE_OBJECT_BYTES, END, &u.span, &u.order));
    txn_entry_put(&u.aborted, &(struct aborted_txn){ 7, 1, 5, 6 });
    epochs_prepend(&u.state.epochs, log_epochs(f->log), END);
    return u;
}

static err_t finish_upload(struct fixture *f, struct remote_upload *u)
{
    err_t e = remote_upload(&f->at, u, &f->why);

    f->s = u->segment;
    log_span_done(&u->span);
    buf_done(&u->aborted);
    remote_state_done(&u->state);
    return e;
}

static void open_uploaded(struct fixture *f, const uint8_t *data_key, size_t value_bytes)
{
    struct remote_upload u;

    open_fixture(f, data_key, value_bytes);
    u = prepare_upload(f);
    assert_ok(finish_upload(f, &u));
}

static size_t count_objects(struct fixture *f, int64_t after)
{
    struct catalog listed = { 0 };
    size_t n;

    assert_ok(remote_list(&f->at, after, &listed, &f->why));
    n = listed.n;
    catalog_done(&listed);
    return n;
}

static err_t load_small(struct fixture *f)
{
    OWNED_MEM uint8_t *memory = mem_zero(f->s.object_bytes);
    struct remote_block b;
    err_t e = remote_read_small(&f->at, &f->s, memory, &b, &f->why);

    if (!e)
        assert_true(slice_eq(b.batches, buf_slice(&f->batches)));
    return e;
}

static err_t load_state(struct fixture *f)
{
    struct remote_state loaded = { 0 };
    err_t e = remote_load_state(&f->at, &f->s, END, &loaded, &f->why);

    assert_int_equal(epochs_of(&loaded.epochs, 0), e ? -1 : EPOCH);
    if (!e)
        assert_int_equal(loaded.producers.next_offset, END);
    remote_state_done(&loaded);
    return e;
}

static int64_t search_time(struct fixture *f, int64_t from, int64_t to, int64_t timestamp)
{
    struct remote_match match;

    assert_ok(remote_search_time(&f->at, &f->s, from, to, timestamp, &match, &f->why));
    return match.offset;
}

static uint8_t *read_object(struct fixture *f)
{
    uint8_t *p = mem_zero(f->s.object_bytes);

    assert_ok(object_get(f->at.store, remote_print_key(&f->at.folder, &f->s).text, 0, p, f->s.object_bytes,
                         &f->why));
    return p;
}

static void write_object(struct fixture *f, const uint8_t *p, size_t n)
{
    assert_ok(object_put_bytes(f->at.store, remote_print_key(&f->at.folder, &f->s).text, slice_make(p, n),
                               &f->why));
}

static void an_upload_can_be_listed_read_and_deleted(void **state)
{
    (void)state;
    for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
        struct remote_segment marker = remote_make_marker(1, EPOCH);
        OWNED_MEM uint8_t *bytes = NULL;
        struct catalog listed = { 0 };
        struct fixture f;

        open_uploaded(&f, keys[k], SMALL_VALUE);
        assert_int_equal(f.s.max_timestamp, BATCHES * BATCH_MS + RECORDS - 1);
        assert_int_equal(f.s.record_bytes, f.batches.n);
        assert_true(remote_is_small(&f.s));
        assert_ok(load_small(&f));
        assert_ok(load_state(&f));
        bytes = read_object(&f);
        assert_int_equal(memmem(bytes, f.s.object_bytes, f.batches.p, f.batches.n) == NULL, keys[k] != NULL);
        assert_ok(remote_store_marker(&f.at, &marker, &f.why));
        assert_int_equal(count_objects(&f, END - 1), 1);
        assert_int_equal(count_objects(&f, END), 0);
        assert_ok(remote_list(&f.at, -1, &listed, &f.why));
        assert_int_equal(listed.n, 2);
        assert_memory_equal(&listed.v[1], &f.s, sizeof(f.s));
        assert_ok(remote_delete(&f.at, &listed, &f.why));
        assert_int_equal(count_objects(&f, -1), 0);
        assert_int_equal(load_small(&f), ERR_NOT_FOUND);
        catalog_done(&listed);
        close_fixture(&f);
    }
}

/* Two batches fit into a block. */
static void a_large_upload_has_several_blocks(void **state)
{
    (void)state;
    for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
        OWNED_BUF joined = { 0 };
        struct loaded_block b;
        struct remote_index x;
        struct fixture f;

        open_uploaded(&f, keys[k], REMOTE_BLOCK_BYTES / 5);
        assert_false(remote_is_small(&f.s));
        assert_ok(remote_load_index(&f.at, &f.s, &x, &f.why));
        assert_int_equal(x.blocks_n, 3);
        assert_int_equal(remote_find_block(&x, 2 * RECORDS), 1);
        for (uint32_t i = 0; i < x.blocks_n; i++) {
            assert_ok(remote_load_block(&f.at, &f.s, i, &x.blocks[i], &b, &f.why));
            assert_int_equal(b.block.aborted.n, i < 2 ? TXN_ENTRY : 0);
            buf_put(&joined, b.block.batches.p, b.block.batches.n);
            mem_free(b.memory);
        }
        assert_true(slice_eq(buf_slice(&joined), buf_slice(&f.batches)));
        assert_int_equal(remote_load_block(&f.at, &f.s, 0, &x.blocks[1], &b, &f.why), ERR_CORRUPT);
        assert_ok(load_state(&f));
        assert_int_equal(search_time(&f, 0, END, 3 * BATCH_MS + 1), 2 * RECORDS + 1);
        assert_int_equal(search_time(&f, END - 1, END, 0), END - 1);
        assert_int_equal(search_time(&f, 0, 2 * RECORDS, 3 * BATCH_MS), -1);
        assert_int_equal(search_time(&f, 0, END, f.s.max_timestamp + 1), -1);
        remote_index_done(&x);
        close_fixture(&f);
    }
}

static void damage_in_any_part_is_detected(void **state)
{
    (void)state;
    for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
        OWNED_MEM uint8_t *bytes = NULL;
        struct remote_index x;
        struct fixture f;

        open_uploaded(&f, keys[k], SMALL_VALUE);
        bytes = read_object(&f);
        assert_ok(remote_load_index(&f.at, &f.s, &x, &f.why));
        /* Each byte of the header; after it, a step that misses no tag and no section. */
        for (int64_t at = 0; at < f.s.object_bytes; at += at < REMOTE_HEADER_BYTES ? 1 : SECTION_TAG_BYTES) {
            err_t expected = at == 4 || at == 5 ? ERR_UNSUPPORTED : ERR_CORRUPT; /* version and cipher */
            bool is_in_block = at >= x.blocks[0].position && at < x.state_position;

            bytes[at] ^= 1;
            write_object(&f, bytes, f.s.object_bytes);
            assert_int_equal(load_small(&f), at < x.state_position ? expected : ERR_OK);
            assert_int_equal(load_state(&f), is_in_block ? ERR_OK : expected);
            bytes[at] ^= 1;
        }
        remote_index_done(&x);
        close_fixture(&f);
    }
}

static void a_truncated_object_is_corrupt(void **state)
{
    OWNED_MEM uint8_t *bytes = NULL;
    struct fixture f;

    (void)state;
    open_uploaded(&f, NULL, SMALL_VALUE);
    bytes = read_object(&f);
    const uint32_t whole = f.s.object_bytes;
    const uint32_t sizes[] = { whole - 1, whole / 2, REMOTE_HEADER_BYTES + 1, 1, 0 };

    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        write_object(&f, bytes, sizes[i]);
        f.s.object_bytes = whole; /* listed before the truncation */
        assert_int_equal(load_small(&f), ERR_CORRUPT);
        assert_int_equal(load_state(&f), ERR_CORRUPT);
        f.s.object_bytes = sizes[i];
        assert_int_equal(load_state(&f), ERR_CORRUPT);
    }
    close_fixture(&f);
}

static void an_object_is_bound_to_its_name_and_key(void **state)
{
    (void)state;
    for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
        OWNED_MEM uint8_t *bytes = NULL;
        struct fixture f;

        open_uploaded(&f, keys[k], SMALL_VALUE);
        bytes = read_object(&f);
        f.at.data_key = other_key;
        assert_int_equal(load_small(&f), keys[k] ? ERR_CORRUPT : ERR_UNSUPPORTED);
        f.at.data_key = NULL;
        assert_int_equal(load_small(&f), keys[k] ? ERR_UNSUPPORTED : ERR_OK);
        f.at.data_key = keys[k];
        f.s.nonce++;
        write_object(&f, bytes, f.s.object_bytes);
        assert_int_equal(load_small(&f), ERR_CORRUPT);
        f.s.nonce--;
        f.at.folder = (struct remote_key){ "topic/1/" };
        write_object(&f, bytes, f.s.object_bytes);
        assert_int_equal(load_small(&f), ERR_CORRUPT);
        close_fixture(&f);
    }
}

static void a_bad_source_is_not_uploaded(void **state)
{
    struct remote_upload u;
    struct fixture f;

    (void)state;
    open_fixture(&f, NULL, SMALL_VALUE);
    u = prepare_upload(&f);
    u.segment.epoch--;
    assert_int_equal(finish_upload(&f, &u), ERR_CORRUPT);
    assert_true(u.has_source_failed);
    u = prepare_upload(&f);
    assert_ok(log_truncate(f.log, RECORDS));
    assert_int_equal(finish_upload(&f, &u), ERR_STALE);
    assert_false(u.has_source_failed);
    assert_int_equal(count_objects(&f, -1), 0);
    close_fixture(&f);
}

/* --- comparisons --- */

enum { LARGE_VALUE = REMOTE_BLOCK_BYTES / 5, PRODUCER = 7 };

/* Replaces the log with one that lacks batch `omitted`. Batch 1 is transactional. */
static void rebuild_log(struct fixture *f, size_t value_bytes, int64_t omitted)
{
    assert_ok(log_truncate(f->log, 0));
    buf_clear(&f->batches);
    for (int64_t i = 0; i < BATCHES; i++) {
        size_t at = f->batches.n;
        uint8_t *p;

        if (i == omitted)
            continue;
        test_batch_put(&f->batches, &(struct test_batch){ i * RECORDS, RECORDS, EPOCH, (i + 1) * BATCH_MS,
                                                          value_bytes, (uint64_t)i });
        if (i != 1)
            continue;
        p = f->batches.p + at;
        be16_put(p + BATCH_AT_ATTRIBUTES, HEAD_ATTR_TRANSACTIONAL);
        be64_put(p + BATCH_AT_PRODUCER_ID, PRODUCER);
        be32_put(p + BATCH_AT_CRC, crc32c(0, p + HEAD_CRC_FROM, f->batches.n - at - HEAD_CRC_FROM));
    }
    assert_ok(log_append_as_is(f->log, f->batches.p, f->batches.n));
}

static void upload_log(struct fixture *f)
{
    struct remote_upload u = prepare_upload(f);

    u.order.allows_gaps = true;
    assert_ok(finish_upload(f, &u));
}

/* `first_aborted` is where the local transaction index says that the aborted transaction begins. */
static err_t compare_log(struct fixture *f, int64_t from, int64_t first_aborted, struct tier_findings *ret)
{
    struct local_records local = { .from = from, .to = END, .spans_n = 1 };
    err_t e;

    assert_ok(log_read_kept(f->log, from, INT32_MAX, &local.spans[0]));
    txn_entry_put(&local.aborted, &(struct aborted_txn){ PRODUCER, first_aborted, 5, 0 });
    e = remote_compare(&f->at, &f->s, &local, ret, &f->why);
    log_span_done(&local.spans[0]);
    buf_done(&local.aborted);
    return e;
}

static enum tier_verdict judge_log(struct fixture *f, int64_t from, int64_t first_aborted)
{
    struct tier_findings found;

    assert_ok(compare_log(f, from, first_aborted, &found));
    return tier_judge(&found, TIER_LOCAL_SOUND);
}

static uint64_t count_reads(const struct fixture *f)
{
    return object_store_count(f->at.store).requests[OBJECT_GET];
}

static void an_agreeing_summary_saves_the_download(void **state)
{
    struct fixture f;

    (void)state;
    open_fixture(&f, key, SMALL_VALUE);
    rebuild_log(&f, LARGE_VALUE, -1);
    upload_log(&f);
    assert_int_equal(judge_log(&f, 0, 1), TIER_ACCEPT);
    assert_int_equal(judge_log(&f, 0, 2), TIER_ACCEPT); /* another entry with the same effect */
    assert_int_equal(count_reads(&f), 2 * 2);
    assert_int_equal(judge_log(&f, 2 * RECORDS, 1), TIER_ACCEPT);
    assert_int_equal(count_reads(&f), 2 * 2 + 2 + 2); /* a part of an object has no summary */
    close_fixture(&f);
}

static void differences_are_found_and_judged(void **state)
{
    const size_t sizes[] = { SMALL_VALUE, LARGE_VALUE };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        struct tier_findings found;
        struct fixture f;

        open_fixture(&f, NULL, SMALL_VALUE);
        rebuild_log(&f, sizes[i], -1);
        upload_log(&f);
        assert_int_equal(judge_log(&f, 0, 5), TIER_REPLACE); /* locally, batch 1 is committed */
        rebuild_log(&f, sizes[i], 2);
        assert_int_equal(judge_log(&f, 0, 1), TIER_ACCEPT); /* the object has more */
        upload_log(&f);
        rebuild_log(&f, sizes[i], -1);
        assert_int_equal(judge_log(&f, 0, 1), TIER_REPLACE);
        assert_non_null(strstr(f.why.text, "lacks this replica's records at offset 4"));
        rebuild_log(&f, sizes[i], 3);
        assert_ok(compare_log(&f, 0, 1, &found));
        assert_int_equal(tier_judge(&found, TIER_UNREVIEWED), TIER_REVIEW);
        assert_int_equal(tier_judge(&found, TIER_LOCAL_SOUND), TIER_KEEP); /* each has records of its own */
        assert_int_equal(tier_judge(&found, TIER_LOCAL_DAMAGED), TIER_KEEP);
        assert_int_equal(tier_judge(&found, TIER_LOCAL_VOUCHED), TIER_REPLACE);
        close_fixture(&f);
    }
}

/* Another key also fails the index's tag, and must not make a replica replace the object. */
static void damage_is_a_finding_unless_the_key_may_be_wrong(void **state)
{
    (void)state;
    for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
        OWNED_MEM uint8_t *bytes = NULL;
        struct tier_findings found;
        struct fixture f;

        open_uploaded(&f, keys[k], SMALL_VALUE);
        bytes = read_object(&f);
        for (size_t at = REMOTE_HEADER_BYTES; at < f.s.object_bytes;
             at += at < remote_head_bytes(1) ? 1 : SECTION_TAG_BYTES) {
            bytes[at] ^= 1;
            write_object(&f, bytes, f.s.object_bytes);
            assert_int_equal(judge_log(&f, 0, 1), TIER_REPLACE);
            bytes[at] ^= 1;
        }
        write_object(&f, bytes, f.s.object_bytes - 1);
        assert_int_equal(judge_log(&f, 0, 1), TIER_REPLACE);
        write_object(&f, bytes, f.s.object_bytes);
        f.at.data_key = other_key;
        assert_int_equal(compare_log(&f, 0, 1, &found), ERR_UNSUPPORTED);
        close_fixture(&f);
    }
}

static void gaps_and_unverified_transactions_are_not_uploaded(void **state)
{
    struct remote_upload u;
    struct fixture f;

    (void)state;
    open_fixture(&f, NULL, SMALL_VALUE);
    rebuild_log(&f, SMALL_VALUE, 2);
    u = prepare_upload(&f);
    assert_int_equal(finish_upload(&f, &u), ERR_CORRUPT);
    assert_true(u.has_source_failed);
    rebuild_log(&f, SMALL_VALUE, -1);
    u = prepare_upload(&f);
    u.may_lack_aborted = true;
    assert_int_equal(finish_upload(&f, &u), ERR_STALE);
    assert_true(u.has_transactions);
    assert_int_equal(count_objects(&f, -1), 0);
    close_fixture(&f);
}

TEST_MAIN(TEST(an_upload_can_be_listed_read_and_deleted), TEST(a_large_upload_has_several_blocks),
          TEST(damage_in_any_part_is_detected), TEST(a_truncated_object_is_corrupt),
          TEST(an_object_is_bound_to_its_name_and_key), TEST(a_bad_source_is_not_uploaded),
          TEST(an_agreeing_summary_saves_the_download), TEST(differences_are_found_and_judged),
          TEST(damage_is_a_finding_unless_the_key_may_be_wrong),
          TEST(gaps_and_unverified_transactions_are_not_uploaded))
