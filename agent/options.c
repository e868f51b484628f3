/* The command line of klamm-agent. */
#include <arpa/inet.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "agent/agent.h"
#include "agent/join/settings.h"
#include "common/fs.h"
#include "common/net.h"

enum { GIB = 1 << 30, SAFE_STOP_S_MAX = 30 * 86400 };

int agent_print_usage(FILE *to)
{
    fputs("usage: klamm-agent --data-dir DIR [OPTION...]\n"
          "       klamm-agent join --help\n"
          "       klamm-agent rebalance --help\n"
          "       klamm-agent doctor [--data-dir DIR]\n\n"
          "Run and supervise the brokers and controllers that klammd places on this node.\n\n"
          "Required, unless this node was set up with `klamm-agent join`:\n"
          "  --name NAME               node name\n"
          "  --zone ZONE               availability zone of the node\n"
          "  --server URL[,URL...]     klammd's agent endpoint, https://HOST:PORT\n"
          "  --ca-file FILE            CA certificate that verifies klammd\n"
          "  --broker-program PATH     path of the klamm-broker executable\n\n"
          "Options:\n"
          "  --token-file FILE         join token, needed for the first start\n"
          "  --stop-brokers-on-exit    stop brokers and controllers when the agent exits\n"
          "  --safe-stop SECONDS       before stopping them, wait this long at most until\n"
          "                            the clusters can spare the node\n"
          "  --cpus N                  vCPUs available to klamm (default: detected)\n"
          "  --memory-gib N            memory available to klamm (default: detected)\n"
          "  --storage-gib N           storage available to klamm (default: detected)\n"
          "  --storage-throughput-mib N\n"
          "                            MiB/s that clusters may provision (default: none)\n"
          "  --volume-driver DRIVER    auto (default), directory, loop or lvm\n"
          "  --volume-group NAME       volume group for the lvm driver\n"
          "  --volume-reserve          preallocate the disk space of each volume\n"
          "  --interface NAME          network interface for broker addresses\n"
          "  --address ADDRESS         IP address or DNS name of this node (default: detected)\n"
          "  --advertise NAME          host name or address at which clients reach it\n"
          "  --ports FIRST-LAST        ports for new brokers and controllers in host mode\n"
          "                            (default: brokers.ports of klammd.yaml)\n"
          "  --metrics 127.0.0.1:PORT  serve the agent's Prometheus metrics\n",
          to);
    return to == stdout ? 0 : 2;
}

/* The directory's absolute path, made when it is not there. */
static char *make_dir(const char *given)
{
    char *path = realpath(given, NULL);

    if (!path && !fs_mkdirs(fs_posix(), given, 0700))
        path = realpath(given, NULL);
    return path;
}

/* A whole number from 1 to `max` times `unit`. */
static bool parse_number(const char *text, int64_t max, int64_t unit, int64_t *ret)
{
    char *end;
    long long n = strtoll(text, &end, 10);

    *ret = n * unit;
    return *text && !*end && n >= 1 && n <= max;
}

static bool parse_volume_option(struct agent *a, int c)
{
    switch (c) {
    case 'v':
        a->driver_given = strcmp(optarg, "auto") != 0;
        return !a->driver_given || volume_driver_find(optarg, &a->volumes.driver);
    case 'u':
        a->volumes.group = optarg;
        return *optarg && !strpbrk(optarg, "/ ");
    case 'T':
        return parse_number(optarg, THROUGHPUT_MIB_MAX, 1, &a->join.facts.throughput.mib);
    case 'r':
        a->volumes.reserve = true;
        return true;
    default:
        return false;
    }
}

static bool take_fact(char to[AGENT_FACT_MAX])
{
    return *optarg && snprintf(to, AGENT_FACT_MAX, "%s", optarg) < AGENT_FACT_MAX;
}

/* A socket can be bound to a wildcard or multicast address, but nobody can connect to it. */
static bool is_unicast(const char *address)
{
    struct in6_addr v6;
    struct in_addr v4;

    if (inet_pton(AF_INET, address, &v4) == 1)
        return v4.s_addr != INADDR_ANY && v4.s_addr != INADDR_BROADCAST && !IN_MULTICAST(ntohl(v4.s_addr));
    return inet_pton(AF_INET6, address, &v6) == 1 && !IN6_IS_ADDR_UNSPECIFIED(&v6) &&
           !IN6_IS_ADDR_MULTICAST(&v6);
}

static bool take_address(struct agent *a)
{
    static const char name[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.";
    size_t n = strlen(optarg);

    a->configured_address = optarg;
    if (is_unicast(optarg) ||
        (n < AGENT_FACT_MAX && strspn(optarg, name) == n && strspn(optarg, "0123456789.") < n))
        return true;
    fprintf(stderr, "klamm-agent: --address: '%s' must be one IP address of this node, or its DNS name\n",
            optarg);
    return false;
}

static bool take_ports(struct node_facts *facts)
{
    struct why reason;

    if (!facts_parse_ports(optarg, facts, &reason))
        return true;
    fprintf(stderr, "klamm-agent: --%s\n", reason.text);
    return false;
}

static bool parse_option(struct agent *a, int c)
{
    struct node_facts *facts = &a->join.facts;

    switch (c) {
    case 'd':
        a->data_dir = make_dir(optarg);
        return true;
    case 'n':
        a->join.name = optarg;
        return true;
    case 'z':
        a->join.zone = optarg;
        return true;
    case 's':
        a->join.server = optarg;
        return true;
    case 'c':
        a->join.ca_file = optarg;
        return true;
    case 't':
        a->join.token_file = optarg;
        return true;
    case 'b':
        a->process_options.broker_program = realpath(optarg, NULL);
        return true;
    case 'x':
        a->stop_brokers = true;
        return true;
    case 'S':
        return parse_number(optarg, SAFE_STOP_S_MAX, 1000, &a->safe_stop.limit_ms);
    case 'P':
        return take_ports(facts);
    case 'p':
        return parse_number(optarg, AGENT_CPUS_MAX, 1, &facts->cpus);
    case 'm':
        return parse_number(optarg, AGENT_BYTES_MAX / GIB, GIB, &facts->memory_bytes);
    case 'g':
        return parse_number(optarg, AGENT_BYTES_MAX / GIB, GIB, &facts->disk_bytes);
    case 'e':
        return self_parse(&a->self, optarg);
    case 'i':
        a->process_options.interface = optarg;
        return *optarg;
    case 'a':
        return take_address(a);
    case 'w':
        return take_fact(facts->advertised);
    default:
        return parse_volume_option(a, c);
    }
}

bool agent_parse_options(int argc, char **argv, struct agent *a)
{
    static const struct option options[] = {
        { "data-dir", required_argument, NULL, 'd' },
        { "name", required_argument, NULL, 'n' },
        { "zone", required_argument, NULL, 'z' },
        { "server", required_argument, NULL, 's' },
        { "ca-file", required_argument, NULL, 'c' },
        { "token-file", required_argument, NULL, 't' },
        { "broker-program", required_argument, NULL, 'b' },
        { "stop-brokers-on-exit", no_argument, NULL, 'x' },
        { "cpus", required_argument, NULL, 'p' },
        { "memory-gib", required_argument, NULL, 'm' },
        { "storage-gib", required_argument, NULL, 'g' },
        { "storage-throughput-mib", required_argument, NULL, 'T' },
        { "volume-driver", required_argument, NULL, 'v' },
        { "volume-group", required_argument, NULL, 'u' },
        { "metrics", required_argument, NULL, 'e' },
        { "interface", required_argument, NULL, 'i' },
        { "address", required_argument, NULL, 'a' },
        { "advertise", required_argument, NULL, 'w' },
        { "volume-reserve", no_argument, NULL, 'r' },
        { "safe-stop", required_argument, NULL, 'S' },
        { "ports", required_argument, NULL, 'P' },
        { 0 },
    };
    struct why reason;
    int c;

    while ((c = getopt_long(argc, argv, "", options, NULL)) != -1)
        if (!parse_option(a, c))
            return false;
    if (a->configured_address && !net_family(a->configured_address) && !*a->join.facts.advertised)
        (void)snprintf(a->join.facts.advertised, AGENT_FACT_MAX, "%s", a->configured_address);
    if (a->data_dir && settings_recall(a->data_dir, &a->join, &a->process_options.broker_program, &reason))
        fprintf(stderr, "klamm-agent: %s\n", reason.text);
    return optind == argc && a->data_dir && a->join.name && a->join.zone && a->join.server &&
           a->join.ca_file && a->process_options.broker_program;
}
