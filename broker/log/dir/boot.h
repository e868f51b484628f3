/* boot - whether the machine has been started anew since a directory was last recovered, and which
 * processes wrote there.
 *
 *   DIR/.boot_id     line 1   the kernel's boot id, a uuid
 *                    line 2   a broker epoch and an incarnation, Kafka's text of a uuid; may be missing
 *                    klamm's own file, Apache Kafka passes over it
 *
 * What a dead process wrote is in the page cache as long as the machine goes on: damage found then is
 * damage, and whoever was in sync still has everything. After a new start of the machine, pages that were
 * never flushed may be missing in any order, with good batches behind them: then they are cut, as after
 * every power cut.
 *
 * An incarnation is a broker's process as the controllers know it, its epoch their answer when it
 * registers. A process that dies before that answer leaves its incarnation to the next one: only the
 * controllers know whether it was registered, and they answer the same incarnation with the same epoch. */
#ifndef KLAMM_BROKER_LOG_DIR_BOOT_H
#define KLAMM_BROKER_LOG_DIR_BOOT_H

#include "common/fs.h"
#include "common/uuid.h"

/* True when the machine was started since boot_note, and when that cannot be told. */
bool boot_changed(struct fs *fs, const char *dir);
/* All logs in `dir` are recovered. Durable; nothing is written when it says so already. */
err_t boot_note(struct fs *fs, const char *dir);
/* What was written here may be lost though the machine goes on: the device has refused some. The next
 * start takes it for one after a power cut. */
err_t boot_forget(struct fs *fs, const char *dir);

struct boot_run {
    int64_t epoch;      /* of the last process that was registered; -1: not known, or not whole */
    struct uuid asking; /* the incarnation that has asked for the next one; zero: none has */
};

struct boot_run boot_run_read(struct fs *fs, const char *dir);
/* Not flushed: a new start of the machine makes it worthless. */
err_t boot_run_write(struct fs *fs, const char *dir, const struct boot_run *run);

#endif
