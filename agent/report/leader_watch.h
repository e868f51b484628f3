/* leader_watch - learns of a new leader among replicated klammds from a standby (api/agent/leader.h).
 *
 * It runs on a thread of its own, which is started when a klammd first reports a term. */
#ifndef KLAMM_AGENT_REPORT_LEADER_WATCH_H
#define KLAMM_AGENT_REPORT_LEADER_WATCH_H

#include "agent/report/http.h"
#include "agent/report/servers.h"

struct leader_watch;

/* `servers`, `identity` (see struct http_call) and the files that `call` names are kept. `moved` is called on
 * the watch's thread after another server has become the current one. Returns NULL if there is no thread to
 * be had. */
struct leader_watch *leader_watch_start(struct servers *servers, const struct http_call *call,
                                        const atomic_uint *identity, void (*moved)(void *ctx), void *ctx);
/* NULL is accepted. */
struct leader_watch *leader_watch_stop(struct leader_watch *w);

#endif
