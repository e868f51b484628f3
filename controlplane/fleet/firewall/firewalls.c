#include "controlplane/fleet/firewall/firewalls.h"

#include <stdio.h>

#include "api/agent/firewall.h"
#include "controlplane/fleet/firewall/policy.h"
#include "controlplane/store/touch.h"

void firewalls_done(struct firewalls *f)
{
    json_decref(f->policies);
    *f = (struct firewalls){ 0 };
}

static void read_inputs(struct store *s, int64_t ret[4])
{
    ret[0] = store_revision(s);
    ret[1] = store_resources_revision(s);
    ret[2] = ret[3] = 0;
    list_each (node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        ret[2] += c->puts;
        list_each (at, &c->processes)
            ret[3]++;
    }
}

static void refresh_policies(struct firewalls *f, struct store *s, const struct config *config)
{
    int64_t inputs[ARRAY_LEN(f->inputs)];

    read_inputs(s, inputs);
    if (f->policies && memcmp(inputs, f->inputs, sizeof(inputs)) == 0)
        return;
    json_decref(f->policies);
    f->policies = policy_resolve_all(s, config);
    memcpy(f->inputs, inputs, sizeof(inputs));
    f->is_published = false;
}

json_t *firewalls_find_policy(struct firewalls *f, struct store *s, const struct config *config,
                              const struct node *n)
{
    if (!json_object_get(f->policies, n->name))
        f->inputs[0] = -1;
    refresh_policies(f, s, config);
    return json_object_get(f->policies, n->name);
}

static bool has_member(struct store *s, const struct node *n, const char *key, const json_t *value)
{
    const json_t *stored = json_object_get(policy_find_node(s, n->name), key);

    return stored == value || json_equal(stored, value);
}

/* Sets, or with NULL removes, a member of the node's resource. */
static void put_member(struct store *s, const struct node *n, const char *key, json_t *value)
{
    json_t *old = policy_find_node(s, n->name), *document = old ? json_copy(old) : json_object();
    OWNED_MEM char *id = mem_printf(POLICY_NODE_RESOURCE "%s", n->name);

    if (value)
        json_object_set(document, key, value);
    else
        json_object_del(document, key);
    store_put_resource(s, id, document);
}

err_t firewalls_publish(struct firewalls *f, struct store *s, const struct config *config,
                        struct why *reterr)
{
    bool has_begun = false;

    if (config->enforce_security_groups)
        refresh_policies(f, s, config);
    if (f->is_published)
        return ERR_OK;
    list_each (node, store_nodes(s)) {
        struct node *n = list_item(node, struct node, node);
        json_t *policy = config->enforce_security_groups ? json_object_get(f->policies, n->name) : NULL;
        bool needs_report = policy && !f->has_started;

        if (n->removed_ms || (!needs_report && has_member(s, n, "digest", json_object_get(policy, "digest"))))
            continue;
        if (!has_begun)
            store_begin(s);
        has_begun = true;
        put_member(s, n, "digest", json_object_get(policy, "digest"));
        (void)store_touch_node(s, n);
    }
    if (config->enforce_security_groups) /* the changes above do not affect the policies */
        read_inputs(s, f->inputs);
    f->is_published = f->has_started = true;
    return has_begun ? store_commit(s, reterr) : ERR_OK;
}

static void add_address(const char *text, struct ip_range *ranges, size_t *n)
{
    static const char mapped[] = "::ffff:";

    if (text && strncmp(text, mapped, sizeof(mapped) - 1) == 0)
        text += sizeof(mapped) - 1;
    if (ip_range_parse(text, &ranges[*n]) && ip_range_is_address(&ranges[*n]))
        ++*n;
}

/* Returns a new sorted list, or NULL for a node that other machines cannot reach. */
static json_t *list_addresses(const json_t *report, const char *peer)
{
    const json_t *others = json_object_get(json_object_get(report, "firewall"), "addresses");
    const char *own = json_string_value(json_object_get(json_object_get(report, "node"), "address"));
    struct ip_range ranges[FIREWALL_NODE_ADDRESSES_MAX + 1];
    json_t *list;
    size_t n = 0;

    add_address(own && *own ? own : peer, ranges, &n);
    for (size_t i = 0; i < json_array_size(others) && i < FIREWALL_NODE_ADDRESSES_MAX; i++)
        add_address(json_string_value(json_array_get(others, i)), ranges, &n);
    n = ip_ranges_reduce(ranges, n);
    list = json_array();
    for (size_t i = 0; i < n; i++) {
        char text[IP_RANGE_TEXT_BYTES];

        ip_range_print_address(&ranges[i], text);
        if (!ip_range_is_loopback(&ranges[i]))
            json_array_append_new(list, json_string(text));
    }
    if (json_array_size(list))
        return list;
    json_decref(list);
    return NULL;
}

/* A text that does not fit is replaced, because cutting it could leave invalid UTF-8. */
static void copy_text(const json_t *value, const char *replacement, char *ret, size_t n)
{
    const char *text = json_is_string(value) ? json_string_value(value) : "";

    (void)snprintf(ret, n, "%s", strlen(text) < n ? text : replacement);
}

err_t firewalls_take_report(struct store *s, struct node *n, const json_t *report, const char *peer,
                            bool *ret_changed, struct why *reterr)
{
    const json_t *firewall = json_object_get(report, "firewall");
    struct firewall_status *status = &n->firewall;
    json_t *addresses;
    err_t e = ERR_OK;

    *status = (struct firewall_status){ .is_reported = true, .is_supported = json_is_object(firewall) };
    copy_text(json_object_get(firewall, "digest"), "", status->digest, sizeof(status->digest));
    copy_text(json_object_get(firewall, "problem"), "see the agent's log", status->problem,
              sizeof(status->problem));
    if (firewall && !json_object_get(firewall, "addresses"))
        return ERR_OK;
    addresses = list_addresses(report, peer);
    if (!has_member(s, n, "addresses", addresses)) {
        store_begin(s);
        put_member(s, n, "addresses", addresses);
        e = store_commit(s, reterr);
        *ret_changed = true;
    }
    json_decref(addresses);
    return e;
}

static enum firewall_state set_reason(enum firewall_state state, const char *reason, const char **ret_reason)
{
    *ret_reason = reason;
    return state;
}

enum firewall_state firewalls_judge_node(struct store *s, const struct config *config, const struct node *n,
                                         bool is_connected, const char **ret_reason)
{
    const char *desired = json_string_value(json_object_get(policy_find_node(s, n->name), "digest"));
    const struct firewall_status *status = &n->firewall;

    if (!config->enforce_security_groups)
        return set_reason(FIREWALL_OFF, "enforce_security_groups is off in klammd.yaml", ret_reason);
    if (is_connected && !status->is_reported)
        return set_reason(FIREWALL_UNKNOWN, "the agent has not reported since klammd started", ret_reason);
    if (!is_connected)
        return set_reason(FIREWALL_UNKNOWN, "the agent is not connected", ret_reason);
    if (!status->is_supported)
        return set_reason(FIREWALL_NOT_ENFORCED, "the agent is too old; upgrade it", ret_reason);
    if (status->problem[0])
        return set_reason(FIREWALL_NOT_ENFORCED, status->problem, ret_reason);
    if (!desired || strcmp(desired, status->digest) != 0)
        return set_reason(FIREWALL_PENDING, "the agent has not confirmed the latest change", ret_reason);
    return set_reason(FIREWALL_ENFORCED, "", ret_reason);
}

const char *firewalls_name_state(enum firewall_state state)
{
    static const char *const names[] = { "OFF", "ENFORCED", "PENDING", "UNKNOWN", "NOT_ENFORCED" };

    return names[state];
}
