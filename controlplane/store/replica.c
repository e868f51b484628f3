#include "controlplane/store/replica.h"

#include <unistd.h>

#include "controlplane/store/migrate.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

struct replica {
    sqlite3 *db;
    struct tables tables;
    struct replica_position position;
};

static err_t run_sql(sqlite3 *db, const char *sql, struct why *reterr)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL))
        return why(reterr, store_error(db), "database: %s", sqlite3_errmsg(db));
    return ERR_OK;
}

static err_t load_position(struct replica *r, struct why *reterr)
{
    sqlite3_stmt *q = NULL;
    int status = sqlite3_prepare_v2(r->db, "SELECT dataset, sequence, commit_id FROM replica", -1, &q, NULL);

    if (!status && sqlite3_step(q) == SQLITE_ROW)
        r->position = (struct replica_position){ row_int(q, "dataset"), row_int(q, "sequence"),
                                                 row_int(q, "commit_id") };
    if (status || sqlite3_finalize(q))
        return why(reterr, store_error(r->db), "database: %s", sqlite3_errmsg(r->db));
    return ERR_OK;
}

err_t replica_open(const char *path, struct replica **ret, struct why *reterr)
{
    OWNED(replica) r = mem_new(struct replica);
    struct why reason;
    err_t e = store_open_database(path, &r->db, &reason);

    if (!e)
        e = run_sql(r->db, "PRAGMA foreign_keys = OFF", &reason);
    if (!e)
        e = tables_load(&r->tables, r->db, &reason);
    if (!e)
        e = load_position(r, &reason);
    if (e)
        return why(reterr, e, "%s: %s", path, reason.text);
    *ret = r;
    r = NULL;
    return ERR_OK;
}

struct replica *replica_free(struct replica *r)
{
    if (!r)
        return NULL;
    tables_done(&r->tables);
    sqlite3_close(r->db);
    mem_free(r);
    return NULL;
}

struct replica_position replica_get_position(const struct replica *r)
{
    return r->position;
}

struct tables *replica_get_tables(struct replica *r)
{
    return &r->tables;
}

err_t replica_begin(struct replica *r, struct why *reterr)
{
    return run_sql(r->db, "BEGIN IMMEDIATE", reterr);
}

err_t replica_commit(struct replica *r, const struct replica_position *position, struct why *reterr)
{
    OWNED_MEM char *sql = mem_printf("INSERT OR REPLACE INTO replica VALUES (1, %lld, %lld, %lld); COMMIT",
                                     (long long)position->dataset, (long long)position->sequence,
                                     (long long)position->commit);
    err_t e = run_sql(r->db, sql, reterr);

    if (e)
        replica_roll_back(r);
    else
        r->position = *position;
    return e;
}

void replica_roll_back(struct replica *r)
{
    (void)sqlite3_exec(r->db, "ROLLBACK", NULL, NULL, NULL);
}

err_t replica_save_copy(struct replica *r, const char *path, struct why *reterr)
{
    char *sql = sqlite3_mprintf("VACUUM INTO %Q", path);
    err_t e;

    (void)unlink(path);
    e = run_sql(r->db, sql, reterr);
    sqlite3_free(sql);
    return e;
}

static char *read_text(sqlite3 *db, const char *sql, const char *key)
{
    sqlite3_stmt *q = row_prepare(db, sql, "s", key);
    char *text = q && sqlite3_step(q) == SQLITE_ROW ? mem_strdup(row_text(q, "content")) : NULL;

    sqlite3_finalize(q);
    return text;
}

#define SELECT_SHARED "SELECT content FROM shared WHERE name = ?"

char *replica_read_shared(struct replica *r, const char *name)
{
    return read_text(r->db, SELECT_SHARED, name);
}

char *store_read_shared(struct store *s, const char *name)
{
    return read_text(s->db, SELECT_SHARED, name);
}

void store_put_shared(struct store *s, const char *name, const char *text)
{
    store_run(s, "INSERT OR REPLACE INTO shared VALUES (?,?)", "ss", name, text);
}

char *store_read_receipt(struct store *s, const char *id)
{
    return read_text(s->db, "SELECT content FROM receipt WHERE id = ?", id);
}

void store_put_receipt(struct store *s, const char *id, const char *text, int64_t now_ms, int64_t lifetime_ms)
{
    store_run(s, "DELETE FROM receipt WHERE expires_ms < ?", "i", now_ms);
    store_run(s, "INSERT OR REPLACE INTO receipt VALUES (?,?,?)", "sis", id, now_ms + lifetime_ms, text);
}

void store_forget_replicas(struct store *s)
{
    store_run(s, "DELETE FROM replica", "");
    store_run(s, "DELETE FROM shared", "");
    store_run(s, "DELETE FROM receipt", "");
}
