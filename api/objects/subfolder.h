/* subfolder - a read-only view of one folder of a store. It shares the store's connections. */
#ifndef KLAMM_API_OBJECTS_SUBFOLDER_H
#define KLAMM_API_OBJECTS_SUBFOLDER_H

#include "api/objects/object_store.h"

/* Keys are relative to `folder`, which is a valid key followed by '/'. Writes and deletions return
 * ERR_FORBIDDEN. `parent` is kept until object_store_free, and interrupting it also interrupts the view. */
struct object_store *object_open_subfolder(struct object_store *parent, const char *folder);

#endif
