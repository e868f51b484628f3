/* objects - the section `object_store` of klammd.yaml. */
#ifndef KLAMM_CONTROLPLANE_CONFIG_OBJECTS_H
#define KLAMM_CONTROLPLANE_CONFIG_OBJECTS_H

#include <jansson.h>

#include "api/objects/object_store.h"

/* An absent setting is NULL. Paths are resolved, and the endpoint and the prefix do not end with '/'. */
struct objects_config {
    char *endpoint; /* NULL: there is no object store */
    char *bucket, *prefix, *region, *credentials_file, *ca_file;
    char *moved_from; /* a former location, as objects_config_format_location prints it */
    char *proxy, *encryption, *kms_key_id, *storage_class;
    bool virtual_hosted, temporary_credentials;
};

/* `section` may be NULL. Call objects_config_done even after a failure. */
err_t objects_config_read(struct objects_config *ret, const json_t *section, const char *config_path,
                          struct why *reterr);
void objects_config_done(struct objects_config *c);

/* The options borrow from `c`. */
struct object_store_options objects_config_get_options(const struct objects_config *c);
/* The path of a file:// endpoint, or NULL. */
const char *objects_config_get_directory(const struct objects_config *c);
/* Returns ENDPOINT[/BUCKET][/PREFIX], or "" without a store. The caller frees it. */
char *objects_config_format_location(const struct objects_config *c);

#endif
