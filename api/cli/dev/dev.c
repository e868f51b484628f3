#include "api/cli/dev/dev.h"

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/fs.h"

enum { READY_MS = 20000, JOIN_MS = 2000, ACTIVE_MS = 120000, TURN_MS = 10, WATCH_MS = 200, CHECK_MS = 4000 };

static const struct cli_option dev_options[] = {
    { "data-dir", "DIR", "directory for all data and logs (default: var/dev)" },
    { "cluster", "NAME", "name of the cluster (default: dev)" },
    { "region", "NAME", "region of the installation, and prefix of its zone names (default: us-east-1)" },
    { "zones", "LIST", "comma-separated zones, each with one agent and one subnet (default: a,b,c)" },
    { "brokers", "N", "number of brokers; ignored if the cluster already exists (default: one per zone)" },
    { "port", "N", "port of the HTTP endpoint; HTTPS uses N+1 and agents connect to N+2 (default: 9198)" },
    { "network", "127.N", "loopback network for broker addresses (default: 127.16)" },
    { "listen", "ADDRESS", "IPv4 address of the API and the brokers, or 0.0.0.0 (default: only loopback)" },
    { "advertise", "NAME", "host that clients get for the brokers (default: the address of --listen)" },
    { "broker-ports", "RANGE", "with --listen: 16 per broker and controller (default: 20000-20191)" },
    { "volume-driver", "NAME", "volume driver of the agents: directory (default), loop, lvm or auto" },
    { "secure", NULL, "create the cluster with SCRAM and IAM authentication, and with TLS between brokers" },
    { "encrypt", NULL, "require encryption at rest; needs root and --volume-driver loop on most machines" },
    { "once", NULL, "exit after a test record has been produced and consumed" },
    { "check", NULL, "start nothing; exit with 0 if `klamm dev` is running and its cluster is available" },
    { "help", NULL, "show this help; short form -h" },
    { NULL, NULL, NULL },
};

/* A child has ended, or everything shall: whoever waits for the cluster looks up. */
static volatile sig_atomic_t something_ended;

static void on_signal(int number)
{
    if (number != SIGCHLD)
        dev_stopping = 1;
    something_ended = 1;
}

void dev_catch_signals(void)
{
    struct sigaction action = { .sa_handler = on_signal };

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
    sigaction(SIGCHLD, &action, NULL);
    signal(SIGPIPE, SIG_IGN);
}

/* klamm's siblings lie beside klamm. */
static char *programs_dir(void)
{
    char path[4096];
    ssize_t n = readlink("/proc/self/exe", path, sizeof(path) - 1);
    char *slash;

    if (n <= 0)
        return mem_strdup(".");
    path[n] = '\0';
    slash = strrchr(path, '/');
    *slash = '\0';
    return mem_strdup(path);
}

int dev_connect(struct dev *d)
{
    OWNED_MEM char *file = dev_path(d, "credentials");
    OWNED(credentials) credentials = NULL;
    struct rest_client_config config = { .endpoint = d->endpoint, .region = d->region,
                                         .timeout_ms = d->cli->timeout_ms };
    struct why reason;

    if (credentials_find(file, "default", &credentials, &reason))
        return cli_fail(CLI_USAGE, "%s", reason.text);
    config.credentials = credentials;
    if (rest_client_new(&config, &d->cli->client, &reason))
        return cli_fail(CLI_USAGE, "%s", reason.text);
    return CLI_OK;
}

static int wait_for_klammd(struct dev *d)
{
    int64_t deadline = clock_mono_ms() + READY_MS;
    struct rest_refusal refusal;

    for (;;) {
        rest_client_call(d->cli->client, "GET", "/health", NULL, NULL, &refusal);
        if (refusal.status)
            return CLI_OK;
        if (dev_stopping || !dev_child_alive(d, &d->children[0]))
            return CLI_REFUSED;
        if (clock_mono_ms() > deadline)
            return cli_fail(CLI_TIMEOUT, "klammd is not responding at %s; see %s/logs/klammd.log",
                            d->endpoint, d->dir);
        poll(NULL, 0, TURN_MS);
    }
}

static struct dev_child *new_child(struct dev *d, const char *name)
{
    struct dev_child *child = &d->children[d->children_n++];

    child->name = mem_strdup(name);
    return child;
}

static int find_programs(const struct dev *d)
{
    static const char *const names[] = { "klammd", "klamm-agent", "klamm-broker" };
    OWNED_MEM char *replicator = mem_printf("%s/klamm-replicator", d->programs);

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        OWNED_MEM char *path = mem_printf("%s/%s", d->programs, names[i]);

        if (access(path, X_OK))
            return cli_fail(CLI_USAGE, "%s is missing: build it with make", path);
    }
    if (access(replicator, X_OK))
        cli_fail(0, "%s is missing, so replicators cannot run", replicator);
    return CLI_OK;
}

static int start_klammd(struct dev *d)
{
    struct dev_child *child = new_child(d, "klammd");

    child->argv[0] = mem_printf("%s/klammd", d->programs);
    child->argv[1] = mem_strdup("--config");
    child->argv[2] = dev_path(d, "klammd.yaml");
    return dev_child_start(d, child);
}

static int start_agent(struct dev *d, unsigned i)
{
    OWNED_MEM char *name = mem_printf("agent-%s", d->zone[i]);
    OWNED_MEM char *data = mem_printf("%s/agents/%s", d->dir, name);
    OWNED_MEM char *token = mem_printf("%s.token", data);
    const char *driver = args_get(d->cli->args, "volume-driver");
    struct dev_child *child = new_child(d, name);
    char **argv = child->argv;

    child->token = mem_strdup(token);
    child->certificate = mem_printf("%s/identity/agent.crt", data);
    *argv++ = mem_printf("%s/klamm-agent", d->programs);
    *argv++ = mem_strdup("--data-dir");
    *argv++ = mem_strdup(data);
    *argv++ = mem_strdup("--name");
    *argv++ = mem_strdup(name);
    *argv++ = mem_strdup("--zone");
    *argv++ = mem_printf("%s%s", d->region, d->zone[i]);
    *argv++ = mem_strdup("--server");
    *argv++ = mem_printf("https://127.0.0.1:%d", (int)d->port + 2);
    *argv++ = mem_strdup("--ca-file");
    *argv++ = dev_path(d, "klammd/pki/ca.crt");
    *argv++ = mem_strdup("--token-file");
    *argv++ = mem_strdup(token);
    *argv++ = mem_strdup("--broker-program");
    *argv++ = mem_printf("%s/klamm-broker", d->programs);
    *argv++ = mem_strdup("--stop-brokers-on-exit");
    *argv++ = mem_strdup("--storage-throughput-mib=100000"); /* overcommitted, like the other resources */
    /* Nobody unmounts what a killed dev leaves: device and mount stay until the next run. */
    *argv++ = mem_strdup("--volume-driver");
    *argv++ = mem_strdup(driver ? driver : "directory");
    if (d->listen) {
        *argv++ = mem_printf("--address=%s", d->address);
        *argv++ = mem_printf("--advertise=%s", d->advertise);
    }
    return dev_child_start(d, child);
}

static int create_cluster(struct dev *d)
{
    json_t *subnets = json_array();
    json_auto_t *request = NULL, *answer = NULL;
    int code;

    for (unsigned i = 0; i < d->zones_n; i++)
        json_array_append_new(subnets, json_sprintf("subnet-%s", d->zone[i]));
    request = json_pack(
        "{s:s, s:{s:s, s:I, s:{s:s, s:o, s:{s:{s:i}}}, s:{s:{s:s, s:b}}, s:{s:{s:b}, s:{s:{s:b}, s:{s:b}}}}}",
        "clusterName", d->cluster, "provisioned", "kafkaVersion", "4.3.0", "numberOfBrokerNodes",
        (json_int_t)d->brokers, "brokerNodeGroupInfo", "instanceType", "kafka.m7g.large",
        "clientSubnets", subnets, "storageInfo", "ebsStorageInfo", "volumeSize", 10,
        "encryptionInfo", "encryptionInTransit", "clientBroker", "TLS_PLAINTEXT", "inCluster", d->secure,
        "clientAuthentication", "unauthenticated", "enabled", 1, "sasl", "scram", "enabled", d->secure,
        "iam", "enabled", d->secure);
    code = cli_call(d->cli, "POST", "/api/v2/clusters", request, &answer);
    if (code)
        return code;
    d->arn = mem_strdup(cli_text(answer, "clusterArn"));
    d->created = true;
    return CLI_OK;
}

/* The cluster's ARN, of the one that is there or of a new one. */
static int find_or_create_cluster(struct dev *d)
{
    json_t *list, *info;
    size_t i;
    int code = cli_call_pages(d->cli, "/api/v2/clusters", "clusterInfoList", &list);

    if (code)
        return code;
    json_array_foreach (list, i, info)
        if (!d->arn && strcmp(cli_text(info, "clusterName"), d->cluster) == 0)
            d->arn = mem_strdup(cli_text(info, "clusterArn"));
    json_decref(list);
    /* With few ports, it may have been deleted to make room for the others. */
    return d->arn || (d->listen && i > 0) ? CLI_OK : create_cluster(d);
}

int dev_get_bootstrap(struct dev *d)
{
    OWNED_MEM char *target = rest_path("/v1/clusters/%s/bootstrap-brokers", d->arn);
    json_auto_t *answer = NULL;
    int code = cli_call(d->cli, "GET", target, NULL, &answer);

    if (code)
        return code;
    d->bootstrap = mem_strdup(cli_text(answer, "bootstrapBrokerString"));
    d->tls = mem_strdup(cli_text(answer, "bootstrapBrokerStringTls"));
    d->scram = mem_strdup(cli_text(answer, "bootstrapBrokerStringSaslScram"));
    d->iam = mem_strdup(cli_text(answer, "bootstrapBrokerStringSaslIam"));
    return CLI_OK;
}

static bool all_alive(struct dev *d)
{
    for (unsigned i = 0; i < d->children_n; i++)
        if (!dev_child_alive(d, &d->children[i]))
            return false;
    return true;
}

/* In host mode, a node has capacity only after it has reported its address. */
static bool have_nodes_reported(struct dev *d)
{
    json_auto_t *answer = NULL;
    struct rest_refusal refusal;
    json_t *node;
    size_t i, n = 0;

    if (cli_send(d->cli, "GET", "/klamm/v1/nodes", NULL, &answer, &refusal))
        return false;
    json_array_foreach (json_object_get(answer, "nodes"), i, node)
        n += json_object_get(node, "capacity") != NULL;
    return n >= d->zones_n;
}

/* A cluster that is created before its nodes have joined would report that its zones have no node. */
static void wait_for_agents(struct dev *d)
{
    int64_t deadline = clock_mono_ms() + JOIN_MS;

    something_ended = 0;
    for (unsigned i = 0; i < d->children_n; i++)
        while (d->children[i].certificate && !fs_exists(d->children[i].certificate) && !dev_stopping &&
               !something_ended && clock_mono_ms() < deadline)
            poll(NULL, 0, TURN_MS);
    while (d->listen && !something_ended && clock_mono_ms() < deadline && !have_nodes_reported(d))
        poll(NULL, 0, TURN_MS);
}

/* Without one of its agents it would never be. */
static int wait_until_active(struct dev *d)
{
    int64_t deadline = clock_mono_ms() + ACTIVE_MS;
    int code = CLI_TIMEOUT;

    d->cli->stop = &something_ended;
    do {
        something_ended = 0;
        if (dev_stopping || !all_alive(d))
            code = CLI_REFUSED;
        else
            code = cli_wait(d->cli, d->arn, "SERVING", deadline - clock_mono_ms());
    } while (code == CLI_TIMEOUT && something_ended);
    d->cli->stop = &dev_stopping;
    return code;
}

static bool has_outdated_name(struct dev *d)
{
    json_auto_t *answer = cli_try_get(d->cli, "/v1/clusters/%s/nodes", d->arn);
    json_t *node;
    size_t i;

    json_array_foreach (json_object_get(answer, "nodeInfoList"), i, node) {
        const json_t *names = json_object_get(json_object_get(node, "brokerNodeInfo"), "endpoints");
        const char *name = json_string_value(json_array_get(names, 0));

        if (name && strcmp(name, d->advertise) != 0)
            return true;
    }
    return false;
}

/* klammd applies a new advertised name with a rolling restart. */
static int wait_for_advertised_name(struct dev *d)
{
    int64_t deadline = clock_mono_ms() + ACTIVE_MS;

    while (has_outdated_name(d)) {
        if (dev_stopping || !all_alive(d) || clock_mono_ms() > deadline)
            return cli_fail(CLI_TIMEOUT, "some brokers do not advertise %s yet", d->advertise);
        poll(NULL, 0, WATCH_MS);
    }
    return CLI_OK;
}

static int test_cluster(struct dev *d, char **ret_record)
{
    int code;

    printf("cluster %s %s; waiting until it is ACTIVE\n", d->cluster,
           d->created ? "is being created" : "already exists");
    code = d->listen && !d->created ? wait_for_advertised_name(d) : CLI_OK;
    if (!code)
        code = wait_until_active(d);
    if (!code)
        code = dev_get_bootstrap(d);
    if (!code)
        code = dev_record(d, ret_record);
    return code ? code : dev_clients(d);
}

/* A container that exits cannot be repaired through its API. */
static bool should_stay_for_repair(struct dev *d)
{
    return d->listen && !d->created && !dev_stopping && !args_get(d->cli->args, "once") && all_alive(d);
}

/* All that is shown when it comes up; CLI_OK: up, and said so. */
static int bring_up(struct dev *d)
{
    int64_t began;
    OWNED_MEM char *record = NULL;
    int code = start_klammd(d);

    if (!code)
        code = dev_connect(d);
    if (!code)
        code = wait_for_klammd(d);
    if (!code)
        printf("control plane is up at %s; starting %u agents\n", d->endpoint, d->zones_n);
    for (unsigned i = 0; i < d->zones_n && !code && !dev_stopping; i++)
        code = start_agent(d, i);
    if (!code)
        wait_for_agents(d);
    began = clock_mono_ms();
    if (!code)
        code = find_or_create_cluster(d);
    if (code)
        return code;
    code = d->arn ? test_cluster(d, &record) : CLI_OK;
    if (code && !should_stay_for_repair(d))
        return code;
    if (dev_mark_ready(d))
        return CLI_USAGE;
    if (code)
        cli_fail(0, "warning: cluster %s failed its test, but klamm keeps running; see `klamm health`",
                 d->cluster);
    else
        dev_print(d, record, clock_mono_ms() - began);
    return CLI_OK;
}

static void watch(struct dev *d)
{
    while (!dev_stopping) {
        poll(NULL, 0, WATCH_MS);
        if (!dev_stopping)
            dev_children_watch(d);
    }
}

void dev_done(struct dev *d)
{
    for (unsigned i = 0; i < d->children_n; i++) {
        mem_free(d->children[i].name);
        mem_free(d->children[i].token);
        mem_free(d->children[i].certificate);
        for (char **a = d->children[i].argv; *a; a++)
            mem_free(*a);
    }
    for (unsigned i = 0; i < d->zones_n; i++)
        mem_free(d->zone[i]);
    mem_free(d->dir);
    mem_free(d->programs);
    mem_free(d->cluster);
    mem_free(d->network);
    mem_free(d->region);
    mem_free(d->zones);
    mem_free(d->endpoint);
    mem_free(d->arn);
    mem_free(d->bootstrap);
    mem_free(d->tls);
    mem_free(d->scram);
    mem_free(d->iam);
    if (d->lock_fd >= 0)
        close(d->lock_fd);
}

static int run_dev(struct cli *c)
{
    struct dev d = { .cli = c, .lock_fd = -1, .secure = args_get(c->args, "secure") != NULL };
    int code;

    dev_catch_signals();
    setvbuf(stdout, NULL, _IOLBF, 0);
    c->stop = &dev_stopping;
    d.programs = programs_dir();
    code = find_programs(&d);
    if (!code)
        code = dev_files_prepare(&d, c->args);
    if (!code)
        code = dev_children_clear(&d);
    if (!code)
        dev_warn_if_reachable(&d);
    if (!code)
        code = bring_up(&d);
    if (!code && !args_get(c->args, "once"))
        watch(&d);
    if (d.children_n) {
        printf("%sstopping\n", dev_stopping ? "\n" : "");
        dev_children_stop(&d);
        printf("stopped; the data is kept in %s\n", d.dir);
    }
    dev_done(&d);
    return dev_stopping ? CLI_OK : code;
}

static int check_dev(struct cli *c)
{
    struct dev d = { .cli = c, .lock_fd = -1 };
    bool is_healthy;

    c->timeout_ms = CHECK_MS;
    is_healthy = !dev_attach(&d) && !dev_check_health(&d);
    dev_done(&d);
    return is_healthy ? CLI_OK : CLI_REFUSED; /* Docker accepts only 0 and 1 */
}

static int dev(struct cli *c)
{
    static struct args args;

    args = *c->args;
    c->args = &args;
    if (dev_read_variables(dev_options, &args))
        return CLI_USAGE;
    return args_get(&args, "check") ? check_dev(c) : run_dev(c);
}

const struct cli_command cli_dev_commands[] = {
    { "dev", "", "run a control plane and a cluster on this machine",
      "Starts klammd and one agent per zone, and creates the cluster if it does not exist. When the cluster "
      "is ACTIVE, the command produces and consumes a test record and prints connection details.\n"
      "Press Ctrl-C to stop everything. The next run reuses the cluster and its data.\n"
      "With --listen 0.0.0.0 and without --advertise, clients on the same network get this machine's "
      "address, and all others get localhost. That suits a container with published ports.\n"
      "Variables such as KLAMM_DEV_DATA_DIR or KLAMM_DEV_SECURE=true set the options too. "
      "KLAMM_DEV_ACCESS_KEY_ID and KLAMM_DEV_SECRET_ACCESS_KEY replace the generated access key.",
      0, 0, dev_options, true, dev },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};
