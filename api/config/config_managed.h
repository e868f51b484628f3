/* config_managed - the settings and principals of a managed cluster that belong to klammd.
 *
 * klammd reports a cluster's security settings from its own database, so Kafka clients must not be
 * able to change them on the brokers. Pure. */
#ifndef KLAMM_API_CONFIG_CONFIG_MANAGED_H
#define KLAMM_API_CONFIG_CONFIG_MANAGED_H

#include <stdbool.h>

#include "common/slice.h"

/* Set by klamm-agent for every process that it launches. */
#define CONFIG_MANAGED_DIRECTORY "klamm.managed.directory"

/* The super user that brokers, controllers and agents authenticate as. */
#define CONFIG_MANAGED_PRINCIPAL "__klamm"

/* The error for a broker property that config_managed_owns. Takes the property's name. */
#define CONFIG_MANAGED_REFUSAL                                                                     \
    "Cannot update %.255s dynamically: klammd manages the listener, TLS and SASL settings of "     \
    "this cluster. "                                                                               \
    "Use the UpdateSecurity operation or `klamm cluster secure`."

/* Whether a dynamic broker property, with or without a listener prefix, configures listeners, TLS,
 * SASL, config providers or one of klamm's files. A listener's connection limits and thread count
 * do not. */
bool config_managed_owns(const char *name);

/* Whether neither a cluster configuration nor a Kafka client may change this property of Express brokers. */
bool config_managed_is_fixed_on_express(const char *name);

/* Returns why a Kafka client may not create a SCRAM user of this name, or NULL if it may. Besides klamm's own
 * principal, that applies to names that `klamm user remove` could not express. */
const char *config_managed_user_problem(struct str name);

#endif
