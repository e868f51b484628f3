/* refusal - the answer to what a client may not do, made from the request by the tables of both.
 *
 * An answer names what was asked for: each topic, each partition, each group has an error of its own.
 * Requests and responses of Kafka mirror each other, so one function can write them all: an array of
 * the response stands for the request's array of the same name, or else for its first one, and fields
 * that name things are taken over. */
#ifndef KLAMM_BROKER_SECURITY_REFUSAL_H
#define KLAMM_BROKER_SECURITY_REFUSAL_H

#include "api/kafka/api_keys.h"
#include "common/arena.h"

/* A response with `error` at each thing that `request` names, in `a`; its texts are the request's. Where
 * the response has an error of its own, that is set, and things are named only with `each`. */
void *refusal_new(struct arena *a, const struct kf_api *api, int16_t version, const void *request,
                  int16_t error, bool each);
/* Adds the items of all arrays in `from` to those of `to`, both responses of `api` in `a`. */
void refusal_merge(struct arena *a, const struct kf_api *api, void *to, const void *from);
/* "Topic authorization failed."; NULL for an error that is of another kind. */
const char *refusal_text(int16_t error);

#endif
