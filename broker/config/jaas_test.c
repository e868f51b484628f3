#include "broker/config/jaas.h"

#include "tests/lib/test.h"

#define PLAIN "org.apache.kafka.common.security.plain.PlainLoginModule"

static void lines_are_read_as_people_write_them(void **state)
{
    static const struct {
        const char *text, *password;
    } cases[] = {
        { PLAIN " required password=\"a b\";", "a b" },
        { PLAIN "\n\tREQUIRED\r\n password = 'a\"b' ;\n", "a\"b" },
        { PLAIN " required password=\"a\\\"b\\\\\\t\\101\\351\";", "a\"b\\\tA\xc3\xa9" },
        { PLAIN " required password=x-1.y$z;", "x-1.y$z" },
        { "/* plain */ " PLAIN " required // who?\n password=\"a/b;c=d\";", "a/b;c=d" },
        { PLAIN " Required password=\"old\" \"password\"=\"new\";", "new" },
        { PLAIN " required password=\"\xc3\xa4\";", "\xc3\xa4" },
        { PLAIN " required password=\"\";", "" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        OWNED(jaas) j = NULL;
        struct why why = { "" };

        if (jaas_parse(cases[i].text, &j, &why))
            fail_msg("%s: %s", cases[i].text, why.text);
        assert_string_equal(j->module, PLAIN);
        assert_string_equal(properties_get(j->options, "password"), cases[i].password);
    }
}

static void refusals_name_the_fault_and_no_password(void **state)
{
    static const struct {
        const char *text, *says;
    } cases[] = {
        { "", "Login module not specified" },
        { ";", "Login module not specified" },
        { PLAIN, "control flag not specified" },
        { PLAIN " hunter2 x=y;", "control flag is not available" },
        { PLAIN " required user_a=\"hunter2\"", "not terminated by semi-colon" },
        { PLAIN " required user_a=\"hunter2;",
          "an unterminated quoted string follows the login module control flag" },
        { PLAIN " required user_a=\"pa\"hunter2\";", "follows user_a" },
        { PLAIN " required user_a=;", "without a value" },
        { PLAIN " required user_a=\"hunter2\"; " PLAIN " required;", "should be 1 module" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        OWNED(jaas) j = NULL;
        struct why why = { "" };

        assert_int_equal(jaas_parse(cases[i].text, &j, &why), ERR_INVALID);
        if (!strstr(why.text, cases[i].says) || strstr(why.text, "hunter2"))
            fail_msg("%s: %s", cases[i].text, why.text);
    }
}

TEST_MAIN(TEST(lines_are_read_as_people_write_them), TEST(refusals_name_the_fault_and_no_password))
