#include "api/replicator/bootstrap.h"

#include <stdlib.h>

#include "common/mem.h"
#include "common/net.h"
#include "common/printable.h"

#define SEPARATORS ", \t\r\n"
#define DIGITS "0123456789"
#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-._" DIGITS
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

enum { HOST_BYTES_MAX = 254, QUOTED_BYTES_MAX = 120 };

static bool parse_port(const char *text, uint16_t *ret)
{
    size_t digits = strspn(text, DIGITS);
    unsigned long port = strtoul(text, NULL, 10);

    *ret = (uint16_t)port;
    return digits && !text[digits] && port >= 1 && port <= UINT16_MAX;
}

/* Modifies `entry`, and points `ret->host` into it. Returns NULL, or what is wrong with the entry. */
static const char *split_entry(char *entry, struct endpoint *ret)
{
    char *scheme_end = strstr(entry, "://"), *host = scheme_end ? scheme_end + 3 : entry;
    char *colon = strrchr(host, ':');
    size_t n = colon ? (size_t)(colon - host) : 0;

    if (!colon || strchr(colon, ']'))
        return "has no port; use host:port";
    *colon = '\0';
    if (!parse_port(colon + 1, &ret->port))
        return "must end with a port from 1 to 65535";
    if (n >= 2 && host[0] == '[' && host[n - 1] == ']') {
        host[n - 1] = '\0';
        ret->host = host + 1;
        return net_family(ret->host) == AF_INET6 ? NULL : "has no IPv6 address between its brackets";
    }
    if (strchr(host, ':'))
        return "has more than one colon; separate brokers with commas, and put an IPv6 address in brackets";
    ret->host = host;
    return n && n <= HOST_BYTES_MAX && strspn(host, HOST_CHARACTERS) == n ? NULL : "has an invalid host name";
}

static err_t parse_entry(struct str entry, struct endpoint *ret, struct why *reterr)
{
    OWNED_MEM char *copy = mem_strndup(entry.p, entry.n);
    char quoted[QUOTED_BYTES_MAX + 1];
    const char *fault;

    /* The entry is not quoted, because it probably contains a password. */
    if (strchr(copy, '@'))
        return why(reterr, ERR_INVALID, "a bootstrap broker must not contain '@'; use host:port");
    fault = split_entry(copy, ret);
    if (fault) {
        printable_copy(entry, QUOTED_BYTES_MAX, quoted);
        return why(reterr, ERR_INVALID, "the bootstrap broker '%s' %s", quoted, fault);
    }
    ret->host = mem_strdup(ret->host);
    return ERR_OK;
}

err_t replicator_bootstrap_parse(const char *text, struct endpoint **ret, size_t *ret_n, struct why *reterr)
{
    struct endpoint *endpoints = mem_resize_array(NULL, REPLICATOR_BOOTSTRAP_MAX, sizeof(*endpoints));
    size_t n = 0;
    err_t e = ERR_OK;

    if (strncmp(text, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
        text += strlen(BYTE_ORDER_MARK);
    for (text += strspn(text, SEPARATORS); !e && *text; text += strspn(text, SEPARATORS)) {
        struct str entry = str_make(text, strcspn(text, SEPARATORS));

        if (n == REPLICATOR_BOOTSTRAP_MAX)
            e = why(reterr, ERR_INVALID, "there are more than %d bootstrap brokers",
                    REPLICATOR_BOOTSTRAP_MAX);
        else
            e = parse_entry(entry, &endpoints[n], reterr);
        n += !e;
        text += entry.n;
    }
    if (!e && !n)
        e = why(reterr, ERR_INVALID, "the list of bootstrap brokers is empty");
    *ret = e ? replicator_bootstrap_free(endpoints, n) : endpoints;
    *ret_n = e ? 0 : n;
    return e;
}

struct endpoint *replicator_bootstrap_free(struct endpoint *endpoints, size_t n)
{
    for (size_t i = 0; endpoints && i < n; i++)
        mem_free(endpoints[i].host);
    mem_free(endpoints);
    return NULL;
}

err_t replicator_bootstrap_check(const char *text, struct why *reterr)
{
    struct endpoint *endpoints;
    size_t n;
    err_t e = replicator_bootstrap_parse(text, &endpoints, &n, reterr);

    replicator_bootstrap_free(endpoints, n);
    return e;
}
