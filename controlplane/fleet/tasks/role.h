/* role - what klammd does as an owner's service execution role.
 *
 * The fleet cannot depend on the IAM and Secrets Manager services, so it is given these functions
 * (controlplane/service_role.h). Every error is a sentence that quotes no secret. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_ROLE_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_ROLE_H

#include "common/buf.h"
#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

struct call;

struct role_use {
    const struct role_functions *functions;
    struct store *store; /* no transaction may be open */
    const struct config *config;
    const char *role_arn, *owner_arn;
    int64_t now_ms;
    const struct call *call; /* if set, klammd acts as its caller instead of the role */
};

struct role_functions {
    /* Checks that the role exists and trusts the service. `ret_id` is its unique ID, borrowed from the store.
     * The other functions require this check to have succeeded. */
    err_t (*assume)(const struct role_use *u, const char **ret_id, struct why *reterr);
    /* Appends the current text of a secret, as GetSecretValue would return it to the role. */
    err_t (*read_secret)(const struct role_use *u, const char *secret_arn, struct buf *ret,
                         struct why *reterr);
    /* Returns a new object {accessKeyId, secretAccessKey, sessionToken}. */
    err_t (*start_session)(const struct role_use *u, int64_t expires_ms, json_t **ret, struct why *reterr);
};

#endif
