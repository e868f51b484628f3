/* iam_file - the book of identities on disk (klamm.iam.file), read anew when it changes.
 *
 * Who writes it puts a whole file in its place by rename. One that does not read is told in the log,
 * and the book before it stays. If the book names a journal, that file is followed too; until it can be read,
 * the book has no identities. For one thread. */
#ifndef KLAMM_BROKER_SECURITY_IAM_FILE_H
#define KLAMM_BROKER_SECURITY_IAM_FILE_H

#include "api/iam/book.h"

enum { IAM_LOOK_MS = 250 }; /* the file is looked at no more often */

struct iam_file;

/* ERR_IO, ERR_NOT_FOUND, and those of iam_book_parse. */
err_t iam_file_new(const char *path, struct iam_file **ret, struct why *reterr);
/* NULL is fine. Always returns NULL. */
struct iam_file *iam_file_free(struct iam_file *f);
DEFINE_OWNED(iam_file)

/* The book of now, until the next call. `now_ms` is monotonic. `ret_edition` grows with each new book. */
const struct iam_book *iam_file_book(struct iam_file *f, int64_t now_ms, uint64_t *ret_edition);
/* Looks for changes now, which may invalidate the book: call iam_file_book before using it again. Returns an
 * error as long as the book in use is not the one on disk. */
err_t iam_file_refresh(struct iam_file *f);

#endif
