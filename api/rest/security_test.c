#include "tests/lib/test.h"

#include "api/rest/members.h"
#include "api/rest/security.h"
#include "common/mem.h"

#define AUTH(more) "\"clientAuthentication\": {" more "}"
#define IAM "\"sasl\": {\"iam\": {\"enabled\": true}}"
#define SCRAM "\"sasl\": {\"scram\": {\"enabled\": true}}"
#define MTLS "\"tls\": {\"enabled\": true, \"certificateAuthorityArnList\": [\"arn\"]}"
#define OPEN "\"unauthenticated\": {\"enabled\": true}"
#define CLOSED "\"unauthenticated\": {\"enabled\": false}"

static json_t *spec_of(const char *broker, bool inside, const char *auth)
{
    OWNED_MEM char *text = mem_printf("{\"encryptionInfo\": {\"encryptionInTransit\":"
                                      " {\"clientBroker\": \"%s\", \"inCluster\": %s}}%s%s}",
                                      broker, inside ? "true" : "false", *auth ? ", " : "", auth);
    json_t *ret = json_loads(text, 0, NULL);

    assert_non_null(ret);
    return ret;
}

/* MSK's table of what may stand together, row by row. */
static void what_may_stand_together_is_msks(void **state)
{
    static const struct {
        const char *auth;
        bool outside, tls, both, plaintext; /* inCluster off with TLS; on, by clientBroker */
    } rows[] = {
        { "", true, true, true, true },
        { AUTH(OPEN), true, true, true, true },
        { AUTH(MTLS), false, true, true, false },
        { AUTH(SCRAM), false, true, false, false },
        { AUTH(IAM), false, true, false, false },
        { AUTH(IAM "," OPEN), false, true, true, false },
        { AUTH(IAM "," MTLS "," CLOSED), false, true, false, false },
        { AUTH(CLOSED), false, false, false, false },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct {
            const char *broker;
            bool inside, good;
        } cases[] = { { "TLS", false, rows[i].outside }, { "TLS", true, rows[i].tls },
                      { "TLS_PLAINTEXT", true, rows[i].both }, { "PLAINTEXT", true, rows[i].plaintext } };

        for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
            json_t *spec = spec_of(cases[k].broker, cases[k].inside, rows[i].auth);
            struct refusal r = { 0 };

            if (security_check(spec, &r) != cases[k].good)
                fail_msg("%s, %s, %d: %s", rows[i].auth, cases[k].broker, cases[k].inside, r.why.text);
            assert_int_equal(cases[k].good, !r.parameter[0]);
            json_decref(spec);
        }
    }
}

static void a_cluster_from_before_encryption_is_open_and_plain(void **state)
{
    json_t *spec = json_object();
    struct security s;

    (void)state;
    security_of(spec, &s);
    assert_true(s.plaintext && s.open && !s.tls && !s.in_cluster && !s.certificates && !s.scram && !s.iam);
    security_complete(spec);
    security_of(spec, &s);
    assert_true(!s.plaintext && s.open && s.tls && s.in_cluster);
    json_decref(spec);
}

/* What was open without a word stays open until somebody says otherwise. */
static void an_update_changes_what_it_names(void **state)
{
    json_t *spec = spec_of("TLS", true, ""), *given = json_loads("{" AUTH(IAM) "}", 0, NULL), *next;
    struct security s;

    (void)state;
    next = security_update(spec, given);
    security_of(next, &s);
    assert_true(s.iam && s.open && s.tls && s.in_cluster && !s.scram);
    json_decref(given);
    given = json_loads("{" AUTH(CLOSED "," SCRAM) "}", 0, NULL);
    json_decref(spec);
    spec = next;
    next = security_update(spec, given);
    security_of(next, &s);
    assert_true(s.iam && s.scram && !s.open);
    json_decref(next);
    json_decref(given);
    json_decref(spec);
}

TEST_MAIN(TEST(what_may_stand_together_is_msks), TEST(a_cluster_from_before_encryption_is_open_and_plain),
          TEST(an_update_changes_what_it_names))
