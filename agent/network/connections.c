#include "agent/network/connections.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/fs.h"
#include "common/invariant.h"
#include "common/mem.h"

enum { TABLE_BYTES_MAX = 256 << 20, LINE_BYTES = 128, WORD_DIGITS = 8 };

struct endpoint {
    struct ip_range address;
    unsigned port;
};

/* "0100007F:2384": the address as 32-bit words in host byte order, and the port. */
static bool parse_endpoint(const char *text, struct endpoint *ret)
{
    static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };
    size_t digits = strspn(text, "0123456789ABCDEF");
    uint8_t bytes[16] = { 0 };
    bool is_mapped;

    if ((digits != 8 && digits != 32) || text[digits] != ':')
        return false;
    for (size_t i = 0; i < digits / WORD_DIGITS; i++) {
        char part[WORD_DIGITS + 1] = { 0 };
        uint32_t word;

        memcpy(part, text + i * WORD_DIGITS, WORD_DIGITS);
        word = (uint32_t)strtoul(part, NULL, 16);
        memcpy(bytes + i * sizeof(word), &word, sizeof(word));
    }
    is_mapped = memcmp(bytes, mapped, sizeof(mapped)) == 0;
    *ret = (struct endpoint){ .address.is_ipv6 = digits == 32 && !is_mapped,
                              .port = (unsigned)strtoul(text + digits + 1, NULL, 16) };
    ret->address.bits = ret->address.is_ipv6 ? 128 : 32;
    memcpy(ret->address.bytes, is_mapped ? bytes + sizeof(mapped) : bytes, ret->address.bits / 8);
    return true;
}

static bool parse_established(const char *start, size_t n, struct endpoint *ret_local,
                              struct endpoint *ret_remote)
{
    char line[LINE_BYTES], local[40], remote[40], state[3];

    (void)snprintf(line, sizeof(line), "%.*s", (int)(n < sizeof(line) ? n : sizeof(line) - 1), start);
    return sscanf(line, "%*s %39s %39s %2s", local, remote, state) == 3 &&
           strtoul(state, NULL, 16) == TCP_ESTABLISHED && parse_endpoint(local, ret_local) &&
           parse_endpoint(remote, ret_remote);
}

static char *format_endpoint(const struct ip_range *address, unsigned port)
{
    char text[IP_RANGE_TEXT_BYTES];

    ip_range_print_address(address, text);
    return mem_printf("%s %u", text, port);
}

/* Returns a new object that maps "ADDRESS PORT" to the item of `ports`, with `cluster` added. */
static json_t *index_listeners(const json_t *policy)
{
    json_t *listeners = json_object(), *process;
    const char *id;

    json_object_foreach (json_object_get(policy, "processes"), id, process) {
        const json_t *ports = json_object_get(process, "ports");
        struct ip_range address;

        MUST(ip_range_parse(json_string_value(json_object_get(process, "address")), &address));
        for (size_t i = 0; i < json_array_size(ports); i++) {
            json_t *port = json_deep_copy(json_array_get(ports, i));
            OWNED_MEM char *key =
                format_endpoint(&address, (unsigned)json_integer_value(json_object_get(port, "port")));

            json_object_set_new(port, "cluster", json_deep_copy(json_object_get(process, "cluster")));
            json_object_set_new(listeners, key, port);
        }
    }
    return listeners;
}

static bool is_allowed(const json_t *policy, const json_t *listener, const struct ip_range *client)
{
    const json_t *ranges = json_object_get(json_object_get(policy, "sources"),
                                           json_string_value(json_object_get(listener, "sources")));
    struct ip_range range;

    for (size_t i = 0; i < json_array_size(ranges); i++)
        if (ip_range_parse(json_string_value(json_array_get(ranges, i)), &range) &&
            ip_range_contains(&range, client))
            return true;
    return false;
}

/* `checked` holds the clients that were seen before: one client usually has many connections. */
static void check_client(const json_t *policy, const json_t *listener, const struct ip_range *client,
                         json_t *checked, json_t *blocked)
{
    const char *cluster = json_string_value(json_object_get(listener, "cluster"));
    json_int_t port = json_integer_value(json_object_get(listener, "mskPort"));
    OWNED_MEM char *endpoint = format_endpoint(client, (unsigned)port);
    OWNED_MEM char *key = mem_printf("%s %s", endpoint, cluster);
    char text[IP_RANGE_TEXT_BYTES];

    if (json_object_get(checked, key))
        return;
    json_object_set_new(checked, key, json_true());
    ip_range_print_address(client, text);
    if (!is_allowed(policy, listener, client))
        json_array_append_new(
            blocked, json_pack("{s:s, s:s, s:I}", "cluster", cluster, "address", text, "mskPort", port));
}

json_t *connections_find_blocked_in(const json_t *policy, const char *table)
{
    json_t *listeners = index_listeners(policy), *checked = json_object(), *blocked = json_array();

    while (*table && json_array_size(blocked) < FIREWALL_BLOCKED_MAX) {
        size_t n = strcspn(table, "\n");
        struct endpoint local, remote;

        /* Connections from the node itself are never filtered. */
        if (parse_established(table, n, &local, &remote) && !ip_range_is_loopback(&remote.address) &&
            !ip_range_contains(&local.address, &remote.address)) {
            OWNED_MEM char *key = format_endpoint(&local.address, local.port);
            const json_t *listener = json_object_get(listeners, key);

            if (listener)
                check_client(policy, listener, &remote.address, checked, blocked);
        }
        table += table[n] ? n + 1 : n;
    }
    json_decref(listeners);
    json_decref(checked);
    return blocked;
}

json_t *connections_find_blocked(const json_t *policy)
{
    static const char ipv6_path[] = "/proc/net/tcp6";
    OWNED_BUF table = { 0 };
    OWNED_BUF ipv6 = { 0 };
    struct why reason;

    if (firewall_policy_check(policy, &reason) || fs_read_proc("/proc/net/tcp", TABLE_BYTES_MAX, &table) ||
        (fs_exists(ipv6_path) && fs_read_proc(ipv6_path, TABLE_BYTES_MAX, &ipv6)))
        return NULL;
    buf_put_text(&table, buf_text(&ipv6));
    return connections_find_blocked_in(policy, buf_text(&table));
}
