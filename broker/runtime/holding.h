/* holding - keeps an elected replica from leading while the object store may have records that it lacks.
 *
 * A *held* partition neither leads nor follows. broker/backup/recovery.h compares it with the store, and
 * releases it for its current leader epoch.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_RUNTIME_HOLDING_H
#define KLAMM_BROKER_RUNTIME_HOLDING_H

#include "broker/metadata/image.h"
#include "broker/replica/replicas.h"

struct broker;

/* Sets and returns p->is_held. Before each change of its role. */
bool holding_update(struct broker *b, struct partition *p, const struct partition_state *s);
/* The partition leads in a later turn. */
void holding_release(struct broker *b, struct partition *p);

/* Closes the log of a held partition on another thread, and keeps it closed. */
void holding_close(struct broker *b, struct partition *p);
/* Opens that log again in a later turn, or deletes it if the replica is gone. `p` may be NULL. */
void holding_reopen(struct broker *b, struct partition *p, struct log_dir *dir, const char *topic,
                    int32_t index);

#endif
