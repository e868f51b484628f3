#include "controlplane/store/migrate.h"

#include <stdio.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"
#include "controlplane/store/row.h"

/* Numbered steps: step n leads from user_version n to n + 1. A step that has shipped never
 * changes; a change of mind is a new step. */
static const char *const steps[] = {
    "CREATE TABLE cluster ("
    "  arn TEXT PRIMARY KEY, name TEXT NOT NULL UNIQUE, uuid TEXT NOT NULL UNIQUE,"
    "  kafka_id TEXT NOT NULL, current_version TEXT NOT NULL, state INTEGER NOT NULL,"
    "  state_code TEXT, state_message TEXT, created_ms INTEGER NOT NULL,"
    "  brokers INTEGER NOT NULL, spec TEXT NOT NULL, tags TEXT NOT NULL) STRICT;"
    "CREATE TABLE process ("
    "  cluster_arn TEXT NOT NULL REFERENCES cluster(arn) ON DELETE CASCADE,"
    "  kind INTEGER NOT NULL, node_id INTEGER NOT NULL, host TEXT NOT NULL, zone TEXT NOT NULL,"
    "  subnet_id TEXT NOT NULL, address TEXT NOT NULL, wanted INTEGER NOT NULL,"
    "  revision INTEGER NOT NULL, seen INTEGER NOT NULL, reason TEXT, added_ms INTEGER NOT NULL,"
    "  PRIMARY KEY (cluster_arn, kind, node_id)) STRICT;"
    "CREATE UNIQUE INDEX process_address ON process(address);"
    "CREATE TABLE operation ("
    "  arn TEXT PRIMARY KEY, cluster_arn TEXT NOT NULL, type TEXT NOT NULL, state INTEGER NOT NULL,"
    "  step TEXT, error_code TEXT, error_message TEXT, created_ms INTEGER NOT NULL,"
    "  ended_ms INTEGER NOT NULL) STRICT;"
    "CREATE TABLE node ("
    "  name TEXT PRIMARY KEY, zone TEXT NOT NULL, cpus INTEGER NOT NULL,"
    "  memory_bytes INTEGER NOT NULL, disk_bytes INTEGER NOT NULL, joined_ms INTEGER NOT NULL,"
    "  revision INTEGER NOT NULL) STRICT;"
    "CREATE TABLE token (hash TEXT PRIMARY KEY, expires_ms INTEGER NOT NULL) STRICT;"
    "CREATE TABLE counter (name TEXT PRIMARY KEY, value INTEGER NOT NULL) STRICT;"
    "INSERT INTO counter VALUES ('revision', 0);",
    /* Who has taken it; NULL: nobody yet. */
    "ALTER TABLE token ADD COLUMN taker TEXT;",
    /* A node that was lost for good stays as its own tombstone; 0: it is there. */
    "ALTER TABLE node ADD COLUMN removed_ms INTEGER NOT NULL DEFAULT 0;",
    /* Restarts that were asked for, and what an operation changes and how far it is. */
    "ALTER TABLE process ADD COLUMN restart INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE operation ADD COLUMN source TEXT NOT NULL DEFAULT '{}';"
    "ALTER TABLE operation ADD COLUMN target TEXT NOT NULL DEFAULT '{}';"
    "ALTER TABLE operation ADD COLUMN plan TEXT NOT NULL DEFAULT '{}';",
    "CREATE TABLE configuration ("
    "  arn TEXT PRIMARY KEY, name TEXT NOT NULL UNIQUE, description TEXT, kafka_versions TEXT NOT "
    "NULL,"
    "  created_ms INTEGER NOT NULL) STRICT;"
    "CREATE TABLE configuration_revision ("
    "  configuration_arn TEXT NOT NULL REFERENCES configuration(arn) ON DELETE CASCADE,"
    "  number INTEGER NOT NULL, description TEXT, properties TEXT NOT NULL, created_ms INTEGER NOT "
    "NULL,"
    "  PRIMARY KEY (configuration_arn, number)) STRICT;",
    /* How a cluster's partitions shall move, and what became of it. */
    "CREATE TABLE rebalance ("
    "  cluster_arn TEXT PRIMARY KEY REFERENCES cluster(arn) ON DELETE CASCADE, wish TEXT NOT NULL) "
    "STRICT;",
    /* Storage that grows by itself. */
    "CREATE TABLE scaling ("
    "  cluster_arn TEXT PRIMARY KEY REFERENCES cluster(arn) ON DELETE CASCADE,"
    "  settings TEXT NOT NULL) STRICT;",
    /* What has happened to a cluster; it outlives it for a while. */
    "CREATE TABLE event ("
    "  cluster_arn TEXT NOT NULL, number INTEGER NOT NULL, at_ms INTEGER NOT NULL, type TEXT NOT "
    "NULL,"
    "  message TEXT NOT NULL, detail TEXT NOT NULL, PRIMARY KEY (cluster_arn, number)) STRICT, "
    "WITHOUT ROWID;",
    /* A cluster's resource policy, with a version of its own. */
    "ALTER TABLE cluster ADD COLUMN policy TEXT;"
    "ALTER TABLE cluster ADD COLUMN policy_version TEXT;",
    /* The data directory whose agent speaks for the node; empty: not known yet. */
    "ALTER TABLE node ADD COLUMN installation TEXT NOT NULL DEFAULT '';",
    /* Security groups, and tags of what klammd.yaml has. */
    "CREATE TABLE resource (id TEXT PRIMARY KEY, document TEXT NOT NULL) STRICT;",
    /* Users, groups, roles, policies, keys of IAM. */
    "CREATE TABLE identity ("
    "  kind TEXT NOT NULL, name TEXT NOT NULL, document TEXT NOT NULL,"
    "  PRIMARY KEY (kind, name)) STRICT;",
    /* What private certificate authorities have issued (certificate.h); revoked_ms 0: it holds. */
    "CREATE TABLE certificate ("
    "  arn TEXT PRIMARY KEY, authority TEXT NOT NULL, request TEXT, pem TEXT NOT NULL,"
    "  issued_ms INTEGER NOT NULL, revoked_ms INTEGER NOT NULL DEFAULT 0, revoked_for TEXT) STRICT;"
    "CREATE INDEX certificate_request ON certificate(authority, request);",
    /* No table changes, but klammd converts documents into forms that older releases would misread, such as
     * sealed SCRAM verifiers. The step keeps those releases out, and saves a copy for a rollback. */
    "CREATE INDEX IF NOT EXISTS certificate_revoked ON certificate(authority) WHERE revoked_ms > 0;",
    /* The same for the keys of encrypted volumes, and for node maintenance and drains, which older releases
     * would ignore. */
    "SELECT 1;",
    /* The same for clusters that use the object store, which older releases would start without it. */
    "SELECT 1;",
    /* For replication through etcd (replica.h). The tables are empty in a single klammd. */
    "CREATE TABLE IF NOT EXISTS replica ("
    "  id INTEGER PRIMARY KEY CHECK (id = 1), dataset INTEGER NOT NULL, sequence INTEGER NOT NULL,"
    "  commit_id INTEGER NOT NULL) STRICT;"
    "CREATE TABLE IF NOT EXISTS shared (name TEXT PRIMARY KEY, content TEXT NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE TABLE IF NOT EXISTS receipt ("
    "  id TEXT PRIMARY KEY, expires_ms INTEGER NOT NULL, content TEXT NOT NULL) STRICT, WITHOUT ROWID;"
    "CREATE INDEX IF NOT EXISTS receipt_expiry ON receipt(expires_ms);",
    /* replicator.h */
    "CREATE TABLE replicator ("
    "  arn TEXT PRIMARY KEY, name TEXT NOT NULL UNIQUE, description TEXT, role_arn TEXT NOT NULL,"
    "  current_version TEXT NOT NULL, state INTEGER NOT NULL, state_code TEXT, state_message TEXT,"
    "  created_ms INTEGER NOT NULL, clusters TEXT NOT NULL, flow TEXT NOT NULL, log_delivery TEXT NOT NULL,"
    "  tags TEXT NOT NULL, host TEXT, generation INTEGER NOT NULL, revision INTEGER NOT NULL,"
    "  resolutions TEXT NOT NULL, cutover TEXT NOT NULL, fleet TEXT NOT NULL) STRICT;",
};

enum { STEPS = sizeof(steps) / sizeof(steps[0]) };

int store_schema_version(void)
{
    return STEPS;
}

err_t store_error(sqlite3 *db)
{
    switch (sqlite3_errcode(db)) {
    case SQLITE_FULL:
        return ERR_NO_SPACE;
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
        return ERR_CORRUPT;
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
        return ERR_BUSY;
    default:
        return ERR_IO;
    }
}

static err_t failed(sqlite3 *db, struct why *reterr)
{
    return why(reterr, store_error(db), "database: %s", sqlite3_errmsg(db));
}

static err_t version_of(sqlite3 *db, int *ret, struct why *reterr)
{
    sqlite3_stmt *q;
    int status = sqlite3_prepare_v2(db, "PRAGMA user_version", -1, &q, NULL);

    if (status == SQLITE_OK && sqlite3_step(q) == SQLITE_ROW) {
        *ret = (int)row_int(q, "user_version");
        sqlite3_finalize(q);
        return ERR_OK;
    }
    sqlite3_finalize(q);
    return failed(db, reterr);
}

/* One step and its number, if nobody else has made it meanwhile. In a transaction. */
static err_t make_step(sqlite3 *db, int *version, struct why *reterr)
{
    char done[64];
    err_t e = version_of(db, version, reterr);

    if (e || *version >= STEPS)
        return e;
    snprintf(done, sizeof(done), "PRAGMA user_version = %d", *version + 1);
    if (sqlite3_exec(db, steps[*version], NULL, NULL, NULL) || sqlite3_exec(db, done, NULL, NULL, NULL))
        return failed(db, reterr);
    ++*version;
    return ERR_OK;
}

/* Whole or not there: another process that migrates meanwhile makes it one of a newer schema, which is
 * dropped. */
static err_t keep_old(sqlite3 *db, int version, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s.schema-%d", sqlite3_db_filename(db, "main"), version);
    OWNED_MEM char *draft = mem_printf("%s.%d", path, (int)getpid());
    char *into = sqlite3_mprintf("VACUUM INTO %Q", draft);
    int now = 0;
    err_t e;

    (void)unlink(draft);
    e = sqlite3_exec(db, into, NULL, NULL, NULL) ? failed(db, reterr) : version_of(db, &now, reterr);
    sqlite3_free(into);
    if (!e && now == version && fs_rename(fs_posix(), draft, path))
        e = why(reterr, ERR_IO,
                "%s: cannot save this backup copy of the database before upgrading its schema", path);
    (void)unlink(draft);
    return e;
}

err_t store_migrate(sqlite3 *db, struct why *reterr)
{
    int version = 0;
    err_t e = version_of(db, &version, reterr);

    if (!e && version > 0 && version < STEPS)
        e = keep_old(db, version, reterr);

    while (!e && version < STEPS) {
        if (sqlite3_exec(db, "BEGIN IMMEDIATE", NULL, NULL, NULL))
            return failed(db, reterr);
        e = make_step(db, &version, reterr);
        if (!e && sqlite3_exec(db, "COMMIT", NULL, NULL, NULL))
            e = failed(db, reterr);
    }
    if (!e && version > STEPS)
        return why(
            reterr, ERR_UNSUPPORTED,
            "the database has schema version %d, but this klammd supports only up to %d; use a newer klammd",
            version, STEPS);
    return e;
}
