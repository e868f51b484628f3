/* options - validates the options of an object store, and applies their defaults. No I/O. */
#ifndef KLAMM_API_OBJECTS_OPTIONS_H
#define KLAMM_API_OBJECTS_OPTIONS_H

#include "api/objects/object_store.h"

/* The strings are borrowed from the options. */
struct object_settings {
    struct str directory; /* null for S3 */
    bool tls;
    struct str authority; /* HOST[:PORT] */
    struct str bucket;    /* can be empty for a directory */
    struct str prefix;    /* without a final '/'; can be empty */
    const char *region;
    const char *credentials_file, *ca_file; /* NULL: the default */
    bool virtual_hosted, temporary_credentials;
    const char *encryption, *kms_key_id, *storage_class; /* NULL: the default */
    struct str proxy, proxy_login;                       /* HOST:PORT and USER:PASSWORD; null: none */
    int64_t timeout_ms, retry_ms;
};

/* ERR_INVALID: `reterr` begins with the name of the option. */
err_t object_parse_options(const struct object_store_options *o, struct object_settings *ret,
                           struct why *reterr);

/* Returns the host of http[s]://HOST[:PORT][/PATH], with any brackets, or an empty string for other text. */
struct str object_find_url_host(const char *url);

#endif
