/* directory - the back end that stores each object as the file DIRECTORY/BUCKET/PREFIX/KEY.
 *
 * Several processes can share the directory. DIRECTORY must exist; everything below it is created on demand.
 * A put writes a temporary file next to the object and renames it. The temporary file of a killed writer is
 * removed when it is an hour old and its folder is listed or loses its last object. */
#ifndef KLAMM_API_OBJECTS_DIRECTORY_H
#define KLAMM_API_OBJECTS_DIRECTORY_H

#include "api/objects/options.h"

#define DIRECTORY_TEMPORARY_PREFIX ".put-"

struct object_store *directory_store_new(const struct object_settings *settings);

#endif
