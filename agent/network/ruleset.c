#include "agent/network/ruleset.h"

#include "common/invariant.h"
#include "common/mem.h"

bool ruleset_is_needed(const json_t *policy)
{
    return json_object_size(json_object_get(policy, "processes")) > 0;
}

/* Returns a new object: for each name of sources, the set of "ADDRESS . PORT" in the address family. */
static json_t *group_destinations(const json_t *policy, bool is_ipv6)
{
    json_t *groups = json_object(), *process;
    const char *id;

    json_object_foreach (json_object_get(policy, "processes"), id, process) {
        const json_t *ports = json_object_get(process, "ports");
        char text[IP_RANGE_TEXT_BYTES];
        struct ip_range address;

        MUST(ip_range_parse(json_string_value(json_object_get(process, "address")), &address));
        ip_range_print_address(&address, text);
        for (size_t i = 0; address.is_ipv6 == is_ipv6 && i < json_array_size(ports); i++) {
            const json_t *port = json_array_get(ports, i);
            const char *name = json_string_value(json_object_get(port, "sources"));
            OWNED_MEM char *element =
                mem_printf("%s . %d", text, (int)json_integer_value(json_object_get(port, "port")));

            if (!json_object_get(groups, name))
                json_object_set_new(groups, name, json_object());
            json_object_set_new(json_object_get(groups, name), element, json_true());
        }
    }
    return groups;
}

static void write_rule(const char *table, json_t *destinations, const json_t *sources, bool is_ipv6,
                       struct buf *ret)
{
    const char *family = is_ipv6 ? "ip6" : "ip", *element, *separator = "";
    size_t n;
    OWNED_MEM struct ip_range *ranges = firewall_read_ranges(sources, &n);
    OWNED_BUF allowed = { 0 };
    json_t *unused;

    for (size_t i = 0; i < n; i++) {
        char text[IP_RANGE_TEXT_BYTES];

        if (ranges[i].is_ipv6 != is_ipv6)
            continue;
        if (!ranges[i].bits)
            return;
        ip_range_print(&ranges[i], text);
        buf_printf(&allowed, "%s%s", allowed.n ? ", " : "", text);
    }
    buf_printf(ret, "add rule inet %s input %s daddr . tcp dport { ", table, family);
    json_object_foreach (destinations, element, unused) {
        buf_printf(ret, "%s%s", separator, element);
        separator = ", ";
    }
    buf_put_text(ret, " }");
    if (allowed.n)
        buf_printf(ret, " %s saddr != { %s }", family, buf_text(&allowed));
    buf_put_text(ret, " counter drop\n");
}

static void write_family(const char *table, const json_t *policy, bool is_ipv6, struct buf *ret)
{
    json_t *groups = group_destinations(policy, is_ipv6), *destinations;
    const json_t *sources = json_object_get(policy, "sources");
    const char *name;

    json_object_foreach (groups, name, destinations)
        write_rule(table, destinations, json_object_get(sources, name), is_ipv6, ret);
    json_decref(groups);
}

void ruleset_write(const char *table, const json_t *policy, struct buf *ret)
{
    buf_printf(ret, "add table inet %s\n", table);
    if (!ruleset_is_needed(policy)) {
        buf_printf(ret, "delete table inet %s\n", table);
        return;
    }
    /* The chain is kept, so every packet sees either the old rules or the new ones. */
    buf_printf(ret, "add chain inet %s input { type filter hook input priority 0; policy accept; }\n", table);
    buf_printf(ret, "flush table inet %s\n", table);
    buf_printf(ret, "add rule inet %s input tcp flags & (syn | ack) != syn accept\n", table);
    buf_printf(ret, "add rule inet %s input iif lo accept\n", table);
    write_family(table, policy, false, ret);
    write_family(table, policy, true, ret);
}

json_t *ruleset_merge(const json_t *previous, const json_t *next,
                      bool (*is_active)(void *ctx, const char *id), void *ctx)
{
    json_t *merged = json_deep_copy(next), *processes = json_object_get(merged, "processes"), *process;
    const char *id;

    json_object_foreach (json_object_get(previous, "processes"), id, process) {
        const json_t *ports = json_object_get(process, "ports");

        if (json_object_get(processes, id) || !is_active(ctx, id))
            continue;
        json_object_set(processes, id, process);
        for (size_t i = 0; i < json_array_size(ports); i++) {
            const char *name = json_string_value(json_object_get(json_array_get(ports, i), "sources"));

            json_object_set(json_object_get(merged, "sources"), name,
                            json_object_get(json_object_get(previous, "sources"), name));
        }
    }
    return merged;
}
