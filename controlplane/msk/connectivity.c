/* UpdateConnectivity: whether clients of other VPCs, or from everywhere, have ways to a cluster.
 *
 * A new one is opened by a roll of the brokers; what is turned off is closed at once, without a
 * restart. Who may come by it VPC connections say (vpc_connections.h). The rest of connectivityInfo
 * may ask for what klamm's clusters are and for nothing else; it is kept all the same, and told as
 * it was given. */
#include <strings.h>

#include "controlplane/fleet/wanted.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/shape.h"
#include "controlplane/msk/update.h"
#include "controlplane/spec/validate.h"

/* Of connectivityInfo each member that is given replaces the one that was there. */
static json_t *changed(const struct cluster *cluster, const json_t *given)
{
    json_t *info = shape_connectivity(cluster);

    json_object_update(info, json_object_get(given, "connectivityInfo"));
    return info;
}

static bool opens_more(const json_t *now, const json_t *next)
{
    struct security_vpc a, b;

    security_of_vpc(now, &a);
    security_of_vpc(next, &b);
    return (security_is_public(next) && !security_is_public(now)) ||
           (b.certificates && !a.certificates) || (b.scram && !a.scram) || (b.iam && !a.iam);
}

bool rest_opens_ways(const struct cluster *cluster, const json_t *given)
{
    json_auto_t *now = shape_connectivity(cluster), *next = changed(cluster, given);

    return opens_more(now, next);
}

static void restart_brokers(struct call *c, struct cluster *cluster, struct operation *o)
{
    update_touch(c, o, "restart", NULL, false);
    json_object_set_new(o->plan, "undo",
                        json_pack("{s:O}", SPEC_GROUP, json_object_get(cluster->spec, SPEC_GROUP)));
}

static void set(struct call *c, struct cluster *cluster, const json_t *given)
{
    struct operation *o = update_begin(c, cluster, "UPDATE_CONNECTIVITY");
    json_t *now = shape_connectivity(cluster), *next = changed(cluster, given);

    if (opens_more(now, next))
        restart_brokers(c, cluster, o);
    json_object_set_new(o->source, "connectivityInfo", now);
    store_set_spec(cluster, SPEC_GROUP ".connectivityInfo", next);
    json_object_set_new(o->target, "connectivityInfo", shape_connectivity(cluster));
    if (json_object_get(given, "zookeeperAccess"))
        json_object_set(o->target, "zookeeperAccess", json_object_get(given, "zookeeperAccess"));
    update_answer(c, cluster, o);
}

/* Whether what has no ACL is nobody's. */
static bool is_closed(struct call *c, const struct cluster_spec *spec)
{
    json_auto_t *properties = wanted_configured(c->store, spec);
    const char *open =
        json_string_value(json_object_get(properties, "allow.everyone.if.no.acl.found"));

    return open && strcasecmp(open, "false") == 0;
}

void rest_check_public(struct call *c, const json_t *json)
{
    struct cluster_spec spec;
    const struct security *s = &spec.security;

    cluster_spec_parse(json, &spec);
    if (!spec.is_public)
        return;
    if (!c->config->client_domain)
        call_bad(c, "publicAccess",
                 "publicAccess: public access requires client_domain to be set in klammd.yaml, because "
                 "external clients connect to brokers by DNS name.");
    if (s->open || s->plaintext || !s->in_cluster)
        call_bad(c, "publicAccess",
                 "publicAccess: before you enable public access, turn off unauthenticated access and "
                 "plaintext client traffic. The cluster must also have inCluster encryption.");
    if ((s->certificates || s->scram) && !is_closed(c, &spec))
        call_bad(c, "publicAccess",
                 "publicAccess: public access with SCRAM or TLS authentication requires the cluster's "
                 "configuration to set allow.everyone.if.no.acl.found = false.");
}

static void check(struct call *c, const struct cluster *cluster, const json_t *given)
{
    const char *type = cluster_get_spec(cluster)->type_name;
    json_auto_t *now = shape_connectivity(cluster), *next = changed(cluster, given), *whole = NULL;
    struct refusal refusal = { 0 };
    struct security_vpc vpc;

    security_of_vpc(next, &vpc);
    if (!security_check_vpc(&vpc, &cluster_get_spec(cluster)->security, &refusal))
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    if (opens_more(now, next) && strcmp(type, "kafka.t3.small") == 0)
        call_bad(c, "vpcConnectivity",
                 "vpcConnectivity: %s brokers don't support public access or multi-VPC private "
                 "connectivity.", type);
    whole = cluster_spec_copy_with(cluster->spec, SPEC_GROUP ".connectivityInfo", json_incref(next));
    rest_check_public(c, whole);
}

/* Terraform says after each creation what the cluster shall be like, so the same is no mistake. */
void rest_update_connectivity(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    struct refusal refusal = { 0 };
    json_auto_t *given = cluster ? validate_connectivity(c->body, &refusal) : NULL;

    if (cluster && !given)
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    if (given)
        check(c, cluster, given);
    if (!call_refused(c))
        set(c, cluster, given);
}
