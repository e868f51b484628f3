/* extent - how far a log that cannot be opened once extended.
 *
 * The controller compares this with the other replicas before it replaces the last eligible one
 * (broker/controller/ends_ask.c). Reads the newest segment completely and changes nothing. */
#ifndef KLAMM_BROKER_LOG_DIR_EXTENT_H
#define KLAMM_BROKER_LOG_DIR_EXTENT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/fs.h"

struct log_extent {
    int64_t end;   /* one past the last offset */
    int32_t epoch; /* leader epoch of the last offset; -1 if unknown */
};

/* The higher of `checkpointed_end` and, with `counts_batches`, the end of the last valid batch in `dir`. */
struct log_extent log_find_extent(struct fs *fs, const char *dir, int64_t checkpointed_end,
                                  bool counts_batches);

#endif
