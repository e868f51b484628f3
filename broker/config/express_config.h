/* express_config - the values that every node of a cluster of Express brokers must agree on. Pure. */
#ifndef KLAMM_BROKER_CONFIG_EXPRESS_CONFIG_H
#define KLAMM_BROKER_CONFIG_EXPRESS_CONFIG_H

#include "broker/config/config.h"

#define EXPRESS_FEATURE "klamm.express" /* registered by an Express broker */
#define EXPRESS_VERSION_HISTORY 2       /* of that feature: it keeps the history, and can restore topics */

enum { EXPRESS_REPLICAS = 3, EXPRESS_MIN_ISR = 2 };

/* Checks server.properties if klamm.express is true. ERR_INVALID names the property. */
err_t express_check_config(const struct config *c, struct why *reterr);

#endif
