/* client - calls etcd's JSON gateway (API v3, etcd 3.4 or newer) over libcurl.
 *
 * A call blocks, and tries one endpoint after the other until one responds or the deadline passes. A request
 * can therefore be applied more than once, even after the call has returned, so every write must be
 * idempotent or conditional. A client belongs to one thread. The time that one attempt may take is derived
 * from etcd.lease.
 *
 * All clients of a process use one etcd cluster: the first that responds, until etcd_select_cluster chooses
 * another. An endpoint of another cluster counts as unreachable, although it may have applied the request. */
#ifndef KLAMM_CONTROLPLANE_ETCD_CLIENT_H
#define KLAMM_CONTROLPLANE_ETCD_CLIENT_H

#include <jansson.h>
#include <stdatomic.h>
#include <stdint.h>

#include "common/err.h"
#include "common/mem.h"
#include "controlplane/config/etcd.h"

/* A format for the IDs of an endpoint's cluster and of the selected one. */
#define ETCD_OTHER_CLUSTER "it belongs to the etcd cluster %llx, but klammd uses %llx"

struct etcd;

/* `config` is kept. Call curl_global_init first. */
struct etcd *etcd_new(const struct etcd_config *config);
/* NULL is accepted. */
struct etcd *etcd_free(struct etcd *e);
DEFINE_OWNED(etcd)

const struct etcd_config *etcd_get_config(const struct etcd *e);
/* A call ends within a second once `*stop` is true. `stop` is kept. */
void etcd_stop_on(struct etcd *e, const atomic_bool *stop);
/* When the last attempt ended, by the monotonic clock. Safe from any thread. */
int64_t etcd_get_activity_ms(const struct etcd *e);

/* The ID of the cluster in use; 0: none has responded yet. */
uint64_t etcd_get_cluster(const struct etcd *e);
void etcd_select_cluster(struct etcd *e, uint64_t cluster);
/* Returns the cluster ID in the header of a response, or 0. */
uint64_t etcd_read_cluster(const json_t *response);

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
/* One attempt at one endpoint, which may be of any cluster and need not have a quorum. `request` may be NULL.
 */
err_t etcd_call_endpoint(struct etcd *e, unsigned endpoint, const char *path, const json_t *request,
                         int64_t timeout_ms, json_t **ret, struct why *reterr);
/* Likewise for a streaming call, which may last for as long as data arrives. `take` gets the `result` of each
 * message, and its error ends the call. */
err_t etcd_stream_endpoint(struct etcd *e, unsigned endpoint, const char *path,
                           err_t (*take)(void *ctx, const json_t *result, struct why *reterr), void *ctx,
                           struct why *reterr);
/* The endpoint's wall clock in its last response, to the second; 0: unknown. */
int64_t etcd_get_date_ms(const struct etcd *e);
/* The same for any libcurl handle: call it before each transfer, which then sets `date_ms`. */
void etcd_capture_date(void *curl, int64_t *date_ms);

/* Reads a 64-bit member, which the gateway writes as a string and omits if it is 0. */
int64_t etcd_get_number(const json_t *o, const char *member);
json_t *etcd_make_number(int64_t number);
/* Member and cluster IDs use all 64 bits. */
uint64_t etcd_get_id(const json_t *o, const char *member);
json_t *etcd_make_id(uint64_t id);

#endif
