#include "controlplane/store/reported.h"

#include <string.h>

#include "api/agent/tasks.h"
#include "common/json.h"
#include "common/printable.h"
#include "controlplane/store/tasks.h"

static void copy_version(const json_t *from, char ret[VERSION_BYTES])
{
    printable_copy(str_of(json_get_text_or_empty(from, "version")), VERSION_BYTES - 1, ret);
}

void reported_take(struct store *s, struct node *n, const json_t *report)
{
    const json_t *node = json_object_get(report, "node"), *processes = json_object_get(report, "processes");

    n->isolation = isolation_report_decode(json_object_get(node, "isolation"));
    copy_version(node, n->version);
    for (size_t i = 0; i < json_array_size(processes); i++) {
        const json_t *seen = json_array_get(processes, i);
        struct process *p = store_process(s, str_of(json_get_text_or_empty(seen, "id")));

        if (p && strcmp(p->host, n->name) == 0) {
            p->isolation = isolation_report_decode(json_object_get(seen, "isolation"));
            copy_version(seen, p->version);
        }
    }
    for (struct task *t = store_first_task_on(s, n->name); t; t = t->next_on_host) {
        const json_t *items = json_object_get(report, t->owner->kind->plural);
        const json_t *seen = task_find_item(items, t->owner->id, t->index);

        if (seen)
            copy_version(seen, t->version);
    }
}

json_t *reported_describe_isolation(const struct isolation_report *r, bool is_current)
{
    static const struct isolation_report unknown;

    return isolation_report_encode(is_current ? r : &unknown);
}

const char *reported_describe_version(const char *version, bool is_current)
{
    return is_current && *version ? version : VERSION_UNKNOWN;
}
