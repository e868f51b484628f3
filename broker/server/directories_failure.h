/* directories_failure - records that a log directory or a replica has failed. broker/storage/directories.h
 * describes the consequences. Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_DIRECTORIES_FAILURE_H
#define KLAMM_BROKER_SERVER_DIRECTORIES_FAILURE_H

#include "broker/replica/replicas.h"

struct broker;

/* Writing, flushing or cutting p->log ended with `e`: when that means that the storage failed,
 * its directory goes offline at the end of the turn. */
void directories_suspect(struct broker *b, const struct partition *p, err_t e);
/* Making a replica in `dir`, which is not its own yet, ended with `e`: the same. */
void directories_dir_suspect(struct broker *b, const struct log_dir *dir, err_t e);
/* Closes the open log of `p` at the end of the turn, and fetches it again from `offset` (DAMAGE_RECORDS) or
 * completely (DAMAGE_FOREIGN). False if no other replica is in sync. */
bool directories_replace(struct broker *b, struct partition *p, enum replica_damage damage, int64_t offset);
/* The same as directories_suspect for a read at `offset`; returns the client's error. ERR_CORRUPT is
 * retriable while the scrub may repair the segment (scrubbing.h). ERR_OUT_OF_RANGE is the client's. */
int16_t directories_read_error(struct broker *b, struct partition *p, int64_t offset, err_t e);
/* What other threads found failing goes offline at the end of the turn. */
void directories_check(struct broker *b);

#endif
