#include "controlplane/fleet/firewall/firewalls.h"

#include <stdio.h>

#include "api/agent/firewall.h"
#include "common/json.h"
#include "controlplane/fleet/firewall/policy.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/touch.h"

static void set_flag(void *flag, const char *name)
{
    (void)name;
    *(bool *)flag = true;
}

static void watch_documents(struct firewalls *f, void (*changed)(void *ctx, const char *name))
{
    store_watch_documents(f->store, DOCUMENT_EC2, changed, &f->has_new_rules);
    store_watch_documents(f->store, DOCUMENT_VPC_CONNECTION, changed, &f->has_new_rules);
    store_watch_documents(f->store, DOCUMENT_FIREWALL, changed, &f->has_new_members);
}

void firewalls_init(struct firewalls *f, struct store *s, const struct config *config)
{
    *f = (struct firewalls){ .store = s, .config = config, .has_new_rules = true };
    watch_documents(f, set_flag);
}

void firewalls_done(struct firewalls *f)
{
    watch_documents(f, NULL);
    policy_resolver_free(f->resolver);
}

void firewalls_look_at_cluster(struct firewalls *f, struct cluster *c)
{
    uint64_t before = c->firewall.hash;

    if (before && c->firewall.changes == c->changes)
        return;
    c->firewall.changes = c->changes;
    c->firewall.hash = policy_hash_cluster(f->store, f->config, c);
    f->has_new_members |= c->firewall.hash != before;
}

void firewalls_note_removal(struct firewalls *f)
{
    f->has_new_members = true;
}

void firewalls_refresh(struct firewalls *f)
{
    struct marks *m = store_marks(f->store);
    struct policy_resolver *old = f->resolver;

    if (!f->has_new_rules && !f->has_new_members && f->task_changes == m->task_changes)
        return;
    f->resolver = policy_resolver_new(f->store, f->config);
    if (f->has_new_rules || !policy_have_same_members(old, f->resolver)) {
        f->epoch++;
        if (f->config->enforce_security_groups)
            agenda_mark_all(&m->nodes);
    }
    policy_resolver_free(old);
    f->has_new_rules = f->has_new_members = false;
    f->task_changes = m->task_changes;
}

/* Also brings the resolver up to date for this node. */
static uint64_t hash_inputs(struct firewalls *f, const struct node *n)
{
    uint64_t hash = policy_hash_tasks(f->store, n->name);

    for (const struct process *p = placement_first_on(f->store, n->name); p; p = p->next_on_host) {
        firewalls_look_at_cluster(f, p->cluster);
        hash += p->cluster->firewall.hash;
    }
    firewalls_refresh(f);
    return hash + f->epoch;
}

json_t *firewalls_resolve(struct firewalls *f, const struct node *n, const json_t *known)
{
    json_t *policy, *sources;

    (void)hash_inputs(f, n);
    policy = policy_resolve(f->resolver, n->name);
    sources = json_object_get(policy, "sources");
    for (size_t i = 0; i < json_array_size(known); i++)
        if (json_object_get(sources, json_string_value(json_array_get(known, i))))
            json_object_set_new(sources, json_string_value(json_array_get(known, i)), json_null());
    return policy;
}

static bool has_member(struct store *s, const struct node *n, const char *key, const json_t *value)
{
    const json_t *stored = json_object_get(store_document(s, DOCUMENT_FIREWALL, n->name), key);

    return stored == value || json_equal(stored, value);
}

/* Sets, or with NULL removes, a member of the node's document. */
static void put_member(struct store *s, const struct node *n, const char *key, json_t *value)
{
    json_t *old = store_document(s, DOCUMENT_FIREWALL, n->name);
    json_t *document = old ? json_copy(old) : json_object();

    if (value)
        json_object_set(document, key, value);
    else
        json_object_del(document, key);
    store_put_document(s, DOCUMENT_FIREWALL, n->name, document);
}

err_t firewalls_publish(struct firewalls *f, struct node *const *nodes, size_t n, struct why *reterr)
{
    struct store *s = f->store;
    bool has_begun = false;

    for (size_t i = 0; i < n; i++) {
        uint64_t hash = hash_inputs(f, nodes[i]);
        json_auto_t *policy = NULL;

        if (nodes[i]->removed_ms || nodes[i]->firewall_hash == hash)
            continue;
        nodes[i]->firewall_hash = hash;
        policy = f->config->enforce_security_groups ? policy_resolve(f->resolver, nodes[i]->name) : NULL;
        if (has_member(s, nodes[i], "digest", json_object_get(policy, "digest")))
            continue;
        if (!has_begun)
            store_begin(s);
        has_begun = true;
        put_member(s, nodes[i], "digest", json_object_get(policy, "digest"));
        f->has_new_members = false; /* a digest does not affect the policies */
        (void)store_touch_node(s, nodes[i]);
    }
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
    const char *desired = json_get_text(store_document(s, DOCUMENT_FIREWALL, n->name), "digest");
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
