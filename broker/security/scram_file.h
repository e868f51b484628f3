/* scram_file - users of SCRAM-SHA-512 that a file names (klamm.scram.file), beside those of the
 * metadata log.
 *
 *   {"users": {"alice": {"salt": "...", "storedKey": "...", "serverKey": "...", "iterations": 4096}}}
 *
 * The three texts are base64; no password is in it. The file is looked at with every login, so
 * whoever replaces it by rename has changed who gets in. One that does not read is told in the log,
 * and what was read before counts. For one thread. */
#ifndef KLAMM_BROKER_SECURITY_SCRAM_FILE_H
#define KLAMM_BROKER_SECURITY_SCRAM_FILE_H

#include "broker/security/sasl_scram.h"

enum { SCRAM_FILE_BYTES_MAX = 16 << 20 };

struct scram_file;

/* `path` is copied. The file need not be there yet: then it has no users. */
struct scram_file *scram_file_new(const char *path);
/* NULL is fine; returns NULL. */
struct scram_file *scram_file_free(struct scram_file *f);

/* Reloads the file if it has changed. `ret_edition` grows with each load. Returns an error while the users in
 * force are not those of the current file. */
err_t scram_file_refresh(struct scram_file *f, uint64_t *ret_edition);

/* False: it does not name the user. What is found lies in `a`. */
bool scram_file_find(struct scram_file *f, struct str name, struct arena *a,
                     struct scram_credential *ret);

#endif
