#include "common/tls/tls_groups.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "common/cursor.h"

enum { GROUPS_MAX = 64 };

/* In this order, by IANA's numbers: X25519MLKEM768, SecP256r1MLKEM768, X25519, secp256r1. */
static const uint16_t cheap[] = { 0x11ec, 0x11eb, 0x1d, 0x17 };

struct groups {
    uint16_t ids[GROUPS_MAX];
    unsigned n;
};

/* What the machine allows, as OpenSSL reads it: the cheap ones, and those with the others behind them.
 * "" where there is none. */
static char cheap_names[256], all_names[1024];
static struct groups allowed;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static bool has(const struct groups *g, uint16_t id)
{
    for (unsigned i = 0; i < g->n; i++)
        if (g->ids[i] == id)
            return true;
    return false;
}

static bool is_cheap(uint16_t id)
{
    for (unsigned i = 0; i < sizeof(cheap) / sizeof(*cheap); i++)
        if (cheap[i] == id)
            return true;
    return false;
}

/* What a client's greeting lists (RFC 8446, 4.2.7); only from its callback. */
static struct groups groups_of_greeting(SSL *s)
{
    struct groups ret = { .n = 0 };
    const unsigned char *p = NULL;
    struct cursor c;
    size_t n = 0;

    if (!SSL_client_hello_get0_ext(s, TLSEXT_TYPE_supported_groups, &p, &n))
        return ret;
    c = cursor_over(slice_make(p, n));
    (void)cursor_be16(&c);
    while (cursor_left(&c) >= 2 && ret.n < GROUPS_MAX)
        ret.ids[ret.n++] = cursor_be16(&c);
    return ret;
}

/* ---- what the machine allows ---- */

static int learn(SSL *s, int *alert, void *arg)
{
    (void)alert;
    (void)arg;
    allowed = groups_of_greeting(s);
    return SSL_CLIENT_HELLO_ERROR; /* nobody wants the rest */
}

static void put_name(SSL *s, char *to, size_t size, uint16_t id)
{
    const char *name = SSL_group_to_name(s, TLSEXT_nid_unknown | id);
    size_t n = strlen(to);

    if (name)
        snprintf(to + n, size - n, "%s%s", n ? ":" : "", name);
}

static void write_names(SSL *s)
{
    for (unsigned i = 0; i < sizeof(cheap) / sizeof(*cheap); i++)
        if (has(&allowed, cheap[i]))
            put_name(s, cheap_names, sizeof(cheap_names), cheap[i]);
    memcpy(all_names, cheap_names, sizeof(cheap_names));
    for (unsigned i = 0; i < allowed.n; i++)
        if (!is_cheap(allowed.ids[i]))
            put_name(s, all_names, sizeof(all_names), allowed.ids[i]);
}

/* OpenSSL tells nobody what its configuration says, but a client's greeting does. */
static void ask_machine(void)
{
    SSL_CTX *cc = SSL_CTX_new(TLS_client_method()), *sc = SSL_CTX_new(TLS_server_method());
    SSL *client = cc ? SSL_new(cc) : NULL, *server = sc ? SSL_new(sc) : NULL;
    BIO *wire = BIO_new(BIO_s_mem()), *back = BIO_new(BIO_s_mem());

    if (client && server && wire && back) {
        SSL_CTX_set_client_hello_cb(sc, learn, NULL);
        BIO_up_ref(wire);
        BIO_up_ref(back);
        SSL_set_bio(client, back, wire);
        SSL_set_bio(server, wire, back);
        (void)SSL_connect(client);
        (void)SSL_accept(server);
        write_names(server);
    } else {
        BIO_free(wire);
        BIO_free(back);
    }
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(cc);
    SSL_CTX_free(sc);
    ERR_clear_error();
}

/* ---- connections ---- */

/* With the cheap groups alone a share of another is none, and the client is asked for one of these. */
static int on_greeting(SSL *s, int *alert, void *arg)
{
    struct groups theirs = groups_of_greeting(s);

    (void)alert;
    (void)arg;
    for (unsigned i = 0; i < theirs.n; i++)
        if (is_cheap(theirs.ids[i]) && has(&allowed, theirs.ids[i])) {
            (void)SSL_set1_groups_list(s, cheap_names);
            break;
        }
    return SSL_CLIENT_HELLO_SUCCESS;
}

void tls_groups_prefer(SSL_CTX *c, bool server)
{
    pthread_once(&once, ask_machine);
    if (!*cheap_names || !SSL_CTX_set1_groups_list(c, all_names))
        return; /* as the machine has it */
    if (server)
        SSL_CTX_set_client_hello_cb(c, on_greeting, NULL);
}
