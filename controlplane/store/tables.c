#include "controlplane/store/tables.h"

#include "common/invariant.h"
#include "common/mem.h"
#include "controlplane/store/migrate.h"
#include "controlplane/store/row.h"

static err_t report_failure(sqlite3 *db, struct why *reterr)
{
    bool is_misfit = sqlite3_errcode(db) == SQLITE_CONSTRAINT || sqlite3_errcode(db) == SQLITE_MISMATCH;

    return why(reterr, is_misfit ? ERR_MALFORMED : store_error(db), "database: %s", sqlite3_errmsg(db));
}

static void add_column(struct tables *t, sqlite3_stmt *q)
{
    struct table *table = tables_find(t, str_of(row_text(q, "table_name")));

    if (!table) {
        t->all = mem_resize_array(t->all, t->n + 1, sizeof(*t->all));
        table = &t->all[t->n++];
        *table =
            (struct table){ .name = mem_strdup(row_text(q, "table_name")), .has_rowid = !row_int(q, "wr") };
    }
    table->columns =
        (char **)mem_resize_array((void *)table->columns, (size_t)table->columns_n + 1, sizeof(char *));
    table->is_key = mem_resize_array(table->is_key, (size_t)table->columns_n + 1, sizeof(bool));
    table->columns[table->columns_n] = mem_strdup(row_text(q, "column_name"));
    table->is_key[table->columns_n++] = row_int(q, "pk") > 0;
}

static int prepare_by_key(sqlite3 *db, const struct table *table, const char *verb, sqlite3_stmt **ret)
{
    OWNED_BUF sql = { 0 };
    int keys = 0;

    buf_printf(&sql, "%s FROM \"%s\"", verb, table->name);
    for (int i = 0; i < table->columns_n; i++)
        if (table->is_key[i])
            buf_printf(&sql, " %s \"%s\" = ?", keys++ ? "AND" : "WHERE", table->columns[i]);
    INVARIANT(keys); /* every migration gives its tables a primary key */
    return sqlite3_prepare_v2(db, buf_text(&sql), -1, ret, NULL);
}

static const char *choose_select(const struct table *table)
{
    return table->has_rowid ? "SELECT rowid AS rowid, *" : "SELECT *";
}

err_t tables_load(struct tables *t, sqlite3 *db, struct why *reterr)
{
    static const char sql[] =
        "SELECT t.name AS table_name, t.wr, c.name AS column_name, c.pk"
        " FROM pragma_table_list AS t, pragma_table_info(t.name) AS c"
        " WHERE t.schema = 'main' AND t.type = 'table' AND t.name NOT GLOB 'sqlite_*' AND t.name != 'replica'"
        " ORDER BY t.name, c.cid";
    sqlite3_stmt *q = NULL;
    int status = sqlite3_prepare_v2(db, sql, -1, &q, NULL);

    *t = (struct tables){ .db = db };
    while (!status && sqlite3_step(q) == SQLITE_ROW)
        add_column(t, q);
    status = status ? status : sqlite3_finalize(q);
    for (size_t i = 0; !status && i < t->n; i++) {
        status = prepare_by_key(db, &t->all[i], choose_select(&t->all[i]), &t->all[i].select);
        if (!status)
            status = prepare_by_key(db, &t->all[i], "DELETE", &t->all[i].delete);
    }
    return status ? report_failure(db, reterr) : ERR_OK;
}

void tables_done(struct tables *t)
{
    for (struct table *table = t->all; t->n; table++, t->n--) {
        while (table->columns_n)
            mem_free(table->columns[--table->columns_n]);
        sqlite3_finalize(table->select);
        sqlite3_finalize(table->delete);
        sqlite3_finalize(table->insert);
        mem_free(table->insert_sql);
        mem_free((void *)table->columns);
        mem_free(table->is_key);
        mem_free(table->name);
    }
    mem_free(t->all);
    *t = (struct tables){ 0 };
}

struct table *tables_find(const struct tables *t, struct str name)
{
    for (size_t i = 0; i < t->n; i++)
        if (str_is(name, t->all[i].name))
            return &t->all[i];
    return NULL;
}

/* Returns false unless there is exactly one field for each parameter. */
static bool bind_fields(sqlite3_stmt *q, struct slice fields)
{
    struct cursor c = cursor_over(fields);
    struct change_field field;
    int n = 0;

    while (change_next_field(&c, &field))
        if (change_bind_field(q, ++n, &field))
            return false;
    return !cursor_bad(&c) && n == sqlite3_bind_parameter_count(q);
}

static void put_selected_row(struct buf *to, const struct table *table, sqlite3_stmt *q)
{
    OWNED_BUF row = { 0 };

    if (table->has_rowid)
        change_put_field(&row, "rowid", row_value(q, "rowid"));
    for (int i = 0; i < table->columns_n; i++)
        change_put_field(&row, table->columns[i], row_value(q, table->columns[i]));
    change_put_row(to, buf_slice(&row));
}

err_t tables_read_row(struct tables *t, struct slice identity, struct buf *to, struct why *reterr)
{
    OWNED_BUF deletion = { 0 };
    struct change change;
    struct table *table;
    struct cursor c;

    buf_put(&deletion, identity.p, identity.n);
    change_put_row(&deletion, slice_make(NULL, 0));
    c = cursor_over(buf_slice(&deletion));
    MUST(change_next(&c, &change));
    table = tables_find(t, change.table);
    MUST(table && bind_fields(table->select, change.key));
    if (sqlite3_step(table->select) == SQLITE_ROW) {
        buf_put(to, identity.p, identity.n);
        put_selected_row(to, table, table->select);
    } else {
        buf_put(to, deletion.p, deletion.n);
    }
    return sqlite3_reset(table->select) ? report_failure(t->db, reterr) : ERR_OK;
}

static err_t read_table(sqlite3 *db, const struct table *table, tables_visit_fn visit, void *ctx,
                        struct why *reterr)
{
    OWNED_MEM char *sql = mem_printf("%s FROM \"%s\"", choose_select(table), table->name);
    sqlite3_stmt *q = NULL;
    err_t e = ERR_OK;

    if (sqlite3_prepare_v2(db, sql, -1, &q, NULL))
        return report_failure(db, reterr);
    while (!e && sqlite3_step(q) == SQLITE_ROW) {
        OWNED_BUF key = { 0 };
        OWNED_BUF change = { 0 };

        for (int i = 0; i < table->columns_n; i++)
            if (table->is_key[i])
                change_put_field(&key, table->columns[i], row_value(q, table->columns[i]));
        change_put_identity(&change, table->name, buf_slice(&key));
        put_selected_row(&change, table, q);
        e = visit(ctx, buf_slice(&change), reterr);
    }
    return sqlite3_finalize(q) && !e ? report_failure(db, reterr) : e;
}

err_t tables_read_all(struct tables *t, tables_visit_fn visit, void *ctx, struct why *reterr)
{
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < t->n; i++)
        e = read_table(t->db, &t->all[i], visit, ctx, reterr);
    return e;
}

static bool has_column(const struct table *table, struct str name)
{
    for (int i = 0; i < table->columns_n; i++)
        if (str_is(name, table->columns[i]))
            return true;
    return false;
}

/* The rowid only orders the rows, so it must never displace one. If it is taken, as while a snapshot still
 * holds a row that a later change deletes, the row gets a rowid that no other change will ask for. */
static bool print_insert(const struct table *table, struct slice row, struct buf *ret)
{
    struct cursor c = cursor_over(row);
    struct change_field field;
    OWNED_BUF values = { 0 };

    buf_printf(ret, "INSERT OR REPLACE INTO \"%s\" (", table->name);
    for (int n = 1; change_next_field(&c, &field); n++) {
        if (n == 1 && table->has_rowid && str_is(field.name, "rowid"))
            buf_printf(&values,
                       "iif(EXISTS (SELECT 1 FROM \"%s\" WHERE rowid = ?1),"
                       " (SELECT max(max(rowid) + 1, 1 << 40) FROM \"%s\"), ?1)",
                       table->name, table->name);
        else if (n <= table->columns_n + 1 && has_column(table, field.name))
            buf_printf(&values, "%s?%d", n > 1 ? ", " : "", n);
        else
            return false;
        buf_printf(ret, "%s\"%.*s\"", n > 1 ? ", " : "", STR_ARG(field.name));
    }
    buf_printf(ret, ") VALUES (%s)", buf_text(&values));
    return !cursor_bad(&c);
}

static err_t refuse_change(struct str table, struct why *reterr)
{
    return why(reterr, ERR_MALFORMED, "a change of the table '%.*s' does not fit the database's schema",
               (int)(table.n < 64 ? table.n : 64), table.p);
}

static err_t run_statement(sqlite3 *db, sqlite3_stmt *q, struct slice fields, const struct change *change,
                           struct why *reterr)
{
    if (!bind_fields(q, fields))
        return refuse_change(change->table, reterr);
    (void)sqlite3_step(q);
    return sqlite3_reset(q) ? report_failure(db, reterr) : ERR_OK;
}

static err_t insert_row(sqlite3 *db, struct table *table, const struct change *change, struct why *reterr)
{
    OWNED_BUF sql = { 0 };

    if (!print_insert(table, change->row, &sql))
        return refuse_change(change->table, reterr);
    if (!table->insert || strcmp(table->insert_sql, buf_text(&sql)) != 0) {
        sqlite3_finalize(table->insert);
        mem_free(table->insert_sql);
        table->insert_sql = mem_strdup(buf_text(&sql));
        if (sqlite3_prepare_v2(db, table->insert_sql, -1, &table->insert, NULL))
            return report_failure(db, reterr);
    }
    return run_statement(db, table->insert, change->row, change, reterr);
}

static err_t apply_pass(struct tables *t, struct slice changes, bool inserts, struct why *reterr)
{
    struct cursor c = cursor_over(changes);
    struct change change;
    err_t e = ERR_OK;

    while (!e && change_next(&c, &change)) {
        struct table *table = tables_find(t, change.table);

        if (!table)
            e = refuse_change(change.table, reterr);
        else if (!inserts)
            e = run_statement(t->db, table->delete, change.key, &change, reterr);
        else if (change.row.n)
            e = insert_row(t->db, table, &change, reterr);
    }
    return !e && cursor_bad(&c) ? why(reterr, ERR_MALFORMED, "a list of changes is truncated") : e;
}

/* All old rows go first, because a new row may take over the rowid or a unique value of another. */
err_t tables_apply(struct tables *t, struct slice changes, struct why *reterr)
{
    err_t e = apply_pass(t, changes, false, reterr);

    return e ? e : apply_pass(t, changes, true, reterr);
}

err_t tables_clear(struct tables *t, struct why *reterr)
{
    for (size_t i = 0; i < t->n; i++) {
        OWNED_MEM char *sql = mem_printf("DELETE FROM \"%s\"", t->all[i].name);

        if (sqlite3_exec(t->db, sql, NULL, NULL, NULL))
            return report_failure(t->db, reterr);
    }
    return ERR_OK;
}
