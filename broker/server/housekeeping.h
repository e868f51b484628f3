/* housekeeping - what must happen now and then, and only when there is a reason.
 *
 * Checkpoints and deletion run on a background thread; retention, the space check and the eviction of an
 * Express broker on the reactor. An idle broker arms two timers, for retention and for producers that fell
 * silent. */
#ifndef KLAMM_BROKER_SERVER_HOUSEKEEPING_H
#define KLAMM_BROKER_SERVER_HOUSEKEEPING_H

#include <stdbool.h>
#include <stddef.h>

#include "common/err.h"

struct broker;
struct housekeeping;
struct partition;

struct eviction_round {
    bool may_list;  /* replicas whose segments are due ask the store about them */
    bool is_urgent; /* as in eviction_choose */
};

/* The work that belongs to higher layers. All members are required, and run on the reactor. */
struct house_hooks {
    void (*open_again)(struct broker *b);        /* retries the replicas of house_unopened */
    void (*note_retention)(struct partition *p); /* after each log_retain */
    /* Express only; broker/tiering/tiering_evict.h has their contracts. */
    bool (*evict)(struct broker *b, struct eviction_round round);
    bool (*is_evicting)(struct broker *b);
};

/* `hooks` is borrowed. */
struct housekeeping *house_new(struct broker *b, const struct house_hooks *hooks);
/* Waits for the background thread. Always returns NULL. */
struct housekeeping *house_free(struct housekeeping *h);

/* `n` bytes were appended: offsets want a checkpoint soon, free space a look now and then. */
void house_appended(struct housekeeping *h, size_t n);
/* An append failed: on ERR_NO_SPACE the space is watched until appends may go on. */
void house_refused(struct housekeeping *h, err_t e);
/* A replica could not be opened for want of space: tried again until none is left. */
void house_unopened(struct housekeeping *h);
/* Or because the name of its directory was taken, which is free now: tried again at once. */
void house_name_free(struct housekeeping *h);
/* Applies retention to one replica now, instead of in the next round. */
void house_retain(struct housekeeping *h, struct partition *p);
/* Files wait for deletion. */
void house_sweep(struct housekeeping *h);
/* The background thread writes checkpoints now. */
void house_checkpoint(struct housekeeping *h);

#endif
