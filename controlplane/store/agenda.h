/* agenda - which clusters, or which nodes, need attention. A core: it performs no I/O.
 *
 * An item is due when it is marked, or when its one timer has expired. Due items are taken in the order of
 * their marks. Times are of the monotonic clock. */
#ifndef KLAMM_CONTROLPLANE_STORE_AGENDA_H
#define KLAMM_CONTROLPLANE_STORE_AGENDA_H

#include <stdint.h>

#include "common/list.h"

struct agenda_item {
    struct list member, marked;
    uint64_t mark;  /* the number of its mark; 0: it is not marked */
    int64_t due_ms; /* 0: it has no timer */
    size_t slot;    /* in `timers` */
};

struct agenda {
    struct list members, marked;
    size_t members_n;
    uint64_t marks;              /* the number of the newest mark */
    struct agenda_item **timers; /* a binary heap, the earliest first */
    size_t timers_n, timers_capacity;
    void (*wake)(void *ctx);     /* may be NULL; called when an item is marked while no other is */
    void *ctx;
};

void agenda_init(struct agenda *a);
void agenda_done(struct agenda *a);

/* A new item is marked. */
void agenda_add(struct agenda *a, struct agenda_item *item);
void agenda_remove(struct agenda *a, struct agenda_item *item);

/* An item that is already marked keeps its place. */
void agenda_mark(struct agenda *a, struct agenda_item *item);
void agenda_mark_all(struct agenda *a);
/* Replaces the item's timer; 0 clears it. */
void agenda_set_timer(struct agenda *a, struct agenda_item *item, int64_t due_ms);

/* Returns the next due item, without its mark and its timer, or NULL. */
struct agenda_item *agenda_take(struct agenda *a, int64_t now_ms);
/* Returns the milliseconds until an item is due: 0 if one is due now, and -1 if none will be. */
int64_t agenda_get_wait_ms(const struct agenda *a, int64_t now_ms);
/* Whether all items have been taken that were marked when `marks` had the value `mark`. */
bool agenda_has_passed(const struct agenda *a, uint64_t mark);

/* Returns each member in turn, or NULL if there is none. */
struct agenda_item *agenda_rotate(struct agenda *a);

#endif
