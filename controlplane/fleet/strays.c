#include "controlplane/fleet/strays.h"

#include <stdlib.h>

#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/temporary.h"

enum { BROKERS_MAX = 1000000 };

static bool runs(const char *state)
{
    return strcmp(state, "running") == 0 || strcmp(state, "starting") == 0;
}

void strays_note(struct store *s, json_t **list, const json_t *seen)
{
    if (!store_generation(s) || !runs(json_get_text_or_empty(seen, "state")))
        return;
    if (!*list)
        *list = json_array();
    json_array_append_new(*list, json_pack("{s:s, s:s, s:s, s:s}", "id", json_get_text_or_empty(seen, "id"),
                                           "state", json_get_text_or_empty(seen, "state"), "cluster",
                                           json_get_text_or_empty(seen, "cluster"), "address",
                                           json_get_text_or_empty(seen, "address")));
}

json_t *strays_of(struct store *s, const char *node)
{
    return json_object_get(store_strays(s), node);
}

static bool has(const json_t *list, const char *id)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_get_text_or_empty(json_array_get(list, i), "id"), id) == 0)
            return true;
    return false;
}

/* "<uuid>/broker-7" of a cluster that is known: brokers to come have higher ids. */
static bool keep_id_free(struct store *s, const char *id)
{
    const char *slash = strchr(id, '/');
    long number = slash && strncmp(slash, "/broker-", 8) == 0 ? strtol(slash + 8, NULL, 10) : 0;
    struct cluster *c = store_cluster_by_uuid(s, str_make(id, strcspn(id, "/")));

    if (!c || number <= act_last_broker_id(c) || number > BROKERS_MAX || broker_id_is_temporary(number))
        return false;
    act_keep_broker_id(c, (int32_t)number);
    store_put_cluster(s, c);
    return true;
}

/* What is new among them is told; what runs elsewhere by now is to be stopped here. */
static void take(const struct act *a, struct node *n, const json_t *stray)
{
    const char *id = json_get_text_or_empty(stray, "id");
    const struct process *p = store_process(a->store, str_of(id));

    log_event(LOG_WARN, "process_unknown", "node=%s id=%s cluster=\"%s\" reason=\"%s\"", n->name, id,
              json_get_text_or_empty(stray, "cluster"),
              p ? "the process now runs on another node, so it is being stopped on this one"
                : "the process is not in the backup that klammd was restored from");
    if (p) {
        n->revision = store_next_revision(a->store);
        store_put_node(a->store, n);
    } else {
        (void)keep_id_free(a->store, id);
    }
}

err_t strays_keep(const struct act *a, const struct node *n, json_t *list, bool *ret_changed,
                  struct why *reterr)
{
    json_t *before = strays_of(a->store, n->name);
    bool begun = false;

    if (!store_generation(a->store))
        return ERR_OK;
    json_incref(before);

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *stray = json_array_get(list, i);

        if (has(before, json_get_text_or_empty(stray, "id")))
            continue;
        if (!begun)
            store_begin(a->store);
        begun = true;
        take(a, store_node(a->store, str_of(n->name)), stray);
    }
    json_object_set_new(store_strays(a->store), n->name, list ? list : json_array());
    if (!json_equal(before, strays_of(a->store, n->name))) /* the deletion of objects waits for strays */
        store_marks(a->store)->has_orphans = true;
    json_decref(before);
    *ret_changed |= begun;
    return begun ? store_commit(a->store, reterr) : ERR_OK;
}

bool strays_are_unknown(struct store *s, struct why *reterr)
{
    if (!store_is_fresh(s))
        return false;
    list_each (node, store_nodes(s)) {
        const struct node *n = list_item(node, struct node, node);

        if (n->removed_ms || strays_of(s, n->name))
            continue;
        (void)why(reterr, ERR_BUSY,
                  "klammd was restored from a backup, and node %s has not yet reported its processes",
                  n->name);
        return true;
    }
    return false;
}

bool strays_have_address(struct store *s, const char *address)
{
    const char *node;
    json_t *list;

    json_object_foreach (store_strays(s), node, list)
        for (size_t i = 0; i < json_array_size(list); i++)
            if (strcmp(json_get_text_or_empty(json_array_get(list, i), "address"), address) == 0)
                return true;
    return false;
}

bool strays_has_moved(const struct act *a, const struct process *p, const struct node *n,
                      const struct seen_process *s)
{
    const struct node *before = store_node(a->store, str_of(p->host));

    return store_generation(a->store) && strcmp(p->host, n->name) != 0 && runs(s->state) &&
           !n->removed_ms && (p->buried || !(before && before->heard)) && act_is_newer(a, p, s);
}

void strays_keep_drained(struct process *p)
{
    if (p->kind == PROCESS_BROKER && !process_is_temporary(p) && cluster_has_temporary(p->cluster) &&
        p->cluster->state == CLUSTER_UPDATING)
        p->wanted = WANTED_RUN;
}

void strays_move(const struct act *a, struct process *p, const struct node *n)
{
    log_event(LOG_WARN, "process_moved",
              "id=%s/%s-%d from=%s to=%s reason=\"it moved after the backup was taken\"", p->cluster->uuid,
              store_process_kind_name(p->kind), p->node_id, p->host, n->name);
    seats_move(a->store, a->config, p, n->name);
    store_set_text(&p->zone, n->zone);
    strays_keep_drained(p);
    p->seen = SEEN_STARTING;
    act_touch(a->store, p);
}

static bool runs_elsewhere(struct store *s, const struct process *p)
{
    OWNED_MEM char *id = store_process_id(p);
    const char *node;
    json_t *list;

    json_object_foreach (store_strays(s), node, list)
        if (has(list, id))
            return true;
    return false;
}

static bool are_all_buried(const struct act *a, struct cluster *c)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct node *n = store_node(a->store, str_of(p->host));

        if (!p->buried && p->wanted != WANTED_GONE && !(n && n->removed_ms))
            return false;
        if (p->buried && runs_elsewhere(a->store, p)) /* it was moved by a drain, not deleted */
            return false;
    }
    return true;
}

/* All its tombstones were obeyed already: nothing is left to be asked of anybody. */
static void forget(const struct act *a, struct cluster *c)
{
    static const char message[] =
        "klammd was restored from a backup, and the cluster was deleted after that backup was taken.";

    log_event(LOG_WARN, "cluster_was_deleted",
              "name=%s reason=\"klammd was restored from a backup, and the cluster was deleted after that "
              "backup was taken\"",
              c->name);
    list_each (node, &c->processes) {
        struct process *p = list_item(node, struct process, node);

        p->wanted = WANTED_GONE;
        p->seen = SEEN_GONE;
        store_put_process(a->store, p);
    }
    act_end_operation(a, c, OPERATION_FAILED, "ClusterDeleted", message);
    (void)act_new_operation(a, c, "DELETE_CLUSTER");
    c->state = CLUSTER_DELETING;
    act_set_state(a->store, c, "ClusterDeleted", message);
}

/* T5 */
static bool may_have_moved(struct store *s, const struct process *p)
{
    return (store_is_fresh(s) && runs_elsewhere(s, p)) || strays_are_unknown(s, NULL);
}

bool strays_bury(const struct act *a, struct process *p, bool *stored)
{
    if (!store_generation(a->store))
        return false;
    p->buried = true;
    if (p->wanted == WANTED_GONE)
        return false;
    if (p->cluster->lives)
        return may_have_moved(a->store, p);
    if (!are_all_buried(a, p->cluster))
        return true;
    if (!*stored)
        store_begin(a->store);
    *stored = true;
    forget(a, p->cluster);
    return true;
}
