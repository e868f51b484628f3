#include "controlplane/config/objects.h"

#include <string.h>

#include "common/mem.h"
#include "tests/lib/test.h"

static err_t read_section(const char *text, struct objects_config *ret, struct why *reterr)
{
    json_t *section = json_loads(text, 0, NULL);
    err_t e = objects_config_read(ret, section, "/etc/klamm/klammd.yaml", reterr);

    assert_non_null(section);
    json_decref(section);
    return e;
}

static void the_location_does_not_depend_on_final_slashes(void **state)
{
    struct objects_config c;
    OWNED_MEM char *location = NULL;

    (void)state;
    assert_ok(read_section("{\"endpoint\": \"https://s3.test/\", \"bucket\": \"b\", \"prefix\": \"p/q/\","
                           " \"credentials_file\": \"key\", \"virtual_hosted\": \"true\"}",
                           &c, NULL));
    location = objects_config_format_location(&c);
    assert_string_equal(location, "https://s3.test/b/p/q");
    assert_string_equal(c.credentials_file, "/etc/klamm/key");
    assert_true(objects_config_get_options(&c).virtual_hosted);
    objects_config_done(&c);
}

static void a_wrong_setting_is_refused_by_name(void **state)
{
    static const char *const cases[][2] = {
        { "[]", "object_store: must be a mapping" },
        { "{}", "object_store.endpoint" },
        { "{\"endpoint\": \"file:///d\", \"buckett\": \"b\"}", "object_store.buckett: unknown" },
        { "{\"endpoint\": \"file:///d\", \"prefix\": \"../p\"}", "object_store.prefix" },
        { "{\"endpoint\": \"file:///d\", \"region\": \"r\"}", "do not apply to a directory" },
        { "{\"endpoint\": \"file:///d\", \"ca_file\": \"f\"}", "object_store.ca_file" },
        { "{\"endpoint\": \"file:///d\", \"virtual_hosted\": \"yes\"}", "object_store.virtual_hosted" },
        { "{\"endpoint\": \"http://s3.test\"}", "object_store.bucket" },
        { "{\"endpoint\": \"file:///d\", \"proxy\": \"http://p:1\"}", "object_store.proxy" },
        { "{\"endpoint\": \"file:///d\", \"kms_key_id\": \"k\"}", "object_store.kms_key_id" },
        { "{\"endpoint\": \"file:///d\", \"storage_class\": \"A\"}", "object_store.storage_class" },
        { "{\"endpoint\": \"file:///d\", \"temporary_credentials\": \"true\"}", "object_store.temporary" },
        { "{\"endpoint\": \"http://s3.test\", \"bucket\": \"b\"}", "object_store.credentials_file" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct objects_config c;
        struct why reason;

        assert_int_equal(read_section(cases[i][0], &c, &reason), ERR_INVALID);
        assert_non_null(strstr(reason.text, cases[i][1]));
        objects_config_done(&c);
    }
}

TEST_MAIN(TEST(the_location_does_not_depend_on_final_slashes), TEST(a_wrong_setting_is_refused_by_name))
