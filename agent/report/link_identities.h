/* link_identities - the node's copy of the installation's IAM identities (api/iam/entries.h).
 *
 * It is updated from the answers to polls (api/agent/messages.h), and kept in the journal AGENT_IAM_JOURNAL,
 * which the brokers and controllers read. A change is on disk before the rest of the answer is acted on. If
 * it cannot be written, the journal is deleted, so that no process starts with or confirms outdated
 * identities; running processes keep what they have loaded. For the polling thread only. */
#ifndef KLAMM_AGENT_REPORT_LINK_IDENTITIES_H
#define KLAMM_AGENT_REPORT_LINK_IDENTITIES_H

#include <jansson.h>

#include "common/err.h"
#include "common/fs.h"

struct link_identities;

/* Loads the journal, if there is one. `fs` is kept. */
struct link_identities *link_identities_new(struct fs *fs, const char *data_dir);
/* NULL is fine. Always returns NULL. */
struct link_identities *link_identities_free(struct link_identities *i);

/* Returns the member `identities` of a poll, as a new reference. */
json_t *link_identities_request(const struct link_identities *i);
/* Applies the member `identities` of an answer. ERR_AGAIN: more pages follow. ERR_CORRUPT: the copy differed
 * from klammd's and was discarded. ERR_IO: an outdated journal remains on disk. In each case, the caller
 * ignores the answer and polls again, so that no process confirms its revision. */
err_t link_identities_take(struct link_identities *i, const json_t *update, struct why *reterr);
/* Deletes the copy, once no process of the node uses it. */
void link_identities_drop(struct link_identities *i);

#endif
