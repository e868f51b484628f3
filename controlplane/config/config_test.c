#include "tests/lib/test.h"

#include <string.h>

#include "common/fs.h"
#include "common/yaml.h"
#include "controlplane/config/config.h"
#include "controlplane/config/settings.h"

static const char good[] = "data_dir: data\n"
                           "region: us-east-1\n"
                           "account_id: \"123456789012\"\n"
                           "rest:\n"
                           "  listen: 127.0.0.1:8443\n"
                           "  loopback_http: 127.0.0.1:8080\n"
                           "agents: {listen: \"127.0.0.1:8444\"}\n"
                           "vpc:\n"
                           "  id: vpc-1\n"
                           "  cidr: 127.16.0.0/16\n"
                           "  security_group: sg-1\n"
                           "  subnets:\n"
                           "    - {id: s-a, zone: a, cidr: 127.16.1.0/24}\n"
                           "    - {id: s-b, zone: b, cidr: 127.16.2.0/24}\n"
                           "placement: {memory_overcommit: 4, storage_overcommit: 1000}\n"
                           "credentials:\n"
                           "  - {access_key_id: AKIA1, secret_file: secret}\n";

/* `good` with its first `from` replaced. */
static char *changed(const char *from, const char *to)
{
    const char *at = strstr(good, from);

    assert_non_null(at);
    return mem_printf("%.*s%s%s", (int)(at - good), good, to, at + strlen(from));
}

static err_t load(const char *text, struct config **ret, struct why *reterr)
{
    static const char secret[] = "0123456789abcdef\n";
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.yaml", dir), *secret_path = mem_printf("%s/secret", dir);

    *ret = NULL;
    assert_ok(fs_replace(fs_posix(), secret_path, slice_make(secret, strlen(secret)), 0600));
    assert_ok(fs_replace(fs_posix(), path, slice_make(text, strlen(text)), 0600));
    return config_load(path, ret, reterr);
}

static void klammd_listens_at_ipv6_too(void **state)
{
    OWNED_MEM char *text = changed("\"127.0.0.1:8444\"", "\"[::]:8444\"");
    OWNED_MEM char *bare = changed("\"127.0.0.1:8444\"", "\"::1:8444\"");
    OWNED(config) c = NULL;
    struct why reason;

    (void)state;
    if (load(text, &c, &reason))
        fail_msg("%s", reason.text);
    assert_string_equal(c->agents.host, "::");
    assert_int_equal(c->agents.port, 8444);
    c = config_free(c);
    assert_int_equal(load(bare, &c, &reason), ERR_INVALID);
}

static void check_brokers(const char *vpc, const char *brokers, enum config_network network,
                          const char *refusal)
{
    OWNED_MEM char *with_vpc = changed("127.16.0.0/16\n", vpc);
    OWNED_MEM char *text = mem_printf("%s%s", with_vpc, brokers);
    OWNED(config) c = NULL;
    struct why reason = { "" };
    err_t e = load(text, &c, &reason);

    assert_int_equal(e, refusal ? ERR_INVALID : ERR_OK);
    if (refusal)
        assert_non_null(strstr(reason.text, refusal));
    else
        assert_int_equal(c->network, network);
}

static void the_network_of_brokers_follows_from_the_vpc(void **state)
{
    (void)state;
    check_brokers("127.16.0.0/16\n", "", CONFIG_LOOPBACK, NULL);
    check_brokers("127.16.0.0/16\n", "brokers: {network: loopback}\n", CONFIG_LOOPBACK, NULL);
    check_brokers("127.16.0.0/16\n", "brokers: {network: addresses}\n", 0,
                  "brokers.network: 'addresses' cannot be used with vpc.cidr '127.16.0.0/16'; use 'loopback' "
                  "or 'host'");
    check_brokers("127.16.0.0/16\n", "brokers: {network: host, ports: 1024-1123}\n", CONFIG_HOST, NULL);
    check_brokers("127.16.0.0/16\n", "brokers: {ports: 1024-1122}\n", 0,
                  "brokers.ports: '1024-1122' must be");
    check_brokers("127.16.0.0/16\n", "brokers: {ports: 60000-70000}\n", 0, "'60000-70000' must be");
    check_brokers("127.16.0.0/16\n", "brokers: {domain: \"*.x\"}\n", 0,
                  "brokers.domain: '*.x' must be a DNS name");
    check_brokers("127.16.0.0/16\n", "brokers: {name: x}\n", 0, "brokers.name: unknown setting");
}

static void every_key_is_read(void **state)
{
    OWNED(config) c = NULL;
    struct why reason;

    (void)state;
    if (load(good, &c, &reason))
        fail_msg("%s", reason.text);
    assert_int_equal(c->rest.port, 8443);
    assert_int_equal(c->rest_http.port, 8080);
    assert_int_equal(c->agents.port, 8444);
    assert_int_equal(c->subnets_n, 2);
    assert_string_equal(config_subnet(c, "s-b")->zone, "b");
    assert_int_equal(config_subnet(c, "s-b")->network, 0x7f100200);
    assert_string_equal(config_secret(c, str_of("AKIA1")), "0123456789abcdef");
    assert_null(config_secret(c, str_of("AKIA2")));
    assert_non_null(strstr(c->data_dir, "/data"));
    assert_int_equal(c->certificate_lifetime_s, 365 * 86400);
    assert_int_equal(c->lost_after_s, 900);
    assert_int_equal(c->metrics_bytes_max, INT64_C(4) << 30);
    assert_int_equal(c->cpu_overcommit, 1);
    assert_int_equal(c->memory_overcommit, 4);
    assert_int_equal(c->storage_overcommit, 1000);
}

static void a_wrong_value_is_refused_by_key_value_and_rule(void **state)
{
    static const struct {
        const char *from, *to, *says;
    } cases[] = {
        { "region:", "metrics: {max_size: 15MiB}\nregion:",
          "metrics.max_size: '15MiB' must be a size from 16MiB to 1024GiB, written as a whole number "
          "followed by MiB or GiB" },
        { "region:", "regoin:", "regoin: unknown setting" },
        { "region:", "metrics.max_size: 1GiB\nregion:", "metrics.max_size: unknown setting" },
        { "zone: b", "zone: 'zone b'",
          "vpc.subnets.zone: 'zone b' may contain only letters, digits, '.', '_' and '-'" },
        { "region: us-east-1\n", "", "region: is required and must be a non-empty string" },
        { "\"123456789012\"", "12", "account_id: '12' must have 12 digits" },
        { "listen: 127.0.0.1:8443", "listen: 127.0.0.1", "rest.listen: '127.0.0.1' must be ADDRESS:PORT" },
        { "listen: 127.0.0.1:8443", "listen: 127.0.0.1:70000",
          "rest.listen: '127.0.0.1:70000' must be an IP address (IPv6 in brackets) and a port from 1 to "
          "65535" },
        { "loopback_http: 127.0.0.1", "loopback_http: 10.0.0.1",
          "rest.loopback_http: '10.0.0.1' must be a loopback address (127.x.y.z)" },
        { "{listen: \"127.0.0.1:8444\"}", "here", "agents: must be a mapping of keys to values" },
        { "127.16.0.0/16", "127.16.0.0",
          "vpc.cidr: '127.16.0.0' must be an IPv4 CIDR block with a prefix from /8 to /28" },
        { "127.16.2.0/24", "127.16.2.0/24x",
          "vpc.subnets.cidr: '127.16.2.0/24x' must be an IPv4 CIDR block with a prefix from /8 to /28" },
        { "127.16.2.0/24", "127.16.2.1/24",
          "vpc.subnets.cidr: '127.16.2.1/24' has host bits set; use the network address" },
        { "127.16.2.0/24", "127.17.2.0/24",
          "vpc.subnets.cidr: '127.17.2.0/24' is not within vpc.cidr '127.16.0.0/16'" },
        { "127.16.2.0/24", "127.0.0.0/8",
          "vpc.subnets.cidr: '127.0.0.0/8' is not within vpc.cidr '127.16.0.0/16'" },
        { "127.16.2.0/24", "127.16.1.128/25",
          "vpc.subnets.cidr: '127.16.1.128/25' overlaps '127.16.1.0/24' of subnet s-a" },
        { "{listen: \"127.0.0.1:8444\"", "{accept_unavailable: [[a]], listen: \"127.0.0.1:8444\"",
          "agents.accept_unavailable: must be a list of up to 1000 names" },
        { "{listen: \"127.0.0.1:8444\"", "{lost_after: 9s, listen: \"127.0.0.1:8444\"",
          "agents.lost_after: '9s' must be a duration from 10s to 30d, written as a whole number followed by "
          "s, m, h or d" },
        { "{listen: \"127.0.0.1:8444\"", "{certificate_lifetime: 9s, listen: \"127.0.0.1:8444\"",
          "agents.certificate_lifetime: '9s' must be a duration from 10s to 825d, written as a whole number "
          "followed by s, m, h or d" },
        { "{listen: \"127.0.0.1:8444\"", "{certificate_lifetime: 365, listen: \"127.0.0.1:8444\"",
          "agents.certificate_lifetime: '365' must be" },
        { "{listen: \"127.0.0.1:8444\"", "{certificate_lifetime: 826d, listen: \"127.0.0.1:8444\"",
          "agents.certificate_lifetime: '826d' must be" },
        { "memory_overcommit: 4", "memory_overcommit: 0",
          "placement.memory_overcommit: '0' must be a whole number from 1 to 1000" },
        { "memory_overcommit: 4", "memory_overcommit: 4x",
          "placement.memory_overcommit: '4x' must be a whole number from 1 to 1000" },
        { "{memory_overcommit: 4", "{overcommit: 4", "placement.overcommit: unknown setting" },
        { "id: s-b", "id: s-a", "vpc.subnets.id: 's-a' is listed twice" },
        { "secret_file: secret", "secret_file: nothing", "/nothing: not found" },
        { "credentials:\n", "credentials:\n  - {access_key_id: AKIA1, secret_file: secret}\n",
          "credentials.access_key_id: 'AKIA1' is listed twice" },
    };

    (void)state;
    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        OWNED_MEM char *text = changed(cases[i].from, cases[i].to);
        OWNED(config) c = NULL;
        struct why reason = { "" };

        if (!load(text, &c, &reason) || !strstr(reason.text, cases[i].says))
            fail_msg("wanted '%s', got '%s'", cases[i].says, reason.text);
    }
}

/* `secret` is the file's text; "" when it is refused. */
static void expect_secret(const char *text, size_t n, const char *secret)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.yaml", dir),
                   *secret_path = mem_printf("%s/secret", dir);
    OWNED(config) c = NULL;
    struct why reason;
    err_t e;

    assert_ok(fs_replace(fs_posix(), secret_path, slice_make(text, n), 0600));
    assert_ok(fs_replace(fs_posix(), path, slice_make(good, strlen(good)), 0600));
    e = config_load(path, &c, &reason);
    assert_int_equal(e, *secret ? ERR_OK : ERR_INVALID);
    if (*secret)
        assert_string_equal(config_secret(c, str_of("AKIA1")), secret);
    else
        assert_non_null(strstr(reason.text, "secret_file"));
}

static void a_secret_is_read_however_an_editor_has_saved_it(void **state)
{
    static const char plain[] = "0123456789abcdef",
                      marked[] = "\xef\xbb\xbf"
                                 "0123456789abcdef\r\n",
                      padded[] = "  0123456789abcdef \t\n\n",
                      copied[] = "\xc2\xa0"
                                 "0123456789abcdef\xc2\xa0\n",
                      two[] = "0123456789abcdef\n0123456789abcdef\n";

    (void)state;
    expect_secret(plain, sizeof(plain) - 1, plain);
    expect_secret(marked, sizeof(marked) - 1, plain);
    expect_secret(padded, sizeof(padded) - 1, plain);
    expect_secret(copied, sizeof(copied) - 1, plain);
    expect_secret(two, sizeof(two) - 1, "");
    expect_secret("", 0, "");
}

static void an_empty_file_and_a_second_document_are_told(void **state)
{
    OWNED_MEM char *two = mem_printf("%s---\nregion: eu-central-1\n", good);
    OWNED_MEM char *ended = mem_printf("---\n%s...\n", good);
    OWNED(config) c = NULL;
    struct why reason;

    (void)state;
    assert_int_equal(load("", &c, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "no settings"));
    assert_int_equal(load("# nothing yet\n", &c, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "no settings"));
    assert_int_equal(load("[]\n", &c, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "the file: must be a mapping"));
    assert_int_equal(load(two, &c, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "second document"));
    assert_ok(load(ended, &c, &reason));
}

static void more_names_are_a_list_or_one(void **state)
{
    OWNED_MEM char *list = mem_printf("%snames: [klamm.example.org, 192.0.2.7]\n", good);
    OWNED_MEM char *one = mem_printf("%snames: klamm.example.org\n", good);
    OWNED_MEM char *bad = mem_printf("%snames: ['a,DNS:b']\n", good);
    OWNED(config) c = NULL;
    OWNED(config) d = NULL;
    OWNED(config) f = NULL;
    struct why reason;

    (void)state;
    assert_ok(load(list, &c, &reason));
    assert_int_equal(c->names_n, 2);
    assert_string_equal(c->names[1], "192.0.2.7");
    assert_ok(load(one, &d, &reason));
    assert_int_equal(d->names_n, 1);
    assert_int_equal(load(bad, &f, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "names"));
}

static void other_networks_are_known_by_their_ids(void **state)
{
    OWNED_MEM char *both = changed("placement:", "client_domain: kafka.example.org\n"
                                                 "networks:\n"
                                                 "  - {id: vpc-2, cidr: 10.9.0.0/16}\n"
                                                 "  - {id: vpc-2, cidr: 192.0.2.7/32}\n"
                                                 "placement:");
    OWNED_MEM char *bits =
        changed("placement:", "networks: [{id: a, cidr: 10.9.0.1/16}]\nplacement:");
    OWNED_MEM char *wild = changed("placement:", "client_domain: '*.example.org'\nplacement:");
    OWNED(config) c = NULL;
    OWNED(config) d = NULL;
    struct why reason;

    (void)state;
    assert_ok(load(both, &c, &reason));
    assert_int_equal(c->networks_n, 2);
    assert_string_equal(c->client_domain, "kafka.example.org");
    assert_true(config_has_network(c, "vpc-2") && config_has_network(c, "vpc-1"));
    assert_false(config_has_network(c, "vpc-3"));
    assert_int_equal(load(bits, &d, &reason), ERR_INVALID);
    assert_non_null(
        strstr(reason.text, "networks.cidr: '10.9.0.1/16' has host bits set; use the network address"));
    assert_int_equal(load(wild, &d, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "client_domain"));
}

/* Sets a path of the table of settings. In a list, it changes the first item. */
static void set_path(json_t *section, const char *path, json_t *value)
{
    for (const char *dot; (dot = strchr(path, '.')); path = dot + 1) {
        section = json_object_getn(section, path, (size_t)(dot - path));
        if (json_is_array(section))
            section = json_array_get(section, 0);
    }
    assert_int_equal(json_object_set_new(section, path, value), 0);
}

/* A documented key that the parser never reads would be ignored silently. */
static void every_setting_of_the_table_is_parsed(void **state)
{
    OWNED_MEM char *whole = mem_printf("%s%s", good,
                                       "brokers: {}\nmetrics: {}\nlogs: {}\nserverless: {}\n"
                                       "networks: [{id: n, cidr: 10.9.0.0/16}]\n"
                                       "webhooks: [{name: w, url_file: url}]\n"
                                       "object_store: {endpoint: \"file:///d\"}\n"
                                       "etcd: {endpoints: \"https://etcd.test:1\", name: k}\n");
    OWNED(config) c = NULL;
    struct why reason;

    (void)state;
    assert_ok(load(whole, &c, &reason));
    c = config_free(c);
    for (const struct klammd_setting *s = klammd_settings; s->path; s++) {
        json_auto_t *root = NULL;
        OWNED_MEM char *text = NULL;

        assert_ok(yaml_parse(slice_make(whole, strlen(whole)), &root, NULL));
        set_path(root, s->path, json_pack("[[]]"));
        text = json_dumps(root, 0);
        if (strcmp(s->path, "rest.loopback_http") == 0) { /* releases accept it, so it is only logged */
            assert_ok(load(text, &c, &reason));
            c = config_free(c);
            continue;
        }
        if (load(text, &c, &reason) != ERR_INVALID)
            fail_msg("%s accepts a nested list", s->path);
        if (!strstr(reason.text, s->path) || strstr(reason.text, "unknown setting"))
            fail_msg("%s: %s", s->path, reason.text);
    }
}

TEST_MAIN(TEST(other_networks_are_known_by_their_ids), TEST(every_setting_of_the_table_is_parsed),
          TEST(a_secret_is_read_however_an_editor_has_saved_it),
          TEST(an_empty_file_and_a_second_document_are_told), TEST(more_names_are_a_list_or_one),
          TEST(every_key_is_read),
          TEST(klammd_listens_at_ipv6_too), TEST(the_network_of_brokers_follows_from_the_vpc),
          TEST(a_wrong_value_is_refused_by_key_value_and_rule))
