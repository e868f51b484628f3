#include "controlplane/health/health.h"

#include <stdarg.h>
#include <string.h>

#include "common/json.h"

static const char *const severity_names[HEALTH_SEVERITIES] = { "OK", "BUSY", "WARNING", "CRITICAL" };

const char *health_severity_name(enum health_severity severity)
{
    return severity_names[severity];
}

enum health_severity health_cause_severity(const json_t *cause)
{
    for (int i = 0; i < HEALTH_SEVERITIES; i++)
        if (strcmp(json_get_text_or_empty(cause, "severity"), severity_names[i]) == 0)
            return (enum health_severity)i;
    return HEALTH_OK;
}

void health_add(struct health *h, enum health_severity severity, const char *code, const char *node,
                const char *format, ...)
{
    size_t at = json_array_size(h->causes);
    json_t *message;
    va_list args;

    va_start(args, format);
    message = json_vsprintf(format, args);
    va_end(args);
    if (!message) /* invalid UTF-8 must not hide the cause */
        message = json_string(code);
    while (at && health_cause_severity(json_array_get(h->causes, at - 1)) < severity)
        at--;
    json_array_insert_new(h->causes, at, json_pack("{s:s, s:s, s:o, s:s*}", "code", code, "severity",
                                                   severity_names[severity], "message", message, "node",
                                                   node));
    if (severity > h->severity)
        h->severity = severity;
}

/* Agents of every release report such a broker as "starting", with this reason (agent/watch/sync.c). */
bool health_is_available(const struct process *p)
{
    static const char waiting[] = "waiting to stop:";

    return p->seen == SEEN_RUNNING ||
           (p->seen == SEEN_STARTING && p->said && strncmp(p->said, waiting, sizeof(waiting) - 1) == 0);
}

double health_volume_percent(const struct process *p)
{
    return p->total_bytes ? 100.0 * (double)p->used_bytes / (double)p->total_bytes : 0;
}

const struct cluster_view *health_member_view(const struct health *h, const struct health_member *m)
{
    const struct cluster_view *v = m->process->view;

    if (m->liveness != LIVENESS_CURRENT || !v || h->mono_ms - v->observed_ms >= HEALTH_VIEW_AGE_MS_MAX)
        return NULL;
    return v;
}

void health_print_partitions(const struct view_partitions *set, struct buf *to)
{
    for (unsigned i = 0; i < set->names_n; i++)
        buf_printf(to, "%s%s", i ? ", " : "", set->names[i]);
    if (set->count > set->names_n)
        buf_printf(to, " and %lld more", (long long)(set->count - set->names_n));
}

void health_done(struct health *h)
{
    json_decref(h->causes);
    mem_free(h->members);
    *h = (struct health){ 0 };
}
