/* The versions of klamm that the components of the installation run. */
#include <string.h>

#include "common/json.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/fleet.h"
#include "controlplane/store/tasks.h"
#include "controlplane/store/reported.h"

static void count_component(json_t *versions, const char *component, const char *version)
{
    json_t *item;
    size_t i;

    json_array_foreach (versions, i, item) {
        json_t *count = json_object_get(item, "count");

        if (strcmp(json_get_text_or_empty(item, "component"), component) == 0 &&
            strcmp(json_get_text_or_empty(item, "version"), version) == 0) {
            json_integer_set(count, json_integer_value(count) + 1);
            return;
        }
    }
    item = json_pack("{s:s, s:s, s:i}", "component", component, "version", version, "count", 1);
    json_array_append_new(versions, item);
}

static const char *describe_version(struct doctor *d, const char *node_name, const char *reported)
{
    const struct node *n = store_node(d->store, str_of(node_name));

    return reported_describe_version(reported, n && fleet_node_connected(n));
}

static void count_processes(struct doctor *d, struct cluster *c, json_t *versions)
{
    list_each (at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);

        if (p->seen == SEEN_RUNNING || p->seen == SEEN_STARTING)
            count_component(versions, store_process_kind_name(p->kind),
                            describe_version(d, p->host, p->version));
    }
}

json_t *doctor_versions(struct doctor *d, const json_t *control_plane)
{
    const json_t *members = json_object_get(control_plane, "members");
    json_t *versions = json_array();

    if (!json_array_size(members))
        count_component(versions, "klammd", version_text());
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        bool is_up = strcmp(json_get_text_or_empty(member, "state"), "DOWN") != 0;

        count_component(versions, "klammd",
                        reported_describe_version(json_get_text_or_empty(member, "version"), is_up));
    }
    list_each (at, store_nodes(d->store)) {
        const struct node *n = list_item(at, struct node, node);

        if (!n->removed_ms)
            count_component(versions, "agent", describe_version(d, n->name, n->version));
    }
    list_each (at, store_clusters(d->store))
        count_processes(d, list_item(at, struct cluster, node), versions);
    list_each (at, store_owners(d->store)) {
        const struct task_owner *o = list_item(at, struct task_owner, node);

        for (int i = 0; i < o->tasks_n; i++)
            if (o->tasks[i]->host)
                count_component(versions, o->kind->name,
                                describe_version(d, o->tasks[i]->host, o->tasks[i]->version));
    }
    return versions;
}
