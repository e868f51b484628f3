#include "controlplane/fleet/transfer/phase.h"

#include "tests/lib/test.h"

enum { FLAGS = 15 };

static struct transfer_view view_of(enum transfer_phase phase, unsigned bits)
{
    return (struct transfer_view){
        .phase = phase,
        .source = { bits & 1, bits & 2 ? TRANSFER_ABSENT_MS_MAX : 0, bits & 4 },
        .target = { bits & 8, bits & 16 ? TRANSFER_ABSENT_MS_MAX : 0, bits & 32 },
        .deleted = bits & 64,
        .restored = bits & 128,
        .cancelled = bits & 256,
        .running = bits & 512,
        .stopped = bits & 1024,
        .others_running = bits & 2048,
        .copied = bits & 4096,
        .copy_error = bits & 8192 ? "no space" : NULL,
        .failures = bits & 16384 ? TRANSFER_FAILURES_MAX - 1 : 0,
    };
}

static void check_advance(const struct transfer_view *v)
{
    const bool allowed[] = {
        [PHASE_WAIT] = v->running && v->others_running && !v->target.has_leftover && !v->target.absent_ms,
        [PHASE_STOP] = v->stopped,
        [PHASE_COPY] = v->copied && !v->cancelled && !v->target.removed,
        [PHASE_START] = v->running,
        [PHASE_CLEAN] = !v->source.has_leftover,
        [PHASE_FAILED] = false,
    };

    assert_true(allowed[v->phase]);
    assert_false(v->deleted);
}

static void the_invariants_hold_in_every_situation(void **state)
{
    (void)state;
    for (unsigned i = 0; i < (unsigned)(PHASE_FAILED + 1) << FLAGS; i++) {
        struct transfer_view v = view_of((enum transfer_phase)(i >> FLAGS), i);
        struct why reason;
        enum transfer_action action = transfer_decide(&v, &reason);
        bool down = v.phase == PHASE_STOP || v.phase == PHASE_COPY;

        assert_int_equal(action == TRANSFER_FORGET, v.restored);
        if (action == TRANSFER_ADVANCE)
            check_advance(&v);
        if (action == TRANSFER_RETRY || action == TRANSFER_FAIL)
            assert_true(v.phase < PHASE_START && *reason.text);
        if (action == TRANSFER_NOTHING && down)
            assert_true(v.others_running && !v.cancelled && !v.source.absent_ms && !v.target.absent_ms);
    }
}

static void a_copy_that_keeps_failing_ends_with_its_error(void **state)
{
    struct transfer_view v = { .phase = PHASE_COPY, .others_running = true, .copy_error = "no space" };
    struct why reason;

    (void)state;
    assert_int_equal(transfer_decide(&v, &reason), TRANSFER_RETRY);
    v.failures = TRANSFER_FAILURES_MAX - 1;
    assert_int_equal(transfer_decide(&v, &reason), TRANSFER_FAIL);
    assert_string_equal(reason.text, "no space");
}

TEST_MAIN(TEST(the_invariants_hold_in_every_situation), TEST(a_copy_that_keeps_failing_ends_with_its_error))
