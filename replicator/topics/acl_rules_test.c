#include "replicator/topics/acl_rules.h"

#include "api/kafka/acl_names.h"
#include "tests/lib/test.h"

/* Parses "topic pattern principal permission operation; ...". */
static struct kf_describe_acls_response parse_acls(const char *text, struct arena *a)
{
    struct kf_describe_acls_response r = { 0 };
    char *lines = arena_text(a, str_of(text));

    r.resources = arena_array(a, strlen(text) + 1, sizeof(*r.resources));
    for (char *line; (line = strtok_r(lines, ";", &lines));) {
        struct kf_describe_acls_response_describe_acls_resource *resource = &r.resources[r.resources_n++];
        struct kf_describe_acls_response_acl_description *acl = arena_alloc(a, sizeof(*acl));

        resource->resource_type = TOPIC_ACL_RESOURCE;
        resource->resource_name = str_of(strtok_r(line, " ", &line));
        resource->pattern_type = acl_part_number(ACL_PART_PATTERN, str_of(strtok_r(line, " ", &line)));
        acl->principal = str_of(strtok_r(line, " ", &line));
        acl->host = str_of("*");
        acl->permission_type = acl_part_number(ACL_PART_PERMISSION, str_of(strtok_r(line, " ", &line)));
        acl->operation = acl_part_number(ACL_PART_OPERATION, str_of(line));
        resource->acls = acl;
        resource->acls_n = 1;
    }
    return r;
}

static void check_missing(const char *at_source, const char *at_target, struct map *seen,
                          const char *expected)
{
    OWNED_ARENA a = { 0 };
    OWNED_BUF text = { 0 };
    struct kf_describe_acls_response source = parse_acls(at_source, &a), target = parse_acls(at_target, &a);
    struct kf_create_acls_request wanted;
    struct map names = { 0 };

    (void)map_set(&names, "t", 1, arena_text(&a, str_of("east.t")));
    wanted = acl_translate(&source, &names, &a);
    acl_keep_missing(&wanted, &target, seen);
    for (int32_t i = 0; i < wanted.creations_n; i++) {
        const struct kf_create_acls_request_acl_creation *c = &wanted.creations[i];

        buf_printf(&text, "%s%.*s %s %.*s %s %s", i ? "; " : "", STR_ARG(c->resource_name),
                   acl_part_name(ACL_PART_PATTERN, c->resource_pattern_type), STR_ARG(c->principal),
                   acl_part_name(ACL_PART_PERMISSION, c->permission_type),
                   acl_part_name(ACL_PART_OPERATION, c->operation));
    }
    assert_string_equal(buf_text(&text), expected);
    map_done(&names);
}

static void only_literal_acls_of_replicated_topics_are_copied(void **state)
{
    (void)state;
    check_missing("t LITERAL a ALLOW DESCRIBE; t PREFIXED a ALLOW READ; u LITERAL a ALLOW READ; "
                  "* LITERAL a ALLOW READ",
                  "", NULL, "east.t LITERAL a ALLOW DESCRIBE");
}

static void permission_to_write_is_not_copied(void **state)
{
    (void)state;
    check_missing(
        "t LITERAL a ALLOW WRITE; t LITERAL b DENY WRITE; t LITERAL c DENY ALL; t LITERAL d ALLOW ALL; "
        "t LITERAL d ALLOW READ",
        "", NULL, "east.t LITERAL b DENY WRITE; east.t LITERAL c DENY ALL; east.t LITERAL d ALLOW READ");
}

static void what_the_target_allows_is_not_created_again(void **state)
{
    (void)state;
    check_missing("t LITERAL a ALLOW READ; t LITERAL b ALLOW READ; t LITERAL c ALLOW READ",
                  "east.t LITERAL a ALLOW READ; east.t LITERAL b ALLOW ALL; east.t PREFIXED c ALLOW READ",
                  NULL, "east.t LITERAL c ALLOW READ");
}

static void an_acl_that_was_deleted_at_the_target_returns_only_if_the_source_adds_it_again(void **state)
{
    static const char source[] = "t LITERAL a ALLOW READ", copy[] = "east.t LITERAL a ALLOW READ";
    struct map seen = { 0 };

    (void)state;
    check_missing(source, "", &seen, copy);
    check_missing(source, "", &seen, copy);
    check_missing(source, copy, &seen, "");
    check_missing(source, "", &seen, "");
    check_missing(source, "", &seen, "");
    check_missing("", "", &seen, "");
    check_missing(source, "", &seen, copy);
    map_done(&seen);
}

static bool is_risky(int8_t permission, const char *at_target)
{
    OWNED_ARENA a = { 0 };
    struct kf_describe_acls_response target = parse_acls(at_target, &a);
    struct kf_create_acls_request_acl_creation acl = { .resource_name = str_of("ab"),
                                                       .permission_type = permission };

    return acl_is_risky(&acl, &target);
}

static void a_denial_and_a_first_acl_are_risky(void **state)
{
    (void)state;
    assert_true(is_risky(TOPIC_ACL_DENY, "ab LITERAL u ALLOW READ"));
    assert_true(is_risky(TOPIC_ACL_ALLOW, "a LITERAL u ALLOW READ;abc PREFIXED u ALLOW READ"));
    assert_false(is_risky(TOPIC_ACL_ALLOW, "ab LITERAL u ALLOW READ"));
    assert_false(is_risky(TOPIC_ACL_ALLOW, "a PREFIXED u ALLOW READ"));
    assert_false(is_risky(TOPIC_ACL_ALLOW, "* LITERAL u ALLOW READ"));
}

TEST_MAIN(TEST(only_literal_acls_of_replicated_topics_are_copied), TEST(permission_to_write_is_not_copied),
          TEST(what_the_target_allows_is_not_created_again), TEST(a_denial_and_a_first_acl_are_risky),
          TEST(an_acl_that_was_deleted_at_the_target_returns_only_if_the_source_adds_it_again))
