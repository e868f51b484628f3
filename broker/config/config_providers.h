/* config_providers - replaces the placeholders in server.properties with environment variables and the
 * contents of files, as Apache Kafka's three built-in config providers do (KIP-421).
 *
 *   config.providers=NAME,...
 *   config.providers.NAME.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
 *   config.providers.NAME.param.allowlist.pattern=REGEX     ${NAME:VARIABLE}
 *   ...FileConfigProvider, param.allowed.paths              ${NAME:PATH:PROPERTY}
 *   ...DirectoryConfigProvider, param.allowed.paths         ${NAME:PATH:FILE}
 *
 * A replacement is not searched for further placeholders. Unlike Kafka, klamm does not keep the text of a
 * placeholder that it cannot resolve, because that text could become a password.
 *
 * Only the administrator's own file may be resolved, never a value that a client has sent. */
#ifndef KLAMM_BROKER_CONFIG_CONFIG_PROVIDERS_H
#define KLAMM_BROKER_CONFIG_CONFIG_PROVIDERS_H

#include "common/properties.h"

/* Replaces the placeholders in `p`, and adds each changed property to `originals` with its previous value.
 * Fails if a provider is unsupported or misconfigured, if it cannot resolve a placeholder, or if a password
 * names a provider that is not configured. The message never contains a resolved value or a password.
 *
 * With `may_omit`, a security property or an unknown one whose value is not available is removed from
 * `p` instead. No process may run with the result. */
err_t config_providers_resolve(struct properties *p, struct properties *originals, bool may_omit,
                               struct why *reterr);

/* Whether `name` is config.providers or configures one of the providers. */
bool config_is_provider_property(const char *name);

#endif
