/* unlock - how an agent gets the keys of its volumes while replicated klammds have no leader.
 *
 * A klammd that offers this refuses a poll with status 503 and with UNLOCK_OFFER set to true. The agent then
 * asks the same klammd, if one of its processes is waiting to start:
 *
 *   POST UNLOCK_PATH {installation, generation, processes: [{id, keyId}]} -> {keys, objectKeys}
 *
 * `keyId` is that of a volume that needs its key, and otherwise absent. The lists are those of a poll
 * response (encryption.h, objects.h). They omit what the klammd's copy of the store lacks or shows as
 * revoked. The response carries no instructions, because that copy may be out of date. */
#ifndef KLAMM_API_AGENT_UNLOCK_H
#define KLAMM_API_AGENT_UNLOCK_H

#define UNLOCK_PATH "/agent/v1/unlock"
#define UNLOCK_OFFER "unlocks"

#endif
