/* transport - how the copier reaches brokers. The program uses sockets, and the simulator a model. */
#ifndef KLAMM_REPLICATOR_COPY_TRANSPORT_H
#define KLAMM_REPLICATOR_COPY_TRANSPORT_H

#include "api/kafka/channel.h"
#include "api/replicator/spec.h"

/* Brokers answer in order, so fetches and produce requests, which can wait, have their own connection. A
 * backlog is fetched over several, starting with LANE_DATA. */
enum { FETCHERS = 3 };
enum lane { LANE_CONTROL, LANE_DATA, LANES = LANE_DATA + FETCHERS };

struct link_address {
    enum replicator_side side;
    enum lane lane;
    const char *host;
    uint16_t port;
};

struct transport {
    /* Starts to connect if necessary. Returns ERR_OK if the connection is up, ERR_AGAIN during the first
     * attempt, and otherwise the last failure. */
    err_t (*connect)(struct transport *t, const struct link_address *to, struct why *reterr);
    /* As kf_channel_call, after `connect` has succeeded. If it returns ERR_OK, `done` is called later. */
    err_t (*call)(struct transport *t, const struct link_address *to, const struct kf_call *call,
                  struct why *reterr);
    /* As kf_channel_take_input, while a response from `to` is being handled. */
    bool (*take_input)(struct transport *t, const struct link_address *to, const uint8_t *inside,
                       struct buf *ret);
    int64_t failed_logins[REPLICATOR_SIDES];
};

#endif
