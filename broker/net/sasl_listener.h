/* sasl_listener - `greet` of a listener that asks its clients who they are: from requests to sasl.h
 * and back. On the listener's loop. */
#ifndef KLAMM_BROKER_NET_SASL_LISTENER_H
#define KLAMM_BROKER_NET_SASL_LISTENER_H

#include "broker/config/config.h"
#include "broker/net/listener.h"
#include "broker/security/sasl_scram.h"

struct sasl_listener;

struct sasl_listener_options {
    struct loop *loop;
    const struct config *config; /* kept */
    const char *listener;
    scram_find_fn find;          /* SCRAM's users */
    err_t (*refresh)(void *find_ctx, uint64_t *ret_edition); /* see scram_users_refresh */
    void *find_ctx;
    request_fn versions;        /* answers ApiVersions */
};

/* ERR_INVALID, ERR_UNSUPPORTED: see config_sasl_new. */
err_t sasl_listener_new(const struct sasl_listener_options *o, struct sasl_listener **ret,
                        struct why *reterr);
/* After its connections. NULL is fine. Always returns NULL. */
struct sasl_listener *sasl_listener_free(struct sasl_listener *l);
DEFINE_OWNED(sasl_listener)

void sasl_listener_greet(struct sasl_listener *l, struct request *r);
/* For listener_options.logins. SCRAM logins are checked again only if config_closes_revoked. */
struct login_reviewer sasl_listener_reviewer(struct sasl_listener *l);

#endif
