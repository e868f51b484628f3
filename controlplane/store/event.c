#include "controlplane/store/event.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "controlplane/store/event_types.h"
#include "controlplane/store/event_version.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

#define SELECT_EVENTS "SELECT number, at_ms, type, message, detail FROM event WHERE cluster_arn = ?"

enum { MESSAGE_BYTES = 1023 };

const char *store_advice(const char *error_code)
{
    static const struct {
        const char *code, *advice;
    } all[] = {
        { "InsufficientCapacity", "Add a node to the zone named in the error message, or free capacity on an "
                                  "existing node there (see `klamm node list`), then retry." },
        { "SubnetUnavailable", "Prepare the subnet as the error message says, then delete the cluster and "
                               "create it again." },
        { "LaunchFailed", "Check the broker's log on the node named in the error message, fix the reported "
                          "error, then retry." },
        { "LaunchTimeout", "Check that the agent on the node named in the error message is running and can "
                           "reach klammd, then retry." },
        { "DrainFailed", "If a topic's replication factor exceeds the number of remaining brokers, lower it. "
                         "If the remaining brokers lack space, add storage. Then retry." },
        { "NoProgress", "Review the requested change and the logs of the brokers named in the error message, "
                        "fix the reported error, then retry." },
        { "Cancelled", "Repeat the request if you still want the change." },
        { "FinalizeFailed", "Fix the cause given in the error message, then retry." },
        { "Deleted", "No action is needed: the cluster was deleted." },
    };

    for (unsigned i = 0; error_code && i < ARRAY_LEN(all); i++)
        if (strcmp(error_code, all[i].code) == 0)
            return all[i].advice;
    return error_code ? "Fix the cause given in the error message, then retry." : NULL;
}

/* --- to and from the disk --- */

/* Counts rows, because pruning the events of alarms leaves gaps in the numbers. */
static void prune(struct store *s, const char *arn, const char *type)
{
    if (strncmp(type, "ALARM_", strlen("ALARM_")) == 0)
        store_run(s, "DELETE FROM event WHERE cluster_arn = ?1 AND number IN (SELECT number FROM event"
                     " WHERE cluster_arn = ?1 AND type GLOB 'ALARM_*' ORDER BY number DESC"
                     " LIMIT -1 OFFSET ?2)", "si", arn, (int64_t)EVENTS_OF_ALARMS_KEPT);
    store_run(s, "DELETE FROM event WHERE cluster_arn = ?1 AND number <= (SELECT number FROM event"
                 " WHERE cluster_arn = ?1 ORDER BY number DESC LIMIT 1 OFFSET ?2)", "si", arn,
              (int64_t)EVENTS_KEPT);
}

void store_set_actor(struct store *s, const char *principal, const char *address)
{
    s->actor = principal;
    s->actor_address = principal ? address : NULL;
}

static json_t *with_actor(const struct store *s, json_t *detail)
{
    if (!s->actor)
        return detail;
    if (!detail)
        detail = json_object();
    json_object_set_new(detail, "by", json_string(s->actor));
    if (s->actor_address)
        json_object_set_new(detail, "from", json_string(s->actor_address));
    return detail;
}

/* Owned by the store from here on: `detail`. */
static void put(struct store *s, const char *arn, const char *type, json_t *given, const char *message)
{
    json_auto_t *detail = with_actor(s, given);
    char *text = detail ? json_dumps(detail, JSON_COMPACT) : NULL;

    INVARIANT(s->in_transaction);
    store_run(s, "INSERT INTO event SELECT ?1, coalesce(max(number), 0) + 1, ?2, ?3, ?4, ?5 FROM event"
                 " WHERE cluster_arn = ?1",
              "sisss", arn, clock_wall_ms(), type, message, text ? text : "{}");
    prune(s, arn, type);
    mem_free(text);
}

/* At most MESSAGE_BYTES of `text`, and no half of a character: JSON would not have it. */
static void cut(char *text)
{
    size_t n = strnlen(text, MESSAGE_BYTES);

    while (n && (text[n] & 0xc0) == 0x80)
        n--;
    text[n] = '\0';
}

void store_put_event(struct store *s, const char *cluster_arn, const char *type, json_t *detail,
                     const char *format, ...)
{
    char message[MESSAGE_BYTES + 8];
    va_list args;

#ifdef KLAMM_EAGER_CHECKS /* a gap in the manual must not stop an installed klammd */
    INVARIANT(event_type_exists(type));
#endif
    if (!s->db) { /* a fork has no history */
        json_decref(detail);
        return;
    }
    va_start(args, format);
    vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    cut(message);
    put(s, cluster_arn, type, detail, message);
}

static void take_row(sqlite3_stmt *q, void (*take)(void *ctx, const struct event *e), void *ctx)
{
    struct event e = {
        .number = row_int(q, "number"),
        .at_ms = row_int(q, "at_ms"),
        .type = row_text(q, "type"),
        .message = row_text(q, "message"),
        .detail = json_loads(row_text(q, "detail"), 0, NULL),
    };

    take(ctx, &e);
    json_decref(e.detail);
}

/* Finalizes `q`, which may be NULL. */
static void take_rows(sqlite3_stmt *q, void (*take)(void *ctx, const struct event *e), void *ctx)
{
    while (q && sqlite3_step(q) == SQLITE_ROW)
        take_row(q, take, ctx);
    sqlite3_finalize(q);
}

void store_events(struct store *s, const char *cluster_arn, int64_t after, int max,
                  void (*take)(void *ctx, const struct event *e), void *ctx)
{
    static const char sql[] = SELECT_EVENTS " AND number > ? ORDER BY number LIMIT ?";

    take_rows(row_prepare(s->db, sql, "sii", cluster_arn, after, (int64_t)max), take, ctx);
}

void store_events_of_type(struct store *s, const char *cluster_arn, const char *prefix,
                          void (*take)(void *ctx, const struct event *e), void *ctx)
{
    static const char sql[] = SELECT_EVENTS " AND instr(type, ?) = 1 ORDER BY number";

    take_rows(row_prepare(s->db, sql, "ss", cluster_arn, prefix), take, ctx);
}

/* --- clusters --- */

static bool same(const char *a, const char *b)
{
    return a == b || (a && b && strcmp(a, b) == 0);
}

static void tell_state(struct store *s, const struct cluster *c)
{
    static const char *const types[CLUSTER_STATES] = { [CLUSTER_ACTIVE] = "CLUSTER_ACTIVE",
                                                       [CLUSTER_DELETING] = "CLUSTER_DELETING",
                                                       [CLUSTER_FAILED] = "CLUSTER_FAILED",
                                                       [CLUSTER_HEALING] = "CLUSTER_HEALING" };
    const char *advice = c->state == CLUSTER_FAILED ? store_advice(c->state_code) : NULL;

    if (types[c->state]) /* an update's begin is told by its operation */
        store_put_event(s, c->arn, types[c->state],
                        json_pack("{s:s*, s:s*}", "code", c->state_code, "whatToDo", advice),
                        "The cluster is %s%s%s.", store_cluster_state_name(c->state),
                        c->state_message ? ": " : "", c->state_message ? c->state_message : "");
}

/* What the cluster waits for. NODE_LOST and NODE_BACK come from controlplane/health. */
static void tell_wait(struct store *s, const struct cluster *c)
{
    if (c->state_message && !same(c->told.message, c->state_message))
        store_put_event(s, c->arn, "CLUSTER_WAITS", json_pack("{s:s*}", "code", c->state_code), "%s",
                        c->state_message);
}

void event_cluster(struct store *s, const struct cluster *c)
{
    if (!c->told.known)
        event_record_creation(s, c);
    else if (c->told.state != c->state)
        tell_state(s, c);
    if (c->told.known && (c->told.state == c->state || c->state != CLUSTER_FAILED))
        tell_wait(s, c);
    if (c->told.known)
        event_settings(s, c);
    event_told_cluster((struct cluster *)(uintptr_t)c);
}

void event_told_cluster(struct cluster *c)
{
    c->told.known = true;
    c->told.state = c->state;
    store_set_text(&c->told.code, c->state_code);
    store_set_text(&c->told.message, c->state_message);
    event_told_settings(c);
}

void event_cluster_gone(struct store *s, const struct cluster *c)
{
    store_put_event(s, c->arn, "CLUSTER_DELETED", NULL, "Cluster %s and all its brokers were deleted.",
                    c->name);
    store_run(s, "DELETE FROM event WHERE cluster_arn NOT IN (SELECT arn FROM cluster) AND cluster_arn IN"
                 " (SELECT cluster_arn FROM event WHERE type = 'CLUSTER_DELETED' AND at_ms < ?)", "i",
              clock_wall_ms() - EVENT_GONE_MS);
}

void event_rebalance(struct store *s, const struct cluster *c)
{
    const json_t *seen = json_object_get(c->rebalance, "seen");
    int64_t id = json_integer_value(json_object_get(c->rebalance, "id"));
    bool over = json_is_true(json_object_get(c->rebalance, "over"));
    const char *state = json_get_text_or_empty(seen, "state"),
               *reason = json_get_text_or_empty(seen, "reason");
    bool is_dry_run = json_is_true(json_object_get(c->rebalance, "dryRun")); /* it moves nothing */

    if (!is_dry_run && id != c->told.rebalance)
        store_put_event(s, c->arn, "REBALANCE_STARTED", json_pack("{s:I}", "rebalanceId", (json_int_t)id),
                        "Rebalance %lld was requested.", (long long)id);
    if (!is_dry_run && over && (id != c->told.rebalance || !c->told.rebalance_over))
        store_put_event(s, c->arn, "REBALANCE_ENDED",
                        json_pack("{s:I, s:s}", "rebalanceId", (json_int_t)id, "state", state),
                        "Rebalance %lld is %s: %s", (long long)id, state, reason);
    event_told_rebalance((struct cluster *)(uintptr_t)c);
}

void event_told_rebalance(struct cluster *c)
{
    c->told.rebalance = json_integer_value(json_object_get(c->rebalance, "id"));
    c->told.rebalance_over = json_is_true(json_object_get(c->rebalance, "over"));
}
