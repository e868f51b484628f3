/* Measures requests (request_accounting.h). A request that is answered at once costs one clock read, which
 * also marks the start of the next frame, and each write to a socket costs two. */
#include "api/kafka/codec_errors.h"
#include "api/kafka/errors.h"
#include "api/kafka/fields.h"
#include "broker/net/conn.h"
#include "broker/net/request_accounting.h"
#include "common/loop_load.h"

enum { SIZE_BYTES = 4, NS_PER_MS = 1000000 };

/* NULL if the request is not measured. */
static struct request_timing *find_timing(struct request *r)
{
    struct request_timing *t = &((struct request_slot *)r)->timing;

    return t->state != TIMING_OFF && !r->conn->zombie ? t : NULL;
}

static struct request_counter *find_counter(const struct request *r)
{
    return request_counters_get(r->conn->l->o.counters, r->fetch_kind ? r->fetch_kind : r->api_key);
}

void conn_timing_note_ready(struct conn *c, int64_t ns)
{
    if (c->timing.ready_ns < ns)
        c->timing.ready_ns = ns;
}

/* Monitoring is not client traffic. Records always count, so that these IDs cannot hide a load. */
static bool is_monitoring(const struct request *r)
{
    return r->privileged && r->api_key != KF_API_PRODUCE && r->api_key != KF_API_FETCH &&
           (str_is(r->client_id, "klamm-agent") || str_is(r->client_id, "klamm") /* for klammd */ ||
            str_is(r->client_id, "klamm-lag") || str_is(r->client_id, "klamm-probe"));
}

void conn_timing_start(struct conn *c, struct request_slot *s)
{
    struct request_timing *t = &s->timing;
    int64_t now_ns = c->timing.clock_ns, ready_ns = c->timing.ready_ns;

    if (!c->l->o.counters || !c->l->o.counters->timed)
        return;
    *t = (struct request_timing){
        .state = TIMING_WORKING, .since_ns = now_ns, .bytes = (uint32_t)s->r.frame.n,
        .queue_ns = ready_ns && ready_ns < now_ns ? now_ns - ready_ns : 0,
        /* Requests before the login have no principal. */
        .has_client = s->chargeable && !is_monitoring(&s->r),
    };
    usage_key_set_client_id(&c->timing.client, s->r.client_id);
    c->timing.starting = s;
}

/* Adds the time since the last change of state to its phase. */
static void change_state(struct request_timing *t, enum timing_state next, int64_t now_ns)
{
    int64_t ns = now_ns - t->since_ns;

    if (t->state == TIMING_YIELDED)
        t->queue_ns += ns;
    else if (t->state == TIMING_WORKING || t->waits_locally)
        t->local_ns += ns;
    else
        t->remote_ns += ns;
    t->state = next;
    t->since_ns = now_ns;
}

/* Counts the request, once its handler has determined its kind, and the bytes of its response. */
static void count_traffic(struct request_slot *s, struct request_counter *counter)
{
    const struct request *r = &s->r;
    struct request_timing *t = &s->timing;
    uint64_t counts[USAGE_COUNTS] = { [USAGE_BYTES_OUT] = s->response_bytes };

    if (!t->is_counted) {
        bool is_known = r->api_version >= 0 && r->api_version < REQUEST_VERSIONS_MAX;

        counter->by_version[is_known ? r->api_version : REQUEST_VERSIONS_MAX - 1].count++;
        counts[USAGE_REQUESTS] = 1;
        counts[USAGE_BYTES_IN] = SIZE_BYTES + (uint64_t)t->bytes;
        t->is_counted = true;
    }
    if (t->has_client && !(r->privileged && r->fetch_kind == REQUEST_FETCH_FOLLOWER))
        client_usage_add(&r->conn->l->o.counters->usage, &r->conn->timing.client, r->principal_type,
                         r->principal_name, counts);
}

/* The handler's first call is over, at least as far as the request is concerned. */
static int64_t finish_start(struct conn *c)
{
    c->timing.starting = NULL;
    c->timing.is_clock_fresh = true;
    c->timing.clock_ns = clock_mono_ns();
    return c->timing.clock_ns;
}

void conn_timing_park(struct conn *c)
{
    struct request_slot *s = c->timing.starting;
    int64_t now_ns;

    if (!s)
        return;
    now_ns = finish_start(c);
    if (s->timing.state == TIMING_WORKING)
        change_state(&s->timing, TIMING_WAITING, now_ns);
    count_traffic(s, find_counter(&s->r));
}

void conn_timing_yield(struct request *r, int64_t now_ns)
{
    struct request_timing *t = find_timing(r);

    if (t)
        change_state(t, TIMING_YIELDED, now_ns);
}

void conn_timing_resume(struct request *r)
{
    struct request_timing *t = find_timing(r);

    if (!t || r->conn->timing.starting == (struct request_slot *)r)
        return;
    if (t->state == TIMING_WORKING) /* the handler went back to waiting without request_end_work */
        t->state = TIMING_WAITING;
    change_state(t, TIMING_WORKING, clock_mono_ns());
}

void conn_timing_charge(struct request *r)
{
    struct request_timing *t = find_timing(r);

    if (t && t->state == TIMING_WAITING) {
        t->state = TIMING_WORKING;
        change_state(t, TIMING_WORKING, clock_mono_ns());
    }
}

void conn_timing_throttle(struct request *r, int64_t ms)
{
    struct request_timing *t = find_timing(r);

    if (t && t->throttle_ms < ms)
        t->throttle_ms = ms < INT32_MAX ? (int32_t)ms : INT32_MAX;
}

void request_end_work(struct request *r)
{
    struct request_timing *t = find_timing(r);

    if (t && t->state == TIMING_WORKING && r->conn->timing.starting != (struct request_slot *)r)
        change_state(t, TIMING_WAITING, clock_mono_ns());
}

void request_exempt(struct request *r)
{
    struct request_slot *s = (struct request_slot *)r;

    s->chargeable = false;
    s->timing.state = TIMING_OFF;
    r->conn->timing.starting = NULL;
}

void request_set_local_wait(struct request *r, bool is_local)
{
    ((struct request_slot *)r)->timing.waits_locally = is_local;
}

void conn_timing_answer(struct conn *c, struct request_slot *s)
{
    struct request_timing *t = &s->timing;
    bool is_first_call = c->timing.starting == s;

    if (t->state == TIMING_OFF)
        return;
    if (!is_first_call && t->state == TIMING_WORKING && t->since_ns < c->l->load->turn_ns)
        t->state = TIMING_WAITING; /* work does not continue into another turn */
    change_state(t, TIMING_WAITING, is_first_call ? finish_start(c) : clock_mono_ns());
    if (!is_first_call && c->request == s) /* the next frame was waiting for this answer, not for the loop */
        conn_timing_note_ready(c, t->since_ns);
    t->counter = find_counter(&s->r);
    count_traffic(s, t->counter);
    if (!t->has_errors && !c->closing)
        t->counter->by_error[KF_ERR_NONE + 1].count++;
}

static void record_response(struct unsent_response *u, int64_t now_ns)
{
    int64_t *m = u->measures, sending_ns = u->sending_ns ? u->sending_ns : now_ns;

    m[RESPONSE_QUEUE_TIME] = sending_ns - u->answered_ns;
    m[RESPONSE_SEND_TIME] = now_ns - sending_ns;
    m[REQUEST_TOTAL_TIME] =
        m[REQUEST_QUEUE_TIME] + m[REQUEST_LOCAL_TIME] + m[REQUEST_REMOTE_TIME] + now_ns - u->answered_ns;
    for (int i = 0; i < REQUEST_MEASURES; i++)
        histogram_add(&u->counter->measures[i], m[i]);
}

/* NULL at the limit, which only clients that do not read their responses reach. */
static struct unsent_response *take_unsent(struct conn *c)
{
    struct request_counters *all = c->l->o.counters;
    struct unsent_response *u = all->spare;

    if (c->timing.unsent_n == UNSENT_OF_CONN_MAX || (!u && all->unsent_n == UNSENT_RESPONSES_MAX))
        return NULL;
    if (u) {
        all->spare = u->next;
    } else {
        u = mem_new(struct unsent_response);
        all->unsent_n++;
    }
    *(c->timing.unsent_n++ ? &c->timing.newest->next : &c->timing.oldest) = u;
    c->timing.newest = u;
    return u;
}

void conn_timing_queue_response(struct conn *c, struct request_slot *s)
{
    const struct request_timing *t = &s->timing;
    struct unsent_response untracked, *u;

    c->timing.queued_bytes += s->response_bytes;
    if (t->state == TIMING_OFF)
        return;
    u = s->response_bytes ? take_unsent(c) : NULL;
    if (!u)
        u = &untracked;
    u->next = NULL;
    u->counter = t->counter;
    u->measures[REQUEST_QUEUE_TIME] = t->queue_ns;
    u->measures[REQUEST_LOCAL_TIME] = t->local_ns;
    u->measures[REQUEST_REMOTE_TIME] = t->remote_ns;
    u->measures[REQUEST_THROTTLE_TIME] = (int64_t)t->throttle_ms * NS_PER_MS;
    u->measures[REQUEST_BYTES] = t->bytes;
    u->answered_ns = t->since_ns;
    u->sending_ns = 0;
    u->end = c->timing.queued_bytes;
    u->begin = u->end - s->response_bytes;
    if (u == &untracked)
        record_response(u, u->answered_ns);
}

static void record_oldest(struct conn *c, int64_t now_ns)
{
    struct unsent_response *u = c->timing.oldest;

    record_response(u, now_ns);
    c->timing.oldest = u->next;
    c->timing.unsent_n--;
    u->next = c->l->o.counters->spare;
    c->l->o.counters->spare = u;
}

void conn_timing_note_sent(struct conn *c, int64_t begun_ns, int64_t ended_ns, size_t bytes)
{
    int64_t now_ns;

    c->timing.sent_bytes += bytes;
    listener_count(c->l, LISTENER_BYTES_OUT, bytes);
    if (!c->timing.oldest || !bytes)
        return;
    now_ns = ended_ns ? ended_ns : clock_mono_ns();
    if (!c->loan.stream) /* a thread's inputs carry their own time */
        conn_timing_note_ready(c, now_ns); /* most clients send a request after they read a response */
    while (c->timing.oldest && c->timing.oldest->begin < c->timing.sent_bytes) {
        if (!c->timing.oldest->sending_ns)
            c->timing.oldest->sending_ns = begun_ns;
        if (c->timing.oldest->end > c->timing.sent_bytes)
            break;
        record_oldest(c, now_ns);
    }
}

void conn_timing_done(struct conn *c)
{
    int64_t now_ns = c->timing.oldest ? clock_mono_ns() : 0;

    while (c->timing.oldest)
        record_oldest(c, now_ns);
}

void request_count_error(void *request, int16_t code)
{
    struct request_timing *t = code ? find_timing(request) : NULL;

    if (!t)
        return;
    t->has_errors = true;
    find_counter(request)->by_error[code > 0 && code + 1 < REQUEST_ERRORS_MAX ? code + 1 : 0].count++;
}

void request_count_errors(struct request *r, const struct kf_schema *s, const void *msg)
{
    struct kf_error_observer observer = { request_count_error, r };
    OWNED_BUF discarded = { 0 };
    struct why reason;

    if (find_timing(r))
        (void)kf_encode_observed(s, r->api_version, msg, &observer, &discarded, &reason);
}

void conn_timing_count_encoded_errors(struct request *r, struct slice body)
{
    const struct kf_schema *s = kf_api(r->api_key)->response;
    struct cursor c = cursor_over(body);
    void *msg;

    if (!find_timing(r) || r->api_key == KF_API_FETCH)
        return;
    msg = arena_alloc(r->arena, s->size);
    if (!kf_decode(s, r->api_version, &c, r->arena, msg))
        request_count_errors(r, s, msg);
}
