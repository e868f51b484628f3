#include "replicator/groups/chunk_cache.h"

#include <sqlite3.h>
#include <stdio.h>
#include <unistd.h>

#include "common/crc32c.h"
#include "common/mem.h"

enum statement { PUT, DELETE, BY_SOURCE, BY_TARGET, LIST_BEFORE, SAVE, LOAD, STATEMENTS };
/* The parameters of the statements about chunks. */
enum { AT_TOPIC = 1, AT_PARTITION, AT_LINEAGE, AT_OFFSET, AT_TARGET_END, AT_VALUE };
enum { CRC_BYTES = 4 };

#define OF_PARTITION " FROM chunks WHERE topic = ?1 AND part = ?2 AND "

static const char schema[] =
    "PRAGMA cache_size = -1024; PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL;"
    "PRAGMA synchronous = NORMAL; PRAGMA temp_store = MEMORY; PRAGMA cell_size_check = ON;"
    "CREATE TABLE IF NOT EXISTS progress (id INTEGER PRIMARY KEY, topic_id BLOB, next_offset INTEGER);"
    "CREATE TABLE IF NOT EXISTS chunks (topic TEXT, part INTEGER, lineage INTEGER, source_from INTEGER,"
    "  target_end INTEGER, value BLOB, PRIMARY KEY (topic, part, lineage, source_from)) WITHOUT ROWID;"
    "CREATE INDEX IF NOT EXISTS by_target ON chunks (topic, part, lineage, target_end, source_from);";

static const char *const texts[STATEMENTS] = {
    [PUT] = "INSERT OR REPLACE INTO chunks VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
    [DELETE] = "DELETE" OF_PARTITION "lineage = ?3 AND source_from = ?4",
    [BY_SOURCE] = "SELECT value" OF_PARTITION "lineage = ?3 AND source_from <= ?4"
                  " ORDER BY source_from DESC LIMIT 1",
    [BY_TARGET] = "SELECT value" OF_PARTITION "lineage = ?3 AND target_end > ?4"
                  " ORDER BY target_end, source_from LIMIT 1",
    [LIST_BEFORE] = "SELECT lineage, source_from" OF_PARTITION "(lineage, source_from) < (?3, ?4)"
                    " ORDER BY lineage, source_from",
    [SAVE] = "INSERT OR REPLACE INTO progress VALUES (1, ?1, ?2)",
    [LOAD] = "SELECT next_offset FROM progress WHERE topic_id = ?1",
};

struct chunk_cache {
    char *path;
    struct uuid topic_id;
    sqlite3 *sql;
    sqlite3_stmt *statements[STATEMENTS];
    bool is_broken;
    struct why failure;
};

static err_t mark_broken(struct chunk_cache *c, const char *reason)
{
    c->is_broken = true;
    return why(&c->failure, ERR_IO, "cannot use the cache file %s: %s", c->path, reason);
}

static err_t check_result(struct chunk_cache *c, int result)
{
    if (result == SQLITE_OK || result == SQLITE_ROW || result == SQLITE_DONE)
        return ERR_OK;
    return mark_broken(c, sqlite3_errstr(result));
}

static void close_file(struct chunk_cache *c)
{
    for (int i = 0; i < STATEMENTS; i++) {
        sqlite3_finalize(c->statements[i]);
        c->statements[i] = NULL;
    }
    sqlite3_close(c->sql);
    c->sql = NULL;
}

static void delete_file(const struct chunk_cache *c)
{
    OWNED_MEM char *log = mem_printf("%s-wal", c->path);

    (void)unlink(log);
    (void)unlink(c->path);
}

static int keep_path(sqlite3_vfs *vfs, const char *path, int size, char *ret)
{
    (void)vfs;
    return snprintf(ret, (size_t)size, "%s", path) < size ? SQLITE_OK : SQLITE_CANTOPEN;
}

/* SQLite makes paths absolute, but a confined process cannot search the parents of its working directory. */
static const char *register_relative_vfs(void)
{
    static sqlite3_vfs vfs;

    if (!vfs.zName) {
        vfs = *sqlite3_vfs_find(NULL);
        vfs.zName = "relative";
        vfs.xFullPathname = keep_path;
        (void)sqlite3_vfs_register(&vfs, 0);
    }
    return vfs.zName;
}

static err_t open_file(struct chunk_cache *c)
{
    err_t e = check_result(c, sqlite3_open_v2(c->path, &c->sql, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                                              register_relative_vfs()));

    if (!e)
        e = check_result(c, sqlite3_exec(c->sql, schema, NULL, NULL, NULL));
    for (int i = 0; !e && i < STATEMENTS; i++)
        e = check_result(c, sqlite3_prepare_v2(c->sql, texts[i], -1, &c->statements[i], NULL));
    return e;
}

/* Returns -1 unless the file belongs to the topic. */
static int64_t load_progress(struct chunk_cache *c)
{
    sqlite3_stmt *s = c->statements[LOAD];
    int64_t offset;

    sqlite3_bind_blob(s, 1, c->topic_id.b, sizeof(c->topic_id.b), SQLITE_STATIC);
    offset = sqlite3_step(s) == SQLITE_ROW ? sqlite3_column_int64(s, 0) : -1;
    sqlite3_reset(s);
    return offset;
}

err_t chunk_cache_open(const char *path, struct uuid topic_id, struct chunk_cache **ret, int64_t *ret_offset,
                       struct why *reterr)
{
    struct chunk_cache *c = mem_new(struct chunk_cache);

    c->path = mem_strdup(path);
    c->topic_id = topic_id;
    *ret_offset = uuid_is_zero(&topic_id) || open_file(c) ? -1 : load_progress(c);
    if (*ret_offset < 0) {
        close_file(c);
        delete_file(c);
        c->is_broken = false;
        *ret_offset = 0;
        if (open_file(c)) {
            (void)why(reterr, ERR_IO, "%s", c->failure.text);
            chunk_cache_free(c);
            return ERR_IO;
        }
    }
    *ret = c;
    return ERR_OK;
}

struct chunk_cache *chunk_cache_free(struct chunk_cache *c)
{
    if (!c)
        return NULL;
    close_file(c);
    if (c->is_broken)
        delete_file(c);
    mem_free(c->path);
    mem_free(c);
    return NULL;
}

struct chunk_cache *chunk_cache_discard(struct chunk_cache *c)
{
    if (c)
        c->is_broken = true;
    return chunk_cache_free(c);
}

const char *chunk_cache_get_failure(const struct chunk_cache *c)
{
    return c->is_broken ? c->failure.text : NULL;
}

static sqlite3_stmt *bind_key(struct chunk_cache *c, enum statement which, const struct state_key *key,
                              int64_t offset)
{
    sqlite3_stmt *s = c->statements[which];

    sqlite3_bind_text(s, AT_TOPIC, key->topic.p, (int)key->topic.n, SQLITE_STATIC);
    sqlite3_bind_int(s, AT_PARTITION, key->partition);
    sqlite3_bind_int(s, AT_LINEAGE, key->lineage);
    sqlite3_bind_int64(s, AT_OFFSET, offset);
    return s;
}

/* Starts a transaction unless one is open. */
static err_t execute_change(struct chunk_cache *c, sqlite3_stmt *s)
{
    err_t e = c->is_broken ? ERR_IO : ERR_OK;

    if (!e && sqlite3_get_autocommit(c->sql))
        e = check_result(c, sqlite3_exec(c->sql, "BEGIN", NULL, NULL, NULL));
    if (!e)
        e = check_result(c, sqlite3_step(s));
    sqlite3_reset(s);
    return e;
}

err_t chunk_cache_put(struct chunk_cache *c, const struct state_key *key, const struct chunk *chunk)
{
    sqlite3_stmt *s = bind_key(c, chunk ? PUT : DELETE, key, key->source_from);
    OWNED_BUF value = { 0 };

    if (chunk) {
        /* SQLite does not notice damage inside a value, which would yield a wrong offset. */
        chunk_encode(chunk, &value);
        buf_put_be32(&value, crc32c(0, value.p, value.n));
        sqlite3_bind_int64(s, AT_TARGET_END, chunk->target_end);
        sqlite3_bind_blob(s, AT_VALUE, value.p, (int)value.n, SQLITE_STATIC);
    }
    return execute_change(c, s);
}

err_t chunk_cache_save(struct chunk_cache *c, int64_t next_offset)
{
    sqlite3_stmt *s = c->statements[SAVE];
    err_t e;

    sqlite3_bind_blob(s, 1, c->topic_id.b, sizeof(c->topic_id.b), SQLITE_STATIC);
    sqlite3_bind_int64(s, 2, next_offset);
    e = execute_change(c, s);
    return e ? e : check_result(c, sqlite3_exec(c->sql, "COMMIT", NULL, NULL, NULL));
}

static err_t read_chunk(struct chunk_cache *c, sqlite3_stmt *s, struct chunk *ret)
{
    const uint8_t *p = sqlite3_column_blob(s, 0);
    size_t n = (size_t)sqlite3_column_bytes(s, 0);
    struct cursor in;

    if (n < CRC_BYTES || crc32c(0, p, n - CRC_BYTES) != be32_get(p + n - CRC_BYTES))
        return mark_broken(c, "a chunk has a wrong checksum");
    in = cursor_over(slice_make(p, n - CRC_BYTES));
    return chunk_decode(&in, ret) ? ERR_OK : mark_broken(c, "a chunk is malformed");
}

err_t chunk_cache_find(struct chunk_cache *c, const struct state_key *key, enum chunk_search search,
                       int64_t offset, struct chunk *ret)
{
    sqlite3_stmt *s = bind_key(c, search == CHUNK_BY_SOURCE ? BY_SOURCE : BY_TARGET, key, offset);
    int result = sqlite3_step(s);
    err_t e = c->is_broken ? ERR_IO : check_result(c, result);

    if (!e)
        e = result == SQLITE_ROW ? read_chunk(c, s, ret) : ERR_NOT_FOUND;
    sqlite3_reset(s);
    return e;
}

err_t chunk_cache_list_before(struct chunk_cache *c, const struct state_key *key, struct state_key *ret,
                              size_t max, size_t *ret_n)
{
    sqlite3_stmt *s = bind_key(c, LIST_BEFORE, key, key->source_from);
    int result = SQLITE_DONE;

    for (*ret_n = 0; *ret_n < max && (result = sqlite3_step(s)) == SQLITE_ROW; ++*ret_n) {
        ret[*ret_n] = *key;
        ret[*ret_n].lineage = sqlite3_column_int(s, 0);
        ret[*ret_n].source_from = sqlite3_column_int64(s, 1);
    }
    sqlite3_reset(s);
    return check_result(c, result);
}
