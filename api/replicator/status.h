/* status - what a klamm-replicator process reports (api/agent/tasks.h). It rewrites the file every second.
 *
 *   {generation, revision, startedMs, atMs, state: "STARTING" | "RUNNING" | "FENCED",
 *    problems: [problem], problemCount, source: side, target: side,
 *    totals: {messageLag, latencyMs, records, bytes, bytesIn, loopRecords, failures},
 *    topics: [{name, targetName, partitions, messageLag, latencyMs, records, bytes}],
 *    groups: {count, syncFailures, syncedAtMs},
 *    cutover: {id, phase, message, findings: [text], warnings: [text], partitions, groups, recordsCompared,
 *              full, stuck, topics: [name], progress: {offsets, offsetsTotal}}}
 *
 *   side     {reachable, clusterId, authErrors, throttleMs}
 *   problem  {code, message, sinceMs, topic, partition, group, token}; the last four are optional
 *
 * The state is RUNNING once the process has reached both clusters and has committed a transaction. It stays
 * RUNNING whatever problems follow. FENCED means that a higher generation has replaced the process.
 * `revision` is that of the spec in effect. `problems` has the first REPLICATOR_PROBLEMS_MAX of
 * `problemCount`, in the order of REPLICATOR_PROBLEMS. A problem has a `token` if an operator can resolve it
 * by accepting a loss or approving a change (spec.h). handover.h defines further members.
 *
 * `messageLag` counts the offsets below the source's high watermark that are not copied, and is null when
 * it is unknown. `latencyMs` is the longest time from a record's timestamp to its commit within the last
 * minute, and is null if nothing was copied. `records`, `bytes` (written), `bytesIn` (read), `loopRecords`,
 * `failures`, `authErrors`, `throttleMs` and `syncFailures` count from `startedMs`.
 *
 * `cutover` is present while the spec asks for one. Its phases are WAITING_FOR_PRODUCERS, WAITING_FOR_LAG,
 * WAITING_FOR_CONSUMERS, SYNCING_OFFSETS, VERIFYING, and then READY, or FAILED with `findings`. It returns
 * to an earlier phase if the source changes again. `topics` are those whose producers switch. Release 0.3.0
 * reports neither `full` nor `warnings`, and ignores a selection. `stuck` means that the lag cannot fall
 * without an operator. */
#ifndef KLAMM_API_REPLICATOR_STATUS_H
#define KLAMM_API_REPLICATOR_STATUS_H

#include <jansson.h>
#include <stdint.h>

enum { REPLICATOR_PROBLEMS_MAX = 200 };

/* The most serious come first. The code is also MSK's stateInfo.code. */
#define REPLICATOR_PROBLEMS(X)                                                                               \
    X(INVALID_CONFIGURATION, "ConfigurationError.Invalid")                                                   \
    X(SOURCE_CLUSTER_ID, "ConnectivityError.SourceApacheClusterIdInvalid")                                   \
    X(TARGET_CLUSTER_ID, "ConnectivityError.TargetApacheClusterIdInvalid")                                   \
    X(SOURCE_AUTHENTICATION, "AuthenticationError.Source")                                                   \
    X(TARGET_AUTHENTICATION, "AuthenticationError.Target")                                                   \
    X(SOURCE_UNREACHABLE, "ConnectivityError.SourceUnreachable")                                             \
    X(TARGET_UNREACHABLE, "ConnectivityError.TargetUnreachable")                                             \
    X(SOURCE_AUTHORIZATION, "AuthorizationError.Source")                                                     \
    X(TARGET_AUTHORIZATION, "AuthorizationError.Target")                                                     \
    X(STATE_UNUSABLE, "ReplicationError.StateTopicUnusable")                                                 \
    X(TRANSACTIONS_FAILING, "ReplicationError.TransactionsFailing")                                          \
    X(SOURCE_TOPIC_RECREATED, "ReplicationError.SourceTopicRecreated")                                       \
    X(SOURCE_TRUNCATED, "ReplicationError.SourceTruncated")                                                  \
    X(TARGET_TOPIC_RECREATED, "ReplicationError.TargetTopicRecreated")                                       \
    X(RECORD_TOO_LARGE, "ReplicationError.RecordTooLarge")                                                   \
    X(RECORD_REJECTED, "ReplicationError.RecordRejected")                                                    \
    X(SOURCE_BATCH_UNREADABLE, "ReplicationError.SourceBatchUnreadable")                                     \
    X(SOURCE_RECORDS_DELETED, "ReplicationError.SourceRecordsDeleted")                                       \
    X(TOMBSTONES_MISSED, "ReplicationError.TombstonesMissed")                                                \
    X(SOURCE_TRANSACTION_OPEN, "ReplicationError.SourceTransactionOpen")                                     \
    X(SOURCE_PARTITION_UNAVAILABLE, "ReplicationError.SourcePartitionUnavailable")                           \
    X(TARGET_PARTITION_UNAVAILABLE, "ReplicationError.TargetPartitionUnavailable")                           \
    X(SOURCE_TOPIC_DELETED, "ReplicationError.SourceTopicDeleted")                                           \
    X(NOT_REPLICATED, "ReplicationError.NotReplicated")                                                      \
    X(TOPIC_CREATION, "TopicSyncError.Creation")                                                             \
    X(TOPIC_CONFIGURATION, "TopicSyncError.Configuration")                                                   \
    X(TOPIC_ACLS, "TopicSyncError.AccessControlLists")                                                       \
    X(TARGET_BLOCKED, "TopicSyncError.TargetBlocked")                                                        \
    X(CHANGE_WITHHELD, "TopicSyncError.ChangeWithheld")                                                      \
    X(GROUP_OFFSETS, "GroupSyncError.Offsets")

#define REPLICATOR_PROBLEM_NAME(name, code) PROBLEM_##name,
enum replicator_problem { REPLICATOR_PROBLEMS(REPLICATOR_PROBLEM_NAME) PROBLEM_KINDS };
#undef REPLICATOR_PROBLEM_NAME

const char *replicator_problem_code(enum replicator_problem problem);
/* PROBLEM_KINDS for NULL, or for a code that this release does not know. */
enum replicator_problem replicator_problem_find(const char *code);
/* Appends {code, message} to `problems` and returns it, borrowed, so that the caller can add members. Bytes
 * that are not valid UTF-8 are replaced. */
json_t *replicator_problem_add(json_t *problems, enum replicator_problem problem, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
