#include "common/net_curl.h"

#include <openssl/x509.h>
#include <stdatomic.h>
#include <unistd.h>

int net_check_curl_stop(void *stop, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                        curl_off_t sent)
{
    (void)to_receive, (void)received, (void)to_send, (void)sent;
    return stop && atomic_load((atomic_bool *)stop);
}

static CURLcode allow_only_http(__typeof__(curl_easy_setopt) *set, CURL *easy)
{
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    return set(easy, CURLOPT_PROTOCOLS_STR, "http,https");
#else
    return set(easy, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
#endif
}

/* The libcurl that `make dist` bundles knows only Debian's path. The system's OpenSSL knows the right one. */
static bool trust_system_cas(__typeof__(curl_easy_setopt) *set, CURL *easy)
{
    const char *file = X509_get_default_cert_file();

    if (access(NET_DEBIAN_CA_FILE, F_OK) == 0)
        return true;
    return !set(easy, CURLOPT_CAINFO, access(file, F_OK) == 0 ? file : NULL) &&
           !set(easy, CURLOPT_CAPATH, X509_get_default_cert_dir());
}

bool net_set_curl_options(__typeof__(curl_easy_setopt) *set, CURL *easy, struct net_curl_options options)
{
    if (allow_only_http(set, easy) || set(easy, CURLOPT_NOSIGNAL, 1L) ||
        set(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2))
        return false;
    if (!options.ca_file && !trust_system_cas(set, easy))
        return false;
    /* Unless the default directory is cleared, the system's CAs are trusted as well. */
    if (options.ca_file && (set(easy, CURLOPT_CAINFO, options.ca_file) || set(easy, CURLOPT_CAPATH, NULL)))
        return false;
    if (!options.uses_environment_proxy && set(easy, CURLOPT_PROXY, ""))
        return false;
    return !options.resets_on_close || !set(easy, CURLOPT_SOCKOPTFUNCTION, net_prepare_curl_socket);
}
