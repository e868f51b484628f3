#include "common/net_curl.h"

#include <stdatomic.h>

int net_check_curl_stop(void *stop, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                        curl_off_t sent)
{
    (void)to_receive, (void)received, (void)to_send, (void)sent;
    return stop && atomic_load((atomic_bool *)stop);
}

bool net_set_curl_options(__typeof__(curl_easy_setopt) *set, CURL *easy, struct net_curl_options options)
{
    if (set(easy, CURLOPT_PROTOCOLS_STR, "http,https") || set(easy, CURLOPT_NOSIGNAL, 1L) ||
        set(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2))
        return false;
    /* Unless the default directory is cleared, the system's CAs are trusted as well. */
    if (options.ca_file && (set(easy, CURLOPT_CAINFO, options.ca_file) || set(easy, CURLOPT_CAPATH, NULL)))
        return false;
    if (!options.uses_environment_proxy && set(easy, CURLOPT_PROXY, ""))
        return false;
    return !options.resets_on_close || !set(easy, CURLOPT_SOCKOPTFUNCTION, net_prepare_curl_socket);
}
