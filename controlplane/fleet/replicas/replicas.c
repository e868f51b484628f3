#include "controlplane/fleet/replicas/replicas.h"

#include <string.h>

#include "api/agent/cluster_view.h"
#include "api/agent/replicas.h"
#include "common/clock.h"
#include "controlplane/fleet/replicas/replica_events.h"
#include "controlplane/fleet/replicas/verification.h"
#include "controlplane/store/placement.h"

static bool is_broker_on(const struct process *p, const struct node *n)
{
    return p && p->kind == PROCESS_BROKER && strcmp(p->host, n->name) == 0;
}

static err_t record_events(struct store *s, struct process *p, const json_t *seen, struct why *reterr)
{
    const json_t *events = json_object_get(seen, "replicaEvents");
    bool are_stopped = json_is_true(json_object_get(seen, "writesStopped"));
    /* A volume whose broker is not to run is not guarded, so its agent says nothing about it. */
    bool writes_changed = p->wanted == WANTED_RUN && (!p->writes_known || p->writes_stopped != are_stopped);

    if (!writes_changed && !replica_events_are_new(p, events))
        return ERR_OK;
    store_begin(s);
    replica_events_record(s, p, events, clock_wall_ms());
    if (writes_changed)
        replica_events_note_writes(s, p, are_stopped);
    return store_commit(s, reterr);
}

static void take_view(struct process *p, const json_t *view)
{
    if (view && !p->view)
        p->view = mem_new(struct cluster_view);
    if (view && cluster_view_decode(view, clock_mono_ms(), p->view))
        return;
    mem_free(p->view);
    p->view = NULL;
}

err_t replicas_take_report(struct store *s, const struct node *n, const json_t *processes, bool *ret_changed,
                           struct why *reterr)
{
    err_t e = ERR_OK;

    *ret_changed = false;
    for (size_t i = 0; i < json_array_size(processes) && !e; i++) {
        const json_t *seen = json_array_get(processes, i), *problems = json_object_get(seen, "problems");
        const char *id = json_string_value(json_object_get(seen, "id"));
        struct process *p = id ? store_process(s, str_of(id)) : NULL;

        if (!is_broker_on(p, n))
            continue;
        store_set_json(&p->problems, replica_problems_new(problems, json_object_get(problems, "replicas")));
        take_view(p, json_object_get(seen, "view"));
        p->is_down = json_is_true(json_object_get(seen, "down"));
        *ret_changed |= verification_take_report(p, json_object_get(seen, "verification"));
        e = record_events(s, p, seen, reterr);
    }
    return e;
}

static void add_process(json_t *all, const struct process *p)
{
    json_t *o = json_pack("{so* so*}", "lastEvent", replica_events_acknowledge(p), "verification",
                          verification_of_process(p));
    OWNED_MEM char *id = store_process_id(p);

    if (json_object_size(o))
        json_object_set(all, id, o);
    json_decref(o);
}

json_t *replicas_of_node(struct store *s, const struct node *n)
{
    json_t *all = json_object();

    for (struct process *p = placement_first_on(s, n->name); p; p = p->next_on_host)
        if (p->kind == PROCESS_BROKER)
            add_process(all, p);
    return all;
}
