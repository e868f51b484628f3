/* spec - the configuration of one klamm-replicator process, as klammd sends it and the process reads it.
 *
 *   {id, name, generation, revision, source: side, target: side, targetCompressionType,
 *    topicReplication, consumerGroupReplication, keepSourceCompression, wayBack, resolutions: [token],
 *    cutover: {id, quietMs, topics, groups, full, accept}, expectsState, copyEarlyRecords}
 *
 *   side  {alias, clusterId, bootstrap: "host:port,...",
 *          tls:  {caPem, certificatePem, privateKeyPem, privateKeyPassword},
 *          sasl: {mechanism: "SCRAM-SHA-256" | "SCRAM-SHA-512" | "PLAIN", username, password}
 *              | {mechanism: "OAUTHBEARER", tokenEndpointUrl, scope, caPem, client (oauth_settings.h),
 *                 tokenEndpointAuthenticationMethod: "BASIC" | "POST"}
 *              | {mechanism: "AWS_MSK_IAM", region, accessKeyId, secretAccessKey, sessionToken}}
 *
 * `targetCompressionType`, `topicReplication` and `consumerGroupReplication` are those of MSK's
 * CreateReplicator, with MSK's defaults. A side without `tls` uses plain text, and `tls` without `caPem`
 * trusts the system's CAs. `clusterId`, `resolutions` and `cutover` are optional.
 *
 * `generation` grows each time the replicator is assigned to a node. A process stops for good when it finds
 * that a higher generation has started. `revision` grows with every change of the document.
 *
 * `expectsState` (false by default) says that the replicator has run before. An empty state topic is then an
 * error, because starting over would repeat or skip records.
 *
 * A resolution is the `token` of a problem in the status (status.h). It accepts that problem's loss, and
 * applies to no other.
 *
 * `keepSourceCompression` replaces `targetCompressionType` with the codec of the source's batches. With
 * `wayBack`, the target is the cluster that clients are leaving: topics and partitions are created there only
 * after a resolution, and a group's offsets are committed only once it has passed a cutover check. So are a
 * topic's records, except with `copyEarlyRecords`.
 *
 * A new `cutover.id` starts a new cutover check. `topics` and `groups` are lists of expressions that select
 * the producers and the consumers that switch. Without both, all of them do. Without `groups`, the groups
 * that read the selected topics do. Without `topics`, no producer does. `full` compares every record.
 * `accept` lists the kinds of findings that become warnings. */
#ifndef KLAMM_API_REPLICATOR_SPEC_H
#define KLAMM_API_REPLICATOR_SPEC_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "api/kafka/compress.h"
#include "api/replicator/oauth_settings.h"
#include "common/err.h"

enum { REPLICATOR_SPEC_BYTES_MAX = 4 << 20, REPLICATOR_TOPICS_MAX = 750, REPLICATOR_PARTITIONS_MAX = 20000 };

enum replicator_side { REPLICATOR_SOURCE, REPLICATOR_TARGET, REPLICATOR_SIDES };

/* The values of `cutover.accept`. */
enum cutover_risk { RISK_FOREIGN_RECORDS, RISK_MISSING_RECORDS, RISK_GROUP_OFFSETS, RISK_PARTITIONS, RISKS };
#define CUTOVER_RISK_NAMES "foreign-records", "missing-records", "group-offsets", "partitions"

/* Optional text is NULL when it is absent. */
struct replicator_cluster {
    const char *alias, *cluster_id, *bootstrap;
    bool has_tls;
    const char *ca_pem, *certificate_pem, *private_key_pem, *private_key_password;
    const char *mechanism, *username, *password;
    const char *region, *access_key_id, *secret_access_key, *session_token;
    struct oauth_settings oauth;
};

/* All pointers point into the decoded document. */
struct replicator_spec {
    const char *id, *name; /* the id has 1 to 64 characters of [A-Za-z0-9-] */
    int64_t generation, revision;
    struct replicator_cluster clusters[REPLICATOR_SIDES];
    enum kf_codec codec;
    const json_t *topics_included, *topics_excluded; /* arrays of expressions; NULL is empty */
    const json_t *groups_included, *groups_excluded;
    bool copies_acls, copies_configs, detects_topics, starts_at_earliest, has_identical_names;
    bool syncs_groups, detects_groups, has_enhanced_sync, expects_state;
    bool keeps_codec, is_way_back, withholds_records;
    const json_t *resolutions; /* may be NULL */
    int64_t cutover_id;        /* 0: none */
    int64_t cutover_quiet_ms;
    const json_t *cutover_topics, *cutover_groups; /* NULL: absent */
    bool is_cutover_full, cutover_accepts[RISKS];
};

/* ERR_INVALID names the member, and never quotes a secret. `document` must outlive `ret`. */
err_t replicator_spec_decode(const json_t *document, struct replicator_spec *ret, struct why *reterr);

#endif
