#include "controlplane/ha/gate.h"

#include <sys/eventfd.h>

#include "api/agent/leader.h"
#include "api/agent/unlock.h"
#include "common/clock.h"
#include "controlplane/ha/attendance.h"
#include "controlplane/ha/fitness.h"
#include "controlplane/ha/forward.h"
#include "controlplane/ha/restart.h"

/* Lets klamm's Terraform provider know that it may repeat a call whose outcome is unknown. */
#define REPLICATED_HEADER "X-Klamm-Replicated"

enum {
    TICK_MS = 100,          /* also the pause before a forward is repeated */
    PATIENCE_MS = 5000,     /* a request waits for a leader for the lease period plus this */
    LAST_LEADER_MS = 5000,  /* a stranded klammd tries the last leader again after so long */
    RECOVERY_MS = 4000,     /* the time to reach etcd again after the network has returned */
    DRAIN_MS = 1000,        /* requests have at least this long to finish before a planned restart */
    STRANDED_FORWARD_MS = 15000, /* without etcd, only time shows that the leader is gone */
    HELD_BYTES_MAX = 64 << 20,
};

enum kind {
    KIND_API,
    KIND_JOIN,  /* of an agent without a certificate, which can therefore be forwarded */
    KIND_AGENT,
    KIND_WATCH, /* LEADER_PATH */
};

struct held {
    struct list link;
    struct gate *gate;
    struct http_request *request;
    enum kind kind;
    struct buf body;
    bool is_change, is_forwarded;
    int64_t since_ms, not_before_ms;
    int64_t term; /* of the leader that has the request; for a watch, the term that the agent knows */
    struct forward *forward;
    struct why failure; /* of the last forward */
};

struct gate {
    struct gate_options o;
    struct forwarder *forwarder;
    struct event *changed, *tick;
    struct member_view view;
    bool has_services;
    struct list held, watches;
    size_t held_bytes;
    int64_t watched_term, watches_checked_ms;
    int64_t last_leader_failed_ms, restart_due_ms;
    int64_t first_read_ms; /* the arrival of the first read while stranded; 0: none has arrived */
    struct attendance agents; /* in the current term */
    int64_t agents_term, agents_counted_ms, agents_n;
};

static void release(struct held *h)
{
    if (h->forward)
        (void)forward_cancel(h->forward);
    h->gate->held_bytes -= h->body.n;
    list_remove(&h->link);
    buf_done(&h->body);
    mem_free(h);
}

static void cancel_held(struct http_request *r)
{
    release(r->parked);
}

/* A reply to an agent may be sent long after its request arrived. */
static bool may_command_agents(void *member)
{
    return member_is_serving(member);
}

static void serve_locally(struct gate *g, struct http_request *r, enum kind kind)
{
    if (kind == KIND_API) {
        http_answer_header(r, REPLICATED_HEADER, "true");
        g->o.serve_api(g->o.ctx, r);
        return;
    }
    if (r->peer)
        attendance_note(&g->agents, r->peer, clock_mono_ms());
    if (!str_is(r->path, UNLOCK_PATH))
        http_guard_reply(r, may_command_agents, g->o.member, FORWARD_STATUS_MISDIRECTED);
    g->o.serve_agent(g->o.ctx, r);
}

static void serve_held(struct held *h)
{
    http_unpark(h->request, buf_slice(&h->body));
    serve_locally(h->gate, h->request, h->kind);
    release(h);
}

static void name_leader(struct gate *g, struct http_request *r, int status)
{
    const struct control *c = &g->view.control;
    const struct control_member *leader = control_find_leader(c);

    http_reply_json(r, status, NULL,
                    json_pack("{s:s, s:s*, s:I}", "message", "agents must connect to the leader", "leader",
                              leader ? leader->agents_url : NULL, "term",
                              (json_int_t)(leader ? c->head.term : 0)));
}

static bool offers_keys(const struct gate *g)
{
    return g->view.route == ROUTE_STRANDED && g->has_services && !g->view.is_outdated &&
           !g->o.config->etcd.has_strict_unlock;
}

static void refuse_held(struct held *h, int status, const char *message)
{
    http_answer_header(h->request, REPLICATED_HEADER, "true");
    if (h->kind == KIND_API)
        h->gate->o.refuse(h->request, status, message);
    else
        http_reply_json(h->request, status, "ServiceUnavailable",
                        json_pack("{s:s, s:b}", "message", message, UNLOCK_OFFER, offers_keys(h->gate)));
    release(h);
}

static void conclude_forward(void *ctx, enum forward_outcome outcome, const char *reason)
{
    struct held *h = ctx;

    h->forward = NULL;
    if (outcome == FORWARD_ANSWERED) {
        release(h);
    } else if (outcome == FORWARD_UNKNOWN && h->is_change) {
        refuse_held(
            h, 500,
            "The leading klammd failed before it responded, so the request may or may not have taken effect. "
            "The AWS SDKs can retry it safely; otherwise check its result before you repeat it.");
    } else {
        (void)why(&h->failure, ERR_OK, "This klammd cannot reach the leader: %.300s.", reason);
        h->not_before_ms = clock_mono_ms() + TICK_MS;
        if (h->gate->view.route == ROUTE_STRANDED)
            h->gate->last_leader_failed_ms = clock_mono_ms();
    }
}

static void forward_held(struct held *h, const struct control_member *leader)
{
    const struct forward_options o = {
        .url = h->kind == KIND_API ? leader->rest_url : leader->agents_url,
        .body = buf_slice(&h->body),
        .is_isolated = h->is_change || h->gate->view.route == ROUTE_STRANDED,
        .done = conclude_forward,
        .ctx = h,
    };

    h->term = h->gate->view.control.head.term;
    h->forward = forward_start(h->gate->forwarder, h->request, &o);
}

/* The first read to arrive may mean that the network has just returned, and that the others have a leader. */
static bool may_read_copy(const struct held *h, int64_t now_ms)
{
    int64_t first_ms = h->gate->first_read_ms;

    return now_ms - h->since_ms >= RECOVERY_MS || (first_ms && now_ms - first_ms >= RECOVERY_MS);
}

/* Only this klammd may have lost etcd, so the last known leader gets a chance. */
static void route_stranded(struct held *h, int64_t now_ms)
{
    struct gate *g = h->gate;
    const struct control_member *last = control_find_leader(&g->view.control);
    bool asks_for_keys = h->kind == KIND_AGENT && str_is(h->request->path, UNLOCK_PATH) && offers_keys(g);

    if (h->kind != KIND_AGENT && last && strcmp(last->name, g->o.config->etcd.name) != 0 &&
        now_ms - g->last_leader_failed_ms >= LAST_LEADER_MS)
        forward_held(h, last);
    else if (!asks_for_keys && (h->kind != KIND_API || !g->has_services))
        refuse_held(h, 503, g->view.trouble.text);
    else if (asks_for_keys || h->is_change || may_read_copy(h, now_ms))
        serve_held(h); /* the store refuses a change */
}

static void route_held(struct held *h, int64_t now_ms)
{
    struct gate *g = h->gate;
    enum election_route route = g->view.route;
    bool is_elected = g->view.role == MEMBER_ELECTED;

    if (route == ROUTE_SERVE) {
        serve_held(h);
    } else if ((h->is_forwarded && !is_elected) || (h->kind == KIND_AGENT && route == ROUTE_FORWARD)) {
        if (h->kind == KIND_AGENT && str_is(h->request->path, "/agent/v1/poll"))
            attendance_note(&g->agents, h->request->peer, now_ms);
        name_leader(g, h->request, FORWARD_STATUS_MISDIRECTED);
        release(h);
    } else if (route == ROUTE_STRANDED) {
        route_stranded(h, now_ms);
    } else if (now_ms - h->since_ms >= g->o.config->etcd.lease_s * 1000 + PATIENCE_MS) {
        refuse_held(h, 503, *h->failure.text ? h->failure.text : g->view.trouble.text);
    } else if (route == ROUTE_FORWARD &&
               (now_ms >= h->not_before_ms || h->term != g->view.control.head.term)) {
        forward_held(h, control_find_leader(&g->view.control));
    }
}

/* A frozen leader never closes its connections. One that has handed over gets time to respond. */
static void check_forward(struct held *h, int64_t now_ms)
{
    const struct member_view *view = &h->gate->view;
    bool is_deposed = h->term != view->control.head.term ||
                      (view->route == ROUTE_STRANDED && now_ms - h->since_ms >= STRANDED_FORWARD_MS);

    if (!is_deposed)
        h->not_before_ms = now_ms + 3 * (int64_t)TICK_MS;
    else if (now_ms >= h->not_before_ms)
        conclude_forward(h, forward_cancel(h->forward), "it is no longer the leader");
}

static void answer_watches(struct gate *g, int64_t now_ms)
{
    int64_t term = control_find_leader(&g->view.control) ? g->view.control.head.term : 0;

    if (term == g->watched_term && now_ms - g->watches_checked_ms < 1000)
        return;
    g->watched_term = term;
    g->watches_checked_ms = now_ms;
    list_each(link, &g->watches) {
        struct held *h = list_item(link, struct held, link);

        if (term <= h->term && now_ms - h->since_ms < LEADER_WAIT_MS && g->view.route != ROUTE_STRANDED)
            continue;
        name_leader(g, h->request, g->view.route == ROUTE_STRANDED ? 503 : 200);
        release(h);
    }
}

/* Only a restart stops the services of a former leader, or of a standby that was stranded. */
static void restart_if_due(struct gate *g, int64_t now_ms)
{
    bool has_resigned = g->view.role == MEMBER_RESIGNED;
    bool has_returned = g->view.role == MEMBER_STANDBY && g->view.route == ROUTE_FORWARD && g->has_services;

    if (!g->restart_due_ms && has_returned && list_empty(&g->held))
        restart_now("a leader can be elected again");
    if (!g->restart_due_ms && (has_resigned || has_returned))
        g->restart_due_ms = now_ms;
    if (g->restart_due_ms && now_ms - g->restart_due_ms >= (list_empty(&g->held) ? 1 : 3) * (int64_t)DRAIN_MS)
        restart_now(has_resigned ? "it has handed the leadership over" : "a leader can be elected again");
}

static void refresh_view(struct gate *g)
{
    member_get_view(g->o.member, &g->view);
    g->has_services = g->o.adapt(g->o.ctx, &g->view);
    if (g->view.role == MEMBER_ELECTED)
        member_get_view(g->o.member, &g->view);
    if (g->view.route != ROUTE_STRANDED)
        g->first_read_ms = 0;
}

/* An agent that is referred to the leader again and again cannot reach it. */
static void report_progress(struct gate *g, int64_t now_ms)
{
    int64_t span_ms = g->view.role == MEMBER_STANDBY ? fitness_get_patience_ms(&g->o.config->etcd) : 0;

    if (g->agents_term != g->view.control.head.term) {
        attendance_done(&g->agents);
        g->agents_term = g->view.control.head.term;
    }
    if (now_ms - g->agents_counted_ms >= 1000) {
        g->agents_n = attendance_count(&g->agents, span_ms, now_ms);
        g->agents_counted_ms = now_ms;
    }
    member_note_progress(g->o.member, g->agents_n);
}

static void reconsider(evutil_socket_t fd, short what, void *ctx)
{
    struct gate *g = ctx;
    eventfd_t ignored;
    int64_t now_ms;

    if (what & EV_READ)
        (void)eventfd_read(fd, &ignored);
    refresh_view(g);
    now_ms = clock_mono_ms();
    report_progress(g, now_ms);
    answer_watches(g, now_ms);
    list_each(link, &g->held) {
        struct held *h = list_item(link, struct held, link);

        if (h->forward) {
            check_forward(h, now_ms);
        } else {
            member_get_view(g->o.member, &g->view); /* a request may have been a handover */
            route_held(h, now_ms);
        }
    }
    restart_if_due(g, now_ms);
}

static struct held *hold_request(struct gate *g, struct http_request *r, enum kind kind, struct list *list)
{
    struct held *h = mem_new(struct held);

    *h = (struct held){ .gate = g, .request = r, .kind = kind, .since_ms = clock_mono_ms() };
    h->is_change = kind == KIND_API && g->o.is_change(r);
    if (kind != KIND_WATCH)
        buf_put(&h->body, r->body.p, r->body.n);
    g->held_bytes += h->body.n;
    list_push(list, &h->link);
    http_park(r, h, cancel_held);
    return h;
}

static void handle_request(struct gate *g, struct http_request *r, enum kind kind)
{
    bool is_forwarded = forward_accept(g->forwarder, r);
    struct held *h;

    if (member_is_serving(g->o.member)) {
        serve_locally(g, r, kind);
        return;
    }
    refresh_view(g);
    h = hold_request(g, r, kind, &g->held);
    h->is_forwarded = is_forwarded;
    if (g->view.route == ROUTE_STRANDED && kind == KIND_API && !h->is_change && !g->first_read_ms)
        g->first_read_ms = h->since_ms;
    if (g->held_bytes > HELD_BYTES_MAX)
        refuse_held(h, 503, "Too many requests are waiting for the leading klammd.");
    else
        route_held(h, h->since_ms);
}

static const char *explain_unready(const struct gate *g)
{
    return g->view.route == ROUTE_FORWARD ? "This klammd cannot reach the leader." : g->view.trouble.text;
}

void gate_handle_api(struct http_request *r)
{
    struct gate *g = r->ctx;

    if (str_is(r->method, "GET") && str_is(r->path, "/health"))
        http_reply_json(r, 200, NULL, json_pack("{s:s}", "status", "ok"));
    else if (str_is(r->method, "GET") && str_is(r->path, "/ready") && !member_is_serving(g->o.member))
        g->o.answer_readiness(r, g->view.is_ready ? NULL : explain_unready(g));
    else
        handle_request(g, r, KIND_API);
}

static void hold_watch(struct gate *g, struct http_request *r)
{
    json_auto_t *body = json_loadb((const char *)r->body.p, r->body.n, 0, NULL);
    struct held *h = hold_request(g, r, KIND_WATCH, &g->watches);

    h->term = json_integer_value(json_object_get(body, "term"));
    if (h->term < g->watched_term)
        g->watches_checked_ms = 0;
}

void gate_handle_agent(struct http_request *r)
{
    struct gate *g = r->ctx;

    if (r->peer && str_is(r->path, LEADER_PATH) && member_is_serving(g->o.member))
        name_leader(g, r, LEADER_STATUS_ELSEWHERE);
    else if (r->peer && str_is(r->path, LEADER_PATH))
        hold_watch(g, r);
    else if (str_is(r->path, "/agent/v1/join") || str_is(r->path, "/agent/v1/authority"))
        handle_request(r->ctx, r, KIND_JOIN);
    else if (r->peer)
        handle_request(r->ctx, r, KIND_AGENT);
    else
        http_reply_json(
            r, 401, "Unauthenticated",
            json_pack("{s:s}", "message",
                      "the request must be authenticated with the client certificate of a registered node"));
}

struct gate *gate_new(const struct gate_options *o)
{
    OWNED_MEM char *ca_file = mem_printf("%s/pki/ca.crt", o->config->data_dir);
    struct gate *g = mem_new(struct gate);

    g->o = *o;
    g->forwarder = forwarder_new(o->base, ca_file, o->sealing_key);
    list_init(&g->held);
    list_init(&g->watches);
    g->changed = event_new(o->base, member_get_fd(o->member), EV_READ | EV_PERSIST, reconsider, g);
    g->tick = event_new(o->base, -1, EV_PERSIST, reconsider, g);
    event_add(g->changed, NULL);
    event_add(g->tick, &(struct timeval){ 0, TICK_MS * 1000L });
    return g;
}

struct gate *gate_free(struct gate *g)
{
    if (!g)
        return NULL;
    event_free(g->changed);
    event_free(g->tick);
    forwarder_free(g->forwarder);
    attendance_done(&g->agents);
    mem_free(g);
    return NULL;
}
