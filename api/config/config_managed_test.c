#include "api/config/config_managed.h"

#include "common/mem.h"
#include "tests/lib/test.h"

static void security_settings_belong_to_klammd(void **state)
{
    static const char *const names[] = {
        "listeners",
        "advertised.listeners",
        "listener.security.protocol.map",
        "listener.name.client_secure.ssl.client.auth",
        "listener.name.replication_secure.ssl.truststore.certificates",
        "listener.name.client_iam.oauthbearer.sasl.jaas.config",
        "listener.name.client_iam.connections.max.reauth.ms",
        "listener.name.client.ssl.x.max.connections",
        "listener.name.",
        "ssl.keystore.location",
        "sasl.enabled.mechanisms",
        "principal.builder.class",
        "config.providers",
        "config.providers.file.class",
        "klamm.scram.file",
        "klamm.managed.directory",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (!config_managed_owns(names[i]))
            fail_msg("%s", names[i]);
}

static void other_settings_stay_dynamic(void **state)
{
    static const char *const names[] = {
        "",
        "log.retention.ms",
        "max.connections.per.ip",
        "klamm.durable.acks",
        "listener.name.client.max.connections",
        "listener.name.client.max.connection.creation.rate",
        "listener.name.client.num.network.threads",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (config_managed_owns(names[i]))
            fail_msg("%s", names[i]);
}

static void a_user_name_must_be_one_that_klamm_can_remove(void **state)
{
    char letters[1025];

    (void)state;
    memset(letters, 'a', sizeof(letters));
    assert_null(config_managed_user_problem(str_of("zo\xc3\xab/../ %")));
    assert_null(config_managed_user_problem(str_make(letters, sizeof(letters) - 1)));
    assert_non_null(config_managed_user_problem(str_make(letters, sizeof(letters))));
    assert_non_null(config_managed_user_problem(str_of(CONFIG_MANAGED_PRINCIPAL)));
    assert_non_null(config_managed_user_problem(str_of("zo\xeb")));
    assert_non_null(config_managed_user_problem(str_make("a\0b", 3)));
}

TEST_MAIN(TEST(security_settings_belong_to_klammd), TEST(other_settings_stay_dynamic),
          TEST(a_user_name_must_be_one_that_klamm_can_remove))
