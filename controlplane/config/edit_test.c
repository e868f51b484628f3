#include "controlplane/config/edit.h"

#include "tests/lib/test.h"

static void assert_listeners(const char *before, const char *listen, const char *expected)
{
    OWNED_BUF text = { 0 };

    buf_put_text(&text, before);
    assert_ok(config_edit_listeners(&text, listen, NULL));
    assert_string_equal(buf_text(&text), expected);
}

static void listeners_move_and_comments_stay(void **state)
{
    static const char before[] =
        "# top\nrest:\n    # why\n    listen: 10.0.0.5:1\n\n# next\nagents:\n  listen: 10.0.0.5:7";

    (void)state;
    assert_listeners(
        before, "10.0.0.6",
        "# top\nrest:\n    # why\n    listen: 10.0.0.6:1\n\n# next\nagents:\n  listen: 10.0.0.6:7\n");
    assert_listeners(before, "[fd00::6]:80",
                     "# top\nrest:\n    # why\n    listen: \"[fd00::6]:80\"\n\n# next\nagents:\n  listen: "
                     "\"[fd00::6]:81\"\n");
}

static void other_styles_keep_their_meaning(void **state)
{
    (void)state;
    assert_listeners("# kept\r\nrest: {listen: 'a:1'}\r\nagents: {listen: 'a:2', urls: [u]}\r\n", "b",
                     "# kept\r\nrest:\n  listen: b:1\nagents:\n  listen: b:2\n  urls: [\"u\"]\n");
    assert_listeners("{rest: {listen: 'a:1'}, agents: {listen: 'a:2'}, id: '007 #'}", "b",
                     "rest:\n  listen: b:1\nagents:\n  listen: b:2\nid: \"007 #\"\n");
}

static void a_section_is_added_and_removed(void **state)
{
    OWNED_BUF text = { 0 };

    (void)state;
    buf_put_text(&text, "\xef\xbb\xbf" "a: 1 # one");
    assert_ok(config_edit(&text, "etcd", json_pack("{s:s}", "name", "n"), NULL));
    buf_put_text(&text, "# about b\nb: 2\n");
    assert_string_equal(buf_text(&text), "\xef\xbb\xbf" "a: 1 # one\netcd:\n  name: n\n# about b\nb: 2\n");
    assert_ok(config_edit(&text, "etcd", NULL, NULL));
    assert_string_equal(buf_text(&text), "\xef\xbb\xbf" "a: 1 # one\n# about b\nb: 2\n");
    assert_int_equal(config_edit_listeners(&text, "b", NULL), ERR_INVALID);
}

static void a_wrong_etcd_setting_is_refused_by_name(void **state)
{
    static const char *const cases[][2] = {
        { "[]", "etcd: must be a mapping" },
        { "{\"name\": \"n\"}", "etcd.endpoints" },
        { "{\"endpoints\": \"https://h:1\"}", "etcd.name" },
        { "{\"endpoints\": \"https://h\", \"name\": \"n\"}", "must be https://HOST:PORT" },
        { "{\"endpoints\": \"http://127.0.0.1.example.org:1\", \"name\": \"n\"}", "must use https" },
        { "{\"endpoints\": \"https://h:1\", \"name\": \"n\", \"lease\": \"1s\"}", "etcd.lease" },
        { "{\"endpoints\": \"https://h:1\", \"name\": \"n\", \"prefix\": \"/\"}", "etcd.prefix" },
        { "{\"endpoints\": \"https://h:1\", \"name\": \"n\", \"key_file\": \"k\"}", "set together" },
        { "{\"endpoints\": \"https://h:1\", \"name\": \"n\", \"address\": \"h:1\"}", "etcd.address" },
        { "{\"endpoints\": \"https://h:1\", \"name\": \"n\", \"user\": \"u\"}", "etcd.user: unknown" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_auto_t *section = json_loads(cases[i][0], 0, NULL);
        struct etcd_config c;
        struct why reason;

        assert_int_equal(etcd_config_read(&c, section, "klammd.yaml", &reason), ERR_INVALID);
        if (!strstr(reason.text, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], reason.text);
        etcd_config_done(&c);
    }
}

TEST_MAIN(TEST(listeners_move_and_comments_stay), TEST(other_styles_keep_their_meaning),
          TEST(a_section_is_added_and_removed), TEST(a_wrong_etcd_setting_is_refused_by_name))
