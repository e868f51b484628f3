/* session - a blocking client for a whole cluster, for the threads that synchronize topics and groups.
 *
 * It keeps one connection per broker, connects when needed, and drops a connection that has failed. Each call
 * is one attempt with a timeout: the caller retries in its next round. Responses live in the caller's arena,
 * and their error codes are the caller's to read. A session belongs to one thread.
 *
 * Any call can fail with ERR_UNAUTHENTICATED (a login or a certificate was refused, by either end),
 * ERR_INVALID (the broker belongs to another cluster) or ERR_UNSUPPORTED (it lacks the API). Other errors
 * mean that the broker is unavailable. */
#ifndef KLAMM_REPLICATOR_ADMIN_SESSION_H
#define KLAMM_REPLICATOR_ADMIN_SESSION_H

#include "api/kafka/msg/metadata.h"
#include "replicator/shared/settings.h"

enum { SESSION_ANY_NODE = -1, SESSION_CONTROLLER = -2 };

struct session;

struct session *session_new(enum replicator_side side);
/* NULL is fine; returns NULL. */
struct session *session_free(struct session *s);
/* Takes a reference. New connections use these settings. Call it before the first request. */
void session_use(struct session *s, struct settings *settings);

/* Describes `topics`, or all topics if `topics_n` is -1, and updates the list of brokers. Never creates a
 * topic. ERR_INVALID if the cluster's id is not the configured one. */
err_t session_metadata(struct session *s, const struct str *topics, int32_t topics_n, struct arena *a,
                       const struct kf_metadata_response **ret, struct why *reterr);
/* As kf_client_call, to a broker that session_metadata or session_find_coordinator has returned. */
err_t session_call(struct session *s, int32_t node, int16_t api_key, int16_t version_max, const void *msg,
                   struct arena *a, const void **ret, struct why *reterr);
/* As kf_client_version. Connects if necessary, and returns -1 if that fails. */
int16_t session_version(struct session *s, int32_t node, int16_t api_key);
/* ERR_FORBIDDEN if the group is not authorized; ERR_AGAIN while it has no coordinator. */
err_t session_find_coordinator(struct session *s, struct str group, int32_t *ret_node, struct why *reterr);

#endif
