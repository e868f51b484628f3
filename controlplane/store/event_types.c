#include "controlplane/store/event_types.h"

#include <string.h>

#include "common/mem.h"

/* The events that klammd records for every kind of task. */
#define TASK_EVENTS(prefix, name)                                                 \
    { prefix "_RUNNING", "The creation or an update of the " name " finished." }, \
    { prefix "_FAILED", "The creation of the " name " failed. Includes `code`." }, \
    { prefix "_PLACED", "The " name " was assigned to a node." },                 \
    { prefix "_MOVED", "The " name " moved to another node." },                   \
    { prefix "_STOPPED", "The " name " was taken off its node." },                \
    { prefix "_PROBLEM", "A problem appeared. Includes `code`." },                \
    { prefix "_PROBLEM_CLEARED", "A problem ended. Includes `code`." },           \
    { prefix "_DELETED", "The deletion of the " name " finished." }

static const struct event_type types[] = {
    { "CLUSTER_CREATED", "The cluster was created." },
    { "CLUSTER_ACTIVE", "The cluster entered the state ACTIVE." },
    { "CLUSTER_HEALING", "The cluster is recovering from a failure." },
    { "CLUSTER_FAILED", "The cluster entered the state FAILED. Includes `code` and `whatToDo`." },
    { "CLUSTER_WAITS", "The cluster is waiting, for example for node capacity or for a disconnected agent." },
    { "CLUSTER_DELETING", "The deletion of the cluster started." },
    { "CLUSTER_DELETED", "The deletion of the cluster finished." },
    { "REMOVED_PROPERTIES", "The cluster's configuration sets properties that Kafka 4 removed." },
    { "OPERATION_BEGUN", "An operation started. Includes `operationArn`." },
    { "OPERATION_STEP", "An operation reached a new step." },
    { "OPERATION_ENDED", "An operation succeeded." },
    { "OPERATION_FAILED", "An operation failed. Includes `whatToDo`." },
    { "SCALING_OUT", "A serverless cluster started to add brokers." },
    { "SCALING_IN", "A serverless cluster started to remove brokers." },
    { "SCALING_REBALANCE", "A serverless cluster started to rebalance." },
    { "SCALING_BLOCKED", "A serverless cluster cannot scale. `code` gives the reason." },
    { "SCALING_INTERRUPTED",
      "A scaling step of a serverless cluster is ending early. `code` gives the reason." },
    { "REBALANCE_STARTED", "A partition rebalance started. Includes `rebalanceId`." },
    { "REBALANCE_ENDED", "A partition rebalance ended. Includes `rebalanceId` and `state`." },
    { "BROKER_LAUNCHED", "A new broker was assigned to a node." },
    { "BROKER_RUNNING", "A broker has started and is ready." },
    { "BROKER_DIED", "A broker stopped unexpectedly." },
    { "BROKER_FAILED", "A broker could not be started." },
    { "BROKER_RESTARTED", "An operation is restarting a broker." },
    { "BROKER_MOVED", "A broker was assigned to another node." },
    { "BROKER_STOPPED", "A broker was stopped for maintenance or removal. Its volume is kept." },
    { "BROKER_REMOVED", "A broker and its volume were deleted." },
    { "CONTROLLER_LAUNCHED", "A new controller was assigned to a node." },
    { "CONTROLLER_RUNNING", "A controller has started and is ready." },
    { "CONTROLLER_DIED", "A controller stopped unexpectedly." },
    { "CONTROLLER_FAILED", "A controller could not be started." },
    { "CONTROLLER_RESTARTED", "An operation is restarting a controller." },
    { "CONTROLLER_MOVED", "A controller was assigned to another node." },
    { "CONTROLLER_STOPPED", "A controller was stopped for maintenance or removal. Its volume is kept." },
    { "CONTROLLER_REMOVED", "A controller and its volume were deleted." },
    { "NODE_LOST", "The agent of a node that is not in maintenance has stopped reporting." },
    { "NODE_BACK", "The agent of a lost node is reporting again." },
    { "NODE_CORDONED", "A node was cordoned." },
    { "NODE_UNCORDONED", "A node was uncordoned." },
    { "NODE_MAINTENANCE_ENTERING", "The maintenance of a node was requested." },
    { "NODE_MAINTENANCE_ENTERED", "The brokers and controllers of a node have stopped for maintenance." },
    { "NODE_MAINTENANCE_LEAVING", "The end of a node's maintenance was requested." },
    { "NODE_MAINTENANCE_ENDED", "A node is in sync and back in service." },
    { "NODE_MAINTENANCE_CANCELLED", "The start or the end of a node's maintenance was cancelled." },
    { "NODE_MAINTENANCE_FAILED", "A process failed to start after a node's maintenance." },
    { "NODE_DRAIN_STARTED", "The drain of a node started." },
    { "NODE_DRAIN_COMPLETED", "A drained node is empty." },
    { "NODE_DRAIN_CANCELLED", "The drain of a node was cancelled." },
    { "NODE_DRAIN_FAILED", "The drain of a node failed." },
    { "NODE_REMOVED", "A node that hosted part of the cluster was permanently removed." },
    { "HEALTH_CHANGED",
      "A cause of WARNING or CRITICAL health began or ended. Includes `severity`, `previousSeverity` and "
      "`causes`." },
    { "PARTITIONS_OFFLINE", "Some partitions have no leader." },
    { "PARTITIONS_ONLINE", "All partitions have a leader again." },
    { "PARTITIONS_UNDER_MIN_ISR", "Some partitions are below their minimum ISR." },
    { "PARTITIONS_MIN_ISR_RESTORED", "All partitions have their minimum ISR again." },
    { "QUORUM_LOST", "The controller quorum was lost." },
    { "QUORUM_RESTORED", "The controller quorum is available again." },
    { "STORAGE_GROWN", "The brokers' volumes were enlarged." },
    { "STORAGE_SCALING_SET", "Storage autoscaling was configured." },
    { "STORAGE_SCALING_OFF", "Storage autoscaling was disabled." },
    { "STORAGE_WRITES_STOPPED", "A broker paused writes because its node's disk is nearly full." },
    { "STORAGE_WRITES_RESUMED", "A broker resumed writes." },
    { "REPLICA_DAMAGED", "A replica is damaged. Includes `topicName` and `partition`." },
    { "REPLICA_DIFFERS", "A replica differs from another replica or from the object store." },
    { "REPLICA_REPAIRED", "A replica was repaired." },
    { "REPLICA_EVENTS_OMITTED",
      "A broker reported too many replica, object or partition events in an hour. The rest are only in "
      "its log." },
    { "OBJECT_LOST", "An object in the store is missing or damaged, and the broker cannot replace it." },
    { "OBJECT_REPAIRED", "A missing or damaged object was replaced." },
    { "PARTITION_RECOVERED",
      "A partition lost all replicas and was recovered from the object store. The message gives the lost "
      "offsets." },
    { "PARTITION_RESTORED", "A partition of a topic that is being restored is complete." },
    { "PARTITION_RECOVERY_FAILED",
      "The recovery or restore of a partition failed. The broker keeps trying." },
    { "VOLUME_EMPTY", "A broker that had held replicas started with an empty volume." },
    { "VERIFICATION_STARTED", "`klamm cluster verify` started. Includes `verificationId`." },
    { "VERIFICATION_ENDED", "`klamm cluster verify` ended. `verification` holds the result." },
    { "RESTORE_POINT_REGRESSED",
      "A partition ends earlier in a restore point than in the previous one, which is kept." },
    { "RESTORE_STARTED",
      "A restore from the object store started. Includes `sourceClusterArn`, `restorePointId` and "
      "`warnings`." },
    { "RESTORE_COPIED", "The objects for a rehearsal or for selected topics were copied." },
    { "RESTORE_COMPLETED", "The cluster was restored from the object store." },
    { "TOPIC_RESTORE_STARTED",
      "A topic was created from a restore point. Includes `sourceTopicName`, `restorePointId` and "
      "`warnings`." },
    { "OBJECTS_DELETED", "The objects of a deleted cluster were deleted." },
    { "OBJECTS_KEPT",
      "The objects of a deleted cluster were kept, because their restore had not completed." },
    { "VOLUME_ENCRYPTED", "`klamm cluster encrypt` converted a volume." },
    { "DATA_KEYS_UNAVAILABLE",
      "Volumes cannot be unlocked. `code` gives the reason, such as a disabled KMS key." },
    { "DATA_KEYS_AVAILABLE", "Volumes can be unlocked again." },
    { "DATA_KEY_DESTROYED", "The data key of a volume was destroyed." },
    { "DATA_KEY_RECOVERED",
      "The data key of a volume was recovered after klammd was restored from a backup." },
    { "ALARM_STATE_CHANGED",
      "An alarm on the cluster's metrics changed its state. Includes `alarmName`, `oldState` and "
      "`newState`." },
    { "ALARM_ACTION_FAILED",
      "An alarm's action is not supported, or its webhook failed. Includes `alarmName` and `action`." },
    { "TOPIC_CREATED", "A topic was created. Includes `topicName`." },
    { "TOPIC_UPDATED", "A topic's partitions, replicas or configuration were changed." },
    { "TOPIC_DELETED", "A topic was deleted." },
    { "ACLS_CREATED", "ACLs were created." },
    { "ACLS_DELETED", "ACLs were deleted." },
    { "USER_SET", "A SCRAM user was created or given a new password." },
    { "USER_DELETED", "A SCRAM user was deleted." },
    { "SECURITY_KEPT",
      "After klammd was restored, the cluster kept security settings newer than the backup." },
    { "ACCESS_UNCONFIRMED",
      "A broker or controller did not confirm a revocation in time. `code` gives the reason." },
    { "ACCESS_CONFIRMED", "A broker or controller has confirmed an overdue revocation." },
    { "QUOTAS_SET", "Client quotas were set." },
    { "QUOTAS_REMOVED", "Client quotas were removed." },
    { "GROUP_RESET", "The offsets of a consumer group were reset." },
    { "GROUP_DELETED", "A consumer group was deleted." },
    { "RECORDS_READ", "A caller read records. A continued search is recorded once every 10 minutes." },
    { "RECORD_SUBMITTED",
      "A caller asked to produce a record. It may have been written even if no RECORD_PRODUCED follows." },
    { "RECORD_PRODUCED",
      "The brokers acknowledged a submitted record. The event has none of the record's data." },
    { "TAGS_SET", "Tags of the cluster or replicator were set. Includes `tags`." },
    { "TAGS_REMOVED", "Tags of the cluster or replicator were removed. Includes `tags`." },
    { "CLUSTER_POLICY_PUT", "The cluster's resource policy was set. Includes `policyVersion`." },
    { "CLUSTER_POLICY_DELETED", "The cluster's resource policy was deleted." },
    { "CONFIGURATION_UPDATED", "The cluster's configuration has a new revision, which is not applied yet." },
    { "CALL_REFUSED", "An API call was denied for lack of permission. Recorded at most once a minute." },
    { "REPLICATOR_CREATED", "The replicator was created." },
    { "REPLICATOR_UPDATED", "New settings were requested. `changed` lists the parameters." },
    { "REPLICATOR_LOSS_ACCEPTED", "A caller accepted a loss of records. Includes `topic` and `problems`." },
    { "REPLICATOR_CHANGE_APPROVED", "A caller approved a withheld change. Includes `topic` and `problems`." },
    { "REPLICATOR_CUTOVER_STARTED", "A cutover check was started. Includes the request's parameters." },
    { "REPLICATOR_CUTOVER_PHASE", "A cutover check reached a new phase." },
    { "REPLICATOR_CUTOVER_ENDED", "A cutover check was ended." },
    { "REPLICATOR_WRITES_BLOCKING", "Source topics are being blocked. `saved` has their earlier settings." },
    { "REPLICATOR_WRITES_BLOCKED", "Source topics reject writes, or a passed check has kept their blocks." },
    { "REPLICATOR_WRITES_UNBLOCKING", "A caller or a failed cutover check is lifting write blocks." },
    { "REPLICATOR_WRITES_UNBLOCKED", "Source topics accept writes again." },
    { "REPLICATOR_BLOCKS_FORGOTTEN", "Write blocks were left in place. `saved` has the earlier settings." },
    { "REPLICATOR_FINISH_STARTED", "A caller asked to finish `topics`." },
    { "REPLICATOR_FINISH_ENDED", "Target topics were finished. `results` has the changes and errors." },
    { "REPLICATOR_DELETING", "The deletion of the replicator started." },
    TASK_EVENTS("REPLICATOR", "replicator"),
};

const struct event_type *event_types_list(size_t *ret_n)
{
    *ret_n = ARRAY_LEN(types);
    return types;
}

bool event_type_exists(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if (strcmp(types[i].name, name) == 0)
            return true;
    return false;
}
