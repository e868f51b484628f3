#include "broker/net/conn_request.h"

#include <arpa/inet.h>

#include "api/config/config_managed.h"
#include "api/kafka/frame.h"
#include "broker/net/conn.h"
#include "broker/net/request_log.h"
#include "common/clock.h"
#include "common/neighbor.h"

/* From a frame to the one who handles it. */

/* Which versions a listener serves is also what ApiVersions says there. An ApiVersions
 * request of an unknown version is handed on without its body: it has an answer. */
static const char *parse_header(struct conn *c, struct request *r)
{
    const struct kf_api *api;
    struct kf_header h;
    err_t e;

    r->body = cursor_over(r->frame);
    if (c->raw) {
        r->api_key = KF_API_SASL_AUTHENTICATE;
        r->api_version = REQUEST_RAW;
        r->client_id = str_make("", 0);
        return NULL;
    }
    e = kf_header_decode(&r->body, &h, &api);
    r->api_key = h.api_key;
    r->api_version = h.api_version;
    r->correlation_id = h.correlation_id;
    if (!api || !(api->listeners & (c->l->o.controller ? KF_ON_CONTROLLER : KF_ON_BROKER)))
        return "this API is not available on this listener";
    if (e == ERR_UNSUPPORTED && r->api_key == KF_API_API_VERSIONS) {
        r->client_id = str_make("", 0);
        r->body = (struct cursor){ 0 };
        return NULL;
    }
    if (e)
        return e == ERR_UNSUPPORTED ? "this version of the API is not supported"
                                    : "malformed request header";
    r->client_id = h.client_id.p ? h.client_id : str_make("", 0);
    r->flexible = kf_request_header_version(api, r->api_version) == 2;
    return NULL;
}

static void open_push(struct conn *c, struct request_slot *s)
{
    s->next = NULL;
    if (c->youngest)
        c->youngest->next = s;
    else
        c->oldest = s;
    c->youngest = s;
    c->open_n++;
}

static bool is_of_sasl(const struct request *r)
{
    return r->api_key == KF_API_SASL_HANDSHAKE || r->api_key == KF_API_SASL_AUTHENTICATE;
}

/* NULL: the client must prove again who it is first (KIP-368). */
static request_fn handler_of(const struct conn *c, const struct request *r)
{
    const struct listener_options *o = &c->l->o;

    if (o->greet && (!c->principal_name || is_of_sasl(r)))
        return o->greet;
    return c->admitted_until_ms && loop_now_ms(o->loop) > c->admitted_until_ms ? NULL : o->handle;
}

static struct str get_principal_name(const struct conn *c)
{
    if (c->principal_name)
        return str_of(c->principal_name);
    if (c->l->o.is_management && !c->l->o.controller)
        return (struct str)STR_LIT(CONFIG_MANAGED_PRINCIPAL);
    return (struct str)STR_LIT("ANONYMOUS");
}

void conn_start_request(struct conn *c, struct slice frame)
{
    struct request_slot *s = listener_take_request(c->l);
    struct request *r = &s->r;
    const char *refused;
    request_fn handle;

    *r = (struct request){
        .conn = c, .frame = frame, .arena = &s->arena, .ctx = c->l->o.ctx,
        .listener_name = c->l->name, .privileged = c->l->o.privileged,
        .peer_address_n = c->peer_n,
        .principal_type = STR_LIT("User"),
        .principal_name = get_principal_name(c),
        .by_token = c->by_token,
        .session = &c->session,
    };
    if (c->principal_type) { /* its name may change while this request is open */
        r->principal_type = str_of(c->principal_type);
        r->principal_name = arena_str(&s->arena, r->principal_name);
    }
    memcpy(r->peer_address, c->peer, sizeof(c->peer));
    c->request = s;
    s->chargeable = false;
    s->response_bytes = 0;
    s->timing.state = TIMING_OFF;
    open_push(c, s);
    refused = parse_header(c, r);
    if (refused) {
        request_close(r, refused);
        return;
    }
    request_log(r);
    handle = handler_of(c, r);
    if (!conn_check_sender(c, r, handle == c->l->o.handle)) {
        request_close(r, "the sender closed the connection before the request was handled");
        return;
    }
    s->chargeable = handle == c->l->o.handle;
    if (!c->raw)
        conn_timing_start(c, s);
    if (handle)
        handle(r);
    else
        request_close(r, "the SASL session expired and the client did not re-authenticate");
    conn_timing_park(c);
}

size_t conn_frame_bytes_max(const struct conn *c)
{
    const struct listener_options *o = &c->l->o;

    return o->greet && !c->principal_name ? o->greet_bytes_max : o->request_bytes_max;
}

void request_admit(struct request *r, struct str name, bool by_token, int64_t ms)
{
    struct conn *c = r->conn;

    if (c->zombie)
        return;
    if (!c->principal_name) /* open requests point into it */
        c->principal_name = mem_strndup(name.p, name.n);
    c->by_token = by_token;
    c->admitted_until_ms = ms ? clock_after_ms(loop_now_ms(c->l->o.loop), ms) : 0;
}

void request_admit_as(struct request *r, const char *type, struct str name, int64_t ms)
{
    struct conn *c = r->conn;

    if (c->zombie)
        return;
    if (c->principal_type) { /* what open requests have of it is their own */
        mem_free(c->principal_name);
        c->principal_name = NULL;
    }
    c->principal_type = type;
    request_admit(r, name, true, ms);
}

/* As if the client had said that it sends no more; what it has sent is not looked at. */
void request_is_last(struct request *r)
{
    enum { NEVER_MS = 3600000 };
    struct conn *c = r->conn;

    if (c->zombie)
        return;
    c->eof = true;
    request_mute(r, NEVER_MS);
}

void request_expect_raw(struct request *r, bool raw)
{
    r->conn->raw = raw;
}

/* One at a time, and nobody waits before it: it goes straight to the socket's buffer. */
void request_reply_token(struct request *r, struct slice token)
{
    struct conn *c = r->conn;
    OWNED_BUF b = { 0 };

    buf_put_be32(&b, (uint32_t)token.n);
    buf_put(&b, token.p, token.n);
    if (!c->zombie && !c->closing)
        conn_out_put(c, &b);
    ((struct request_slot *)r)->response_bytes = b.n;
    conn_request_over(r);
}

const char *request_find_direct_host(const struct request *r)
{
    struct conn *c = r->conn;
    in_addr_t peer;

    if (!c->knows_direct_address && c->peer_n == sizeof(peer)) {
        memcpy(&peer, c->peer, sizeof(peer));
        c->direct_address = neighbor_find_local_address(peer);
        c->knows_direct_address = true;
    }
    if (!c->direct_address)
        return NULL;
    return inet_ntop(AF_INET, &c->direct_address, arena_array(r->arena, INET_ADDRSTRLEN, 1), INET_ADDRSTRLEN);
}
