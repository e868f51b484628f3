/* replica - the store's database as one of several copies that etcd keeps equal (controlplane/ha).
 *
 * The leader opens the store as usual, and store_publish_to makes each commit conditional on a callback. A
 * standby does not load the store. It opens the file as a `struct replica`, and applies the leader's changes.
 * Either way the file records its position in the same transaction as the rows. */
#ifndef KLAMM_CONTROLPLANE_STORE_REPLICA_H
#define KLAMM_CONTROLPLANE_STORE_REPLICA_H

#include "controlplane/store/position.h"
#include "controlplane/store/store.h"
#include "controlplane/store/tables.h"

/* --- the leader --- */

struct store_publisher {
    /* Makes `changes` durable elsewhere, and returns the position after them. An error breaks the store. */
    err_t (*publish)(void *ctx, struct slice changes, struct replica_position *ret, struct why *reterr);
    /* The changes were published, but could not be committed to the file. */
    void (*diverged)(void *ctx, const char *reason);
    void *ctx;
};

err_t store_publish_to(struct store *s, const struct store_publisher *p, struct why *reterr);
/* Must be the first commit after store_publish_to. */
err_t store_begin_term(struct store *s, int64_t term, int64_t term_id, struct why *reterr);
/* The point after the last commit. Its term is 0 unless store_begin_term has been called. */
struct replica_point store_get_point(const struct store *s);
/* Whether the file was one of several copies when it was opened. */
bool store_is_replica(const struct store *s);
/* In the open transaction, makes the file that of a single klammd. */
void store_forget_replicas(struct store *s);
/* As store_open, but loads a copy in memory, which is never written back. */
err_t store_open_copy(const char *path, struct store **ret, struct why *reterr);

/* All transactions between these two calls become one, so that none is committed without the others. Nothing
 * may be reported as done before store_end_batch, which fails as store_commit does. */
void store_begin_batch(struct store *s);
bool store_batch_has_changes(const struct store *s);
err_t store_end_batch(struct store *s, struct why *reterr);

/* --- a standby --- */

struct replica;

/* Whether the file system of `path` has room for a commit. */
bool store_disk_has_room(const char *path);

/* Creates the file if it is missing, and migrates it. Errors are those of store_open. */
err_t replica_open(const char *path, struct replica **ret, struct why *reterr);
/* Rolls an open transaction back. NULL is accepted. */
struct replica *replica_free(struct replica *r);
DEFINE_OWNED(replica)

struct replica_position replica_get_position(const struct replica *r);
/* A single klammd does not count its commits, so its file is after every sequence of its last term. */
struct replica_point replica_get_point(const struct replica *r);
/* For reading, and for writing between replica_begin and replica_commit. */
struct tables *replica_get_tables(struct replica *r);

err_t replica_begin(struct replica *r, struct why *reterr);
err_t replica_commit(struct replica *r, const struct replica_position *position, struct why *reterr);
void replica_roll_back(struct replica *r);
/* In the open transaction, for an import: as store_begin_term, and as store_begin_generation. */
err_t replica_begin_term(struct replica *r, int64_t term, int64_t term_id, struct why *reterr);
err_t replica_begin_generation(struct replica *r, int64_t now_ms, int64_t newest, struct why *reterr);

/* Writes a durable copy of the database to `path`. An earlier copy of another state becomes `path`.1, or gets
 * the next free number. */
err_t replica_save_copy(struct replica *r, const char *path, struct why *reterr);
/* Reads the whole file through a new connection. ERR_CORRUPT: it is damaged, or was deleted or replaced. */
err_t replica_verify(const struct replica *r, struct why *reterr);
/* Renames a database that is not open, with its write-ahead log, to `path`.damaged. ERR_EXISTS: that name is
 * taken. */
err_t replica_set_aside(const char *path, struct why *reterr);

/* --- what only replicas store --- */

#define SHARED_AUTHORITY "authority" /* fleet/security/shared_ca.h */
#define SHARED_MEMBERS "members"     /* their names, as struct control_names has them */
#define SHARED_REMOVED "removed"     /* ha/control.h */
#define SHARED_ROLLBACK "rollback"   /* fleet/rollback.h */

/* Texts that every klammd needs outside the store. Reading returns NULL if there is none; the caller frees.
 */
void store_put_shared(struct store *s, const char *name, const char *text);
char *store_read_shared(struct store *s, const char *name);
char *replica_read_shared(struct replica *r, const char *name);
err_t replica_delete_shared(struct replica *r, const char *name, struct why *reterr);

/* The results of recent calls. Putting one also deletes those that have expired. */
void store_put_receipt(struct store *s, const char *id, const char *text, int64_t now_ms,
                       int64_t lifetime_ms);
char *store_read_receipt(struct store *s, const char *id);

#endif
