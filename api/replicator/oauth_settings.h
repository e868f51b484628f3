/* oauth_settings - the settings of the OAuth client credentials grant, and their rules. Pure. */
#ifndef KLAMM_API_REPLICATOR_OAUTH_SETTINGS_H
#define KLAMM_API_REPLICATOR_OAUTH_SETTINGS_H

#include <jansson.h>
#include <stdbool.h>

#include "common/err.h"

#define OAUTH_EXTENSION_PREFIX "extension."
#define OAUTH_PARAMETER_PREFIX "custom_param."
#define OAUTH_URL_RULE \
    "must have the form https://HOST[:PORT]/PATH; http:// is allowed only for a loopback address"

struct oauth_settings {
    const char *url;
    const char *scope, *ca_pem; /* may be NULL */
    bool uses_basic;            /* the credentials are sent in a header instead of the body */
    /* The value of the secret: client_id, client_secret, extension.NAME for each SASL extension, and
     * custom_param.NAME for each further parameter of the token request. */
    json_t *client;
};

bool oauth_is_valid_url(const char *url);
/* ERR_INVALID names the member, and never quotes a value. */
err_t oauth_check_client(json_t *client, struct why *reterr);

#endif
