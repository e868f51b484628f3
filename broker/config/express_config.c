#include "broker/config/express_config.h"

#include "broker/config/tiering_config.h"

err_t express_check_config(const struct config *c, struct why *reterr)
{
    static const char *const min_isr_keys[] = { "min.insync.replicas", "transaction.state.log.min.isr",
                                                "share.coordinator.state.topic.min.isr" };

    if (!tiering_is_express(c))
        return ERR_OK;
    if (c->broker && !tiering_is_configured(c))
        return why(reterr, ERR_INVALID, "klamm.express requires klamm.remote.endpoint on a broker");
    for (size_t i = 0; i < ARRAY_LEN(min_isr_keys); i++)
        if (config_int(c, min_isr_keys[i]) != EXPRESS_MIN_ISR)
            return why(reterr, ERR_INVALID, "klamm.express requires %s=%d", min_isr_keys[i], EXPRESS_MIN_ISR);
    if (config_bool(c, "unclean.leader.election.enable"))
        return why(reterr, ERR_INVALID, "klamm.express requires unclean.leader.election.enable=false");
    return ERR_OK;
}
