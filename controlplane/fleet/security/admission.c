#include "controlplane/fleet/security/admission.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "api/agent/messages.h"
#include "api/iam/book.h"
#include "common/buf.h"
#include "common/log.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/security/book.h"
#include "controlplane/fleet/security/identities.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/store/access.h"
#include "controlplane/store/authority_trust.h"
#include "controlplane/store/scram_users.h"

enum { HASH_BYTES = 32 };

static json_t *text_of(struct buf *b)
{
    return json_stringn(b->n ? (const char *)b->p : "", b->n);
}

/* An authority that is not ACTIVE lets nobody in. */
static json_t *clients(struct store *s, const struct cluster *c, const json_t *arns, int64_t now_ms)
{
    OWNED_BUF all = { 0 };

    authority_trust_put(s, c->name, arns, now_ms, &all);
    return text_of(&all);
}

static json_t *scram_users(struct store *s, const struct config *config, const struct cluster *c)
{
    json_t *o = json_pack("{s:o}", "users", scram_users_open(s, config->data_dir, c));
    char *text = json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS);
    json_t *ret = json_string(text);

    mem_free(text);
    json_decref(o);
    return ret;
}

/* Without it nobody comes in by IAM; the log says why. */
static json_t *identities(struct store *s, const struct config *config, const struct cluster *c,
                          int64_t now_ms)
{
    struct why reason = { "" };
    OWNED_BUF text = { 0 };

    if (book_write(s, config, c, now_ms, &text, &reason))
        log_event(LOG_ERROR, "book_not_written", "cluster=%s reason=\"%s\"", c->name, reason.text);
    return text_of(&text);
}

/* The same without anybody. */
static json_t *nobody(struct store *s, const struct config *config, const struct cluster *c, int64_t now_ms)
{
    uint8_t sealing[SEAL_KEY_BYTES], tokens[SEAL_KEY_BYTES] = { 0 };
    struct why reason;
    OWNED_BUF text = { 0 };
    json_t *book;

    if (seal_key(config->data_dir, sealing, &reason))
        return text_of(&text);
    book = iam_book_new(str_of(config->region), str_of(c->arn), tokens);
    token_keys_add_to_book(book, s, sealing, c, false, now_ms);
    OPENSSL_cleanse(sealing, sizeof(sealing));
    iam_book_write(book, &text);
    json_decref(book);
    return text_of(&text);
}

static const char *text_in(const json_t *o, const char *name)
{
    const char *ret = json_string_value(json_object_get(o, name));

    return ret ? ret : "";
}

bool admission_lets_in(const struct cluster *c, const json_t *connection,
                       enum listeners_outer *ret_way)
{
    static const char *const names[] = { [LISTENERS_VPC_TLS] = "TLS",
                                         [LISTENERS_VPC_SCRAM] = "SASL_SCRAM",
                                         [LISTENERS_VPC_IAM] = "SASL_IAM" };

    for (int way = 0; way < LISTENERS_VPC_WAYS; way++)
        if (strcmp(text_in(connection, "authentication"), names[way]) == 0) {
            *ret_way = way;
            return strcmp(text_in(connection, "clusterArn"), c->arn) == 0 &&
                   listeners_outer_has(c->spec, way) &&
                   !json_is_true(json_object_get(connection, "rejected"));
        }
    return false;
}

static void put_network(const struct config *config, const char *vpc, const char *listener,
                        struct buf *to)
{
    if (strcmp(vpc, config->vpc_id) == 0)
        buf_printf(to, "%s %s\n", listener, config->vpc_cidr);
    for (unsigned i = 0; i < config->networks_n; i++)
        if (strcmp(vpc, config->networks[i].id) == 0)
            buf_printf(to, "%s %s\n", listener, config->networks[i].cidr);
}

static json_t *networks(struct store *s, const struct config *config, const struct cluster *c)
{
    OWNED_BUF text = { 0 };
    json_t *document;
    const char *id;

    json_object_foreach (store_resources(s), id, document) {
        enum listeners_outer way;

        if (strstr(id, ADMISSION_VPC_CONNECTION) && admission_lets_in(c, document, &way))
            put_network(config, text_in(document, "vpcId"), listeners_outer_name(way), &text);
    }
    return text_of(&text);
}

static bool has_vpc_ways(const struct cluster *c)
{
    bool ret = false;

    for (int way = 0; way < LISTENERS_VPC_WAYS; way++)
        ret |= listeners_outer_has(c->spec, way);
    return ret;
}

static json_t *make(struct store *s, const struct config *config, const struct cluster *c,
                    int64_t now_ms)
{
    json_t *o = json_object();
    OWNED_BUF shut = { 0 };
    OWNED_BUF routes = { 0 };
    struct security security;

    security_of(c->spec, &security);
    listeners_put_shut(c->spec, &shut);
    json_object_set_new(o, WANTED_SHUT, text_of(&shut));
    seats_put_routes(s, c, &routes);
    if (routes.n)
        json_object_set_new(o, WANTED_ROUTES, text_of(&routes));
    if (has_vpc_ways(c))
        json_object_set_new(o, WANTED_NETWORKS, networks(s, config, c));
    if (security.certificates)
        json_object_set_new(o, WANTED_CLIENTS_PEM, clients(s, c, security.authorities, now_ms));
    if (security.scram)
        json_object_set_new(o, WANTED_SCRAM, scram_users(s, config, c));
    if (security.nodes)
        json_object_set_new(o, WANTED_IAM,
                            security.iam ? identities(s, config, c, now_ms) : nobody(s, config, c, now_ms));
    return o;
}

static void hash_of(const json_t *o, char ret[2 * HASH_BYTES + 1])
{
    char *text = json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS);
    uint8_t digest[HASH_BYTES];

    EVP_Digest(text, strlen(text), digest, NULL, EVP_sha256(), NULL);
    mem_free(text);
    for (int i = 0; i < HASH_BYTES; i++)
        (void)snprintf(ret + 2 * i, 3, "%02x", digest[i]);
}

/* Of what it is made: numbers that change with it. */
static void sources_of(const struct store *s, const struct cluster *c, int64_t now_ms,
                       int64_t ret[ARRAY_LEN(c->handed_of)])
{
    const int64_t of[] = { store_resources_revision(s), book_revision(s, now_ms), c->puts };

    memcpy(ret, of, sizeof(of));
}

bool admission_is_current(struct store *s, const struct cluster *c, int64_t now_ms)
{
    int64_t of[ARRAY_LEN(c->handed_of)];

    sources_of(s, c, now_ms, of);
    return !identities_needed(s, c) || (c->handed && memcmp(of, c->handed_of, sizeof(of)) == 0);
}

err_t admission_look(struct store *s, const struct config *config, struct cluster *c,
                     int64_t now_ms, struct why *reterr)
{
    char hash[2 * HASH_BYTES + 1];
    err_t e = token_keys_update(s, c, now_ms, reterr);

    if (e || c->state == CLUSTER_DELETING || list_empty(&c->processes) ||
        admission_is_current(s, c, now_ms))
        return e;
    store_set_json(&c->handed, make(s, config, c, now_ms));
    hash_of(c->handed, hash);
    e = identities_hand(s, c, hash, reterr);
    sources_of(s, c, now_ms, c->handed_of); /* with what was just stored */
    return e;
}
