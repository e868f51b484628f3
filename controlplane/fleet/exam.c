#include "controlplane/fleet/exam.h"

#include "common/clock.h"
#include "common/net.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/network/seats.h"

enum { GONE_MS = 1000 };

struct question {
    struct list node; /* exam.open */
    struct exam *exam;
    struct pending *pending;
    char *host;
    int64_t asked_ms;
};

struct exam {
    struct fleet *fleet;
    struct list open;
    struct event *look; /* who has gone meanwhile */
    struct event *over; /* when all have answered */
    json_t *told;
    void (*done)(void *ctx, const json_t *told);
    void *ctx;
};

/* An agent asks for more at once after each answer; one that does not has ended. */
static bool is_there(const struct node *n)
{
    return n && (n->session || clock_mono_ms() - n->silent_since_ms < GONE_MS);
}

/* --- what a node has to look at --- */

struct list_of {
    struct store *store;
    const struct config *config;
    const struct node *node;
    json_t *dial, *names, *ask;
};

/* Other nodes are reached where their processes listen. */
static void add_dial(struct list_of *l, const struct process *p, const struct seat *t)
{
    OWNED_MEM char *what = mem_printf("%s %d of %s on node %s", store_process_kind_name(p->kind),
                                      p->node_id, p->cluster->name, p->host);

    if (p->seen == SEEN_RUNNING && strcmp(p->host, l->node->name) != 0 &&
        json_array_size(l->dial) < EXAM_DIALS_MAX)
        json_array_append_new(l->dial, json_pack("{s:s, s:s, s:s, s:i}", "what", what, "node",
                                                 p->host, "address", t->host, "port",
                                                 seats_port(t, listeners_port(p))));
}

/* Where a node is called by a name, that may lead anywhere. */
static void add_name(struct list_of *l, const struct process *p, const struct seat *t)
{
    bool told = net_family(t->advertised);
    OWNED_BUF name = { 0 };

    if (p->kind != PROCESS_BROKER || !l->config->domain || json_array_size(l->names) == EXAM_NAMES_MAX)
        return;
    listeners_host(p, t, l->config->domain, &name);
    json_array_append_new(l->names, json_pack("{s:s, s:s}", "name", buf_text(&name), "address",
                                              told ? t->advertised : ""));
}

/* The first of its brokers whose agent can ask it, for the whole cluster. */
static const struct process *speaker_of(struct store *s, struct cluster *c)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct node *n = store_node(s, str_of(p->host));

        if (p->kind == PROCESS_BROKER && p->seen == SEEN_RUNNING && is_there(n) && n->examines)
            return p;
    }
    return NULL;
}

static void add_cluster(struct list_of *l, struct cluster *c)
{
    const struct process *speaker = speaker_of(l->store, c);

    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        struct seat t;

        if (p->wanted != WANTED_RUN || !seats_find(l->store, p, &t))
            continue;
        add_dial(l, p, &t);
        add_name(l, p, &t);
    }
    if (speaker && strcmp(speaker->host, l->node->name) == 0) {
        OWNED_MEM char *id = store_process_id(speaker);

        json_array_append_new(l->ask, json_string(id));
    }
}

/* Processes speak with those of their own cluster. */
static bool has_part_in(struct cluster *c, const struct node *n)
{
    list_each (node, &c->processes)
        if (strcmp(list_item(node, struct process, node)->host, n->name) == 0)
            return true;
    return false;
}

json_t *exam_of_node(struct store *s, const struct config *config, const struct node *n)
{
    struct list_of l = { s, config, n, json_array(), json_array(), json_array() };
    json_t *subnets = json_array();

    list_each (node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (c->state != CLUSTER_DELETING && has_part_in(c, n))
            add_cluster(&l, c);
    }
    for (unsigned i = 0; i < config->subnets_n; i++)
        if (config->network == CONFIG_ADDRESSES && strcmp(config->subnets[i].zone, n->zone) == 0)
            json_array_append_new(subnets, json_string(config->subnets[i].cidr));
    return json_pack("{s:o, s:o, s:s, s:o, s:o}", "dial", l.dial, "names", l.names, "namesDir",
                     config->names_dir ? config->names_dir : "", "subnets", subnets, "ask", l.ask);
}

/* --- asking --- */

static void question_free(struct question *q)
{
    list_remove(&q->node);
    mem_free(q->host);
    mem_free(q);
}

/* The way there and back takes its time, so two bounds are known. */
static int64_t ahead_ms(const json_t *answer, int64_t asked_ms, int64_t now_ms)
{
    const json_t *began = json_object_get(answer, "begunMs"),
                 *ended = json_object_get(answer, "endedMs");
    int64_t most = json_integer_value(began) - asked_ms, least = json_integer_value(ended) - now_ms;

    if (!json_is_integer(began) || !json_is_integer(ended))
        return 0;
    return least > 0 ? least : most < 0 ? most : 0;
}

static void on_answer(void *ctx, const json_t *answer)
{
    static const struct timeval now = { 0, 0 };
    struct question *q = ctx;
    struct exam *e = q->exam;
    json_t *told = json_copy((json_t *)(uintptr_t)answer);

    json_object_set_new(told, "aheadMs",
                        json_integer(ahead_ms(answer, q->asked_ms, clock_wall_ms())));
    json_object_set_new(e->told, q->host, told);
    question_free(q);
    if (list_empty(&e->open))
        event_add(e->over, &now);
}

static void look_for_gone(evutil_socket_t fd, short what, void *ctx)
{
    static const struct timeval now = { 0, 0 };
    struct exam *e = ctx;

    (void)fd;
    (void)what;
    list_each (node, &e->open) {
        struct question *q = list_item(node, struct question, node);

        if (is_there(store_node(e->fleet->store, str_of(q->host))))
            continue;
        asks_cancel(q->pending);
        question_free(q);
    }
    if (list_empty(&e->open))
        event_add(e->over, &now);
}

static void exam_free(struct exam *e)
{
    event_free(e->look);
    event_free(e->over);
    json_decref(e->told);
    mem_free(e);
}

static void on_over(evutil_socket_t fd, short what, void *ctx)
{
    struct exam *e = ctx;

    (void)fd;
    (void)what;
    e->done(e->ctx, e->told);
    exam_free(e);
}

static void ask_node(struct exam *e, struct fleet *f, struct node *n)
{
    struct ask a = { .action = ASK_EXAMINE, .exam = exam_of_node(f->store, f->config, n) };
    struct question *q = mem_new(struct question);

    if (!f->config->enforce_security_groups)
        json_object_set_new(a.exam, "firewall", firewalls_resolve(&f->firewalls, n, NULL));
    *q = (struct question){ .exam = e, .host = mem_strdup(n->name), .asked_ms = clock_wall_ms() };
    list_push(&e->open, &q->node);
    q->pending = fleet_ask_node(f, n, EXAM_MS, &a, on_answer, q);
    if (!q->pending)
        question_free(q);
}

struct exam *exam_new(struct fleet *f, void (*done)(void *ctx, const json_t *told), void *ctx)
{
    static const struct timeval now = { 0, 0 }, often = { 0, GONE_MS * 1000 / 2 };
    struct exam *e = mem_new(struct exam);

    *e = (struct exam){ .fleet = f, .told = json_object(), .done = done, .ctx = ctx };
    list_init(&e->open);
    e->over = evtimer_new(f->base, on_over, e);
    e->look = event_new(f->base, -1, EV_PERSIST, look_for_gone, e);
    event_add(e->look, &often);
    list_each (node, store_nodes(f->store))
        ask_node(e, f, list_item(node, struct node, node));
    if (list_empty(&e->open))
        event_add(e->over, &now);
    return e;
}

void exam_cancel(struct exam *e)
{
    while (!list_empty(&e->open)) {
        struct question *q = list_item(e->open.next, struct question, node);

        asks_cancel(q->pending);
        question_free(q);
    }
    exam_free(e);
}
