#include "controlplane/fleet/agents.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/agent/heartbeat.h"
#include "api/agent/messages.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/act.h"
#include "controlplane/fleet/capacity/throughput.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/heartbeats.h"
#include "controlplane/fleet/network/reach.h"
#include "controlplane/fleet/network/relocations.h"
#include "controlplane/fleet/generation.h"
#include "controlplane/fleet/nodes/asking.h"
#include "controlplane/fleet/nodes/stop_requests.h"
#include "controlplane/fleet/objects/handout.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/fleet/replicas/replicas.h"
#include "controlplane/fleet/tasks/runner.h"
#include "controlplane/fleet/transfer/leftovers.h"
#include "controlplane/fleet/wanted.h"
#include "controlplane/reconcile/node.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/reported.h"

enum { ZONE_BYTES_MAX = 64 };

static void poll_free(struct poll *p)
{
    p->node->session = NULL;
    p->node->silent_since_ms = clock_mono_ms();
    event_free(p->timer);
    json_decref(p->body);
    mem_free(p);
}

void fleet_refuse(struct http_request *r, int status, const char *type, const char *message)
{
    const struct fleet *f = r->ctx;
    json_t *o = json_pack("{s:s}", "message", message);

    generation_say(f->store, f->seal, o);
    http_reply_json(r, status, type, o);
}

/* Its agent stops what it runs: that runs elsewhere, under the same ids. */
static void refuse_removed(struct http_request *r, const struct node *n)
{
    OWNED_MEM char *message =
        mem_printf("node %s was removed, and its brokers and controllers were replaced on other nodes; to "
                   "join again, use a new name and an empty data directory",
                   n->name);

    fleet_refuse(r, AGENT_STATUS_REMOVED, "NodeRemoved", message);
}

/* Where klammd may be, and which one this is. */
static void say_servers(const struct fleet *f, json_t *to)
{
    json_t *urls = json_array();

    for (unsigned i = 0; i < f->config->urls_n; i++)
        json_array_append_new(urls, json_string(f->config->urls[i]));
    json_object_set_new(to, "urls", urls);
    generation_say(f->store, f->seal, to);
    if (f->term)
        json_object_set_new(to, "term", json_integer(f->term));
}

void fleet_set_term(struct fleet *f, int64_t term)
{
    f->term = term;
}

/* Until the catalog is complete, an answer lacks the processes of clusters with IAM. */
static bool is_starting(const struct fleet *f)
{
    return !book_catalog_edition(f->catalog)->number;
}

static int64_t find_held_revocations(const struct poll *p)
{
    return p->body ? revocations_held(&p->fleet->revocations, json_object_get(p->body, "revocations"))
                   : p->node->heartbeat.revocations;
}

static json_t *newer_revocations(struct poll *p)
{
    return revocations_copy(&p->fleet->revocations, find_held_revocations(p));
}

static bool has_news(struct poll *p)
{
    return (p->revision != p->node->revision && !is_starting(p->fleet)) ||
           key_delivery_has_news(&p->fleet->keys, p->node) ||
           asks_any_untold(&p->fleet->asks, p->node) || newer_revocations(p);
}

/* The poll that `needs_poll` asks for is answered at once. */
static void answer_heartbeat(struct node *n, struct http_request *r, bool needs_poll)
{
    n->heartbeat.is_poll_due = needs_poll;
    n->probed_ms = clock_mono_ms();
    http_reply_json(r, 200, NULL, needs_poll ? json_pack("{s:b}", "poll", true) : json_object());
}

static void poll_answer(struct poll *p)
{
    struct http_request *r = p->request;
    struct why reason;
    json_t *wanted;

    p->node->has_hung_up |= http_peer_gone(r);
    if (p->node->removed_ms) {
        refuse_removed(r, p->node);
    } else if (!p->body) {
        answer_heartbeat(p->node, r,
                         p->node->heartbeat.is_poll_due || has_news(p) ||
                             heartbeats_claim_poll(p->node, &p->fleet->paced_ms));
    } else {
        wanted = wanted_of_node(p->fleet->store, &p->fleet->identities, p->node);
        object_handout_answer_poll(&p->fleet->objects, p->node, p->body, wanted);
        if (key_delivery_answer_poll(&p->fleet->keys, p->node, wanted, &reason))
            fleet_stop_broken(&reason);
        if (book_hand_out(&p->fleet->handout, p->fleet->catalog, p->body, wanted))
            json_object_set_new(wanted, "asks", asks_of_node(&p->fleet->asks, p->node));
        if (is_starting(p->fleet))
            json_object_set_new(wanted, "revision", json_integer(-1));
        json_object_set_new(wanted, "replicas", replicas_of_node(p->fleet->store, p->node));
        task_runner_answer_poll(p->fleet->tasks, p->node, wanted);
        json_object_set(wanted, "revocations", newer_revocations(p));
        if (p->fleet->config->enforce_security_groups)
            json_object_set_new(wanted, "firewall",
                                firewalls_resolve(&p->fleet->firewalls, p->node,
                                                  json_object_get(p->body, "firewallSources")));
        stop_requests_answer_poll(p->fleet, p->node, wanted);
        say_servers(p->fleet, wanted);
        rotation_answer_poll(&p->fleet->rotation, p->node->name, wanted);
        heartbeats_offer(p->node, wanted,
                         json_get_int_or(newer_revocations(p), "sequence", find_held_revocations(p)));
        http_reply_json(r, 200, NULL, wanted);
    }
    poll_free(p);
}

void fleet_answer_poll(struct node *n)
{
    if (!n->session)
        return;
    n->probed_ms = clock_mono_ms();
    poll_answer(n->session);
}

void fleet_answer_all_polls(struct fleet *f)
{
    list_each(node, store_nodes(f->store)) {
        list_item(node, struct node, node)->heartbeat.is_poll_due = true;
        fleet_answer_poll(list_item(node, struct node, node));
    }
}

static void on_poll_timer(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    poll_answer(ctx);
}

static void on_poll_cancelled(struct http_request *r)
{
    struct poll *p = r->parked;
    struct fleet *f = p->fleet;

    /* its agent is gone perhaps: whoever waits for it begins to count */
    p->node->has_hung_up = p->node->is_silent = true;
    marks_add_node_and_clusters(f->store, p->node);
    poll_free(p);
}

/* Disk and memory disagree: stop, and read anew at the next start. */
_Noreturn void fleet_stop_broken(const struct why *reason)
{
    log_event(LOG_ERROR, "store_broken", "reason=\"%s\"", reason->text);
    exit(1);
}

int64_t fleet_silent_since_ms(void *ctx, const char *host)
{
    struct fleet *f = ctx;
    struct node *n = store_node(f->store, str_of(host));

    if (!n)
        return f->since_ms;
    n->is_awaited |= !n->session; /* the caller may decide differently once it has polled */
    return n->session ? 0 : n->silent_since_ms;
}

bool fleet_was_removed(void *ctx, const char *host)
{
    struct fleet *f = ctx;
    const struct node *n = store_node(f->store, str_of(host));

    return n && n->removed_ms;
}

bool fleet_answer_news(struct node *n)
{
    bool is_due = n->session && (n->heartbeat.is_poll_due || has_news(n->session));

    if (is_due)
        poll_answer(n->session);
    return is_due;
}

const struct fleet_counters *fleet_get_counters(const struct fleet *f)
{
    return &f->counters;
}

/* A timer, so that sockets are served between two turns. */
void fleet_wake(struct fleet *f)
{
    if (!evtimer_pending(f->loop.wake, NULL))
        event_add(f->loop.wake, &(struct timeval){ 0, 0 });
}

struct object_keeper *fleet_objects(struct fleet *f)
{
    return &f->objects;
}

static void deliver_asks(struct node *n)
{
    if (n->session)
        poll_answer(n->session);
}

struct pending *fleet_ask(struct fleet *f, struct cluster *c, struct ask *a, asks_done_fn done, void *ctx)
{
    const struct process *p = asking_choose_broker(f, c, a);

    if (!p) {
        ask_done(a);
        return NULL;
    }
    return fleet_ask_process(f, p, a, done, ctx);
}

struct pending *fleet_ask_process(struct fleet *f, const struct process *p, struct ask *a, asks_done_fn done,
                                  void *ctx)
{
    struct pending *q = asks_new(&f->asks, p, a, done, ctx);

    deliver_asks(store_node(f->store, str_of(p->host)));
    return q;
}

struct pending *fleet_ask_node(struct fleet *f, struct node *n, int wait_ms, struct ask *a, asks_done_fn done,
                               void *ctx)
{
    struct pending *q;

    if (!n->examines || !asking_can_reach(n)) {
        ask_done(a);
        return NULL;
    }
    q = asks_new_at(&f->asks, n->name, n->name, wait_ms, a, done, ctx);
    deliver_asks(n);
    return q;
}

/* Since when its agent is away, 0: it is not. One that was killed is away from when that is noticed. */
static int64_t away_since_ms(struct node *n)
{
    if (fleet_node_connected(n))
        return 0;
    if (n->session)
        poll_answer(n->session);
    return n->reported_ms > n->silent_since_ms ? n->reported_ms : n->silent_since_ms;
}

err_t fleet_remove_node(struct fleet *f, struct store *s, struct str name, bool data_is_lost,
                        struct why *reterr)
{
    struct node *n = store_node(s, name), *real = store_node(f->store, name);
    struct node_removal r = { .node = n, .clusters = store_clusters(s),
                              .now_ms = clock_mono_ms(), .data_is_lost = data_is_lost };
    struct act a = { s, f->config, clock_wall_ms() };
    struct why reason;
    err_t e;

    if (!n)
        return why(reterr, ERR_NOT_FOUND, "no node is named '%.*s'", STR_ARG(name));
    r.silent_since_ms = away_since_ms(real);
    n->session = real->session;
    e = reconcile_may_remove(&r, reterr);
    if (e || n->removed_ms)
        return e;
    if (act_remove_node(&a, n, &reason))
        fleet_stop_broken(&reason);
    if (s != f->store)
        return ERR_OK;
    log_event(LOG_WARN, "node_removed", "name=%s", n->name);
    fleet_wake(f);
    return ERR_OK;
}

json_t *fleet_body(struct http_request *r)
{
    return json_loadb((const char *)r->body.p, r->body.n, 0, NULL);
}

/* Then nothing can be stored, and who asks is told to come again. */
static bool is_held(struct fleet *f, struct http_request *r)
{
    const char *trouble = store_trouble(f->store);

    if (!trouble)
        return false;
    fleet_refuse(r, 503, "ServiceUnavailable", trouble);
    fleet_wake(f);
    return true;
}

/* The old certificate is good until it expires, so nothing is lost with an answer: the agent asks again. */
static void on_renew(struct fleet *f, const struct node *n, struct http_request *r)
{
    json_t *o = fleet_body(r);
    OWNED_MEM char *certificate = NULL;
    struct why reason;

    if (ca_sign(f->ca, json_get_text_or_empty(o, "csr"), n->name, f->config->certificate_lifetime_s,
                &certificate, &reason)) {
        fleet_refuse(r, 400, "RenewRefused", reason.text);
    } else {
        log_event(LOG_INFO, "certificate_renewed", "name=%s", n->name);
        http_reply_json(r, 200, NULL, json_pack("{s:s}", "certificate", certificate));
    }
    json_decref(o);
}

/* There may be no key to sign with. */
static void renew_or_wait(struct fleet *f, const struct node *n, struct http_request *r)
{
    if (ca_has_key(f->ca) || !is_held(f, r))
        on_renew(f, n, r);
}

/* True when a reconciler has to look; false with `reterr` filled: the report is refused. */
static bool take_report(struct fleet *f, struct node *n, const json_t *o, struct why *reterr)
{
    struct act a = { f->store, f->config, clock_wall_ms() };
    const json_t *processes = json_object_get(o, "processes"), *node = json_object_get(o, "node");
    struct node_facts facts;
    bool changed = false, grown = false, moved = false, verified = false;
    struct why reason;

    reterr->text[0] = '\0';
    if (!json_is_array(processes) || json_array_size(processes) > AGENT_PROCESSES_MAX)
        (void)why(reterr, ERR_INVALID, "processes: must be a list of at most %d items", AGENT_PROCESSES_MAX);
    else if (!node || !facts_decode(node, &facts, reterr)) {
        n->reported_ms = clock_mono_ms();
        n->has_hung_up = false;
        for (struct process *p = placement_first_on(f->store, n->name); p; p = p->next_on_host)
            p->cluster->health_due_ms = 0;
        reported_take(f->store, n, o);
        task_runner_take_report(f->tasks, n, o);
        if ((node && relocations_take_report(f->store, f->config, n, &facts, processes, &reason)) ||
            act_report(&a, n, processes, &changed, &reason) ||
            rebalance_report(f->store, n, json_object_get(o, "rebalances"), &moved, &reason) ||
            replicas_take_report(f->store, n, processes, &verified, &reason) ||
            leftovers_take_report(f->store, n, processes, &moved, &reason) ||
            key_delivery_take_report(&f->keys, n, o, &changed, &reason) ||
            (node && act_facts(&a, n, &facts, &grown, &reason)) ||
            (node && capacity_store_throughput(f->store, n, &facts.throughput, &grown, &reason)) ||
            stop_requests_take_report(f, n, o, &reason))
            fleet_stop_broken(&reason);
    }
    return changed || grown || moved || verified;
}

/* Two agents under one name would each launch what is wanted: the one that is here stays. */
static void refuse_double(const struct node *n, struct http_request *r)
{
    OWNED_MEM char *message = mem_printf("another agent is already connected as node %s; stop this agent, or "
                                         "join it with a new token and a different name",
                                         n->name);

    log_event(LOG_WARN, "agent_refused", "name=%s reason=\"%s\"", n->name, message);
    fleet_refuse(r, 409, "DoubleAgent", message);
}

/* Whether what the agent says counts now; it is answered when it does not. */
static bool is_heard(struct node *n, struct http_request *r, const json_t *o)
{
    const json_t *number = json_object_get(o, "report");

    if (!reconcile_is_agent_of(n, json_get_text_or_empty(o, "installation"))) {
        refuse_double(n, r);
        return false;
    }
    if (!number) /* of an agent that is older than this klammd */
        return true;
    if (!reconcile_is_run_of(n, json_get_text_or_empty(o, "instance"))) {
        fleet_refuse(r, 409, "NotAsked",
                     "the agent must poll for its desired state before it sends a report");
        return false;
    }
    if (reconcile_is_news(n, json_integer_value(number)))
        return true;
    http_reply_json(r, 200, NULL, json_object()); /* it came late: what has changed since is known here */
    return false;
}

static void on_report(struct fleet *f, struct node *n, struct http_request *r)
{
    json_t *o = fleet_body(r);
    struct why reason;
    bool news;

    f->counters.reports++;
    if (is_held(f, r)) { /* but answers are for those who read */
        if (reconcile_is_agent_of(
                n, json_get_text_or_empty(o, "installation")) && /* volumes can still be unlocked */
            key_delivery_take_report(&f->keys, n, o, &(bool){ false }, &reason))
            fleet_stop_broken(&reason);
        asks_take(&f->asks, n, json_object_get(o, "answers"));
        json_decref(o);
        return;
    }
    if (!is_heard(n, r, o)) {
        json_decref(o);
        return;
    }
    news = take_report(f, n, o, &reason);
    if (!reason.text[0] && (firewalls_take_report(f->store, n, o, http_address(r), &news, &reason) ||
                            reach_take_report(f->store, f->config, n, o, http_address(r), &news, &reason)))
        fleet_stop_broken(&reason);
    if (!reason.text[0])
        asks_take(&f->asks, n, json_object_get(o, "answers"));
    json_decref(o);
    if (reason.text[0])
        fleet_refuse(r, 400, "BadReport", reason.text);
    else
        http_reply_json(r, 200, NULL, json_object());
    if (news)
        marks_add_node_and_clusters(f->store, n);
}

static void store_node_now(struct fleet *f, const struct node *n)
{
    struct why reason;

    store_begin(f->store);
    store_put_node(f->store, n);
    if (store_commit(f->store, &reason))
        fleet_stop_broken(&reason);
}

/* Takes over `body`, which is NULL for a heartbeat. */
static void hold_poll(struct fleet *f, struct node *n, struct http_request *r, json_t *body, int64_t revision)
{
    static const struct timeval wait = { AGENT_POLL_MS / 1000, 0 };
    struct poll *p = mem_new(struct poll);

    if (n->session) /* the agent has given up its older poll: only the newest is answered late */
        poll_answer(n->session);
    if (n->is_silent || n->is_awaited)
        marks_add_node_and_clusters(f->store, n);
    n->is_silent = n->is_awaited = false;
    *p = (struct poll){ .fleet = f, .node = n, .request = r, .revision = revision, .body = body };
    p->timer = evtimer_new(f->base, on_poll_timer, p);
    n->session = p;
    http_park(r, p, on_poll_cancelled);
    if (n->heartbeat.is_poll_due || has_news(p))
        poll_answer(p);
    else
        event_add(p->timer, &wait);
}

static void on_heartbeat(struct fleet *f, struct node *n, struct http_request *r)
{
    json_auto_t *o = fleet_body(r);

    f->counters.heartbeats++;
    if (f->held || n->heartbeat.is_poll_due || !heartbeats_take(f->store, n, o))
        http_reply_json(r, 200, NULL, json_pack("{s:b}", "poll", true));
    else
        hold_poll(f, n, r, NULL, n->heartbeat.revision);
}

static void on_poll(struct fleet *f, struct node *n, struct http_request *r)
{
    json_t *o = fleet_body(r);
    int64_t revision = json_integer_value(json_object_get(o, "revision"));
    const char *instance = json_get_text_or_empty(o, "instance");
    struct poll *p = n->session;

    f->counters.polls++;
    if (p && http_peer_gone(p->request)) { /* its agent was killed; this is the next one */
        poll_answer(p);
        p = NULL;
    }
    if ((p && !reconcile_is_run_of(n, instance)) ||
        !reconcile_is_agent_of(n, json_get_text_or_empty(o, "installation"))) {
        refuse_double(n, r);
        json_decref(o);
        return;
    }
    if (reconcile_bind(n, json_get_text_or_empty(o, "installation"), instance))
        store_node_now(f, n);
    if (rotation_take_poll(&f->rotation, n->name, o, http_peer_certificate(r)))
        fleet_wake(f);
    /* klammd knows nothing of the node's processes and rules until the agent reports. */
    if (!n->heard && (f->config->enforce_security_groups || placement_first_on(f->store, n->name)))
        n->heartbeat.is_poll_due = true;
    if (!n->heard)
        heartbeats_note_arrival(&f->paced_ms);
    n->heard = true;
    n->proves = json_is_true(json_object_get(o, "proves"));
    n->examines = json_is_true(json_object_get(o, "examines"));
    n->verifies = json_is_true(json_object_get(o, "verifies"));
    n->sends_logs = json_is_true(json_object_get(o, "logs"));
    n->transfers = json_is_true(json_object_get(o, "transfers"));
    n->administers = (int)json_integer_value(json_object_get(o, "administers"));
    task_runner_take_poll(f->tasks, n, o);
    hold_poll(f, n, r, o ? o : json_object(), revision);
}

/* Returns false if the poll was refused, because the store cannot be changed. */
static bool take_revocations(struct fleet *f, struct http_request *r)
{
    json_t *o = store_generation(f->store) ? fleet_body(r) : NULL, *copy = json_object_get(o, "revocations");
    bool missing = revocations_are_missing(&f->revocations, copy), refused = missing && is_held(f, r);

    if (missing && !refused && !json_object_get(copy, "sealed")) {
        fleet_refuse(r, HEARTBEAT_STATUS_NEEDS_SEALED, "RevocationsNeeded",
                     "klammd was restored from a backup, and needs the agent's record of revocations");
        refused = true;
    }
    if (missing && !refused)
        fleet_repeat_revocations(f, copy);
    json_decref(o);
    return !refused;
}

/* The first poll of an agent binds the node to it, which is stored. */
static void ask_or_wait(struct fleet *f, struct node *n, struct http_request *r)
{
    if ((*n->installation || !is_held(f, r)) && take_revocations(f, r))
        on_poll(f, n, r);
}

/* An agent that has heard of a newer klammd says so, and is sent there. */
static bool is_replaced(struct fleet *f, struct http_request *r)
{
    bool says = r->peer && memmem(r->body.p, r->body.n, "\"generation\"", 12);
    json_t *o = says ? fleet_body(r) : NULL;
    bool old = generation_is_old(f->store, f->seal, o) || store_replaced(f->store);

    json_decref(o);
    if (old)
        fleet_refuse(r, 409, "Replaced", store_trouble(f->store));
    return old;
}

/* Who looks for klammd: any that has joined, known here or not. */
static void on_generation(const struct fleet *f, struct http_request *r)
{
    json_t *o = json_object();

    say_servers(f, o);
    http_reply_json(r, 200, NULL, o);
}

/* A node that joined after the backup that this klammd was restored from: its certificate says that it has.
 * What it has and runs, it reports. NULL: it is none. */
static struct node *take_back(struct fleet *f, struct http_request *r)
{
    json_t *o = store_generation(f->store) && !store_trouble(f->store) ? fleet_body(r) : NULL;
    const char *zone = json_get_text_or_empty(o, "zone");
    struct node *n = NULL;

    if (*zone && strlen(zone) <= ZONE_BYTES_MAX) {
        n = store_node_new(f->store, r->peer, zone);
        n->joined_ms = clock_wall_ms();
        n->silent_since_ms = clock_mono_ms();
        n->revision = store_next_revision(f->store);
        store_node_now(f, n);
        log_event(LOG_WARN, "node_returned",
                  "name=%s zone=%s reason=\"the node joined after the backup was taken\"", n->name, zone);
    }
    json_decref(o);
    return n;
}

static struct node *node_of(struct fleet *f, struct http_request *r)
{
    struct node *n = r->peer ? store_node(f->store, str_of(r->peer)) : NULL;

    return n || !r->peer || !str_is(r->path, "/agent/v1/poll") ? n : take_back(f, r);
}

void fleet_add_route(struct fleet *f, const char *path, fleet_route_fn handle, void *ctx)
{
    INVARIANT(f->routes_n < ARRAY_LEN(f->routes));
    f->routes[f->routes_n].path = path;
    f->routes[f->routes_n].handle = handle;
    f->routes[f->routes_n++].ctx = ctx;
}

static void call_added_route(struct fleet *f, struct node *n, struct http_request *r)
{
    size_t i = 0;
    json_t *o;

    while (i < f->routes_n && !str_is(r->path, f->routes[i].path))
        i++;
    if (i == f->routes_n) {
        fleet_refuse(r, 404, "NotFound", "unknown path");
        return;
    }
    o = fleet_body(r);
    if (!o || reconcile_is_agent_of(n, json_get_text_or_empty(o, "installation")))
        f->routes[i].handle(f->routes[i].ctx, n, r, o);
    else
        refuse_double(n, r);
    json_decref(o);
}

void fleet_handle(struct http_request *r)
{
    struct fleet *f = r->ctx;
    struct node *n = node_of(f, r);

    if (!str_is(r->method, "POST")) {
        fleet_refuse(r, 405, "NotAllowed", "the agent endpoint accepts only POST requests");
    } else if (is_replaced(f, r)) {
        return;
    } else if (r->peer && !(n && n->removed_ms) && str_is(r->path, "/agent/v1/generation")) {
        on_generation(f, r);
    } else if (str_is(r->path, "/agent/v1/join")) {
        if (!is_held(f, r))
            fleet_join(f, r);
    } else if (str_is(r->path, "/agent/v1/authority")) {
        fleet_tell_authority(f, r);
    } else if (n && n->removed_ms) {
        log_event(LOG_WARN, "removed_agent_refused", "name=%s path=%.*s", n->name, STR_ARG(r->path));
        refuse_removed(r, n);
    } else if (!n) {
        fleet_refuse(r, 401, "Unauthenticated",
                     "the request must be authenticated with the client certificate of a registered node");
    } else {
        if (str_is(r->path, HEARTBEAT_PATH))
            on_heartbeat(f, n, r);
        else if (str_is(r->path, "/agent/v1/report"))
            on_report(f, n, r);
        else if (str_is(r->path, "/agent/v1/poll"))
            ask_or_wait(f, n, r);
        else if (str_is(r->path, "/agent/v1/renew"))
            renew_or_wait(f, n, r);
        else
            call_added_route(f, n, r);
    }
}
