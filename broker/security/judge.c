#include "broker/security/judge.h"

#include "api/kafka/errors.h"
#include "api/kafka/fields.h"
#include "api/kafka/resource.h"
#include "broker/security/refusal.h"
#include "common/invariant.h"
#include "common/map.h"
#include "common/mem.h"

int16_t judge_error(enum acl_resource type)
{
    switch (type) {
    case ACL_TOPIC: return KF_ERR_TOPIC_AUTHORIZATION_FAILED;
    case ACL_GROUP: return KF_ERR_GROUP_AUTHORIZATION_FAILED;
    case ACL_TRANSACTIONAL_ID: return KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    case ACL_DELEGATION_TOKEN:
    case ACL_USER: return KF_ERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    case ACL_CLUSTER:
    case ACL_RESOURCES: break;
    }
    return KF_ERR_CLUSTER_AUTHORIZATION_FAILED;
}

const void *judge_refuse(struct judging *j, const void *request, int16_t error)
{
    return refusal_new(j->arena, j->api, j->version, request, error, j->rule->named);
}

static struct str text_at(const struct kf_field *f, const uint8_t *msg)
{
    return f ? *(const struct str *)(const void *)(msg + f->offset) : (struct str){ 0 };
}

/* The fields that identify an item, looked up once for all items of an array. NULL where absent. */
struct item_fields {
    const struct kf_field *name, *topic_id, *resource_type;
};

static struct item_fields find_item_fields(const struct kf_field *items, const char *name)
{
    if (items->kind == KF_STRING)
        return (struct item_fields){ 0 };
    return (struct item_fields){ kf_find_field(items->of, name), kf_find_field(items->of, "topic_id"),
                                 kf_find_field(items->of, "resource_type") };
}

/* Of what a config's resource is: its type for ACLs, 0 when there is none. */
static enum acl_resource config_type(const struct item_fields *f, const uint8_t *item)
{
    switch (*(const int8_t *)(item + f->resource_type->offset)) {
    case RESOURCE_TOPIC: return ACL_TOPIC;
    case RESOURCE_GROUP: return ACL_GROUP;
    case RESOURCE_BROKER:
    case RESOURCE_LOGGER:
    case RESOURCE_CLIENT_METRICS: return ACL_CLUSTER;
    default: return 0;
    }
}

/* By its name, or by its id where the request has one; "" is a topic that nobody knows. */
static struct str name_of(const struct judging *j, const struct item_fields *f, const uint8_t *item)
{
    const struct kf_field *id = f->topic_id;
    struct str text = text_at(f->name, item);

    if (!text.n && id && j->topic)
        return j->topic(j->ctx, (const struct uuid *)(const void *)(item + id->offset));
    return text;
}

static bool is_allowed(const struct judging *j, const struct judge_question *q,
                       enum acl_resource type, struct str name)
{
    if (type == ACL_CLUSTER)
        name = str_of(ACL_CLUSTER_NAME);
    return asker_may(j->who, q->operation, type, name);
}

/* The error of one item, 0 when it may be served. */
static int16_t item_error(const struct judging *j, const struct kf_field *items,
                          const struct item_fields *f, const uint8_t *item, struct str *ret_name)
{
    const struct judge_question *q = &j->rule->each;
    enum acl_resource type = q->type;

    if (items->kind == KF_STRING) {
        *ret_name = *(const struct str *)(const void *)item;
    } else {
        if (!type)
            type = config_type(f, item);
        *ret_name = name_of(j, f, item);
        if (!type || (!ret_name->n && f->topic_id))
            return KF_ERR_NONE; /* the handler says what is wrong with it */
    }
    return is_allowed(j, q, type, *ret_name) ? KF_ERR_NONE : judge_error(type);
}

/* What stands there twice is not refused here. */
static void pardon_twice(const struct str *names, int16_t *errors, int32_t n)
{
    static int once, twice;
    struct map seen = { 0 };

    for (int32_t i = 0; i < n; i++)
        if (map_set(&seen, names[i].p ? names[i].p : "", names[i].n, &once))
            (void)map_set(&seen, names[i].p ? names[i].p : "", names[i].n, &twice);
    for (int32_t i = 0; i < n; i++)
        if (map_get(&seen, names[i].p ? names[i].p : "", names[i].n) == &twice)
            errors[i] = KF_ERR_NONE;
    map_done(&seen);
}

/* The items of a request, and what is wrong with each. */
struct items {
    const struct kf_field *field;
    uint8_t *v;
    size_t size;
    int32_t *n;
    int16_t *errors;
    int32_t refused;
};

static struct items look_at_items(const struct judging *j, uint8_t *request)
{
    const struct judge_rule *r = j->rule;
    struct items x = { .field = kf_find_field(j->api->request, r->items) };
    struct item_fields fields;
    struct str *names;
    int32_t n;

    INVARIANT(x.field && x.field->is_array);
    x.n = (int32_t *)(void *)(request + x.field->count_offset);
    x.v = *(uint8_t **)(void *)(request + x.field->offset);
    x.size = kf_element_size(x.field);
    fields = find_item_fields(x.field, r->each.name);
    n = *x.n < 0 ? 0 : *x.n;
    x.errors = arena_array(j->arena, (size_t)n + 1, sizeof(*x.errors));
    names = arena_array(j->arena, (size_t)n + 1, sizeof(*names));
    for (int32_t i = 0; i < n; i++)
        x.errors[i] = item_error(j, x.field, &fields, x.v + (size_t)i * x.size, &names[i]);
    if (r->once)
        pardon_twice(names, x.errors, n);
    for (int32_t i = 0; i < n; i++)
        x.refused += x.errors[i] != 0;
    return x;
}

/* The answer for the items of one error. */
static void refuse_items(struct judging *j, const uint8_t *request, const struct items *x,
                         int16_t error)
{
    uint8_t *copy, *v = NULL;
    void *answer;
    int32_t n = 0;

    for (int32_t i = 0; i < *x->n; i++) {
        if (x->errors[i] != error)
            continue;
        if (!v)
            v = arena_array(j->arena, (size_t)x->refused, x->size);
        memcpy(v + (size_t)n++ * x->size, x->v + (size_t)i * x->size, x->size);
    }
    if (!n)
        return;
    copy = memcpy(arena_alloc(j->arena, j->api->request->size), request, j->api->request->size);
    *(uint8_t **)(void *)(copy + x->field->offset) = v;
    *(int32_t *)(void *)(copy + x->field->count_offset) = n;
    answer = refusal_new(j->arena, j->api, j->version, copy, error, true);
    if (j->refused)
        refusal_merge(j->arena, j->api, j->refused, answer);
    else
        j->refused = answer;
}

static void take_out(const struct items *x)
{
    int32_t n = 0;

    for (int32_t i = 0; i < *x->n; i++)
        if (!x->errors[i])
            memmove(x->v + (size_t)n++ * x->size, x->v + (size_t)i * x->size, x->size);
    *x->n = n;
}

static const void *judge_items(struct judging *j, uint8_t *request)
{
    static const int16_t errors[] = { KF_ERR_TOPIC_AUTHORIZATION_FAILED,
                                      KF_ERR_GROUP_AUTHORIZATION_FAILED,
                                      KF_ERR_CLUSTER_AUTHORIZATION_FAILED,
                                      KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED };
    struct items x = look_at_items(j, request);

    if (!x.refused)
        return NULL;
    if (j->rule->all)
        return judge_refuse(j, request, judge_error(j->rule->each.type));
    for (size_t i = 0; i < ARRAY_LEN(errors); i++)
        refuse_items(j, request, &x, errors[i]);
    take_out(&x);
    return NULL;
}

const void *judge_request(struct judging *j, void *request)
{
    const struct judge_rule *r = j->rule;
    const void *answer = r->first ? r->first(j, request) : NULL;

    j->request = request;
    if (answer || j->served)
        return answer;
    if (r->instead.operation &&
        asker_may_quietly(j->who, r->instead.operation, ACL_CLUSTER, str_of(ACL_CLUSTER_NAME)))
        return NULL;
    for (size_t i = 0; i < ARRAY_LEN(r->whole); i++) {
        const struct judge_question *q = &r->whole[i];

        if (q->operation &&
            !is_allowed(j, q, q->type,
                        q->name ? text_at(kf_find_field(j->api->request, q->name), request)
                                : (struct str){ 0 }))
            return judge_refuse(j, request, judge_error(q->type));
    }
    return r->items ? judge_items(j, request) : NULL;
}

const void *judge_answer(struct judging *j, const void *answer)
{
    void *copy;

    if (!j->refused && !j->rule->answer)
        return answer;
    copy = memcpy(arena_alloc(j->arena, j->api->response->size), answer, j->api->response->size);
    if (kf_get_error(j->api->response, copy))
        return copy;
    if (j->rule->answer)
        j->rule->answer(j, copy);
    if (j->refused)
        refusal_merge(j->arena, j->api, copy, j->refused);
    return copy;
}

void judge_show(struct judging *j, void *answer, const char *items, struct judge_question q)
{
    const struct kf_field *f = kf_find_field(j->api->response, items);
    int32_t *n = (int32_t *)(void *)((uint8_t *)answer + f->count_offset), kept = 0;
    uint8_t *v = *(uint8_t **)(void *)((uint8_t *)answer + f->offset);
    struct item_fields fields = find_item_fields(f, q.name);
    size_t size = kf_element_size(f);

    for (int32_t i = 0; i < *n; i++) {
        struct str name = name_of(j, &fields, v + (size_t)i * size);

        /* An id that nobody knows hides nothing: its error is told. */
        if ((!name.n && fields.topic_id) || asker_may_quietly(j->who, q.operation, q.type, name))
            memmove(v + (size_t)kept++ * size, v + (size_t)i * size, size);
    }
    if (*n > 0)
        *n = kept;
}
