#include "controlplane/fleet/replicators/desired.h"

#include "common/json.h"
#include "tests/lib/stores.h"

#define TLS "'encryptionInfo': {'encryptionInTransit': {'clientBroker': 'TLS'}}"
#define IAM TLS ", 'clientAuthentication': {'sasl': {'iam': {'enabled': true}}}"
#define SCRAM TLS ", 'clientAuthentication': {'sasl': {'scram': {'enabled': true}}}"
#define LOGIN(mechanism) "{'saslScram': {'mechanism': '" mechanism "', 'secretArn': 'arn:secret'}}"

struct world {
    char *dir;
    struct store *store;
    struct config config;
    struct cluster *cluster;
    struct replicator *replicator;
    struct desired desired;
    int64_t now_ms;
};

static const char *role_id, *secret_text;

static err_t assume_role(const struct role_use *u, const char **ret_id, struct why *reterr)
{
    (void)u;
    *ret_id = role_id;
    return role_id ? ERR_OK : why(reterr, ERR_NOT_FOUND, "No role.");
}

static err_t read_secret(const struct role_use *u, const char *arn, struct buf *ret, struct why *reterr)
{
    (void)u;
    (void)arn;
    (void)reterr;
    buf_put_text(ret, secret_text);
    return ERR_OK;
}

static err_t start_session(const struct role_use *u, int64_t expires_ms, json_t **ret, struct why *reterr)
{
    (void)reterr;
    assert_true(expires_ms - u->now_ms - DESIRED_SESSION_RENEWAL_MS >= 24LL * 3600 * 1000);
    *ret = json_pack("{s:o, s:s}", "accessKeyId", json_sprintf("%lld", (long long)u->now_ms),
                     "secretAccessKey", "hidden");
    return ERR_OK;
}

/* Parses JSON that is written with single quotes. */
static json_t *load_json(const char *quoted)
{
    OWNED_MEM char *text = mem_strdup(quoted);
    json_t *value;

    for (char *p = strchr(text, '\''); p; p = strchr(p, '\''))
        *p = '"';
    value = json_loads(text, 0, NULL);
    assert_non_null(value);
    return value;
}

/* The source is a cluster with one broker, and the target is external. */
static void open_world(struct world *w)
{
    static char region[] = "eu-west-1";
    struct process *p;

    *w = (struct world){ .dir = test_dir(), .config = { .region = region }, .now_ms = 1000000 };
    role_id = "AROA1";
    w->store = stores_open(w->dir);
    w->cluster = store_cluster_new(w->store, "arn:east", "east", json_object(), json_object());
    store_set_text(&w->cluster->uuid, "abcdef12");
    store_set_text(&w->cluster->kafka_id, "east-id");
    p = store_process_new(w->cluster, PROCESS_BROKER, 1);
    store_set_text(&p->host, "a");
    store_set_text(&p->address, "10.1.0.1");
    w->replicator = store_replicator_new(w->store, "arn:replicator/r/1", "r");
    store_set_json(&w->replicator->clusters,
                   load_json("[{'kafkaClusterAlias': 's', 'amazonMskCluster': {'mskClusterArn': 'arn:east'}},"
                             " {'kafkaClusterAlias': 't', 'apacheKafkaCluster': {'apacheKafkaClusterId': 'w',"
                             " 'bootstrapBrokerString': 'west:9092'}}]"));
    store_set_json(&w->replicator->flow,
                   load_json("{'sourceKafkaClusterAlias': 's', 'targetKafkaClusterAlias': 't'}"));
}

static void close_world(struct world *w)
{
    desired_done(&w->desired);
    store_free(w->store);
    mem_free(w->dir);
}

/* Returns whether the result differs from the stored one, and stores it. */
static bool build_spec(struct world *w)
{
    static const struct role_functions functions = { assume_role, read_secret, start_session };
    static const uint8_t key[SEAL_KEY_BYTES] = { 1 };
    const struct role_use use = {
        &functions, w->store, &w->config, "arn:role", w->replicator->owner.arn, w->now_ms, NULL
    };
    json_t *fleet = w->replicator->owner.fleet, *result;
    bool is_same;

    desired_done(&w->desired);
    desired_build(&w->desired, &use, key, "the CA", w->replicator);
    result = json_pack("{s:O*, s:s*, s:O*}", "spec", w->desired.spec, "routes", w->desired.routes, "session",
                       w->desired.session);
    is_same = json_equal(result, json_object_get(fleet, "desired"));
    if (w->desired.spec)
        json_object_set(fleet, "desired", result);
    json_decref(result);
    return !is_same;
}

/* Returns the source's bootstrap string, or the reason why there is no spec. */
static const char *build_source(struct world *w, const char *spec, const char *authentication)
{
    json_t *item = json_array_get(w->replicator->clusters, 0);

    store_replace_spec(w->cluster, load_json(spec));
    json_object_del(item, "clientAuthentication");
    if (authentication)
        json_object_set_new(item, "clientAuthentication", load_json(authentication));
    (void)build_spec(w);
    return w->desired.spec ? json_get_text_or_empty(json_object_get(w->desired.spec, "source"), "bootstrap")
                           : w->desired.trouble.why.text;
}

static void the_listener_follows_the_security_settings(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    secret_text = "{\"username\": \"u\", \"password\": \"p\"}";
    assert_string_equal(build_source(&w, "{}", NULL), "10.1.0.1:9092");
    assert_null(json_object_get(json_object_get(w.desired.spec, "source"), "tls"));
    assert_null(json_object_get(json_object_get(w.desired.spec, "target"), "tls"));
    assert_string_equal(build_source(&w, "{" TLS "}", NULL), "10.1.0.1:9094");
    assert_string_equal(build_source(&w, "{" IAM "}", NULL), "10.1.0.1:9098");
    assert_string_equal(build_source(&w, "{" IAM ", 'listenersBefore': {" TLS "}}", NULL), "10.1.0.1:9094");
    assert_string_equal(build_source(&w, "{" IAM ", 'listenersBefore': {" SCRAM "}}", NULL), "10.1.0.1:9098");
    assert_string_equal(build_source(&w, "{" SCRAM "}", LOGIN("SHA512")), "10.1.0.1:9096");
    assert_non_null(strstr(build_source(&w, "{" SCRAM "}", LOGIN("SHA256")), "only the SCRAM mechanism"));
    assert_non_null(strstr(build_source(&w, "{" SCRAM "}", NULL), "neither IAM nor unauthenticated"));
    assert_non_null(
        strstr(build_source(&w, "{" IAM "}", LOGIN("SHA512")), "SCRAM authentication turned off"));
    assert_string_equal(w.desired.trouble.code, TROUBLE_CLUSTER);
    close_world(&w);
}

static void brokers_with_names_get_routes(void **state)
{
    static char domain[] = "example.org";
    struct world w;

    (void)state;
    open_world(&w);
    (void)build_source(&w, "{}", NULL);
    assert_null(w.desired.routes);
    w.config.domain = domain;
    assert_string_equal(build_source(&w, "{}", NULL), "b-1.east.abcdef.example.org:9092");
    assert_string_equal(w.desired.routes, "b-1.east.abcdef.example.org:9092 10.1.0.1:9092\n");
    close_world(&w);
}

static void a_session_is_reused_until_it_is_due(void **state)
{
    OWNED_MEM char *stored = NULL;
    struct world w;

    (void)state;
    open_world(&w);
    (void)build_source(&w, "{" IAM "}", NULL);
    stored = json_dumps(w.desired.session, 0);
    assert_null(strstr(stored, "hidden"));
    w.now_ms += DESIRED_SESSION_RENEWAL_MS - 1;
    assert_false(build_spec(&w));
    w.now_ms++;
    assert_true(build_spec(&w));
    w.now_ms -= 3600 * 1000; /* the clock is set back */
    assert_true(build_spec(&w));
    w.now_ms++;
    role_id = "AROA2"; /* the role is created again */
    assert_true(build_spec(&w));
    assert_false(build_spec(&w));
    role_id = NULL;
    (void)build_spec(&w);
    assert_string_equal(w.desired.trouble.code, TROUBLE_ROLE);
    close_world(&w);
}

static void a_malformed_secret_is_named_but_not_quoted(void **state)
{
    static const char *const cases[][2] = {
        { "hidden", "must be a JSON object" },
        { "{\"username\": \"hidden\"}", "\"password\" of the secret arn:secret" },
        { "{\"username\": \"hidden\", \"password\": 1}", "\"password\" of the secret arn:secret" },
        { "{\"username\": \"u\", \"password\": \"hidden\", \"certificate\": 1}", "\"certificate\"" },
    };
    struct world w;

    (void)state;
    open_world(&w);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        secret_text = cases[i][0];
        assert_non_null(strstr(build_source(&w, "{" SCRAM "}", LOGIN("SHA512")), cases[i][1]));
        assert_null(strstr(w.desired.trouble.why.text, "hidden"));
        assert_string_equal(w.desired.trouble.code, TROUBLE_SECRET);
    }
    secret_text = "\xef\xbb\xbf{\"username\": \"u\", \"password\": \"p\"}\r\n";
    assert_true(build_spec(&w));
    assert_non_null(w.desired.spec);
    secret_text = "{\"password\": \"p\", \"username\": \"u\", \"comment\": \"\"}";
    assert_false(build_spec(&w));
    secret_text = "{\"username\": \"u\", \"password\": \"q\"}";
    assert_true(build_spec(&w));
    close_world(&w);
}

TEST_MAIN(TEST(the_listener_follows_the_security_settings), TEST(brokers_with_names_get_routes),
          TEST(a_session_is_reused_until_it_is_due), TEST(a_malformed_secret_is_named_but_not_quoted))
