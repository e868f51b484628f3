#include "replicator/groups/chunk_cache.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/mem.h"
#include "tests/lib/test.h"

static const struct uuid first_id = { { 1 } }, second_id = { { 2 } };
static const struct state_key orders = { STATE_CHUNK, STR_LIT("orders"), 2, 1, 0 };

static char *make_path(void)
{
    OWNED_MEM char *dir = test_dir();

    return mem_printf("%s/cache.db", dir);
}

static struct chunk make_chunk(int64_t from)
{
    struct chunk chunk = chunk_begin(from, from + 1000);

    assert_true(chunk_add(&chunk, (struct run){ from, from + 1000, 100 }));
    return chunk;
}

static void put_chunk(struct chunk_cache *c, int32_t partition, int32_t lineage, int64_t from)
{
    struct chunk chunk = make_chunk(from);

    assert_ok(chunk_cache_put(c, &(struct state_key){ STATE_CHUNK, orders.topic, partition, lineage, from },
                              &chunk));
}

static struct chunk_cache *open_cache(const char *path, struct uuid id, int64_t expected_offset)
{
    struct chunk_cache *c;
    int64_t offset;

    assert_ok(chunk_cache_open(path, id, &c, &offset, NULL));
    assert_int_equal(offset, expected_offset);
    return c;
}

static void fill_file(const char *path, struct uuid id)
{
    struct chunk_cache *c = open_cache(path, id, 0);

    put_chunk(c, 2, 0, 5000);
    put_chunk(c, 3, 1, 0);
    for (int64_t from = 100; from < 400; from += 100)
        put_chunk(c, 2, 1, from);
    assert_ok(chunk_cache_save(c, 77));
    chunk_cache_free(c);
}

/* Returns the chunk's `source_from`, or -1. */
static int64_t search(struct chunk_cache *c, enum chunk_search how, int64_t offset)
{
    struct chunk chunk;
    err_t e = chunk_cache_find(c, &orders, how, offset, &chunk);

    assert_true(!e || e == ERR_NOT_FOUND);
    return e ? -1 : chunk.source_from;
}

static void chunks_are_found_listed_and_deleted(void **state)
{
    OWNED_MEM char *path = make_path();
    struct state_key key = orders, found[4];
    struct chunk_cache *c;
    size_t n;

    (void)state;
    fill_file(path, first_id);
    c = open_cache(path, first_id, 77);
    assert_int_equal(search(c, CHUNK_BY_SOURCE, 99), -1);
    assert_int_equal(search(c, CHUNK_BY_SOURCE, 199), 100);
    assert_int_equal(search(c, CHUNK_BY_SOURCE, 9999), 300);
    assert_int_equal(search(c, CHUNK_BY_TARGET, 0), 100);
    assert_int_equal(search(c, CHUNK_BY_TARGET, 1200), 200);
    assert_int_equal(search(c, CHUNK_BY_TARGET, 1400), -1);
    key.source_from = 200;
    assert_ok(chunk_cache_list_before(c, &key, found, ARRAY_LEN(found), &n));
    assert_int_equal(n, 2);
    assert_true(found[0].lineage == 0 && found[0].source_from == 5000 && found[1].source_from == 100);
    assert_ok(chunk_cache_put(c, &found[1], NULL));
    assert_int_equal(search(c, CHUNK_BY_SOURCE, 199), -1);
    chunk_cache_free(c);
}

static void another_topics_file_is_replaced(void **state)
{
    OWNED_MEM char *path = make_path();
    struct chunk_cache *c;

    (void)state;
    fill_file(path, first_id);
    c = open_cache(path, second_id, 0);
    assert_int_equal(search(c, CHUNK_BY_SOURCE, 199), -1);
    chunk_cache_free(c);
    fill_file(path, (struct uuid){ 0 });
    chunk_cache_free(open_cache(path, (struct uuid){ 0 }, 0));
}

/* A NULL `pattern` means the start of the file. */
static void damage_file(const char *path, const struct buf *pattern)
{
    static uint8_t bytes[1 << 16];
    int fd = open(path, O_RDWR);
    ssize_t n;
    uint8_t *at;

    assert_true(fd >= 0);
    n = pread(fd, bytes, sizeof(bytes), 0);
    assert_true(n > 0);
    at = pattern ? memmem(bytes, (size_t)n, pattern->p, pattern->n) : bytes;
    assert_non_null(at);
    assert_int_equal(pwrite(fd, "\2", 1, at - bytes + (pattern ? (off_t)pattern->n - 1 : 0)), 1);
    close(fd);
}

static void a_damaged_file_is_replaced(void **state)
{
    OWNED_MEM char *path = make_path();
    struct chunk chunk = make_chunk(200);
    OWNED_BUF encoded = { 0 };
    struct chunk_cache *c;

    (void)state;
    fill_file(path, first_id);
    damage_file(path, NULL);
    fill_file(path, first_id);
    chunk_encode(&chunk, &encoded);
    damage_file(path, &encoded);
    c = open_cache(path, first_id, 77);
    assert_int_equal(chunk_cache_find(c, &orders, CHUNK_BY_SOURCE, 250, &chunk), ERR_IO);
    assert_non_null(strstr(chunk_cache_get_failure(c), "checksum"));
    chunk_cache_free(c);
    chunk_cache_free(open_cache(path, first_id, 0));
}

TEST_MAIN(TEST(chunks_are_found_listed_and_deleted), TEST(another_topics_file_is_replaced),
          TEST(a_damaged_file_is_replaced))
