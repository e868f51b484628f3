#include "controlplane/fleet/heartbeats.h"

#include "common/clock.h"
#include "tests/lib/test.h"

static void only_an_ended_tag_claims_a_poll(void **state)
{
    struct node n = { .heartbeat.until_ms = INT64_MAX };
    int64_t paced_ms = 0;

    (void)state;
    assert_false(heartbeats_claim_poll(&n, &paced_ms));
    heartbeats_end(&n);
    assert_true(heartbeats_claim_poll(&n, &paced_ms));
}

static void polls_are_paced_after_a_burst(void **state)
{
    struct node n = { .heartbeat.until_ms = 0 };
    int64_t began_ms = clock_mono_ms(), paced_ms = 0, polls = 0;

    (void)state;
    for (int i = 0; i < 100 * HEARTBEATS_POLLS_BURST; i++)
        polls += heartbeats_claim_poll(&n, &paced_ms);
    assert_in_range(polls - HEARTBEATS_POLLS_BURST, 0,
                    1 + (clock_mono_ms() - began_ms) * HEARTBEATS_POLLS_PER_S / 1000);
    paced_ms -= 1000; /* as if a second had passed */
    assert_true(heartbeats_claim_poll(&n, &paced_ms));
}

static void many_arrivals_postpone_the_polls_by_seconds_at_most(void **state)
{
    struct node n = { .heartbeat.until_ms = 0 };
    int64_t paced_ms = 0;

    (void)state;
    heartbeats_note_arrival(&paced_ms);
    assert_true(heartbeats_claim_poll(&n, &paced_ms));
    for (int i = 0; i < 10000; i++)
        heartbeats_note_arrival(&paced_ms);
    assert_false(heartbeats_claim_poll(&n, &paced_ms));
    paced_ms -= 4000;
    assert_true(heartbeats_claim_poll(&n, &paced_ms));
}

TEST_MAIN(TEST(only_an_ended_tag_claims_a_poll), TEST(polls_are_paced_after_a_burst),
          TEST(many_arrivals_postpone_the_polls_by_seconds_at_most))
