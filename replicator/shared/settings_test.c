#include "replicator/shared/settings.h"

#include "tests/lib/certificates.h"
#include "tests/lib/test.h"

/* `tls` is moved, and may be NULL. */
static err_t make_settings(const char *filter, json_t *tls, struct settings **ret, struct why *reterr)
{
    json_t *document = json_pack("{ss ss s{ss ss} s{ss ss so*} s{s[s]}}", "id", "r-1", "name", "n", "source",
                                 "alias", "a", "bootstrap", "a:1, b:2", "target", "alias", "b", "bootstrap",
                                 "c:3", "tls", tls, "topicReplication", "topicsToReplicate", filter);
    err_t e = settings_new(document, ret, reterr);

    json_decref(document);
    return e;
}

static void check_refused(const char *filter, json_t *tls, const char *start)
{
    struct settings *s;
    struct why reason;

    assert_int_equal(make_settings(filter, tls, &s, &reason), ERR_INVALID);
    if (strncmp(reason.text, start, strlen(start)) != 0)
        fail_msg("%s", reason.text);
}

static void settings_last_until_their_last_reference(void **state)
{
    struct settings *s;

    (void)state;
    assert_ok(make_settings("o.*", json_object(), &s, NULL));
    settings_free(settings_ref(s));
    assert_string_equal(s->state_topic, "__klamm_replicator_r-1");
    assert_int_equal(s->sides[REPLICATOR_SOURCE].bootstrap_n, 2);
    assert_false(kf_security_has_tls(s->sides[REPLICATOR_SOURCE].security));
    assert_true(kf_security_has_tls(s->sides[REPLICATOR_TARGET].security));
    assert_true(replicator_filter_selects(s->topics, str_of("orders")));
    assert_false(replicator_filter_selects(s->groups, str_of("orders")));
    settings_free(s);
    check_refused("(", NULL, "topicReplication: '(' is not a valid regular expression");
}

/* Takes over `text`, and returns it as a Windows editor saves it. */
static char *convert_for_windows(char *text)
{
    OWNED_BUF b = { 0 };

    buf_put_text(&b, "\xef\xbb\xbf");
    for (const char *p = text; *p; p++)
        buf_printf(&b, "%s%c", *p == '\n' ? "\r" : "", *p);
    mem_free(text);
    return mem_strdup(buf_text(&b));
}

static json_t *make_tls(const char *certificate, const char *key, const char *password)
{
    return json_pack("{ss ss ss ss*}", "caPem", certificate, "certificatePem", certificate, "privateKeyPem",
                     key, "privateKeyPassword", password);
}

static void pem_text_is_accepted_or_refused_with_the_reason(void **state)
{
    struct certificate own = certificate_new("CN=own", NULL, 1, NULL);
    struct certificate other = certificate_new("CN=other", NULL, 1, NULL);
    OWNED_MEM char *certificate = convert_for_windows(certificate_text(&own));
    OWNED_MEM char *key = convert_for_windows(certificate_key_text(&own, "sesame"));
    OWNED_MEM char *other_key = certificate_key_text(&other, NULL);
    struct settings *s;

    (void)state;
    assert_ok(make_settings(".*", make_tls(certificate, key, "sesame"), &s, NULL));
    settings_free(s);
    check_refused(".*", make_tls("text", key, NULL),
                  "target: the CA certificate is unusable: no certificate");
    check_refused(".*", make_tls(certificate, key, NULL),
                  "target: the client certificate is unusable: the private key is encrypted and "
                  "privateKeyPassword is not set");
    check_refused(".*", make_tls(certificate, key, "wrong"),
                  "target: the client certificate is unusable: the private key cannot be read with "
                  "privateKeyPassword");
    check_refused(".*", make_tls(certificate, other_key, NULL),
                  "target: the client certificate is unusable: the private key does not belong");
    certificate_done(&own);
    certificate_done(&other);
}

TEST_MAIN(TEST(settings_last_until_their_last_reference),
          TEST(pem_text_is_accepted_or_refused_with_the_reason))
