#include "api/agent/upload_figures.h"

#include "api/agent/fields.h"
#include "api/agent/messages.h"
#include "common/printable.h"

/* Reasons can quote the store's response, and end up on terminals. */
static struct why copy_reason(const char *text)
{
    struct why copy = { "" };

    printable_copy(str_of(text ? text : ""), sizeof(copy.text) - 1, copy.text);
    return copy;
}

json_t *upload_figures_encode(const struct upload_figures *f)
{
    json_t *o;

    if (!f->is_known)
        return NULL;
    o = json_pack("{s:I, s:I, s:I, s:I, s:I}", "failing", (json_int_t)f->failing, "lagBytes",
                  (json_int_t)f->lag_bytes, "remoteBytes", (json_int_t)f->remote_bytes, "heldBytes",
                  (json_int_t)f->held_bytes, "releasableBytes", (json_int_t)f->releasable_bytes);
    if (f->has_unlisted)
        json_object_set_new(o, "hasUnlisted", json_true());
    if (f->awaits_store)
        json_object_set_new(o, "awaitsStore", json_true());
    if (f->has_restore_point)
        json_object_set_new(o, "restorePointAgeMs", json_integer(f->restore_point_age_ms));
    if (*f->failure.text)
        json_object_set_new(o, "failure", json_string(copy_reason(f->failure.text).text));
    if (*f->restore_failure.text)
        json_object_set_new(o, "restorePointFailure", json_string(copy_reason(f->restore_failure.text).text));
    return o;
}

static bool read_number(const json_t *o, const char *name, int64_t *ret)
{
    return field_number(o, name, 0, AGENT_BYTES_MAX, ret, NULL) == ERR_OK;
}

struct upload_figures upload_figures_decode(const json_t *o)
{
    struct upload_figures f = { .is_known = true };

    if (!read_number(o, "failing", &f.failing) || !read_number(o, "lagBytes", &f.lag_bytes) ||
        !read_number(o, "remoteBytes", &f.remote_bytes) || !read_number(o, "heldBytes", &f.held_bytes) ||
        !read_number(o, "releasableBytes", &f.releasable_bytes))
        return (struct upload_figures){ 0 };
    f.has_unlisted = json_is_true(json_object_get(o, "hasUnlisted"));
    f.awaits_store = json_is_true(json_object_get(o, "awaitsStore"));
    f.has_restore_point = read_number(o, "restorePointAgeMs", &f.restore_point_age_ms);
    f.failure = copy_reason(json_string_value(json_object_get(o, "failure")));
    f.restore_failure = copy_reason(json_string_value(json_object_get(o, "restorePointFailure")));
    return f;
}
