/* Processes and their connections. A request can take effect long after its connection has failed. */
#include "common/invariant.h"
#include "tests/sim/replicator_world.h"

struct call {
    struct process *process;
    struct connection *connection;
    uint32_t process_incarnation, connection_incarnation;
    int64_t generation;
    struct link_address to;
    struct kf_call call;
    struct slice request;
    struct buf response;
    bool is_lost;
};

static void run_step(void *ctx, const struct sim_event *ev);

static void schedule_step(struct process *p, int64_t at_us)
{
    if (at_us < p->paused_until_us)
        at_us = p->paused_until_us;
    if (at_us >= p->step_us)
        return;
    p->step_us = at_us;
    sim_at(&p->world->sim, at_us, (struct sim_event){ .run = run_step, .ctx = p, .number = at_us });
}

static void run_step(void *ctx, const struct sim_event *ev)
{
    struct process *p = ctx;
    int64_t now_ms = sim_ms(&p->world->sim) + 1;

    if (!p->copier || ev->number != p->step_us)
        return;
    p->step_us = INT64_MAX;
    if (p->world->sim.now_us < p->paused_until_us)
        schedule_step(p, p->paused_until_us);
    else
        schedule_step(p, (copier_step(p->copier, now_ms, now_ms) - 1) * 1000);
}

static void wake_process(void *ctx)
{
    struct process *p = ctx;

    schedule_step(p, p->world->sim.now_us);
}

static void deliver_response(void *ctx, const struct sim_event *ev)
{
    struct call *c = ctx;
    const struct kf_schema *schema = kf_api(c->call.api_key)->response;
    struct cursor in = cursor_over(buf_slice(&c->response));
    OWNED_ARENA a = { 0 };
    void *msg = arena_alloc(&a, kf_schema_size(schema));

    (void)ev;
    if (c->is_lost && c->connection_incarnation == c->connection->incarnation)
        c->connection->incarnation++;
    if (c->process_incarnation == c->process->incarnation) {
        bool is_broken = c->connection_incarnation != c->connection->incarnation;

        if (!is_broken)
            MUST(kf_decode(schema, c->call.version_max, &in, &a, msg) == ERR_OK);
        c->process->response = &c->response;
        c->call.done(c->call.ctx, is_broken ? ERR_CLOSED : ERR_OK, is_broken ? NULL : msg,
                     c->call.version_max);
    }
    buf_done(&c->response);
}

static void deliver_request(void *ctx, const struct sim_event *ev)
{
    struct call *c = ctx;
    struct world *w = c->process->world;
    const struct kf_api *api = kf_api(c->call.api_key);
    struct cursor in = cursor_over(c->request);
    OWNED_ARENA a = { 0 };
    void *msg = arena_alloc(&a, kf_schema_size(api->request));
    const void *response;

    (void)ev;
    MUST(kf_decode(api->request, c->call.version_max, &in, &a, msg) == ERR_OK);
    response = model_serve(&w->clusters[c->to.side], c->to.port - 1, c->generation, c->call.api_key, msg, &a);
    sim_mix(&w->sim, (uint64_t)(w->sim.now_us * 100 + c->call.api_key));
    if (c->to.side == REPLICATOR_TARGET)
        SIM_TRACE(&w->sim, "generation %lld: %s", (long long)c->generation, kf_schema_name(api->request));
    if (!c->is_lost)
        MUST(kf_encode(api->response, c->call.version_max, response, &c->response, NULL) == ERR_OK);
}

static err_t connect_process(struct transport *t, const struct link_address *to, struct why *reterr)
{
    const struct world *w = container_of(t, struct process, transport)->world;

    if (w->sim.now_us < w->unreachable_until_us[to->side][to->port - 1])
        return why(reterr, ERR_UNREACHABLE, "connection refused");
    return ERR_OK;
}

static int64_t schedule_after(int64_t *last_us, int64_t at_us)
{
    *last_us = at_us > *last_us ? at_us : *last_us;
    return *last_us;
}

static err_t send_call(struct transport *t, const struct link_address *to, const struct kf_call *call,
                       struct why *reterr)
{
    struct process *p = container_of(t, struct process, transport);
    struct connection *connection = &p->connections[to->side][to->lane][to->port - 1];
    struct world *w = p->world;
    struct call *c = arena_new(&w->calls, struct call);
    bool is_poll = to->side == REPLICATOR_SOURCE && to->lane == LANE_DATA;
    OWNED_BUF bytes = { 0 };
    int64_t at_us;

    MUST(kf_encode(kf_api(call->api_key)->request, call->version_max, call->msg, &bytes, reterr) == ERR_OK);
    *c = (struct call){ .process = p, .connection = connection, .process_incarnation = p->incarnation,
                        .connection_incarnation = connection->incarnation, .generation = p->generation,
                        .to = *to, .call = *call, .is_lost = sim_chance(&w->sim, w->loss_per_mille) };
    c->request = slice_make(arena_text(&w->calls, str_make((const char *)bytes.p, bytes.n)), bytes.n);
    at_us = schedule_after(&connection->arrival_us,
                           w->sim.now_us + sim_between(&w->sim, 50, is_poll ? 300000 : w->delay_us_max));
    /* A lost call is executed at once, much later or never. */
    if (!c->is_lost || sim_chance(&w->sim, 700))
        sim_at(&w->sim,
               at_us + (c->is_lost && sim_chance(&w->sim, 600) ? sim_between(&w->sim, 1, 1000000) : 0),
               (struct sim_event){ .run = deliver_request, .ctx = c });
    sim_at(&w->sim,
           schedule_after(&connection->response_us, at_us + sim_between(&w->sim, 50, w->delay_us_max)),
           (struct sim_event){ .run = deliver_response, .ctx = c });
    return ERR_OK;
}

static bool take_response(struct transport *t, const struct link_address *to, const uint8_t *inside,
                          struct buf *ret)
{
    struct process *p = container_of(t, struct process, transport);

    (void)to;
    (void)inside;
    if (p->incarnation % 4 == 0)
        return false;
    *ret = *p->response;
    *p->response = (struct buf){ 0 };
    return true;
}

static struct settings *make_settings(const struct process *p)
{
    json_t *spec = json_deep_copy(p->world->spec);
    struct settings *settings;
    struct why reason;

    json_object_set_new(spec, "generation", json_integer(p->generation));
    if (settings_new(spec, &settings, &reason))
        sim_fail(&p->world->sim, "%s", reason.text);
    json_decref(spec);
    return settings;
}

void process_kill(struct process *p)
{
    p->copier = copier_free(p->copier);
    p->incarnation++;
}

void process_start(struct process *p, int64_t generation)
{
    struct settings *settings;

    process_kill(p);
    p->generation = generation;
    p->transport =
        (struct transport){ .connect = connect_process, .call = send_call, .take_input = take_response };
    settings = make_settings(p);
    p->copier = copier_new(&(struct copier_options){ &p->transport, settings, wake_process, p });
    settings_free(settings);
    copier_set_limits(p->copier, p->world->limits);
    p->paused_until_us = 0;
    p->step_us = INT64_MAX;
    wake_process(p);
}

void process_configure(struct process *p)
{
    struct settings *settings = make_settings(p);

    copier_set_settings(p->copier, settings);
    settings_free(settings);
}
