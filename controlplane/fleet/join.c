/* How a node comes in: tokens, and what the agents' endpoint answers to those who have no
 * certificate yet. */
#include <stdio.h>

#include <openssl/evp.h>

#include "api/agent/messages.h"
#include "common/clock.h"
#include "common/hex.h"
#include "common/json.h"
#include "common/log.h"
#include "common/rng.h"
#include "controlplane/config/names.h"
#include "controlplane/fleet/fleet_internal.h"

void fleet_token_hash(const char *token, char ret[65])
{
    uint8_t digest[32];

    EVP_Digest(token, strlen(token), digest, NULL, EVP_sha256(), NULL);
    hex_encode(digest, sizeof(digest), ret);
}

void fleet_put_token(struct store *s, char ret[JOIN_TOKEN_SECRET_HEX + 1])
{
    uint8_t secret[JOIN_TOKEN_SECRET_HEX / 2];
    char hash[65];

    rng_system(secret, sizeof(secret));
    hex_encode(secret, sizeof(secret), ret);
    fleet_token_hash(ret, hash);
    store_put_token(s, hash, clock_wall_ms() + STORE_TOKEN_MS);
}

static void add_server(struct join_token *t, const char *host_and_port)
{
    for (unsigned i = 0; i < t->servers_n; i++)
        if (strcmp(t->servers[i], host_and_port) == 0)
            return;
    if (t->servers_n < JOIN_TOKEN_SERVERS_MAX && strlen(host_and_port) < JOIN_TOKEN_SERVER_BYTES)
        (void)snprintf(t->servers[t->servers_n++], JOIN_TOKEN_SERVER_BYTES, "%s", host_and_port);
}

void fleet_address_token(const struct fleet *f, struct join_token *ret)
{
    static const char scheme[] = "https://";
    char **hosts = names_of_listener(&f->config->agents);

    *ret = (struct join_token){ 0 };
    for (unsigned i = 0; hosts[i]; i++) {
        OWNED_MEM char *server = mem_printf("%s:%u", hosts[i], f->config->agents.port);

        add_server(ret, server);
    }
    names_free(hosts);
    for (unsigned i = 0; i < f->config->urls_n; i++)
        add_server(ret, f->config->urls[i] + strlen(scheme));
    ca_fingerprint(f->ca, ret->authority);
}

/* It is no secret; who asks knows its fingerprint, and believes nothing else of this answer. */
void fleet_tell_authority(struct fleet *f, struct http_request *r)
{
    http_reply_json(r, 200, NULL,
                    json_pack("{s:s, s:I}", "certificate", ca_certificate(f->ca), "time_ms",
                              (json_int_t)clock_wall_ms()));
}

static bool good_name(const char *name)
{
    return *name && strlen(name) <= 64 &&
           !name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-")];
}

/* Each once, in the order of klammd.yaml. */
static void put_zones(const struct config *c, struct buf *ret)
{
    for (unsigned i = 0; i < c->subnets_n; i++) {
        unsigned first = 0;

        while (strcmp(c->subnets[first].zone, c->subnets[i].zone) != 0)
            first++;
        if (first == i)
            buf_printf(ret, "%s%s", i ? ", " : "", c->subnets[i].zone);
    }
}

static bool is_zone(const struct config *c, const char *zone)
{
    for (unsigned i = 0; i < c->subnets_n; i++)
        if (strcmp(c->subnets[i].zone, zone) == 0)
            return true;
    return false;
}

/* An agent that is started by hand may come before its zone is in klammd.yaml; who joins by a
 * command
 * (`known_zone`) is told of the slip. */
static err_t check_zone(const struct fleet *f, const json_t *o, struct why *reterr)
{
    const char *zone = json_get_text_or_empty(o, "zone");
    OWNED_BUF zones = { 0 };

    if (is_zone(f->config, zone))
        return ERR_OK;
    put_zones(f->config, &zones);
    if (json_is_true(json_object_get(o, "known_zone")))
        return why(reterr, ERR_INVALID, "zone: '%.64s' is not in klammd.yaml; use one of: %.250s", zone,
                   buf_text(&zones));
    log_event(LOG_WARN, "zone_unknown", "name=%s zone=%s zones=\"%s\"", json_get_text_or_empty(o, "name"),
              zone, buf_text(&zones));
    return ERR_OK;
}

static err_t check(struct fleet *f, const json_t *o, struct why *reterr)
{
    const char *name = json_get_text_or_empty(o, "name");

    if (!good_name(name) ||
        (!good_name(json_get_text_or_empty(o, "zone")) && !json_object_get(o, "known_zone")))
        return why(reterr, ERR_INVALID,
                   "the node name and the zone must each have 1 to 64 characters, using only letters, "
                   "digits, '.', '_' and '-'");
    if (fleet_was_removed(f, name))
        return why(reterr, ERR_CONFLICT,
                   "name: node %s was removed; use a new name and an empty data directory", name);
    return check_zone(f, o, reterr);
}

/* Why nobody gets in by it. */
static err_t refuse_token(struct store *s, const char *hash, struct why *reterr)
{
    OWNED_MEM char *taker = NULL;
    int64_t expires_ms, ago_ms;

    if (!store_find_token(s, hash, &expires_ms, &taker))
        return why(reterr, ERR_UNAUTHENTICATED,
                   "token: klammd does not recognize this token; create a new one with `klamm node token`");
    if (taker) /* "NAME KEY" */
        return why(reterr, ERR_UNAUTHENTICATED,
                   "token: already used by node %.*s; create a new one with `klamm node token`",
                   (int)strcspn(taker, " "), taker);
    ago_ms = clock_wall_ms() - expires_ms;
    return why(reterr, ERR_UNAUTHENTICATED,
               "token: expired %lld minutes ago; create a new one with `klamm node token`",
               (long long)(ago_ms / 60000));
}

static void put_node(struct fleet *f, const json_t *o, const struct node_facts *facts)
{
    const char *name = json_get_text_or_empty(o, "name"), *zone = json_get_text_or_empty(o, "zone");
    struct node *n = store_node(f->store, str_of(name));

    if (!n)
        n = store_node_new(f->store, name, zone);
    store_set_text(&n->zone, zone);
    n->cpus = facts->cpus;
    n->memory_bytes = facts->memory_bytes;
    n->disk_bytes = facts->disk_bytes;
    n->joined_ms = clock_wall_ms();
    n->silent_since_ms = clock_mono_ms();
    n->revision = store_next_revision(f->store);
    n->installation[0] = n->instance[0] = '\0'; /* whoever has a token may come with another disk */
    store_put_node(f->store, n);
    rotation_forget_agent(&f->rotation, name);
}

/* A node that joins again under its name (a reinstalled agent with a new token) keeps its
 * processes. */
static err_t admit(struct fleet *f, const json_t *o, struct why *reterr)
{
    char hash[65], key[65];
    OWNED_MEM char *taker = NULL;
    struct node_facts facts;
    bool taken;
    err_t e = facts_decode(o, &facts, reterr);

    if (!e)
        e = ca_request_key(json_get_text_or_empty(o, "csr"), key, reterr);
    if (e)
        return e;
    taker = mem_printf("%s %s", json_get_text_or_empty(o, "name"), key);
    fleet_token_hash(json_get_text_or_empty(o, "token"), hash);
    store_begin(f->store);
    taken = store_take_token(f->store, hash, taker, clock_wall_ms());
    if (taken)
        put_node(f, o, &facts);
    e = store_commit(f->store, reterr);
    if (e)
        fleet_stop_broken(reterr);
    return taken ? ERR_OK : refuse_token(f->store, hash, reterr);
}

void fleet_join(struct fleet *f, struct http_request *r)
{
    json_t *o = fleet_body(r);
    const char *name = json_get_text_or_empty(o, "name");
    OWNED_MEM char *certificate = NULL;
    struct why reason;
    err_t e = check(f, o, &reason);

    if (!e)
        e = ca_sign(f->ca, json_get_text_or_empty(o, "csr"), name, f->config->certificate_lifetime_s,
                    &certificate, &reason);
    if (!e)
        e = admit(f, o, &reason);
    if (e) {
        fleet_refuse(r, e == ERR_UNAUTHENTICATED ? 401 : 400, "JoinRefused", reason.text);
    } else {
        log_event(LOG_INFO, "node_joined", "name=%s zone=%s", name, json_get_text_or_empty(o, "zone"));
        http_reply_json(r, 200, NULL,
                        json_pack("{s:s, s:s, s:s}", "name", name, "certificate", certificate, "ca",
                                  ca_certificate(f->ca)));
        fleet_wake(f);
    }
    json_decref(o);
}
