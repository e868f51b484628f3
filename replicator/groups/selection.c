#include "replicator/groups/selection.h"

#include <xxhash.h>

static void put_expressions(struct buf *out, const json_t *expressions)
{
    buf_put_be32(out, (uint32_t)json_array_size(expressions));
    for (size_t i = 0; i < json_array_size(expressions); i++) {
        const json_t *text = json_array_get(expressions, i);

        buf_put(out, json_string_value(text), json_string_length(text) + 1);
    }
}

static uint64_t hash_filter(const struct replicator_spec *spec)
{
    OWNED_BUF text = { 0 };

    put_expressions(&text, spec->groups_included);
    put_expressions(&text, spec->groups_excluded);
    return XXH64(text.p, text.n, 0);
}

/* The record that completes a selection is deleted first and written last, so an interruption is harmless. */
static err_t replace_selection(struct ledger *own, const struct group_list *members,
                               const uint64_t *filter_hash, struct why *reterr)
{
    OWNED_RECORDS records = { 0 };
    struct slice name;
    void *value;

    notes_put_selection(&records, NULL);
    for (size_t at = 0; map_next(&own->notes.members, &at, &name, &value);)
        notes_put_member(&records, str_make((const char *)name.p, name.n), false);
    for (size_t i = 0; filter_hash && i < members->n; i++)
        notes_put_member(&records, members->items[i].name, true);
    if (filter_hash)
        notes_put_selection(&records, filter_hash);
    return ledger_append(own, STATE_GROUPS, &records, reterr);
}

err_t selection_apply(const struct settings *settings, struct ledger *own, const struct group_list *listed,
                      struct arena *a, struct group_list *ret, struct why *reterr)
{
    uint64_t filter_hash = hash_filter(&settings->spec);
    bool detects = settings->spec.detects_groups;
    bool is_fixed = !detects && own->notes.has_selection && own->notes.filter_hash == filter_hash;

    *ret = (struct group_list){ .items = arena_array(a, listed->n + 1, sizeof(*ret->items)) };
    for (const struct listed_group *g = listed->items; g < listed->items + listed->n; g++)
        if (is_fixed ? map_get_str(&own->notes.members, g->name) != NULL
                     : replicator_filter_selects(settings->groups, g->name))
            ret->items[ret->n++] = *g;
    if (is_fixed || (detects && !own->notes.has_selection))
        return ERR_OK;
    if (!detects && listed->error)
        return why(reterr, listed->error, "%s", listed->reason.text);
    return replace_selection(own, ret, detects ? NULL : &filter_hash, reterr);
}
