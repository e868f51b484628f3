/* msk_handlers - the operations of the MSK API, one rest_fn each. rest/routes.c maps requests to them. */
#ifndef KLAMM_CONTROLPLANE_MSK_MSK_HANDLERS_H
#define KLAMM_CONTROLPLANE_MSK_MSK_HANDLERS_H

#include "controlplane/call/call.h"

void rest_create_cluster(struct call *c);
/* CreateCluster. `extend` runs in the transaction that stores the new cluster. */
typedef void (*rest_extend_fn)(struct call *c, struct cluster *cluster, void *ctx);
void rest_create_cluster_with(struct call *c, rest_extend_fn extend, void *ctx);
void rest_create_cluster_v2(struct call *c);
void rest_describe_cluster(struct call *c);
void rest_describe_cluster_v2(struct call *c);
void rest_list_clusters(struct call *c);
void rest_list_clusters_v2(struct call *c);
void rest_delete_cluster(struct call *c);
void rest_get_bootstrap_brokers(struct call *c);
void rest_list_nodes(struct call *c);
void rest_describe_operation(struct call *c);
void rest_describe_operation_v2(struct call *c);
void rest_list_operations(struct call *c);
void rest_list_operations_v2(struct call *c);
void rest_list_kafka_versions(struct call *c);
void rest_get_compatible_kafka_versions(struct call *c);
void rest_tag_resource(struct call *c);
void rest_untag_resource(struct call *c);
void rest_list_tags(struct call *c);
void rest_reboot_broker(struct call *c);
void rest_klamm_restart_cluster(struct call *c);
void rest_create_configuration(struct call *c);
void rest_update_configuration(struct call *c);
void rest_describe_configuration(struct call *c);
void rest_describe_configuration_revision(struct call *c);
void rest_list_configurations(struct call *c);
void rest_list_configuration_revisions(struct call *c);
void rest_delete_configuration(struct call *c);
void rest_update_cluster_configuration(struct call *c);
void rest_update_kafka_version(struct call *c);
void rest_update_broker_count(struct call *c);
void rest_update_broker_storage(struct call *c);
void rest_update_storage(struct call *c);
void rest_update_broker_type(struct call *c);
void rest_create_topic(struct call *c);
/* The `finish` that rest_create_topic sets. */
void rest_finish_topic_change(struct call *c, const json_t *answer);
void rest_update_topic(struct call *c);
void rest_delete_topic(struct call *c);
void rest_describe_topic(struct call *c);
void rest_describe_topic_partitions(struct call *c);
void rest_list_topics(struct call *c);
void rest_update_monitoring(struct call *c);
void rest_update_security(struct call *c);
void rest_update_connectivity(struct call *c);
void rest_update_rebalancing(struct call *c);
void rest_put_cluster_policy(struct call *c);
void rest_get_cluster_policy(struct call *c);
void rest_delete_cluster_policy(struct call *c);

/* Call after reading operations. Refuses the call and returns false if the store is broken. */
bool operations_check_read(struct call *c);

#endif
