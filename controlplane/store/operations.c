#include "controlplane/store/operations.h"

#include "common/invariant.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

#define SELECT_ROWS "SELECT rowid AS number, * FROM operation"
#define HAS_PLAN_MEMBER "(?1 IS NULL OR json_type(plan, '$.' || ?1) IS NOT NULL)"

static bool is_finished(const struct operation *o)
{
    return o->state > OPERATION_IN_PROGRESS;
}

static struct operation *create_operation(struct store *s, const char *arn, const char *cluster_arn,
                                          const char *type)
{
    struct operation *o = mem_new(struct operation);

    list_init(&o->node);
    o->serial = ++s->operations.serial;
    o->arn = mem_strdup(arn);
    o->cluster_arn = mem_strdup(cluster_arn);
    o->type = mem_strdup(type);
    o->source = json_object();
    o->target = json_object();
    o->plan = json_object();
    return o;
}

static struct operation *free_operation(struct operation *o)
{
    if (!o)
        return NULL;
    list_remove(&o->node);
    mem_free(o->arn);
    mem_free(o->cluster_arn);
    mem_free(o->type);
    mem_free(o->step);
    mem_free(o->error_code);
    mem_free(o->error_message);
    json_decref(o->source);
    json_decref(o->target);
    json_decref(o->plan);
    mem_free(o->told.step);
    mem_free(o);
    return NULL;
}

/* --- memory --- */

static void keep_operation(struct store *s, struct operation *o)
{
    list_push(&s->operations.kept, &o->node);
    (void)map_set(&s->operations.by_arn, o->arn, strlen(o->arn), o);
}

void operations_release(struct store *s, struct operation *o)
{
    struct operations *all = &s->operations;
    const struct cluster *c = o ? store_cluster(s, str_of(o->cluster_arn)) : NULL;

    if (!o || s->origin || !is_finished(o) || (c && c->newest == o))
        return;
    all->cached_n += !o->is_cached;
    o->is_cached = true;
    list_remove(&o->node);
    list_push(&all->cached, &o->node);
    if (all->cached_n > OPERATIONS_CACHED) {
        struct operation *oldest = list_item(all->cached.next, struct operation, node);

        (void)map_remove(&all->by_arn, oldest->arn, strlen(oldest->arn));
        free_operation(oldest);
        all->cached_n--;
    }
}

struct operation *store_operation_new(struct store *s, const char *arn, const char *cluster_arn,
                                      const char *type)
{
    struct operation *o = create_operation(s, arn, cluster_arn, type);
    struct cluster *c = store_cluster(s, str_of(cluster_arn));
    struct operation *previous = c ? c->newest : NULL;

    keep_operation(s, o);
    if (c)
        c->newest = o;
    operations_release(s, previous);
    return o;
}

void operations_done(struct operations *all)
{
    list_each (node, &all->kept)
        free_operation(list_item(node, struct operation, node));
    list_each (node, &all->cached)
        free_operation(list_item(node, struct operation, node));
    map_done(&all->by_arn);
    json_decref(all->counts);
    json_decref(all->prefixes);
}

static void add_to_count(struct store *s, const char *type, enum operation_state state, int change)
{
    const char *name = store_name_operation_state(type, state);
    json_t *states = json_object_get(s->operations.counts, type);

    if (!states)
        json_object_set_new(s->operations.counts, type, states = json_object());
    json_object_set_new(states, name, json_integer(json_get_int(states, name) + change));
}

static void note_prefix(struct store *s, const char *arn)
{
    json_object_setn_new(s->operations.prefixes, arn, strcspn(arn, "/"), json_true());
}

json_t *store_count_operations(struct store *s)
{
    return s->operations.counts;
}

/* --- disk --- */

void store_put_operation(struct store *s, struct operation *o)
{
    OWNED_MEM char *source = json_dumps(o->source, JSON_COMPACT);
    OWNED_MEM char *target = json_dumps(o->target, JSON_COMPACT);
    OWNED_MEM char *plan = json_dumps(o->plan, JSON_COMPACT);

    INVARIANT(s->in_transaction);
    store_run(s,
              "INSERT INTO operation VALUES (?,?,?,?,?,?,?,?,?,?,?,?) ON CONFLICT (arn) DO UPDATE SET"
              " state = excluded.state, step = excluded.step, error_code = excluded.error_code,"
              " error_message = excluded.error_message, ended_ms = excluded.ended_ms,"
              " source = excluded.source, target = excluded.target, plan = excluded.plan",
              "sssisssiisss", o->arn, o->cluster_arn, o->type, (int64_t)o->state, o->step, o->error_code,
              o->error_message, o->created_ms, o->ended_ms, source, target, plan);
    if (o->told.known)
        add_to_count(s, o->type, o->told.state, -1);
    add_to_count(s, o->type, o->state, 1);
    note_prefix(s, o->arn);
    marks_add_cluster(store_cluster(s, str_of(o->cluster_arn)));
    event_operation(s, o);
    operations_release(s, o);
}

static struct operation *parse_row(struct store *s, sqlite3_stmt *q)
{
    struct operation *o =
        create_operation(s, row_text(q, "arn"), row_text(q, "cluster_arn"), row_text(q, "type"));

    o->state = (enum operation_state)row_int(q, "state");
    store_set_text(&o->step, row_text(q, "step"));
    store_set_text(&o->error_code, row_text(q, "error_code"));
    store_set_text(&o->error_message, row_text(q, "error_message"));
    o->created_ms = row_int(q, "created_ms");
    o->ended_ms = row_int(q, "ended_ms");
    store_set_json(&o->source, json_loads(row_text(q, "source"), 0, NULL));
    store_set_json(&o->target, json_loads(row_text(q, "target"), 0, NULL));
    store_set_json(&o->plan, json_loads(row_text(q, "plan"), 0, NULL));
    event_told_operation(o);
    return o;
}

bool operations_load_row(struct store *s, sqlite3_stmt *q)
{
    struct cluster *c = store_cluster(s, str_of(row_text(q, "cluster_arn")));
    int64_t state = row_int(q, "state");
    struct operation *o;

    if (state < 0 || state > OPERATION_FAILED || !row_int(q, "has_objects"))
        return false;
    add_to_count(s, row_text(q, "type"), (enum operation_state)state, 1);
    note_prefix(s, row_text(q, "arn"));
    if (state > OPERATION_IN_PROGRESS && (!c || c->newest))
        return true;
    o = parse_row(s, q);
    keep_operation(s, o);
    if (c && !c->newest)
        c->newest = o;
    return true;
}

static void report_read_failure(struct store *s)
{
    log_event(LOG_ERROR, "operations_not_read", "reason=\"%s\"", sqlite3_errmsg(s->db));
    store_note_failure(s);
}

static struct operation_cursor *prepare_cursor(struct store *s, const char *sql)
{
    struct operation_cursor *cursor = mem_new(struct operation_cursor);

    INVARIANT(!s->origin);
    cursor->store = s;
    if (sqlite3_prepare_v2(s->db, sql, -1, &cursor->rows, NULL))
        report_read_failure(s);
    return cursor;
}

/* The ARN of an operation is a prefix, its cluster's "/NAME/UUID", a slash and an ID, so the operations of a
 * cluster are one range of the primary key for each prefix. Operations are never deleted, so the rowids count
 * them in the order of their creation. */
struct operation_cursor *operation_cursor_new(struct store *s, const char *cluster_arn,
                                              const char *plan_member)
{
    static const char of_all[] = SELECT_ROWS " WHERE " HAS_PLAN_MEMBER " ORDER BY rowid DESC";
    static const char of_cluster[] =
        SELECT_ROWS " WHERE rowid IN (SELECT o.rowid FROM json_each(?2) AS prefix CROSS JOIN operation AS o"
                    " WHERE o.arn >= prefix.key || ?3 AND o.arn < prefix.key || ?3 || '0')"
                    " AND cluster_arn = ?4 AND " HAS_PLAN_MEMBER " ORDER BY rowid DESC";
    struct operation_cursor *cursor = prepare_cursor(s, cluster_arn ? of_cluster : of_all);

    sqlite3_bind_text(cursor->rows, 1, plan_member, -1, SQLITE_TRANSIENT);
    if (cluster_arn) {
        OWNED_MEM char *prefixes = json_dumps(s->operations.prefixes, JSON_COMPACT);

        sqlite3_bind_text(cursor->rows, 2, prefixes, -1, SQLITE_TRANSIENT);
        sqlite3_bind_text(cursor->rows, 3, strchrnul(cluster_arn, '/'), -1, SQLITE_TRANSIENT);
        sqlite3_bind_text(cursor->rows, 4, cluster_arn, -1, SQLITE_TRANSIENT);
    }
    return cursor;
}

bool operation_cursor_next(struct operation_cursor *cursor)
{
    int status = cursor->rows ? sqlite3_step(cursor->rows) : SQLITE_DONE;

    cursor->loaded = free_operation(cursor->loaded);
    if (status == SQLITE_ROW) {
        cursor->number = (unsigned)row_int(cursor->rows, "number");
        cursor->cluster_arn = row_text(cursor->rows, "cluster_arn");
    } else if (status != SQLITE_DONE) {
        report_read_failure(cursor->store);
    }
    return status == SQLITE_ROW;
}

const struct operation *operation_cursor_read(struct operation_cursor *cursor)
{
    if (!cursor->loaded)
        cursor->loaded = parse_row(cursor->store, cursor->rows);
    return cursor->loaded;
}

struct operation_cursor *operation_cursor_free(struct operation_cursor *cursor)
{
    if (cursor) {
        free_operation(cursor->loaded);
        sqlite3_finalize(cursor->rows);
    }
    mem_free(cursor);
    return NULL;
}

struct operation *store_operation(struct store *s, struct str arn)
{
    struct operation *o = map_get_str(&s->operations.by_arn, arn);

    if (!o && !s->origin) {
        OWNED(operation_cursor) cursor = prepare_cursor(s, SELECT_ROWS " WHERE arn = ?");

        sqlite3_bind_text(cursor->rows, 1, arn.p, (int)arn.n, SQLITE_TRANSIENT);
        if (!operation_cursor_next(cursor))
            return NULL;
        o = parse_row(s, cursor->rows);
        keep_operation(s, o);
    }
    operations_release(s, o);
    return o;
}
