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
