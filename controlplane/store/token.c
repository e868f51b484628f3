/* Join tokens, by which agents get their first certificate. */
#include "common/invariant.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

/* So long one that is over is remembered, to say what has become of it. */
enum { KEPT_MS = 24 * 3600 * 1000 };

void store_put_token(struct store *s, const char *token_hash, int64_t expires_ms)
{
    INVARIANT(s->in_transaction);
    store_run(s, "INSERT OR REPLACE INTO token (hash, expires_ms) VALUES (?,?)", "si", token_hash,
              expires_ms);
}

bool store_take_token(struct store *s, const char *token_hash, const char *taker, int64_t now_ms)
{
    INVARIANT(s->in_transaction && s->db);
    /* What lives for longer than a token can was made while the clock was ahead. */
    store_run(s, "DELETE FROM token WHERE expires_ms <= ? OR expires_ms > ?", "ii",
              now_ms - KEPT_MS, now_ms + 2 * STORE_TOKEN_MS);
    store_run(s,
              "UPDATE token SET expires_ms = iif(taker IS NULL, min(expires_ms, ?), expires_ms), "
              "taker = ?2"
              " WHERE hash = ?3 AND expires_ms > ?4 AND (taker IS NULL OR taker = ?2)",
              "issi", now_ms + STORE_TOKEN_AGAIN_MS, taker, token_hash, now_ms);
    return !s->failed && sqlite3_changes(s->db) == 1;
}

bool store_find_token(struct store *s, const char *token_hash, int64_t *ret_expires_ms,
                      char **ret_taker)
{
    sqlite3_stmt *q =
        row_prepare(s->db, "SELECT expires_ms, taker FROM token WHERE hash = ?", "s", token_hash);
    bool found = q && sqlite3_step(q) == SQLITE_ROW;

    *ret_taker = NULL;
    if (found) {
        *ret_expires_ms = row_int(q, "expires_ms");
        store_set_text(ret_taker, row_text(q, "taker"));
    }
    sqlite3_finalize(q);
    return found;
}
