#include "broker/server/replica_events.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>

#include "api/agent/replicas.h"
#include "broker/server/broker.h"
#include "common/clock.h"
#include "common/log.h"

enum { MESSAGE_BYTES = 512 };

void replica_status_changed(struct broker *b)
{
    if (b->replica_events)
        b->replica_events->note_change(b->replica_events);
}

void replica_status_event(struct broker *b, const struct partition *p, enum replica_event kind,
                          const char *format, ...)
{
    static const struct {
        const char *name;
        enum log_level level;
    } kinds[] = {
        [REPLICA_DAMAGED] = { "replica_damaged", LOG_ERROR },
        [REPLICA_DIFFERS] = { "replica_differs", LOG_ERROR },
        [REPLICA_REPAIRED] = { "replica_repaired", LOG_WARN },
        [REPLICA_RECOVERED] = { "partition_recovered", LOG_WARN },
        [REPLICA_RESTORED] = { "partition_restored", LOG_INFO },
        [REPLICA_RECOVERY_FAILED] = { "partition_recovery_failed", LOG_ERROR },
        [REPLICA_VOLUME_EMPTY] = { "volume_empty", LOG_WARN },
        [REPLICA_POINT_REGRESSED] = { "restore_point_regressed", LOG_ERROR },
        [REPLICA_OBJECT_LOST] = { "object_lost", LOG_ERROR },
        [REPLICA_OBJECT_REPAIRED] = { "object_repaired", LOG_WARN },
    };
    struct replica_events *s = b->replica_events;
    char message[MESSAGE_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    if (p)
        log_event(kinds[kind].level, kinds[kind].name, "topic=%s partition=%d reason=\"%s\"", p->topic->name,
                  p->index, message);
    else
        log_event(kinds[kind].level, kinds[kind].name, "reason=\"%s\"", message);
    if (!s)
        return;
    s->repair_count += kind == REPLICA_REPAIRED || kind == REPLICA_OBJECT_REPAIRED;
    if (json_array_size(s->latest) == REPLICA_EVENTS_KEPT)
        json_array_remove(s->latest, 0);
    json_array_append_new(s->latest, json_pack("{sI sI ss ss si ss}", "number", (json_int_t)++s->count,
                                               "timeMs", (json_int_t)clock_wall_ms(), "kind",
                                               kinds[kind].name, "topic", p ? p->topic->name : "",
                                               "partition", p ? p->index : -1, "message", message));
    replica_status_changed(b);
}
