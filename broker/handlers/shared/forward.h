/* forward - what only the active controller decides: the client's own bytes in an
 * Envelope there, its answer back to the client. */
#ifndef KLAMM_BROKER_HANDLERS_SHARED_FORWARD_H
#define KLAMM_BROKER_HANDLERS_SHARED_FORWARD_H

#include <stdint.h>

#include "common/slice.h"

struct broker;
struct request;

/* The controller's answer to a request that this broker wrote, decoded into the request's arena; NULL when
 * there is none to be had, and the connection is closed behind the call. */
typedef void (*forward_answer)(void *ctx, struct request *r, void *response);

/* Sends `message`, of the API and in the version of `r`, in the client's name; `done` answers the client.
 * `message` is borrowed for the call, `ctx` kept until `done` or the client's going. */
void forward_message(struct broker *b, struct request *r, const void *message, forward_answer done,
                     void *ctx);

/* What became of topics that were asked for: `made` NULL when there was no answer. Borrowed. */
struct kf_create_topics_request;
struct kf_create_topics_response;
typedef void (*topics_made)(struct broker *b, const struct str *names, int32_t n,
                            const struct kf_create_topics_response *made);

/* Asks the controller to make topics, in the client's name, which may go meanwhile. Each once at a
 * time. `done` may be NULL. */
void forward_create_topics(struct broker *b, const struct request *r,
                           const struct kf_create_topics_request *q, topics_made done);
/* Asks the controller to make a topic with the cluster's defaults, in the client's name;
 * nobody waits for the answer. Once per topic at a time. */
void forward_create_topic(struct broker *b, const struct request *r, struct str topic);
/* To the active controller in an Envelope, its answer back to the client. */
void api_forward(struct broker *b, struct request *r);

#endif
