#include "controlplane/call/target.h"

enum { TEXT_BYTES_MAX = 1600 };

const char *target_text(struct call *c, const char *member, bool required)
{
    const json_t *o = json_object_get(c->body, member);
    const char *text = json_string_value(o);

    if (o && !json_is_null(o) && !text)
        target_refuse(c, "SerializationException", "%s must be a string.", member);
    else if (!text && required)
        target_bad(
            c,
            "1 validation error detected: Value at '%s' failed to satisfy constraint: Member must"
            " not be null",
            member);
    else if (text && strlen(text) > TEXT_BYTES_MAX)
        target_bad(
            c,
            "1 validation error detected: Value at '%s' failed to satisfy constraint: Member must"
            " have length less than or equal to %d",
            member, TEXT_BYTES_MAX);
    else
        return text;
    return NULL;
}

json_int_t target_number(struct call *c, const char *member, json_int_t min, json_int_t max,
                         json_int_t otherwise)
{
    const json_t *o = json_object_get(c->body, member);
    json_int_t n = json_integer_value(o);

    if (!o || json_is_null(o))
        return otherwise;
    if (json_is_integer(o) && n >= min && n <= max)
        return n;
    target_bad(c, "%s: must be an integer from %lld to %lld.", member, (long long)min,
               (long long)max);
    return otherwise;
}

bool target_bool(struct call *c, const char *member, bool otherwise)
{
    const json_t *o = json_object_get(c->body, member);

    if (o && !json_is_null(o) && !json_is_boolean(o))
        target_refuse(c, "SerializationException", "%s must be true or false.", member);
    return json_is_boolean(o) ? json_is_true(o) : otherwise;
}

json_t *target_seconds(int64_t ms)
{
    return json_real((double)ms / 1000.0);
}
