#include "tests/lib/test.h"

#include "controlplane/call/caller.h"
#include "controlplane/permissions/models.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/permissions/table.h"
#include "controlplane/rest/services.h"

static void expect_row(const struct aws_service *service, const char *operation)
{
    if (!permission_find(service, operation))
        fail_msg("%s has no row of permissions in %s", operation, service->title);
    if (service->protocol->filter && !service_get_own_name(operation) &&
        !model_find(service->models, operation))
        fail_msg("%s has no model: run scripts/request_models.py", operation);
}

static void every_served_operation_has_a_row(void **state)
{
    (void)state;
    for (const struct aws_service *const *s = aws_services; *s; s++)
        for (const struct aws_operation *o = (*s)->operations; o->name; o++)
            if (o->handle)
                expect_row(*s, o->name);
}

/* An operation needs the action of its own name. The exception is a second way to read records, which the
 * policies for the first one must cover. */
static void expect_first_row(const struct permission *row)
{
    assert_true(!row->strict && row->when.origin == SOURCE_NONE);
    if (strcmp(row->operation, "KlammSearchRecords") == 0)
        assert_string_equal(row->action, "klamm:ReadRecords");
    else
        assert_null(row->action);
}

/* A row that is separated from the others of its operation would never be checked. */
static void rows_are_consecutive_and_the_first_always_applies(void **state)
{
    (void)state;
    for (const struct aws_service *const *s = aws_services; *s; s++)
        for (const struct permission *row = (*s)->permissions; row->operation; row++) {
            assert_non_null(service_find_operation(*s, row->operation));
            if (row == permission_find(*s, row->operation))
                expect_first_row(row);
            else
                assert_string_equal(row[-1].operation, row->operation);
        }
}

static void an_operation_without_a_row_is_refused_even_for_an_administrator(void **state)
{
    const struct caller administrator = { .administrator = true };
    struct call c = { .service = &kafka_service, .caller = &administrator };

    (void)state;
    assert_true(permissions_check(&c, "ListClusters"));
    assert_false(permissions_check(&c, "KlammUnknown"));
    assert_int_equal(c.status, 403);
}

/* `body` and `expected_body` are JSON with single quotes. */
static void expect_filtered(const struct aws_service *service, const char *operation, const char *body,
                            const char *query, const char *expected_body, const char *expected_query)
{
    OWNED_ARENA arena = { 0 };
    char *texts[] = { arena_printf(&arena, "%s", body), arena_printf(&arena, "%s", expected_body) };
    struct call c = { .service = service, .arena = &arena, .query = str_of(query) };
    OWNED_MEM char *filtered = NULL;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        for (char *quote; (quote = strchr(texts[i], '\''));)
            *quote = '"';
    c.body = json_loads(texts[0], 0, NULL);
    c.operation = service_find_operation(service, operation);
    assert_true(model_filter(&c));
    filtered = json_dumps(c.body, JSON_COMPACT);
    assert_string_equal(filtered, texts[1]);
    assert_string_equal(c.query.p, expected_query);
    json_decref(c.body);
}

static void members_outside_the_model_are_removed(void **state)
{
    (void)state;
    expect_filtered(&secrets_service, "GetSecretValue", "{'KmsKeyId':'k','SecretId':'a','secretid':'b'}", "",
                    "{'SecretId':'a'}", "");
    expect_filtered(&kms_service, "TagResource", "{'Tags':[{'Key':'a','TagKey':'b'}],'tags':{'c':'d'}}", "",
                    "{'Tags':[{'TagKey':'b'}]}", "");
    expect_filtered(&kafka_service, "CreateClusterV2", "{'provisioned':{'tags':{}},'tags':{'any':'x'}}", "",
                    "{'provisioned':{},'tags':{'any':'x'}}", "");
    expect_filtered(&kafka_service, "UpdateBrokerCount", "{'klammRebalance':false,'klammOther':1}", "",
                    "{'klammRebalance':false}", "");
    expect_filtered(&kafka_service, "UntagResource", "{'tagKeys':['a']}",
                    "tagKeys=b&TagKeys=c&&x&tagKeys=%26", "{}", "tagKeys=b&tagKeys=%26");
    expect_filtered(&ec2_service, "DeleteTags",
                    "{'Tag':{'10':{'Key':'b&'},'2':{'Key':'a','key':'c'}},'X':'y'}", "",
                    "{'Tag':[{'Key':'a'},{'Key':'b&'}]}", "Tag.1.Key=a&Tag.2.Key=b%26&");
}

TEST_MAIN(TEST(every_served_operation_has_a_row), TEST(rows_are_consecutive_and_the_first_always_applies),
          TEST(an_operation_without_a_row_is_refused_even_for_an_administrator),
          TEST(members_outside_the_model_are_removed))
