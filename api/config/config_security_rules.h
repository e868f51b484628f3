/* config_security_rules - for each broker property that affects security, where klamm applies it and which
 * values it can honor. No such property is ignored silently. Pure. */
#ifndef KLAMM_API_CONFIG_CONFIG_SECURITY_RULES_H
#define KLAMM_API_CONFIG_CONFIG_SECURITY_RULES_H

#include "common/err.h"

enum config_security_flags {
    SECURITY_RULE_TLS = 1,        /* it matters only for TLS */
    SECURITY_RULE_SASL = 2,       /* it matters only for SASL */
    SECURITY_RULE_LISTENER = 4,   /* the prefix listener.name.NAME. is applied */
    SECURITY_RULE_MECHANISM = 8,  /* the prefix listener.name.NAME.MECHANISM. is applied */
    SECURITY_RULE_DYNAMIC = 16,   /* a dynamic change is applied */
    SECURITY_RULE_RESTRICTS = 32, /* ignoring it could admit more than the administrator intends */
};

struct config_security_rule {
    const char *name; /* without a listener prefix; a final * matches any text */
    unsigned flags;
    const char *accepted; /* comma-separated values that describe what klamm does; NULL: no such limit */
};

/* NULL if the property does not affect security. `base` has no listener prefix. */
const struct config_security_rule *config_security_rule(const char *base);

/* Fails if the value asks for an implementation that klamm does not have. `name` is for the message. */
err_t config_security_check_value(const struct config_security_rule *r, const char *name, const char *value,
                                  struct why *reterr);

/* Fails if a dynamic change of a broker property would not take effect although it affects security, or if
 * its value has a placeholder. The message names the property but not the value. */
err_t config_security_check_change(const char *name, const char *value, struct why *reterr);

#endif
