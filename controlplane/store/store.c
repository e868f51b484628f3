#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/invariant.h"
#include "controlplane/store/migrate.h"
#include "controlplane/store/replica.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

/* So long another process (`klammd token create`) may hold the write lock. */
enum { BUSY_MS = 5000, ROOM_BYTES = 1 << 20 };

void store_note_failure(struct store *s)
{
    if (s->failed)
        return;
    s->failed = store_error(s->db);
    (void)why(&s->reason, s->failed, "database: %s", sqlite3_errmsg(s->db));
}

static void corrupt(struct store *s, const char *what)
{
    if (s->failed)
        return;
    s->failed = ERR_CORRUPT;
    (void)why(&s->reason, ERR_CORRUPT, "database: cannot parse %s", what);
}

const char *store_get_failure(const struct store *s)
{
    return s->failed ? s->reason.text : NULL;
}

void store_run(struct store *s, const char *sql, const char *types, ...)
{
    sqlite3_stmt *q = map_get_str(&s->statements, str_of(sql));
    va_list args;

    if (s->failed || !s->db) /* a fork has none */
        return;
    if (!q && sqlite3_prepare_v2(s->db, sql, -1, &q, NULL)) {
        store_note_failure(s);
        return;
    }
    (void)map_set(&s->statements, sql, strlen(sql), q);
    va_start(args, types);
    for (int i = 0; types[i]; i++) {
        if (types[i] == 's')
            sqlite3_bind_text(q, i + 1, va_arg(args, const char *), -1, SQLITE_TRANSIENT);
        else
            sqlite3_bind_int64(q, i + 1, va_arg(args, int64_t));
    }
    va_end(args);
    if (sqlite3_step(q) != SQLITE_DONE)
        store_note_failure(s);
    sqlite3_reset(q);
    sqlite3_clear_bindings(q);
}

static void close_database(struct store *s)
{
    struct slice sql;
    void *q;

    for (size_t at = 0; map_next(&s->statements, &at, &sql, &q);)
        sqlite3_finalize(q);
    map_done(&s->statements);
    s->statements = (struct map){ 0 };
    sqlite3_close(s->db);
    s->db = NULL;
}

/* Calls `row` for every row. */
static void each(struct store *s, const char *sql, void (*row)(struct store *s, sqlite3_stmt *q))
{
    sqlite3_stmt *q = NULL;
    int status;

    if (s->failed)
        return;
    if (sqlite3_prepare_v2(s->db, sql, -1, &q, NULL)) {
        store_note_failure(s);
        return;
    }
    while ((status = sqlite3_step(q)) == SQLITE_ROW && !s->failed)
        row(s, q);
    if (status != SQLITE_DONE)
        store_note_failure(s);
    sqlite3_finalize(q);
}

static void load_cluster(struct store *s, sqlite3_stmt *q)
{
    json_t *spec = json_loads(row_text(q, "spec"), 0, NULL),
           *tags = json_loads(row_text(q, "tags"), 0, NULL);
    struct cluster *c = store_cluster_new(s, row_text(q, "arn"), row_text(q, "name"), spec, tags);

    store_set_text(&c->uuid, row_text(q, "uuid"));
    store_set_text(&c->kafka_id, row_text(q, "kafka_id"));
    store_set_text(&c->current_version, row_text(q, "current_version"));
    c->state = (enum cluster_state)row_int(q, "state");
    store_set_text(&c->state_code, row_text(q, "state_code"));
    store_set_text(&c->state_message, row_text(q, "state_message"));
    c->created_ms = row_int(q, "created_ms");
    c->brokers_n = row_int(q, "brokers");
    store_set_text(&c->policy, row_text(q, "policy"));
    store_set_text(&c->policy_version, row_text(q, "policy_version"));
    if (!json_is_object(spec) || !json_is_object(tags) || c->state >= CLUSTER_STATES)
        corrupt(s, c->arn);
    event_told_cluster(c);
}

static void load_scaling(struct store *s, sqlite3_stmt *q)
{
    struct cluster *c = store_cluster(s, str_of(row_text(q, "cluster_arn")));

    if (!c)
        return; /* the foreign key forbids it */
    store_set_json(&c->scaling, json_loads(row_text(q, "settings"), 0, NULL));
    if (!json_is_object(c->scaling))
        corrupt(s, c->arn);
    event_told_scaling(c);
}

static void load_process(struct store *s, sqlite3_stmt *q)
{
    struct cluster *c = store_cluster(s, str_of(row_text(q, "cluster_arn")));
    struct process *p;

    if (!c)
        return; /* the foreign key forbids it */
    p = store_process_new(c, (enum process_kind)row_int(q, "kind"), row_int(q, "node_id"));
    store_set_text(&p->host, row_text(q, "host"));
    store_set_text(&p->zone, row_text(q, "zone"));
    store_set_text(&p->subnet_id, row_text(q, "subnet_id"));
    store_set_text(&p->address, row_text(q, "address"));
    p->wanted = (enum process_wanted)row_int(q, "wanted");
    p->revision = row_int(q, "revision");
    p->seen = (enum process_seen)row_int(q, "seen");
    store_set_text(&p->reason, row_text(q, "reason"));
    p->added_ms = row_int(q, "added_ms");
    p->restart = row_int(q, "restart");
    if (p->kind > PROCESS_BROKER || p->wanted > WANTED_STOPPED || p->seen > SEEN_GONE)
        corrupt(s, p->address);
    event_told_process(p);
}

static void load_rebalance(struct store *s, sqlite3_stmt *q)
{
    struct cluster *c = store_cluster(s, str_of(row_text(q, "cluster_arn")));

    if (!c)
        return; /* the foreign key forbids it */
    store_set_json(&c->rebalance, json_loads(row_text(q, "wish"), 0, NULL));
    if (!json_is_object(c->rebalance))
        corrupt(s, c->arn);
    list_push(&s->rebalancing, &c->rebalancing);
    event_told_rebalance(c);
}

static void load_operation(struct store *s, sqlite3_stmt *q)
{
    if (!operations_load_row(s, q))
        corrupt(s, row_text(q, "arn"));
}

static void load_configuration(struct store *s, sqlite3_stmt *q)
{
    struct configuration *k = store_configuration_new(s, row_text(q, "arn"), row_text(q, "name"));

    store_set_text(&k->description, row_text(q, "description"));
    store_set_json(&k->kafka_versions, json_loads(row_text(q, "kafka_versions"), 0, NULL));
    k->created_ms = row_int(q, "created_ms");
    if (!json_is_array(k->kafka_versions))
        corrupt(s, k->arn);
}

static void load_configuration_revision(struct store *s, sqlite3_stmt *q)
{
    struct configuration *k = store_configuration(s, str_of(row_text(q, "configuration_arn")));
    struct configuration_revision *r;

    if (!k)
        return; /* the foreign key forbids it */
    r = store_configuration_revision_new(k, row_text(q, "properties"));
    r->number = row_int(q, "number");
    store_set_text(&r->description, row_text(q, "description"));
    r->created_ms = row_int(q, "created_ms");
}

static void load_node(struct store *s, sqlite3_stmt *q)
{
    struct node *n = store_node_new(s, row_text(q, "name"), row_text(q, "zone"));

    n->cpus = row_int(q, "cpus");
    n->memory_bytes = row_int(q, "memory_bytes");
    n->disk_bytes = row_int(q, "disk_bytes");
    n->joined_ms = row_int(q, "joined_ms");
    n->revision = row_int(q, "revision");
    n->removed_ms = n->told_removed_ms = row_int(q, "removed_ms");
    (void)snprintf(n->installation, sizeof(n->installation), "%s", row_text(q, "installation"));
}

static void load_resource(struct store *s, sqlite3_stmt *q)
{
    json_t *document = json_loads(row_text(q, "document"), 0, NULL);

    if (!json_is_object(document))
        corrupt(s, row_text(q, "id"));
    documents_load_row(s, row_text(q, "id"), document);
}

static void load_identity(struct store *s, sqlite3_stmt *q)
{
    json_t *document = json_loads(row_text(q, "document"), 0, NULL);

    if (!json_is_object(document))
        corrupt(s, row_text(q, "name"));
    json_object_set_new(store_identities(s, row_text(q, "kind")), row_text(q, "name"), document);
}

static void load_counter(struct store *s, sqlite3_stmt *q)
{
    if (strcmp(row_text(q, "name"), "revision") == 0)
        s->revision = s->stored_revision = row_int(q, "value");
    else if (strcmp(row_text(q, "name"), "generation") == 0)
        s->generation = row_int(q, "value");
    else if (strcmp(row_text(q, "name"), "replaced") == 0)
        s->replaced = row_int(q, "value");
}

static void load_position(struct store *s, sqlite3_stmt *q)
{
    s->is_replica = row_int(q, "dataset") != 0;
}

static void load_replicator(struct store *s, sqlite3_stmt *q)
{
    if (!replicator_load_row(s, q))
        corrupt(s, row_text(q, "arn"));
}

/* On a full disk, the migration that adds a table may not have run. */
static bool has_table(struct store *s, const char *name)
{
    return !s->failed &&
           sqlite3_table_column_metadata(s->db, NULL, name, NULL, NULL, NULL, NULL, NULL, NULL) == SQLITE_OK;
}

/* Checks a column without the cost of building its JSON. */
#define IS_OBJECT(column) "json_valid(" column ") AND ltrim(" column ") GLOB '{*'"

static err_t load(struct store *s)
{
    const char *damaged;

    each(s, "SELECT arn, name, uuid, kafka_id, current_version, state, state_code, state_message,"
            " created_ms, brokers, spec, tags, policy, policy_version FROM cluster"
            " ORDER BY created_ms, arn", load_cluster);
    each(s, "SELECT cluster_arn, settings FROM scaling", load_scaling);
    each(s, "SELECT cluster_arn, kind, node_id, host, zone, subnet_id, address, wanted, revision, seen,"
            " reason, added_ms, restart FROM process ORDER BY cluster_arn, kind, node_id", load_process);
    each(s, "SELECT cluster_arn, wish FROM rebalance", load_rebalance);
    each(s, "SELECT *, " IS_OBJECT("source") " AND " IS_OBJECT("target") " AND " IS_OBJECT("plan")
            " AS has_objects FROM operation ORDER BY rowid DESC", load_operation);
    each(s, "SELECT name, zone, cpus, memory_bytes, disk_bytes, joined_ms, revision, removed_ms,"
            " installation FROM node ORDER BY name", load_node);
    each(s, "SELECT arn, name, description, kafka_versions, created_ms FROM configuration"
            " ORDER BY created_ms, arn", load_configuration);
    each(s, "SELECT configuration_arn, number, description, properties, created_ms"
            " FROM configuration_revision ORDER BY configuration_arn, number", load_configuration_revision);
    each(s, "SELECT id, document FROM resource ORDER BY rowid", load_resource);
    each(s, "SELECT kind, name, document FROM identity ORDER BY rowid", load_identity);
    each(s, "SELECT name, value FROM counter", load_counter);
    if (has_table(s, "replica"))
        each(s, "SELECT dataset FROM replica", load_position);
    if (has_table(s, "replicator"))
        each(s, "SELECT * FROM replicator ORDER BY created_ms, rowid", load_replicator);
    damaged = owners_load(s);
    if (damaged)
        corrupt(s, damaged);
    return s->failed;
}

/* What a byte flipped on the disk did, is said at the start and not by a wrong answer later. */
static void check_row(struct store *s, sqlite3_stmt *q)
{
    if (strcmp(row_text(q, "quick_check"), "ok") == 0)
        return;
    s->failed = ERR_CORRUPT;
    (void)why(&s->reason, ERR_CORRUPT, "database: %s", row_text(q, "quick_check"));
}

/* Two that switch a new file to WAL at once may each wait for the other: then SQLite answers BUSY
 * without its own waiting, so the waiting is here. */
static int set_up(sqlite3 *db)
{
    static const char setup[] =
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA foreign_keys = ON";
    int64_t until = clock_mono_ms() + BUSY_MS;
    int status;

    do {
        status = sqlite3_exec(db, setup, NULL, NULL, NULL);
        if (status == SQLITE_BUSY)
            sqlite3_sleep(10);
    } while (status == SQLITE_BUSY && clock_mono_ms() < until);
    return status;
}

static int64_t size_of(const char *path)
{
    struct stat st;

    return stat(path, &st) ? 0 : st.st_size;
}

/* SQLite takes an empty file for a new database, and throws away the log beside it. */
static err_t check_remains(const char *path, struct why *reterr)
{
    OWNED_MEM char *wal = mem_printf("%s-wal", path);

    if (size_of(path) || !size_of(wal))
        return ERR_OK;
    return why(reterr, ERR_CORRUPT,
               "the database file is missing or empty, but its write-ahead log %s contains data; put the "
               "database file back, or restore a backup",
               wal);
}

static bool has_room(const char *path)
{
    struct statvfs fs;

    if (statvfs(path, &fs))
        return true; /* whoever writes will say why not */
    return (uint64_t)(geteuid() ? fs.f_bavail : fs.f_bfree) * fs.f_frsize >= ROOM_BYTES;
}

bool store_disk_has_room(const char *path)
{
    return has_room(path);
}

/* The file is made before SQLite sees it, so that it never is anybody else's to read. */
err_t store_open_database(const char *path, sqlite3 **ret, struct why *reterr)
{
    err_t e = check_remains(path, reterr);
    /* Closing a descriptor of an existing file would release this process's SQLite locks on it. */
    int fd = e ? -1 : open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (e)
        return e;
    if ((fd < 0 ? errno != EEXIST : close(fd) < 0) || chmod(path, 0600) < 0 ||
        faccessat(AT_FDCWD, path, R_OK | W_OK, AT_EACCESS) < 0)
        return why(reterr, err_from_errno(errno), "%s", strerror(errno));
    if (sqlite3_open_v2(path, ret, SQLITE_OPEN_READWRITE, NULL))
        return why(reterr, ERR_IO, "%s", *ret ? sqlite3_errmsg(*ret) : "out of memory");
    sqlite3_busy_timeout(*ret, BUSY_MS);
    if (set_up(*ret))
        return why(reterr, store_error(*ret), "%s", sqlite3_errmsg(*ret));
    return store_migrate(*ret, reterr);
}

/* Alone with the file SQLite needs no other one beside it, for which there is no room. */
static err_t open_cramped(struct store *s, const char *path, struct why *reterr)
{
    close_database(s);
    s->cramped = true;
    if (sqlite3_open_v2(path, &s->db, SQLITE_OPEN_READWRITE, NULL) ||
        sqlite3_exec(s->db, "PRAGMA locking_mode = EXCLUSIVE; SELECT count(*) FROM cluster", NULL,
                     NULL, NULL))
        return why(reterr, ERR_NO_SPACE, "no space left on the disk: %s",
                   s->db ? sqlite3_errmsg(s->db) : "out of memory");
    return ERR_OK;
}

/* What was opened on a full disk is opened anew once there is room. */
static bool has_room_to_write(struct store *s)
{
    struct why reason;

    if (!s->path)
        return true;
    if (!has_room(s->path))
        return false;
    if (!s->cramped)
        return true;
    close_database(s);
    if (store_open_database(s->path, &s->db, &reason))
        return open_cramped(s, s->path, &reason), false;
    s->cramped = false;
    return true;
}

json_t *store_strays(struct store *s)
{
    return s->strays;
}

void store_hold(struct store *s, const char *reason)
{
    store_set_text(&s->held, reason);
}

const char *store_trouble(struct store *s)
{
    if (s->replaced)
        return "This klammd was replaced by another one that was restored from a backup, and the agents now "
               "use that one. This klammd rejects all changes; stop it permanently. If that one is gone, "
               "back this one up and restore it again.";
    if (s->held || has_room_to_write(s))
        return s->held;
    return "klammd's disk (data_dir) is full. No changes are possible until you free some space.";
}

bool store_has_room(struct store *s)
{
    return !store_trouble(s);
}

/* Replaces the connection with one to a copy in memory. */
static err_t move_to_memory(struct store *s)
{
    sqlite3 *file = s->db;
    sqlite3_backup *copy =
        sqlite3_open(":memory:", &s->db) ? NULL : sqlite3_backup_init(s->db, "main", file, "main");
    int status = copy ? sqlite3_backup_step(copy, -1) : SQLITE_NOMEM;

    (void)sqlite3_backup_finish(copy);
    sqlite3_close(file);
    store_set_text(&s->path, NULL);
    if (status != SQLITE_DONE)
        return why(&s->reason, ERR_IO, "cannot copy the database: %s", sqlite3_errstr(status));
    return ERR_OK;
}

static err_t open_and_load(const char *path, bool is_copy, struct store **ret, struct why *reterr)
{
    OWNED(store) s = store_new();
    err_t e;

    s->path = mem_strdup(path);
    s->identities = json_object();
    s->strays = json_object();
    s->opened_ms = clock_mono_ms();
    e = store_open_database(path, &s->db, &s->reason);
    if (e && e != ERR_BUSY && e != ERR_UNSUPPORTED && !has_room(path))
        e = open_cramped(s, path, &s->reason);
    if (!e && is_copy)
        e = move_to_memory(s);
    if (!e)
        each(s, "PRAGMA quick_check(1)", check_row);
    if (!e)
        e = load(s);
    /* Above all that was given out after the copy of a store that is an old backup: by the clock, as nobody
     * gives out a thousand a second. */
    if (!e && s->revision < clock_wall_ms())
        s->revision = clock_wall_ms();
    s->opened_revision = s->access = s->revision;
    if (e)
        return why(reterr, e, "%s: %s", path, s->reason.text);
    *ret = s;
    s = NULL;
    return ERR_OK;
}

err_t store_open(const char *path, struct store **ret, struct why *reterr)
{
    return open_and_load(path, false, ret, reterr);
}

err_t store_open_copy(const char *path, struct store **ret, struct why *reterr)
{
    return open_and_load(path, true, ret, reterr);
}

struct store *store_free(struct store *s)
{
    if (!s)
        return NULL;
    owners_free(s);
    while (!list_empty(&s->clusters))
        cluster_forget(list_item(s->clusters.next, struct cluster, node));
    operations_done(&s->operations);
    while (!list_empty(&s->nodes))
        node_forget(list_item(s->nodes.next, struct node, node));
    while (!list_empty(&s->configurations))
        configuration_forget(list_item(s->configurations.next, struct configuration, node));
    for (int kind = 0; kind < DOCUMENT_KINDS_N; kind++)
        json_decref(s->documents[kind].by_name);
    json_decref(s->identities);
    json_decref(s->strays);
    map_done(&s->nodes_by_name);
    map_done(&s->clusters_by_arn);
    map_done(&s->clusters_by_uuid);
    agenda_done(&s->marks.clusters);
    agenda_done(&s->marks.nodes);
    placement_discard(s);
    publishing_free(s);
    close_database(s);
    mem_free(s->path);
    mem_free(s->held);
    mem_free(s);
    return NULL;
}

void store_begin(struct store *s)
{
    INVARIANT(!s->in_transaction);
    s->in_transaction = true;
    if (!s->is_batch_open)
        store_run(s, "BEGIN IMMEDIATE", "");
    s->is_batch_open = s->in_batch;
}

static void finish_transaction(struct store *s)
{
    if (s->publishing)
        publishing_send(s);
    store_run(s, "COMMIT", "");
    if (s->publishing)
        publishing_conclude(s);
}

void store_begin_batch(struct store *s)
{
    INVARIANT(!s->in_batch && !s->in_transaction);
    s->in_batch = true;
}

err_t store_end_batch(struct store *s, struct why *reterr)
{
    INVARIANT(s->in_batch && !s->in_transaction);
    if (s->is_batch_open)
        finish_transaction(s);
    s->in_batch = s->is_batch_open = false;
    return s->failed ? why(reterr, s->failed, "%s", s->reason.text) : ERR_OK;
}

err_t store_commit(struct store *s, struct why *reterr)
{
    INVARIANT(s->in_transaction);
    /* The next leader starts its count of access changes at the stored revision. */
    if (s->publishing && s->revision < s->access)
        s->revision = s->access;
    /* `klammd token create` commits beside a running klammd: never back to an older number. */
    if (s->revision != s->stored_revision)
        store_run(s, "UPDATE counter SET value = max(value, ?) WHERE name = 'revision'", "i", s->revision);
    if (!s->in_batch)
        finish_transaction(s);
    s->stored_revision = s->revision;
    s->in_transaction = false;
    return s->failed ? why(reterr, s->failed, "%s", s->reason.text) : ERR_OK;
}

static bool has_new_policy(const struct cluster *c)
{
    const char *now = c->policy_version ? c->policy_version : "",
               *before = c->told.policy_version ? c->told.policy_version : "";

    return strcmp(now, before) != 0;
}

void store_put_cluster(struct store *s, const struct cluster *c)
{
    char *spec = json_dumps(c->spec, JSON_COMPACT),
         *tags = json_dumps(c->tags, JSON_COMPACT | JSON_SORT_KEYS);

    INVARIANT(s->in_transaction);
    (void)cluster_get_spec(c); /* for its assertion */
    marks_note_cluster_change(c);
    store_run(s, "INSERT INTO cluster VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?,?) ON CONFLICT (arn) DO UPDATE SET"
           " current_version = excluded.current_version, state = excluded.state,"
           " state_code = excluded.state_code, state_message = excluded.state_message,"
           " brokers = excluded.brokers, spec = excluded.spec, tags = excluded.tags,"
           " policy = excluded.policy, policy_version = excluded.policy_version",
        "sssssissiissss", c->arn, c->name, c->uuid, c->kafka_id, c->current_version, (int64_t)c->state,
        c->state_code, c->state_message, c->created_ms, (int64_t)c->brokers_n, spec, tags,
        c->policy, c->policy_version);
    mem_free(spec);
    mem_free(tags);
    /* Brokers evaluate aws:ResourceTag, so tags affect access too. */
    s->access += has_new_policy(c) || (c->told.known && !json_equal(c->told.tags, c->tags));
    event_cluster(s, c);
}

/* What a table of its own keeps of a cluster: its ARN and a document. */
static void put_document(struct store *s, const char *sql, const struct cluster *c, const json_t *document)
{
    char *text = json_dumps(document, JSON_COMPACT);

    INVARIANT(s->in_transaction);
    store_run(s, sql, "ss", c->arn, text);
    marks_add_cluster(c);
    mem_free(text);
}

void store_put_rebalance(struct store *s, struct cluster *c)
{
    if (list_empty(&c->rebalancing))
        list_push(&s->rebalancing, &c->rebalancing);
    put_document(s, "INSERT INTO rebalance VALUES (?,?) ON CONFLICT (cluster_arn) DO UPDATE SET"
                    " wish = excluded.wish", c, c->rebalance);
    event_rebalance(s, c);
}

void store_put_scaling(struct store *s, const struct cluster *c)
{
    put_document(s, "INSERT INTO scaling VALUES (?,?) ON CONFLICT (cluster_arn) DO UPDATE SET"
                    " settings = excluded.settings", c, c->scaling);
    event_scaling(s, c);
}

void store_put_process(struct store *s, const struct process *p)
{
    INVARIANT(s->in_transaction);
    /* Not OR REPLACE: that would drop another process's row that holds the same address. */
    store_run(
        s,
        "INSERT INTO process VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?) ON CONFLICT (cluster_arn, kind, "
        "node_id)"
        " DO UPDATE SET host = excluded.host, zone = excluded.zone, subnet_id = excluded.subnet_id,"
        " address = excluded.address, wanted = excluded.wanted, revision = excluded.revision,"
        " seen = excluded.seen, reason = excluded.reason, restart = excluded.restart",
        "siissssiiisii", p->cluster->arn, (int64_t)p->kind, (int64_t)p->node_id, p->host, p->zone,
        p->subnet_id, p->address, (int64_t)p->wanted, p->revision, (int64_t)p->seen, p->reason,
        p->added_ms, p->restart);
    marks_note_cluster_change(p->cluster);
    event_process(s, p);
}

void store_put_node(struct store *s, const struct node *n)
{
    INVARIANT(s->in_transaction);
    store_run(s, "INSERT OR REPLACE INTO node VALUES (?,?,?,?,?,?,?,?,?)", "ssiiiiiis", n->name,
              n->zone, n->cpus, n->memory_bytes, n->disk_bytes, n->joined_ms, n->revision,
              n->removed_ms, n->installation);
    marks_add_node(s, n);
    if (n->removed_ms != n->told_removed_ms) /* any cluster may have left keys there */
        marks_note_global_change(s);
    event_node(s, n);
}

void store_put_configuration(struct store *s, const struct configuration *k)
{
    char *versions = json_dumps(k->kafka_versions, JSON_COMPACT);

    INVARIANT(s->in_transaction);
    store_run(s, "INSERT INTO configuration VALUES (?,?,?,?,?)", "ssssi", k->arn, k->name,
              k->description, versions, k->created_ms);
    mem_free(versions);
}

void store_put_configuration_revision(struct store *s, const struct configuration *k,
                                      const struct configuration_revision *r)
{
    INVARIANT(s->in_transaction);
    store_run(s, "INSERT INTO configuration_revision VALUES (?,?,?,?,?)", "sissi", k->arn, (int64_t)r->number,
        r->description, r->properties, r->created_ms);
    event_configuration_revision(s, k, r);
}

void store_remove_configuration(struct store *s, struct configuration *k)
{
    INVARIANT(s->in_transaction);
    store_run(s, "DELETE FROM configuration WHERE arn = ?", "s", k->arn);
    configuration_forget(k);
}

void store_remove_process(struct store *s, struct process *p)
{
    INVARIANT(s->in_transaction);
    store_run(s, "DELETE FROM process WHERE cluster_arn = ? AND kind = ? AND node_id = ?", "sii",
              p->cluster->arn, (int64_t)p->kind, (int64_t)p->node_id);
    process_forget(p);
}

void store_remove_cluster(struct store *s, struct cluster *c)
{
    struct operation *newest = c->newest;

    INVARIANT(s->in_transaction);
    store_run(s, "DELETE FROM cluster WHERE arn = ?", "s", c->arn);
    event_cluster_gone(s, c);
    cluster_forget(c);
    operations_release(s, newest);
}

int64_t store_revision(const struct store *s)
{
    return s->revision;
}

int64_t store_opened_revision(const struct store *s)
{
    return s->opened_revision;
}

int64_t store_next_revision(struct store *s)
{
    return ++s->revision;
}
