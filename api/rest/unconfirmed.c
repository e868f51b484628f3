#include "api/rest/unconfirmed.h"

#include "common/mem.h"

static const struct {
    const char *name, *clause;
} reasons[] = {
    [CONFIRMED] = { "CONFIRMED", "it has confirmed" },
    [UNCONFIRMED_DISCONNECTED] = { "AGENT_DISCONNECTED", "its agent is disconnected" },
    [UNCONFIRMED_OLD] = { "OLD_PROGRAM", "it or its agent runs an older release, which cannot confirm" },
    [UNCONFIRMED_SILENT] = { "NO_RESPONSE", "it has not confirmed in time" },
};

const char *unconfirmed_reason_name(enum unconfirmed_reason reason)
{
    return reasons[reason].name;
}

const char *unconfirmed_explain_reason(const char *name)
{
    for (size_t i = 0; name && i < ARRAY_LEN(reasons); i++)
        if (strcmp(name, reasons[i].name) == 0)
            return reasons[i].clause;
    return "it has not confirmed";
}

/* Replaces the characters that a header cannot carry, and those that separate items. */
static void put_member(struct buf *to, const char *prefix, const json_t *item, const char *member)
{
    const char *text = json_string_value(json_object_get(item, member));

    buf_put_text(to, prefix);
    for (; text && *text; text++)
        buf_put_u8(to, *text > ' ' && *text < 0x7f && !strchr(",;=", *text) ? (uint8_t)*text : '?');
}

void unconfirmed_write_header(const json_t *list, struct buf *ret)
{
    size_t i = 0, start = ret->n;

    for (; i < json_array_size(list) && ret->n - start < UNCONFIRMED_HEADER_BYTES; i++) {
        const json_t *item = json_array_get(list, i);

        put_member(ret, i ? ", " : "", item, "clusterName");
        put_member(ret, "/", item, "process");
        put_member(ret, ";node=", item, "node");
        put_member(ret, ";reason=", item, "reason");
    }
    if (i < json_array_size(list))
        buf_printf(ret, ", more=%zu", json_array_size(list) - i);
}

static void explain_item(char *item, struct buf *ret)
{
    const char *name = strsep(&item, ";"), *node = "?", *reason = NULL, *field;

    if (strncmp(name, "more=", strlen("more=")) == 0) {
        buf_printf(ret, "  and %s more\n", name + strlen("more="));
        return;
    }
    while ((field = strsep(&item, ";"))) {
        if (strncmp(field, "node=", strlen("node=")) == 0)
            node = field + strlen("node=");
        else if (strncmp(field, "reason=", strlen("reason=")) == 0)
            reason = field + strlen("reason=");
    }
    buf_printf(ret, "  %s on node %s: %s\n", name, node, unconfirmed_explain_reason(reason));
}

void unconfirmed_explain_header(const char *header, struct buf *ret)
{
    OWNED_MEM char *copy = mem_zero(strlen(header) + 1);
    char *rest = copy, *item;

    for (size_t n = 0; *header; header++)
        if (*header > ' ' && *header < 0x7f)
            copy[n++] = *header;
    while ((item = strsep(&rest, ",")))
        if (*item)
            explain_item(item, ret);
}
