/* channel_internal - the state of a channel, shared by channel.c and channel_setup.c. */
#ifndef KLAMM_API_KAFKA_CHANNEL_INTERNAL_H
#define KLAMM_API_KAFKA_CHANNEL_INTERNAL_H

#include "api/kafka/channel.h"
#include "api/kafka/dialer.h"
#include "api/kafka/negotiate.h"
#include "common/threads/streams.h"

struct kf_channel {
    struct kf_channel_options o;
    char *client_id;
    struct dialer dialer;
    int64_t connect_deadline_ms;
    struct loop_watch watch;
    SSL *tls;                /* NULL: plain text */
    struct sasl_client *login; /* NULL: nobody asks who we are */
    struct loop_timer over;    /* polls for an OAuth token, and later ends the SASL session */
    struct loop_timer timer; /* connect, then the earliest deadline */
    struct kf_security *trust; /* NULL: the peer is checked only in the handshake */
    uint64_t trust_edition;
    struct loop_timer trust_timer;
    struct loop_task flush;
    bool dialled;            /* the socket is connected */
    bool connected, up, failed, *freed; /* freed: told when a callback frees the channel */
    int32_t next_correlation_id;
    struct list calls;
    struct output out;
    struct buf in;
    struct stream *stream;         /* NULL: the socket is served inline */
    struct stream_usage usage;
    struct stream_input *inputs;   /* from the thread and not yet processed; they precede `in` */
    struct stream_input *shared;   /* the one being processed */
    bool is_returning;             /* recalled, and its input has not been looked at since */
    bool stays_inline, has_ended;
    bool has_served; /* a call of the owner was answered */
    struct arena node_arena;
    struct buf node_bytes;
    struct kf_api_versions_response node;
};

/* Requests the API versions and logs in, on a channel that is connected. */
void kf_channel_begin_setup(struct kf_channel *c);
/* Sends one of those requests. */
void kf_channel_queue_setup(struct kf_channel *c, const struct kf_call *call, int16_t version);
/* Reports the channel as up, or as down after an error. Its owner may free it. */
void kf_channel_end_setup(struct kf_channel *c, err_t e, const char *reason);

#endif
