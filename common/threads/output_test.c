#include "common/threads/output.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"
#include "common/rng.h"
#include "common/tls/tls.h"
#include "tests/lib/certificates.h"
#include "tests/lib/test.h"

enum { FILE_BYTES = 512 * 1024, BUDGET = 128 * 1024, SOCKET_BYTES = 20000 };

static uint8_t contents[FILE_BYTES];

struct pair {
    int fd[2], file;
    SSL *tls[2];
};

static void shake_hands(struct pair *p)
{
    struct certificate own = certificate_new("CN=test", NULL, 2, NULL);
    SSL_CTX *server = certificate_context(&own, &own, true, TLS_PEER_NONE, NULL);
    SSL_CTX *client = certificate_context(&own, &own, false, TLS_PEER_NONE, NULL);
    err_t e[2] = { ERR_AGAIN, ERR_AGAIN };
    struct why reason;
    uint32_t events;

    p->tls[0] = tls_accept_new(server, p->fd[0]);
    p->tls[1] = tls_connect_new(client, p->fd[1], "localhost", false);
    for (int i = 0; e[0] == ERR_AGAIN || e[1] == ERR_AGAIN; i = !i)
        if (e[i] == ERR_AGAIN)
            e[i] = tls_handshake(p->tls[i], &events, &reason);
    assert_true(!e[0] && !e[1]);
    tls_context_free(server);
    tls_context_free(client);
    certificate_done(&own);
}

static struct pair open_pair(bool has_tls)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/file", dir);
    struct pair p = { 0 };

    (void)signal(SIGPIPE, SIG_IGN);
    for (size_t i = 0; i < sizeof(contents); i++)
        contents[i] = (uint8_t)(i * 7 + i / 251);
    assert_ok(fs_replace(fs_posix(), path, slice_make(contents, sizeof(contents)), 0600));
    assert_ok(fs_open(fs_posix(), path, O_RDONLY, 0, &p.file));
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, p.fd), 0);
    assert_int_equal(setsockopt(p.fd[0], SOL_SOCKET, SO_SNDBUF, &(int){ SOCKET_BYTES }, sizeof(int)), 0);
    if (has_tls)
        shake_hands(&p);
    return p;
}

static void close_pair(struct pair *p)
{
    for (int i = 0; i < 2; i++) {
        tls_free(p->tls[i]);
        close(p->fd[i]);
    }
    close(p->file);
}

static bool read_some(const struct pair *p, struct buf *got, size_t n)
{
    uint8_t *to = buf_reserve(got, n);
    ssize_t read = p->tls[1] ? tls_recv(p->tls[1], to, n) : recv(p->fd[1], to, n, 0);

    got->n += read > 0 ? (size_t)read : 0;
    return read > 0;
}

static void free_output(struct output *o)
{
    o->ranges_released = o->ranges_n;
    output_done(o);
}

static void add_random_parts(struct output *o, int file, struct rng *rng, struct buf *expected)
{
    for (uint64_t parts = 1 + rng_below(rng, 6); parts; parts--) {
        size_t n = 1 + rng_below(rng, (uint64_t)1 << rng_below(rng, 19)), at = rng_below(rng, FILE_BYTES - n);

        if (rng_below(rng, 2))
            output_add_range(o, (struct output_range){ .fd = file, .position = (int64_t)at, .n = n });
        else
            buf_put(&o->bytes, contents + at, n);
        buf_put(expected, contents + at, n);
    }
}

static void check_random_outputs(bool has_tls)
{
    struct pair p = open_pair(has_tls);
    struct rng rng;

    rng_seed(&rng, 1);
    for (int round = 0; round < 60; round++) {
        OWNED_BUF expected = { 0 };
        OWNED_BUF got = { 0 };
        struct output o = { 0 };
        size_t sent = 0;
        err_t e;

        add_random_parts(&o, p.file, &rng, &expected);
        while ((e = output_send(&o, p.fd[0], p.tls[0], BUDGET, &sent))) {
            assert_true(e == ERR_AGAIN || e == ERR_BUSY);
            assert_int_equal(sent + output_left(&o), expected.n);
            (void)read_some(&p, &got, 1 + rng_below(&rng, BUDGET));
            if (expected.n < FILE_BYTES && !rng_below(&rng, 4)) {
                struct output more = { 0 };

                add_random_parts(&more, p.file, &rng, &expected);
                output_append(&o, &more);
            }
        }
        while (read_some(&p, &got, BUDGET))
            continue;
        assert_int_equal(o.ranges_sent, o.ranges_n);
        assert_int_equal(got.n, expected.n);
        assert_memory_equal(got.p, expected.p, got.n);
        free_output(&o);
    }
    close_pair(&p);
}

static void bytes_and_ranges_arrive_in_order_through_a_small_socket(void **state)
{
    (void)state;
    check_random_outputs(false);
    check_random_outputs(true);
}

static bool is_first_version(const struct output_range *r)
{
    return r->version == 0;
}

/* Returns whether the range was marked unreadable. */
static bool expect_refusal(bool has_tls, struct output_range r)
{
    struct pair p = open_pair(has_tls);
    OWNED_BUF got = { 0 };
    struct output o = { 0 };
    size_t sent = 0;
    bool is_unreadable;

    r.fd = p.file;
    r.is_valid = is_first_version;
    output_add_range(&o, r);
    assert_int_equal(output_send(&o, p.fd[0], p.tls[0], BUDGET, &sent), ERR_CLOSED);
    assert_false(read_some(&p, &got, BUDGET));
    is_unreadable = o.ranges[0].is_unreadable;
    free_output(&o);
    close_pair(&p);
    return is_unreadable;
}

static void a_truncated_range_is_not_sent_and_does_not_blame_the_file(void **state)
{
    (void)state;
    for (int has_tls = 0; has_tls < 2; has_tls++) {
        assert_false(expect_refusal(has_tls, (struct output_range){ .n = 100, .version = 1 }));
        assert_false(expect_refusal(has_tls, (struct output_range){ .n = FILE_BYTES, .version = 1 }));
        assert_false(
            expect_refusal(has_tls, (struct output_range){ .position = FILE_BYTES, .n = 100, .version = 1 }));
        assert_true(expect_refusal(has_tls, (struct output_range){ .position = FILE_BYTES, .n = 100 }));
    }
}

TEST_MAIN(TEST(bytes_and_ranges_arrive_in_order_through_a_small_socket),
          TEST(a_truncated_range_is_not_sent_and_does_not_blame_the_file))
