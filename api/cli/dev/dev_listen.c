/* Makes `klamm dev` reachable from elsewhere. The brokers then share one address (`host` mode).
 *
 * With --listen 0.0.0.0, the nodes keep the address 127.0.0.1, and only the API and the client listeners are
 * exposed. A container that returns with another address therefore needs nothing but new certificates. */
#include <stdlib.h>

#include "api/cli/dev/dev.h"
#include "api/kafka/routes.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/net.h"
#include "common/text.h"

#define LOOPBACK "127.0.0.1"
#define DEFAULT_PORTS "20000-20191" /* two clusters with three brokers and three controllers each */

enum { PORT_MIN = 1024, PORTS_MIN = 100, PORTS_MAX = 10000, PORTS_PER_PROCESS = 16, CONTROLLERS = 3 };

static bool listens_everywhere(const struct dev *d)
{
    return d->listen && strcmp(d->listen, "0.0.0.0") == 0;
}

static bool is_reachable(const struct dev *d)
{
    return d->listen && !text_has_prefix(d->listen, "127.");
}

static bool parse_ports(const char *text, int *ret_first, int *ret_last)
{
    char *end;
    long first = strtol(text, &end, 10), last = *end == '-' ? strtol(end + 1, &end, 10) : 0;

    *ret_first = (int)first;
    *ret_last = (int)last;
    return !*end && first >= PORT_MIN && first < last && last <= UINT16_MAX &&
           last - first + 1 >= PORTS_MIN && last - first < PORTS_MAX;
}

/* `before` is the range of the existing clusters, or NULL. */
static int choose_ports(struct dev *d, const char *text, const char *before)
{
    int needed = ((int)d->brokers + CONTROLLERS) * PORTS_PER_PROCESS, first, last;

    if (!parse_ports(text, &d->ports_first, &d->ports_last))
        return cli_fail(CLI_USAGE, "--broker-ports: '%s' must be FIRST-LAST, with %d to %d ports from %d up",
                        text, PORTS_MIN, PORTS_MAX, PORT_MIN);
    if (before && parse_ports(before, &first, &last) && (d->ports_first > first || d->ports_last < last))
        return cli_fail(CLI_USAGE, "--broker-ports: '%s' must include %s, because brokers keep their ports",
                        text, before);
    if (d->port + 2 >= d->ports_first && d->port <= d->ports_last)
        return cli_fail(CLI_USAGE, "--broker-ports: '%s' overlaps the three ports of --port", text);
    if (!before && d->ports_last - d->ports_first + 1 < needed)
        return cli_fail(CLI_USAGE, "--broker-ports: '%s' is too small, because %d brokers need %d ports",
                        text, (int)d->brokers, needed);
    return CLI_OK;
}

static int choose_addresses(struct dev *d, const char *listen, const char *advertise)
{
    size_t n;

    d->listen = listen ? listen : LOOPBACK;
    if (net_family(d->listen) != AF_INET)
        return cli_fail(CLI_USAGE, "--listen: '%s' must be an IPv4 address without a port", d->listen);
    d->address = listens_everywhere(d) ? LOOPBACK : d->listen;
    d->advertise = advertise ? advertise : listens_everywhere(d) ? "localhost" : d->listen;
    d->exposure = !listens_everywhere(d) ? "off" : advertise ? "advertised" : "direct";
    n = strspn(d->advertise, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-");
    if (!d->advertise[n] && n < DEV_HOST_BYTES && !strchr(".-", *d->advertise) &&
        strcmp(d->advertise, "0.0.0.0") != 0)
        return CLI_OK;
    return cli_fail(CLI_USAGE,
                    "--advertise: '%s' must be a DNS name (letters, digits, '.' and '-') or an IPv4 address "
                    "that clients can connect to, without a port",
                    d->advertise);
}

/* Existing brokers get new listeners only with a new advertised name. */
static int check_exposure(const struct dev *d, const json_t *saved)
{
    if (json_has_text(saved, "expose", d->exposure) || !json_has_text(saved, "advertise", d->advertise))
        return CLI_OK;
    return cli_fail(CLI_USAGE,
                    "this change of --listen or --advertise would not reach the existing brokers, because "
                    "their name remains %s; advertise another name or address, or use the previous options",
                    d->advertise);
}

int dev_choose_listeners(struct dev *d, const struct args *args, const json_t *saved)
{
    const char *listen = args_get(args, "listen"), *advertise = args_get(args, "advertise"),
               *ports = args_get(args, "broker-ports"), *before = json_get_text(saved, "broker-ports");
    OWNED_MEM char *store = dev_path(d, "klammd");
    bool has_run = fs_exists(store);

    d->address = d->advertise = LOOPBACK;
    if (listen || advertise || ports || before) {
        if (has_run && !before)
            return cli_fail(CLI_USAGE, "this data directory was created without --listen, --advertise and "
                                       "--broker-ports, which cannot be added; use a different --data-dir");
        if (choose_addresses(d, listen, advertise) || (has_run && check_exposure(d, saved)) ||
            choose_ports(d, ports ? ports : before ? before : DEFAULT_PORTS, has_run ? before : NULL))
            return CLI_USAGE;
    }
    d->endpoint = mem_printf("http://%s:%d", d->address, (int)d->port);
    return CLI_OK;
}

void dev_put_listeners(const struct dev *d, struct buf *yaml)
{
    const char *host = d->listen ? d->listen : LOOPBACK;

    buf_printf(yaml, "rest:\n  listen: %s:%d\n  %s_http: %s:%d\n", host, (int)d->port + 1,
               is_reachable(d) ? "insecure" : "loopback", host, (int)d->port);
    if (d->listen)
        buf_printf(yaml, "names: [\"%s\"]\nbrokers:\n  network: host\n  ports: %d-%d\n  expose: %s\n",
                   d->advertise, d->ports_first, d->ports_last, d->exposure);
}

/* Inside a container, the advertised name may not resolve, or not lead back to the container. */
int dev_write_routes(const struct dev *d)
{
    OWNED_MEM char *path = dev_path(d, "routes");
    OWNED_BUF text = { 0 };

    for (int port = d->ports_first; port <= d->ports_last; port++)
        buf_printf(&text, "%s:%d %s:%d\n", d->advertise, port, d->address, port);
    routes_add(path);
    return dev_write_file(d, "routes", buf_slice(&text));
}

void dev_warn_if_reachable(const struct dev *d)
{
    if (!is_reachable(d))
        return;
    cli_fail(0, "warning: listening on %s. The API on port %d is not encrypted, and clusters without "
                "authentication are open to everyone who can connect. In a container, publish the ports only "
                "on 127.0.0.1.",
             d->listen, (int)d->port);
    if (d->has_given_key)
        cli_fail(0, "warning: the API is reachable with known credentials. Everyone who knows the value of "
                    "KLAMM_DEV_SECRET_ACCESS_KEY, for example from a guide or a Compose file, is an "
                    "administrator.");
}
