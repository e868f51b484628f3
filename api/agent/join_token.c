#include "api/agent/join_token.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#include "common/buf.h"
#include "common/hex.h"
#include "common/mem.h"
#include "common/utf8.h"

static const char scheme[] = "klamm://";
enum { SCHEME_BYTES = sizeof(scheme) - 1 };

char *join_token_print(const struct join_token *t)
{
    OWNED_BUF text = { 0 };

    buf_put_text(&text, scheme);
    for (unsigned i = 0; i < t->servers_n; i++)
        buf_printf(&text, "%s%s", i ? "," : "", t->servers[i]);
    buf_printf(&text, "/%s/%s", t->authority, t->secret);
    return mem_strdup(buf_text(&text));
}

static bool is_word(struct str text)
{
    return text.n > SCHEME_BYTES && strncasecmp(text.p, scheme, SCHEME_BYTES) == 0;
}

/* Up to the next `end`, behind which `rest` begins; all of it when there is none. */
static struct str cut(struct str *rest, char end)
{
    const char *at = rest->n ? memchr(rest->p, end, rest->n) : NULL;
    struct str part = at ? str_make(rest->p, (size_t)(at - rest->p)) : *rest;

    *rest = at ? str_make(at + 1, rest->n - part.n - 1) : str_make(rest->p + rest->n, 0);
    return part;
}

/* So many hex digits, in small letters: that is how they were hashed. */
static bool take_hex(struct str text, size_t n, char *ret)
{
    if (text.n != n)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (hex_parse_digit(text.p[i]) < 0)
            return false;
        ret[i] = (char)tolower((unsigned char)text.p[i]);
    }
    ret[n] = '\0';
    return true;
}

static bool is_port(struct str text)
{
    unsigned port = 0;

    for (size_t i = 0; i < text.n && port <= UINT16_MAX; i++)
        port = text.p[i] >= '0' && text.p[i] <= '9' ? port * 10 + (unsigned)(text.p[i] - '0')
                                                    : UINT16_MAX + 1;
    return port && port <= UINT16_MAX;
}

static bool take_server(struct str text, struct join_token *t)
{
    struct str port = text, host = cut(&port, ':');

    if (t->servers_n == JOIN_TOKEN_SERVERS_MAX || text.n >= JOIN_TOKEN_SERVER_BYTES || !host.n ||
        !is_port(port))
        return false;
    for (size_t i = 0; i < host.n; i++)
        if (!host.p[i] ||
            !strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-", host.p[i]))
            return false;
    (void)snprintf(t->servers[t->servers_n++], JOIN_TOKEN_SERVER_BYTES, "%.*s", STR_ARG(text));
    return true;
}

err_t join_token_parse(struct str text, struct join_token *ret, struct why *reterr)
{
    struct str rest = utf8_trim(text), servers;

    *ret = (struct join_token){ 0 };
    if (!is_word(rest))
        return why(reterr, ERR_INVALID,
                   "invalid token: pass the complete output of `klamm node token`, in the form "
                   "klamm://ADDRESS:PORT/...");
    rest = str_make(rest.p + SCHEME_BYTES, rest.n - SCHEME_BYTES);
    servers = cut(&rest, '/');
    do {
        struct str server = cut(&servers, ',');

        if (!take_server(server, ret))
            return why(reterr, ERR_INVALID,
                       "invalid token: the klammd address '%.*s' must have the form ADDRESS:PORT",
                       (int)(server.n < 80 ? server.n : 80), server.p);
    } while (servers.n);
    if (!take_hex(cut(&rest, '/'), JOIN_TOKEN_AUTHORITY_HEX, ret->authority) ||
        !take_hex(rest, JOIN_TOKEN_SECRET_HEX, ret->secret))
        return why(reterr, ERR_INVALID,
                   "the token is incomplete: its address must be followed by two groups of %d and %d hex "
                   "digits; copy the whole token again",
                   JOIN_TOKEN_AUTHORITY_HEX, JOIN_TOKEN_SECRET_HEX);
    return ERR_OK;
}

struct str join_token_secret(struct str text)
{
    struct str rest = utf8_trim(text);

    if (!is_word(rest))
        return rest;
    rest = str_make(rest.p + SCHEME_BYTES, rest.n - SCHEME_BYTES);
    (void)cut(&rest, '/');
    (void)cut(&rest, '/');
    return rest;
}
