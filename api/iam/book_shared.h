/* book_shared - the identities of a book (book.h) as entries (entries.h) that all clusters share. Pure.
 *
 *   key/ID                 an element of the book's "keys"
 *   user/NAME, role/NAME   an element of "principals". "policies" has only its inline policies. It may also
 *                          have "attached": [ARN], "groups": [NAME] and "boundaryArn".
 *   admin/ID               the principal of an administrator key, unless a user has the same ARN
 *   group/NAME             {"policies": [DOCUMENT], "attached": [ARN]}
 *   policy/NAME            {"arn": ARN, "policies": [DOCUMENT]}; aws-policy/NAME for AWS's managed policies
 *
 * Names are in lower case, and IDs are not. An entry is parsed when it is first used, and again only after it
 * changes. An identity that depends on an unreadable entry, or whose boundary is missing, does not exist. */
#ifndef KLAMM_API_IAM_BOOK_SHARED_H
#define KLAMM_API_IAM_BOOK_SHARED_H

#include "api/iam/book.h"
#include "api/iam/entries.h"

/* Appends "KIND/NAME". */
void iam_shared_name(const char *kind, struct str name, struct buf *ret);
/* Appends the entry name for the ARN of a user, a role or a policy; nothing for any other text. */
void iam_shared_name_of_arn(struct str arn, struct buf *ret);

/* The following results are borrowed until `e` changes, and NULL if there is no such entry. */
const json_t *iam_shared_key(struct iam_entries *e, struct str id);
const json_t *iam_shared_principal(struct iam_entries *e, struct str arn);
const json_t *iam_shared_role(struct iam_entries *e, struct str account, struct str name);

/* Sets the policies and the boundary of `ret` for a principal. The caller frees the array `ret->policies`,
 * but not the policies. Returns false, and sets nothing, if the identity does not exist (see above). */
bool iam_shared_policies(struct iam_entries *e, const json_t *principal, struct iam_identity *ret);

/* Appends the members "keys" and "principals" of a self-contained book, for programs that cannot read a
 * journal. Quoted as a JSON string, they take at most `limit` bytes. Returns the number of principals that
 * were left out to achieve that. Administrators go in first, then users with keys, roles, and other users. */
size_t iam_shared_expand(struct iam_entries *e, size_t limit, struct buf *ret);

#endif
