#include "common/threads/streams.h"

#include <sys/socket.h>
#include <unistd.h>

#include "common/endian.h"
#include "common/rng.h"
#include "tests/lib/wait.h"

enum { STEP_BYTES = 256 * 1024, FRAME_BYTES_MAX = 200 * 1024 };

/* An owner that echoes its input, and its peer. */
struct echo {
    struct loop *loop;
    struct streams *pool;
    int fd, peer_fd;
    struct stream *stream;
    struct stream_usage usage;
    struct buf unread;  /* an incomplete frame, while inline */
    struct output out;
    struct stream_input *held; /* with `holds`: not released */
    bool holds, has_ended;
    size_t held_capacity;
    struct buf sent, echoed; /* by and to the peer */
    size_t sent_n;
};

static size_t measure_whole_frames(const uint8_t *p, size_t n)
{
    size_t at = 0;

    while (n - at >= 4 && n - at - 4 >= be32_get(p + at))
        at += 4 + (size_t)be32_get(p + at);
    return at;
}

static void take_input(struct echo *e, struct stream_input *in)
{
    if (in->stream)
        assert_int_equal(measure_whole_frames(in->bytes, in->n), in->n);
    buf_put(in->stream ? &e->out.bytes : &e->unread, in->bytes, in->n);
    if (!e->holds) {
        stream_input_unref(in);
        return;
    }
    e->held_capacity += in->capacity;
    in->next = e->held;
    e->held = in;
}

static void absorb_news(struct echo *e, const struct stream_news *news)
{
    struct output unsent = { 0 };

    for (struct stream_output *o = news->outputs, *next; o; o = next) {
        next = o->next;
        if (output_left(&o->out))
            buf_put(&unsent.bytes, o->out.bytes.p + o->out.sent, output_left(&o->out));
        output_done(&o->out);
        mem_free(o);
    }
    output_append(&unsent, &e->out);
    e->out = unsent;
    for (struct stream_input *in = news->inputs, *next; in; in = next) {
        next = in->next;
        take_input(e, in);
    }
    e->has_ended |= news->has_ended;
}

static void recall(struct echo *e)
{
    struct stream_news news;

    stream_recall(e->stream, &news);
    e->stream = NULL;
    absorb_news(e, &news);
}

static void receive_news(void *echo, struct stream_news *news)
{
    struct echo *e = echo;

    absorb_news(e, news);
    if (news->wants_recall)
        recall(e);
    else if (e->out.bytes.n)
        stream_send(e->stream, &e->out);
}

static void lend(struct echo *e)
{
    struct stream_options o = { .fd = e->fd, .unread = buf_slice(&e->unread), .usage = &e->usage,
                                .report = receive_news, .ctx = e };

    e->stream = stream_lend(e->pool, &o);
    assert_non_null(e->stream);
    buf_clear(&e->unread);
}

static void serve_inline(struct echo *e, size_t read_n)
{
    ssize_t n = recv(e->fd, buf_reserve(&e->unread, read_n), read_n, 0);
    size_t whole, sent = 0;

    e->unread.n += n > 0 ? (size_t)n : 0;
    whole = measure_whole_frames(e->unread.p, e->unread.n);
    buf_put(&e->out.bytes, e->unread.p, whole);
    buf_consume(&e->unread, whole);
    assert_int_not_equal(output_send(&e->out, e->fd, NULL, STEP_BYTES, &sent), ERR_CLOSED);
    buf_consume(&e->out.bytes, e->out.sent);
    e->out.sent = 0;
}

/* Returns whether the peer has got everything back. */
static bool run_peer(struct echo *e, size_t step)
{
    size_t left = e->sent.n - e->sent_n;
    ssize_t n = send(e->peer_fd, e->sent.p + e->sent_n, left < step ? left : step, MSG_NOSIGNAL);

    e->sent_n += n > 0 ? (size_t)n : 0;
    n = recv(e->peer_fd, buf_reserve(&e->echoed, step), step, 0);
    e->echoed.n += n > 0 ? (size_t)n : 0;
    return e->echoed.n == e->sent.n;
}

static void add_frame(struct echo *e, size_t n, uint8_t fill)
{
    buf_put_be32(&e->sent, (uint32_t)n);
    memset(buf_reserve(&e->sent, n + 1), fill, n);
    e->sent.n += n;
}

static void open_echo(struct echo *e, enum streams_mode mode)
{
    int fds[2];

    *e = (struct echo){ 0 };
    assert_ok(loop_new(&e->loop));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    e->fd = fds[0];
    e->peer_fd = fds[1];
    e->pool = streams_new(e->loop, NULL, mode);
    streams_set_limit(e->pool, 4);
}

static void release_held(struct echo *e)
{
    e->holds = false;
    for (struct stream_input *in; (in = e->held); stream_input_unref(in))
        e->held = in->next;
}

static void close_echo(struct echo *e)
{
    if (e->stream)
        recall(e);
    release_held(e);
    streams_free(e->pool);
    assert_ok(loop_turn(e->loop, 0));
    loop_free(e->loop);
    close(e->fd);
    close(e->peer_fd);
    output_done(&e->out);
    buf_done(&e->unread);
    buf_done(&e->sent);
    buf_done(&e->echoed);
}

static bool step_at_random(struct echo *e, struct rng *rng)
{
    size_t step = 1 + rng_below(rng, (uint64_t)1 << (10 + rng_below(rng, 9)));

    if (e->stream && !rng_below(rng, 16))
        recall(e);
    if (!e->stream)
        serve_inline(e, step);
    if (!e->stream && !e->out.bytes.n && e->unread.n <= stream_frame_max(&e->usage))
        lend(e);
    assert_ok(loop_turn(e->loop, 0));
    return run_peer(e, step);
}

static void no_byte_is_lost_or_repeated_while_a_connection_moves(void **state)
{
    int64_t deadline_ms = clock_mono_ms() + TEST_DEADLINE_MS;
    struct echo e;
    struct rng rng;

    (void)state;
    rng_seed(&rng, 1);
    open_echo(&e, STREAMS_RANDOM);
    e.usage.largest_frame_n = FRAME_BYTES_MAX / 2; /* some frames are too large for the threads */
    for (int i = 0; i < 600; i++)
        add_frame(&e, rng_below(&rng, 1 + (FRAME_BYTES_MAX >> rng_below(&rng, 14))), (uint8_t)i);
    while (!step_at_random(&e, &rng))
        assert_true(clock_mono_ms() < deadline_ms);
    assert_memory_equal(e.echoed.p, e.sent.p, e.sent.n);
    assert_true(streams_get_stats(e.pool).loans_n > 4);
    assert_in_range(streams_get_stats(e.pool).threads_n, 1, 4);
    close_echo(&e);
}

static void reading_stops_at_the_memory_bound_and_resumes_when_inputs_are_released(void **state)
{
    struct echo e;
    size_t before;

    (void)state;
    open_echo(&e, STREAMS_ALWAYS);
    for (int i = 0; i < 2000; i++)
        add_frame(&e, 1000, (uint8_t)i);
    e.holds = true;
    lend(&e);
    TURN_UNTIL(e.loop, !run_peer(&e, STEP_BYTES) && e.held_capacity >= stream_memory(&e.usage) / 4);
    do {
        before = e.echoed.n;
        for (int i = 0; i < 10; i++) {
            assert_false(run_peer(&e, STEP_BYTES));
            assert_ok(loop_turn(e.loop, 5));
        }
    } while (e.echoed.n > before);
    assert_in_range(e.held_capacity, 1, stream_memory(&e.usage));
    release_held(&e);
    TURN_UNTIL(e.loop, run_peer(&e, STEP_BYTES));
    assert_non_null(e.stream);
    assert_memory_equal(e.echoed.p, e.sent.p, e.sent.n);
    close_echo(&e);
}

static void a_hangup_or_a_lower_limit_returns_the_connection(void **state)
{
    struct echo e;

    (void)state;
    open_echo(&e, STREAMS_ALWAYS);
    lend(&e);
    streams_set_limit(e.pool, 0);
    TURN_UNTIL(e.loop, !e.stream);
    streams_set_limit(e.pool, 1);
    lend(&e);
    assert_int_equal(shutdown(e.peer_fd, SHUT_WR), 0);
    TURN_UNTIL(e.loop, !e.stream);
    assert_true(e.has_ended);
    close_echo(&e);
}

static void an_idle_loop_lends_nothing_and_a_busy_one_does(void **state)
{
    int64_t until_ms = clock_mono_ms() + 50;
    struct echo e;

    (void)state;
    open_echo(&e, STREAMS_ON_DEMAND);
    while (clock_mono_ms() < until_ms) {
        assert_ok(loop_turn(e.loop, 5));
        streams_note_traffic(e.pool, &e.usage, STEP_BYTES);
    }
    assert_false(e.usage.is_heavy);
    assert_int_equal(streams_get_stats(e.pool).threads_n, 0);
    for (until_ms = clock_mono_ms() + TEST_DEADLINE_MS; !e.usage.is_heavy;) {
        int64_t turn_end_ms = clock_mono_ms() + 5;

        assert_true(turn_end_ms < until_ms);
        assert_ok(loop_turn(e.loop, 0));
        while (clock_mono_ms() < turn_end_ms)
            streams_note_traffic(e.pool, &e.usage, STEP_BYTES);
    }
    lend(&e);
    TURN_UNTIL(e.loop, !e.stream);
    assert_false(e.usage.is_heavy);
    close_echo(&e);
}

TEST_MAIN(TEST(no_byte_is_lost_or_repeated_while_a_connection_moves),
          TEST(reading_stops_at_the_memory_bound_and_resumes_when_inputs_are_released),
          TEST(a_hangup_or_a_lower_limit_returns_the_connection),
          TEST(an_idle_loop_lends_nothing_and_a_busy_one_does))
