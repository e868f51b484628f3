#include "tests/lib/test.h"

#include <string.h>

#include "controlplane/spec/validate_throughput.h"

static void the_rules_of_msk_apply(void **state)
{
    static const struct {
        const char *type;
        int gib, mib;
        const char *refusal;
    } cases[] = {
        { "kafka.m7g.2xlarge", 10, 250, NULL },
        { "kafka.m7g.2xlarge", 10, 312, NULL },
        { "kafka.m7g.2xlarge", 10, 313, "from 250 to 312" },
        { "kafka.m5.4xlarge", 10, 594, "from 250 to 593" },
        { "kafka.m5.24xlarge", 10, 1000, NULL },
        { "kafka.m5.24xlarge", 10, 249, "from 250 to 1000" },
        { "kafka.m5.24xlarge", 10, -1, "from 250 to 1000" },
        { "kafka.m5.24xlarge", 10, 0, "must be specified" },
        { "kafka.m5.24xlarge", 9, 250, "at least 10 GiB" },
        { "kafka.m5.2xlarge", 10, 250, "does not support" },
        { "kafka.m7g.xlarge", 10, 250, "does not support" },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *throughput = json_pack("{s:b, s:o*}", "enabled", true, "volumeThroughput",
                                       cases[i].mib ? json_integer(cases[i].mib) : NULL);
        json_t *group = json_pack("{s:s, s:{s:{s:i, s:o}}}", "instanceType", cases[i].type, "storageInfo",
                                  "ebsStorageInfo", "volumeSize", cases[i].gib, "provisionedThroughput",
                                  throughput);
        struct refusal r = { 0 };

        assert_int_equal(validate_group_throughput(group, &r), !cases[i].refusal);
        assert_non_null(strstr(r.why.text, cases[i].refusal ? cases[i].refusal : ""));
        json_object_set_new(throughput, "enabled", json_false());
        assert_true(validate_group_throughput(group, &r));
        json_decref(group);
    }
}

TEST_MAIN(TEST(the_rules_of_msk_apply))
