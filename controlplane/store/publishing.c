/* Collects the rows that a transaction changes, and publishes them before it commits (replica.h). */
#define SQLITE_ENABLE_PREUPDATE_HOOK
#include "common/invariant.h"
#include "controlplane/store/replica.h"
#include "controlplane/store/store_private.h"

/* More than a former leader can have counted in memory since its last commit. */
enum { REVISION_MARGIN = 1000 };

struct publishing {
    struct store_publisher publisher;
    struct tables tables;
    struct map changed; /* the identities of the rows (changes.h) */
    struct replica_point point;
    bool is_published;  /* the open transaction is */
};

typedef int (*read_value_fn)(sqlite3 *db, int column, sqlite3_value **ret);

static void note_row(struct publishing *p, const struct table *table, read_value_fn read_value)
{
    OWNED_BUF key = { 0 };
    OWNED_BUF identity = { 0 };

    for (int i = 0; i < table->columns_n; i++) {
        sqlite3_value *value;

        if (!table->is_key[i])
            continue;
        MUST(read_value(p->tables.db, i, &value) == SQLITE_OK);
        change_put_field(&key, table->columns[i], value);
    }
    change_put_identity(&identity, table->name, buf_slice(&key));
    map_set(&p->changed, identity.p, identity.n, p);
}

static bool is_same_row(sqlite3 *db, const struct table *table)
{
    for (int i = 0; i < table->columns_n; i++) {
        OWNED_BUF before = { 0 };
        OWNED_BUF after = { 0 };
        sqlite3_value *old, *new;

        if (sqlite3_preupdate_old(db, i, &old) || sqlite3_preupdate_new(db, i, &new))
            return false;
        change_put_field(&before, "", old);
        change_put_field(&after, "", new);
        if (!slice_eq(buf_slice(&before), buf_slice(&after)))
            return false;
    }
    return true;
}

static void note_change(void *ctx, sqlite3 *db, int operation, const char *schema, const char *name,
                        sqlite3_int64 old_rowid, sqlite3_int64 new_rowid)
{
    struct publishing *p = ctx;
    const struct table *table = tables_find(&p->tables, str_of(name));

    (void)old_rowid;
    (void)new_rowid;
    /* VACUUM writes to a schema of its own. */
    if (!table || strcmp(schema, "main") != 0 || (operation == SQLITE_UPDATE && is_same_row(db, table)))
        return;
    if (operation != SQLITE_INSERT)
        note_row(p, table, sqlite3_preupdate_old);
    if (operation != SQLITE_DELETE)
        note_row(p, table, sqlite3_preupdate_new);
}

err_t store_publish_to(struct store *s, const struct store_publisher *publisher, struct why *reterr)
{
    struct publishing *p;

    INVARIANT(!s->publishing && !s->in_transaction);
    /* Such a store is opened again later, which would drop the hook. */
    if (s->cramped)
        return why(reterr, ERR_NO_SPACE, "%s: no space left on the disk", s->path);
    p = s->publishing = mem_new(struct publishing);
    p->publisher = *publisher;
    /* The clocks of the machines may differ, so the time of this start does not order the revisions. */
    if (s->revision < s->stored_revision + REVISION_MARGIN)
        s->revision = s->stored_revision + REVISION_MARGIN;
    s->opened_revision = s->access = s->revision;
    /* etcd has every commit, so one that a power cut takes from this file is applied again. */
    store_run(s, "PRAGMA synchronous = NORMAL", "");
    sqlite3_preupdate_hook(s->db, note_change, p);
    return tables_load(&p->tables, s->db, reterr);
}

err_t store_begin_term(struct store *s, int64_t term, int64_t term_id, struct why *reterr)
{
    s->publishing->point = (struct replica_point){ .term = term, .term_id = term_id };
    store_begin(s);
    store_run(s, "INSERT OR REPLACE INTO counter VALUES ('term', ?), ('term_id', ?)", "ii", term, term_id);
    return store_commit(s, reterr);
}

struct replica_point store_get_point(const struct store *s)
{
    struct replica_point point = s->publishing ? s->publishing->point : (struct replica_point){ 0 };

    point.generation = s->generation;
    return point;
}

void publishing_free(struct store *s)
{
    if (!s->publishing)
        return;
    sqlite3_preupdate_hook(s->db, NULL, NULL);
    tables_done(&s->publishing->tables);
    map_done(&s->publishing->changed);
    mem_free(s->publishing);
}

void publishing_send(struct store *s)
{
    struct publishing *p = s->publishing;
    struct replica_position position;
    OWNED_BUF changes = { 0 };
    struct slice identity;
    size_t at = 0;
    void *ignored;

    while (!s->failed && map_next(&p->changed, &at, &identity, &ignored))
        s->failed = tables_read_row(&p->tables, identity, &changes, &s->reason);
    map_done(&p->changed);
    p->changed = (struct map){ 0 };
    if (s->failed || !changes.n)
        return;
    s->failed = p->publisher.publish(p->publisher.ctx, buf_slice(&changes), &position, &s->reason);
    p->is_published = !s->failed;
    if (!p->is_published)
        return;
    p->point.sequence = position.sequence;
    store_run(s, "INSERT OR REPLACE INTO replica VALUES (1,?,?,?)", "iii", position.dataset,
              position.sequence, position.commit);
}

void publishing_conclude(struct store *s)
{
    struct publishing *p = s->publishing;

    if (p->is_published && s->failed)
        p->publisher.diverged(p->publisher.ctx, s->reason.text);
    p->is_published = false;
}

bool store_is_replica(const struct store *s)
{
    return s->is_replica;
}

bool store_batch_has_changes(const struct store *s)
{
    return s->publishing && s->publishing->changed.n;
}
