#include "controlplane/fleet/transfer/leftovers.h"

#include <string.h>

#include "common/mem.h"
#include "controlplane/store/touch.h"

static json_t *tombstones(struct store *s, const char *node)
{
    return store_document(s, DOCUMENT_LEFTOVERS, node);
}

void leftovers_add(struct store *s, const char *node, const json_t *wanted)
{
    struct node *n = store_node(s, str_of(node));
    json_t *all, *tombstone;

    if (!n || n->removed_ms)
        return;
    tombstone = json_deep_copy(wanted);
    json_object_set_new(tombstone, "gone", json_true());
    json_object_set_new(tombstone, "stopped", json_false());
    json_object_set_new(tombstone, "revision", json_integer(store_touch_node(s, n)));
    all = tombstones(s, node) ? json_copy(tombstones(s, node)) : json_object();
    json_object_set_new(all, json_string_value(json_object_get(wanted, "id")), tombstone);
    store_put_document(s, DOCUMENT_LEFTOVERS, node, all);
}

bool leftovers_have(struct store *s, const char *node, const char *process_id)
{
    const struct node *n = store_node(s, str_of(node));

    return n && !n->removed_ms && json_object_get(tombstones(s, node), process_id);
}

void leftovers_of_node(struct store *s, const struct node *n, json_t *processes)
{
    json_t *all = tombstones(s, n->name), *tombstone;
    const char *id;

    json_object_foreach (all, id, tombstone)
        json_array_append_new(processes, json_copy(tombstone));
}

/* A newer revision means that the agent has carried out the tombstone and then started the process again. */
static bool is_obeyed(const json_t *tombstone, const json_t *seen)
{
    const char *state = json_string_value(json_object_get(seen, "state"));
    json_int_t wanted = json_integer_value(json_object_get(tombstone, "revision"));
    json_int_t answered = json_integer_value(json_object_get(seen, "revision"));

    return answered > wanted || (answered == wanted && state && strcmp(state, "gone") == 0);
}

err_t leftovers_take_report(struct store *s, const struct node *n, const json_t *processes, bool *ret_changed,
                            struct why *reterr)
{
    json_t *before = tombstones(s, n->name), *left = json_copy(before);

    for (size_t i = 0; left && i < json_array_size(processes); i++) {
        const json_t *seen = json_array_get(processes, i);
        const char *id = json_string_value(json_object_get(seen, "id"));

        if (id && json_object_get(left, id) && is_obeyed(json_object_get(left, id), seen))
            json_object_del(left, id);
    }
    if (json_object_size(left) == json_object_size(before)) {
        json_decref(left);
        return ERR_OK;
    }
    store_begin(s);
    if (json_object_size(left))
        store_put_document(s, DOCUMENT_LEFTOVERS, n->name, json_incref(left));
    else
        store_put_document(s, DOCUMENT_LEFTOVERS, n->name, NULL);
    json_decref(left);
    (void)store_touch_node(s, store_node(s, str_of(n->name))); /* so that the agent forgets the process */
    *ret_changed = true;
    return store_commit(s, reterr);
}
