/* store_access - how a process reaches the object store that its desired state names (api/agent/objects.h).
 *
 * Credentials and CA certificates are files in the process's directory. The data key is never on a disk: the
 * process inherits a descriptor of a file in memory. For a file:// endpoint it also inherits a descriptor of
 * its cluster's folder, because an isolated process may not search that folder's parents. */
#ifndef KLAMM_AGENT_SUPERVISE_STORE_ACCESS_H
#define KLAMM_AGENT_SUPERVISE_STORE_ACCESS_H

#include <sys/types.h>

#include "api/agent/messages.h"
#include "api/agent/objects.h"
#include "api/objects/object_store.h"

/* The numbers of the descriptors in the process. */
enum { STORE_KEY_FD = 5, STORE_FOLDER_FD = 6 };
enum { STORE_KEY_DIGITS = 2 * OBJECTS_KEY_BYTES };

#define STORE_CREDENTIALS_FILE "object-store-credentials"
#define STORE_CA_FILE "object-store-ca.pem"

/* The agent's copies, whose numbers are above STORE_FOLDER_FD; -1: none. */
struct store_descriptors {
    int key, folder;
    gid_t group; /* which shares `folder` */
};

/* Returns a new object with the store's broker properties. Values can contain WANTED_FILES_HERE. */
json_t *store_access_make_properties(const struct wanted_process *w);
/* For the agent's own requests. The options borrow from `w`, and lack the paths of the two files. */
struct object_store_options store_access_get_options(const struct wanted_process *w);
err_t store_access_write_files(const struct wanted_process *w, const char *dir, struct why *reterr);

/* `key` has STORE_KEY_DIGITS, if `w` needs one. Call store_descriptors_close even after a failure. */
err_t store_descriptors_open(const struct wanted_process *w, const char *key, struct store_descriptors *ret,
                             struct why *reterr);
void store_descriptors_close(struct store_descriptors *d);
/* Reads the key that a running process has inherited. Returns false if that is not possible. */
bool store_access_recover_key(pid_t pid, char ret[STORE_KEY_DIGITS]);

#endif
