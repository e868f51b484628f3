#include "controlplane/store/node_isolation.h"

#include <string.h>

void node_isolation_take_report(struct store *s, struct node *n, const json_t *report)
{
    const json_t *processes = json_object_get(report, "processes");

    n->isolation = isolation_report_decode(json_object_get(json_object_get(report, "node"), "isolation"));
    for (size_t i = 0; i < json_array_size(processes); i++) {
        const json_t *seen = json_array_get(processes, i);
        const char *id = json_string_value(json_object_get(seen, "id"));
        struct process *p = id ? store_process(s, str_of(id)) : NULL;

        if (p && strcmp(p->host, n->name) == 0)
            p->isolation = isolation_report_decode(json_object_get(seen, "isolation"));
    }
}

json_t *node_isolation_describe(const struct isolation_report *r, bool is_current)
{
    static const struct isolation_report unknown;

    return isolation_report_encode(is_current ? r : &unknown);
}
