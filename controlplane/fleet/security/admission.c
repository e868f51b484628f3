#include "controlplane/fleet/security/admission.h"

#include <openssl/evp.h>
#include <stdio.h>

#include "api/agent/messages.h"
#include "common/buf.h"
#include "common/hex.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/network/vpcs.h"
#include "controlplane/fleet/security/book.h"
#include "controlplane/fleet/security/identities.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/store/trust/authority_trust.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/scram_users.h"

enum { HASH_BYTES = 32, DAY_MS = 86400 * 1000 };

bool admission_uses_iam(const struct cluster *c)
{
    return cluster_get_spec(c)->security.nodes && cluster_get_spec(c)->security.iam;
}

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

    if (book_write(s, config, c, admission_uses_iam(c), now_ms, &text, &reason))
        log_event(LOG_ERROR, "book_not_written", "cluster=%s reason=\"%s\"", c->name, reason.text);
    return text_of(&text);
}

bool admission_lets_in(const struct cluster *c, const json_t *connection,
                       enum listeners_outer *ret_way)
{
    static const char *const names[] = { [LISTENERS_VPC_TLS] = "TLS",
                                         [LISTENERS_VPC_SCRAM] = "SASL_SCRAM",
                                         [LISTENERS_VPC_IAM] = "SASL_IAM" };

    for (int way = 0; way < LISTENERS_VPC_WAYS; way++)
        if (strcmp(json_get_text_or_empty(connection, "authentication"), names[way]) == 0) {
            *ret_way = way;
            return strcmp(json_get_text_or_empty(connection, "clusterArn"), c->arn) == 0 &&
                   listeners_outer_has(cluster_get_spec(c), way) &&
                   !json_is_true(json_object_get(connection, "rejected"));
        }
    return false;
}

static void put_network(struct store *s, const struct config *config, const char *vpc, const char *listener,
                        struct buf *to)
{
    const char *range = vpcs_get_client_range(s, config, vpc);

    if (range)
        buf_printf(to, "%s %s\n", listener, range);
    for (unsigned i = 0; i < config->networks_n; i++)
        if (strcmp(vpc, config->networks[i].id) == 0)
            buf_printf(to, "%s %s\n", listener, config->networks[i].cidr);
}

static json_t *networks(struct store *s, const struct config *config, const struct cluster *c)
{
    OWNED_BUF text = { 0 };
    json_t *document;
    const char *id;

    json_object_foreach (store_documents(s, DOCUMENT_VPC_CONNECTION), id, document) {
        enum listeners_outer way;

        if (admission_lets_in(c, document, &way))
            put_network(s, config, json_get_text_or_empty(document, "vpcId"), listeners_outer_name(way),
                        &text);
    }
    return text_of(&text);
}

static bool has_vpc_ways(const struct cluster *c)
{
    bool ret = false;

    for (int way = 0; way < LISTENERS_VPC_WAYS; way++)
        ret |= listeners_outer_has(cluster_get_spec(c), way);
    return ret;
}

static json_t *make(struct store *s, const struct config *config, const struct cluster *c,
                    int64_t now_ms)
{
    json_t *o = json_object();
    OWNED_BUF shut = { 0 };
    OWNED_BUF routes = { 0 };
    struct security security = cluster_get_spec(c)->security;

    listeners_put_shut(cluster_get_spec(c), &shut);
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
        json_object_set_new(o, WANTED_IAM, identities(s, config, c, now_ms));
    return o;
}

/* `identities` is the digest of the catalog, or "". */
static void hash_of(const json_t *o, const char *identities, char ret[2 * HASH_BYTES + 1])
{
    OWNED_MEM char *files = json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS);
    char *text = mem_printf("%s%s", files, identities);
    uint8_t digest[HASH_BYTES];

    EVP_Digest(text, strlen(text), digest, NULL, EVP_sha256(), NULL);
    mem_free(text);
    hex_encode(digest, HASH_BYTES, ret);
}

/* Numbers that change whenever the files may change. */
enum { OF_CLUSTER, OF_DAY, OF_EDITION, OF_RESTRICTIONS, OF_COUNT };
_Static_assert(OF_COUNT <= ARRAY_LEN(((struct cluster *)0)->handed_of), "handed_of holds all sources");

static void sources_of(const struct book_catalog *catalog, const struct cluster *c, int64_t now_ms,
                       int64_t ret[OF_COUNT])
{
    const struct book_edition *edition = book_catalog_edition(catalog);
    bool uses_iam = admission_uses_iam(c);

    ret[OF_CLUSTER] = c->changes;
    ret[OF_DAY] = now_ms / DAY_MS;
    ret[OF_EDITION] = uses_iam ? edition->number : 0;
    ret[OF_RESTRICTIONS] = uses_iam ? edition->restrictions : 0;
}

bool admission_is_current(struct store *s, const struct book_catalog *catalog, const struct cluster *c,
                          int64_t now_ms)
{
    int64_t of[OF_COUNT];

    if (!identities_needed(s, c))
        return true;
    sources_of(catalog, c, now_ms, of);
    return c->handed && memcmp(of, c->handed_of, sizeof(of)) == 0;
}

static bool only_adds_users(const json_t *before, const json_t *after)
{
    json_t *old = json_loads(json_string_value(before), 0, NULL), *user;
    json_t *now = json_loads(json_string_value(after), 0, NULL);
    const char *name;
    bool ret = old && now;

    json_object_foreach (json_object_get(old, "users"), name, user)
        ret = ret && json_equal(user, json_object_get(json_object_get(now, "users"), name));
    json_decref(old);
    json_decref(now);
    return ret;
}

/* Any change that is not known to be harmless may take access away. */
static bool only_grants(const json_t *before, json_t *after)
{
    const char *name;
    json_t *text;

    json_object_foreach (after, name, text) {
        const json_t *old = json_object_get(before, name);

        if (!json_equal(old, text) &&
            (!old || strcmp(name, WANTED_SCRAM) != 0 || !only_adds_users(old, text)))
            return false;
    }
    return json_object_size(before) == json_object_size(after);
}

int64_t admission_restricted(struct store *s, const struct cluster *c)
{
    int64_t newest = identities_revision(s, c);

    return newest == c->granted.until ? c->granted.since : newest;
}

/* After a restore, a node can have files of a later revision than `newest`, and ignores those of klammd. */
static bool has_node_ahead(struct store *s, struct cluster *c, int64_t newest)
{
    bool ret = false;

    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        int64_t held = p->files_revision > p->applied_revision ? p->files_revision : p->applied_revision;

        ret |= newest && held > newest && store_has_given(s, held);
    }
    return ret;
}

err_t admission_look(struct store *s, const struct config *config, const struct book_catalog *catalog,
                     struct cluster *c, int64_t now_ms, struct why *reterr)
{
    const struct book_edition *edition = book_catalog_edition(catalog);
    int64_t before = identities_revision(s, c), restricted = admission_restricted(s, c);
    bool is_behind = has_node_ahead(s, c, before), uses_iam, restricts_iam, is_grant;
    char hash[2 * HASH_BYTES + 1];
    json_t *files;
    err_t e = token_keys_has_slot(s, c) ? ERR_OK : token_keys_update(s, c, now_ms, reterr);

    if (e || c->state == CLUSTER_DELETING || list_empty(&c->processes) ||
        (!is_behind && admission_is_current(s, catalog, c, now_ms)))
        return e;
    uses_iam = admission_uses_iam(c);
    if (uses_iam && !edition->number)
        return ERR_OK;
    files = make(s, config, c, now_ms);
    restricts_iam = uses_iam && c->handed && edition->restrictions != c->handed_of[OF_RESTRICTIONS];
    is_grant = !is_behind && !restricts_iam && only_grants(c->handed, files);
    store_set_json(&c->handed, files);
    hash_of(files, uses_iam ? edition->digest : "", hash);
    e = identities_hand(s, c, hash, reterr);
    /* Nodes may have other content although the hash is the same: from before a restore, or a grant that
     * was undone before it was published. */
    if (!e && (is_behind || restricts_iam) && identities_revision(s, c) == before)
        e = identities_hand(s, c, "", reterr) ? ERR_IO : identities_hand(s, c, hash, reterr);
    if (is_grant) {
        c->granted.since = restricted;
        c->granted.until = identities_revision(s, c);
    }
    sources_of(catalog, c, now_ms, c->handed_of); /* with what was just stored */
    return e;
}
