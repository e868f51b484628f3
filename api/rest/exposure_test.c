#include "api/rest/exposure.h"

#include <string.h>

#include "common/mem.h"
#include "tests/lib/test.h"

#define TRANSIT(mode) "\"encryptionInfo\":{\"encryptionInTransit\":{\"clientBroker\":\"" mode "\"}}"
#define AUTH(members) ",\"clientAuthentication\":{" members "}"
#define IAM "\"sasl\":{\"iam\":{\"enabled\":true}}"
#define CERTIFICATES "\"tls\":{\"certificateAuthorityArnList\":[\"a\"]}"
#define OPEN(flag) ",\"unauthenticated\":{\"enabled\":" flag "}"

static void every_open_listener_is_reported(void **state)
{
    static const char unauthenticated[] = "unauthenticated connections";
    static const char both[] = "unauthenticated and unencrypted connections";
    static const struct {
        const char *spec, *problem;
    } cases[] = {
        { "{}", both },
        { "{" TRANSIT("PLAINTEXT") "}", both },
        { "{" TRANSIT("TLS") "}", unauthenticated },
        { "{" TRANSIT("TLS") AUTH("") "}", unauthenticated },
        { "{" TRANSIT("TLS") AUTH(IAM OPEN("true")) "}", unauthenticated },
        { "{" TRANSIT("TLS_PLAINTEXT") AUTH(CERTIFICATES OPEN("false")) "}", both },
        { "{" TRANSIT("TLS") AUTH(IAM) "}", NULL },
        { "{" TRANSIT("TLS") AUTH(CERTIFICATES) "}", NULL },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_t *spec = json_loads(cases[i].spec, 0, NULL);
        const char *problem = exposure_problem(spec);

        assert_non_null(spec);
        if (cases[i].problem ? !problem || !strstr(problem, cases[i].problem) : problem != NULL)
            fail_msg("%s: %s", cases[i].spec, problem ? problem : "closed");
        json_decref(spec);
    }
}

TEST_MAIN(TEST(every_open_listener_is_reported))
