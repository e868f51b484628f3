/* probe - a partition leader's answer to "how far behind is a consumer at this offset?".
 *
 * Probes travel in a ListOffsets request with the replica ID LAG_PROBE_REPLICA, in which a partition may be
 * repeated. Each `timestamp` holds lag_probe_encode's value. In the response, `offset` is the lag in records
 * and `timestamp` is the time of the first unconsumed record, or one of the constants below. `leader_epoch`
 * is LAG_PROBE_EPOCH, which distinguishes the result from that of a broker that does not know probes.
 *
 * Transaction markers and aborted records are not waiting to be consumed: they do not determine the time, and
 * the lag is 0 if nothing else remains.
 *
 * Only batch headers and the indexes of aborted transactions are read. The work is done in slices, and the
 * reactor never waits for a device. Owned by the reactor. */
#ifndef KLAMM_BROKER_LAG_PROBE_H
#define KLAMM_BROKER_LAG_PROBE_H

#include "api/kafka/msg/list_offsets.h"
#include "broker/log/files/preload.h"
#include "common/arena.h"

struct broker;

enum {
    LAG_PROBE_REPLICA = -1000,
    LAG_PROBE_EPOCH = -1000,
    LAG_ABORTED_BATCHES_MAX = 256, /* that one probe skips; the next one counts as unconsumed */
    LAG_PROBE_DISK_MS = 1000, /* after this time, a request uses only what is in the page cache */
    LAG_SLICE_NS = 250 * 1000,
    LAG_TIME_UNKNOWN = -1,
    LAG_TIME_UNCHANGED = -2, /* the probe had `time_known`, and its offset is still in the log */
};
#define LAG_TIME_MISSING INT64_MAX /* the record has no timestamp */

/* `time_known`: the caller already has the time of the record at `offset`, which saves a read. */
int64_t lag_probe_encode(int64_t offset, bool time_known);

/* The time of the first record at or after `offset` in the batch with this header, estimated by
 * interpolation. LAG_TIME_UNKNOWN if the batch has nothing for consumers. Pure. */
int64_t lag_batch_time(const uint8_t *header, int64_t offset);

struct lag_prober {
    struct broker *b;
    const struct kf_list_offsets_request *request;
    struct kf_list_offsets_response *response;
    void (*done)(struct lag_prober *p);
    struct arena *arena;
    struct loop_timer next_slice;
    struct preload_wait absent;
    int64_t disk_until_ms;
    int64_t spent_ns;         /* on the reactor, for the request quota */
    int32_t topic, partition; /* the current probe */
    int64_t scanned;          /* the offset up to which it has found no records */
    int aborted_n;            /* the aborted batches that it has skipped */
};

/* Calls `done` in a later turn, with p->response allocated in `a`. `request` is kept until then. */
void lag_prober_start(struct lag_prober *p, struct broker *b, const struct kf_list_offsets_request *request,
                      struct arena *a, void (*done)(struct lag_prober *p));
/* Also accepts a prober that is zeroed or has finished. */
void lag_prober_cancel(struct lag_prober *p);

#endif
