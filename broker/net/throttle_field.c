#include "broker/net/throttle_field.h"

#include "api/kafka/fields.h"

static const struct kf_field *find_field(const struct kf_schema *s, int16_t version)
{
    const struct kf_field *f = kf_find_field(s, "throttle_time_ms");

    return f && f->since <= version && version <= f->until ? f : NULL;
}

const void *throttle_field_raise(struct arena *a, const struct kf_schema *s, int16_t version, const void *msg,
                                 int32_t ms)
{
    const struct kf_field *f = ms > 0 ? find_field(s, version) : NULL;
    uint8_t *copy;
    int32_t old_ms;

    if (!f)
        return msg;
    memcpy(&old_ms, (const uint8_t *)msg + f->offset, sizeof(old_ms));
    if (old_ms >= ms)
        return msg;
    copy = memcpy(arena_alloc(a, s->size), msg, s->size);
    memcpy(copy + f->offset, &ms, sizeof(ms));
    return copy;
}

bool throttle_field_find(const struct kf_schema *s, int16_t version, struct slice body, size_t *ret_at)
{
    const struct kf_fields *fields = s->fields();
    const struct kf_field *f = find_field(s, version);
    size_t tags_n = version >= s->flexible ? 1 : 0;

    if (!f || body.n < sizeof(int32_t) + tags_n)
        return false;
    *ret_at = f == fields->v ? 0 : body.n - sizeof(int32_t) - tags_n;
    return f == fields->v || (f == &fields->v[fields->n - 1] && (!tags_n || !body.p[body.n - 1]));
}
