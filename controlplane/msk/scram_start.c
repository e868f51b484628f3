/* Brings the stored secrets and SCRAM users up to date when klammd starts. */
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/msk/scram.h"
#include "controlplane/store/scrub.h"

/* A resource that records the one-time conversions: {"scrubbed": bool}. It is absent until they are done. */
static const json_t *find_conversion(const struct call *c)
{
    return store_document(c->store, DOCUMENT_SECRETS_CONVERSION, "");
}

void scram_start(struct store *s, const struct config *config)
{
    OWNED_ARENA arena = { 0 };
    struct call c = { .store = s, .config = config, .arena = &arena, .now_ms = clock_wall_ms() };
    bool upgrading = !find_conversion(&c);
    struct why reason;

    if (!store_has_room(s))
        return;
    if (upgrading)
        secret_finish_key_changes(&c);
    /* Also completes a change to a secret after which klammd was killed. */
    scram_follow_all(&c, upgrading);
    if (call_refused(&c) || json_get_bool(find_conversion(&c), "scrubbed"))
        return;
    if (upgrading)
        document_put_as(&c, DOCUMENT_SECRETS_CONVERSION, "", json_pack("{s:b}", "scrubbed", false));
    if (store_scrub(s, &reason))
        log_event(LOG_WARN, "store_not_scrubbed", "reason=\"%s\" retry=next_start", reason.text);
    else
        document_put_as(&c, DOCUMENT_SECRETS_CONVERSION, "", json_pack("{s:b}", "scrubbed", true));
}
