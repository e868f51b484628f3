/* join_backup - carries the settings of klammd-backup.timer to a machine that joins.
 *
 * The files are found relative to klammd.yaml, as /etc/klamm/backup.passphrase and /etc/default/klammd are
 * to /etc/klamm/klammd.yaml. A machine has the hourly backup if it has the passphrase. */
#ifndef KLAMM_CONTROLPLANE_HA_SETUP_JOIN_BACKUP_H
#define KLAMM_CONTROLPLANE_HA_SETUP_JOIN_BACKUP_H

#include "common/buf.h"
#include "common/err.h"

struct schedule {
    struct buf passphrase; /* empty: there is no hourly backup */
    struct buf setting;    /* the line that sets KLAMMD_BACKUP_DIR; empty: none does */
};

/* Overwrites the passphrase. */
void schedule_done(struct schedule *s);
#define OWNED_SCHEDULE __attribute__((cleanup(schedule_done))) struct schedule

/* `ret` must be zero. Errors are those of fs_read_all. */
err_t schedule_read(const char *config_path, struct schedule *ret, struct why *reterr);
/* Writes the files, but does not start the timer. A KLAMMD_BACKUP_DIR that this machine sets is kept.
 * ERR_EXISTS: it has another passphrase, with which it could replace the backups in a shared directory. */
err_t schedule_write(const char *config_path, const struct schedule *s, struct why *reterr);

#endif
