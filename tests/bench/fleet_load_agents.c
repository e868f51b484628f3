/* Thousands of agents in one process, which use connections as agent/report/link.c does. With a klammd that
 * offers no heartbeats, they behave as agents of release 0.3.0. Every process runs at once as desired. */
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <event2/http.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/agent/heartbeat.h"
#include "api/agent/logs.h"
#include "api/agent/messages.h"
#include "api/agent/metrics.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/rng.h"
#include "common/tls/tls_groups.h"
#include "controlplane/fleet/security/ca.h"
#include "tests/bench/fleet_load.h"

enum {
    TICK_MS = 100,
    DIALING_MAX = 200, /* or a fifteenth of all agents: this one process performs all their handshakes */
    WAITING_PER_MS = 30, /* at most so many agents look for their turn to dial */
    REPORT_AFTER_MS = 5,
    QUIET_MS = 3000,
    LINES_EVERY_MS = 600000,
};

struct agent {
    int number;
    char name[16], position[24]; /* position: of its logs */
    X509 *certificate;
    struct evhttp_connection *poll, *side;
    struct event *retry, *side_timer;
    unsigned server, side_calls;
    int64_t retry_ms, revision, reports, metrics_due_ms, confirm_due_ms, lines_due_ms;
    json_t *report, *sent; /* its state, and as klammd last heard of it */
    json_t *held, *asked;  /* the members of a poll that can change: now, and in the last poll */
    json_t *sealed;        /* of its revocations */
    json_int_t tag;
    bool is_old, is_dialing, is_back, is_settled, has_changed;
};

static struct {
    struct event_base *base;
    SSL_CTX *tls;
    EVP_PKEY *key;
    struct rng rng;
    char **ports;
    struct agent *agents;
    int n, ports_n;
    int leader; /* -1: unknown. A real agent learns it from a standby (agent/report/leader_watch.h) */
    long dialing, back, settled, polls, reports, heartbeats, handshakes, bytes, failures;
} load;

static void send_poll(struct agent *a);
static void continue_heartbeats(struct evhttp_request *r, void *ctx);

static void set_flag(bool *flag, bool value, long *count)
{
    *count += value - *flag;
    *flag = value;
}

static void set_timer(struct event *timer, int64_t ms)
{
    event_add(timer, &(struct timeval){ ms / 1000, ms % 1000 * 1000 });
}

/* --- connections --- */

static struct evhttp_connection *dial(const struct agent *a)
{
    SSL *ssl = SSL_new(load.tls);
    struct evhttp_connection *c;
    struct bufferevent *b;

    if (SSL_use_cert_and_key(ssl, a->certificate, load.key, NULL, 1) != 1)
        fleet_die("cannot use a certificate");
    b = bufferevent_openssl_socket_new(load.base, -1, ssl, BUFFEREVENT_SSL_CONNECTING, BEV_OPT_CLOSE_ON_FREE);
    c = evhttp_connection_base_bufferevent_new(load.base, NULL, b, "127.0.0.1",
                                               (uint16_t)strtol(load.ports[a->server], NULL, 10));
    bufferevent_openssl_set_allow_dirty_shutdown(b, 1);
    evhttp_connection_set_timeout(c, AGENT_POLL_MS / 1000 + 15);
    load.handshakes++;
    return c;
}

/* Takes over `body`. */
static void post(struct agent *a, struct evhttp_connection *c, const char *path, json_t *body,
                 void (*done)(struct evhttp_request *r, void *ctx))
{
    struct evhttp_request *r = evhttp_request_new(done, a);
    OWNED_MEM char *text = NULL;

    if (strcmp(path, HEARTBEAT_PATH) != 0)
        json_object_update_new(body, json_pack("{s:s, s:s}", "instance", a->name, "installation", a->name));
    text = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    load.bytes += (long)strlen(text);
    evhttp_add_header(evhttp_request_get_output_headers(r), "Host", "klammd");
    evhttp_add_header(evhttp_request_get_output_headers(r), "Content-Type", "application/json");
    evbuffer_add(evhttp_request_get_output_buffer(r), text, strlen(text));
    (void)evhttp_make_request(c, r, EVHTTP_REQ_POST, path);
    (void)setsockopt(bufferevent_getfd(evhttp_connection_get_bufferevent(c)), IPPROTO_TCP, TCP_NODELAY,
                     &(int){ 1 }, sizeof(int));
}

static int get_status(struct evhttp_request *r)
{
    return r ? evhttp_request_get_response_code(r) : 0;
}

/* Returns NULL, and polls again later, unless the status is 200. A standby is left at once. */
static json_t *take_response(struct agent *a, struct evhttp_request *r)
{
    struct evbuffer *in = r ? evhttp_request_get_input_buffer(r) : NULL;

    set_flag(&a->is_dialing, false, &load.dialing);
    if (in && get_status(r) == 200) {
        load.bytes += (long)evbuffer_get_length(in);
        load.leader = (int)a->server;
        return json_loadb((const char *)evbuffer_pullup(in, -1), evbuffer_get_length(in), 0, NULL);
    }
    load.failures++;
    if (load.leader == (int)a->server)
        load.leader = -1;
    set_flag(&a->is_back, false, &load.back);
    set_flag(&a->is_settled, false, &load.settled);
    a->server = (a->server + 1) % (unsigned)load.ports_n;
    a->revision = -1;
    a->retry_ms = backoff_next_ms(a->retry_ms, 50, 3000);
    set_timer(a->retry, get_status(r) == 421 ? 0
                                             : backoff_add_jitter(a->retry_ms, a->retry_ms / 4,
                                                                  (uint32_t)rng_next(&load.rng)));
    return NULL;
}

static void redial(evutil_socket_t fd, short what, void *ctx)
{
    struct agent *a = ctx;

    (void)fd;
    (void)what;
    if (load.dialing >= DIALING_MAX && load.dialing >= load.n / 15) {
        set_timer(a->retry, load.n / WAITING_PER_MS);
        return;
    }
    if (a->poll)
        evhttp_connection_free(a->poll); /* libevent cannot reconnect a TLS connection */
    set_flag(&a->is_dialing, true, &load.dialing);
    if (load.leader >= 0)
        a->server = (unsigned)load.leader;
    a->poll = dial(a);
    send_poll(a);
}

static void end_side_call(struct evhttp_request *r, void *ctx)
{
    struct agent *a = ctx;

    load.failures += get_status(r) != 200;
    a->side_calls--;
    set_timer(a->side_timer, get_status(r) == 200 && !a->has_changed ? QUIET_MS : 0);
}

static void post_aside(struct agent *a, const char *path, json_t *body)
{
    if (!a->side)
        a->side = dial(a);
    a->side_calls++;
    post(a, a->side, path, body, end_side_call);
}

/* --- reports, polls and heartbeats --- */

static json_t *number_report(struct agent *a)
{
    json_t *body;

    json_decref(a->sent);
    a->sent = fleet_age_report(a->report);
    body = json_copy(a->sent);
    json_object_set_new(body, "report", json_integer(++a->reports));
    load.reports++;
    return body;
}

/* A real process needs a moment to carry out a change, so that is reported again while the next
 * poll waits. */
static void use_or_close_side(evutil_socket_t fd, short what, void *ctx)
{
    struct agent *a = ctx;

    (void)fd;
    (void)what;
    if (a->has_changed) {
        post_aside(a, "/agent/v1/report", number_report(a));
    } else if (a->side && !a->side_calls) {
        evhttp_connection_free(a->side);
        a->side = NULL;
    }
    a->has_changed = false;
}

/* Returns a request that is due and can wait for the connection of the heartbeats, or NULL. */
static json_t *take_patient_request(struct agent *a, const char **ret_path)
{
    int64_t now_ms = clock_wall_ms(),
            *due_ms = a->metrics_due_ms <= now_ms ? &a->metrics_due_ms : &a->confirm_due_ms;

    if (*due_ms > now_ms)
        return NULL;
    *due_ms += ((now_ms - *due_ms) / METRICS_MINUTE_MS + 1) * METRICS_MINUTE_MS;
    *ret_path = due_ms == &a->metrics_due_ms ? METRICS_PATH : AGENT_LOGS_PATH;
    return due_ms == &a->metrics_due_ms ? fleet_make_metrics(a->report)
                                        : fleet_make_logs(a->report, NULL, NULL);
}

static void send_heartbeat(struct agent *a)
{
    json_t *now = fleet_age_report(a->report);

    load.heartbeats++;
    post(a, a->poll, HEARTBEAT_PATH, heartbeat_encode(a->tag, a->sent, now), continue_heartbeats);
    json_decref(a->sent);
    a->sent = now;
}

static void continue_heartbeats(struct evhttp_request *r, void *ctx)
{
    struct agent *a = ctx;
    json_auto_t *response = get_status(r) == 503 ? json_object() : take_response(a, r);
    const char *path;
    json_t *body;

    if (!response)
        return;
    set_flag(&a->is_settled, !json_object_get(response, "poll"), &load.settled);
    body = a->is_settled ? take_patient_request(a, &path) : NULL;
    if (body)
        post(a, a->poll, path, body, continue_heartbeats);
    else
        (a->is_settled ? send_heartbeat : send_poll)(a);
}

static void continue_after_report(struct evhttp_request *r, void *ctx)
{
    struct agent *a = ctx;
    json_auto_t *response = take_response(a, r);

    if (!response)
        return;
    set_flag(&a->is_back, true, &load.back);
    set_flag(&a->is_settled, a->tag && heartbeat_is_same_poll(a->asked, a->held), &load.settled);
    (a->is_settled ? send_heartbeat : send_poll)(a);
    if (a->has_changed)
        set_timer(a->side_timer, REPORT_AFTER_MS);
}

static void keep_for_next_poll(struct agent *a, const json_t *answer)
{
    json_t *revocations = json_object_get(answer, "revocations"), *names = json_array(), *list;
    static json_t *last_sealed; /* all agents get the same */
    const char *name;

    if (revocations) {
        if (!json_equal(last_sealed, json_object_get(revocations, "sealed")))
            last_sealed = json_incref(json_object_get(revocations, "sealed"));
        a->sealed = last_sealed;
        json_object_del(revocations, "sealed");
        json_object_set(a->held, "revocations", revocations);
    }
    json_object_foreach (json_object_get(json_object_get(answer, "firewall"), "sources"), name, list)
        json_array_append_new(names, json_string(name));
    json_object_set_new(a->held, "firewallSources", names);
    json_object_set_new(a->held, "identities",
                        json_pack("{s:s*, s:s*}", "digest",
                                  json_get_text(json_object_get(answer, "identities"), "digest"),
                                  "cursor",
                                  json_get_text(json_object_get(answer, "identities"), "cursor")));
}

static void take_answer(struct evhttp_request *r, void *ctx)
{
    struct agent *a = ctx;
    json_auto_t *answer = take_response(a, r);
    json_t *report;
    bool is_same;

    if (!answer)
        return;
    report = fleet_make_report(a->number, answer);
    is_same = heartbeat_is_same_report(a->report, report);
    a->has_changed = a->report && !is_same;
    a->is_old = !json_object_get(answer, "heartbeat");
    a->tag = is_same ? json_get_int(answer, "heartbeat") : 0;
    a->revision = json_get_int(answer, "revision");
    a->retry_ms = 0;
    json_decref(a->report);
    a->report = report;
    keep_for_next_poll(a, answer);
    post(a, a->poll, "/agent/v1/report", number_report(a), continue_after_report);
}

static void send_poll(struct agent *a)
{
    json_t *body = json_pack("{s:I, s:b, s:b, s:b, s:b, s:b, s:b, s:[]}", "revision", (json_int_t)a->revision,
                             "proves", 1, "examines", 1, "transfers", 1, "verifies", 1, "logs", 1,
                             "objectStore", 1, "legacy");

    json_decref(a->asked);
    a->asked = json_deep_copy(a->held);
    json_object_update_new(body, json_deep_copy(a->held));
    if (a->is_old && a->sealed)
        json_object_set(json_object_get(body, "revocations"), "sealed", a->sealed);
    load.polls++;
    post(a, a->poll, "/agent/v1/poll", body, take_answer);
}

/* --- all agents --- */

static void send_due_requests(struct agent *a)
{
    const char *path;
    json_t *body = a->is_settled ? NULL : take_patient_request(a, &path);
    char next[sizeof(a->position)];

    if (body)
        post_aside(a, path, body);
    if (clock_wall_ms() < a->lines_due_ms)
        return;
    a->lines_due_ms += LINES_EVERY_MS;
    (void)snprintf(next, sizeof(next), "%lld", (long long)a->lines_due_ms);
    post_aside(a, AGENT_LOGS_PATH, fleet_make_logs(a->report, a->position, next));
    memcpy(a->position, next, sizeof(next));
}

static void tick(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    (void)ctx;
    for (struct agent *a = load.agents; a < load.agents + load.n; a++)
        if (a->is_back && load.back == load.n)
            send_due_requests(a);
    printf("back=%ld settled=%ld polls=%ld reports=%ld heartbeats=%ld handshakes=%ld bytes=%ld "
           "failures=%ld\n",
           load.back, load.settled, load.polls, load.reports, load.heartbeats, load.handshakes,
           load.bytes, load.failures);
    (void)fflush(stdout);
}

static char *make_signing_request(void)
{
    X509_REQ *request = X509_REQ_new();
    BIO *out = BIO_new(BIO_s_mem());
    char *text, *pem;
    long n;

    X509_REQ_set_pubkey(request, load.key);
    X509_REQ_sign(request, load.key, EVP_sha256());
    PEM_write_bio_X509_REQ(out, request);
    n = BIO_get_mem_data(out, &text);
    pem = mem_strndup(text, (size_t)n);
    BIO_free(out);
    X509_REQ_free(request);
    return pem;
}

static void init_agent(struct agent *a, int number, struct ca *ca, const char *request)
{
    int64_t now_ms = clock_wall_ms(), minute_ms = now_ms - now_ms % METRICS_MINUTE_MS;
    OWNED_MEM char *pem = NULL;
    struct why reason;
    BIO *in;

    *a = (struct agent){ .number = number,
                         .revision = -1,
                         .held = json_pack("{s:{}, s:{}}", "revocations", "identities") };
    a->metrics_due_ms = minute_ms + METRICS_READ_FROM_MS +
                        (int64_t)rng_below(&load.rng, METRICS_READ_UNTIL_MS - METRICS_READ_FROM_MS);
    a->metrics_due_ms += a->metrics_due_ms < now_ms ? METRICS_MINUTE_MS : 0;
    a->confirm_due_ms = now_ms + (int64_t)rng_below(&load.rng, METRICS_MINUTE_MS);
    a->lines_due_ms = now_ms + (int64_t)rng_below(&load.rng, LINES_EVERY_MS);
    (void)snprintf(a->name, sizeof(a->name), "n%d", number);
    if (ca_sign(ca, request, a->name, 86400, &pem, &reason))
        fleet_die(reason.text);
    in = BIO_new_mem_buf(pem, -1);
    a->certificate = PEM_read_bio_X509(in, NULL, NULL, NULL);
    BIO_free(in);
    a->retry = evtimer_new(load.base, redial, a);
    a->side_timer = evtimer_new(load.base, use_or_close_side, a);
    set_timer(a->retry, 0);
}

int fleet_agents(const char *data_dir, int n, int ports_n, char **ports)
{
    OWNED_MEM char *request = NULL;
    struct why reason;
    struct ca *ca;

    load.base = event_base_new();
    load.tls = SSL_CTX_new(TLS_client_method());
    load.key = EVP_EC_gen("P-256");
    load.agents = mem_resize_array(NULL, (size_t)n, sizeof(*load.agents));
    load.n = n;
    load.ports = ports;
    load.ports_n = ports_n;
    rng_seed(&load.rng, 1);
    SSL_CTX_set_mode(load.tls, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    tls_groups_prefer(load.tls, false);
    if (ca_open(data_dir, (const char *[]){ "127.0.0.1", NULL }, &ca, &reason))
        fleet_die(reason.text);
    request = make_signing_request();
    for (int i = 0; i < n; i++)
        init_agent(&load.agents[i], i, ca, request);
    set_timer(event_new(load.base, -1, EV_PERSIST, tick, NULL), TICK_MS);
    (void)signal(SIGPIPE, SIG_IGN);
    return event_base_dispatch(load.base);
}
