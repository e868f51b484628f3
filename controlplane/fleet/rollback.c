#include "controlplane/fleet/rollback.h"

#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/encryption/key_chain.h"
#include "controlplane/fleet/revocations/revocations.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/replica.h"

void rollback_init(struct rollback *r, struct store *s, int64_t now_ms)
{
    *r = (struct rollback){ json_deep_copy(store_document(s, DOCUMENT_KEY_CHAIN, "")),
                            json_get_int(store_document(s, DOCUMENT_REVOCATIONS, ""), "sequence"), now_ms };
}

void rollback_done(struct rollback *r)
{
    json_decref(r->chain);
}

err_t rollback_declare(const struct rollback *r, struct store *s, const char *reason, int64_t now_ms,
                       struct why *reterr)
{
    json_auto_t *o = json_pack("{s:I, s:s}", "time", (json_int_t)(now_ms / 1000), "reason", reason);
    OWNED_MEM char *text = json_dumps(o, JSON_COMPACT);

    log_event(LOG_ERROR, "commits_lost", "reason=\"%s\"", reason);
    store_begin(s);
    store_begin_generation(s, now_ms);
    key_chain_recover_from(s, r->chain, now_ms);
    revocations_reopen(s, r->revocations, r->began_ms);
    store_put_shared(s, SHARED_ROLLBACK, text);
    return store_commit(s, reterr);
}
