/* net_curl - the options that all libcurl clients share. */
#ifndef KLAMM_COMMON_NET_CURL_H
#define KLAMM_COMMON_NET_CURL_H

#include <curl/curl.h>

#include "common/net.h"

#define NET_DEBIAN_CA_FILE "/etc/ssl/certs/ca-certificates.crt"

/* For CURLOPT_SOCKOPTFUNCTION. Keeps the kernel from delivering a request after libcurl has given it up. */
static inline int net_prepare_curl_socket(void *ctx, curl_socket_t fd, curlsocktype purpose)
{
    (void)ctx, (void)purpose;
    net_set_reset_on_close(fd, true);
    return CURL_SOCKOPT_OK;
}

/* Makes every new connection read the CA file. Older versions of libcurl always do. */
static inline void net_disable_curl_ca_cache(CURL *easy)
{
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
#else
    (void)easy;
#endif
}

/* For CURLOPT_XFERINFOFUNCTION. Aborts the transfer once the atomic_bool at `stop` (NULL: none) is set. */
int net_check_curl_stop(void *stop, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                        curl_off_t sent);

struct net_curl_options {
    const char *ca_file;         /* the only CAs to trust; NULL: those of the system */
    bool uses_environment_proxy; /* obeys https_proxy and similar variables, instead of connecting directly */
    bool resets_on_close;        /* for requests that change state; see net_prepare_curl_socket */
};

/* Call this first on every new or reset handle. It allows only HTTP and HTTPS, requires TLS 1.2 or newer,
 * disables signals and applies `options`. `set` is curl_easy_setopt, which the broker loads at run time.
 * Returns false if libcurl rejects an option; the handle must then not be used. */
bool net_set_curl_options(__typeof__(curl_easy_setopt) *set, CURL *easy, struct net_curl_options options);

#endif
