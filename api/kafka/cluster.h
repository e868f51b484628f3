/* cluster - a blocking client for a whole Kafka cluster, for one thread that runs no loop.
 *
 * It keeps one connection (client.h) per broker, connects when needed, and drops a connection that has
 * failed. A request is sent at most once, with a timeout: retries are the caller's. Responses live in the
 * caller's arena, and their error codes are the caller's to read.
 *
 * Any call can fail with ERR_UNAUTHENTICATED (a login or a certificate was refused, by either end),
 * ERR_INVALID (the broker belongs to another cluster) or ERR_UNSUPPORTED (it lacks the API). Other errors
 * mean that the broker is unavailable. */
#ifndef KLAMM_API_KAFKA_CLUSTER_H
#define KLAMM_API_KAFKA_CLUSTER_H

#include "api/kafka/client.h"
#include "api/kafka/msg/metadata.h"

/* In place of a broker's id. KF_ANY_BROKER stays with one broker until its connection fails. */
enum { KF_ANY_BROKER = -1, KF_CONTROLLER = -2 };

struct kf_node {
    int32_t id; /* KF_ANY_BROKER for a bootstrap address */
    char *host;
    uint16_t port;
    struct kf_client *client; /* NULL: not connected */
};

struct kf_cluster_options {
    const struct kf_security *security; /* kept; NULL: plaintext */
    const char *cluster_id;             /* kept; NULL: any */
    int64_t timeout_ms;                 /* for connecting, and for each request */
    bool checks_connections;            /* each new one must answer Metadata, with `cluster_id` */
    bool uses_only_bootstrap;           /* KF_ANY_BROKER tries no other address */
};

struct kf_cluster {
    struct kf_cluster_options o; /* may be changed between calls; open connections are unaffected */
    struct kf_node *nodes;       /* read-only: the bootstrap addresses, then the known brokers */
    size_t nodes_n, bootstrap_n;
    /* private */
    struct kf_node any;
    int32_t controller;
    size_t next_node;
};

/* Add a bootstrap address before the first request. */
struct kf_cluster *kf_cluster_new(const struct kf_cluster_options *o);
/* NULL is fine; returns NULL. */
struct kf_cluster *kf_cluster_free(struct kf_cluster *c);
/* Closes all connections, and forgets all addresses. */
void kf_cluster_reset(struct kf_cluster *c);

/* Only while no broker is known. `host` is copied. */
void kf_cluster_add_bootstrap(struct kf_cluster *c, struct str host, uint16_t port);
/* Adds a broker, or updates its address. Ignores an invalid id or address. */
void kf_cluster_add_broker(struct kf_cluster *c, int32_t id, struct str host, int32_t port);
/* NULL if the broker is unknown. */
struct kf_node *kf_cluster_find_broker(const struct kf_cluster *c, int32_t id);

/* Describes `topics`, or all topics if `topics_n` is -1, and replaces the known brokers and the controller.
 * Never creates a topic. ERR_INVALID if the cluster's id is not the configured one. */
err_t kf_cluster_metadata(struct kf_cluster *c, const struct str *topics, int32_t topics_n, struct arena *a,
                          const struct kf_metadata_response **ret, struct why *reterr);
/* Adds the coordinator to the known brokers. ERR_FORBIDDEN if the group is not authorized; ERR_AGAIN while it
 * has no coordinator. */
err_t kf_cluster_find_coordinator(struct kf_cluster *c, struct str group, int32_t *ret_node,
                                  struct why *reterr);
/* As kf_client_call, to a known broker. While the controller is unknown, any broker gets its requests. */
err_t kf_cluster_call(struct kf_cluster *c, int32_t node, int16_t api_key, int16_t version_max,
                      const void *msg, struct arena *a, const void **ret, struct why *reterr);
/* As kf_client_version. Connects if necessary, and returns -1 if that fails. */
int16_t kf_cluster_version(struct kf_cluster *c, int32_t node, int16_t api_key);

#endif
