/* Signatures here are made by this test's own hand, by AWS General Reference, "Create a signed AWS API
 * request"; tests/integration/iam_test.py has those of AWS's own signers. */
#include "broker/security/sasl_iam.h"

#include <stdio.h>

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "api/kafka/errors.h"
#include "api/kafka/msk_iam.h"
#include "api/aws/sigv4.h"
#include "common/base64.h"
#include "common/clock.h"
#include "common/fs.h"
#include "tests/lib/test.h"

#define ACCOUNT "111122223333"
#define CLUSTER "arn:aws:kafka:eu-west-1:" ACCOUNT ":cluster/c/u-1"
#define ALICE "arn:aws:iam::" ACCOUNT ":user/alice"
#define ROLE "arn:aws:iam::" ACCOUNT ":role/ops"
#define SESSION "arn:aws:sts::" ACCOUNT ":assumed-role/ops/me"
#define HOUR_MS 3600000

static const uint8_t seal[IAM_KEY_BYTES] = { 7 };

/* A file with alice, who has `statement`, and the role ops, who has it too. */
struct world {
    char *dir, *path;
    struct iam_guard *guard;
    int64_t now_ms;
    int64_t role_created_ms;
};

static void write_book(struct world *w, const char *statement)
{
    OWNED_MEM char *text = mem_printf("[{'Version':'2012-10-17','Statement':[%s]}]", statement);
    OWNED_MEM char *next = mem_printf("%s.next", w->path);
    json_t *book = iam_book_new(str_of("eu-west-1"), str_of(CLUSTER), seal), *policies;
    OWNED_BUF b = { 0 };
    FILE *f;

    for (char *c = text; *c; c++)
        *c = *c == '\'' ? '"' : *c;
    policies = json_loads(text, 0, NULL);
    assert_non_null(policies);
    iam_book_add_key(book, str_of("AKIA1"), str_of(ALICE), str_of("secret"), w->now_ms);
    iam_book_add_principal(book, &(struct iam_book_principal){ .arn = str_of(ALICE),
                                                               .name = str_of("alice"),
                                                               .id = str_of("AIDA1"),
                                                               .policies = policies });
    iam_book_add_principal(book, &(struct iam_book_principal){ .arn = str_of(ROLE),
                                                               .name = str_of("ops"),
                                                               .id = str_of("AROA1"),
                                                               .created_ms = w->role_created_ms,
                                                               .policies = policies });
    json_decref(policies);
    iam_book_write(book, &b);
    json_decref(book);
    f = fopen(next, "w");
    assert_true(f && fwrite(b.p, 1, b.n, f) == b.n && fclose(f) == 0);
    assert_int_equal(rename(next, w->path), 0);
}

static void start(struct world *w, const char *statement)
{
    struct why why = { "" };

    *w = (struct world){ .dir = test_dir(), .now_ms = clock_wall_ms() };
    w->path = mem_printf("%s/iam.json", w->dir);
    write_book(w, statement);
    if (iam_guard_new(w->path, &w->guard, &why))
        fail_msg("%s", why.text);
}

static void stop(struct world *w)
{
    iam_guard_free(w->guard);
    mem_free(w->path);
    mem_free(w->dir);
}

/* What a client signs, with a secret of its own. */
struct signer {
    const char *id, *secret, *region, *action;
    int64_t at_ms;
    struct str token;
};

static void hex(struct buf *b, const uint8_t *p)
{
    for (int i = 0; i < IAM_KEY_BYTES; i++)
        buf_printf(b, "%02x", p[i]);
}

static void put_query(const struct signer *s, const char *time, struct buf *ret)
{
    OWNED_MEM char *scope =
        mem_printf("%s/%.8s/%s/kafka-cluster/aws4_request", s->id, time, s->region);

    buf_put_text(ret, "Action=");
    uri_encode(str_of(s->action), false, ret);
    buf_put_text(ret, "&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=");
    uri_encode(str_of(scope), false, ret);
    buf_printf(ret, "&X-Amz-Date=%s&X-Amz-Expires=900", time);
    if (s->token.n) {
        buf_put_text(ret, "&X-Amz-Security-Token=");
        uri_encode(s->token, false, ret);
    }
    buf_put_text(ret, "&X-Amz-SignedHeaders=host");
}

static void sign(const struct signer *s, const char *time, const char *host, const char *query,
                 struct buf *ret)
{
    OWNED_BUF canonical = { 0 }, text = { 0 };
    uint8_t key[IAM_KEY_BYTES], digest[IAM_KEY_BYTES];
    char date[9];

    (void)snprintf(date, sizeof(date), "%.8s", time);
    buf_printf(&canonical,
               "GET\n/\n%s\nhost:%s\n\nhost\n"
               "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
               query, host);
    EVP_Digest(canonical.p, canonical.n, digest, NULL, EVP_sha256(), NULL);
    buf_printf(&text, "AWS4-HMAC-SHA256\n%s\n%s/%s/kafka-cluster/aws4_request\n", time, date, s->region);
    hex(&text, digest);
    iam_signing_key(str_of(s->secret), date, str_of(s->region), key);
    HMAC(EVP_sha256(), key, sizeof(key), text.p, text.n, digest, NULL);
    hex(ret, digest);
}

static void put_json(const struct signer *s, struct buf *ret)
{
    OWNED_BUF query = { 0 }, signature = { 0 };
    char time[17];

    sigv4_timestamp(s->at_ms, time);
    put_query(s, time, &query);
    sign(s, time, "b-1", buf_text(&query), &signature);
    buf_printf(ret,
               "{\"version\":\"2020_10_22\",\"host\":\"b-1\",\"user-agent\":\"test\",\"action\":\"%s\","
               "\"x-amz-algorithm\":\"AWS4-HMAC-SHA256\",\"x-amz-credential\":\"%s/%.8s/%s/"
               "kafka-cluster/aws4_request\",\"x-amz-date\":\"%s\",\"x-amz-signedheaders\":\"host\","
               "\"x-amz-expires\":\"900\",\"x-amz-signature\":\"%s\"",
               s->action, s->id, time, s->region, time, buf_text(&signature));
    if (s->token.n)
        buf_printf(ret, ",\"x-amz-security-token\":\"%.*s\"", STR_ARG(s->token));
    buf_put_text(ret, "}");
}

static void put_bearer(const struct signer *s, struct buf *ret)
{
    static const char host[] = "kafka.eu-west-1.amazonaws.com";
    OWNED_BUF query = { 0 }, signature = { 0 }, url = { 0 }, text = { 0 };
    char time[17];

    sigv4_timestamp(s->at_ms, time);
    put_query(s, time, &query);
    sign(s, time, host, buf_text(&query), &signature);
    buf_printf(&url, "https://%s/?%s&X-Amz-Signature=%s&User-Agent=test%%2F1", host, buf_text(&query),
               buf_text(&signature));
    base64_put(&text, buf_slice(&url));
    while (text.n && text.p[text.n - 1] == '=')
        text.n--;
    for (size_t i = 0; i < text.n; i++)
        text.p[i] = text.p[i] == '+' ? '-' : text.p[i] == '/' ? '_' : text.p[i];
    buf_printf(ret, "n,,\1auth=Bearer %.*s\1\1", (int)text.n, (char *)text.p);
}

/* A login by one mechanism; the session is the caller's. */
static void log_in(struct world *w, bool bearer, const struct signer *s, struct sasl_session *ret,
                   struct sasl_answer *answer)
{
    static struct sasl_mechanism m;
    static struct sasl_offer offer = { &m, 1 };
    OWNED_BUF token = { 0 };

    m = (struct sasl_mechanism){ "X", bearer ? sasl_iam_oauth_token : sasl_iam_token, w->guard, 0 };
    if (bearer)
        put_bearer(s, &token);
    else
        put_json(s, &token);
    if (!ret->offer)
        sasl_session_init(ret, &offer);
    ret->host = str_of("10.0.0.1");
    sasl_on_handshake(ret, 1, str_of("X"), w->now_ms, answer);
    sasl_on_token(ret, buf_slice(&token), w->now_ms, answer);
}

#define CONNECT "{'Effect':'Allow','Action':'kafka-cluster:Connect','Resource':'" CLUSTER "'}"

static struct signer alice(const struct world *w)
{
    return (struct signer){ "AKIA1", "secret", "eu-west-1", "kafka-cluster:Connect", w->now_ms, { 0 } };
}

static void who_signs_with_his_secret_is_let_in(void **state)
{
    struct world w;

    (void)state;
    start(&w, CONNECT);
    for (int bearer = 0; bearer < 2; bearer++) {
        struct signer s = alice(&w);
        struct sasl_session session = { 0 };
        struct sasl_answer a;

        log_in(&w, bearer, &s, &session, &a);
        assert_true(a.proved && str_is(session.name, ALICE));
        assert_string_equal(session.login.type, "IAM");
        assert_int_equal(a.lifetime_ms, bearer ? w.now_ms / 1000 * 1000 + 900000 - w.now_ms : 0);
        assert_true(bearer ? !a.token.n : a.token.n > 40);
        sasl_session_done(&session);
    }
    stop(&w);
}

/* Changes one thing; the log must know which. */
static void refused(struct world *w, struct signer s, const char *why)
{
    for (int bearer = 0; bearer < 2; bearer++) {
        struct sasl_session session = { 0 };
        struct sasl_answer a;

        log_in(w, bearer, &s, &session, &a);
        assert_int_equal(a.error, KF_ERR_SASL_AUTHENTICATION_FAILED);
        assert_true(a.last && a.message.n == strlen("[]: Access denied") + 36);
        if (!strstr(session.login.detail, why))
            fail_msg("%s, not %s", session.login.detail, why);
        sasl_session_done(&session);
    }
}

static void all_others_are_denied_access(void **state)
{
    struct signer s;
    struct world w;

    (void)state;
    start(&w, CONNECT);
    s = alice(&w);
    s.secret = "Secret";
    refused(&w, s, "does not match");
    s = alice(&w);
    s.id = "AKIA2";
    refused(&w, s, "unknown access key");
    s = alice(&w);
    s.at_ms -= 901000;
    refused(&w, s, "expired");
    s = alice(&w);
    s.at_ms += 6 * 60000;
    refused(&w, s, "not yet current");
    s = alice(&w);
    s.region = "us-east-1";
    refused(&w, s, "region");
    s = alice(&w);
    s.action = "kafka-cluster:ReadData";
    refused(&w, s, "action");
    stop(&w);
    start(&w, "{'Effect':'Allow','Action':'kafka-cluster:ReadData','Resource':'*'}");
    refused(&w, alice(&w), "no policy allows " ALICE " to perform kafka-cluster:Connect");
    stop(&w);
}

/* --- what they may do --- */

static struct acl_client client(struct str name)
{
    return (struct acl_client){ STR_LIT("IAM"), name, STR_LIT("10.0.0.1") };
}

/* Until the file's next edition is seen. */
static void wait_for(struct world *w, bool wanted, enum acl_operation operation, enum acl_resource type,
                     const char *name)
{
    int64_t until_ms = clock_mono_ms() + 5000;
    struct acl_client who = client(str_of(ALICE));

    while (iam_guard_allows(w->guard, &who, operation, type, str_of(name)) != wanted)
        if (clock_mono_ms() > until_ms)
            fail_msg("%s: still %d", name, !wanted);
}

static bool may(struct world *w, enum acl_operation operation, enum acl_resource type, const char *name)
{
    struct acl_client who = client(str_of(ALICE));

    return iam_guard_allows(w->guard, &who, operation, type, str_of(name));
}

#define ON(kind, name) "'arn:aws:kafka:eu-west-1:" ACCOUNT ":" kind "/c/u-1/" name "'"
#define MAY(actions, resources) "{'Effect':'Allow','Action':[" actions "],'Resource':[" resources "]}"

static void a_policy_for_one_topic_is_for_one_topic(void **state)
{
    struct world w;

    (void)state;
    start(&w, CONNECT "," MAY("'kafka-cluster:*Topic','kafka-cluster:ReadData'", ON("topic", "orders")));
    assert_true(may(&w, ACL_READ, ACL_TOPIC, "orders"));
    assert_true(may(&w, ACL_DESCRIBE, ACL_TOPIC, "orders"));
    assert_true(may(&w, ACL_DELETE, ACL_TOPIC, "orders"));
    assert_false(may(&w, ACL_WRITE, ACL_TOPIC, "orders"));
    assert_false(may(&w, ACL_READ, ACL_TOPIC, "orders2"));
    assert_false(may(&w, ACL_READ, ACL_GROUP, "orders"));
    assert_false(may(&w, ACL_DESCRIBE, ACL_CLUSTER, "kafka-cluster"));
    assert_false(may(&w, ACL_CLUSTER_ACTION, ACL_CLUSTER, "kafka-cluster"));
    stop(&w);
}

/* Kafka's operations, and the one action without which each is refused. */
static void each_operation_asks_its_action(void **state)
{
    static const struct {
        enum acl_operation operation;
        enum acl_resource type;
        const char *action;
    } table[] = {
        { ACL_DESCRIBE, ACL_CLUSTER, "DescribeCluster" },
        { ACL_ALTER, ACL_CLUSTER, "AlterCluster" },
        { ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, "DescribeClusterDynamicConfiguration" },
        { ACL_ALTER_CONFIGS, ACL_CLUSTER, "AlterClusterDynamicConfiguration" },
        { ACL_IDEMPOTENT_WRITE, ACL_CLUSTER, "WriteDataIdempotently" },
        { ACL_CREATE, ACL_TOPIC, "CreateTopic" },
        { ACL_DESCRIBE, ACL_TOPIC, "DescribeTopic" },
        { ACL_ALTER, ACL_TOPIC, "AlterTopic" },
        { ACL_DELETE, ACL_TOPIC, "DeleteTopic" },
        { ACL_DESCRIBE_CONFIGS, ACL_TOPIC, "DescribeTopicDynamicConfiguration" },
        { ACL_ALTER_CONFIGS, ACL_TOPIC, "AlterTopicDynamicConfiguration" },
        { ACL_READ, ACL_TOPIC, "ReadData" },
        { ACL_WRITE, ACL_TOPIC, "WriteData" },
        { ACL_DESCRIBE, ACL_GROUP, "DescribeGroup" },
        { ACL_READ, ACL_GROUP, "AlterGroup" },
        { ACL_DELETE, ACL_GROUP, "DeleteGroup" },
        { ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, "DescribeTransactionalId" },
        { ACL_WRITE, ACL_TRANSACTIONAL_ID, "AlterTransactionalId" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(table); i++) {
        OWNED_MEM char *others = mem_printf(
            "{'Effect':'Allow','NotAction':'kafka-cluster:%s','Resource':'*'}", table[i].action);
        struct world w;

        start(&w, MAY("'kafka-cluster:*'", "'*'"));
        assert_true(may(&w, table[i].operation, table[i].type, "x"));
        stop(&w);
        start(&w, others);
        if (may(&w, table[i].operation, table[i].type, "x"))
            fail_msg("allowed without %s", table[i].action);
        stop(&w);
    }
}

/* Whoever asked before, and for what. */
static void each_address_and_name_has_a_decision_of_its_own(void **state)
{
    struct acl_client near, far;
    struct world w;

    (void)state;
    start(&w, CONNECT "," MAY("'*'", ON("topic", "a")) ","
              "{'Effect':'Deny','Action':'*','Resource':'*',"
              "'Condition':{'NotIpAddress':{'aws:SourceIp':'10.0.0.0/24'}}}");
    near = far = client(str_of(ALICE));
    far.host = str_of("10.0.1.1");
    for (int i = 0; i < 3; i++) {
        assert_true(iam_guard_allows(w.guard, &near, ACL_READ, ACL_TOPIC, str_of("a")));
        assert_false(iam_guard_allows(w.guard, &far, ACL_READ, ACL_TOPIC, str_of("a")));
        assert_false(iam_guard_allows(w.guard, &near, ACL_READ, ACL_TOPIC, str_of("ab")));
        assert_false(iam_guard_allows(w.guard, &near, ACL_READ, ACL_GROUP, str_of("a")));
    }
    stop(&w);
}

/* A policy that ends within a second or two, on the same second as the clock. */
static void a_decision_lasts_no_longer_than_its_condition(void **state)
{
    int64_t until_s = clock_wall_ms() / 1000 + 2;
    OWNED_MEM char *statement = mem_printf(
        "{'Effect':'Allow','Action':'*','Resource':'*','Condition':{'NumericLessThan':"
        "{'aws:EpochTime':'%lld'}}}",
        (long long)until_s);
    struct world w;
    bool allowed;
    int64_t begin_s;

    (void)state;
    start(&w, statement);
    do {
        begin_s = clock_wall_ms() / 1000;
        allowed = may(&w, ACL_READ, ACL_TOPIC, "a");
        if (begin_s == clock_wall_ms() / 1000)
            assert_int_equal(allowed, begin_s < until_s);
    } while (begin_s < until_s);
    stop(&w);
}

static void a_new_file_counts_at_once_and_a_bad_one_never(void **state)
{
    struct world w;
    FILE *f;

    (void)state;
    start(&w, MAY("'*'", "'*'"));
    assert_true(may(&w, ACL_READ, ACL_TOPIC, "a"));
    write_book(&w, CONNECT);
    wait_for(&w, false, ACL_READ, ACL_TOPIC, "a");
    f = fopen(w.path, "w");
    assert_true(f && fputs("{\"version\":1", f) >= 0 && fclose(f) == 0);
    for (int64_t until_ms = clock_mono_ms() + 600; clock_mono_ms() < until_ms;)
        assert_false(may(&w, ACL_READ, ACL_TOPIC, "a"));
    write_book(&w, MAY("'*'", "'*'"));
    wait_for(&w, true, ACL_READ, ACL_TOPIC, "a");
    stop(&w);
}

/* --- temporary credentials --- */

/* A token of a session of the role, with a policy of its own. */
static void seal_session(const struct world *w, const char *policy, struct buf *ret)
{
    OWNED_MEM char *text = mem_strdup(policy ? policy : "null");
    json_t *document, *tags = json_pack("{s:s}", "team", "red");
    struct iam_token t = { .id = str_of("ASIA1"),
                           .principal = str_of(SESSION),
                           .role = str_of(ROLE),
                           .expires_ms = w->now_ms + HOUR_MS,
                           .tags = tags };

    for (char *c = text; *c; c++)
        *c = *c == '\'' ? '"' : *c;
    document = json_loads(text, JSON_DECODE_ANY, NULL);
    t.policy = policy ? document : NULL;
    assert_ok(iam_token_seal(&t, str_of("temporary"), str_of("eu-west-1"), seal, w->now_ms, ret));
    json_decref(document);
    json_decref(tags);
}

static void a_session_has_its_role_less_its_own_policy(void **state)
{
    OWNED_BUF token = { 0 };
    struct sasl_session session = { 0 };
    struct sasl_answer a;
    struct acl_client who;
    struct signer s;
    struct world w;

    (void)state;
    start(&w, CONNECT "," MAY("'*'", ON("topic", "${aws:PrincipalTag/team}*")));
    seal_session(&w,
                 "{'Version':'2012-10-17','Statement':[" CONNECT
                 "," MAY("'*'", ON("topic", "*-a") "," ON("topic", "b")) "]}",
                 &token);
    s = (struct signer){ "ASIA1", "temporary", "eu-west-1", "kafka-cluster:Connect", w.now_ms,
                         str_make((char *)token.p, token.n) };
    log_in(&w, false, &s, &session, &a);
    assert_true(a.proved && a.lifetime_ms == HOUR_MS);
    assert_true(str_is(iam_principal_arn(session.name), SESSION));
    who = client(session.name);
    assert_true(iam_guard_allows(w.guard, &who, ACL_READ, ACL_TOPIC, str_of("red-a")));
    assert_false(iam_guard_allows(w.guard, &who, ACL_READ, ACL_TOPIC, str_of("red-b")));
    assert_false(iam_guard_allows(w.guard, &who, ACL_READ, ACL_TOPIC, str_of("b")));
    /* The ARN alone is nobody: what its credentials say would be lost. */
    who = client(str_of(SESSION));
    assert_false(iam_guard_allows(w.guard, &who, ACL_READ, ACL_TOPIC, str_of("red-a")));
    /* With newer credentials of the same session he goes on, with those of another he does not. */
    w.now_ms += 2000;
    buf_clear(&token);
    seal_session(&w, NULL, &token);
    s.token = str_make((char *)token.p, token.n);
    log_in(&w, false, &s, &session, &a);
    assert_true(a.proved);
    who = client(session.name);
    assert_true(iam_guard_allows(w.guard, &who, ACL_READ, ACL_TOPIC, str_of("red-b")));
    w.now_ms += 2000;
    s = alice(&w);
    log_in(&w, false, &s, &session, &a);
    assert_true(a.last && !strncmp(a.message.p, "Cannot change principals during re-authentication "
                                                "from IAM." SESSION ": IAM." ALICE, 150));
    sasl_session_done(&session);
    stop(&w);
}

static bool is_client_accepted(struct world *w, const struct msk_iam_key *key)
{
    struct sasl_mechanism mechanism = { MSK_IAM_MECHANISM, sasl_iam_token, w->guard, 0 };
    struct sasl_offer offer = { &mechanism, 1 };
    struct sasl_session session;
    struct sasl_answer answer;
    OWNED_BUF request = { 0 };
    bool is_accepted;

    msk_iam_put_request(key, "b-1", w->now_ms, &request);
    sasl_session_init(&session, &offer);
    session.host = str_of("10.0.0.1");
    sasl_on_handshake(&session, 1, str_of(MSK_IAM_MECHANISM), w->now_ms, &answer);
    sasl_on_token(&session, buf_slice(&request), w->now_ms, &answer);
    is_accepted = answer.proved && msk_iam_is_acceptance(answer.token);
    sasl_session_done(&session);
    return is_accepted;
}

static void klamms_own_client_logs_in_with_a_key_or_a_session(void **state)
{
    OWNED_BUF token = { 0 };
    struct world w;

    (void)state;
    start(&w, CONNECT);
    seal_session(&w, NULL, &token);
    assert_true(is_client_accepted(&w, &(struct msk_iam_key){ "eu-west-1", "AKIA1", "secret", NULL }));
    assert_false(is_client_accepted(&w, &(struct msk_iam_key){ "eu-west-1", "AKIA1", "wrong", NULL }));
    assert_true(
        is_client_accepted(&w, &(struct msk_iam_key){ "eu-west-1", "ASIA1", "temporary", buf_text(&token) }));
    stop(&w);
}

static void a_token_of_other_keys_is_refused(void **state)
{
    OWNED_BUF token = { 0 };
    struct signer s;
    struct world w;

    (void)state;
    start(&w, CONNECT);
    seal_session(&w, NULL, &token);
    s = (struct signer){ "ASIA2", "temporary", "eu-west-1", "kafka-cluster:Connect", w.now_ms,
                         str_make((char *)token.p, token.n) };
    refused(&w, s, "not valid for this access key");
    s.id = "ASIA1";
    s.secret = "guessed";
    refused(&w, s, "does not match");
    s.secret = "temporary";
    w.now_ms += HOUR_MS;
    s.at_ms = w.now_ms;
    refused(&w, s, "the session token has expired");
    token.p[9] ^= 1;
    refused(&w, s, "not issued by this klamm installation");
    stop(&w);
}

static const char *revalidate(struct world *w, const struct sasl_session *session)
{
    static char reason[200];
    OWNED_ARENA arena = { 0 };
    uint64_t edition;
    int64_t again_ms;
    const char *fault;

    assert_ok(iam_guard_refresh(w->guard, &edition));
    fault = sasl_revalidate(session, w->now_ms, &arena, &again_ms);
    (void)snprintf(reason, sizeof(reason), "%s", fault ? fault : "");
    return reason;
}

/* The tokens of earlier releases have no unique ID, like those of seal_session. */
static void a_session_without_an_id_must_be_younger_than_its_role(void **state)
{
    struct sasl_session session = { 0 };
    OWNED_BUF token = { 0 };
    struct sasl_answer a;
    struct signer s;
    struct world w;

    (void)state;
    start(&w, CONNECT);
    seal_session(&w, NULL, &token);
    s = (struct signer){ "ASIA1", "temporary", "eu-west-1", "kafka-cluster:Connect", w.now_ms,
                         str_make((char *)token.p, token.n) };
    log_in(&w, false, &s, &session, &a);
    assert_true(a.proved);
    w.role_created_ms = w.now_ms;
    write_book(&w, CONNECT);
    assert_string_equal(revalidate(&w, &session), "");
    w.role_created_ms++;
    write_book(&w, CONNECT);
    assert_non_null(strstr(revalidate(&w, &session), "deleted role"));
    refused(&w, s, "deleted role");
    sasl_session_done(&session);
    stop(&w);
}

/* An idle client re-authenticates before its next request, and must find its connection open. */
static void expiry_does_not_revoke_a_login(void **state)
{
    struct sasl_session session = { 0 };
    OWNED_BUF token = { 0 };
    struct sasl_answer a;
    struct signer s;
    struct world w;

    (void)state;
    start(&w, CONNECT);
    seal_session(&w, NULL, &token);
    s = (struct signer){ "ASIA1", "temporary", "eu-west-1", "kafka-cluster:Connect", w.now_ms,
                         str_make((char *)token.p, token.n) };
    log_in(&w, false, &s, &session, &a);
    assert_true(a.proved && a.lifetime_ms == HOUR_MS);
    w.now_ms += 2 * (int64_t)HOUR_MS;
    assert_string_equal(revalidate(&w, &session), "");
    write_book(&w, MAY("'*'", ON("topic", "a")));
    assert_non_null(strstr(revalidate(&w, &session), "kafka-cluster:Connect"));
    sasl_session_done(&session);
    stop(&w);
}

TEST_MAIN(TEST(klamms_own_client_logs_in_with_a_key_or_a_session),
          TEST(who_signs_with_his_secret_is_let_in), TEST(all_others_are_denied_access),
          TEST(a_policy_for_one_topic_is_for_one_topic), TEST(each_operation_asks_its_action),
          TEST(each_address_and_name_has_a_decision_of_its_own),
          TEST(a_decision_lasts_no_longer_than_its_condition),
          TEST(a_new_file_counts_at_once_and_a_bad_one_never),
          TEST(a_session_has_its_role_less_its_own_policy), TEST(a_token_of_other_keys_is_refused),
          TEST(a_session_without_an_id_must_be_younger_than_its_role), TEST(expiry_does_not_revoke_a_login))
