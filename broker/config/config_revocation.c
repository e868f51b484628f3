#include "broker/config/config_revocation.h"

bool config_closes_revoked(const struct config *c)
{
    return config_text(c, "klamm.managed.directory") || config_bool(c, "klamm.close.revoked.connections");
}
