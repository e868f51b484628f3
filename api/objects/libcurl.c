#include "api/objects/libcurl.h"

#include <dlfcn.h>
#include <pthread.h>

#define LIBRARY "libcurl.so.4"

static err_t open_library(struct libcurl *curl, struct why *reterr)
{
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    const char *missing = NULL;

    if (!library)
        return why(reterr, ERR_UNSUPPORTED, "cannot load libcurl (Debian package libcurl4): %s", dlerror());
#define RESOLVE(name)                           \
    curl->name = dlsym(library, "curl_" #name); \
    missing = curl->name ? missing : "curl_" #name;
    LIBCURL_FUNCTIONS(RESOLVE)
#undef RESOLVE
    if (missing)
        return why(reterr, ERR_UNSUPPORTED, LIBRARY " is too old: it lacks %s", missing);
    if (curl->global_init(CURL_GLOBAL_DEFAULT))
        return why(reterr, ERR_UNSUPPORTED, "cannot initialize " LIBRARY);
    return ERR_OK;
}

/* A failure is not remembered, because it can be temporary, such as a lack of file descriptors. */
err_t libcurl_load(const struct libcurl **ret, struct why *reterr)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct libcurl curl;
    static bool is_loaded;
    err_t e;

    pthread_mutex_lock(&lock);
    e = is_loaded ? ERR_OK : open_library(&curl, reterr);
    is_loaded = !e;
    pthread_mutex_unlock(&lock);
    *ret = e ? NULL : &curl;
    return e;
}
