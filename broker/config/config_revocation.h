/* config_revocation - whether a process closes the open connections of revoked credentials. */
#ifndef KLAMM_BROKER_CONFIG_CONFIG_REVOCATION_H
#define KLAMM_BROKER_CONFIG_CONFIG_REVOCATION_H

#include "broker/config/config.h"

/* Apache Kafka leaves them open, so only a managed process closes them by default. */
bool config_closes_revoked(const struct config *c);

#endif
