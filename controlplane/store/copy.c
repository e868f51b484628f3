#include "controlplane/store/copy.h"

#include "common/clock.h"
#include "common/rng.h"
#include "controlplane/store/copy_private.h"
#include "controlplane/store/migrate.h"
#include "controlplane/store/replica.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

/* As milliseconds: the year 2248. */
#define REVISION_MAX ((int64_t)1 << 43)
enum { BUSY_MS = 5000, FRESH_MS = 60000 };

static err_t failed(sqlite3 *db, const char *path, struct why *reterr)
{
    return why(reterr, store_error(db), "%s: %s", path, sqlite3_errmsg(db));
}

/* In memory: no second copy of the store is left on a disk, and a full one does not matter. */
static err_t copy_pages(sqlite3 *from, sqlite3 *to, const char *path, struct why *reterr)
{
    sqlite3_backup *b = sqlite3_backup_init(to, "main", from, "main");
    int status = b ? sqlite3_backup_step(b, -1) : SQLITE_ERROR;

    (void)sqlite3_backup_finish(b);
    if (status == SQLITE_DONE)
        return ERR_OK;
    if (status == SQLITE_BUSY || status == SQLITE_LOCKED)
        return why(reterr, ERR_BUSY, "%s: timed out waiting for another program to release its lock", path);
    return failed(status == SQLITE_ERROR && b ? to : from, path, reterr);
}

/* One row: a number `n`, or the verdict of a check. */
static err_t ask(sqlite3 *db, const char *sql, int64_t *ret_number, bool *ret_ok, struct why *reterr)
{
    sqlite3_stmt *q = NULL;
    int status = sqlite3_prepare_v2(db, sql, -1, &q, NULL);

    if (status == SQLITE_OK)
        status = sqlite3_step(q);
    if (status == SQLITE_ROW && ret_number)
        *ret_number = row_int(q, "n");
    if (status == SQLITE_ROW && ret_ok)
        *ret_ok = strcmp(row_text(q, "quick_check"), "ok") == 0;
    sqlite3_finalize(q);
    return status == SQLITE_ROW ? ERR_OK : failed(db, "the copy of the database", reterr);
}

static err_t check(sqlite3 *db, struct store_copy *ret, struct why *reterr)
{
    bool whole = false;
    err_t e = ask(db, "PRAGMA quick_check(1)", NULL, &whole, reterr);

    if (!e && !whole)
        e = why(reterr, ERR_CORRUPT,
                "the database is damaged; for details, see the log that klammd writes at startup");
    if (!e)
        e = ask(db, "SELECT count(*) AS n FROM cluster", &ret->clusters, NULL, reterr);
    return e ? e : ask(db, "SELECT count(*) AS n FROM node", &ret->nodes, NULL, reterr);
}

err_t store_copy(const char *path, struct store_copy *ret, struct why *reterr)
{
    sqlite3 *from = NULL, *to = NULL;
    sqlite3_int64 n = 0;
    err_t e = ERR_OK;

    *ret = (struct store_copy){ 0 };
    if (sqlite3_open_v2(path, &from, SQLITE_OPEN_READWRITE, NULL) || sqlite3_busy_timeout(from, BUSY_MS) ||
        sqlite3_open(":memory:", &to))
        e = why(reterr, ERR_NOT_FOUND, "%s: %s", path, from ? sqlite3_errmsg(from) : "out of memory");
    if (!e)
        e = copy_pages(from, to, path, reterr);
    if (!e)
        e = check(to, ret, reterr);
    /* The database of an earlier release may not have been migrated yet. */
    if (!e && !sqlite3_table_column_metadata(to, NULL, "replica", NULL, NULL, NULL, NULL, NULL, NULL))
        e = store_read_position(to, &ret->position, reterr);
    if (!e)
        ret->bytes = sqlite3_serialize(to, "main", &n, 0);
    ret->n = n;
    if (!e && !ret->bytes)
        e = why(reterr, ERR_NOMEM, "%s: not enough memory to copy the database", path);
    sqlite3_close(from);
    sqlite3_close(to);
    return e;
}

void store_copy_done(struct store_copy *c)
{
    sqlite3_free(c->bytes);
    *c = (struct store_copy){ 0 };
}

int64_t store_generation(const struct store *s)
{
    return s->generation;
}

bool store_may_have_moved(const struct store *s)
{
    return s->generation || store_read_counter(s->db, "term");
}

bool store_is_fresh(const struct store *s)
{
    return s->generation && clock_mono_ms() - s->opened_ms < FRESH_MS;
}

bool store_has_given(struct store *s, int64_t revision)
{
    if (revision <= s->opened_revision)
        return true;
    if (!s->generation || revision > REVISION_MAX)
        return false;
    s->opened_revision = revision;
    if (s->revision < revision)
        s->revision = revision;
    return true;
}

int64_t store_replaced(const struct store *s)
{
    return s->replaced;
}

/* Told at each start, and by each agent: a full disk does not matter. */
void store_replace(struct store *s, int64_t generation)
{
    struct why reason;

    if (!store_trouble(s)) {
        store_begin(s);
        store_run(s, "INSERT OR REPLACE INTO counter VALUES ('replaced', ?)", "i", generation);
        (void)store_commit(s, &reason);
    }
    s->replaced = generation;
}

/* The clock orders restores that do not know of each other. Should it be behind, the random step keeps two
 * successors of one store apart. */
int store_write_generation(sqlite3 *db, int64_t now_ms, int64_t newest)
{
    OWNED_MEM char *sql = NULL;
    uint16_t step;

    rng_system(&step, sizeof(step));
    sql =
        mem_printf("INSERT OR REPLACE INTO counter SELECT 'generation', iif(%lld > n, %lld, n + 1 + %d) FROM"
                   " (SELECT max(%lld, ifnull(max(value), 0)) AS n FROM counter"
                   "  WHERE name IN ('generation', 'replaced'));"
                   "DELETE FROM counter WHERE name = 'replaced'; DELETE FROM token",
                   (long long)now_ms, (long long)now_ms, step % 1000, (long long)newest);
    return sqlite3_exec(db, sql, NULL, NULL, NULL);
}

int64_t store_read_counter(sqlite3 *db, const char *name)
{
    sqlite3_stmt *q = row_prepare(db, "SELECT value FROM counter WHERE name = ?", "s", name);
    int64_t value = q && sqlite3_step(q) == SQLITE_ROW ? row_int(q, "value") : 0;

    sqlite3_finalize(q);
    return value;
}

void store_begin_generation(struct store *s, int64_t now_ms)
{
    if (!s->failed && store_write_generation(s->db, now_ms, s->replaced))
        store_note_failure(s);
    s->generation = store_read_counter(s->db, "generation");
    s->replaced = 0;
}

err_t store_succeed(struct store *s, int64_t now_ms, struct why *reterr)
{
    store_begin(s);
    store_begin_generation(s, now_ms);
    store_forget_replicas(s);
    return store_commit(s, reterr);
}

err_t store_undo_revocations(struct store *s, struct why *reterr)
{
    const json_t *old = store_document(s, DOCUMENT_REVOCATIONS, "");
    json_t *record = old ? json_deep_copy(old) : json_object();

    json_object_set_new(record, "generation", json_integer(s->generation));
    json_object_set_new(record, "known", json_integer(INT64_MAX));
    store_begin(s);
    store_put_document(s, DOCUMENT_REVOCATIONS, "", record);
    return store_commit(s, reterr);
}
