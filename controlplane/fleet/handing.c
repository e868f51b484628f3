#include "controlplane/fleet/handing.h"

#include "common/clock.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/security/admission.h"

enum { AWAY_MS = 3000 };

struct handing {
    struct list node;
    char *arn;
    struct event *timer;
    void (*done)(void *ctx);
    void *ctx;
};

void handing_cancel(struct handing *h)
{
    list_remove(&h->node);
    event_free(h->timer);
    mem_free(h->arn);
    mem_free(h);
}

static void end(struct handing *h)
{
    void (*done)(void *ctx) = h->done;
    void *ctx = h->ctx;

    handing_cancel(h);
    done(ctx);
}

static void on_timer(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    end(ctx);
}

struct handing *handing_wait(struct fleet *f, const struct cluster *c, void (*done)(void *ctx),
                             void *ctx)
{
    static const struct timeval longest = { HANDING_S, 0 };
    struct handing *h = mem_new(struct handing);

    *h = (struct handing){ .arn = mem_strdup(c->arn), .done = done, .ctx = ctx };
    h->timer = evtimer_new(f->base, on_timer, h);
    event_add(h->timer, &longest);
    list_push(&f->handings, &h->node);
    fleet_wake(f);
    return h;
}

/* Between two polls an agent is not connected, and there all the same. */
static bool is_there(const struct node *n)
{
    return n && !n->removed_ms &&
           (fleet_node_connected(n) || clock_mono_ms() - n->silent_since_ms < AWAY_MS);
}

static bool is_awaited(struct fleet *f, const struct process *p)
{
    return p->kind == PROCESS_BROKER && p->wanted == WANTED_RUN && p->seen == SEEN_RUNNING &&
           is_there(store_node(f->store, str_of(p->host)));
}

static bool has_all(struct fleet *f, struct cluster *c)
{
    int64_t revision = identities_revision(f->store, c);

    if (!admission_is_current(f->store, c, clock_wall_ms()))
        return false;
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (is_awaited(f, p) && p->files_revision < revision)
            return false;
    }
    return true;
}

void handings_look(struct fleet *f)
{
    list_each (node, &f->handings) {
        struct handing *h = list_item(node, struct handing, node);
        struct cluster *c = store_cluster(f->store, str_of(h->arn));

        if (!c || has_all(f, c))
            end(h);
    }
}

void handings_done(struct fleet *f)
{
    while (!list_empty(&f->handings))
        handing_cancel(list_item(f->handings.next, struct handing, node));
}
