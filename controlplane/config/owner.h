/* owner - whose data directory it is: a service has a user of its own, and its commands are run by
 * root. */
#ifndef KLAMM_CONTROLPLANE_CONFIG_OWNER_H
#define KLAMM_CONTROLPLANE_CONFIG_OWNER_H

#include <sys/types.h>

#include "common/err.h"

/* Before a command writes into `data_dir`: root becomes the directory's owner for good, so that the
 * service can read what is made. Nothing for anybody else, and when it is not there. */
err_t owner_become(const char *data_dir, struct why *reterr);

/* The same until owner_stop_acting, for a command that also writes files that belong to root. */
err_t owner_act_as(const char *data_dir, struct why *reterr);
void owner_stop_acting(void);

/* `path` is the user's from now on, when root asks and there is such a user. */
err_t owner_give(const char *path, const char *user, struct why *reterr);

#endif
