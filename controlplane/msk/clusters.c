#include <stdio.h>

#include "common/buf.h"
#include "common/log.h"
#include "common/uuid.h"
#include "controlplane/aws/ec2/ec2.h"
#include "controlplane/aws/ec2/ec2_networks.h"
#include "controlplane/fleet/act.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/msk/configurations.h"
#include "controlplane/msk/encryption.h"
#include "controlplane/msk/logging.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/scaling.h"
#include "controlplane/msk/serverless.h"
#include "controlplane/msk/serverless_view.h"
#include "controlplane/msk/shape.h"
#include "controlplane/msk/topic_values.h"
#include "controlplane/msk/update.h"
#include "controlplane/spec/validate.h"
#include "controlplane/store/replicator.h"

static const char *zone_of_subnet(void *ctx, const char *id)
{
    const struct call *c = ctx;
    struct vpc_subnet s;

    return vpcs_find_subnet(c->store, c->config, id, &s) ? s.zone : NULL;
}

static bool has_security_group(void *ctx, const char *id)
{
    return ec2_group(ctx, id) != NULL;
}

/* Later than all others: lists are in this order, and pages of them go by it. */
static int64_t created_ms(struct call *c)
{
    int64_t last = 0;

    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);

        last = cluster->created_ms > last ? cluster->created_ms : last;
    }
    return c->now_ms > last ? c->now_ms : last + 1;
}

struct extension {
    rest_extend_fn extend; /* NULL: none */
    void *ctx;
};

static struct cluster *store_new_cluster(struct call *c, const char *name, json_t *spec, json_t *tags,
                                         struct extension x)
{
    const char *uuid = rest_new_uuid(c->arena);
    const char *arn = arena_printf(c->arena, "arn:aws:kafka:%s:%s:cluster/%s/%s", c->config->region,
                                   c->config->account_id, name, uuid);
    struct uuid id = uuid_random();
    struct uuid_text kafka_id = uuid_print(&id);
    struct cluster *cluster;
    char version[15];

    act_new_version(version);
    store_begin(c->store);
    json_object_set_new(spec, LISTENERS_APART, json_true());
    if (c->config->network != CONFIG_LOOPBACK)
        json_object_set_new(spec, SECURITY_ON_NETWORK, json_true());
    cluster = store_cluster_new(c->store, arn, name, spec, tags);
    store_set_text(&cluster->uuid, uuid);
    store_set_text(&cluster->kafka_id, kafka_id.text);
    store_set_text(&cluster->current_version, version);
    cluster->created_ms = created_ms(c);
    cluster->brokers_n = (int32_t)json_integer_value(json_object_get(spec, "numberOfBrokerNodes"));
    store_put_cluster(c->store, cluster);
    if (json_object_get(spec, SERVERLESS))
        scaling_begin(c, cluster);
    (void)rest_new_operation(c, cluster, "CREATE_CLUSTER");
    if (x.extend)
        x.extend(c, cluster, x.ctx);
    call_commit(c);
    log_event(LOG_INFO, "cluster_create", "name=%s brokers=%d", name, cluster->brokers_n);
    return cluster;
}

/* The configuration that is asked for, if it is well-formed: members of the wrong type are refused. */
static void check_configuration(struct call *c, const json_t *provisioned)
{
    const json_t *info = json_object_get(provisioned, "configurationInfo");

    if (json_is_string(json_object_get(info, "arn")) && json_is_integer(json_object_get(info, "revision")))
        (void)configuration_exists(c, info);
}

/* Name, tags and `provisioned` (NULL: refused already), each refused by itself. NULL: refused. */
static const char *check(struct call *c, const json_t *provisioned, json_t **ret_spec, json_t **ret_tags)
{
    struct validate_vpc vpc = { zone_of_subnet, has_security_group, c };
    struct refusal refusal = { 0 };
    const char *name = validate_cluster_name(c->body, &refusal);
    struct cluster_spec spec;

    if (!name)
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    *ret_tags = validate_tags(json_object_get(c->body, "tags"), &refusal);
    if (!*ret_tags)
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    *ret_spec = provisioned ? validate_provisioned(provisioned, &vpc, &refusal) : NULL;
    if (provisioned && !*ret_spec)
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    ec2_prepare_cluster(c, *ret_spec);
    check_configuration(c, provisioned);
    cluster_spec_parse(*ret_spec, &spec);
    if (*ret_spec)
        configuration_check_authorizer(c, &spec, c->config->network != CONFIG_LOOPBACK);
    configuration_check_storage_mode(c, &spec);
    if (spec.is_tiered)
        update_check_object_store(c, spec.is_express ? "instanceType" : "storageMode");
    rest_check_authorities(c, *ret_spec, NULL);
    if (name && store_cluster_named(c->store, str_of(name)))
        call_conflict(c, "clusterName", "A resource with this name already exists.");
    logging_check_destination(c, *ret_spec, NULL);
    encryption_prepare_cluster(c, *ret_spec);
    return call_refused(c) ? NULL : name;
}

/* `provisioned` has the members that v1 has at the top; `serverless` is kept beside them, or
 * NULL. */
static void create(struct call *c, const json_t *provisioned, json_t *serverless, bool v2, struct extension x)
{
    json_t *spec, *tags;
    const char *name = check(c, provisioned, &spec, &tags);
    struct cluster *cluster;

    if (!name) {
        json_decref(spec);
        json_decref(tags);
        return;
    }
    if (c->config->default_client_broker)
        security_apply_default(spec, provisioned, c->config->default_client_broker);
    if (serverless)
        serverless_mark(spec, serverless);
    cluster = store_new_cluster(c, name, spec, tags, x);
    c->answer = json_pack("{s:s, s:s, s:s}", "clusterArn", cluster->arn, "clusterName",
                          cluster->name, "state", store_cluster_state_name(cluster->state));
    if (v2)
        json_object_set_new(c->answer, "clusterType", json_string(shape_cluster_type(cluster)));
    fleet_wake(c->fleet);
}

void rest_create_cluster(struct call *c)
{
    rest_create_cluster_with(c, NULL, NULL);
}

void rest_create_cluster_with(struct call *c, rest_extend_fn extend, void *ctx)
{
    create(c, c->body, NULL, false, (struct extension){ extend, ctx });
}

static void create_serverless(struct call *c, const json_t *in)
{
    json_t *kept = NULL, *provisioned = serverless_provisioned(c, in, &kept);

    create(c, provisioned, kept, true, (struct extension){ 0 });
    json_decref(provisioned);
    json_decref(kept);
}

void rest_create_cluster_v2(struct call *c)
{
    const json_t *provisioned = json_object_get(c->body, "provisioned"),
                 *serverless = json_object_get(c->body, "serverless");

    if (json_is_object(serverless) && !json_is_object(provisioned)) {
        create_serverless(c, serverless);
        return;
    }
    if (json_is_object(serverless))
        call_bad(c, "serverless", "serverless: specify either serverless or provisioned, not both.");
    else if (!json_is_object(provisioned))
        call_bad(c, "provisioned", "The request is missing a required parameter: provisioned.");
    create(c, json_is_object(provisioned) ? provisioned : NULL, NULL, true, (struct extension){ 0 });
}

void rest_describe_cluster(struct call *c)
{
    struct cluster *cluster = call_cluster(c);

    if (cluster)
        c->answer = json_pack("{s:o}", "clusterInfo", shape_cluster_v1(c, cluster));
}

void rest_describe_cluster_v2(struct call *c)
{
    struct cluster *cluster = call_cluster(c);

    if (cluster)
        c->answer = json_pack("{s:o}", "clusterInfo", shape_cluster_v2(c, cluster));
}

static void list(struct call *c, bool v2)
{
    struct str name = call_query(c, "clusterNameFilter", 0),
               type = call_query(c, "clusterTypeFilter", 0);
    json_t *items = json_array();
    struct page page;

    c->answer = json_pack("{s:o}", "clusterInfoList", items);
    if (v2 && type.p && !str_is(type, "PROVISIONED") && !str_is(type, "SERVERLESS"))
        call_bad(c, "clusterTypeFilter",
                 "clusterTypeFilter: '%.*s' must be PROVISIONED or SERVERLESS.", STR_ARG(type));
    if (!call_page(c, &page))
        return;
    list_each(node, store_clusters(c->store)) {
        struct cluster *cluster = list_item(node, struct cluster, node);

        if (name.p &&
            (strlen(cluster->name) < name.n || memcmp(cluster->name, name.p, name.n) != 0))
            continue;
        if (v2 ? type.p && !str_is(type, shape_cluster_type(cluster)) : serverless_hides_brokers(c, cluster))
            continue;
        if (page_take(&page, rest_cluster_key(c, cluster)))
            json_array_append_new(items,
                                  v2 ? shape_cluster_v2(c, cluster) : shape_cluster_v1(c, cluster));
    }
    page_end(c, &page);
}

void rest_list_clusters(struct call *c)
{
    list(c, false);
}

void rest_list_clusters_v2(struct call *c)
{
    list(c, true);
}

void rest_delete_cluster(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    struct str version = call_query(c, "currentVersion", 0);
    const struct replicator *user = cluster ? store_replicator_using(c->store, cluster->arn) : NULL;
    const struct cluster *copier = cluster ? claims_find_copier(c->store, cluster) : NULL;
    struct operation *o;

    if (!cluster)
        return;
    if (version.p && !str_is(version, cluster->current_version)) {
        call_bad(c, "currentVersion",
                 "The version of the cluster isn't current. Check the current version and try "
                 "again.");
        return;
    }
    if (user) {
        call_bad(c, "clusterArn", "The cluster is used by replicator %s. Delete the replicator first.",
                 user->owner.name);
        return;
    }
    if (copier) {
        call_bad(c, "clusterArn",
                 "The cluster %s is being restored from this cluster's objects. Wait until it is ACTIVE, or "
                 "delete it first.",
                 copier->name);
        return;
    }
    if (cluster->state != CLUSTER_DELETING) {
        store_begin(c->store);
        o = store_active_operation(c->store, cluster);
        if (o) { /* a create in the works ends here */
            o->state = OPERATION_FAILED;
            o->ended_ms = c->now_ms;
            store_set_text(&o->error_code, "Deleted");
            store_set_text(&o->error_message,
                           "The cluster was deleted before the operation finished.");
            store_put_operation(c->store, o);
        }
        cluster->state = CLUSTER_DELETING;
        store_put_cluster(c->store, cluster);
        topic_values_forget(c->store, topic_values_arn(c, cluster));
        (void)rest_new_operation(c, cluster, "DELETE_CLUSTER");
        call_commit(c);
        log_event(LOG_INFO, "cluster_delete", "name=%s", cluster->name);
        fleet_wake(c->fleet);
    }
    c->answer = json_pack("{s:s, s:s}", "clusterArn", cluster->arn, "state",
                          store_cluster_state_name(cluster->state));
}

/* A member for each way that clients have. */
static json_t *bootstrap_strings(struct call *c, const struct cluster *cluster, const struct security *s)
{
    const struct {
        const char *member;
        bool open;
        int port;
    } ways[] = {
        { "bootstrapBrokerString", s->plaintext, LISTENERS_PLAINTEXT_PORT },
        { "bootstrapBrokerStringTls", s->tls && (s->open || s->certificates), LISTENERS_TLS_PORT },
        { "bootstrapBrokerStringSaslScram", s->scram, LISTENERS_SCRAM_PORT },
        { "bootstrapBrokerStringSaslIam", s->iam, LISTENERS_IAM_PORT },
    };
    json_t *ret = json_object();

    for (size_t i = 0; i < ARRAY_LEN(ways); i++) {
        OWNED_BUF text = { 0 };

        listeners_bootstrap(c->store, cluster, (uint16_t)ways[i].port, c->config, c->source_ip, &text);
        if (ways[i].open)
            json_object_set_new(ret, ways[i].member, json_string(buf_text(&text)));
    }
    return ret;
}

static void add_outer_strings(struct call *c, const struct cluster *cluster, json_t *to)
{
    static const char *const members[] = {
        [LISTENERS_VPC_TLS] = "bootstrapBrokerStringVpcConnectivityTls",
        [LISTENERS_VPC_SCRAM] = "bootstrapBrokerStringVpcConnectivitySaslScram",
        [LISTENERS_VPC_IAM] = "bootstrapBrokerStringVpcConnectivitySaslIam",
        [LISTENERS_PUBLIC_TLS] = "bootstrapBrokerStringPublicTls",
        [LISTENERS_PUBLIC_SCRAM] = "bootstrapBrokerStringPublicSaslScram",
        [LISTENERS_PUBLIC_IAM] = "bootstrapBrokerStringPublicSaslIam",
    };

    for (int way = 0; way < LISTENERS_OUTER_WAYS; way++) {
        OWNED_BUF text = { 0 };

        if (!listeners_outer_has(cluster_get_spec(cluster), way))
            continue;
        listeners_outer_bootstrap(c->store, cluster, way, c->config->client_domain, &text);
        json_object_set_new(to, members[way], json_string(buf_text(&text)));
    }
}

void rest_get_bootstrap_brokers(struct call *c)
{
    struct cluster *cluster = call_cluster(c);

    if (!cluster)
        return;
    if (cluster->state == CLUSTER_FAILED || cluster->state == CLUSTER_DELETING ||
        list_empty(&cluster->processes)) {
        call_bad(c, "clusterArn", "You can't get bootstrap broker nodes for a cluster in %s state.",
                 store_cluster_state_name(cluster->state));
        return;
    }
    c->answer = bootstrap_strings(c, cluster, &cluster_get_spec(cluster)->security);
    add_outer_strings(c, cluster, c->answer);
}
void rest_list_nodes(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    json_t *items = json_array();
    struct page page;

    c->answer = json_pack("{s:o}", "nodeInfoList", items);
    if (!cluster || !call_page(c, &page))
        return;
    list_each(node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (page_take(&page, arena_printf(c->arena, "%d%010d", p->kind + 1, p->node_id)))
            json_array_append_new(items, shape_node(c->store, p, c->config->domain));
    }
    page_end(c, &page);
}
