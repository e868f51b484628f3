#include "tests/lib/test.h"

#include "controlplane/rest/protocols.h"
#include "controlplane/rest/services.h"

static struct call decode(const char *method, const char *path, struct arena *arena)
{
    const struct http_request r = { .method = str_of(method), .path = str_of(path) };
    struct call c = { .service = &kafka_service, .arena = arena, .status = 200 };

    path_protocol.decode(&c, &r);
    assert_ptr_equal(c.operation, path_protocol.find_operation(&kafka_service, &r));
    json_decref(c.body);
    return c;
}

static void expect(const char *method, const char *path, const char *name, const char *parameter)
{
    OWNED_ARENA arena = { 0 };
    struct call c = decode(method, path, &arena);

    assert_int_equal(c.status, 200);
    assert_string_equal(c.operation->name, name);
    assert_true(*parameter ? str_is(c.parameters[0], parameter) : !c.parameters[0].p);
}

static void expect_refusal(const char *method, const char *path, int status)
{
    OWNED_ARENA arena = { 0 };
    struct call c = decode(method, path, &arena);

    assert_null(c.operation);
    assert_int_equal(c.status, status);
}

static void a_path_is_cut_before_it_is_unescaped(void **state)
{
    (void)state;
    expect("GET", "/v1/clusters", "ListClusters", "");
    expect("POST", "/v1/clusters", "CreateCluster", "");
    expect("GET", "/v1/clusters/arn%3Aa%2Fb", "DescribeCluster", "arn:a/b");
    expect("DELETE", "/v1/clusters/arn%3Aa%2Fb", "DeleteCluster", "arn:a/b");
    expect("GET", "/v1/clusters/x/nodes", "ListNodes", "x");
    expect("GET", "/api/v2/operations/x", "DescribeClusterOperationV2", "x");
    expect("PATCH", "/v1/clusters/x/security", "UpdateSecurity", "x");
    expect("GET", "/v1/configurations/x/revisions/3", "DescribeConfigurationRevision", "x");
    expect("PUT", "/replication/v1/replicators/x/replication-info", "UpdateReplicationInfo", "x");
    expect("DELETE", "/klamm/v1/nodes/x", "KlammRemoveNode", "x");
    expect("DELETE", "/klamm/v1/nodes/token", "KlammRemoveNode", "token"); /* a node may be called so */
    expect("POST", "/klamm/v1/nodes/token", "KlammCreateNodeToken", "");
    expect("POST", "/klamm/v1/clusters/x/rebalance", "KlammRebalance", "x");
}

static void a_slash_at_the_end_changes_nothing(void **state)
{
    (void)state;
    expect("GET", "/v1/clusters/", "ListClusters", "");
    expect("GET", "/v1/clusters/x/nodes/", "ListNodes", "x");
}

static void other_paths_are_no_operation(void **state)
{
    static const char *const paths[] = {
        "", "/", "//", "v1/clusters", "/v1", "/v1/cluster", "/v1/clusters/a/b", "/V1/clusters",
        "/v1/clusters/a/nodes/count/x", "/v1//clusters",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(paths); i++)
        expect_refusal("GET", paths[i], 404);
}

static void another_method_is_told_from_another_path(void **state)
{
    (void)state;
    expect_refusal("PATCH", "/v1/clusters", 405);
    expect_refusal("GET", "/v1/nothing", 404);
}

TEST_MAIN(TEST(a_path_is_cut_before_it_is_unescaped), TEST(a_slash_at_the_end_changes_nothing),
          TEST(other_paths_are_no_operation), TEST(another_method_is_told_from_another_path))
