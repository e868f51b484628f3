/* client - calls etcd's JSON gateway (API v3, etcd 3.4 or newer) over libcurl.
 *
 * A call blocks, and tries one endpoint after the other until one responds or the deadline passes. A request
 * can therefore be applied more than once, even after the call has returned, so every write must be
 * idempotent or conditional. A client belongs to one thread. */
#ifndef KLAMM_CONTROLPLANE_ETCD_CLIENT_H
#define KLAMM_CONTROLPLANE_ETCD_CLIENT_H

#include <jansson.h>
#include <stdatomic.h>
#include <stdint.h>

#include "common/err.h"
#include "common/mem.h"
#include "controlplane/config/etcd.h"

struct etcd;

/* `config` is kept. Call curl_global_init first. */
struct etcd *etcd_new(const struct etcd_config *config);
/* NULL is accepted. */
struct etcd *etcd_free(struct etcd *e);
DEFINE_OWNED(etcd)

const struct etcd_config *etcd_get_config(const struct etcd *e);
/* No further attempt starts once `*stop` is true. `stop` is kept. */
void etcd_stop_on(struct etcd *e, const atomic_bool *stop);

/* Posts `request` to a path such as "/v3/kv/range". `deadline_ms` is a time of the monotonic clock; one
 * attempt is made even if it has passed. The caller owns `*ret`.
 *
 *   ERR_UNREACHABLE  no member with a quorum responded; the outcome of a write is unknown
 *   ERR_NO_SPACE     etcd's database has reached its quota
 *   ERR_STALE        the requested revision has been compacted
 *   ERR_NOT_FOUND    the lease does not exist
 *   ERR_INVALID      etcd refused the request for another reason */
err_t etcd_call(struct etcd *e, const char *path, const json_t *request, int64_t deadline_ms, json_t **ret,
                struct why *reterr);
/* One attempt at one endpoint, which needs no quorum. */
err_t etcd_call_endpoint(struct etcd *e, unsigned endpoint, const char *path, json_t **ret,
                         struct why *reterr);

/* Reads a 64-bit member, which the gateway writes as a string and omits if it is 0. */
int64_t etcd_get_number(const json_t *o, const char *member);
json_t *etcd_make_number(int64_t number);

#endif
