/* restore_internal - shared by restore*.c. */
#ifndef KLAMM_BROKER_BACKUP_RESTORE_INTERNAL_H
#define KLAMM_BROKER_BACKUP_RESTORE_INTERNAL_H

#include "broker/backup/restore.h"
#include "broker/backup/restore_plan.h"
#include "broker/log/log_dir.h"
#include "broker/point/point_reader.h"

struct restore {
    const struct config *config;
    struct arena arena;
    uint8_t key[SECTION_KEY_BYTES];
    struct point_place place;
    struct point_reader *reader;
    struct restore_plan plan;
    struct buf records;
};

/* A partition that this broker downloads. */
struct restored_log {
    const struct restore_partition *planned;
    struct log_config config;
    struct pack_position position;
    const struct point_partition *stored;
    struct log_dir *dir;
    struct log *log;
    int64_t next;      /* the records below it have been written */
    struct txns *txns; /* NULL unless it belongs to __transaction_state */
};

/* --- restore_log.c: each is called for one log, on any thread, in this order --- */

/* Creates the log, with all that the segment objects contribute. */
err_t restore_begin_log(const struct restore *r, struct restored_log *l, struct why *reterr);
/* Appends the records of an extent, unless they are not the next ones. Changes `batches`. */
err_t restore_append_extent(struct restored_log *l, const struct pack_extent *x, uint8_t *batches,
                            struct why *reterr);
err_t restore_end_log(const struct restore *r, struct restored_log *l, struct why *reterr);

#endif
