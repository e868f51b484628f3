#include "api/agent/figures.h"

#include <stddef.h>

#include "api/agent/fields.h"
#include "api/agent/messages.h"
#include "common/mem.h"

static const struct {
    const char *name;
    size_t offset;
} members[] = {
#define FIGURES_ROW(member, name) { name, offsetof(struct figures, member) },
    FIGURES(FIGURES_ROW)
#undef FIGURES_ROW
};

static int64_t *member(struct figures *f, size_t i)
{
    return (int64_t *)(void *)((char *)f + members[i].offset);
}

json_t *figures_encode(const struct figures *f)
{
    struct figures copy = *f;
    json_t *o = json_object();

    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        json_object_set_new(o, members[i].name, json_integer(*member(&copy, i)));
    if (f->uploads.is_known)
        json_object_set_new(o, "uploads", upload_figures_encode(&f->uploads));
    return o;
}

err_t figures_decode(const json_t *o, struct figures *ret, struct why *reterr)
{
    err_t e = ERR_OK;

    *ret = (struct figures){ 0 };
    if (!json_is_object(o))
        return why(reterr, ERR_INVALID, "figures: must be an object");
    for (size_t i = 0; !e && i < ARRAY_LEN(members); i++)
        if (json_object_get(o, members[i].name))
            e = field_number(o, members[i].name, 0, AGENT_BYTES_MAX, member(ret, i), reterr);
    ret->uploads = upload_figures_decode(json_object_get(o, "uploads"));
    return e;
}
