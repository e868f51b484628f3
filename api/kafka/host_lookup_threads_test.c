/* A DNS server that does not respond must not block the loop of a channel. */
#include <netdb.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "api/kafka/channel.h"
#include "tests/lib/test.h"
#include "tests/lib/wait.h"

static sem_t responses;
static atomic_int queries;

int getaddrinfo(const char *name, const char *service, const struct addrinfo *req, struct addrinfo **pai)
{
    (void)name, (void)service, (void)req, (void)pai;
    queries++;
    sem_wait(&responses);
    return EAI_NONAME;
}

static void note_down(void *ctx, err_t e, const char *reason)
{
    assert_non_null(strstr(reason, "cannot resolve host slow.test"));
    *(err_t *)ctx = e;
}

static struct kf_channel *open_channel(struct loop *loop, int64_t timeout_ms, void *ret_error)
{
    struct kf_channel_options o = { .loop = loop, .host = "slow.test", .port = 1, .client_id = "test",
                                    .connect_timeout_ms = timeout_ms, .down = note_down, .ctx = ret_error };
    struct kf_channel *channel;

    assert_ok(kf_channel_new(&o, &channel, NULL));
    return channel;
}

static void channels_share_a_slow_lookup_and_keep_their_timeouts(void **state)
{
    OWNED(loop) loop = NULL;
    OWNED(kf_channel) hasty = NULL;
    OWNED(kf_channel) patient = NULL;
    err_t hasty_error = ERR_OK, patient_error = ERR_OK;

    (void)state;
    sem_init(&responses, 0, 0);
    assert_ok(loop_new(&loop));
    kf_channel_free(open_channel(loop, 1, NULL));
    hasty = open_channel(loop, 1, &hasty_error);
    patient = open_channel(loop, INT32_MAX, &patient_error);
    TURN_UNTIL(loop, hasty_error);
    assert_int_equal(hasty_error, ERR_INVALID);
    assert_ok(patient_error);
    sem_post(&responses);
    TURN_UNTIL(loop, patient_error);
    assert_int_equal(patient_error, ERR_INVALID);
    assert_int_equal(queries, 1);
    assert_false(kf_channel_is_up(hasty) || kf_channel_is_up(patient));
}

TEST_MAIN(TEST(channels_share_a_slow_lookup_and_keep_their_timeouts))
