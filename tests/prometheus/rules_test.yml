# For `promtool test rules`: the alerts whose faults take too long for live_test.py, and conditions that must not alert.
rule_files: [../../monitoring/klamm-alerts.yml]
evaluation_interval: 1m
tests:
  - name: saturation and a forecast alert after 15 minutes, and clear
    interval: 1m
    input_series:
      - series: klamm_broker_utilization_ratio{instance="orders/broker-1"}
        values: 0.9x20 0.2x5
      - series: klamm_cluster_health_cause{cluster="orders",code="VolumeFillingUp"}
        values: 3x20 stale
    alert_rule_test:
      - {eval_time: 14m, alertname: KlammBrokerSaturated}
      - {eval_time: 14m, alertname: KlammVolumeFillingUp}
      - eval_time: 16m
        alertname: KlammBrokerSaturated
        exp_alerts:
          - exp_labels: {severity: warning, instance: orders/broker-1}
            exp_annotations:
              summary: orders/broker-1 is busy 90% of the time.
              runbook: runbook.md#klammbrokersaturated
      - eval_time: 16m
        alertname: KlammVolumeFillingUp
        exp_alerts:
          - exp_labels: {severity: warning, cluster: orders}
            exp_annotations:
              summary: A volume of cluster orders will be full within two days.
              runbook: runbook.md#klammvolumefillingup
      - {eval_time: 22m, alertname: KlammBrokerSaturated}
      - {eval_time: 22m, alertname: KlammVolumeFillingUp}

  - name: maintenance and a short restart do not alert
    interval: 1m
    input_series:
      - series: klamm_node_connected{node="a-1",zone="a",state="IN_MAINTENANCE"}
        values: 0x30
      - series: klamm_cluster_health_cause{cluster="orders",code="PartitionsUnderReplicated"}
        values: 1x30
      - series: up{job="klamm-kafka",instance="orders/broker-2"}
        values: 1 0 0 1
    alert_rule_test:
      - {eval_time: 30m, alertname: KlammNodeLost}
      - {eval_time: 30m, alertname: KlammPartitionsUnderReplicated}
      - {eval_time: 2m, alertname: KlammExporterDown}

  - name: failing uploads alert, become critical when a volume is at risk, and clear
    interval: 1m
    input_series:
      - series: klamm_cluster_health_cause{cluster="orders",code="UploadsFailing"}
        values: 2x9 3x9 stale
      - series: klamm_cluster_health_cause{cluster="brief",code="UploadsFailing"}
        values: 2 2 stale
      - series: klamm_cluster_health_cause{cluster="slow",code="UploadsBehind"}
        values: 2x19 stale
    alert_rule_test:
      - {eval_time: 4m, alertname: KlammUploadsFailing}
      - eval_time: 6m
        alertname: KlammUploadsFailing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: orders}
            exp_annotations:
              summary: Brokers of cluster orders cannot upload to the object store.
              runbook: runbook.md#klammuploadsfailing
      - {eval_time: 9m, alertname: KlammUploadBacklogFillingVolume}
      - {eval_time: 9m, alertname: KlammUploadLagGrowing}
      - eval_time: 13m
        alertname: KlammUploadBacklogFillingVolume
        exp_alerts:
          - exp_labels: {severity: critical, cluster: orders}
            exp_annotations:
              summary: Records that are not uploaded will fill a volume of cluster orders within six hours.
              runbook: runbook.md#klammuploadbacklogfillingvolume
      - eval_time: 16m
        alertname: KlammUploadLagGrowing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: slow}
            exp_annotations:
              summary: Cluster slow receives records faster than it uploads them.
              runbook: runbook.md#klammuploadlaggrowing
      - {eval_time: 22m, alertname: KlammUploadsFailing}
      - {eval_time: 22m, alertname: KlammUploadBacklogFillingVolume}
      - {eval_time: 22m, alertname: KlammUploadLagGrowing}

  - name: lasting errors of remote reads alert, but a single error does not
    interval: 1m
    input_series:
      - series: kafka_server_BrokerTopicMetrics_Count{cluster="orders",name="RemoteFetchErrorsPerSec"}
        values: 0+5x10 50x10
      - series: kafka_server_BrokerTopicMetrics_Count{cluster="once",name="RemoteFetchErrorsPerSec"}
        values: 0 1x20
    alert_rule_test:
      - {eval_time: 5m, alertname: KlammRemoteReadsFailing}
      - eval_time: 7m
        alertname: KlammRemoteReadsFailing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: orders}
            exp_annotations:
              summary: Consumers of cluster orders cannot read records from the object store.
              runbook: runbook.md#klammremotereadsfailing
      - {eval_time: 16m, alertname: KlammRemoteReadsFailing}

  - name: a restore point that is old and then unknown alerts without a break, as do undelivered logs
    interval: 1m
    input_series:
      - series: klamm_cluster_health_cause{cluster="orders",code="RestorePointOld"}
        values: 2x2 stale
      - series: klamm_cluster_health_cause{cluster="orders",code="RestorePointUnknown"}
        values: _x3 2x15 stale
      - series: klamm_cluster_health_cause{cluster="orders",code="LogDeliveryFailing"}
        values: 2x18 stale
    alert_rule_test:
      - {eval_time: 4m, alertname: KlammRestorePointOld}
      - eval_time: 6m
        alertname: KlammRestorePointOld
        exp_alerts:
          - exp_labels: {severity: warning, cluster: orders}
            exp_annotations:
              summary: Cluster orders has no recent restore point.
              runbook: runbook.md#klammrestorepointold
      - eval_time: 16m
        alertname: KlammLogDeliveryFailing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: orders}
            exp_annotations:
              summary: The broker logs of cluster orders are not delivered to S3.
              runbook: runbook.md#klammlogdeliveryfailing
      - {eval_time: 21m, alertname: KlammRestorePointOld}
      - {eval_time: 21m, alertname: KlammLogDeliveryFailing}

  - name: lost objects alert only if the brokers do not replace them
    interval: 1m
    input_series:
      - series: klamm_cluster_health_cause{cluster="orders",code="ObjectsLost"}
        values: 3x2 stale _x2 3x8 stale
    alert_rule_test:
      - {eval_time: 8m, alertname: KlammObjectsLost}
      - eval_time: 13m
        alertname: KlammObjectsLost
        exp_alerts:
          - exp_labels: {severity: critical, cluster: orders}
            exp_annotations:
              summary: Objects of cluster orders are missing or damaged.
              runbook: runbook.md#klammobjectslost
      - {eval_time: 17m, alertname: KlammObjectsLost}

  - name: replicated klammds
    interval: 1m
    input_series:
      - {series: 'klamm_control_plane_has_leader', values: '1x19 0x5'}
      - {series: 'klamm_control_plane_member_state{member="a",state="STANDBY"}', values: '1x25'}
      - {series: 'klamm_etcd_endpoint_healthy{endpoint="e"}', values: '1x11 0x13'}
    alert_rule_test:
      - {eval_time: 19m, alertname: KlammControlPlaneReadOnly}
      - {eval_time: 19m, alertname: KlammControlPlaneDegraded}
      - eval_time: 23m
        alertname: KlammControlPlaneReadOnly
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No klammd leads, so nothing can be changed or healed."
              runbook: runbook.md#klammcontrolplanereadonly
      - eval_time: 23m
        alertname: KlammControlPlaneDegraded
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A standby klammd or a member of etcd is unavailable."
              runbook: runbook.md#klammcontrolplanedegraded

  - name: a node is not lost while no klammd leads
    interval: 1m
    input_series:
      - {series: 'klamm_control_plane_has_leader{instance="k"}', values: '0x10 1x5'}
      - {series: 'klamm_node_connected{instance="k",node="a-1",zone="a",state="ACTIVE"}', values: '0x16'}
    alert_rule_test:
      - {eval_time: 10m, alertname: KlammNodeLost}
      - eval_time: 14m
        alertname: KlammNodeLost
        exp_alerts:
          - exp_labels: {severity: warning, node: a-1, zone: a}
            exp_annotations:
              summary: "The agent of node a-1 is disconnected."
              runbook: runbook.md#klammnodelost

  - name: a missing backup and an old one alert
    interval: 1m
    input_series:
      - {series: 'up{job="klammd",instance="k"}', values: '1x450'}
      - {series: 'klamm_control_plane_backup_age_seconds{instance="k"}', values: '_x150 86400+60x300'}
    alert_rule_test:
      - {eval_time: 110m, alertname: KlammBackupOld}
      - {eval_time: 160m, alertname: KlammBackupOld}
      - {eval_time: 380m, alertname: KlammBackupOld}
      - eval_time: 130m
        alertname: KlammBackupOld
        exp_alerts: &backup_old
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "No backup of klammd was taken in the last 26 hours."
              runbook: runbook.md#klammbackupold
      - {eval_time: 400m, alertname: KlammBackupOld, exp_alerts: *backup_old}

  - name: each kind of replicator problem has exactly one alert, and a move to another node has none
    interval: 1m
    input_series:
      - series: klamm_replicator_reporting{replicator="lost"}
        values: 0x8 1x3
      - series: klamm_replicator_problems{replicator="lost",code="ProcessError.StatusUnknown"}
        values: 1x8 stale
      - series: klamm_replicator_reporting{replicator="moved"}
        values: 1 1 1 1 0 0 0 1x5
      - series: klamm_replicator_problems{replicator="dr",code="ConnectivityError.SourceUnreachable"}
        values: 1x8 stale
      - series: klamm_replicator_problems{replicator="dr",code="AuthenticationError.Target"}
        values: 1x8 stale
      - series: klamm_replicator_problems{replicator="dr",code="ReplicationError.RecordTooLarge"}
        values: 2x8 stale
    alert_rule_test:
      - {eval_time: 4m, alertname: KlammReplicatorNotReporting}
      - {eval_time: 4m, alertname: KlammReplicatorClusterUnreachable}
      - {eval_time: 4m, alertname: KlammReplicatorAuthenticationFailing}
      - {eval_time: 4m, alertname: KlammReplicatorProblem}
      - eval_time: 6m
        alertname: KlammReplicatorNotReporting
        exp_alerts:
          - exp_labels: {severity: critical, replicator: lost}
            exp_annotations:
              summary: "Replicator lost has no running process that reports to klammd."
              runbook: runbook.md#klammreplicatornotreporting
      - eval_time: 6m
        alertname: KlammReplicatorClusterUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, replicator: dr, code: ConnectivityError.SourceUnreachable}
            exp_annotations:
              summary: "Replicator dr cannot reach a cluster: ConnectivityError.SourceUnreachable."
              runbook: runbook.md#klammreplicatorclusterunreachable
      - eval_time: 6m
        alertname: KlammReplicatorAuthenticationFailing
        exp_alerts:
          - exp_labels: {severity: critical, replicator: dr, code: AuthenticationError.Target}
            exp_annotations:
              summary: "Replicator dr cannot log in: AuthenticationError.Target."
              runbook: runbook.md#klammreplicatorauthenticationfailing
      - eval_time: 6m
        alertname: KlammReplicatorProblem
        exp_alerts:
          - exp_labels: {severity: warning, replicator: dr, code: ReplicationError.RecordTooLarge}
            exp_annotations:
              summary: "Replicator dr has the problem ReplicationError.RecordTooLarge."
              runbook: runbook.md#klammreplicatorproblem
      - {eval_time: 10m, alertname: KlammReplicatorNotReporting}
      - {eval_time: 10m, alertname: KlammReplicatorClusterUnreachable}
      - {eval_time: 10m, alertname: KlammReplicatorAuthenticationFailing}
      - {eval_time: 10m, alertname: KlammReplicatorProblem}

  - name: a replicator's lag and latency alert after 15 minutes, and clear
    interval: 1m
    input_series:
      - series: klamm_replicator_message_lag{replicator="dr"}
        values: 250000x20 40x5
      - series: klamm_replicator_latency_seconds{replicator="dr"}
        values: 90x20 0.3x5
    alert_rule_test:
      - {eval_time: 14m, alertname: KlammReplicatorLagging}
      - {eval_time: 14m, alertname: KlammReplicatorLatencyHigh}
      - eval_time: 16m
        alertname: KlammReplicatorLagging
        exp_alerts:
          - exp_labels: {severity: warning, replicator: dr}
            exp_annotations:
              summary: "Replicator dr is 250k records behind."
              runbook: runbook.md#klammreplicatorlagging
      - eval_time: 16m
        alertname: KlammReplicatorLatencyHigh
        exp_alerts:
          - exp_labels: {severity: warning, replicator: dr}
            exp_annotations:
              summary: "Replicator dr copies records 1m 30s late."
              runbook: runbook.md#klammreplicatorlatencyhigh
      - {eval_time: 22m, alertname: KlammReplicatorLagging}
      - {eval_time: 22m, alertname: KlammReplicatorLatencyHigh}
