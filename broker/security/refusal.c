#include "broker/security/refusal.h"

#include "api/kafka/errors.h"
#include "api/kafka/fields.h"
#include "common/mem.h"

const char *refusal_text(int16_t error)
{
    switch (error) {
    case KF_ERR_TOPIC_AUTHORIZATION_FAILED: return "Topic authorization failed.";
    case KF_ERR_GROUP_AUTHORIZATION_FAILED: return "Group authorization failed.";
    case KF_ERR_CLUSTER_AUTHORIZATION_FAILED: return "Cluster authorization failed.";
    case KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
        return "Transactional Id authorization failed.";
    case KF_ERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED:
        return "Delegation Token authorization failed.";
    default: return NULL;
    }
}

static bool is_one_of(const char *name, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

/* What names a thing; all else of a request is a wish. */
static bool is_name(const struct kf_field *f)
{
    static const char *const names[] = {
        "name",          "topic",         "topic_id",    "topic_name",  "group_id",
        "partition",     "partition_index", "resource_type", "resource_name", "producer_id",
        "transactional_id", "entity_type", "entity_name", "key",
    };

    return !f->is_array && is_one_of(f->name, names, ARRAY_LEN(names));
}

static bool is_error(const struct kf_field *f)
{
    static const char *const names[] = { "error_code", "partition_error_code" };

    return is_one_of(f->name, names, ARRAY_LEN(names));
}

/* Offsets of what is not there. */
static bool is_offset(const struct kf_field *f)
{
    static const char *const names[] = { "low_watermark", "committed_offset", "start_offset" };

    return f->kind == KF_INT64 && is_one_of(f->name, names, ARRAY_LEN(names));
}

/* Whether elements say what was refused: by an error, or by names alone. */
static bool says(const struct kf_schema *s)
{
    const struct kf_fields *fields = s->fields();
    bool names = true;

    for (unsigned i = 0; i < fields->n; i++) {
        const struct kf_field *f = &fields->v[i];

        if (is_error(f) || (f->is_array && f->kind == KF_ONE && f->of != s && says(f->of)))
            return true;
        names &= is_name(f);
    }
    return names;
}

static const struct kf_field *array_for(const struct kf_schema *from, const char *name)
{
    const struct kf_field *same = kf_find_field(from, name);
    const struct kf_fields *fields = from->fields();

    if (same && same->is_array)
        return same;
    for (unsigned i = 0; i < fields->n; i++)
        if (fields->v[i].is_array)
            return &fields->v[i];
    return NULL;
}

/* Everything that making one answer needs. */
struct making {
    struct arena *a;
    int16_t version, error;
    bool items; /* are named */
};

/* How to make one struct of the response from an item of the request. Fields are matched by name once per
 * response, not once per item. */
struct plan {
    uint8_t *blank; /* the struct with everything that does not depend on the item */
    size_t size;
    struct transfer {
        const struct kf_field *to, *from; /* `from` NULL: the item is a name or a number itself */
        const struct plan *items;         /* for an array */
    } *transfers;
    unsigned n;
};

static struct plan *plan_new(const struct making *m, const struct kf_schema *to)
{
    struct plan *p = arena_new(m->a, struct plan);

    p->blank = message_new(m->a, to, to->size);
    p->size = to->size;
    p->transfers = arena_array(m->a, to->fields()->n, sizeof(*p->transfers));
    return p;
}

/* An item that is a name or a number itself: the first field that can hold it. */
static const struct plan *plan_value(const struct making *m, const struct kf_field *value,
                                     const struct kf_schema *to)
{
    struct plan *p = plan_new(m, to);

    for (const struct kf_field *f = to->fields()->v; f->name; f++) {
        if (is_error(f))
            *(int16_t *)(void *)(p->blank + f->offset) = m->error;
        else if (!p->n && !f->is_array && f->kind == value->kind && strcmp(f->name, "error_message") != 0)
            p->transfers[p->n++].to = f;
        else if (is_offset(f))
            *(int64_t *)(void *)(p->blank + f->offset) = -1;
    }
    return p;
}

static const struct plan *plan_struct(const struct making *m, const struct kf_schema *from,
                                      const struct kf_schema *to)
{
    struct plan *p = plan_new(m, to);

    for (const struct kf_field *f = to->fields()->v; f->name; f++) {
        const struct kf_field *same = f->is_array ? array_for(from, f->name) : kf_find_field(from, f->name);

        if (f->since > m->version || f->until < m->version)
            continue;
        if (is_error(f))
            *(int16_t *)(void *)(p->blank + f->offset) = m->error;
        else if (is_offset(f))
            *(int64_t *)(void *)(p->blank + f->offset) = -1;
        else if (strcmp(f->name, "error_message") == 0)
            *(struct str *)(void *)(p->blank + f->offset) = str_of(refusal_text(m->error));
        else if (f->is_array && f->kind == KF_ONE && m->items && same && says(f->of))
            p->transfers[p->n++] = (struct transfer){
                f, same, same->kind == KF_ONE ? plan_struct(m, same->of, f->of) : plan_value(m, same, f->of)
            };
        else if (is_name(f) && same && !same->is_array && same->kind == f->kind)
            p->transfers[p->n++] = (struct transfer){ f, same, NULL };
    }
    return p;
}

static void mirror(struct arena *a, const struct plan *p, const uint8_t *in, uint8_t *out);

static void mirror_array(struct arena *a, const struct transfer *t, const uint8_t *in, uint8_t *out)
{
    int32_t n = *(const int32_t *)(const void *)(in + t->from->count_offset);
    const uint8_t *from = *(const uint8_t *const *)(const void *)(in + t->from->offset);
    size_t from_size = kf_element_size(t->from);
    uint8_t *to;

    if (n <= 0)
        return;
    to = arena_array(a, (size_t)n, t->items->size);
    for (size_t i = 0; i < (size_t)n; i++)
        mirror(a, t->items, from + i * from_size, to + i * t->items->size);
    *(uint8_t **)(void *)(out + t->to->offset) = to;
    *(int32_t *)(void *)(out + t->to->count_offset) = n;
}

static void mirror(struct arena *a, const struct plan *p, const uint8_t *in, uint8_t *out)
{
    memcpy(out, p->blank, p->size);
    for (const struct transfer *t = p->transfers; t < p->transfers + p->n; t++)
        if (t->items)
            mirror_array(a, t, in, out);
        else
            memcpy(out + t->to->offset, t->from ? in + t->from->offset : in, kf_element_size(t->to));
}

void *refusal_new(struct arena *a, const struct kf_api *api, int16_t version, const void *request,
                  int16_t error, bool each)
{
    const struct kf_field *own = kf_find_field(api->response, "error_code");
    struct making making = { a, version, error, !own || each };
    uint8_t *m = arena_alloc(a, api->response->size);

    mirror(a, plan_struct(&making, api->request, api->response), request, m);
    return m;
}

void refusal_merge(struct arena *a, const struct kf_api *api, void *to, const void *from)
{
    const struct kf_fields *fields = api->response->fields();

    for (unsigned i = 0; i < fields->n; i++) {
        const struct kf_field *f = &fields->v[i];
        size_t size = kf_element_size(f);
        int32_t *n, more;
        uint8_t **p, *all;

        if (!f->is_array || f->kind != KF_ONE)
            continue;
        more = *(const int32_t *)(const void *)((const uint8_t *)from + f->count_offset);
        if (more <= 0)
            continue;
        n = (int32_t *)(void *)((uint8_t *)to + f->count_offset);
        p = (uint8_t **)(void *)((uint8_t *)to + f->offset);
        *n = *n < 0 ? 0 : *n;
        if (!*n) { /* the elements of `from` are in the same arena */
            *p = *(uint8_t *const *)(const void *)((const uint8_t *)from + f->offset);
            *n = more;
            continue;
        }
        all = arena_array(a, (size_t)*n + (size_t)more, size);
        memcpy(all, *p, (size_t)*n * size);
        memcpy(all + (size_t)*n * size,
               *(uint8_t *const *)(const void *)((const uint8_t *)from + f->offset),
               (size_t)more * size);
        *p = all;
        *n += more;
    }
}
