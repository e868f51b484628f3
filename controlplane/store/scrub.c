#include "controlplane/store/scrub.h"

#include "common/invariant.h"
#include "controlplane/store/migrate.h"
#include "controlplane/store/store_private.h"

err_t store_scrub(struct store *s, struct why *reterr)
{
    INVARIANT(s->db && !s->in_transaction && !s->is_batch_open);
    if (sqlite3_exec(s->db, "VACUUM", NULL, NULL, NULL) ||
        sqlite3_wal_checkpoint_v2(s->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL))
        return why(reterr, store_error(s->db), "database: %s", sqlite3_errmsg(s->db));
    return ERR_OK;
}
