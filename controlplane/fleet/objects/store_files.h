/* store_files - the credentials and CA certificates of the object store, as agents receive them. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_STORE_FILES_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_STORE_FILES_H

#include "api/aws/credentials.h"
#include "controlplane/config/objects.h"

struct store_file {
    json_t *text; /* NULL: it has never been readable */
    bool is_failing;
};

struct store_files {
    struct store_file credentials, ca;
};

/* Reads the files, and returns whether their contents have changed. A file that cannot be read is logged
 * once, and keeps its last contents. Of the credentials file, only the key in use is kept. */
bool store_files_refresh(struct store_files *f, const struct objects_config *config);
/* Records the result of fetching temporary credentials: `c`, or NULL and the `reason`. Returns whether they
 * have changed. A failure is logged once, and keeps the last credentials. */
bool store_files_set_credentials(struct store_files *f, const struct credentials *c, const char *reason);
void store_files_done(struct store_files *f);

#endif
