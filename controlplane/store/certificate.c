#include "controlplane/store/certificate.h"

#include "common/invariant.h"
#include "controlplane/store/migrate.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

void store_put_certificate(struct store *s, const struct certificate *c)
{
    INVARIANT(s->in_transaction);
    store_run(
        s, "INSERT INTO certificate (arn, authority, request, pem, issued_ms) VALUES (?,?,?,?,?)",
        "ssssi", c->arn, c->authority, c->request, c->pem, c->issued_ms);
}

void store_revoke_certificate(struct store *s, const char *arn, int64_t now_ms, const char *reason)
{
    INVARIANT(s->in_transaction);
    store_run(s, "UPDATE certificate SET revoked_ms = ?, revoked_for = ? WHERE arn = ?", "iss",
              now_ms, reason, arn);
}

void store_revoke_certificate_by_text(struct store *s, const char *pem, int64_t now_ms, const char *reason)
{
    INVARIANT(s->in_transaction);
    store_run(s, "UPDATE certificate SET revoked_ms = ?, revoked_for = ? WHERE pem = ? AND revoked_ms = 0",
              "iss", now_ms, reason, pem);
}

void store_repeat_certificate_revocation(struct store *s, const char *arn, const char *authority,
                                         int64_t now_ms)
{
    INVARIANT(s->in_transaction);
    store_run(s,
              "INSERT INTO certificate (arn, authority, pem, issued_ms, revoked_ms, revoked_for)"
              " VALUES (?, ?, '', 0, ?, 'UNSPECIFIED') ON CONFLICT (arn) DO UPDATE"
              " SET revoked_ms = excluded.revoked_ms, revoked_for = 'UNSPECIFIED' WHERE revoked_ms = 0",
              "ssi", arn, authority, now_ms);
}

void store_remove_certificates(struct store *s, const char *authority)
{
    INVARIANT(s->in_transaction);
    store_run(s, "DELETE FROM certificate WHERE authority = ?", "s", authority);
}

/* Returns ERR_NOT_FOUND after the last row. `q` is NULL if it could not be prepared. */
static err_t next_row(sqlite3 *db, sqlite3_stmt *q)
{
    int status = q ? sqlite3_step(q) : SQLITE_ERROR;

    return status == SQLITE_ROW ? ERR_OK : status == SQLITE_DONE ? ERR_NOT_FOUND : store_error(db);
}

err_t store_certificate(struct store *s, const char *arn, char **ret_pem, int64_t *ret_revoked_ms)
{
    sqlite3 *db = s->db ? s->db : s->origin->db;
    sqlite3_stmt *q =
        row_prepare(db, "SELECT pem, revoked_ms FROM certificate WHERE arn = ? AND pem != ''", "s", arn);
    err_t e = next_row(db, q);

    if (!e) {
        *ret_pem = mem_strdup(row_text(q, "pem"));
        *ret_revoked_ms = row_int(q, "revoked_ms");
    }
    sqlite3_finalize(q);
    return e;
}

err_t store_certificate_requested(struct store *s, const char *authority, const char *request,
                                  int64_t since_ms, char **ret_arn)
{
    sqlite3 *db = s->db ? s->db : s->origin->db;
    sqlite3_stmt *q =
        row_prepare(db, "SELECT arn FROM certificate WHERE authority = ? AND request = ? AND issued_ms > ?",
                    "ssi", authority, request, since_ms);
    err_t e = next_row(db, q);

    if (!e)
        *ret_arn = mem_strdup(row_text(q, "arn"));
    sqlite3_finalize(q);
    return e;
}

err_t store_revoked_serials(struct store *s, const char *authority, json_t **ret)
{
    sqlite3 *db = s->db ? s->db : s->origin->db;
    sqlite3_stmt *q =
        row_prepare(db, "SELECT arn FROM certificate WHERE authority = ? AND revoked_ms > 0", "s", authority);
    json_auto_t *serials = json_array();
    err_t e;

    while (!(e = next_row(db, q))) {
        const char *serial = strrchr(row_text(q, "arn"), '/');

        if (serial)
            json_array_append_new(serials, json_string(serial + 1));
    }
    sqlite3_finalize(q);
    if (e != ERR_NOT_FOUND)
        return e;
    *ret = json_incref(serials);
    return ERR_OK;
}
