/* prepared - the descriptor of the next segment's file, which chore_prepare (chores.h) creates ahead of time.
 *
 * The file stays open only while the log is in use and the cache has room for it (file_cache_reserve).
 * On the log's thread, except prepared_path. */
#ifndef KLAMM_BROKER_LOG_PREPARED_H
#define KLAMM_BROKER_LOG_PREPARED_H

#include "broker/log/log.h"
#include "broker/log/files/names.h"

struct path prepared_path(const char *dir);
/* The caller owns the new descriptor. */
err_t prepared_open(struct log *l, int *ret_fd);
/* Closes log.prepared_fd, if it is open. */
void prepared_close(struct log *l);
/* Whether a roll can open the file, and the active segment's indexes, without waiting for the device. If
 * not, the log is unprepared again. */
bool prepared_check(struct log *l);

#endif
