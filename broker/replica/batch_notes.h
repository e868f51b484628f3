/* batch_notes - what a network thread learns about a Produce request while its bytes are in the cache.
 *
 * An uncompressed batch that is sound in itself gets a note, with which client_batch_check applies the
 * topic's rules without reading the records again. All other batches are checked in full later. Pure. */
#ifndef KLAMM_BROKER_REPLICA_BATCH_NOTES_H
#define KLAMM_BROKER_REPLICA_BATCH_NOTES_H

#include "api/kafka/record_walk.h"
#include "common/buf.h"

/* Appends the notes on `frame`, a request of any kind without its size. The frames of one `notes` must come
 * in the order of their addresses. Takes time in proportion to the frame's size. */
void batch_notes_add(struct slice frame, struct buf *notes);
/* The value of client_batch_place.summary for the field `records`; NULL if it has no note. */
const struct record_walk *batch_notes_find(const struct buf *notes, struct slice records);

#endif
