#include "controlplane/fleet/security/identities.h"

#include <stdio.h>
#include <unistd.h>

#include <openssl/x509v3.h>

#include "api/agent/messages.h"
#include "api/rest/security.h"
#include "common/log.h"
#include "common/net.h"
#include "common/tls/tls_store.h"
#include "controlplane/config/names.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/security/node_keys.h"
#include "controlplane/fleet/security/x509.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/sober.h"

enum {
    AUTHORITY_S = 20 * 365 * 86400,
    NAME_BYTES = 32,
    LOOK_MS_MIN = 1000,
    LOOK_MS_MAX = 86400000,
};

static const json_t *document_of(struct store *s, const struct cluster *c)
{
    return store_document(s, DOCUMENT_IDENTITIES, c->uuid);
}

int64_t identities_revision(struct store *s, const struct cluster *c)
{
    return json_integer_value(json_object_get(document_of(s, c), "revision"));
}

static void name_of(const struct process *p, char ret[NAME_BYTES])
{
    (void)snprintf(ret, NAME_BYTES, "%s-%d", store_process_kind_name(p->kind), p->node_id);
}

/* A cluster that has had them once has some to take back. */
bool identities_needed(struct store *s, const struct cluster *c)
{
    const struct security *security = &cluster_get_spec(c)->security;

    return security->nodes || security->tls || document_of(s, c);
}

/* Sealed under a name that says whose it is. */
static json_t *sealed(const struct identities *i, const struct cluster *c, const char *name, const char *file,
                      const char *key, const char *certificate)
{
    OWNED_MEM char *both = mem_printf("%s%s", key, certificate);
    OWNED_MEM char *under = mem_printf("%s/%s/%s", c->uuid, name, file);
    OWNED_MEM char *text = seal(i->seal, under, (struct slice){ (const uint8_t *)both, strlen(both) });

    return json_string(text);
}

static bool open_sealed(const struct identities *i, const struct cluster *c, const char *name,
                        const char *file, const json_t *text, struct buf *ret)
{
    OWNED_MEM char *under = mem_printf("%s/%s/%s", c->uuid, name, file);

    return json_is_string(text) && !seal_break(i->seal, under, json_string_value(text), ret);
}

static int64_t authority_renew_ms(const X509 *x)
{
    return x509_expires_ms(x) - (int64_t)AUTHORITY_S * 1000 / 3;
}

/* The CA's key with a new certificate. The name stays the same, so every certificate that the key has signed
 * is valid under both the old and the new one, and processes can load it at different times. */
static json_t *new_authority(const struct identities *i, const struct cluster *c, EVP_PKEY *key)
{
    OWNED_MEM char *name = mem_printf("klamm cluster %s", c->uuid);
    X509 *x = x509_new(name, key, 86400, AUTHORITY_S);
    OWNED_MEM char *key_pem = x509_key_pem(key);
    OWNED_MEM char *pem = NULL;
    int64_t renew_ms;

    x509_identify(x, x, true);
    x509_sign(x, x, key);
    pem = x509_pem(x);
    renew_ms = authority_renew_ms(x);
    X509_free(x);
    return json_pack("{s:o, s:s, s:I}", "sealed", sealed(i, c, "authority", "key", key_pem, pem),
                     "certificate", pem, "renew", (json_int_t)renew_ms);
}

/* A certificate by which nodes of the cluster know each other. */
static json_t *new_own(const struct identities *i, const struct process *p, const char *name,
                       const char *names, const struct tls_store *authority, json_t *keys)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = x509_new(name, key, i->lifetime_s / 10, i->lifetime_s);
    OWNED_MEM char *key_pem = x509_key_pem(key);
    OWNED_MEM char *pem = NULL;

    x509_identify(x, authority->certificates[0], false);
    x509_extend(x, authority->certificates[0], NID_ext_key_usage, "serverAuth,clientAuth");
    x509_extend(x, authority->certificates[0], NID_subject_alt_name, names);
    x509_sign(x, authority->certificates[0], authority->key);
    node_keys_add(keys, x, name, p->host, 0);
    pem = x509_pem(x);
    X509_free(x);
    EVP_PKEY_free(key);
    return sealed(i, p->cluster, name, WANTED_OWN_PEM, key_pem, pem);
}

static json_t *new_server(const struct identities *i, const struct process *p, const char *name,
                          const char *names)
{
    OWNED_MEM char *common = mem_printf("%s.%.50s", name, p->cluster->name);
    OWNED_MEM char *key = NULL;
    OWNED_MEM char *pem = NULL;

    ca_certify(i->ca, common, names, i->lifetime_s, &key, &pem);
    return sealed(i, p->cluster, name, WANTED_SERVER_PEM, key, pem);
}

static void put_name(const char *host, struct buf *ret)
{
    buf_printf(ret, "%s%s:%s", ret->n ? "," : "", net_family(host) ? "IP" : "DNS", host);
}

/* An exposed broker runs on klammd's machine, so clients can call it whatever they call klammd. */
static void put_machine_names(struct buf *ret)
{
    char **addresses = names_of_listener(&(struct address){ .host = "0.0.0.0" });
    char host[NAME_BYTES_MAX + 1] = "";

    for (char **address = addresses; *address; address++)
        put_name(*address, ret);
    names_free(addresses);
    if (!gethostname(host, sizeof(host) - 1) && name_is_good(host))
        put_name(host, ret);
}

/* All that clients and other nodes may call a broker. */
static void put_names(struct store *s, const struct process *p, const struct listener_domains *domains,
                      struct buf *ret)
{
    struct seat t;

    put_name(p->address, ret);
    if (p->kind != PROCESS_BROKER || !seats_find(s, p, &t))
        return;
    if (t.ports)
        put_name(t.host, ret);
    if (t.ports && strcmp(t.host, t.advertised) != 0)
        put_name(t.advertised, ret);
    if (listeners_get_exposure(domains->exposure, &t) == CONFIG_EXPOSE_DIRECT)
        put_machine_names(ret);
    if (domains->own) {
        buf_put_text(ret, ",DNS:");
        listeners_host(p, &t, domains->own, ret);
    }
    for (int way = 0; domains->outer && way <= LISTENERS_PUBLIC_TLS; way++) {
        buf_put_text(ret, ",DNS:");
        listeners_outer_host(p, &t, way, domains->outer, ret);
    }
}

static json_t *new_identity(const struct identities *i, struct store *s, const struct process *p,
                            const char *name, const struct tls_store *authority, json_t *keys, int64_t now_ms)
{
    OWNED_BUF all = { 0 };
    const char *names = (put_names(s, p, &i->domains, &all), buf_text(&all));
    json_t *o = json_pack("{s:s, s:I, s:o}", "address", p->address, "renew",
                          (json_int_t)(now_ms + i->lifetime_s * 1000 * 2 / 3), WANTED_OWN_PEM,
                          new_own(i, p, name, names, authority, keys));

    json_object_set_new(o, "host", json_string(p->host));
    json_object_set_new(o, "issuer", json_string(ca_issuer_id(i->ca)));
    json_object_set_new(o, "names", json_string(names));
    if (i->domains.outer) /* older releases look at it */
        json_object_set_new(o, "domain", json_string(i->domains.outer));
    if (p->kind == PROCESS_BROKER)
        json_object_set_new(o, WANTED_SERVER_PEM, new_server(i, p, name, names));
    return o;
}

static int64_t renewed_ms(const json_t *identity)
{
    return json_integer_value(json_object_get(identity, "renew"));
}

/* Older releases have told the address and the domain alone. */
static bool is_of_names(const struct identities *i, struct store *s, const json_t *identity,
                        const struct process *p)
{
    const char *names = json_string_value(json_object_get(identity, "names")),
               *address = json_string_value(json_object_get(identity, "address")),
               *domain = json_string_value(json_object_get(identity, "domain"));
    OWNED_BUF wanted = { 0 };

    put_names(s, p, &i->domains, &wanted);
    if (names)
        return strcmp(names, buf_text(&wanted)) == 0;
    return address && strcmp(address, p->address) == 0 && !i->domains.own &&
           strcmp(domain ? domain : "", i->domains.outer ? i->domains.outer : "") == 0;
}

/* It was made while klammd's clock was ahead, and nobody else's takes it yet. */
static bool is_of_the_future(const struct identities *i, const json_t *identity, int64_t now_ms)
{
    int64_t made_ms = renewed_ms(identity) - i->lifetime_s * 1000 * 2 / 3;

    return now_ms >= SOBER_SINCE_MS && made_ms - i->lifetime_s * 1000 / 10 > now_ms;
}

/* A key never goes to a second node. Releases that did not record the node left `host` out. */
static bool is_of_host(const json_t *identity, const struct process *p)
{
    const char *host = json_string_value(json_object_get(identity, "host"));

    return !host || strcmp(host, p->host) == 0;
}

static bool is_of_issuer(const struct ca *ca, const json_t *identity)
{
    const char *issuer = json_string_value(json_object_get(identity, "issuer"));

    return !json_object_get(identity, WANTED_SERVER_PEM) ||
           strcmp(issuer ? issuer : "", ca_issuer_id(ca)) == 0;
}

static bool is_good(const struct identities *i, struct store *s, const json_t *identity,
                    const struct process *p, int64_t now_ms)
{
    return is_of_names(i, s, identity, p) && renewed_ms(identity) > now_ms &&
           !is_of_the_future(i, identity, now_ms) && is_of_host(identity, p) && is_of_issuer(i->ca, identity);
}

static bool needs_identity(struct store *s, const struct process *p)
{
    const struct node *n = store_node(s, str_of(p->host));

    return p->wanted != WANTED_GONE && !(n && n->removed_ms);
}

/* Until the first one is to be made anew; 0 or less: one is. */
static int64_t good_for_ms(const struct identities *i, struct store *s, const json_t *document,
                           struct cluster *c, int64_t now_ms)
{
    const json_t *nodes = json_object_get(document, "nodes");
    json_t *keys = json_object_get(document, "keys");
    int64_t ret = node_keys_due_in_ms(keys, s, c, now_ms, LOOK_MS_MAX);
    char name[NAME_BYTES];

    if (!keys || renewed_ms(json_object_get(document, "authority")) <= now_ms)
        return 0;
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        const json_t *identity;
        int64_t left;

        name_of(p, name);
        identity = json_object_get(nodes, name);
        left = is_good(i, s, identity, p, now_ms) ? renewed_ms(identity) - now_ms : 0;
        if (left < ret && needs_identity(s, p))
            ret = left;
    }
    return ret;
}

/* The one that is there, or a new one; `o` is the document. */
static err_t open_authority(const struct identities *i, const struct cluster *c, json_t *o,
                            struct tls_store **ret, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    struct str pem;

    if (!json_object_get(o, "authority")) {
        EVP_PKEY *key = EVP_EC_gen("P-256");

        json_object_set_new(o, "authority", new_authority(i, c, key));
        EVP_PKEY_free(key);
    }
    if (!open_sealed(i, c, "authority", "key", json_object_get(json_object_get(o, "authority"), "sealed"),
                     &text))
        return why(reterr, ERR_CORRUPT,
                   "cannot decrypt the certificate authority of cluster %s: pki/ca.key is not the key that "
                   "encrypted it",
                   c->name);
    pem = (struct str){ (const char *)text.p, text.n };
    return tls_store_from_pem(pem, &pem, NULL, ret, reterr);
}

static void renew_authority(const struct identities *i, const struct cluster *c, json_t *o,
                            const struct tls_store *authority, int64_t now_ms)
{
    int64_t renew_ms = authority_renew_ms(authority->certificates[0]);

    json_object_set_new(json_object_get(o, "authority"), "renew", json_integer(renew_ms));
    if (renew_ms > now_ms)
        return;
    json_object_set_new(o, "authority", new_authority(i, c, authority->key));
    log_event(LOG_INFO, "cluster_ca_renewed", "cluster=%s", c->name);
}

/* Earlier releases gave a replacement process the key of the process that it replaced. A restored database
 * may not know of the removal. */
static bool may_have_shared_keys(struct store *s)
{
    list_each (node, store_nodes(s))
        if (list_item(node, struct node, node)->removed_ms)
            return true;
    return store_generation(s) != 0;
}

/* Records the keys in a document of an earlier release. Those that may be shared are replaced in
 * `revision`. */
static void adopt_keys(const struct identities *i, struct store *s, const struct cluster *c, json_t *o,
                       int64_t revision)
{
    bool is_shared = may_have_shared_keys(s);
    json_t *keys = json_object(), *identity;
    const char *name;

    json_object_foreach (json_object_get(o, "nodes"), name, identity) {
        OWNED_MEM char *id = mem_printf("%s/%s", c->uuid, name);
        const struct process *p = store_process(s, str_of(id));
        OWNED_BUF text = { 0 };
        X509 *x = open_sealed(i, c, name, WANTED_OWN_PEM, json_object_get(identity, WANTED_OWN_PEM), &text)
                      ? x509_parse(buf_text(&text))
                      : NULL;

        if (x)
            node_keys_add(keys, x, name, p ? p->host : "", is_shared ? revision : 0);
        if (is_shared || !x)
            json_object_set_new(identity, "renew", json_integer(0));
        json_object_set_new(identity, "host", json_string(p ? p->host : ""));
        X509_free(x);
    }
    json_object_set_new(o, "keys", keys);
}

static void renew_all(const struct identities *i, struct store *s, struct cluster *c, json_t *o,
                      const struct tls_store *authority, int64_t now_ms)
{
    json_t *old = json_object_get(o, "nodes"), *nodes = json_object();
    char name[NAME_BYTES];

    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        json_t *identity, *since;

        if (!needs_identity(s, p))
            continue;
        name_of(p, name);
        identity = json_object_get(old, name);
        if (is_good(i, s, identity, p, now_ms)) {
            json_object_set(nodes, name, identity);
            continue;
        }
        since = is_of_issuer(i->ca, identity) ? json_object_get(identity, "issuerRevision") : NULL;
        identity = new_identity(i, s, p, name, authority, json_object_get(o, "keys"), now_ms);
        json_object_set(identity, "issuerRevision", since ? since : json_object_get(o, "revision"));
        json_object_set_new(nodes, name, identity);
    }
    json_object_set_new(o, "nodes", nodes);
}

/* Their agents' polls are answered: what the nodes of the cluster are handed is another. */
static void tell_nodes(struct store *s, struct cluster *c, int64_t revision)
{
    list_each (node, &c->processes) {
        struct node *n = store_node(s, str_of(list_item(node, struct process, node)->host));

        if (!n || n->revision == revision)
            continue;
        n->revision = revision;
        store_put_node(s, n);
    }
}

/* Opens the transaction that `put` commits. Returns the document's new revision. */
static int64_t begin_revision(struct store *s, json_t *o)
{
    int64_t revision;

    store_begin(s);
    revision = store_next_revision(s);
    json_object_set_new(o, "revision", json_integer(revision));
    return revision;
}

static err_t put(struct store *s, struct cluster *c, json_t *o, struct why *reterr)
{
    tell_nodes(s, c, json_integer_value(json_object_get(o, "revision")));
    store_put_document(s, DOCUMENT_IDENTITIES, c->uuid, o);
    return store_commit(s, reterr);
}

static err_t make(const struct identities *i, struct store *s, struct cluster *c, int64_t now_ms,
                  struct why *reterr)
{
    const json_t *document = document_of(s, c);
    OWNED(tls_store) authority = NULL;
    struct why reason = { "" };
    json_t *o = document ? json_deep_copy(document) : json_object();
    int64_t revision;

    if (open_authority(i, c, o, &authority, &reason)) {
        log_event(LOG_ERROR, "certificates_not_made", "reason=\"%s\"", reason.text);
        json_decref(o);
        return ERR_OK;
    }
    revision = begin_revision(s, o);
    if (!json_object_get(o, "keys"))
        adopt_keys(i, s, c, o, revision);
    renew_authority(i, c, o, authority, now_ms);
    renew_all(i, s, c, o, authority, now_ms);
    node_keys_update(json_object_get(o, "keys"), s, c, now_ms);
    return put(s, c, o, reterr);
}

err_t identities_hand(struct store *s, struct cluster *c, const char *hash, struct why *reterr)
{
    const json_t *document = document_of(s, c);
    const char *before = json_string_value(json_object_get(document, "handed"));
    json_t *o;

    if (!document || (before && strcmp(before, hash) == 0))
        return ERR_OK;
    o = json_copy((json_t *)(uintptr_t)document);
    json_object_set_new(o, "handed", json_string(hash));
    (void)begin_revision(s, o);
    return put(s, c, o, reterr);
}

err_t identities_look(const struct identities *i, struct store *s, struct cluster *c, int64_t now_ms,
                      int64_t *ret_again_ms, struct why *reterr)
{
    err_t e = ERR_OK;

    *ret_again_ms = 0;
    if (c->state == CLUSTER_DELETING || !identities_needed(s, c) || list_empty(&c->processes))
        return ERR_OK;
    *ret_again_ms = good_for_ms(i, s, document_of(s, c), c, now_ms);
    if (*ret_again_ms <= 0) {
        e = make(i, s, c, now_ms, reterr);
        *ret_again_ms = good_for_ms(i, s, document_of(s, c), c, now_ms);
    }
    if (*ret_again_ms < LOOK_MS_MIN) /* what could not be made is tried again */
        *ret_again_ms = LOOK_MS_MIN;
    return e;
}

static bool put_file(const struct identities *i, const struct process *p, const json_t *identity,
                     const char *file, json_t *to)
{
    OWNED_BUF text = { 0 };
    char name[NAME_BYTES];

    name_of(p, name);
    if (!open_sealed(i, p->cluster, name, file, json_object_get(identity, file), &text))
        return false;
    json_object_set_new(to, file, json_stringn((const char *)text.p, text.n));
    return true;
}

/* By what nodes of the cluster and agents know each other; handed to nobody where they speak plain text. */
static bool put_own(const struct identities *i, const json_t *document, const struct process *p,
                    const json_t *identity, json_t *to)
{
    json_t *authority = json_object_get(json_object_get(document, "authority"), "certificate");

    if (!cluster_get_spec(p->cluster)->security.nodes)
        return identity != NULL;
    json_object_set(to, WANTED_CLUSTER_PEM, authority);
    json_object_set_new(to, NODE_KEYS_FILE, node_keys_list_revoked(json_object_get(document, "keys")));
    return authority && put_file(i, p, identity, WANTED_OWN_PEM, to);
}

bool identities_files(const struct identities *i, struct store *s, const struct process *p, json_t *to,
                      int64_t *ret_revision)
{
    const json_t *document = document_of(s, p->cluster);
    char name[NAME_BYTES];
    const json_t *identity;

    name_of(p, name);
    identity = json_object_get(json_object_get(document, "nodes"), name);
    *ret_revision = identities_revision(s, p->cluster);
    return is_of_host(identity, p) && put_own(i, document, p, identity, to) &&
           (p->kind != PROCESS_BROKER || put_file(i, p, identity, WANTED_SERVER_PEM, to));
}

int64_t identities_issuer_revision(const struct ca *ca, struct store *s, const struct process *p)
{
    char name[NAME_BYTES];
    const json_t *identity;

    name_of(p, name);
    identity = json_object_get(json_object_get(document_of(s, p->cluster), "nodes"), name);
    if (!json_object_get(identity, WANTED_SERVER_PEM))
        return 0;
    return is_of_issuer(ca, identity) ? json_integer_value(json_object_get(identity, "issuerRevision"))
                                      : INT64_MAX;
}

bool identities_has_shared_key(struct store *s, const struct process *p)
{
    char name[NAME_BYTES];

    name_of(p, name);
    return node_keys_has_shared(json_object_get(document_of(s, p->cluster), "keys"), name);
}

void identities_forget(struct store *s, const struct cluster *c)
{
    if (document_of(s, c))
        store_put_document(s, DOCUMENT_IDENTITIES, c->uuid, NULL);
}
