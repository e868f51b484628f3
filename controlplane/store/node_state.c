#include "controlplane/store/node_state.h"

#include <stdarg.h>
#include <stdio.h>

#include "controlplane/store/event.h"

enum { ID_BYTES = 300, MESSAGE_BYTES = 1024 };

static const char *const maintenance_names[] = { "NONE", "ENTERING", "ACTIVE", "LEAVING" };
static const char *const drain_names[] = { "NONE", "RUNNING", "DONE" };

static unsigned parse_name(const json_t *value, const char *const *names, unsigned n)
{
    const char *text = json_string_value(value);

    for (unsigned i = 0; text && i < n; i++)
        if (strcmp(text, names[i]) == 0)
            return i;
    return 0;
}

struct node_state node_state_get(struct store *s, const char *name)
{
    const json_t *document;

    document = store_document(s, DOCUMENT_NODE_STATE, name);
    return (struct node_state){
        .cordoned = json_is_true(json_object_get(document, "cordoned")),
        .maintenance = (enum node_maintenance)parse_name(json_object_get(document, "maintenance"),
                                                         maintenance_names, ARRAY_LEN(maintenance_names)),
        .drain = (enum node_drain)parse_name(json_object_get(document, "drain"), drain_names,
                                             ARRAY_LEN(drain_names)),
    };
}

void node_state_put(struct store *s, const char *name, struct node_state state)
{
    if (!state.cordoned && state.maintenance == NODE_MAINTENANCE_NONE && state.drain == NODE_DRAIN_NONE) {
        store_put_document(s, DOCUMENT_NODE_STATE, name, NULL);
        return;
    }
    store_put_document(s, DOCUMENT_NODE_STATE, name,
                       json_pack("{s:b, s:s, s:s}", "cordoned", state.cordoned, "maintenance",
                                 maintenance_names[state.maintenance], "drain", drain_names[state.drain]));
}

const char *node_state_closed_reason(struct store *s, const char *name)
{
    struct node_state state = node_state_get(s, name);

    if (state.maintenance != NODE_MAINTENANCE_NONE)
        return "in maintenance";
    if (state.drain == NODE_DRAIN_RUNNING)
        return "being drained";
    return state.cordoned || state.drain == NODE_DRAIN_DONE ? "cordoned" : NULL;
}

bool node_state_in_maintenance(struct store *s, const char *name)
{
    return node_state_get(s, name).maintenance != NODE_MAINTENANCE_NONE;
}

const struct process *node_state_process_in_maintenance(struct store *s, const struct cluster *c)
{
    for (struct list *at = c->processes.next; at != &c->processes; at = at->next) {
        const struct process *p = list_item(at, struct process, node);

        if (p->seen != SEEN_GONE && node_state_in_maintenance(s, p->host))
            return p;
    }
    return NULL;
}

const char *node_state_cluster_state(struct store *s, const struct cluster *c)
{
    if (c->state == CLUSTER_ACTIVE && node_state_process_in_maintenance(s, c))
        return "MAINTENANCE";
    return store_cluster_state_name(c->state);
}

const char *node_state_name(struct node_state state)
{
    static const char *const names[] = { NULL, "ENTERING_MAINTENANCE", "IN_MAINTENANCE",
                                         "LEAVING_MAINTENANCE" };

    if (state.maintenance != NODE_MAINTENANCE_NONE)
        return names[state.maintenance];
    if (state.drain != NODE_DRAIN_NONE)
        return state.drain == NODE_DRAIN_RUNNING ? "DRAINING" : "DRAINED";
    return state.cordoned ? "CORDONED" : "IN_SERVICE";
}

char *node_state_events_key(const char *name)
{
    return mem_printf("node/%s", name);
}

static bool has_process_on(const struct cluster *c, const char *name)
{
    for (struct list *at = c->processes.next; at != &c->processes; at = at->next) {
        const struct process *p = list_item(at, struct process, node);

        if (p->seen != SEEN_GONE && strcmp(p->host, name) == 0)
            return true;
    }
    return false;
}

void node_state_put_event(struct store *s, const char *name, const char *type, const char *format, ...)
{
    OWNED_MEM char *key = node_state_events_key(name);
    char message[MESSAGE_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    store_put_event(s, key, type, json_pack("{s:s}", "node", name), "%s", message);
    list_each (at, store_clusters(s)) {
        const struct cluster *c = list_item(at, struct cluster, node);

        if (has_process_on(c, name))
            store_put_event(s, c->arn, type, json_pack("{s:s}", "node", name), "%s", message);
    }
}
