/* servers - where klammd may be, and which klammd counts.
 *
 * Known are the URLs of --server, in their order, and behind them those that klammd told last (agents.urls
 * in klammd.yaml), which are kept in <identity>/klammd.json. One is current; the others have their turn
 * when it does not answer.
 *
 * A klammd that was restored from a backup has a higher generation than the lost one, and says so with a
 * proof that any klammd of the same authority can check. The highest that was heard of is kept:
 *
 *   G1  what a klammd of a lower one wants is not heeded
 *   G2  every klammd that is called is told the highest: a lower one knows then that it does not count
 *
 * Safe from any thread. */
#ifndef KLAMM_AGENT_REPORT_SERVERS_H
#define KLAMM_AGENT_REPORT_SERVERS_H

#include <jansson.h>
#include <stdbool.h>

#include "common/err.h"
#include "common/mem.h"

enum { SERVERS_MAX = 16 };

struct servers;

/* `list`: "https://host:port[,https://host:port...]". ERR_INVALID names the one that is none. */
err_t servers_new(const char *list, const char *identity_dir, struct servers **ret, struct why *reterr);
/* NULL is fine. */
struct servers *servers_free(struct servers *s);
DEFINE_OWNED(servers)

/* The current one with `path` behind it: the caller's text. `*ret_at` is for servers_failed. */
char *servers_url(struct servers *s, const char *path, unsigned *ret_at);
/* The next one is current, unless that was changed since. True when there is another one. */
bool servers_failed(struct servers *s, unsigned at);
/* How often another one became the current one. */
unsigned servers_changes(struct servers *s);
/* The n-th of all, from 0 on; NULL: there are no more. */
char *servers_nth(struct servers *s, unsigned n, const char *path);

/* Adds the highest generation to what is said to a klammd. */
void servers_tell(struct servers *s, json_t *body);
/* Of an answer of a klammd: false when it does not count (G1). Else its generation and its URLs are kept.
 */
bool servers_heard(struct servers *s, const json_t *answer);

/* The rest is for replicated klammds (api/agent/leader.h). Returns the highest term, or 0 for a single
 * klammd. */
int64_t servers_get_term(struct servers *s);
/* Adds the position of the last poll response, if any has had one, to a poll. */
void servers_add_position(struct servers *s, json_t *poll);
/* Makes the leader that {leader, term} names the current server, if its term is new. Returns whether that
 * changed the current server. */
bool servers_follow_leader(struct servers *s, const json_t *hint);
/* Returns one of the servers that klammd has listed, chosen by `turn`, with `path`; NULL if there is
 * none. The caller frees it. */
char *servers_pick_listed(struct servers *s, unsigned turn, const char *path);

#endif
