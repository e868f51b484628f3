#include "broker/server/controller_link.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/fields.h"
#include "api/kafka/msg/api_versions.h"
#include "api/kafka/msg/envelope.h"
#include "broker/net/listener.h"
#include "tests/lib/test.h"
#include "tests/lib/wait.h"

/* The sockets cannot take LARGE_BYTES while the controller does not read. */
enum { SMALL_BYTES = 16, LARGE_BYTES = 16 << 20, NEVER_MS = 3600000, PAST_CANCELLATION_MS = 1200 };

/* The controller has a loop of its own, so that the test can pause it. */
struct world {
    struct loop *loop, *controller_loop;
    struct listener *listener;
    struct controller_link *link;
    uint8_t *bytes;
    struct kf_envelope_request small, large;
    unsigned connections, handled, answers;
};

static void handle_request(struct request *r)
{
    struct kf_api_versions_response_api_version envelope = { .api_key = KF_API_ENVELOPE };
    const struct kf_schema *schema = kf_api(r->api_key)->response;
    void *response = arena_alloc(r->arena, kf_schema_size(schema));
    struct world *w = r->ctx;

    kf_init(schema, response);
    if (r->api_key == KF_API_API_VERSIONS) {
        struct kf_api_versions_response *versions = response;

        versions->api_keys = &envelope;
        versions->api_keys_n = 1;
        w->connections++;
    } else {
        w->handled++;
    }
    request_reply(r, schema, response);
}

static void count_answer(void *ctx, err_t e, const void *answer)
{
    (void)answer;
    assert_ok(e);
    ((struct world *)ctx)->answers++;
}

static struct link_request *send_envelope(struct world *w, const struct kf_envelope_request *q)
{
    struct link_call call = { .api_key = KF_API_ENVELOPE, .message = q, .timeout_ms = NEVER_MS,
                              .done = count_answer, .ctx = w };

    return link_send(w->link, &call);
}

static void make_round_trip(struct world *w)
{
    unsigned before = w->answers;

    (void)send_envelope(w, &w->small);
    TURN_UNTIL(w->loop, !loop_turn(w->controller_loop, 0) && w->answers > before);
}

static void start_world(struct world *w)
{
    struct listener_options o = { .name = "CONTROLLER", .host = "127.0.0.1", .controller = true,
                                  .request_bytes_max = 2UL * LARGE_BYTES, .connections_max = 4,
                                  .handle = handle_request, .ctx = w };

    *w = (struct world){ .bytes = memset(mem_resize(NULL, LARGE_BYTES), 0, LARGE_BYTES) };
    w->small.request_data = w->small.client_host_address = slice_make(w->bytes, SMALL_BYTES);
    w->large = w->small;
    w->large.request_data.n = LARGE_BYTES;
    assert_ok(loop_new(&w->loop));
    assert_ok(loop_new(&w->controller_loop));
    o.loop = w->controller_loop;
    assert_ok(listener_new(&o, &w->listener, NULL));
    w->link = link_new(w->loop, "test");
    link_set_window(w->link, 2);
    link_leader(w->link, o.host, listener_port(w->listener));
    make_round_trip(w);
}

static void stop_world(struct world *w)
{
    link_free(w->link);
    listener_free(w->listener);
    loop_free(w->loop);
    loop_free(w->controller_loop);
    mem_free(w->bytes);
}

static void run_broker_alone(struct world *w, int64_t ms)
{
    int64_t end_ms = clock_mono_ms() + ms;

    assert_ok(loop_turn(w->loop, 0));
    TURN_UNTIL(w->loop, loop_now_ms(w->loop) >= end_ms);
}

static void a_cancelled_request_that_is_held_up_never_arrives(void **state)
{
    struct link_request *request;
    struct world w;

    (void)state;
    start_world(&w);
    request = send_envelope(&w, &w.large);
    run_broker_alone(&w, 10);
    link_cancel(w.link, request);
    run_broker_alone(&w, PAST_CANCELLATION_MS);
    make_round_trip(&w);
    assert_int_equal(w.handled, 2);
    assert_int_equal(w.connections, 2);
    stop_world(&w);
}

/* The request is cancelled after the controller's host has acknowledged it, which can take 200 ms. */
static void a_slow_controller_keeps_its_connection(void **state)
{
    struct link_request *request;
    struct world w;

    (void)state;
    start_world(&w);
    request = send_envelope(&w, &w.small);
    run_broker_alone(&w, 500);
    link_cancel(w.link, request);
    run_broker_alone(&w, PAST_CANCELLATION_MS);
    make_round_trip(&w);
    assert_int_equal(w.connections, 1);
    stop_world(&w);
}

TEST_MAIN(TEST(a_cancelled_request_that_is_held_up_never_arrives),
          TEST(a_slow_controller_keeps_its_connection))
