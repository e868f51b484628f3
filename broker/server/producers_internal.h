/* producers_internal - what producers.c and producers_read.c share. */
#ifndef KLAMM_BROKER_SERVER_PRODUCERS_INTERNAL_H
#define KLAMM_BROKER_SERVER_PRODUCERS_INTERNAL_H

#include "broker/log/files/names.h"
#include "broker/server/producers.h"

/* `batch`: its bytes, if it is a control batch. Control batches that are no markers pass by. */
err_t producers_apply_head(struct partition *p, const struct head *h, const uint8_t *batch);
struct path producers_snapshot_path(const struct partition *p, int64_t offset);
/* The snapshot at `offset`; with a reader only when it is in memory. */
err_t producers_load_present(struct partition *p, int64_t offset);

#endif
