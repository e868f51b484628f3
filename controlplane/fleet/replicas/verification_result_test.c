#include "controlplane/fleet/replicas/verification_result.h"

#include <string.h>

#include "api/agent/replicas.h"
#include "tests/lib/test.h"

/* The first broker is intact; the second is as given. */
static void expect_result(struct verify_progress second, int differs, const char *state, const char *words)
{
    json_t *none = json_pack("{si si si}", "damaged", 0, "offline", 0, "differs", 0);
    struct verify_progress first = { .state = VERIFY_FINISHED, .bytes_done = 2048, .problems = none };
    json_t *brokers, *result;

    second.problems = json_pack("{si si si}", "damaged", 0, "offline", 0, "differs", differs);
    brokers = json_pack("[{si ss so} {si ss so}]", "brokerId", 1, "node", "a", "progress",
                        verify_progress_encode(&first), "brokerId", 2, "node", "b", "progress",
                        verify_progress_encode(&second));
    result = verification_result_new(1, brokers);
    assert_string_equal(json_string_value(json_object_get(result, "state")), state);
    assert_non_null(strstr(json_string_value(json_object_get(result, "message")), words));
    json_decref(result);
    json_decref(brokers);
    verify_progress_done(&first);
    verify_progress_done(&second);
}

static void the_result_is_ok_only_if_every_broker_has_compared_everything(void **state)
{
    const struct verify_progress finished = { .state = VERIFY_FINISHED, .repairs = 1 };

    (void)state;
    expect_result(finished, 0, "ok", "Checked 2.0 KiB and made 1 repair. All replicas are intact.");
    expect_result(finished, 2, "problems", "2 replicas are different from another copy.");
    expect_result((struct verify_progress){ .state = VERIFY_RUNNING }, 0, "running", "1 of 2 brokers");
    expect_result((struct verify_progress){ .state = VERIFY_UNKNOWN }, 0, "unknown", "1 broker is unknown");
    expect_result((struct verify_progress){ .state = VERIFY_FINISHED, .bytes_uncompared = 5 }, 0, "unknown",
                  "5 bytes could not be compared");
    expect_result(finished, -1, "unknown", "1 broker is unknown");
}

TEST_MAIN(TEST(the_result_is_ok_only_if_every_broker_has_compared_everything))
