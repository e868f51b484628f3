#include "broker/point/point_check.h"

#include "api/kafka/msg/partition_record.h"
#include "api/kafka/msg/topic_record.h"
#include "api/objects/subfolder.h"
#include "broker/metadata/record.h"
#include "broker/point/point_copy.h"
#include "tests/lib/test.h"

enum { PACKS = 3, PACK_OFFSETS = 10 };

static const struct point_name name = { PACKS, 1000, 1 };
static const struct uuid packed_id = { { 1, 1 } }, uploaded_id = { { 2, 2 } };

/* Each pack has ten offsets of the topic "packed". The topic "uploaded" lacks its objects, if it has any. */
struct fixture {
    struct object_store *root;
    struct point_place place;
    struct pack_ref packs[PACKS];
};

static void add_record(struct buf *out, enum metadata_record type, const void *msg)
{
    OWNED_BUF record = { 0 };

    record_put(&record, type, 0, msg);
    assert_ok(pack_put_record(out, buf_slice(&record)));
}

static void add_topic(struct buf *out, const char *topic, const struct uuid *id)
{
    struct kf_partition_record p;
    int32_t broker = 1;

    add_record(out, RECORD_TOPIC, &(struct kf_topic_record){ str_of(topic), *id });
    kf_init(&kf_partition_record_schema, &p);
    p.topic_id = *id;
    p.replicas = p.isr = &broker;
    p.replicas_n = p.isr_n = p.leader = 1;
    p.partition_id = p.leader_epoch = p.partition_epoch = 0;
    add_record(out, RECORD_PARTITION, &p);
}

static struct pack_ref store_pack(const struct point_place *at, int64_t number, struct buf *contents)
{
    struct pack_ref ref = { number, contents->n, (int64_t)contents->n };

    assert_ok(point_store_pack(at, &ref, contents, NULL));
    buf_clear(contents);
    return ref;
}

static struct object_store *open_store(const char *dir, const char *prefix)
{
    OWNED_MEM char *endpoint = mem_printf(OBJECT_DIRECTORY_SCHEME "%s", dir);
    struct object_store *s;

    assert_ok(
        object_store_new(&(struct object_store_options){ .endpoint = endpoint, .prefix = prefix }, &s, NULL));
    return s;
}

static struct fixture set_up(int64_t uploaded_end)
{
    OWNED_MEM char *dir = test_dir();
    struct fixture f = { .root = open_store(dir, NULL), .place = { open_store(dir, "a"), NULL, { { 9 } } } };
    struct point point = { .packs = &f.packs[PACKS - 1], .packs_n = 1 };
    OWNED_BUF out = { 0 };

    add_topic(&out, "packed", &packed_id);
    add_topic(&out, "uploaded", &uploaded_id);
    point.metadata = store_pack(&f.place, 1, &out);
    for (int64_t i = 0; i < PACKS; i++) {
        int64_t end = (i + 1) * PACK_OFFSETS;
        struct pack_extent extent = { packed_id, 0, 1, end - PACK_OFFSETS, end };
        struct pack_position positions[] = { { packed_id, 0, 0, -1, 0, 0, end, end },
                                             { uploaded_id, 0, 0, 0, 0, uploaded_end, uploaded_end,
                                               uploaded_end } };

        pack_put_index(&(struct pack){ f.packs, positions, &extent, (uint32_t)i, 2, 1, { 0 } }, &out);
        buf_put_u8(&out, 0);
        f.packs[i] = store_pack(&f.place, i + 1, &out);
    }
    point_put(&point, &out);
    assert_ok(point_store(&f.place, &name, &out, NULL));
    return f;
}

static void tear_down(struct fixture *f)
{
    object_store_free(f->place.store);
    object_store_free(f->root);
}

static void delete_pack(const struct fixture *f, int index)
{
    struct remote_key key = pack_print_key(&f->place.store_id, &f->packs[index]);

    assert_ok(object_delete(f->place.store, (const char *const[]){ key.text }, 1, NULL));
}

static struct point_reader *open_point(const struct fixture *f, const char *folder, int64_t *ret_bytes)
{
    struct point_place at = { object_open_subfolder(f->root, folder), NULL, f->place.store_id };
    struct point_listing listing = { 0 };
    struct point_reader *r;

    assert_ok(point_scan(&at, &listing, NULL));
    assert_int_not_equal(listing.n, 0);
    *ret_bytes = listing.v[0].bytes;
    assert_ok(point_open(&at, &listing.v[0].name, *ret_bytes, &r, NULL));
    point_listing_done(&listing);
    return r;
}

static void close_point(struct point_reader *r)
{
    object_store_free(r->place.store);
    point_close(r);
}

/* `expected` has "TOPIC FROM TO;" for each gap. */
static void assert_gaps(const struct fixture *f, const char *folder, const char *topics, const char *expected,
                        const char *cause)
{
    struct point_reader *r = open_point(f, folder, &(int64_t){ 0 });
    struct map verified = { 0 };
    struct point_verdict v;
    OWNED_BUF text = { 0 };
    struct why reason;

    assert_ok(point_check(r, &(struct point_scope){ .topics = topics }, &verified, &v, &reason));
    for (size_t i = 0; i < v.gaps_n; i++) {
        buf_printf(&text, "%s %lld %lld;", v.gaps[i].partition->topic->name, (long long)v.gaps[i].from,
                   (long long)v.gaps[i].to);
        assert_non_null(strstr(v.gaps[i].cause.text, cause));
    }
    assert_string_equal(buf_text(&text), expected);
    point_verdict_done(&v);
    map_done(&verified);
    close_point(r);
}

static err_t copy_point(const struct fixture *f, const char *to, const char *topics, bool is_partial)
{
    int64_t bytes;
    struct point_reader *r = open_point(f, "a/", &bytes);
    atomic_bool is_cancelled = false;
    struct point_copy o = { f->root, "a/", to, { .topics = topics }, is_partial, &is_cancelled };
    struct why reason;
    err_t e = point_copy(r, bytes, &o, &reason);

    close_point(r);
    return e;
}

static void a_missing_pack_is_named_with_its_offsets(void **state)
{
    struct fixture f = set_up(0);

    (void)state;
    assert_gaps(&f, "a/", NULL, "", "");
    delete_pack(&f, 1);
    assert_gaps(&f, "a/", NULL, "packed 10 20;", pack_print_key(&f.place.store_id, &f.packs[1]).text);
    assert_gaps(&f, "a/", "uploaded", "", "");
    delete_pack(&f, 2);
    assert_gaps(&f, "a/", NULL, "packed 0 -1;uploaded 0 -1;",
                pack_print_key(&f.place.store_id, &f.packs[2]).text);
    tear_down(&f);
}

static void missing_objects_concern_only_their_topic(void **state)
{
    struct fixture f = set_up(5);

    (void)state;
    assert_gaps(&f, "a/", NULL, "uploaded 0 5;", "no object under");
    assert_gaps(&f, "a/", "packed", "", "");
    assert_true(tier_is_damage(copy_point(&f, "b/", NULL, false)));
    assert_ok(copy_point(&f, "b/", "packed", false));
    assert_gaps(&f, "b/", "packed", "", "");
    tear_down(&f);
}

static void a_copy_has_its_point_only_if_it_is_as_complete_as_requested(void **state)
{
    struct fixture f = set_up(0);
    struct point_place copy = { object_open_subfolder(f.root, "b/"), NULL, f.place.store_id };
    struct point_listing listing = { 0 };

    (void)state;
    delete_pack(&f, 0);
    assert_int_equal(copy_point(&f, "b/", NULL, false), ERR_NOT_FOUND);
    assert_ok(point_scan(&copy, &listing, NULL));
    assert_int_equal(listing.n, 0);
    assert_ok(copy_point(&f, "b/", NULL, true));
    assert_gaps(&f, "b/", NULL, "packed 0 10;", ".pack");
    assert_int_equal(object_put_bytes(copy.store, "key", slice_make("", 0), NULL), ERR_FORBIDDEN);
    object_store_free(copy.store);
    tear_down(&f);
}

TEST_MAIN(TEST(a_missing_pack_is_named_with_its_offsets), TEST(missing_objects_concern_only_their_topic),
          TEST(a_copy_has_its_point_only_if_it_is_as_complete_as_requested))
