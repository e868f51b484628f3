#include "controlplane/config/init.h"

#include <arpa/inet.h>
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/cidr.h"
#include "common/fs.h"
#include "common/rng.h"
#include "common/service.h"
#include "controlplane/config/admin_env.h"
#include "controlplane/config/edit.h"
#include "controlplane/config/names.h"
#include "controlplane/config/owner.h"

#define SERVICE "klammd.service"
#define SERVICE_USER "klammd"
#define SERVICE_CONFIG "/etc/klamm/klammd.yaml"
#define SERVICE_DIR "/var/lib/klammd"
/* Of zones without a network of their own: shared address space (RFC 6598), to which nothing is
 * routed. */
#define UNROUTED "%s=100.64.%u.0/24"

enum { PORT = 8443, KEY_ID_RANDOM = 16, SECRET_LENGTH = 40, VPC_BITS = 16 };

struct first {
    const char *listen, *region, *account_id, *config, *data_dir, *name;
    const char *subnets[CONFIG_SUBNETS_MAX]; /* "ZONE=CIDR" */
    unsigned subnets_n, zones_n;             /* zones_n: of --zone */
    bool no_start, has_region;
    char *dir;     /* of the configuration, with its '/' */
    char *host;    /* of --listen */
    uint16_t port; /* of the API; agents call the next one */
    char key_id[KEY_ID_RANDOM + 5], secret[SECRET_LENGTH + 1];
};

static int usage(FILE *to)
{
    fputs("usage: klammd init --listen ADDRESS[:PORT] --zone ZONE... [OPTION...]\n"
          "       klammd init --listen ADDRESS[:PORT] --subnet ZONE=CIDR... [OPTION...]\n"
          "       klammd init --listen ADDRESS[:PORT] --region NAME [OPTION...]\n\n"
          "Writes klammd.yaml and the first administrator's credentials, then starts klammd.\n"
          "With --zone, brokers use the IP address of their node. With --subnet, each broker gets its own\n"
          "address in the subnet of its zone. With neither, the zones are NAMEa, NAMEb and NAMEc, as in\n"
          "AWS, and brokers use the IP address of their node.\n\n"
          "  --name DNS-NAME    a name that you can point at another machine if you restore klammd there\n"
          "  --region NAME      default: us-east-1\n"
          "  --account-id ID    the 12-digit account ID in ARNs; default: 123456789012\n"
          "  --config FILE      default: " SERVICE_CONFIG "\n"
          "  --data-dir DIR     default: " SERVICE_DIR "\n"
          "  --no-start         write the files, but do not start klammd\n",
          to);
    return to == stdout ? 0 : 2;
}

/* --- what is asked for --- */

static err_t parse_listen(struct first *o, struct why *reterr)
{
    const char *colon = strchr(o->listen, ':');
    char *end = NULL;
    long port = colon ? strtol(colon + 1, &end, 10) : PORT;

    o->host = mem_strndup(o->listen, colon ? (size_t)(colon - o->listen) : strlen(o->listen));
    o->port = (uint16_t)port;
    if ((end && (*end || end == colon + 1)) || port < 1 || port >= UINT16_MAX)
        return why(reterr, ERR_INVALID, "--listen: '%.100s' must be ADDRESS or ADDRESS:PORT",
                   o->listen);
    return ERR_OK;
}

/* A port that is taken, or an address that this machine has not, is told before anything is
 * written. */
static err_t check_port(const char *host, uint16_t port, struct why *reterr)
{
    struct address a = { .port = port };
    struct in_addr parsed;

    if (inet_pton(AF_INET, host, &parsed) != 1)
        return why(reterr, ERR_INVALID, "--listen: '%.64s' must be an IPv4 address of this machine",
                   host);
    (void)snprintf(a.host, sizeof(a.host), "%s", host);
    return config_check_listener(&a, reterr);
}

/* The network of --subnet ZONE=CIDR. */
static err_t parse_subnet(const char *given, struct cidr *ret, struct why *reterr)
{
    const char *equals = strchr(given, '=');

    if (equals && equals != given && cidr_parse(str_of(equals + 1), ret) && cidr_is_exact(ret))
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "--subnet: '%.100s' must be ZONE=CIDR, as in us-east-1a=10.0.1.0/24", given);
}

/* A VPC around all subnets, with room for more. */
static err_t put_vpc(const struct first *o, struct buf *ret, struct why *reterr)
{
    struct cidr all = { 0 }, one;
    char text[INET_ADDRSTRLEN];
    struct in_addr a;
    err_t e = ERR_OK;

    for (unsigned i = 0; !e && i < o->subnets_n; i++) {
        e = parse_subnet(o->subnets[i], &one, reterr);
        if (!i)
            all = (struct cidr){ one.network, one.mask, one.bits };
        while (!e && (all.bits > VPC_BITS || all.bits > one.bits || !cidr_has(&all, one.network))) {
            all.bits--;
            all.mask <<= 1;
        }
    }
    a.s_addr = htonl(all.network & all.mask);
    buf_printf(ret, "%s/%u", inet_ntop(AF_INET, &a, text, sizeof(text)), all.bits);
    return e;
}

/* --- the files --- */

static void random_text(const char *alphabet, size_t n, char *ret)
{
    uint8_t bytes[64];

    rng_system(bytes, n);
    for (size_t i = 0; i < n; i++)
        ret[i] = alphabet[bytes[i] & 31];
    ret[n] = '\0';
}

static void make_key(struct first *o)
{
    memcpy(o->key_id, "AKIA", 4);
    random_text("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567", KEY_ID_RANDOM, o->key_id + 4);
    random_text("abcdefghijklmnopqrstuvwxyzABCDEF", SECRET_LENGTH, o->secret);
}

/* subnet-ZONE, and for a zone's second one subnet-ZONE-2. */
static void put_subnets(const struct first *o, struct buf *ret)
{
    for (unsigned i = 0; i < o->subnets_n; i++) {
        const char *given = o->subnets[i];
        int zone = (int)strcspn(given, "=");
        unsigned before = 0;

        for (unsigned j = 0; j < i; j++)
            before += strncmp(o->subnets[j], given, (size_t)zone + 1) == 0;
        buf_printf(ret, "    - {id: subnet-%.*s", zone, given);
        if (before)
            buf_printf(ret, "-%u", before + 1);
        buf_printf(ret, ", zone: %.*s, cidr: %s}\n", zone, given, given + zone + 1);
    }
}

static err_t put_yaml(const struct first *o, struct buf *ret, struct why *reterr)
{
    err_t e;

    buf_printf(
        ret,
        "# Configuration of the klamm control plane; see klammd.yaml(5). Restart klammd after a change.\n"
        "data_dir: %s\n"
        "region: %s\n"
        "account_id: \"%s\"\n"
        "encryption_at_rest: on # encrypt new clusters where the nodes can; or off, required\n"
        "strict_permissions: true # require every IAM permission that AWS requires\n"
        "enforce_security_groups: true # clients on other machines need `klamm firewall allow`\n"
        "rest:\n"
        "  listen: %s:%d\n"
        "  # loopback_http: 127.0.0.1:8080 # without TLS, for tools on this machine and Prometheus\n"
        "agents:\n"
        "  listen: %s:%d\n",
        o->data_dir, o->region, o->account_id, o->host, o->port, o->host, o->port + 1);
    if (o->name)
        buf_printf(ret, "  urls: [\"https://%s:%d\"]\nnames: [%s]\n", o->name, o->port + 1, o->name);
    buf_put_text(ret, "vpc:\n  id: vpc-1\n  cidr: ");
    e = put_vpc(o, ret, reterr);
    buf_put_text(ret, "\n  security_group: sg-1\n  subnets:\n");
    if (!e)
        put_subnets(o, ret);
    if (o->zones_n)
        buf_put_text(
            ret, "brokers: # brokers use the IP address of their node, so the subnets above need no routes\n"
                 "  network: host\n");
    buf_printf(ret, "credentials:\n  - {access_key_id: %s, secret_file: secrets/%s}\n",
               o->key_id, o->key_id);
    return e;
}

static err_t write_file(const struct first *o, const char *name, const struct buf *text,
                        mode_t mode, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s%s", o->dir, name);
    err_t e = fs_replace(fs_posix(), path, buf_slice(text), mode);

    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static err_t write_secret(const struct first *o, struct why *reterr)
{
    OWNED_MEM char *dir = mem_printf("%ssecrets", o->dir);
    OWNED_MEM char *name = mem_printf("secrets/%s", o->key_id);
    OWNED_MEM char *path = mem_printf("%s%s", o->dir, name);
    OWNED_BUF text = { 0 };
    err_t e = *o->dir ? fs_mkdirs(fs_posix(), o->dir, 0755)
                      : ERR_OK; /* others read the authority there */

    if (!e)
        e = fs_mkdirs(fs_posix(), dir, 0700);
    if (e)
        return why(reterr, e, "%s: %s%s", dir, strerror(errno),
                   geteuid() ? "; try running this command as root" : "");
    buf_printf(&text, "%s\n", o->secret);
    e = write_file(o, name, &text, 0600, reterr);
    if (!e)
        e = owner_give(dir, SERVICE_USER, reterr);
    return e ? e : owner_give(path, SERVICE_USER, reterr);
}

/* Of a configuration that has not come to be. */
static void remove_secret(const struct first *o)
{
    OWNED_MEM char *path = mem_printf("%ssecrets/%s", o->dir, o->key_id);

    (void)fs_unlink(fs_posix(), path);
}

/* Read as klammd will read it, before it is klammd.yaml. */
static err_t write_config(const struct first *o, struct config **ret, struct why *reterr)
{
    OWNED_BUF yaml = { 0 };
    err_t e = put_yaml(o, &yaml, reterr);

    if (!e)
        e = config_write_draft(o->config, &yaml, ret, reterr);
    if (!e)
        e = config_adopt_draft(o->config, reterr);
    if (e)
        config_discard_draft(o->config);
    return e;
}

static err_t make_data_dir(const struct first *o, struct why *reterr)
{
    bool there = fs_exists(o->data_dir);
    err_t e = fs_mkdirs(fs_posix(), o->data_dir, 0700);

    if (e)
        return why(reterr, e, "%s: %s", o->data_dir, strerror(errno));
    return there ? ERR_OK : owner_give(o->data_dir, SERVICE_USER, reterr);
}

static err_t init(struct first *o, struct why *reterr)
{
    OWNED(config) written = NULL;
    err_t e = parse_listen(o, reterr);

    if (!e && o->name && (!name_is_good(o->name) || strpbrk(o->name, "*:")))
        e = why(reterr, ERR_INVALID, "--name: '%.100s' must be a DNS name, without a port", o->name);
    if (fs_exists(o->config))
        return why(reterr, ERR_EXISTS, "%s already exists; edit it, or move it elsewhere and retry",
                   o->config);
    if (!e)
        e = check_port(o->host, o->port, reterr);
    if (!e)
        e = check_port(o->host, (uint16_t)(o->port + 1), reterr);
    make_key(o);
    if (!e)
        e = write_secret(o, reterr);
    if (!e)
        e = make_data_dir(o, reterr);
    if (!e)
        e = write_config(o, &written, reterr);
    if (e)
        remove_secret(o);
    return e ? e : admin_env_write(o->config, written, reterr);
}

/* Zone names that the user gave are kept, because agents join with the same names. */
static void print_zones(const struct first *o)
{
    bool follows_region = true;

    printf("region %s; subnets are in zones", o->region);
    for (unsigned i = 0; i < o->subnets_n; i++) {
        printf("%s %.*s", i ? "," : "", (int)strcspn(o->subnets[i], "="), o->subnets[i]);
        follows_region &= strncmp(o->subnets[i], o->region, strlen(o->region)) == 0;
    }
    printf("\n");
    if (!follows_region)
        printf("note: configurations written for AWS expect zone names such as %sa\n", o->region);
}

static int start(const struct first *o)
{
    bool service = strcmp(o->config, SERVICE_CONFIG) == 0 && !o->no_start;
    struct why reason;
    err_t e = service ? service_start(SERVICE, &reason) : ERR_NOT_FOUND;

    printf("wrote %s\n", o->config);
    if (o->has_region)
        print_zones(o);
    if (e && e != ERR_NOT_FOUND) {
        fprintf(stderr, "klammd: %s\n", reason.text);
        return 1;
    }
    if (e)
        printf("to start klammd, run: klammd --config %s\n", o->config);
    else
        printf(SERVICE " is running; for its log, run: journalctl -u klammd\n");
    printf("to load the administrator's credentials, run: . %sadmin.env\n", o->dir);
    return 0;
}

static bool add_subnet(struct first *o, const char *subnet)
{
    if (o->subnets_n == CONFIG_SUBNETS_MAX)
        return false;
    o->subnets[o->subnets_n++] = subnet;
    return true;
}

static bool parse_option(struct first *o, int letter)
{
    switch (letter) {
    case 'l':
        o->listen = optarg;
        return true;
    case 's':
        return add_subnet(o, optarg);
    case 'z':
        return add_subnet(o, mem_printf(UNROUTED, optarg, o->zones_n++));
    case 'r':
        o->region = optarg;
        o->has_region = true;
        return true;
    case 'a':
        o->account_id = optarg;
        return true;
    case 'c':
        o->config = optarg;
        return true;
    case 'd':
        o->data_dir = optarg;
        return true;
    case 'N':
        o->name = optarg;
        return true;
    case 'n':
        o->no_start = true;
        return true;
    default:
        return false;
    }
}

static void add_region_zones(struct first *o)
{
    for (const char *letter = "abc"; *letter; letter++) {
        OWNED_MEM char *zone = mem_printf("%s%c", o->region, *letter);

        (void)add_subnet(o, mem_printf(UNROUTED, zone, o->zones_n++));
    }
}

static bool parse(int argc, char **argv, struct first *o)
{
    static const struct option options[] = {
        { "listen", required_argument, NULL, 'l' },
        { "subnet", required_argument, NULL, 's' },
        { "region", required_argument, NULL, 'r' },
        { "account-id", required_argument, NULL, 'a' },
        { "config", required_argument, NULL, 'c' },
        { "data-dir", required_argument, NULL, 'd' },
        { "no-start", no_argument, NULL, 'n' },
        { "name", required_argument, NULL, 'N' },
        { "zone", required_argument, NULL, 'z' },
        { 0 },
    };
    int letter;

    while ((letter = getopt_long(argc, argv, "", options, NULL)) != -1)
        if (!parse_option(o, letter))
            return false;
    if (o->has_region && !o->subnets_n)
        add_region_zones(o);
    return optind == argc && o->listen && o->subnets_n &&
           (!o->zones_n || o->zones_n == o->subnets_n);
}

int init_command(int argc, char **argv)
{
    struct first o = { .region = "us-east-1",
                       .account_id = "123456789012",
                       .config = SERVICE_CONFIG,
                       .data_dir = SERVICE_DIR };
    const char *slash;
    struct why reason = { "" };
    err_t e;

    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return usage(stdout);
    if (!parse(argc, argv, &o))
        return usage(stderr);
    slash = strrchr(o.config, '/');
    o.dir = slash ? mem_strndup(o.config, (size_t)(slash - o.config) + 1) : mem_strdup("");
    e = init(&o, &reason);
    if (!e)
        return start(&o);
    fprintf(stderr, "klammd: %s\n", reason.text[0] ? reason.text : err_text(e));
    return 1;
}
