/* config_security - finds the security properties in server.properties that would not take effect.
 *
 * If ignoring one could leave the node more open than its administrator believes, the node does not start.
 * Any other is a warning, so that a harmless leftover does not prevent a restart. Pure. */
#ifndef KLAMM_BROKER_CONFIG_CONFIG_SECURITY_H
#define KLAMM_BROKER_CONFIG_CONFIG_SECURITY_H

#include "broker/config/config.h"

/* `c` has its listeners. `warn` may be NULL. The message names the property but not its value. */
err_t config_check_security(const struct config *c, config_warning_fn warn, struct why *reterr);
/* Whether `name` restricts a listener that the node does not have, or that does not use TLS or SASL. */
bool config_security_lacks_listener(const struct config *c, const char *name);

#endif
