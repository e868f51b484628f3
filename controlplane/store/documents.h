/* documents - the JSON documents of the store, by kind and name.
 *
 * Each kind has its own map, revision and watcher, and declares which clusters and nodes a change marks
 * (marks.h). All kinds share the table `resource`, whose ID is the kind's prefix followed by the name. The
 * module that owns a kind describes its members. */
#ifndef KLAMM_CONTROLPLANE_STORE_DOCUMENTS_H
#define KLAMM_CONTROLPLANE_STORE_DOCUMENTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct store;

/* The columns are the kind, the form of its names, its prefix, and what a change marks.
 *
 *   SINGLE  one document, whose name is ""
 *   NAMED   any names
 *   ARN     the name is the whole ID, an ARN. The prefix column has its service and, after a space, the start
 *           of its resource part
 *   OTHER   the name is the whole ID, which belongs to no other kind
 *
 *   CLUSTER  the cluster whose UUID is the name
 *   NODE     the node of that name, and the clusters on it
 *   ALL      every cluster */
#define DOCUMENT_KINDS(K)                                        \
    K(ACCESS_KEY_USE, NAMED, "access-key-use:", NOTHING)         \
    K(ALARM, ARN, "cloudwatch ", NOTHING)                        \
    K(ALARM_FAILURES, SINGLE, "alarm-webhook-failures", NOTHING) \
    K(ALARM_NOTIFICATION, NAMED, "alarm-notification/", NOTHING) \
    K(AUTHORITY, ARN, "acm-pca certificate-authority/", ALL)     \
    K(CA_ROTATION, SINGLE, "ca/rotation", ALL)                   \
    K(DRAIN, NAMED, "drain/", NODE)                              \
    K(FIREWALL, NAMED, "firewall/", NODE)                        \
    K(HEALTH, NAMED, "health/", NOTHING)                         \
    K(IDENTITIES, NAMED, "identities/", CLUSTER)                 \
    K(KEY_CHAIN, SINGLE, "volume-key-chain", NOTHING)            \
    K(KMS, ARN, "kms ", ALL)                                     \
    K(LEFTOVERS, NAMED, "leftovers/", NODE)                      \
    K(LOG_GROUP, ARN, "logs log-group:", NOTHING)                \
    K(MAINTENANCE, NAMED, "node-maintenance/", NODE)             \
    K(METRICS_TOKENS, SINGLE, "metrics-tokens", NOTHING)         \
    K(NODE_ADDRESS, NAMED, "nodes/", NODE)                       \
    K(NODE_ENCRYPTION, NAMED, "node-encryption/", NODE)          \
    K(NODE_NETWORKS, NAMED, "node-networks/", NODE)              \
    K(NODE_STATE, NAMED, "node-state/", NODE)                    \
    K(NODE_THROUGHPUT, NAMED, "node-throughput/", NODE)          \
    K(OBJECT_CLAIMS, SINGLE, "object-claims", NOTHING)           \
    K(REVOCATIONS, SINGLE, "revocations", NOTHING)               \
    K(SCRAM_USERS, NAMED, "scram/", CLUSTER)                     \
    K(SEATS, NAMED, "seats/", CLUSTER)                           \
    K(SECRET, ARN, "secretsmanager ", NOTHING)                   \
    K(SECRETS_CONVERSION, SINGLE, "conversion/secrets", NOTHING) \
    K(TASKS, NAMED, "tasks/", NOTHING)                           \
    K(THROTTLES, SINGLE, "replica-throttles", NOTHING)           \
    K(TOKEN_KEYS, SINGLE, "token-keys", NOTHING)                 \
    K(TOPIC_VALUES, ARN, "kafka topic/", NOTHING)                \
    K(TRANSFERS, SINGLE, "transfers", NOTHING)                   \
    K(UNCONFIRMED, SINGLE, "unconfirmed-access", NOTHING)        \
    K(VOLUME_KEYS, NAMED, "volume-keys/", CLUSTER)               \
    K(VPC_CONNECTION, ARN, "kafka vpc-connection/", ALL)         \
    K(EC2, OTHER, "", ALL)

enum document_kind {
#define DOCUMENT_ENUM(kind, ...) DOCUMENT_##kind,
    DOCUMENT_KINDS(DOCUMENT_ENUM)
#undef DOCUMENT_ENUM
    DOCUMENT_KINDS_N,
};

/* Returns the documents of a kind by name, oldest first. Both functions return borrowed values. */
json_t *store_documents(struct store *s, enum document_kind kind);
json_t *store_document(struct store *s, enum document_kind kind, const char *name);

/* Between store_begin and store_commit. Takes over `document`; NULL removes the stored one. */
void store_put_document(struct store *s, enum document_kind kind, const char *name, json_t *document);

/* A number that grows with each change of the kind. With DOCUMENT_KINDS_N: of any kind. */
int64_t store_documents_revision(const struct store *s, enum document_kind kind);

/* Calls `changed` after each change of the kind, inside the transaction. A kind has one watcher; NULL removes
 * it. A fork of the store has none. */
void store_watch_documents(struct store *s, enum document_kind kind,
                           void (*changed)(void *ctx, const char *name), void *ctx);

/* Returns the kind that an ID, such as an ARN, belongs to. */
enum document_kind document_kind_of(const char *id);
/* `pattern` has the form of the prefix of an ARN kind, such as "kafka topic/". */
bool document_arn_matches(const char *id, const char *pattern);

#endif
