/* link - a channel (channel.h) that is dialed again whenever its owner needs it.
 *
 * The owner wakes the link, now or after a pause. The link connects if necessary, and calls `ready` once
 * requests can be sent. After a failure it stays idle until it is woken again, so the owner decides on pauses
 * and on when to give up. Embedded in its owner, and used on one loop. Callbacks may wake or close the link.
 * Unlike a channel's, they can run from within kf_link_wake and kf_link_call. */
#ifndef KLAMM_API_KAFKA_LINK_H
#define KLAMM_API_KAFKA_LINK_H

#include "api/kafka/channel.h"

struct kf_link {
    /* As in kf_channel_options, but kept, and read at each dial. */
    struct loop *loop;
    const char *host;
    uint16_t port;
    const struct kf_security *security;
    const char *client_id;
    int64_t connect_timeout_ms;

    bool (*choose_address)(void *ctx); /* optional: runs before each dial; false cancels the dial */
    void (*ready)(void *ctx);
    void (*connected)(void *ctx); /* optional: replaces `ready` when the connection is new */
    /* Optional: the dial failed, the connection ended, or a request could not be sent. The connection stays
     * open only in the last case. */
    void (*failed)(void *ctx);
    void *ctx;

    /* The rest starts as zeros, and is read-only for the owner. */
    struct kf_channel *channel; /* NULL: neither connecting nor connected */
    err_t error;                /* with `reason`, the last failure */
    struct why reason;
    struct loop_timer timer;
};

/* Does nothing while the link is connecting. */
void kf_link_wake(struct kf_link *l);
/* Replaces an earlier schedule. */
void kf_link_wake_in(struct kf_link *l, int64_t ms);
/* Sends `msg` in the newest common version, on a link that is ready. `done` gets the link's `ctx`. If it gets
 * an error, `failed` follows, so most owners ignore that call. */
void kf_link_call(struct kf_link *l, int16_t api_key, const void *msg, int64_t timeout_ms, kf_done_fn done);
/* Drops the connection, the open calls and the schedule, without callbacks. The link can be woken again. */
void kf_link_close(struct kf_link *l);

#endif
