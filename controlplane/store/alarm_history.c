/* The column `type` holds the item's type, a space and the alarm's name, so that a filter reads
 * neither the summary nor the data. */
#include "controlplane/store/alarm_history.h"

#include "common/invariant.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

#define KEY "'alarm-history'"
#define SELECT_ITEMS                                                                               \
    "SELECT number, at_ms, type, message, detail FROM event WHERE cluster_arn = " KEY              \
    " AND number > ?1 AND number < ?2 AND at_ms BETWEEN ?3 AND ?4"                                 \
    " AND (?5 IS NULL OR substr(type, instr(type, ' ') + 1) = ?5)"                                 \
    " AND (?6 IS NULL OR substr(type, 1, instr(type, ' ') - 1) = ?6) ORDER BY number"

void store_put_alarm_item(struct store *s, const struct alarm_item *item)
{
    INVARIANT(s->in_transaction);
    store_run(s,
              "INSERT INTO event SELECT " KEY
              ", coalesce(max(number), 0) + 1, ?, ? || ' ' || ?, ?, ?"
              " FROM event WHERE cluster_arn = " KEY,
              "issss", item->at_ms, item->type, item->alarm_name, item->summary, item->data);
    store_run(s,
              "DELETE FROM event WHERE cluster_arn = " KEY " AND number <="
              " (SELECT max(number) FROM event WHERE cluster_arn = " KEY ") - ?",
              "i", (int64_t)ALARM_HISTORY_KEPT);
}

static void take_row(sqlite3_stmt *q, void (*take)(void *ctx, const struct alarm_item *item),
                     void *ctx)
{
    OWNED_MEM char *type = mem_strdup(row_text(q, "type"));
    char *space = strchr(type, ' ');
    struct alarm_item item = { row_int(q, "number"),   row_int(q, "at_ms"),
                               space ? space + 1 : "", type,
                               row_text(q, "message"), row_text(q, "detail") };

    if (space)
        *space = '\0';
    take(ctx, &item);
}

bool store_list_alarm_items(struct store *s, const struct alarm_item_filter *f,
                            void (*take)(void *ctx, const struct alarm_item *item), void *ctx)
{
    const char *sql = f->ascending ? SELECT_ITEMS " LIMIT ?7" : SELECT_ITEMS " DESC LIMIT ?7";
    int64_t after = f->ascending ? f->after : 0, before = f->after && !f->ascending ? f->after : INT64_MAX;
    sqlite3_stmt *q = row_prepare(s->db, sql, "iiiissi", after, before, (int64_t)f->from_ms,
                                  (int64_t)f->to_ms, f->alarm_name, f->type, (int64_t)f->max);
    int result;

    if (!q)
        return false;
    while ((result = sqlite3_step(q)) == SQLITE_ROW)
        take_row(q, take, ctx);
    sqlite3_finalize(q);
    return result == SQLITE_DONE;
}
