/* book - what the brokers of a cluster must know of users, roles and keys (api/iam/book.h), made of
 * the store. The keys of klammd.yaml are in it, as users who may do everything.
 *
 *   seen = book_revision(s, now);            cheap: ask it as often as you like
 *   if (seen != delivered) book_write(...);  for each cluster */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_BOOK_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_BOOK_H

#include "common/buf.h"
#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

/* Grows whenever a book's content would be another: with each change of an identity or a cluster's
 * policy, at the start of each day (UTC), as keys sign for days, and with each start of klammd. */
int64_t book_revision(const struct store *s, int64_t now_ms);

/* Appends the text. A key whose secret klammd cannot unseal is left out and logged. As seal_key
 * when there is nothing to unseal with: `ret` stays as it is. */
err_t book_write(struct store *s, const struct config *config, const struct cluster *c,
                 int64_t now_ms, struct buf *ret, struct why *reterr);

#endif
