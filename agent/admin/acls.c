#include "agent/admin/work.h"

#include "api/agent/admin.h"
#include "api/kafka/acl_names.h"
#include "api/kafka/msg/create_acls.h"
#include "api/kafka/msg/delete_acls.h"
#include "api/kafka/msg/describe_acls.h"
#include "common/json.h"

/* What DescribeAcls and DeleteAcls tell in structs of their own. */
struct told {
    int8_t type, pattern, operation, permission;
    struct str name, principal, host;
};

static json_t *json_acl(const struct told *a)
{
    return json_pack("{s:s, s:o, s:s, s:o, s:o, s:s, s:s}", "resourceType",
                     acl_part_name(ACL_PART_RESOURCE, a->type), "resourceName", work_json(a->name),
                     "patternType", acl_part_name(ACL_PART_PATTERN, a->pattern), "principal",
                     work_json(a->principal), "host", work_json(a->host), "operation",
                     acl_part_name(ACL_PART_OPERATION, a->operation), "permission",
                     acl_part_name(ACL_PART_PERMISSION, a->permission));
}

/* Orders ACLs by resource, then by who. No two are equal, so no two keys are. */
static const char *key_of(struct work *w, const struct told *a)
{
    return arena_printf(&w->arena, "%d\x1f%.*s\x1f%d\x1f%.*s\x1f%.*s\x1f%02d\x1f%d", a->type,
                        STR_ARG(a->name), a->pattern, STR_ARG(a->principal), STR_ARG(a->host),
                        a->operation, a->permission);
}

/* --- filters --- */

/* What is not there is any. */
static int8_t number(const json_t *o, enum acl_part part, const char *member)
{
    const char *text = json_get_text_or_empty(o, member);

    return *text ? acl_part_number(part, str_of(text)) : ACL_PART_ANY;
}

static void read_filter(const json_t *f, struct kf_describe_acls_request *ret)
{
    kf_init(&kf_describe_acls_request_schema, ret);
    ret->resource_type_filter = number(f, ACL_PART_RESOURCE, "resourceType");
    ret->resource_name_filter = json_get_str(f, "resourceName");
    ret->pattern_type_filter = number(f, ACL_PART_PATTERN, "patternType");
    ret->principal_filter = json_get_str(f, "principal");
    ret->host_filter = json_get_str(f, "host");
    ret->operation = number(f, ACL_PART_OPERATION, "operation");
    ret->permission_type = number(f, ACL_PART_PERMISSION, "permission");
}

static bool describe(struct work *w, int32_t node, const json_t *filter,
                     const struct kf_describe_acls_response **ret)
{
    struct kf_describe_acls_request q;

    read_filter(filter, &q);
    return work_call(w, node, KF_API_DESCRIBE_ACLS, &q, (const void **)ret) &&
           work_fine(w, (*ret)->error_code, (*ret)->error_message);
}

static size_t count(const struct kf_describe_acls_response *m)
{
    size_t n = 0;

    for (int32_t i = 0; i < m->resources_n; i++)
        n += (size_t)m->resources[i].acls_n;
    return n;
}

/* All that `m` tells, in no order. */
static struct told *flatten(struct work *w, const struct kf_describe_acls_response *m)
{
    struct told *all = arena_array(&w->arena, count(m) + 1, sizeof(*all)), *to = all;

    for (int32_t i = 0; i < m->resources_n; i++)
        for (int32_t k = 0; k < m->resources[i].acls_n; k++) {
            const __typeof__(*m->resources) *r = &m->resources[i];

            *to++ = (struct told){ r->resource_type,     r->pattern_type,
                                   r->acls[k].operation, r->acls[k].permission_type,
                                   r->resource_name,     r->acls[k].principal,
                                   r->acls[k].host };
        }
    return all;
}

/* A page of them into w->found. */
static void tell(struct work *w, const struct told *all, size_t n)
{
    struct work_item *items = arena_array(&w->arena, n + 1, sizeof(*items));
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        items[i] = (struct work_item){ key_of(w, &all[i]), &all[i] };
    w->found = json_pack("{s:o, s:I}", "acls", list, "count", (json_int_t)n);
    items = work_page(w, items, n, &n);
    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, json_acl(items[i].of));
}

void work_list_acls(struct work *w)
{
    const struct kf_describe_acls_response *m;

    if (describe(w, WORK_OWN, json_object_get(w->with, "filter"), &m))
        tell(w, flatten(w, m), count(m));
}

/* --- every broker --- */

static bool has_some(struct work *w, int32_t node, const void *filter)
{
    const struct kf_describe_acls_response *m;

    return describe(w, node, filter, &m) && count(m);
}

static bool has_none(struct work *w, int32_t node, const void *filter)
{
    const struct kf_describe_acls_response *m;

    return describe(w, node, filter, &m) && !count(m);
}

/* --- changes --- */

static void read_acl(const json_t *o, struct kf_create_acls_request_acl_creation *ret)
{
    kf_init(&kf_create_acls_request_acl_creation_schema, ret);
    ret->resource_type = number(o, ACL_PART_RESOURCE, "resourceType");
    ret->resource_name = str_of(json_get_text_or_empty(o, "resourceName"));
    ret->resource_pattern_type = number(o, ACL_PART_PATTERN, "patternType");
    ret->principal = str_of(json_get_text_or_empty(o, "principal"));
    ret->host = str_of(json_get_text_or_empty(o, "host"));
    ret->operation = number(o, ACL_PART_OPERATION, "operation");
    ret->permission_type = number(o, ACL_PART_PERMISSION, "permission");
}

static bool create(struct work *w, const json_t *acls)
{
    const struct kf_create_acls_response *m;
    struct kf_create_acls_request q;

    kf_init(&kf_create_acls_request_schema, &q);
    q.creations_n = (int32_t)json_array_size(acls);
    q.creations = arena_array(&w->arena, (size_t)q.creations_n + 1, sizeof(*q.creations));
    for (int32_t i = 0; i < q.creations_n; i++)
        read_acl(json_array_get(acls, (size_t)i), &q.creations[i]);
    if (!work_call(w, WORK_OWN, KF_API_CREATE_ACLS, &q, (const void **)&m))
        return false;
    for (int32_t i = 0; i < m->results_n; i++)
        if (!work_fine(w, m->results[i].error_code, m->results[i].error_message))
            return false;
    return true;
}

void work_add_acls(struct work *w)
{
    const json_t *acls = json_object_get(w->with, "acls"),
                 *last = json_array_get(acls, json_array_size(acls) - 1);
    const struct kf_describe_acls_response *m;

    if (!last) {
        work_fail(w, "INVALID_REQUEST", "the request contains no ACLs");
    } else if (json_is_true(json_object_get(w->with, "dry"))) {
        (void)describe(w, WORK_OWN, last, &m); /* whether there is who obeys them */
    } else if (create(w, acls)) {
        work_wait_for_all(w, has_some, last); /* brokers learn them in order */
    }
}

static bool delete_acls(struct work *w, const json_t *filter,
                        const struct kf_delete_acls_response_delete_acls_filter_result **ret)
{
    struct kf_delete_acls_request_delete_acls_filter f;
    const struct kf_delete_acls_response *m;
    struct kf_describe_acls_request same;
    struct kf_delete_acls_request q;

    read_filter(filter, &same);
    kf_init(&kf_delete_acls_request_schema, &q);
    f = (__typeof__(f)){ same.resource_type_filter, same.resource_name_filter,
                         same.pattern_type_filter,  same.principal_filter,
                         same.host_filter,          same.operation,
                         same.permission_type };
    q.filters = &f;
    q.filters_n = 1;
    if (!work_call(w, WORK_OWN, KF_API_DELETE_ACLS, &q, (const void **)&m))
        return false;
    if (m->filter_results_n != 1)
        return work_fail(w, "UNKNOWN_SERVER_ERROR",
                         "unexpected response from the broker: expected exactly one result");
    *ret = &m->filter_results[0];
    return work_fine(w, (*ret)->error_code, (*ret)->error_message);
}

static void tell_deleted(struct work *w,
                         const struct kf_delete_acls_response_delete_acls_filter_result *r)
{
    struct told *all = arena_array(&w->arena, (size_t)r->matching_acls_n + 1, sizeof(*all));

    for (int32_t i = 0; i < r->matching_acls_n; i++) {
        const __typeof__(*r->matching_acls) *a = &r->matching_acls[i];

        if (!work_fine(w, a->error_code, a->error_message))
            return;
        all[i] = (struct told){ a->resource_type, a->pattern_type, a->operation, a->permission_type,
                                a->resource_name, a->principal,    a->host };
    }
    tell(w, all, (size_t)r->matching_acls_n);
}

void work_remove_acls(struct work *w)
{
    const struct kf_delete_acls_response_delete_acls_filter_result *gone = NULL;
    const json_t *filter = json_object_get(w->with, "filter");

    if (json_is_true(json_object_get(w->with, "dry"))) {
        work_list_acls(w);
    } else if (delete_acls(w, filter, &gone)) {
        tell_deleted(w, gone);
        if (gone->matching_acls_n)
            work_wait_for_all(w, has_none, filter);
    }
}
