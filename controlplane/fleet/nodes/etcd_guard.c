#include "controlplane/fleet/nodes/etcd_guard.h"

#include <strings.h>

#include "common/json.h"
#include "common/net.h"
#include "controlplane/store/node_state.h"

/* The configuration has ensured the form SCHEME://HOST:PORT. */
static char *copy_host(const char *url)
{
    const char *start = strstr(url, "://") + 3, *end = strrchr(start, ':');
    size_t brackets = *start == '[' && end - start > 1;

    return mem_strndup(start + brackets, (size_t)(end - start) - 2 * brackets);
}

static bool is_named_after(const char *host, const char *node)
{
    size_t n = strlen(node);

    return net_family(host) == AF_UNSPEC && strncasecmp(host, node, n) == 0 && (!host[n] || host[n] == '.');
}

/* The network driver decides which of these documents a node has. */
static bool is_on_machine(struct store *s, const char *url, const char *node)
{
    const json_t *location = store_document(s, DOCUMENT_NODE_ADDRESS, node);
    const json_t *networks = json_object_get(store_document(s, DOCUMENT_NODE_NETWORKS, node), "addresses");
    const json_t *others = json_object_get(store_document(s, DOCUMENT_FIREWALL, node), "addresses");
    OWNED_MEM char *host = copy_host(url);

    for (size_t i = 0; i < json_array_size(others); i++)
        if (str_is(str_of(json_string_value(json_array_get(others, i))), host))
            return true;
    return json_has_text(location, "address", host) || json_has_text(location, "advertised", host) ||
           json_object_get(networks, host) || is_named_after(host, node);
}

const char *etcd_guard_find_endpoint(struct store *s, const struct etcd_config *etcd, const char *node)
{
    for (unsigned i = 0; i < etcd->endpoints_n; i++)
        if (is_on_machine(s, etcd->endpoints[i], node))
            return etcd->endpoints[i];
    return NULL;
}

static const char *find_node_in_maintenance(struct store *s, const char *url, const char *except)
{
    list_each (at, store_nodes(s)) {
        const char *name = list_item(at, struct node, node)->name;
        enum node_maintenance state = node_state_get(s, name).maintenance;

        if ((state == NODE_MAINTENANCE_ENTERING || state == NODE_MAINTENANCE_ACTIVE) &&
            strcmp(name, except) != 0 && is_on_machine(s, url, name))
            return name;
    }
    return NULL;
}

static const json_t *find_state(const json_t *states, const char *url)
{
    for (size_t i = 0; i < json_array_size(states); i++)
        if (json_has_text(json_array_get(states, i), "url", url))
            return json_array_get(states, i);
    return NULL;
}

bool etcd_guard_judge(struct store *s, const struct etcd_config *etcd, const json_t *states, const char *node,
                      struct buf *ret)
{
    unsigned remaining = 0, needed = etcd->endpoints_n / 2 + 1;
    const char *stopping = NULL;
    OWNED_BUF others = { 0 };

    for (unsigned i = 0; i < etcd->endpoints_n; i++) {
        const char *url = etcd->endpoints[i], *absent = find_node_in_maintenance(s, url, node);
        const json_t *state = find_state(states, url);

        if (absent)
            buf_printf(&others, " Node %s, with the member %s, is in maintenance.", absent, url);
        else if (state && !json_get_bool(state, "healthy"))
            buf_printf(&others, " The member %s is not healthy.", url);
        else if (is_on_machine(s, url, node))
            stopping = url;
        else if (!state)
            buf_printf(&others, " The state of the member %s is not known yet.", url);
        else
            remaining++;
    }
    if (!stopping || remaining >= needed)
        return true;
    buf_printf(ret, "%sThe machine also runs the etcd member %s. Without it, etcd would have %u of %u "
                    "members, but needs %u.%s",
               ret->n ? " " : "", stopping, remaining, etcd->endpoints_n, needed, buf_text(&others));
    return false;
}
