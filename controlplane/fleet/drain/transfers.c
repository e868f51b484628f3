#include "controlplane/fleet/drain/transfers.h"

#include <string.h>

#include "api/agent/transfer.h"
#include "common/clock.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/transfer/relay.h"
#include "controlplane/fleet/transfer/transfer.h"

enum { LOOK_MS = 1000, AGAIN_MS = 100, ANSWER_MS = 60000, NOT_READY_MAX = 100 };

struct copy {
    struct list node; /* fleet.copies */
    struct fleet *fleet;
    char *id;
    struct relay relay;
    struct pending *pending;
    struct why error;
    int not_ready;    /* answers with TRANSFER_NOT_READY so far */
    int64_t again_ms; /* when to repeat that request */
};

static struct copy *find(struct fleet *f, const char *id)
{
    list_each (node, &f->copies) {
        struct copy *c = list_item(node, struct copy, node);

        if (strcmp(c->id, id) == 0)
            return c;
    }
    return NULL;
}

static void copy_free(struct copy *c)
{
    if (c->pending)
        asks_cancel(c->pending);
    list_remove(&c->node);
    relay_done(&c->relay);
    mem_free(c->id);
    mem_free(c);
}

static void on_answer(void *ctx, const json_t *answer)
{
    const char *error = json_string_value(json_object_get(answer, "error"));
    struct copy *c = ctx;

    c->pending = NULL;
    if (error && strcmp(error, TRANSFER_NOT_READY) == 0 && ++c->not_ready < NOT_READY_MAX)
        c->again_ms = clock_mono_ms() + AGAIN_MS;
    else
        (void)relay_take(&c->relay, answer, &c->error);
    event_active(c->fleet->loop.wake, 0, 0);
}

static void continue_copy(struct fleet *f, struct copy *c, const char *id)
{
    struct ask a = { .action = ASK_TRANSFER };
    const struct node *n;
    int64_t revision;
    bool to_target;

    if (!c) {
        c = mem_new(struct copy);
        *c = (struct copy){ .fleet = f, .id = mem_strdup(id) };
        list_push(&f->copies, &c->node);
    }
    if (c->pending || clock_mono_ms() < c->again_ms)
        return;
    a.with = relay_request(&c->relay, &to_target);
    n = transfer_end(f->store, id, to_target, &revision);
    json_object_set_new(a.with, "revision", json_integer(revision));
    c->pending = asks_new_at(&f->asks, n->name, id, ANSWER_MS, &a, on_answer, c);
}

/* An agent is between two polls for a moment after each answer. */
static int64_t absent_ms(const struct node *n)
{
    return !n || n->session ? 0 : clock_mono_ms() - n->silent_since_ms + 1;
}

/* The last report of a disconnected agent does not show that its controller is still running. */
static bool are_controllers_connected(struct store *s, const struct process *p)
{
    list_each (node, &p->cluster->processes) {
        const struct process *other = list_item(node, struct process, node);

        if (other->kind == PROCESS_CONTROLLER &&
            absent_ms(store_node(s, str_of(other->host))) >= TRANSFER_ABSENT_MS_MAX)
            return false;
    }
    return true;
}

/* Sets `*active` if the transfer is still active. */
static err_t look(struct fleet *f, const char *id, bool *active, struct why *reterr)
{
    while (json_object_get(transfer_all(f->store), id)) {
        struct copy *c = find(f, id);
        struct why reason;
        enum transfer_action action;
        struct transfer_view v;
        int64_t revision;
        err_t e;

        transfer_look(f->store, id, &v);
        v.source.absent_ms = absent_ms(transfer_end(f->store, id, false, &revision));
        v.target.absent_ms = absent_ms(transfer_end(f->store, id, true, &revision));
        v.others_running =
            v.others_running && are_controllers_connected(f->store, store_process(f->store, str_of(id)));
        v.copied = c && c->relay.step == RELAY_DONE;
        v.copy_error = c && *c->error.text ? c->error.text : NULL;
        action = transfer_decide(&v, &reason);
        if (action == TRANSFER_NOTHING) {
            if (v.phase == PHASE_COPY)
                continue_copy(f, c, id);
            *active |= v.phase != PHASE_FAILED;
            return ERR_OK;
        }
        e = transfer_act(f->store, f->config, id, &v, action, reason.text, reterr);
        if (e)
            return e;
        if (c)
            copy_free(c);
    }
    return ERR_OK;
}

err_t transfers_look(struct fleet *f, int64_t *ret_again_ms, struct why *reterr)
{
    json_t *all = json_incref(transfer_all(f->store)), *record;
    bool active = false;
    const char *id;
    err_t e = ERR_OK;

    json_object_foreach (all, id, record)
        if (!e)
            e = look(f, id, &active, reterr);
    json_decref(all);
    *ret_again_ms = !active ? 0 : list_empty(&f->copies) ? LOOK_MS : AGAIN_MS;
    return e;
}

void transfers_done(struct fleet *f)
{
    list_each (node, &f->copies) {
        struct copy *c = list_item(node, struct copy, node);

        c->pending = NULL;
        copy_free(c);
    }
}
