#include "controlplane/fleet/firewall/policy.h"

#include "common/json.h"
#include "controlplane/fleet/firewall/firewalls.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/replicator.h"
#include "tests/lib/stores.h"

#define CONNECTION "arn:aws:kafka:us-east-1:1:vpc-connection/1"

#define RULE(id, protocol, from, to, kind, source)                                                           \
    "'" id "': {'is': {'egress': false, 'protocol': '" protocol "', 'from': " #from ", 'to': " #to           \
    ", 'kind': '" kind "', 'source': '" source "'}}"

struct world {
    char *dir;
    struct store *store;
    struct config config;
    struct cluster *cluster;
};

/* Parses JSON that is written with single quotes. */
static json_t *load_json(const char *quoted)
{
    OWNED_MEM char *text = mem_strdup(quoted);
    json_t *value;

    for (char *p = strchr(text, '\''); p; p = strchr(p, '\''))
        *p = '"';
    value = json_loads(text, 0, NULL);
    assert_non_null(value);
    return value;
}

static void put_resource(struct world *w, const char *id, const char *document)
{
    const char *name = strchr(id, '/') && !strchr(id, ':') ? strchr(id, '/') + 1 : id;

    store_begin(w->store);
    store_put_document(w->store, document_kind_of(id), name, load_json(document));
    stores_commit(w->store);
}

static struct node *find_node(struct world *w, const char *name)
{
    return store_node(w->store, str_of(name));
}

static void report(struct world *w, const char *node, const char *text)
{
    json_t *o = load_json(text);
    struct why reason;
    bool changed = false;

    assert_ok(firewalls_take_report(w->store, find_node(w, node), o, "::ffff:10.0.0.99", &changed, &reason));
    json_decref(o);
}

/* The cluster has one broker, on a new node of the same name. */
static struct cluster *add_cluster(struct world *w, const char *name, const char *spec, const char *address)
{
    struct cluster *c = store_cluster_new(w->store, name, name, load_json(spec), json_object());
    struct process *p = store_process_new(c, PROCESS_BROKER, 1);

    (void)store_node_new(w->store, name, "zone");
    store_set_text(&c->uuid, name);
    placement_set_host(p, name);
    store_set_text(&p->address, address);
    return c;
}

static void open_world(struct world *w)
{
    static char group[] = "sg-1", vpc[] = "vpc-1", other[] = "vpc-2", cidr[] = "172.16.0.0/12";

    *w = (struct world){ .dir = test_dir() };
    w->config = (struct config){ .security_group = group, .vpc_id = vpc, .networks = { { other, cidr } },
                                 .networks_n = 1, .ports_first = 20000, .ports_last = 29999,
                                 .enforce_security_groups = true };
    w->store = stores_open(w->dir);
    w->cluster = add_cluster(w, "a",
                             "{'clientAuthentication': {'sasl': {'scram': {'enabled': true}}},"
                             " 'brokerNodeGroupInfo': {'connectivityInfo': {'vpcConnectivity':"
                             " {'clientAuthentication': {'sasl': {'scram': {'enabled': true}}}}}}}",
                             "10.1.0.1");
}

static void close_world(struct world *w)
{
    store_free(w->store);
    mem_free(w->dir);
}

static json_t *resolve_all(struct world *w)
{
    struct policy_resolver *r = policy_resolver_new(w->store, &w->config);
    json_t *all = json_pack("{s:o, s:o}", "a", policy_resolve(r, "a"), "b", policy_resolve(r, "b"));

    policy_resolver_free(r);
    return all;
}

/* Checks the ranges that may connect to a port on which the broker of cluster "a" listens. */
static void assert_sources(struct world *w, int port, const char *expected)
{
    json_t *all = resolve_all(w), *policy = json_object_get(all, "a");
    json_t *process = json_object_get(json_object_get(policy, "processes"), "a/broker-1");
    const json_t *ports = json_object_get(process, "ports"), *list = NULL;
    OWNED_BUF text = { 0 };
    struct why reason;

    assert_ok(firewall_policy_check(policy, &reason));
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_integer_value(json_object_get(json_array_get(ports, i), "port")) == port)
            list = json_object_get(json_object_get(policy, "sources"),
                                   json_string_value(json_object_get(json_array_get(ports, i), "sources")));
    assert_non_null(list);
    for (size_t i = 0; i < json_array_size(list); i++)
        buf_printf(&text, "%s%s", i ? " " : "", json_string_value(json_array_get(list, i)));
    assert_string_equal(buf_text(&text), expected);
    json_decref(all);
}

static void only_ingress_rules_for_tcp_and_the_port_count(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    assert_sources(&w, 9094, "10.1.0.1/32");
    assert_false(policy_admits_clients(w.store, &w.config, w.cluster));
    put_resource(&w, "sg-1",
                 "{'rules': {" RULE("1", "tcp", 9094, 9096, "cidrIpv4", "1.0.0.9/8") ","
                 RULE("2", "udp", 0, 65535, "cidrIpv4", "2.0.0.0/8") ","
                 RULE("3", "-1", -1, -1, "cidrIpv6", "fd00::/8") ","
                 RULE("4", "tcp", 9194, 9194, "cidrIpv4", "0.0.0.0/0") ","
                 RULE("5", "-1", -1, -1, "prefixListId", "5.0.0.0/8") ","
                 "'6': {'is': {'egress': true, 'protocol': '-1', 'kind': 'cidrIpv4',"
                 " 'source': '6.0.0.0/8'}}}}");
    assert_sources(&w, 9092, "10.1.0.1/32 fd00::/8");
    assert_sources(&w, 9094, "1.0.0.0/8 10.1.0.1/32 fd00::/8");
    assert_sources(&w, 9096, "1.0.0.0/8 10.1.0.1/32 fd00::/8");
    assert_sources(&w, 9098, "10.1.0.1/32 fd00::/8");
    assert_sources(&w, 9194, "0.0.0.0/0 fd00::/8");
    assert_true(policy_admits_clients(w.store, &w.config, w.cluster));
    close_world(&w);
}

static void host_mode_translates_ports(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    put_resource(&w, "nodes/a", "{'address': '10.0.0.5', 'advertised': 'a'}");
    put_resource(&w, "seats/a", "{'broker-1': 20016}");
    put_resource(&w, "sg-1", "{'rules': {" RULE("1", "tcp", 11001, 11001, "cidrIpv4", "1.0.0.0/8") ","
                             RULE("2", "tcp", 20000, 29999, "cidrIpv4", "2.0.0.0/8") "}}");
    for (int port = 20016; port < 20016 + 14; port++)
        assert_sources(&w, port, port == 20022 ? "1.0.0.0/8 10.0.0.5/32" : "10.0.0.5/32");
    close_world(&w);
}

static void own_nodes_and_members_of_referenced_groups_pass(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    (void)add_cluster(&w, "b", "{'brokerNodeGroupInfo': {'securityGroups': ['sg-2']}}", "10.1.0.2");
    report(&w, "a",
           "{'node': {'address': '10.0.0.5'}, 'firewall': {'addresses': ['10.9.0.5', '0.0.0.0/0']}}");
    report(&w, "b", "{}");
    put_resource(&w, "sg-1", "{'rules': {" RULE("1", "tcp", 9094, 9094, "group", "sg-2") "}}");
    put_resource(&w, "sg-2", "{'members': ['3.0.0.0/8'], 'rules': {"
                             RULE("1", "-1", -1, -1, "cidrIpv4", "4.0.0.0/8") "}}");
    assert_sources(&w, 9095, "10.0.0.5/32 10.1.0.1/32 10.9.0.5/32");
    assert_sources(&w, 9094, "3.0.0.0/8 10.0.0.5/32 10.0.0.99/32 10.1.0.1/32 10.1.0.2/32 10.9.0.5/32");
    close_world(&w);
}

static void clusters_share_a_list_only_if_it_includes_their_nodes(void **state)
{
    struct world w;
    json_t *all, *a, *b, *list;
    const char *name;
    int shared = 0;

    (void)state;
    open_world(&w);
    (void)add_cluster(&w, "b", "{}", "10.1.0.2");
    put_resource(&w, "sg-1", "{'rules': {" RULE("1", "tcp", 9094, 9094, "group", "sg-1") ","
                             RULE("2", "tcp", 9096, 9096, "cidrIpv4", "4.0.0.0/8") "}}");
    assert_sources(&w, 9094, "10.1.0.1/32 10.1.0.2/32");
    assert_sources(&w, 9096, "4.0.0.0/8 10.1.0.1/32");
    all = resolve_all(&w);
    a = json_object_get(json_object_get(all, "a"), "sources");
    b = json_object_get(json_object_get(all, "b"), "sources");
    json_object_foreach (a, name, list)
        shared += json_object_get(b, name) == list;
    assert_int_equal(json_object_size(b), 3);
    assert_int_equal(shared, 1);
    json_decref(all);
    close_world(&w);
}

static void a_vpc_connection_opens_only_its_listener(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    put_resource(&w, "sg-2", "{'rules': {" RULE("1", "-1", -1, -1, "group", "sg-2") "}}");
    put_resource(&w, CONNECTION,
                 "{'clusterArn': 'a', 'authentication': 'SASL_SCRAM', 'vpcId': 'vpc-2',"
                 " 'securityGroups': ['sg-2']}");
    assert_sources(&w, 14002, "10.1.0.1/32 172.16.0.0/12");
    assert_sources(&w, 14001, "10.1.0.1/32");
    assert_sources(&w, 9096, "10.1.0.1/32");
    json_object_set_new(store_document(w.store, DOCUMENT_VPC_CONNECTION, CONNECTION), "rejected",
                        json_true());
    assert_sources(&w, 14002, "10.1.0.1/32");
    close_world(&w);
}

static void loopback_processes_need_no_rules(void **state)
{
    struct world w;
    json_t *all;

    (void)state;
    open_world(&w);
    (void)add_cluster(&w, "b", "{}", "127.1.0.2");
    all = resolve_all(&w);
    assert_int_equal(json_object_size(json_object_get(json_object_get(all, "b"), "processes")), 0);
    json_decref(all);
    close_world(&w);
}

/* Returns whether node "a" got a new revision. */
static bool publish(struct world *w, struct firewalls *f)
{
    struct node *n = find_node(w, "a");
    int64_t before = n->revision;
    struct why reason;

    assert_ok(firewalls_publish(f, &n, 1, &reason));
    return find_node(w, "a")->revision > before;
}

static enum firewall_state judge(struct world *w, bool is_connected)
{
    const char *reason;

    return firewalls_judge_node(w->store, &w->config, find_node(w, "a"), is_connected, &reason);
}

static void a_node_is_enforced_only_after_it_confirms_the_current_policy(void **state)
{
    struct firewalls f = { 0 };
    OWNED_MEM char *confirmation = NULL;
    struct world w;

    (void)state;
    open_world(&w);
    firewalls_init(&f, w.store, &w.config);
    assert_true(publish(&w, &f));
    assert_false(publish(&w, &f));
    assert_int_equal(judge(&w, true), FIREWALL_UNKNOWN);
    confirmation = mem_printf("{'firewall': {'digest': '%s'}}",
                              json_get_text(store_document(w.store, DOCUMENT_FIREWALL, "a"), "digest"));
    report(&w, "a", confirmation);
    assert_int_equal(judge(&w, true), FIREWALL_ENFORCED);
    assert_int_equal(judge(&w, false), FIREWALL_UNKNOWN);
    put_resource(&w, "sg-9", "{'rules': {" RULE("1", "-1", -1, -1, "cidrIpv4", "4.0.0.0/8") "}}");
    assert_false(publish(&w, &f));
    put_resource(&w, "sg-1", "{'rules': {" RULE("1", "-1", -1, -1, "cidrIpv4", "4.0.0.0/8") "}}");
    assert_true(publish(&w, &f));
    assert_int_equal(judge(&w, true), FIREWALL_PENDING);
    report(&w, "a", "{'firewall': {'problem': 'no nft'}}");
    assert_int_equal(judge(&w, true), FIREWALL_NOT_ENFORCED);
    report(&w, "a", "{}");
    assert_int_equal(judge(&w, true), FIREWALL_NOT_ENFORCED);
    w.config.enforce_security_groups = false;
    for (int restarts = 0; restarts < 2; restarts++) {
        firewalls_done(&f);
        firewalls_init(&f, w.store, &w.config);
        find_node(&w, "a")->firewall_hash = 0;
        assert_int_equal(publish(&w, &f), restarts == 0);
        assert_int_equal(judge(&w, true), FIREWALL_OFF);
    }
    firewalls_done(&f);
    close_world(&w);
}

static void a_new_member_changes_only_the_policies_that_refer_to_its_group(void **state)
{
    struct firewalls f;
    struct world w;

    (void)state;
    open_world(&w);
    firewalls_init(&f, w.store, &w.config);
    put_resource(&w, "sg-1", "{'rules': {" RULE("1", "tcp", 9094, 9094, "group", "sg-2") "}}");
    assert_true(publish(&w, &f));
    while (agenda_take(&store_marks(w.store)->nodes, 0))
        ;
    firewalls_look_at_cluster(&f, add_cluster(&w, "b", "{}", "10.1.0.2"));
    firewalls_refresh(&f);
    assert_false(find_node(&w, "a")->agenda.mark);
    firewalls_look_at_cluster(
        &f, add_cluster(&w, "c", "{'brokerNodeGroupInfo': {'securityGroups': ['sg-2']}}", "10.1.0.3"));
    firewalls_refresh(&f);
    assert_true(find_node(&w, "a")->agenda.mark);
    assert_true(publish(&w, &f));
    firewalls_done(&f);
    close_world(&w);
}

static void put_source_network(struct world *w, struct replicator *r, const char *vpc_config)
{
    store_set_json(&r->clusters, json_pack("[{s:s, s:o}, {s:s}]", "kafkaClusterAlias", "s", "vpcConfig",
                                           load_json(vpc_config), "kafkaClusterAlias", "t"));
    store_begin(w->store);
    store_put_owner(w->store, &r->owner);
    stores_commit(w->store);
}

static void the_node_of_a_replicator_is_a_member_of_its_groups(void **state)
{
    struct replicator *r;
    struct world w;

    (void)state;
    open_world(&w);
    put_resource(&w, "sg-1", "{'rules': {" RULE("1", "tcp", 9094, 9094, "group", "sg-2") ","
                             RULE("2", "tcp", 9096, 9096, "group", "sg-1") "}}");
    (void)store_node_new(w.store, "b", "zone");
    report(&w, "b", "{'node': {'address': '10.0.0.7'}}");
    r = store_replicator_new(w.store, "arn:replicator/r/1", "r");
    store_set_text(&r->role_arn, "role");
    store_set_text(&r->current_version, "K1");
    store_set_json(&r->flow, load_json("{'sourceKafkaClusterAlias': 's', 'targetKafkaClusterAlias': 't'}"));
    put_source_network(&w, r, "{'securityGroupIds': ['sg-2']}");
    assert_sources(&w, 9094, "10.1.0.1/32");
    store_set_task_host(w.store, r->owner.tasks[0], "b");
    assert_sources(&w, 9094, "10.0.0.7/32 10.1.0.1/32");
    assert_sources(&w, 9096, "10.1.0.1/32");
    assert_true(policy_admits_clients(w.store, &w.config, w.cluster));
    put_source_network(&w, r, "{'subnetIds': ['subnet-1']}");
    assert_sources(&w, 9094, "10.1.0.1/32");
    assert_sources(&w, 9096, "10.0.0.7/32 10.1.0.1/32");
    close_world(&w);
}

TEST_MAIN(TEST(only_ingress_rules_for_tcp_and_the_port_count), TEST(host_mode_translates_ports),
          TEST(own_nodes_and_members_of_referenced_groups_pass),
          TEST(clusters_share_a_list_only_if_it_includes_their_nodes),
          TEST(a_new_member_changes_only_the_policies_that_refer_to_its_group),
          TEST(a_vpc_connection_opens_only_its_listener),
          TEST(loopback_processes_need_no_rules), TEST(the_node_of_a_replicator_is_a_member_of_its_groups),
          TEST(a_node_is_enforced_only_after_it_confirms_the_current_policy))
