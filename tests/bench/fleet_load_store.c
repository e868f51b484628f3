/* The store that the benchmark begins with, and the calls that it times. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "api/rest/client.h"
#include "common/clock.h"
#include "common/json.h"
#include "controlplane/fleet/encryption/data_keys.h"
#include "controlplane/store/store.h"
#include "tests/bench/fleet_load.h"

enum { OPERATIONS = 5, PROCESSES = 6, FIRST_PORT = 20000, PORTS = 16 };
enum { WINDOW_MS = 200, PAUSE_MS = 50, QUIET_MS = 4000, CALLS_MS_MAX = 30000 };

void fleet_format_address(int node, char ret[FLEET_ADDRESS_BYTES])
{
    (void)snprintf(ret, FLEET_ADDRESS_BYTES, "10.%u.%u.%u", 1 + (unsigned)node / 10000 % 100,
                   (unsigned)node / 100 % 100, 1 + 2 * ((unsigned)node % 100));
}

static void put_process(struct store *s, struct cluster *c, int cluster, int i, int nodes, json_t *seats)
{
    bool broker = i >= 3;
    struct process *p = store_process_new(c, broker ? PROCESS_BROKER : PROCESS_CONTROLLER,
                                          broker ? i - 2 : 10001 + i);
    int number = cluster * PROCESSES + i, node = number % (nodes / 3 * 3);
    char text[32];

    (void)snprintf(text, sizeof(text), "n%d", node);
    store_set_text(&p->host, text);
    (void)snprintf(text, sizeof(text), "us-east-1%c", 'a' + i % 3);
    store_set_text(&p->zone, text);
    (void)snprintf(text, sizeof(text), "subnet-%c", 'a' + i % 3);
    store_set_text(&p->subnet_id, text);
    (void)snprintf(text, sizeof(text), "127.%d.%d.%d", 16 + number / 40000,
                   number / 200 % 200, 1 + number % 200);
    store_set_text(&p->address, text);
    (void)snprintf(text, sizeof(text), "%s-%d", store_process_kind_name(p->kind), p->node_id);
    json_object_set_new(seats, text, json_integer(FIRST_PORT + number / (nodes / 3 * 3) * PORTS));
    p->seen = SEEN_RUNNING;
    p->revision = store_next_revision(s);
    store_put_process(s, p);
}

/* MSK's defaults, with IAM. */
static json_t *spec(void)
{
    return json_loads(
        "{\"kafkaVersion\": \"4.3.0\", \"numberOfBrokerNodes\": 3, \"enhancedMonitoring\": \"DEFAULT\","
        "\"storageMode\": \"LOCAL\", \"" SPEC_VOLUME_KMS_KEY "\": \"\","
        "\"brokerNodeGroupInfo\": {\"clientSubnets\": [\"subnet-a\", \"subnet-b\", \"subnet-c\"],"
        "\"brokerAZDistribution\": \"DEFAULT\", \"instanceType\": \"kafka.t3.small\","
        "\"securityGroups\": [\"sg-test\"], \"storageInfo\": {\"ebsStorageInfo\": {\"volumeSize\": 10}}},"
        "\"encryptionInfo\": {\"encryptionInTransit\": {\"clientBroker\": \"TLS\", \"inCluster\": true}},"
        "\"clientAuthentication\": {\"sasl\": {\"iam\": {\"enabled\": true}}}}",
        0, NULL);
}

static void put_cluster(struct store *s, int i, int nodes, const char *account)
{
    OWNED_MEM char *name = mem_printf("cluster-%d", i),
                   *uuid = mem_printf("00000000-0000-4000-a000-%012d-1", i);
    OWNED_MEM char *arn = mem_printf("arn:aws:kafka:us-east-1:%s:cluster/%s/%s", account, name, uuid);
    struct cluster *c = store_cluster_new(s, arn, name, spec(), json_pack("{s:s}", "team", "bench"));
    json_t *seats = json_object();

    store_set_text(&c->uuid, uuid);
    c->kafka_id = mem_printf("%022d", i);
    store_set_text(&c->current_version, "KTVPDKIKX0DER2");
    c->state = CLUSTER_ACTIVE;
    c->created_ms = clock_wall_ms() - 1000000 + i;
    c->brokers_n = 3;
    store_put_cluster(s, c);
    for (int k = 0; k < PROCESSES; k++)
        put_process(s, c, i, k, nodes, seats);
    store_put_document(s, DOCUMENT_SEATS, uuid, seats);
    for (int k = 0; k < OPERATIONS; k++) {
        OWNED_MEM char *operation = mem_printf("%s/operation-%d", arn, k);
        const char *type = k ? "UPDATE_BROKER_STORAGE" : "CREATE_CLUSTER";
        struct operation *o = store_operation_new(s, operation, arn, type);

        o->state = OPERATION_COMPLETE;
        o->created_ms = o->ended_ms = c->created_ms + k;
        store_put_operation(s, o);
    }
}

/* As klammd records the clusters that it creates. */
static void put_revocations(struct store *s)
{
    json_t *clusters = json_object();

    list_each (at, store_clusters(s)) {
        const struct cluster *c = list_item(at, struct cluster, node);

        json_object_set_new(clusters, c->uuid,
                            json_pack("{s:i, s:{s:O, s:O}}", "sequence", 0, "settings", "encryptionInfo",
                                      json_object_get(c->spec, "encryptionInfo"), "clientAuthentication",
                                      json_object_get(c->spec, "clientAuthentication")));
    }
    store_put_document(s, DOCUMENT_REVOCATIONS, "",
                       json_pack("{s:i, s:i, s:i, s:{}, s:o}", "known", 0, "generation", 0, "sequence", 1,
                                 "revoked", "clusters", clusters));
}

int fleet_store(const char *data_dir, int nodes, int clusters, const char *account)
{
    OWNED_MEM char *path = mem_printf("%s/klammd.db", data_dir);
    struct store *s;
    struct why reason;

    if (store_open(path, &s, &reason))
        fleet_die(reason.text);
    store_begin(s);
    for (int i = 0; i < nodes; i++) {
        OWNED_MEM char *name = mem_printf("n%d", i), *zone = mem_printf("us-east-1%c", 'a' + i % 3);
        struct node *n = store_node_new(s, name, zone);
        char address[FLEET_ADDRESS_BYTES];

        fleet_format_address(i, address);
        store_put_document(s, DOCUMENT_NODE_ADDRESS, name,
                           json_pack("{s:s, s:s}", "address", address, "advertised", address));
        store_put_document(s, DOCUMENT_FIREWALL, name, json_pack("{s:[s]}", "addresses", address));
        n->cpus = 64;
        n->memory_bytes = (int64_t)256 << 30;
        n->disk_bytes = (int64_t)1 << 44;
        store_put_node(s, n);
    }
    for (int i = 0; i < clusters; i++)
        put_cluster(s, i, nodes, account);
    put_revocations(s);
    if (store_commit(s, &reason))
        fleet_die(reason.text);
    store_free(s);
    return 0;
}

/* --- calls --- */

/* Returns milliseconds. */
static double call(struct rest_client *c, const char *method, const char *target, json_t *body)
{
    struct rest_refusal refusal;
    int64_t began = clock_mono_ns();

    if (rest_client_call(c, method, target, body, NULL, &refusal))
        fleet_die(refusal.why.text);
    json_decref(body);
    return (double)(clock_mono_ns() - began) / 1e6;
}

static json_t *growth(struct rest_client *c, const char *arn)
{
    OWNED_MEM char *target = rest_path("/v1/clusters/%s", arn);
    json_t *answer, *info, *body, *storage;
    struct rest_refusal refusal;

    if (rest_client_call(c, "GET", target, NULL, &answer, &refusal))
        fleet_die(refusal.why.text);
    info = json_object_get(answer, "clusterInfo");
    storage = json_object_get(json_object_get(info, "brokerNodeGroupInfo"), "storageInfo");
    body = json_pack("{s:O, s:[{s:s, s:I}]}", "currentVersion", json_object_get(info, "currentVersion"),
                     "targetBrokerEBSVolumeInfo", "kafkaBrokerNodeId", "All", "volumeSizeGB",
                     json_get_int(json_object_get(storage, "ebsStorageInfo"), "volumeSize") + 10);
    json_decref(answer);
    return body;
}

static double read_cpu_ms(clockid_t clock)
{
    struct timespec t;

    if (clock_gettime(clock, &t))
        fleet_die("cannot read the CPU time of klammd");
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

/* The CPU time in a window that holds the whole update, less that in the idle window before it. */
static double measure_cost(struct rest_client *c, const char *arn, const char *target, const char *pid)
{
    json_t *body = growth(c, arn);
    double before, between, call_ms;
    clockid_t clock;

    if (clock_getcpuclockid((pid_t)strtol(pid, NULL, 10), &clock))
        fleet_die("no such process");
    before = read_cpu_ms(clock);
    usleep(WINDOW_MS * 1000);
    between = read_cpu_ms(clock);
    call_ms = call(c, "PUT", target, body);
    if (call_ms < WINDOW_MS)
        usleep((useconds_t)((WINDOW_MS - call_ms) * 1000));
    return read_cpu_ms(clock) - between - (between - before);
}

int fleet_calls(int argc, char **argv)
{
    struct credentials credentials = { .access_key = argv[1], .secret = argv[2] };
    struct rest_client_config config = { .endpoint = argv[0], .region = argv[3],
                                         .credentials = &credentials };
    int n = argc == 9 ? (int)strtol(argv[5], NULL, 10) : 0, clusters = n ? (int)strtol(argv[7], NULL, 10) : 1;
    int64_t end_ms = clock_mono_ms() + CALLS_MS_MAX;
    struct rest_client *c;
    struct why reason;

    if (!n || rest_client_new(&config, &c, &reason))
        fleet_die("calls: see the top of fleet_load.c for the arguments");
    for (int i = 0; i < n && clock_mono_ms() < end_ms; i++) {
        int at = (int)(n > clusters ? i % clusters : (long)i * clusters / n);
        OWNED_MEM char *arn = mem_printf("arn:aws:kafka:us-east-1:%s:cluster/cluster-%d/"
                                         "00000000-0000-4000-a000-%012d-1", argv[6], at, at);
        OWNED_MEM char *describe = rest_path("/v1/clusters/%s", arn),
                       *update = rest_path("/v1/clusters/%s/nodes/storage", arn);

        printf("%.3f\n", strcmp(argv[4], "describe") == 0 ? call(c, "GET", describe, NULL)
                         : strcmp(argv[4], "list") == 0
                             ? call(c, "GET", "/v1/clusters?maxResults=100", NULL)
                         : strcmp(argv[4], "cost") == 0 ? measure_cost(c, arn, update, argv[8])
                                                        : call(c, "PUT", update, growth(c, arn)));
        if (strcmp(argv[4], "paced") == 0)
            usleep(PAUSE_MS * 1000);
        if (strcmp(argv[4], "cost") == 0) /* each update finds its nodes at rest */
            usleep((useconds_t)(QUIET_MS * 1000 / clusters));
    }
    rest_client_free(c);
    return 0;
}
