/* Brings the stored secrets and SCRAM users up to date when klammd starts. */
#include "common/clock.h"
#include "common/log.h"
#include "controlplane/aws/secrets/secrets.h"
#include "controlplane/msk/scram.h"
#include "controlplane/store/scrub.h"

/* A resource that records the one-time conversions: {"scrubbed": bool}. It is absent until they are done. */
#define CONVERSION "conversion/secrets"

void scram_start(struct store *s, const struct config *config)
{
    OWNED_ARENA arena = { 0 };
    struct call c = { .store = s, .config = config, .arena = &arena, .now_ms = clock_wall_ms() };
    bool upgrading = !document_find(&c, CONVERSION);
    struct why reason;

    if (!store_has_room(s))
        return;
    if (upgrading)
        secret_finish_key_changes(&c);
    /* Also completes a change to a secret after which klammd was killed. */
    scram_follow_all(&c, upgrading);
    if (call_refused(&c) || json_is_true(json_object_get(document_find(&c, CONVERSION), "scrubbed")))
        return;
    if (upgrading)
        document_put(&c, CONVERSION, json_pack("{s:b}", "scrubbed", false));
    if (store_scrub(s, &reason))
        log_event(LOG_WARN, "store_not_scrubbed", "reason=\"%s\" retry=next_start", reason.text);
    else
        document_put(&c, CONVERSION, json_pack("{s:b}", "scrubbed", true));
}
