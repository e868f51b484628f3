#include "controlplane/fleet/network/relocations.h"

#include "common/json.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/touch.h"

bool relocation_must_wait(const struct seat *now, const struct seat *next, const char *serves_at,
                          bool advertises)
{
    if (strcmp(now->host, next->host) != 0)
        return serves_at && strcmp(serves_at, now->host) == 0;
    return advertises && strcmp(now->advertised, next->advertised) != 0;
}

static const char *find_serving_address(const json_t *processes, const struct process *p)
{
    OWNED_MEM char *id = store_process_id(p);

    for (size_t i = 0; i < json_array_size(processes); i++)
        if (json_has_text(json_array_get(processes, i), "id", id))
            return json_get_text(json_array_get(processes, i), "servesAt");
    return NULL;
}

/* With a domain, the listener has a name of its own, and only its DNS record changes. */
static bool advertises_node(const struct config *config, const struct process *p)
{
    bool has_outer_listener = false;

    for (int way = 0; way < LISTENERS_OUTER_WAYS; way++)
        has_outer_listener |= listeners_outer_has(cluster_get_spec(p->cluster), way);
    return p->kind == PROCESS_BROKER && (!config->domain || (has_outer_listener && !config->client_domain));
}

err_t relocations_take_report(struct store *s, const struct config *config, struct node *n,
                              const struct node_facts *facts, const json_t *processes, struct why *reterr)
{
    const struct seat next = seats_locate_node(facts);
    bool has_begun = false;

    for (const struct process *p = placement_first_on(s, n->name); p && *next.host; p = p->next_on_host) {
        struct seat now;
        bool waits;

        if (!seats_find(s, p, &now) || !now.ports)
            continue;
        waits = relocation_must_wait(&now, &next,
                                     strcmp(now.host, next.host) ? find_serving_address(processes, p) : NULL,
                                     advertises_node(config, p));
        if (waits == seats_is_pinned(s, p))
            continue;
        if (!has_begun)
            store_begin(s);
        has_begun = true;
        seats_pin(s, p, waits ? &now : NULL);
    }
    if (!has_begun)
        return ERR_OK;
    (void)store_touch_node(s, n);
    return store_commit(s, reterr);
}
