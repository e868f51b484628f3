# Prometheus alert rules for klamm. docs/guides/runbook.md has an entry for each alert.
groups:
  - name: klamm-availability
    rules:
      - alert: KlammPartitionsOffline
        expr: klamm_cluster_offline_partitions > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has {{ $value }} partitions without a leader."
          runbook: runbook.md#klammpartitionsoffline
      - alert: KlammPartitionsUnderMinIsr
        expr: klamm_cluster_under_min_isr_partitions > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of cluster {{ $labels.cluster }} reject writes with acks=all."
          runbook: runbook.md#klammpartitionsunderminisr
      - alert: KlammQuorumLost
        expr: klamm_cluster_quorum_available == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no active controller."
          runbook: runbook.md#klammquorumlost
      - alert: KlammProcessDown
        expr: max by (cluster, code) (klamm_cluster_health_cause{code=~"BrokersDown|ControllersDown"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} reports {{ $labels.code }}."
          runbook: runbook.md#klammprocessdown
      - alert: KlammExporterDown
        expr: up{job="klamm-kafka"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }} on node {{ $labels.node }}."
          runbook: runbook.md#klammexporterdown
      - alert: KlammNodeLost
        expr: >-
          min by (node, zone) (klamm_node_connected{state!~"IN_MAINTENANCE|DRAINED"}
          unless on (instance) klamm_control_plane_has_leader == 0) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The agent of node {{ $labels.node }} is disconnected."
          runbook: runbook.md#klammnodelost
      - alert: KlammPartitionsUnderReplicated
        expr: max by (cluster) (klamm_cluster_health_cause{code="PartitionsUnderReplicated"}) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has replicas that are out of sync."
          runbook: runbook.md#klammpartitionsunderreplicated
      - alert: KlammControlPlaneDown
        expr: up{job="klammd"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape klammd at {{ $labels.instance }}, so most klamm alerts cannot fire."
          runbook: runbook.md#klammcontrolplanedown
      - alert: KlammControlPlaneReadOnly
        expr: klamm_control_plane_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No klammd leads, so nothing can be changed or healed."
          runbook: runbook.md#klammcontrolplanereadonly
      - alert: KlammControlPlaneDegraded
        expr: >-
          count(klamm_control_plane_member_state{state=~"DOWN|BLOCKED"} or klamm_etcd_endpoint_healthy == 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A standby klammd or a member of etcd is unavailable."
          runbook: runbook.md#klammcontrolplanedegraded
      - alert: KlammBackupOld
        expr: count(up{job="klammd"} == 1 unless on (instance) klamm_control_plane_backup_age_seconds <= 26 * 3600)
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "No backup of klammd was taken in the last 26 hours."
          runbook: runbook.md#klammbackupold

  - name: klamm-storage
    rules:
      - alert: KlammVolumeNearlyFull
        expr: klamm_broker_volume_used_bytes / klamm_broker_volume_total_bytes > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            The volume of broker {{ $labels.broker }} in cluster {{ $labels.cluster }} is
            {{ $value | humanizePercentage }} full.
          runbook: runbook.md#klammvolumenearlyfull
      - alert: KlammVolumeFillingUp
        expr: max by (cluster) (klamm_cluster_health_cause{code="VolumeFillingUp"}) > 2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A volume of cluster {{ $labels.cluster }} will be full within two days."
          runbook: runbook.md#klammvolumefillingup
      - alert: KlammWritesRejected
        expr: max by (cluster, code) (klamm_cluster_health_cause{code=~"VolumeFull|WritesPaused"}) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A broker of cluster {{ $labels.cluster }} rejects writes for lack of disk space."
          runbook: runbook.md#klammwritesrejected
      - alert: KlammReplicasDamaged
        expr: >-
          max by (cluster, code)
          (klamm_cluster_health_cause{code=~"ReplicasDamaged|ReplicasOffline|ReplicasDiffer"}) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} reports {{ $labels.code }}."
          runbook: runbook.md#klammreplicasdamaged

  - name: klamm-object-store
    rules:
      - alert: KlammUploadsFailing
        expr: max by (cluster) (klamm_cluster_health_cause{code="UploadsFailing"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Brokers of cluster {{ $labels.cluster }} cannot upload to the object store."
          runbook: runbook.md#klammuploadsfailing
      - alert: KlammUploadLagGrowing
        expr: max by (cluster) (klamm_cluster_health_cause{code="UploadsBehind"}) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} receives records faster than it uploads them."
          runbook: runbook.md#klammuploadlaggrowing
      - alert: KlammUploadBacklogFillingVolume
        expr: max by (cluster) (klamm_cluster_health_cause{code=~"UploadsFailing|UploadsBehind"}) > 2
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Records that are not uploaded will fill a volume of cluster {{ $labels.cluster }} within six hours."
          runbook: runbook.md#klammuploadbacklogfillingvolume
      - alert: KlammRemoteReadsFailing
        expr: >-
          sum by (cluster)
          (rate(kafka_server_BrokerTopicMetrics_Count{name="RemoteFetchErrorsPerSec",topic=""}[3m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Consumers of cluster {{ $labels.cluster }} cannot read records from the object store."
          runbook: runbook.md#klammremotereadsfailing
      - alert: KlammObjectsLost
        expr: max by (cluster) (klamm_cluster_health_cause{code="ObjectsLost"}) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Objects of cluster {{ $labels.cluster }} are missing or damaged."
          runbook: runbook.md#klammobjectslost
      - alert: KlammRestorePointOld
        expr: max by (cluster) (klamm_cluster_health_cause{code=~"RestorePointOld|RestorePointUnknown"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no recent restore point."
          runbook: runbook.md#klammrestorepointold
      - alert: KlammLogDeliveryFailing
        expr: max by (cluster) (klamm_cluster_health_cause{code="LogDeliveryFailing"}) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The broker logs of cluster {{ $labels.cluster }} are not delivered to S3."
          runbook: runbook.md#klammlogdeliveryfailing

  - name: klamm-clients
    rules:
      - alert: KlammConsumerStuck
        expr: >-
          max by (cluster, groupId, topic) (kafka_consumer_group_ConsumerLagMetrics_Value{name="EstimatedMaxTimeLag"})
          > 600
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            Group {{ $labels.groupId }} is {{ $value | humanizeDuration }} behind on topic {{ $labels.topic }}
            in cluster {{ $labels.cluster }}.
          runbook: runbook.md#klammconsumerstuck
      - alert: KlammBrokerSaturated
        expr: klamm_broker_utilization_ratio > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is busy {{ $value | humanizePercentage }} of the time."
          runbook: runbook.md#klammbrokersaturated
      - alert: KlammLoginsFailing
        expr: >-
          sum by (cluster, listener) (rate(kafka_server_socket_server_metrics_failed_authentication_total[2m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Logins are failing on listener {{ $labels.listener }} of cluster {{ $labels.cluster }}."
          runbook: runbook.md#klammloginsfailing
      - alert: KlammCertificateExpiring
        expr: klamm_certificate_expiry_timestamp_seconds - time() < 60 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Certificate authority {{ $labels.ca }} expires within 60 days, or has expired."
          runbook: runbook.md#klammcertificateexpiring

  - name: klamm-replicators
    rules:
      - alert: KlammReplicatorNotReporting
        expr: klamm_replicator_reporting == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Replicator {{ $labels.replicator }} has no running process that reports to klammd."
          runbook: runbook.md#klammreplicatornotreporting
      - alert: KlammReplicatorClusterUnreachable
        expr: klamm_replicator_problems{code=~"ConnectivityError.*Unreachable"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Replicator {{ $labels.replicator }} cannot reach a cluster: {{ $labels.code }}."
          runbook: runbook.md#klammreplicatorclusterunreachable
      - alert: KlammReplicatorAuthenticationFailing
        expr: klamm_replicator_problems{code=~"AuthenticationError.*"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Replicator {{ $labels.replicator }} cannot log in: {{ $labels.code }}."
          runbook: runbook.md#klammreplicatorauthenticationfailing
      - alert: KlammReplicatorProblem
        expr: >-
          klamm_replicator_problems{code!~"ConnectivityError.*Unreachable|AuthenticationError.*|.*StatusUnknown"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Replicator {{ $labels.replicator }} has the problem {{ $labels.code }}."
          runbook: runbook.md#klammreplicatorproblem
      - alert: KlammReplicatorLagging
        expr: klamm_replicator_message_lag > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Replicator {{ $labels.replicator }} is {{ $value | humanize }} records behind."
          runbook: runbook.md#klammreplicatorlagging
      - alert: KlammReplicatorLatencyHigh
        expr: klamm_replicator_latency_seconds > 60
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Replicator {{ $labels.replicator }} copies records {{ $value | humanizeDuration }} late."
          runbook: runbook.md#klammreplicatorlatencyhigh
