#include "api/objects/options.h"

#include "tests/lib/object_checks.h"

#define assert_refused(option, ...) \
    assert_object_result(ERR_INVALID, option ": ", \
                         object_store_check(&(struct object_store_options){ __VA_ARGS__ }, &reason))

static void empty_options_select_the_defaults(void **state)
{
    struct object_store_options o = { "https://s3.example/", "b", "", "", "", "", .proxy = "", "", "", "" };
    struct object_settings s;

    (void)state;
    assert_object_ok(object_parse_options(&o, &s, &reason));
    assert_true(s.tls && str_is(s.authority, "s3.example") && !s.directory.p && !s.prefix.n);
    assert_string_equal(s.region, "us-east-1");
    assert_true(!s.credentials_file && !s.ca_file);
    assert_int_equal(s.timeout_ms, 10000);
    o.prefix = "a/b/";
    o.timeout_ms = INT64_MAX;
    assert_object_ok(object_parse_options(&o, &s, &reason));
    assert_true(str_is(s.prefix, "a/b"));
    assert_int_equal(s.timeout_ms, 24 * 3600 * 1000);
}

static void an_endpoint_has_only_a_host_and_a_port(void **state)
{
    static const char *const valid[] = {
        "http://h", "http://127.0.0.1:9000", "https://[::1]:65535/", "file:///", "file:///no/such directory",
    };
    static const char *const invalid[] = {
        NULL, "", "h:9000", "ftp://h", "http://", "http://:1", "http://h:", "http://h:0", "http://h:65536",
        "http://h:99999999999", "http://h/b", "http://h?x", "http://h\r\nX: y", "http://[::1", "http://[1]",
        "file://relative", "file://",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(valid); i++) {
        struct object_store_options o = { .endpoint = valid[i], .bucket = "b" };

        assert_object_ok(object_store_check(&o, &reason));
    }
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
        assert_refused("endpoint", .endpoint = invalid[i], .bucket = "b");
}

static void a_password_in_the_endpoint_is_not_quoted(void **state)
{
    struct object_store_options o = { .endpoint = "https://user:hunter2@h", .bucket = "b" };
    struct why reason;

    (void)state;
    assert_int_equal(object_store_check(&o, &reason), ERR_INVALID);
    assert_null(strstr(reason.text, "hunter2"));
    assert_int_equal(object_store_check(&o, NULL), ERR_INVALID);
}

static void the_message_names_the_invalid_option(void **state)
{
    OWNED_MEM char *long_prefix = mem_printf("%0255d/%0254d/k", 1, 2);

    (void)state;
    assert_refused("bucket", .endpoint = "http://h");
    assert_refused("bucket", .endpoint = "http://h", .bucket = "a/b");
    assert_refused("bucket", .endpoint = "file:///d", .bucket = "..");
    assert_refused("bucket", .endpoint = "http://h", .bucket = "A_b", .virtual_hosted = true);
    assert_refused("endpoint", .endpoint = "http://127.0.0.1", .bucket = "b", .virtual_hosted = true);
    assert_refused("endpoint", .endpoint = "http://[::1]", .bucket = "b", .virtual_hosted = true);
    assert_refused("prefix", .endpoint = "file:///d", .prefix = "/");
    assert_refused("prefix", .endpoint = "file:///d", .prefix = "/a");
    assert_refused("prefix", .endpoint = "file:///d", .prefix = "a/../b");
    assert_refused("prefix", .endpoint = "file:///d", .prefix = long_prefix);
    assert_refused("region", .endpoint = "http://h", .bucket = "b", .region = "eu/west");
    assert_refused("timeout", .endpoint = "http://h", .bucket = "b", .timeout_ms = -1);
}

#define SERVER .endpoint = "http://h", .bucket = "b"

static void invalid_server_options_are_refused(void **state)
{
    static const char *const proxies[] = {
        "p:1", "https://p:1", "socks5://p:1", "http://p", "http://p:1/x", "http://u:hunter2@", "http://@@p:1",
        "http://u:hunter2/@p:1", "http://u:hunter2\n@p:1",
    };
    static const char *const classes[] = { "GLACIER", "glacier", "DEEP_ARCHIVE", "ColdArchive", "A B" };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(proxies); i++) {
        struct why text;

        assert_refused("proxy", SERVER, .proxy = proxies[i]);
        (void)object_store_check(&(struct object_store_options){ SERVER, .proxy = proxies[i] }, &text);
        assert_null(strstr(text.text, "hunter2"));
    }
    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        assert_refused("storage_class", SERVER, .storage_class = classes[i]);
    assert_ok(object_store_check(&(struct object_store_options){ SERVER, .storage_class = "GLACIER_IR",
                                                                 .proxy = "http://u:p%40@[::1]:1/" },
                                 NULL));
    assert_refused("server_side_encryption", SERVER, .encryption = "aes256");
    assert_refused("kms_key_id", SERVER, .kms_key_id = "k");
    assert_refused("kms_key_id", SERVER, .encryption = "AES256", .kms_key_id = "k");
    assert_refused("kms_key_id", SERVER, .encryption = "aws:kms", .kms_key_id = "k\r\nX: y");
    assert_refused("temporary_credentials", SERVER, .temporary_credentials = true, .credentials_file = "f");
    assert_refused("server_side_encryption", .endpoint = "file:///d", .encryption = "AES256");
    assert_refused("storage_class", .endpoint = "file:///d", .storage_class = "STANDARD");
    assert_refused("proxy", .endpoint = "file:///d", .proxy = "http://p:1");
}

TEST_MAIN(TEST(invalid_server_options_are_refused),
          TEST(empty_options_select_the_defaults), TEST(an_endpoint_has_only_a_host_and_a_port),
          TEST(a_password_in_the_endpoint_is_not_quoted), TEST(the_message_names_the_invalid_option))
