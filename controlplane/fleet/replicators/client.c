#include "controlplane/fleet/replicators/client.h"

#include "api/rest/security.h"
#include "common/json.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/replicators/credentials.h"

#define IAM_MECHANISM "AWS_MSK_IAM"

static json_t *get_authentication(const json_t *item, const char *method)
{
    return json_object_get(json_object_get(item, "clientAuthentication"), method);
}

static bool asks_for_tls(const json_t *item)
{
    const json_t *encryption = json_object_get(item, "encryptionInTransit");

    if (encryption)
        return !json_has_text(encryption, "encryptionType", "PLAINTEXT");
    return json_object_size(json_object_get(item, "clientAuthentication")) > 0;
}

static bool asks_for_sha_256(const json_t *item)
{
    return strcmp(json_get_text_or_empty(get_authentication(item, "saslScram"), "mechanism"), "SHA256") == 0;
}

/* --- a cluster of this installation --- */

static err_t offer_port(bool is_available, uint16_t port, const char *lack, uint16_t *ret,
                        const char **ret_lack)
{
    *ret = port;
    *ret_lack = lack;
    return is_available ? ERR_OK : ERR_UNSUPPORTED;
}

static err_t choose_port(const json_t *spec, const json_t *item, uint16_t *ret, const char **ret_lack)
{
    struct security s;

    security_of(spec, &s);
    if (asks_for_sha_256(item))
        return offer_port(false, 0, "accepts only the SCRAM mechanism SHA512", ret, ret_lack);
    if (get_authentication(item, "saslScram"))
        return offer_port(s.scram, LISTENERS_SCRAM_PORT, "has SASL/SCRAM authentication turned off", ret,
                          ret_lack);
    if (get_authentication(item, "mTLS"))
        return offer_port(s.tls && s.certificates, LISTENERS_TLS_PORT, "has TLS authentication turned off",
                          ret, ret_lack);
    if (s.iam || get_authentication(item, "iam"))
        return offer_port(s.iam, LISTENERS_IAM_PORT, "has IAM authentication turned off", ret, ret_lack);
    if (s.tls && s.open)
        return offer_port(true, LISTENERS_TLS_PORT, NULL, ret, ret_lack);
    if (s.open && asks_for_tls(item))
        return offer_port(false, 0, "has no TLS listener, but encryptionInTransit is given", ret, ret_lack);
    return offer_port(s.plaintext && s.open, LISTENERS_PLAINTEXT_PORT,
                      "accepts neither IAM nor unauthenticated clients; turn on IAM authentication, or give "
                      "clientAuthentication",
                      ret, ret_lack);
}

static void add_routes(const struct role_use *u, struct cluster *c, uint16_t port, struct buf *routes)
{
    list_each(link, &c->processes) {
        const struct process *p = list_item(link, struct process, node);
        OWNED_BUF name = { 0 };
        struct seat seat;

        if (p->kind != PROCESS_BROKER || p->wanted == WANTED_GONE || !seats_find(u->store, p, &seat))
            continue;
        listeners_host(p, &seat, u->config->domain, &name);
        if (strcmp(buf_text(&name), seat.host) == 0)
            continue;
        buf_printf(routes, "%s:%d ", buf_text(&name), seats_port(&seat, port));
        seats_put_address(seat.host, seats_port(&seat, port), routes);
        buf_put_text(routes, "\n");
    }
}

static err_t add_managed_cluster(const struct role_use *u, const char *ca_pem, const json_t *item,
                                 json_t *side, struct buf *routes, struct why *reterr)
{
    const char *arn = json_get_text_or_empty(json_object_get(item, "amazonMskCluster"), "mskClusterArn"),
               *lack;
    struct cluster *c = store_cluster(u->store, str_of(arn));
    const json_t *before = c ? json_object_get(c->spec, LISTENERS_BEFORE) : NULL;
    OWNED_BUF bootstrap = { 0 };
    uint16_t port;

    if (!c || c->state == CLUSTER_DELETING)
        return why(reterr, ERR_NOT_FOUND, "The cluster %.200s does not exist.", arn);
    /* During a security update, every broker has the old listeners, but only some have the new ones. */
    if ((!before || choose_port(before, item, &port, &lack)) && choose_port(c->spec, item, &port, &lack))
        return why(reterr, ERR_UNSUPPORTED, "Cluster %s %s.", c->name, lack);
    listeners_bootstrap(u->store, c, port, u->config, NULL, &bootstrap);
    if (!bootstrap.n)
        return why(reterr, ERR_AGAIN, "Cluster %s has no broker in service.", c->name);
    add_routes(u, c, port, routes);
    json_object_set_new(side, "clusterId", json_string(c->kafka_id));
    json_object_set_new(side, "bootstrap", json_string(buf_text(&bootstrap)));
    if (port != LISTENERS_PLAINTEXT_PORT)
        json_object_set_new(side, "tls", json_pack("{s:s}", "caPem", ca_pem));
    if (port == LISTENERS_IAM_PORT)
        json_object_set_new(side, "sasl",
                            json_pack("{s:s, s:s}", "mechanism", IAM_MECHANISM, "region", u->config->region));
    return ERR_OK;
}

/* --- either kind --- */

static void add_external_cluster(const json_t *item, json_t *side)
{
    const json_t *cluster = json_object_get(item, "apacheKafkaCluster");

    json_object_set(side, "clusterId", json_object_get(cluster, "apacheKafkaClusterId"));
    json_object_set(side, "bootstrap", json_object_get(cluster, "bootstrapBrokerString"));
    if (asks_for_tls(item))
        json_object_set_new(side, "tls", json_object());
}

static err_t add_oauth(const struct role_use *u, const json_t *oauth, json_t *side, struct why *reterr)
{
    static const char *const members[] = { "tokenEndpointUrl", "tokenEndpointAuthenticationMethod", "scope" };
    const char *ca = json_get_text(oauth, "tokenEndpointTlsCertificateArn");
    const json_t *grant = json_object_get(oauth, "clientCredentials");
    json_t *sasl = json_pack("{s:s}", "mechanism", "OAUTHBEARER");
    err_t e;

    json_object_set_new(side, "sasl", sasl);
    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        json_object_set(sasl, members[i], json_object_get(oauth, members[i]));
    e = credentials_add_oauth_client(u, json_get_text_or_empty(grant, "tokenRequestSecretArn"), side, reterr);
    return e || !ca ? e : credentials_add_root_ca(u, ca, sasl, reterr);
}

static err_t add_credentials(const struct role_use *u, const json_t *item, json_t *side, struct why *reterr)
{
    const char *root =
        json_get_text_or_empty(json_object_get(item, "encryptionInTransit"), "rootCaCertificate");
    const json_t *scram = get_authentication(item, "saslScram"), *mtls = get_authentication(item, "mTLS");
    const json_t *iam = get_authentication(item, "iam"), *plain = get_authentication(item, "saslPlain");
    const json_t *oauth = get_authentication(item, "saslOAuthBearer");
    err_t e = *root ? credentials_add_root_ca(u, root, json_object_get(side, "tls"), reterr) : ERR_OK;

    if (!e && mtls)
        e = credentials_add_certificate(u, json_get_text_or_empty(mtls, "secretArn"), side, reterr);
    if (!e && scram) {
        json_object_set_new(
            side, "sasl",
            json_pack("{s:s}", "mechanism", asks_for_sha_256(item) ? "SCRAM-SHA-256" : "SCRAM-SHA-512"));
        e = credentials_add_password(u, json_get_text_or_empty(scram, "secretArn"), side, reterr);
    }
    if (!e && plain) {
        json_object_set_new(side, "sasl", json_pack("{s:s}", "mechanism", "PLAIN"));
        e = credentials_add_password(u, json_get_text_or_empty(plain, "secretArn"), side, reterr);
    }
    if (!e && oauth)
        e = add_oauth(u, oauth, side, reterr);
    if (!e && iam) {
        json_object_set_new(side, "sasl",
                            json_pack("{s:s, s:s}", "mechanism", IAM_MECHANISM, "region",
                                      *json_get_text_or_empty(iam, "region")
                                          ? json_get_text_or_empty(iam, "region")
                                          : u->config->region));
        e = credentials_add_access_key(u, json_get_text_or_empty(iam, "secretArn"), side, reterr);
    }
    return e;
}

json_t *client_build(const struct role_use *u, const char *ca_pem, const json_t *item, struct buf *routes,
                     struct trouble *reterr)
{
    json_t *side = json_pack("{s:s}", "alias", json_get_text_or_empty(item, "kafkaClusterAlias"));

    reterr->code = NULL;
    if (!json_object_get(item, "amazonMskCluster"))
        add_external_cluster(item, side);
    else if (add_managed_cluster(u, ca_pem, item, side, routes, &reterr->why))
        reterr->code = TROUBLE_CLUSTER;
    if (!reterr->code && add_credentials(u, item, side, &reterr->why))
        reterr->code = TROUBLE_SECRET;
    if (!reterr->code)
        return side;
    json_decref(side);
    return NULL;
}

bool client_needs_session(const json_t *side)
{
    const json_t *sasl = json_object_get(side, "sasl");

    return strcmp(json_get_text_or_empty(sasl, "mechanism"), IAM_MECHANISM) == 0 &&
           !json_object_get(sasl, "accessKeyId");
}
