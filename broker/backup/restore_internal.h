/* restore_internal - shared by restore*.c. */
#ifndef KLAMM_BROKER_BACKUP_RESTORE_INTERNAL_H
#define KLAMM_BROKER_BACKUP_RESTORE_INTERNAL_H

#include "broker/backup/restore.h"
#include "broker/backup/restore_plan.h"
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

#endif
