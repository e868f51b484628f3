/* generation - of several klammds with one authority the one that was restored last counts
 * (api/agent/generation.h). A klammd that hears of a newer one changes nothing from then on, also after its
 * next start, says so, and still answers who reads. */
#ifndef KLAMM_CONTROLPLANE_FLEET_GENERATION_H
#define KLAMM_CONTROLPLANE_FLEET_GENERATION_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "controlplane/store/replica.h"
#include "controlplane/store/seal.h"
#include "controlplane/store/store.h"

/* Adds the store's generation, if any, and a leader's position to a response for an agent. */
void generation_say(const struct store *s, const uint8_t key[SEAL_KEY_BYTES], json_t *to);
/* Of what an agent says: true when there is a newer klammd, which is kept. */
bool generation_is_old(struct store *s, const uint8_t key[SEAL_KEY_BYTES], const json_t *from);
/* Reads the position that an agent returns (api/agent/leader.h). Returns false if it is absent or forged. */
bool generation_read_position(const uint8_t key[SEAL_KEY_BYTES], const json_t *from,
                              struct replica_point *ret);

#endif
