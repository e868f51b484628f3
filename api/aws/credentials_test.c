#include "api/aws/credentials.h"

#include <stdlib.h>

#include "common/fs.h"
#include "tests/lib/test.h"

static const char text[] =
    "# comment\n[default]\naws_access_key_id = AKIA1\naws_secret_access_key=abc/def=+\r\n\n"
    "[ other ]\naws_access_key_id=AKIA2\naws_secret_access_key=s2\naws_session_token = t\n"
    "[half]\naws_access_key_id=AKIA3\n";

static void a_section_gives_its_keys(void **state)
{
    OWNED(credentials) c = NULL;
    OWNED(credentials) other = NULL;

    (void)state;
    assert_ok(credentials_parse(str_of(text), "default", &c, NULL));
    assert_string_equal(c->access_key, "AKIA1");
    assert_string_equal(c->secret, "abc/def=+");
    assert_null(c->session_token);
    assert_ok(credentials_parse(str_of(text), "other", &other, NULL));
    assert_string_equal(other->session_token, "t");
}

static void half_a_key_is_none(void **state)
{
    OWNED(credentials) c = NULL;
    struct why reason;

    (void)state;
    assert_int_equal(credentials_parse(str_of(text), "half", &c, &reason), ERR_NOT_FOUND);
    assert_int_equal(credentials_parse(str_of(text), "missing", &c, &reason), ERR_NOT_FOUND);
    assert_int_equal(credentials_parse(str_of("[default]\nnonsense\n"), "default", &c, &reason),
                     ERR_MALFORMED);
    assert_string_equal(reason.text, "line 2 must have the form [section] or key = value");
}

static void a_file_asked_for_wins_over_the_environment(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/credentials", dir);
    OWNED(credentials) from_env = NULL;
    OWNED(credentials) from_file = NULL;
    OWNED(credentials) none = NULL;

    (void)state;
    assert_ok(fs_replace(fs_posix(), path, slice_make(text, sizeof(text) - 1), 0600));
    setenv("AWS_ACCESS_KEY_ID", "AKIAENV", 1);
    setenv("AWS_SECRET_ACCESS_KEY", "envsecret\r\n", 1);
    assert_ok(credentials_find(NULL, NULL, &from_env, NULL));
    assert_string_equal(from_env->access_key, "AKIAENV");
    assert_string_equal(from_env->secret, "envsecret");
    assert_ok(credentials_find(path, "other", &from_file, NULL));
    assert_string_equal(from_file->access_key, "AKIA2");
    unsetenv("AWS_ACCESS_KEY_ID");
    setenv("HOME", dir, 1);
    unsetenv("AWS_SHARED_CREDENTIALS_FILE");
    assert_int_equal(credentials_find(NULL, NULL, &none, NULL), ERR_NOT_FOUND);
}

static void put(const char *dir, const char *name, const char *content)
{
    OWNED_MEM char *path = mem_printf("%s/.aws/%s", dir, name);

    assert_ok(fs_replace(fs_posix(), path, slice_make(content, strlen(content)), 0600));
}

static void keys_are_found_where_aws_tools_find_them(void **state)
{
    static const char config[] = "[profile team]\naws_access_key_id=AKIAC\naws_secret_access_key=s\n";
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *below = mem_printf("%s/.aws", dir);
    OWNED(credentials) of_config = NULL;
    OWNED(credentials) of_home = NULL;
    OWNED(credentials) none = NULL;
    struct why reason;

    (void)state;
    assert_ok(fs_mkdirs(fs_posix(), below, 0700));
    put(dir, "config", config);
    put(dir, "keys", text);
    setenv("HOME", dir, 1);
    unsetenv("AWS_ACCESS_KEY_ID");
    setenv("AWS_DEFAULT_PROFILE", "team", 1);
    assert_ok(credentials_find(NULL, NULL, &of_config, &reason));
    assert_string_equal(of_config->access_key, "AKIAC");
    unsetenv("AWS_DEFAULT_PROFILE");
    setenv("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/keys", 1);
    assert_ok(credentials_find(NULL, NULL, &of_home, &reason));
    assert_string_equal(of_home->access_key, "AKIA1");
    setenv("AWS_ACCESS_KEY_ID", "AKIAENV", 1);
    unsetenv("AWS_SECRET_ACCESS_KEY");
    assert_int_equal(credentials_find(NULL, NULL, &none, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "AWS_SECRET_ACCESS_KEY is not"));
    unsetenv("AWS_ACCESS_KEY_ID");
}

/* Each of them is read by boto3, and with the mark by people who have used an editor of Windows. */
static void a_file_is_read_as_aws_tools_read_it(void **state)
{
    static const char *const same[] = {
        "[default]\nAWS_ACCESS_KEY_ID = A\nAws_Secret_Access_Key = s/:=\naws_session_token =\n",
        "[default] # of the team\naws_access_key_id: A\naws_secret_access_key: s/:=\n",
        "\xef\xbb\xbf[default]\r\naws_access_key_id=A\r\naws_secret_access_key=s/:=",
        "[default]\raws_access_key_id=A\raws_secret_access_key=s/:=\r",
        "[default]\ns3 =\n  addressing\naws_access_key_id=A\naws_secret_access_key=s/:=\n",
        "[default]\n  aws_access_key_id=A\n  aws_secret_access_key=s/:=\n",
        "[default]\naws_access_key_id=A\naws_secret_access_key=s/:=\ns3 =\n  aws_access_key_id=B\n",
        "[default]\naws_access_key_id=A\xc2\xa0\naws_secret_access_key=\xc2\xa0s/:=\t\n",
        "[DEFAULT]\naws_secret_access_key=s/:=\n[default]\naws_access_key_id=A\n",
    };

    (void)state;
    for (unsigned i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
        OWNED(credentials) c = NULL;
        struct why reason;

        if (credentials_parse(str_of(same[i]), "default", &c, &reason))
            fail_msg("%u: %s", i, reason.text);
        assert_string_equal(c->access_key, "A");
        assert_string_equal(c->secret, "s/:=");
        assert_null(c->session_token);
    }
}

static void quotes_and_comments_are_not_part_of_a_key(void **state)
{
    static const char *const cases[][2] = {
        { "\"s/=\"", "s/=" },
        { "'s/='", "s/=" },
        { "s # old", "s" },
        { "s\t; old", "s" },
        { "\"s\" # the \"old\" key", "s" },
        { "\"s\"#old", "s" },
        { "\"a #b\"", "a #b" },
        { "a#b;c", "a#b;c" },
        { "#a", "#a" },
        { "a\"b", "a\"b" },
        { "'\"a\" #b'", "\"a\" #b" },
        { "a b", "a b" },
        { "\"hidden", NULL },
        { "\"hidden\" x", NULL },
        { "\u201chidden\u201d", NULL },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        OWNED_MEM char *file = mem_printf("[default]\r\naws_access_key_id='A'\r\naws_secret_access_key=%s\r\n"
                                          "aws_session_token = #none\r\n[other]\r\naws_access_key_id='\r\n",
                                          cases[i][0]);
        OWNED(credentials) c = NULL;
        OWNED(credentials) again = NULL;
        OWNED_BUF written = { 0 };
        struct why reason;

        assert_int_equal(credentials_parse(str_of(file), "default", &c, &reason),
                         cases[i][1] ? ERR_OK : ERR_MALFORMED);
        if (!c) {
            assert_true(strstr(reason.text, "line 3 has an unclosed") && !strstr(reason.text, "hidden"));
            continue;
        }
        credentials_format(c, &written);
        assert_int_equal(credentials_parse(str_of(buf_text(&written)), "default", &again, NULL), ERR_OK);
        assert_string_equal(c->access_key, "A");
        assert_string_equal(c->secret, cases[i][1]);
        assert_string_equal(again->secret, cases[i][1]);
        assert_null(c->session_token);
    }
}

static void utf16_is_named(void **state)
{
    struct credentials *c;
    struct why reason;

    (void)state;
    assert_int_equal(credentials_parse(str_make("\xff\xfe[\0", 4), "default", &c, &reason), ERR_MALFORMED);
    assert_non_null(strstr(reason.text, "UTF-16"));
}

TEST_MAIN(TEST(a_file_is_read_as_aws_tools_read_it), TEST(a_section_gives_its_keys),
          TEST(half_a_key_is_none), TEST(quotes_and_comments_are_not_part_of_a_key), TEST(utf16_is_named),
          TEST(keys_are_found_where_aws_tools_find_them), TEST(a_file_asked_for_wins_over_the_environment))
