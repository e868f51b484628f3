/* repairing - replaces a log that cannot be opened. A thread of its directory truncates a damaged log at the
 * damage, and renames another topic's directory to *-stray. The fetcher then supplies what is missing.
 *
 *   directories_open --> repaired, open --> called again, and takes it (log_dir_repair_ahead)
 *
 * On the loop's thread. */
#ifndef KLAMM_BROKER_STORAGE_REPAIRING_H
#define KLAMM_BROKER_STORAGE_REPAIRING_H

#include "broker/metadata/image.h"
#include "broker/replica/replicas.h"

struct broker;

/* True if a repair loses nothing that the cluster still has or promised to keep, or if the partition has no
 * leader and unclean.leader.election.enable accepts the loss. */
bool repairing_is_allowed(const struct broker *b, const struct partition *p, const struct partition_state *s,
                          enum replica_damage damage);
/* True if no replica of an Express partition can lead, and this damaged one will once it is empty. It then
 * takes the records from the object store (holding.h). Ask again while p->leaderless_ms is set. */
bool repairing_needs_store(const struct broker *b, struct partition *p, const struct partition_state *s);
/* Whether the directory of `p` carries the id of a topic that no longer exists. */
bool repairing_is_leftover(const struct broker *b, const struct partition *p);

/* `p` is damaged, from p->damaged_from on at the latest, and not open. Once at a time. */
void repairing_begin(struct broker *b, struct partition *p);

#endif
