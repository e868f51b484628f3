/* libcurl - loads libcurl on first use.
 *
 * libcurl depends on about thirty other libraries. Linking it would add their memory and start time to every
 * broker, including those that use no S3 store. */
#ifndef KLAMM_API_OBJECTS_LIBCURL_H
#define KLAMM_API_OBJECTS_LIBCURL_H

#include <curl/curl.h>

#include "common/err.h"

#define LIBCURL_FUNCTIONS(X) \
    X(global_init)           \
    X(easy_init)             \
    X(easy_reset)            \
    X(easy_setopt)           \
    X(easy_perform)          \
    X(easy_getinfo)          \
    X(easy_strerror)         \
    X(easy_cleanup)          \
    X(multi_init)            \
    X(multi_setopt)          \
    X(multi_add_handle)      \
    X(multi_perform)         \
    X(multi_poll)            \
    X(multi_info_read)       \
    X(multi_remove_handle)   \
    X(multi_cleanup)         \
    X(slist_append)          \
    X(slist_free_all)

#define LIBCURL_MEMBER(name) __typeof__(curl_##name) *(name);
struct libcurl {
    LIBCURL_FUNCTIONS(LIBCURL_MEMBER)
};
#undef LIBCURL_MEMBER

/* Any thread. The library is never unloaded. ERR_UNSUPPORTED if it cannot be loaded. */
err_t libcurl_load(const struct libcurl **ret, struct why *reterr);

#endif
