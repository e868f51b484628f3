#include "controlplane/fleet/prove.h"

#include "common/clock.h"
#include "common/log.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/store/marks.h"

enum { PAUSE_MS = 1000, LATER_MS = 5000 };

/* Of one process and restart, from its first request to the last. */
struct proof {
    struct list node; /* fleet->proofs */
    struct fleet *fleet;
    char *id;
    int64_t restart, again_ms; /* again_ms: not before then */
    bool asked;
};

static void proof_free(struct proof *q)
{
    list_remove(&q->node);
    mem_free(q->id);
    mem_free(q);
}

void proofs_done(struct fleet *f)
{
    while (!list_empty(&f->proofs))
        proof_free(list_item(f->proofs.next, struct proof, node));
}

/* The one of `id`, for this restart; what an earlier one was asked for, nobody waits for any more. */
static struct proof *proof_of(struct fleet *f, const char *id, int64_t restart)
{
    struct proof *q;

    list_each(node, &f->proofs) {
        q = list_item(node, struct proof, node);
        if (strcmp(q->id, id) == 0 && q->restart == restart)
            return q;
    }
    q = mem_new(struct proof);
    *q = (struct proof){ .fleet = f, .id = mem_strdup(id), .restart = restart };
    list_push(&f->proofs, &q->node);
    return q;
}

static void note_failure(struct process *p, const json_t *answer)
{
    const char *message = json_string_value(json_object_get(answer, "message"));
    OWNED_MEM char *reason =
        mem_printf("the process is running, but a test request of %d KiB failed: %s", ASK_PROOF_BYTES / 1024,
                   message && *message ? message : json_string_value(json_object_get(answer, "error")));

    p->proofs++;
    store_set_text(&p->reason, reason);
    log_event(LOG_WARN, "process_unproven", "name=%s node_id=%d try=%d reason=\"%s\"", p->cluster->name,
              p->node_id, p->proofs, reason);
}

static void on_answer(void *ctx, const json_t *answer)
{
    struct proof *q = ctx;
    struct fleet *f = q->fleet;
    struct process *p = store_process(f->store, str_of(q->id));
    bool current = p && p->restart == q->restart;

    if (current && json_object_get(answer, "error")) {
        note_failure(p, answer);
        q->asked = false;
        q->again_ms = clock_mono_ms() + PAUSE_MS;
    } else {
        if (current)
            p->proven = p->restart;
        proof_free(q);
    }
    marks_add_cluster(p ? p->cluster : NULL);
}

int64_t prove(struct fleet *f, struct process *p)
{
    const struct node *n = store_node(f->store, str_of(p->host));
    OWNED_MEM char *id = store_process_id(p);
    struct ask a = { .action = ASK_PROVE };
    int64_t now_ms = clock_mono_ms();
    struct proof *q;

    if (n && n->heard && !n->proves) {
        p->proven = p->restart;
        return 0;
    }
    q = proof_of(f, id, p->restart);
    if (q->asked)
        return LATER_MS; /* its answer wakes the fleet */
    if (now_ms < q->again_ms)
        return q->again_ms - now_ms;
    q->asked = true;
    (void)asks_new(&f->asks, p, &a, on_answer, q);
    return LATER_MS;
}
