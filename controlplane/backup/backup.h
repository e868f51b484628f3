/* backup - `klammd backup` and `klammd restore`: all that a lost klammd needs to be there again, in one
 * sealed file (sealed.h, contents.h). docs/guides/backup.md is for who uses them.
 *
 *   B1  a backup is whole, read back from the disk, and under its name, or there is none: the one before
 *       stays
 *   B2  a restore changes nothing until all of the file was read and the store in it was opened; the store
 *       comes last, so where there is one, all else is there too
 *   B3  a store that is there is never written over */
#ifndef KLAMM_CONTROLPLANE_BACKUP_BACKUP_H
#define KLAMM_CONTROLPLANE_BACKUP_BACKUP_H

#include "common/err.h"
#include "common/fs.h"
#include "common/slice.h"

/* The command line behind `klammd`: "backup" or "restore" first. The program's exit code. */
int backup_command(int argc, char **argv);

/* klammd may run. ERR_NOT_FOUND: it has no store or no authority; or as sealed_create and store_copy.
 * ERR_STALE: the copy of a replicated klammd is not known to be current; `is_forced` backs it up anyway.
 * A backup of a current copy replaces the file `last-backup` in data_dir, whose age klammd reports.
 * `ret_said` is a sentence for people, which the caller frees. */
err_t backup_take(struct fs *fs, const char *file, const char *config_file, struct str passphrase,
                  bool is_forced, char **ret_said, struct why *reterr);

struct restore_options {
    struct fs *fs;
    const char *file;
    const char *config_file; /* made when it is not there; NULL: only the data is restored */
    const char *data_dir;    /* NULL: as klammd.yaml has it */
    const char *listen;      /* ADDRESS[:PORT] for klammd.yaml; NULL: as it has it */
    bool undo_revocations;   /* also restores access that was revoked after the backup */
};

struct sealed_reader;

/* `r` is unlocked. ERR_EXISTS: there is a store; ERR_BUSY: a klammd runs there; ERR_CORRUPT. */
err_t backup_restore(struct sealed_reader *r, const struct restore_options *o, char **ret_said,
                     struct why *reterr);
/* Removes what a restore that was killed has left; nobody else uses the directory. */
void backup_tidy(const char *data_dir);

#endif
