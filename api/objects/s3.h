/* s3 - the back end that stores objects in a bucket of Amazon S3 or a compatible server. */
#ifndef KLAMM_API_OBJECTS_S3_H
#define KLAMM_API_OBJECTS_S3_H

#include "api/objects/options.h"

/* Errors: those of s3_transport_new. */
err_t s3_store_new(const struct object_settings *settings, struct object_store **ret, struct why *reterr);

#endif
