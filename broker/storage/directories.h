/* directories - which log directory holds a replica, whether the controller knows, and what
 * happens when one fails (KIP-858, KIP-589).
 *
 *   metadata names another directory than the replica's --> AssignReplicasToDirs, one request
 *     at a time, many replicas in it --PartitionChange--> they agree
 *   a log cannot be written or read --> its directory goes offline at the end of the turn: its replicas
 *     close, the next heartbeat says so and the controller lets others lead; the last one ends the process
 *   a log is damaged --> its replica is assigned to LOST, as one in a failed directory is: the controller
 *     lets others lead; once this one is out of the in-sync set it is cut at the damage and fetched anew.
 *     The last in-sync replica stays as it is, unserved: an unclean election lets others lead all the same
 *
 * A replica that lies in two directories is one that was on its way (moving.h): one is set aside. One whose
 * directory failed before the controller knew that it had come there is assigned to LOST.
 *
 * An offline directory stays so until the process starts anew, and no replica that the metadata
 * places there is made elsewhere: the disk may come back with what it holds. Of one that has failed before
 * the start not even the id may be known: then no replica is made that may lie there.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_STORAGE_DIRECTORIES_H
#define KLAMM_BROKER_STORAGE_DIRECTORIES_H

#include "broker/metadata/image.h"
#include "broker/replica/replicas.h"
#include "common/arena.h"

struct broker;
struct broker_dir;
struct directories;

/* Fills b->dirs and b->cluster_id: reads who each of log.dirs belongs to, locks it, and takes its
 * checkpoints in. ERR_IO when none can be used, or not the one with the metadata log. */
err_t directories_start(struct broker *b, struct why *reterr);

/* `take_offline` runs at the end of a turn in which a directory failed or a replica was found
 * damaged (offline.h). */
struct directories *directories_new(struct broker *b, void (*take_offline)(struct broker *b));
/* NULL is fine; returns NULL. */
struct directories *directories_free(struct directories *d);

/* Opens p->log where it lies, else creates it: in `wish` (a client's, or NULL), where the controller
 * says, or in the directory with the fewest replicas. `s` is what the metadata says of it, this node
 * its `place`-th replica. On failure p->log stays NULL. For want of space, or while a copy that was
 * given up (moving.h) is in its way: p->unopened, to be called again soon (housekeeping.h). A damaged
 * log is repaired by another thread (repairing.h) when another replica leads and this one is neither in
 * sync nor eligible; else p->damaged, and this is called again with every change of `s`. */
void directories_open(struct broker *b, struct partition *p, const struct partition_state *s,
                      int32_t place, struct broker_dir *wish);
/* Where the metadata places `p`: tells the controller when that is wrong. */
void directories_note(struct broker *b, struct partition *p, const struct partition_state *s, int32_t place);
/* Before `p` is deleted. Idempotent. */
void directories_forget(struct partition *p);

/* The controller is told where `p` lies, or that it is lost. */
void directories_place_wrong(struct broker *b, struct partition *p);
/* `p` is damaged: said, and kept in mind until it is repaired. */
void directories_tell_damaged(struct broker *b, struct partition *p, const char *reason);
/* The ids of the offline ones, in `a`. */
struct uuid *directories_offline(const struct broker *b, struct arena *a, int32_t *ret_n);

#endif
