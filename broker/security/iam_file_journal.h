/* iam_file_journal - follows the journal of identities that a book names (api/iam/entries.h).
 *
 * The writer either appends to the file or replaces it by a rename. After an append, only the new bytes are
 * read. No JSON is parsed here, so even a replaced file is read quickly. For one thread. */
#ifndef KLAMM_BROKER_SECURITY_IAM_FILE_JOURNAL_H
#define KLAMM_BROKER_SECURITY_IAM_FILE_JOURNAL_H

#include "api/iam/entries.h"
#include "common/err.h"

struct iam_journal;

struct iam_journal *iam_journal_new(void);
/* NULL is fine. Always returns NULL. */
struct iam_journal *iam_journal_free(struct iam_journal *j);

/* Reads what is new in the file. After an error, the entries are unchanged. */
err_t iam_journal_read(struct iam_journal *j, const char *path, bool *ret_changed, struct why *reterr);
/* Valid until iam_journal_read reports a change. Empty until a file has been read. */
struct iam_entries *iam_journal_entries(struct iam_journal *j);

#endif
