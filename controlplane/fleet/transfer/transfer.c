#include "controlplane/fleet/transfer/transfer.h"

#include <string.h>

#include "api/agent/messages.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/log.h"
#include "common/mem.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/transfer/leftovers.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/touch.h"

/* A record: {phase, from, to, generation, wanted, cancel, failures, reason}. `wanted` is the desired state of
 * the second volume; it is stored because the volume may have to be deleted after the cluster. */

json_t *transfer_all(struct store *s)
{
    return store_document(s, DOCUMENT_TRANSFERS, "");
}

static json_t *record_of(struct store *s, const struct process *p)
{
    OWNED_MEM char *id = store_process_id(p);

    return json_object_get(transfer_all(s), id);
}

/* Takes over `record`; NULL removes it. */
static void put(struct store *s, const char *id, json_t *record)
{
    json_t *all = transfer_all(s) ? json_copy(transfer_all(s)) : json_object();
    const struct process *p = store_process(s, str_of(id));

    marks_note_cluster_change(p ? p->cluster : NULL);
    if (record)
        json_object_set_new(all, id, record);
    else
        json_object_del(all, id);
    store_put_document(s, DOCUMENT_TRANSFERS, "", all);
}

bool transfer_is_supported(const struct node *n)
{
    return n->transfers;
}

void transfer_begin(struct store *s, const struct process *p, const char *to)
{
    OWNED_MEM char *id = store_process_id(p);
    OWNED_MEM char *voters = mem_printf("%d@%s:%d", p->node_id, p->address, LISTENERS_CONTROLLER_PORT);
    const struct wanted_process w = { .id = id,
                                      .cluster_id = p->cluster->kafka_id,
                                      .cluster_name = p->cluster->name,
                                      .kind = (char[]){ "controller" },
                                      .zone = p->zone,
                                      .address = p->address,
                                      .voters = voters,
                                      .node_id = p->node_id,
                                      .port = listeners_port(p),
                                      .stopped = true };

    INVARIANT(p->kind == PROCESS_CONTROLLER && strcmp(p->host, to) != 0);
    put(s, id,
        json_pack("{s:i, s:s, s:s, s:I, s:o}", "phase", PHASE_WAIT, "from", p->host, "to", to, "generation",
                  (json_int_t)store_generation(s), "wanted", wanted_encode(&w)));
}

void transfer_cancel(struct store *s, const struct process *p)
{
    OWNED_MEM char *id = store_process_id(p);
    json_t *record = json_deep_copy(record_of(s, p));

    if (!record)
        return;
    json_object_set_new(record, "cancel", json_true());
    put(s, id, record);
}

bool transfer_is_active(struct store *s, const struct process *p, struct why *ret)
{
    OWNED_MEM char *id = store_process_id(p);
    const json_t *record = record_of(s, p);
    struct transfer_view v;
    struct why doing;

    if (!record || json_get_int(record, "phase") == PHASE_FAILED) {
        (void)why(ret, ERR_AGAIN, "%s",
                  record ? json_get_text_or_empty(record, "reason") : "the move was interrupted");
        return false;
    }
    transfer_look(s, id, &v);
    (void)transfer_decide(&v, &doing);
    (void)why(ret, ERR_AGAIN, "Moving controller %d from node %s to node %s: %.100s%s%.150s.", p->node_id,
              json_get_text_or_empty(record, "from"), json_get_text_or_empty(record, "to"),
              *doing.text ? doing.text : "waiting for the agents of both nodes",
              *json_get_text_or_empty(record, "reason") ? ". The previous attempt ended because " : "",
              json_get_text_or_empty(record, "reason"));
    return true;
}

const char *transfer_other_node(struct store *s, const struct process *p)
{
    const json_t *record = record_of(s, p);

    if (!record || json_get_int(record, "phase") == PHASE_FAILED)
        return NULL;
    return json_get_text_or_empty(record, json_get_int(record, "phase") < PHASE_START ? "to" : "from");
}

static struct transfer_side look_at_node(struct store *s, const char *name, const char *id)
{
    const struct node *n = store_node(s, str_of(name));

    return (struct transfer_side){ .removed = !n || n->removed_ms,
                                   .has_leftover = leftovers_have(s, name, id) };
}

static bool are_others_running(const struct process *p)
{
    list_each (node, &p->cluster->processes) {
        const struct process *other = list_item(node, struct process, node);

        if (other != p && other->kind == PROCESS_CONTROLLER &&
            (other->wanted != WANTED_RUN || other->seen != SEEN_RUNNING))
            return false;
    }
    return true;
}

void transfer_look(struct store *s, const char *id, struct transfer_view *ret)
{
    const json_t *record = json_object_get(transfer_all(s), id);
    const struct process *p = store_process(s, str_of(id));

    *ret = (struct transfer_view){
        .phase = (enum transfer_phase)json_get_int(record, "phase"),
        .source = look_at_node(s, json_get_text_or_empty(record, "from"), id),
        .target = look_at_node(s, json_get_text_or_empty(record, "to"), id),
        .deleted = !p || p->wanted == WANTED_GONE,
        .restored = json_get_int(record, "generation") != store_generation(s),
        .cancelled = json_is_true(json_object_get(record, "cancel")),
        .running = p && p->wanted == WANTED_RUN && p->seen == SEEN_RUNNING,
        .stopped = p && p->wanted == WANTED_STOPPED && p->seen == SEEN_STOPPED,
        .others_running = p && are_others_running(p),
        .failures = (int)json_get_int(record, "failures"),
    };
}

static void want(struct store *s, struct process *p, enum process_wanted wanted)
{
    p->wanted = wanted;
    if (wanted == WANTED_RUN)
        p->seen = SEEN_STARTING;
    store_touch_process(s, p);
}

static void advance(struct store *s, const struct config *config, struct process *p, enum transfer_phase from,
                    json_t *record)
{
    json_t *wanted = json_object_get(record, "wanted");
    const char *to = json_get_text_or_empty(record, "to");

    if (from == PHASE_WAIT)
        want(s, p, WANTED_STOPPED);
    if (from == PHASE_STOP)
        json_object_set_new(wanted, "revision", json_integer(store_touch_node(s, store_node(s, str_of(to)))));
    if (from == PHASE_COPY) {
        seats_move(s, config, p, to);
        json_object_del(record, "reason");
        want(s, p, WANTED_RUN);
    }
    if (from == PHASE_START)
        leftovers_add(s, json_get_text_or_empty(record, "from"), wanted);
    json_object_set_new(record, "phase", json_integer((json_int_t)from + 1));
}

static void go_back(struct store *s, struct process *p, enum transfer_phase from, const json_t *record,
                    bool deletes)
{
    if (deletes && (from == PHASE_COPY || from == PHASE_START))
        leftovers_add(s, json_get_text_or_empty(record, from == PHASE_COPY ? "to" : "from"),
                      json_object_get(record, "wanted"));
    if (p && p->wanted == WANTED_STOPPED && (from == PHASE_STOP || from == PHASE_COPY))
        want(s, p, WANTED_RUN);
}

err_t transfer_act(struct store *s, const struct config *config, const char *id,
                   const struct transfer_view *v, enum transfer_action action, const char *reason,
                   struct why *reterr)
{
    json_t *record = json_deep_copy(json_object_get(transfer_all(s), id));
    struct process *p = store_process(s, str_of(id));
    bool ends = action == TRANSFER_DISCARD || action == TRANSFER_FORGET ||
                (action == TRANSFER_ADVANCE && v->phase == PHASE_CLEAN);

    store_begin(s);
    if (action == TRANSFER_ADVANCE) {
        advance(s, config, p, v->phase, record);
    } else {
        go_back(s, p, v->phase, record, action != TRANSFER_FORGET);
        json_object_set_new(record, "phase",
                            json_integer(action == TRANSFER_RETRY ? PHASE_WAIT : PHASE_FAILED));
        json_object_set_new(record, "failures", json_integer(v->failures + (v->copy_error ? 1 : 0)));
        json_object_set_new(record, "reason", json_string(reason));
    }
    log_event(action == TRANSFER_ADVANCE ? LOG_INFO : LOG_WARN, "controller_transfer",
              "id=%s from=%s to=%s phase=%d reason=\"%s\"", id, json_get_text_or_empty(record, "from"),
              json_get_text_or_empty(record, "to"), (int)json_get_int(record, "phase"), reason);
    put(s, id, ends ? NULL : json_incref(record));
    json_decref(record);
    return store_commit(s, reterr);
}

struct node *transfer_end(struct store *s, const char *id, bool target, int64_t *ret_revision)
{
    const json_t *record = json_object_get(transfer_all(s), id);
    const struct process *p = store_process(s, str_of(id));

    *ret_revision = target || !p ? json_get_int(json_object_get(record, "wanted"), "revision") : p->revision;
    return store_node(s, str_of(json_get_text_or_empty(record, target ? "to" : "from")));
}

json_t *transfer_wanted(struct store *s, const struct process *p, const struct node *n)
{
    const json_t *record = json_object_size(transfer_all(s)) ? record_of(s, p) : NULL;

    if (!record || json_get_int(record, "phase") != PHASE_COPY ||
        strcmp(json_get_text_or_empty(record, "to"), n->name) != 0 ||
        json_get_int(record, "generation") != store_generation(s))
        return NULL;
    return json_deep_copy(json_object_get(record, "wanted"));
}
