#include "api/kafka/link.h"

#include "api/kafka/msg/metadata.h"
#include "tests/lib/fake_broker.h"
#include "tests/lib/wait.h"

struct owner {
    struct kf_link link;
    struct fake_broker broker;
    int readies, connects, failures, answers;
    bool has_address;
};

static void count_ready(void *ctx)
{
    ((struct owner *)ctx)->readies++;
}

static void count_connect(void *ctx)
{
    ((struct owner *)ctx)->connects++;
}

static void count_failure(void *ctx)
{
    ((struct owner *)ctx)->failures++;
}

static void count_answer(void *ctx, err_t e, const void *msg, int16_t version)
{
    (void)msg, (void)version;
    ((struct owner *)ctx)->answers += !e;
}

static bool choose_broker(void *ctx)
{
    struct owner *o = ctx;

    o->link.port = o->broker.port;
    return o->has_address;
}

static void start_owner(struct owner *o)
{
    *o = (struct owner){ .link = { .host = "127.0.0.1", .client_id = "test", .ready = count_ready,
                                   .failed = count_failure, .ctx = o } };
    fake_broker_start(&o->broker, NULL);
    o->link.port = o->broker.port;
    assert_ok(loop_new(&o->link.loop));
}

static void stop_owner(struct owner *o)
{
    kf_link_close(&o->link);
    loop_free(o->link.loop);
    fake_broker_stop(&o->broker);
}

static void request_metadata(struct owner *o)
{
    kf_link_call(&o->link, KF_API_METADATA, &(struct kf_metadata_request){ 0 }, 0, count_answer);
}

static void waking_dials_only_when_there_is_no_connection(void **state)
{
    struct owner o;

    (void)state;
    start_owner(&o);
    kf_link_wake(&o.link);
    kf_link_wake(&o.link);
    assert_int_equal(o.readies, 0);
    TURN_UNTIL(o.link.loop, o.readies == 1);
    kf_link_wake_in(&o.link, 1);
    TURN_UNTIL(o.link.loop, o.readies == 2);
    assert_int_equal(o.broker.connections_n, 1);

    fake_broker_disconnect(&o.broker);
    TURN_UNTIL(o.link.loop, o.failures == 1);
    assert_null(o.link.channel);
    assert_int_equal(o.link.error, ERR_CLOSED);
    assert_string_equal(o.link.reason.text, "the node closed the connection");
    kf_link_wake(&o.link);
    TURN_UNTIL(o.link.loop, o.readies == 3);
    request_metadata(&o);
    TURN_UNTIL(o.link.loop, o.answers == 1);
    assert_int_equal(o.broker.connections_n, 2);
    stop_owner(&o);
}

static void the_owner_can_choose_the_address_and_recognize_a_new_connection(void **state)
{
    struct owner o;

    (void)state;
    start_owner(&o);
    o.link.port = 0;
    o.link.choose_address = choose_broker;
    o.link.connected = count_connect;
    kf_link_wake(&o.link);
    assert_null(o.link.channel);
    o.has_address = true;
    kf_link_wake(&o.link);
    TURN_UNTIL(o.link.loop, o.connects == 1);
    assert_int_equal(o.readies + o.failures, 0);
    kf_link_wake(&o.link);
    assert_int_equal(o.readies, 1);
    stop_owner(&o);
}

static void a_refused_dial_and_an_unsupported_request_are_failures(void **state)
{
    struct owner o;

    (void)state;
    start_owner(&o);
    o.link.host = "127.0.0.2";
    kf_link_wake(&o.link);
    TURN_UNTIL(o.link.loop, o.failures == 1);
    assert_int_equal(o.link.error, ERR_UNREACHABLE);
    o.link.host = "127.0.0.1";
    kf_link_wake(&o.link);
    TURN_UNTIL(o.link.loop, o.readies == 1);
    kf_link_call(&o.link, KF_API_FETCH, NULL, 0, count_answer);
    assert_int_equal(o.failures, 2);
    assert_int_equal(o.link.error, ERR_UNSUPPORTED);
    assert_true(kf_channel_is_up(o.link.channel));
    stop_owner(&o);
}

static void closing_cancels_the_calls_and_the_schedule(void **state)
{
    struct owner o;

    (void)state;
    start_owner(&o);
    kf_link_wake(&o.link);
    TURN_UNTIL(o.link.loop, o.readies == 1);
    request_metadata(&o);
    kf_link_wake_in(&o.link, 0);
    kf_link_close(&o.link);
    assert_ok(loop_turn(o.link.loop, 5));
    assert_null(o.link.channel);
    kf_link_wake(&o.link);
    TURN_UNTIL(o.link.loop, o.readies == 2);
    assert_int_equal(o.answers + o.failures, 0);
    stop_owner(&o);
}

TEST_MAIN(TEST(waking_dials_only_when_there_is_no_connection),
          TEST(the_owner_can_choose_the_address_and_recognize_a_new_connection),
          TEST(a_refused_dial_and_an_unsupported_request_are_failures),
          TEST(closing_cancels_the_calls_and_the_schedule))
