#include "api/kafka/cluster.h"

#include "api/kafka/errors.h"
#include "tests/lib/fake_broker.h"
#include "tests/lib/wait.h"

static struct kf_cluster *open_cluster(const struct fake_broker *b, struct kf_cluster_options o)
{
    struct kf_cluster *c;

    o.timeout_ms = TEST_DEADLINE_MS;
    c = kf_cluster_new(&o);
    kf_cluster_add_bootstrap(c, str_of("127.0.0.1"), b->port);
    return c;
}

static err_t fetch_metadata(struct kf_cluster *c)
{
    const struct kf_metadata_response *m;
    OWNED_ARENA a = { 0 };

    return kf_cluster_metadata(c, NULL, -1, &a, &m, NULL);
}

static void known_brokers_replace_a_bootstrap_broker_that_is_gone_unless_forbidden(void **state)
{
    (void)state;
    for (int is_forbidden = 0; is_forbidden < 2; is_forbidden++) {
        struct fake_broker first, second;
        struct kf_cluster *c;

        fake_broker_start(&first, NULL);
        fake_broker_start(&second, NULL);
        first.advertised_port = second.port;
        c = open_cluster(&first, (struct kf_cluster_options){ .uses_only_bootstrap = is_forbidden });
        assert_ok(fetch_metadata(c));
        fake_broker_stop(&first);
        assert_int_equal(fetch_metadata(c), is_forbidden ? ERR_UNREACHABLE : ERR_OK);
        assert_int_equal(kf_cluster_version(c, 1, KF_API_METADATA), 11);
        kf_cluster_free(c);
        fake_broker_stop(&second);
    }
}

static void connections_are_reused_until_the_broker_closes_them(void **state)
{
    struct fake_broker b;
    struct kf_cluster *c;

    (void)state;
    fake_broker_start(&b, NULL);
    c = open_cluster(&b, (struct kf_cluster_options){ 0 });
    assert_ok(fetch_metadata(c));
    assert_int_equal(kf_cluster_version(c, 1, KF_API_METADATA), 11);
    assert_int_equal(kf_cluster_version(c, KF_CONTROLLER, KF_API_FETCH), -1);
    assert_int_equal(kf_cluster_version(c, 2, KF_API_METADATA), -1);
    assert_ok(fetch_metadata(c));
    assert_int_equal(b.connections_n, 2);
    fake_broker_disconnect(&b);
    assert_ok(fetch_metadata(c));
    assert_int_equal(b.connections_n, 3);
    kf_cluster_free(c);
    fake_broker_stop(&b);
}

static void a_request_is_not_repeated_after_its_connection_fails(void **state)
{
    struct fake_broker b;
    struct kf_cluster *c;

    (void)state;
    fake_broker_start(&b, NULL);
    c = open_cluster(&b, (struct kf_cluster_options){ 0 });
    assert_ok(fetch_metadata(c));
    b.requires_login = true;
    assert_int_equal(fetch_metadata(c), ERR_CLOSED);
    assert_int_equal(b.metadata_requests, 2);
    kf_cluster_free(c);
    fake_broker_stop(&b);
}

static void a_coordinator_can_be_called_until_the_metadata_omits_it(void **state)
{
    struct fake_broker b;
    struct kf_cluster *c;
    int32_t node;

    (void)state;
    fake_broker_start(&b, NULL);
    c = open_cluster(&b, (struct kf_cluster_options){ 0 });
    assert_ok(kf_cluster_find_coordinator(c, str_of("g"), &node, NULL));
    assert_int_equal(kf_cluster_version(c, node, KF_API_METADATA), 11);
    assert_ok(fetch_metadata(c));
    assert_null(kf_cluster_find_broker(c, node));
    b.coordinator_error = KF_ERR_COORDINATOR_NOT_AVAILABLE;
    assert_int_equal(kf_cluster_find_coordinator(c, str_of("g"), &node, NULL), ERR_AGAIN);
    b.coordinator_error = KF_ERR_GROUP_AUTHORIZATION_FAILED;
    assert_int_equal(kf_cluster_find_coordinator(c, str_of("g"), &node, NULL), ERR_FORBIDDEN);
    kf_cluster_free(c);
    fake_broker_stop(&b);
}

static void a_checked_connection_to_another_cluster_is_refused(void **state)
{
    struct fake_broker b;
    struct kf_cluster *c;

    (void)state;
    fake_broker_start(&b, NULL);
    c = open_cluster(&b, (struct kf_cluster_options){ .cluster_id = "west", .checks_connections = true });
    kf_cluster_add_broker(c, 1, str_of("127.0.0.1"), b.port);
    assert_int_equal(kf_cluster_version(c, 1, KF_API_METADATA), -1);
    assert_int_equal(fetch_metadata(c), ERR_INVALID);
    c->o.cluster_id = "east";
    assert_int_equal(kf_cluster_version(c, 1, KF_API_METADATA), 11);
    kf_cluster_free(c);
    fake_broker_stop(&b);
}

TEST_MAIN(TEST(known_brokers_replace_a_bootstrap_broker_that_is_gone_unless_forbidden),
          TEST(connections_are_reused_until_the_broker_closes_them),
          TEST(a_request_is_not_repeated_after_its_connection_fails),
          TEST(a_coordinator_can_be_called_until_the_metadata_omits_it),
          TEST(a_checked_connection_to_another_cluster_is_refused))
