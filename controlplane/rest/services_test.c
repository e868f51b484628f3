#include "tests/lib/test.h"

#include "api/iam/policy.h"
#include "controlplane/call/caller.h"
#include "controlplane/permissions/rows.h"
#include "controlplane/rest/dispatch.h"
#include "controlplane/rest/protocols.h"
#include "controlplane/rest/services.h"

static void names_and_ids_are_unique(void **state)
{
    (void)state;
    for (const struct aws_service *const *s = aws_services; *s; s++) {
        assert_ptr_equal(services_find(str_of((*s)->signing_name)), *s);
        for (const struct aws_service *const *earlier = aws_services; earlier < s; earlier++)
            assert_int_not_equal((*earlier)->id, (*s)->id);
        for (const struct aws_operation *o = (*s)->operations; o->name; o++)
            assert_ptr_equal(service_find_operation(*s, o->name), o);
    }
    assert_null(services_find(str_of("sns")));
}

/* A retry must find the receipt that a leader of an older release stored. */
static void released_ids_are_unchanged(void **state)
{
    static const char *const names[] = { "kafka", "ec2", "sts", "application-autoscaling", "iam", "kms",
                                         "secretsmanager", "acm-pca", "monitoring", "logs" };

    (void)state;
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(services_find(str_of(names[i]))->id, i);
}

static void each_service_has_what_its_protocol_needs(void **state)
{
    (void)state;
    for (const struct aws_service *const *s = aws_services; *s; s++) {
        const struct aws_protocol *protocol = (*s)->protocol;

        assert_non_null((*s)->title);
        assert_true(protocol != &target_protocol || ((*s)->target_prefix && (*s)->message_member));
        assert_true((protocol != &query_protocol && protocol != &ec2_protocol) || (*s)->xml_namespace);
        for (const struct aws_operation *o = (*s)->operations; o->name; o++)
            if (protocol == &path_protocol)
                assert_true(o->method && o->pattern && o->pattern[0] == '/');
            else
                assert_true(o->handle && !o->method);
    }
}

/* Statements for services that api/iam/policy_keys.c does not list are exempt from this check. */
static void a_deny_with_an_unknown_key_is_refused_for_each_service(void **state)
{
    (void)state;
    for (const struct aws_service *const *s = aws_services; *s; s++) {
        OWNED_MEM char *text =
            mem_printf("{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Deny\",\"Action\":\"%s:*\","
                       "\"Resource\":\"*\",\"Condition\":{\"StringEquals\":{\"aws:Unknown\":\"a\"}}}}",
                       service_get_action_prefix(*s));
        OWNED(iam_policy) policy = NULL;
        struct why reason;

        assert_ok(iam_policy_parse(str_of(text), IAM_IDENTITY_POLICY, &policy, &reason));
        if (iam_policy_check_keys(policy, &reason) != ERR_UNSUPPORTED)
            fail_msg("add %s to api/iam/policy_keys.c", service_get_action_prefix(*s));
    }
}

/* --- a second REST-JSON service, one of whose paths MSK has too --- */

static void echo_request(struct call *c)
{
    c->answer = json_pack("{s:s, s:O}", "name", c->parameters[0].p, "body", c->body);
}

static void find_widget(struct call *c, const char *name, struct resource *r)
{
    r->arn = arena_printf(c->arena, "arn:aws:widgets:::%s", name);
}

static const struct aws_operation widget_operations[] = {
    READS("DescribeWidget", echo_request, "GET", "/v1/tags/{}"),
    CHANGES("PutWidget", echo_request, "PUT", "/v1/widgets/{}"),
    { .name = NULL },
};
static const struct permission widget_permissions[] = {
    ROW("DescribeWidget", FIND(find_widget, PATH(0))),
    ROW("PutWidget", FIND(find_widget, PATH(0))),
    { .operation = NULL },
};
MEMBERS(widget_members, VALUE("size"),);
MEMBERS(widget_models, OBJECT("DescribeWidget", widget_members), OBJECT("PutWidget", widget_members),);

static const struct aws_service widget_service = {
    .signing_name = "widgets", .title = "Widgets", .protocol = &path_protocol,
    .operations = widget_operations, .permissions = widget_permissions, .models = widget_models,
};

/* Calls as a user who may do anything with the widget "a/b". `expected` is part of the response or error. */
static void expect_call(const char *method, const char *path, bool is_dry, int status, const char *expected)
{
    static const char body[] = "{\"size\":1,\"other\":2}";
    static char region[] = "us-east-1", account[] = "123456789012";
    const struct http_request r = { .method = str_of(method), .path = str_of(path),
                                    .body = slice_make(body, strlen(body)) };
    const struct config config = { .region = region, .account_id = account };
    json_auto_t *user = json_pack("{s:s, s:{s:s}}", "name", "eve", "inline", "p",
                                  "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\","
                                  "\"Action\":\"widgets:*\",\"Resource\":\"arn:aws:widgets:::a/b\"}}");
    const struct caller eve = { .arn = "arn:aws:iam::123456789012:user/eve", .id = "AIDA1", .user = user };
    OWNED_ARENA arena = { 0 };
    struct call c = { .service = &widget_service, .config = &config, .caller = &eve, .arena = &arena,
                      .status = 200, .dry = is_dry };
    OWNED_MEM char *answer = NULL;
    const char *seen;

    c.service->protocol->decode(&c, &r);
    if (!call_refused(&c))
        dispatch_operation(&c);
    answer = json_dumps(c.answer, JSON_COMPACT);
    seen = answer ? answer : c.why.text;
    if (c.status != status || !strstr(seen, expected))
        fail_msg("%s %s: %d %s", method, path, c.status, seen);
    json_decref(c.answer);
    json_decref(c.body);
}

static void a_second_service_has_its_own_routes_models_and_permissions(void **state)
{
    (void)state;
    expect_call("GET", "/v1/tags/a%2Fb", false, 200, "{\"name\":\"a/b\",\"body\":{\"size\":1}}");
    expect_call("PUT", "/v1/widgets/a%2Fb", false, 200, "\"a/b\"");
    expect_call("PUT", "/v1/widgets/c", false, 403, "widgets:PutWidget on resource: arn:aws:widgets:::c ");
    expect_call("POST", "/v1/tags/a%2Fb", false, 405, "Method POST");
    expect_call("GET", "/v1/clusters", false, 404, "No API operation matches");
}

static void without_dry_runs_a_change_is_refused_and_a_read_is_served(void **state)
{
    (void)state;
    expect_call("PUT", "/v1/widgets/a%2Fb", true, 400, "PutWidget does not support dry runs");
    expect_call("GET", "/v1/tags/a%2Fb", true, 200, "\"a/b\"");
}

TEST_MAIN(TEST(names_and_ids_are_unique), TEST(released_ids_are_unchanged),
          TEST(each_service_has_what_its_protocol_needs),
          TEST(a_deny_with_an_unknown_key_is_refused_for_each_service),
          TEST(a_second_service_has_its_own_routes_models_and_permissions),
          TEST(without_dry_runs_a_change_is_refused_and_a_read_is_served))
