#include "controlplane/store/replica.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/fs.h"
#include "controlplane/store/copy_private.h"
#include "controlplane/store/migrate.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

struct replica {
    sqlite3 *db;
    char *path;
    struct tables tables;
    struct replica_position position;
};

static err_t run_sql(sqlite3 *db, const char *sql, struct why *reterr)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL))
        return why(reterr, store_error(db), "database: %s", sqlite3_errmsg(db));
    return ERR_OK;
}

err_t store_read_position(sqlite3 *db, struct replica_position *ret, struct why *reterr)
{
    sqlite3_stmt *q = NULL;
    int status = sqlite3_prepare_v2(db, "SELECT dataset, sequence, commit_id FROM replica", -1, &q, NULL);

    if (!status && sqlite3_step(q) == SQLITE_ROW)
        *ret = (struct replica_position){ row_int(q, "dataset"), row_int(q, "sequence"),
                                          row_int(q, "commit_id") };
    if (status || sqlite3_finalize(q))
        return why(reterr, store_error(db), "database: %s", sqlite3_errmsg(db));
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
        e = store_read_position(r->db, &r->position, &reason);
    if (e)
        return why(reterr, e, "%s: %s", path, reason.text);
    r->path = mem_strdup(path);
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
    mem_free(r->path);
    mem_free(r);
    return NULL;
}

struct replica_position replica_get_position(const struct replica *r)
{
    return r->position;
}

struct replica_point replica_get_point(const struct replica *r)
{
    return (struct replica_point){ store_read_counter(r->db, "generation"), store_read_counter(r->db, "term"),
                                   store_read_counter(r->db, "term_id"),
                                   r->position.dataset ? r->position.sequence : INT64_MAX };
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

err_t replica_begin_term(struct replica *r, int64_t term, int64_t term_id, struct why *reterr)
{
    OWNED_MEM char *sql =
        mem_printf("INSERT OR REPLACE INTO counter VALUES ('term', %lld), ('term_id', %lld)", (long long)term,
                   (long long)term_id);

    return run_sql(r->db, sql, reterr);
}

err_t replica_begin_generation(struct replica *r, int64_t now_ms, int64_t newest, struct why *reterr)
{
    if (store_write_generation(r->db, now_ms, newest))
        return why(reterr, store_error(r->db), "database: %s", sqlite3_errmsg(r->db));
    return ERR_OK;
}

static err_t check_pages(sqlite3 *db, struct why *reterr)
{
    sqlite3_stmt *q = row_prepare(db, "PRAGMA quick_check(1)", "");
    err_t e = ERR_OK;

    if (!q || sqlite3_step(q) != SQLITE_ROW)
        e = why(reterr, store_error(db), "%s", sqlite3_errmsg(db));
    else if (strcmp(row_text(q, "quick_check"), "ok") != 0)
        e = why(reterr, ERR_CORRUPT, "%s", row_text(q, "quick_check"));
    sqlite3_finalize(q);
    return e;
}

/* ERR_OK if the file is intact, and at the position of `r`. */
static err_t check_file(const struct replica *r, const char *path, struct why *reterr)
{
    struct replica_position position = { 0 };
    sqlite3 *db = NULL;
    err_t e = fs_exists(path) ? ERR_OK : why(reterr, ERR_CORRUPT, "the file is missing");

    if (!e && sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, NULL))
        e = why(reterr, ERR_IO, "%s", db ? sqlite3_errmsg(db) : "out of memory");
    if (!e)
        e = check_pages(db, reterr);
    if (!e)
        e = store_read_position(db, &position, reterr);
    if (!e && memcmp(&position, &r->position, sizeof(position)) != 0)
        e = why(reterr, ERR_CORRUPT, "the file was replaced by another");
    sqlite3_close(db);
    return e;
}

err_t replica_verify(const struct replica *r, struct why *reterr)
{
    struct why reason;
    err_t e = check_file(r, r->path, &reason);

    return e ? why(reterr, e, "%s: %s", r->path, reason.text) : ERR_OK;
}

static err_t move_to_free_number(const char *path)
{
    for (unsigned n = 1;; n++) {
        OWNED_MEM char *to = mem_printf("%s.%u", path, n);

        if (!fs_exists(to))
            return fs_rename(fs_posix(), path, to);
    }
}

static err_t write_copy(struct replica *r, const char *path, struct why *reterr)
{
    char *sql = sqlite3_mprintf("VACUUM INTO %Q", path);
    int fd = -1;
    err_t e = fs_open(fs_posix(), path, O_WRONLY | O_CREAT | O_TRUNC, 0600, &fd);

    e = e ? why(reterr, e, "%s", fs_error_text(e)) : run_sql(r->db, sql, reterr);
    if (!e && (e = fs_sync(fs_posix(), fd, false)))
        (void)why(reterr, e, "%s", fs_error_text(e));
    (void)fs_close(fs_posix(), fd);
    sqlite3_free(sql);
    return e ? e : check_file(r, path, reterr);
}

err_t replica_save_copy(struct replica *r, const char *path, struct why *reterr)
{
    OWNED_MEM char *draft = mem_printf("%s.new", path);
    const char *slash = strrchr(path, '/');
    OWNED_MEM char *dir = slash ? mem_strndup(path, (size_t)(slash - path) + 1) : mem_strdup(".");
    struct why reason;
    err_t e;

    if (!check_file(r, path, &reason))
        return ERR_OK;
    e = write_copy(r, draft, &reason);
    if (e) {
        (void)unlink(draft);
        return why(reterr, e, "cannot save its database as %s: %s", path, reason.text);
    }
    e = fs_exists(path) ? move_to_free_number(path) : ERR_OK;
    if (!e)
        e = fs_rename(fs_posix(), draft, path);
    if (!e)
        e = fs_sync_dir(fs_posix(), dir);
    return e ? why(reterr, e, "cannot save its database as %s: %s", path, fs_error_text(e)) : ERR_OK;
}

err_t replica_set_aside(const char *path, struct why *reterr)
{
    static const char *const suffixes[] = { "-wal", "-shm", "" }; /* a log must not outlast its database */
    OWNED_MEM char *target = mem_printf("%s.damaged", path);

    if (fs_exists(target))
        return why(reterr, ERR_EXISTS,
                   "%s shows that it was damaged before; check the disk, and delete that file", target);
    for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
        OWNED_MEM char *from = mem_printf("%s%s", path, suffixes[i]);
        OWNED_MEM char *to = mem_printf("%s%s", target, suffixes[i]);
        err_t e = fs_exists(from) ? fs_rename(fs_posix(), from, to) : ERR_OK;

        if (e)
            return why(reterr, e, "cannot rename %s: %s", from, fs_error_text(e));
    }
    return ERR_OK;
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

err_t replica_delete_shared(struct replica *r, const char *name, struct why *reterr)
{
    char *sql = sqlite3_mprintf("DELETE FROM shared WHERE name = %Q", name);
    err_t e = run_sql(r->db, sql, reterr);

    sqlite3_free(sql);
    return e;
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
