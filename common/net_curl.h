/* net_curl - the socket options of libcurl clients whose requests change state. */
#ifndef KLAMM_COMMON_NET_CURL_H
#define KLAMM_COMMON_NET_CURL_H

#include <curl/curl.h>

#include "common/net.h"

/* For CURLOPT_SOCKOPTFUNCTION. Keeps the kernel from delivering a request after libcurl has given it up. */
static inline int net_prepare_curl_socket(void *ctx, curl_socket_t fd, curlsocktype purpose)
{
    (void)ctx, (void)purpose;
    net_set_reset_on_close(fd, true);
    return CURL_SOCKOPT_OK;
}

#endif
