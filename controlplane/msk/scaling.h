/* scaling - the Application Auto Scaling calls (2016-02-06) for the one thing that MSK scales by itself: the
 * storage of a cluster's brokers.
 *
 * What it knows of a cluster is cluster->scaling (controlplane/fleet/grow.h), which goes with the cluster;
 * what it does is controlplane/scaling/storage.h's. Scheduled actions and forecasts are refused: MSK has
 * neither. */
#ifndef KLAMM_CONTROLPLANE_MSK_SCALING_H
#define KLAMM_CONTROLPLANE_MSK_SCALING_H

#include "controlplane/call/target.h"

#define SCALING_DIMENSION "kafka:broker-storage:VolumeSize"
#define SCALING_METRIC "KafkaBrokerStorageUtilization"

extern const struct aws_operation scaling_operations[];

/* Volumes grow by themselves from now on, as with a target and a policy of SCALING_STANDARD percent; for the
 * open transaction. */
#define SCALING_STANDARD 60
void scaling_begin(struct call *c, struct cluster *cluster);

/* The cluster of ResourceId when namespace and dimension are MSK's; NULL: refused. */
struct cluster *scaling_cluster(struct call *c);

/* One operation each: scaling.c what changes something, scaling_list.c what describes. */
void scaling_describe_targets(struct call *c);
void scaling_describe_policies(struct call *c);
void scaling_describe_activities(struct call *c);

#endif
