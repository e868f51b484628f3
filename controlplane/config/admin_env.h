/* admin_env - admin.env, the shell script beside klammd.yaml that sets the endpoint and the first access key.
 */
#ifndef KLAMM_CONTROLPLANE_CONFIG_ADMIN_ENV_H
#define KLAMM_CONTROLPLANE_CONFIG_ADMIN_ENV_H

#include "controlplane/config/config.h"

/* The caller frees both. */
char *admin_env_name(const char *config_path);
/* The URL at which a tool on this machine reaches the API. */
char *admin_env_format_endpoint(const struct config *c);

err_t admin_env_write(const char *config_path, const struct config *c, struct why *reterr);

#endif
