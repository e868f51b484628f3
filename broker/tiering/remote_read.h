/* remote_read - serves the records below a tiered log's local start, without waiting for the object store.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_TIERING_REMOTE_READ_H
#define KLAMM_BROKER_TIERING_REMOTE_READ_H

#include "broker/replica/replicas.h"
#include "common/arena.h"

struct broker;

/* The first four members are the request. */
struct remote_read {
    int64_t offset; /* between the log start and the local start; advanced past offsets without records */
    int64_t limit;  /* no batch begins at or above it */
    size_t max_bytes;
    bool at_least_one;
    /* The records are being loaded, and the partition's readers are woken when they arrive. If the cache is
     * full or the quota is exhausted, the reader must try again by itself. */
    bool is_pending;
    struct slice batches; /* valid until the end of the loop's turn */
    struct slice aborted; /* in the arena: the aborted transactions that overlap them */
};

/* Returns a Kafka error. If r->offset has reached the local start afterwards, the caller reads the local log.
 * `a` is NULL if the aborted transactions are not needed. */
int16_t remote_read(struct partition *p, struct remote_read *r, struct arena *a);
/* remote.fetch.max.wait.ms */
int64_t remote_read_wait_ms(const struct broker *b);

/* Finds the first remote record at or after `timestamp`. The caller zeroes the other members. */
struct remote_search {
    int64_t timestamp;
    int64_t from; /* offsets below it have been ruled out */
    int64_t found_offset, found_timestamp; /* -1: no record below the local start matches */
    struct search_task *task;
};

/* False: it must be called again after a pause. Otherwise sets `ret_error` to a Kafka error. */
bool remote_search_step(struct partition *p, struct remote_search *s, int16_t *ret_error);
/* After every search, finished or not. */
void remote_search_done(struct remote_search *s);
/* An offset at or below the first remote record at or after `timestamp`, found without a request. It is at
 * least the local start if no remote record matches. */
int64_t remote_search_bound(struct partition *p, int64_t timestamp);
/* remote.list.offsets.request.timeout.ms */
int64_t remote_search_timeout_ms(const struct broker *b);

#endif
