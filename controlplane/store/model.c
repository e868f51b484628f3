#include <stdio.h>

#include "controlplane/store/store_private.h"

#include "common/invariant.h"
#include "controlplane/store/placement.h"

const char *store_cluster_state_name(enum cluster_state s)
{
    static const char *const names[] = { "CREATING", "ACTIVE",   "DELETING",        "FAILED",
                                         "HEALING",  "UPDATING", "REBOOTING_BROKER" };

    return names[s];
}

const char *store_name_operation_state(const char *type, enum operation_state state)
{
    static const char *const updates[] = { "PENDING", "UPDATE_IN_PROGRESS", "UPDATE_COMPLETE",
                                           "UPDATE_FAILED" };
    static const char *const reboots[] = { "PENDING", "REBOOT_IN_PROGRESS", "REBOOT_COMPLETE",
                                           "REBOOT_FAILED" };

    return strcmp(type, "REBOOT_NODE") == 0 ? reboots[state] : updates[state];
}

const char *store_operation_state_name(const struct operation *o)
{
    return store_name_operation_state(o->type, o->state);
}

const char *store_process_kind_name(enum process_kind k)
{
    return k == PROCESS_BROKER ? "broker" : "controller";
}

static const char *const seen_names[] = { "nothing", "starting", "running", "stopped", "failed", "gone" };

const char *store_seen_name(enum process_seen s)
{
    return seen_names[s];
}

bool store_seen_parse(const char *text, enum process_seen *ret)
{
    for (unsigned i = 0; text && i < ARRAY_LEN(seen_names); i++)
        if (strcmp(text, seen_names[i]) == 0) {
            *ret = (enum process_seen)i;
            return true;
        }
    return false;
}

void store_set_text(char **member, const char *text)
{
    char *copy = text ? mem_strdup(text) : NULL;

    mem_free(*member);
    *member = copy;
}

void store_set_json(json_t **member, json_t *value)
{
    json_decref(*member);
    *member = value;
}

struct store *store_new(void)
{
    struct store *s = mem_new(struct store);

    list_init(&s->clusters);
    list_init(&s->operations.kept);
    list_init(&s->operations.cached);
    s->operations.counts = json_object();
    s->operations.prefixes = json_object();
    list_init(&s->nodes);
    list_init(&s->configurations);
    list_init(&s->replicators);
    list_init(&s->owners);
    list_init(&s->rebalancing);
    agenda_init(&s->marks.clusters);
    agenda_init(&s->marks.nodes);
    return s;
}

struct list *store_rebalancing(struct store *s)
{
    return &s->rebalancing;
}

struct list *store_clusters(struct store *s)
{
    return &s->clusters;
}

struct list *store_nodes(struct store *s)
{
    return &s->nodes;
}

struct cluster *store_cluster(struct store *s, struct str arn)
{
    return map_get_str(&s->clusters_by_arn, arn);
}

/* A new cluster gets its UUID after it has been added. */
struct cluster *store_cluster_by_uuid(struct store *s, struct str uuid)
{
    if (s->clusters_by_uuid.n != s->clusters_by_arn.n)
        list_each(node, &s->clusters) {
            struct cluster *c = list_item(node, struct cluster, node);

            if (c->uuid)
                (void)map_set(&s->clusters_by_uuid, c->uuid, strlen(c->uuid), c);
        }
    return map_get_str(&s->clusters_by_uuid, uuid);
}

struct cluster *store_cluster_named(struct store *s, struct str name)
{
    list_each(node, &s->clusters) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (str_is(name, c->name))
            return c;
    }
    return NULL;
}

/* One at a time: the newest, if any. */
struct operation *store_active_operation(struct store *s, const struct cluster *c)
{
    (void)s;
    return c->newest && c->newest->state <= OPERATION_IN_PROGRESS ? c->newest : NULL;
}

struct node *store_node(struct store *s, struct str name)
{
    return map_get_str(&s->nodes_by_name, name);
}

char *store_process_id(const struct process *p)
{
    return mem_printf("%s/%s-%d", p->cluster->uuid, store_process_kind_name(p->kind), p->node_id);
}

const struct cluster_spec *cluster_get_spec(const struct cluster *c)
{
#ifdef KLAMM_EAGER_CHECKS
    struct cluster_spec fresh;

    cluster_spec_parse(c->spec, &fresh);
    INVARIANT(memcmp((const char *)&fresh, (const char *)&c->parsed, sizeof(fresh)) == 0);
#endif
    return &c->parsed;
}

void store_replace_spec(struct cluster *c, json_t *spec)
{
    json_decref((json_t *)(uintptr_t)c->spec);
    c->spec = spec;
    cluster_spec_parse(spec, &c->parsed);
}

void store_set_spec(struct cluster *c, const char *path, json_t *value)
{
    store_replace_spec(c, cluster_spec_copy_with(c->spec, path, value));
}

struct cluster *store_cluster_new(struct store *s, const char *arn, const char *name, json_t *spec,
                                  json_t *tags)
{
    struct cluster *c = mem_new(struct cluster);

    c->store = s;
    c->arn = mem_strdup(arn);
    c->name = mem_strdup(name);
    store_replace_spec(c, spec);
    c->tags = tags;
    c->scaling = json_object();
    list_init(&c->processes);
    list_init(&c->rebalancing);
    list_push(&s->clusters, &c->node);
    (void)map_set(&s->clusters_by_arn, arn, strlen(arn), c);
    agenda_add(&s->marks.clusters, &c->agenda);
    return c;
}

struct process *store_process_new(struct cluster *c, enum process_kind kind, int32_t node_id)
{
    struct process *p = mem_new(struct process);

    p->cluster = c;
    p->kind = kind;
    p->node_id = node_id;
    list_push(&c->processes, &p->node);
    placement_discard(c->store);
    return p;
}

struct node *store_node_new(struct store *s, const char *name, const char *zone)
{
    struct node *n = mem_new(struct node);

    n->name = mem_strdup(name);
    n->zone = mem_strdup(zone);
    list_push(&s->nodes, &n->node);
    (void)map_set(&s->nodes_by_name, n->name, strlen(n->name), n);
    agenda_add(&s->marks.nodes, &n->agenda);
    s->marks.has_capacity = true;
    return n;
}

void process_forget(struct process *p)
{
    placement_set_host(p, NULL);
    p->cluster->store->marks.has_orphans = true;
    list_remove(&p->node);
    mem_free(p->zone);
    mem_free(p->subnet_id);
    mem_free(p->address);
    mem_free(p->reason);
    mem_free(p->said);
    mem_free(p->told.host);
    mem_free(p->hour);
    mem_free(p->view);
    json_decref(p->problems);
    mem_free(p);
}

void cluster_forget(struct cluster *c)
{
    while (!list_empty(&c->processes))
        process_forget(list_item(c->processes.next, struct process, node));
    list_remove(&c->node);
    list_remove(&c->rebalancing);
    (void)map_remove(&c->store->clusters_by_arn, c->arn, strlen(c->arn));
    if (c->uuid)
        (void)map_remove(&c->store->clusters_by_uuid, c->uuid, strlen(c->uuid));
    agenda_remove(&c->store->marks.clusters, &c->agenda);
    c->store->marks.has_orphans = true;
    mem_free(c->arn);
    mem_free(c->name);
    mem_free(c->uuid);
    mem_free(c->kafka_id);
    mem_free(c->current_version);
    mem_free(c->state_code);
    mem_free(c->state_message);
    mem_free(c->scaling_refusal);
    mem_free(c->told.code);
    mem_free(c->told.message);
    mem_free(c->told.policy_version);
    mem_free(c->told.growth);
    json_decref(c->told.tags);
    mem_free(c->policy);
    mem_free(c->policy_version);
    store_replace_spec(c, NULL);
    json_decref(c->tags);
    json_decref(c->rebalance);
    json_decref(c->verification);
    json_decref(c->scaling);
    json_decref(c->handed);
    mem_free(c);
}

void node_forget(struct node *n)
{
    list_remove(&n->node);
    mem_free(n->name);
    mem_free(n->zone);
    mem_free(n);
}
