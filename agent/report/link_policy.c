#include "agent/report/link_policy.h"

json_t *link_policy_list_names(json_t *lists)
{
    json_t *names = json_array(), *list;
    const char *name;

    json_object_foreach (lists, name, list)
        json_array_append_new(names, json_string(name));
    return names;
}

/* The lists are copied, because the answer goes to another thread. */
void link_policy_complete(json_t *answer, json_t **lists)
{
    json_t *sources = json_object_get(json_object_get(answer, "firewall"), "sources"), *list;
    json_t *kept = json_object();
    const char *name;

    json_object_foreach (sources, name, list) {
        json_t *known =
            json_is_null(list) ? json_incref(json_object_get(*lists, name)) : json_deep_copy(list);

        if (known && json_is_null(list))
            json_object_set_new(sources, name, json_deep_copy(known));
        json_object_set_new(kept, name, known);
    }
    json_decref(*lists);
    *lists = kept;
}
