/* data_key - reads the key that encrypts a cluster's objects. */
#ifndef KLAMM_BROKER_TIER_DATA_KEY_H
#define KLAMM_BROKER_TIER_DATA_KEY_H

#include "broker/tier/section.h"

/* `path` is the value of klamm.remote.key.file, which the error names. `ret` must be zeroed. */
err_t data_key_read(const char *path, uint8_t ret[SECTION_KEY_BYTES], struct why *reterr);

#endif
