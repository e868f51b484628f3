package acceptance

import (
	"strings"
	"testing"
)

func TestAnExpressClusterAndItsTopicHaveNoDrift(t *testing.T) {
	configuration := func(settings, topic string) string {
		return clusterOf("express", `instance_type = "express.m7g.large"
`+settings) + `
resource "klamm_topic" "t" {
  cluster_arn = klamm_cluster.a.arn
  name        = "events"
  partitions  = 1
  ` + topic + `
}
data "klamm_cluster" "found" { name = klamm_cluster.a.arn }
output "has_size" { value = data.klamm_cluster.found.volume_size_gib != null }
`
	}
	const paused, active = `rebalancing = "PAUSED"`, `rebalancing = "ACTIVE"`
	w := with(t, configuration(paused, `config = { "remote.storage.enable" = "true" }`))
	if got := w.output("has_size"); got != "false" {
		t.Errorf("the data source reports a volume size: %s", got)
	}
	w.change(configuration(active, ""), cluster, "update", "klamm_topic.t", "update")
	w.refuses(configuration("volume_size_gib = 100", ""), "klammd rejected the change")
	w.refuses(configuration(active, "replication_factor = 2"), "Topics on Express brokers have 3 replicas")

	klamm(t, "cluster", "balancing", "express", "PAUSED")
	w.wants(cluster, "update")
	w.change(configuration("", ""))

	w.run("state", "rm", cluster, "klamm_topic.t")
	w.run("import", "-input=false", cluster, "express")
	w.run("import", "-input=false", "klamm_topic.t", "express,events")
	w.wants(cluster, "update") // deletion_protection is not stored by klammd
	w.apply()
}

func TestTieredStorageAndLogDeliveryAreEnabledInPlace(t *testing.T) {
	configuration := func(settings string) string {
		return clusterOf("tiering", `subnet_ids = ["subnet-a", "subnet-b"]
`+settings)
	}
	const tiered = "storage_mode = \"TIERED\"\n"
	w := with(t, configuration(`logging = { s3_bucket = "logs" }`))
	w.refuses(configuration(`rebalancing = "PAUSED"`), "klammd rejected the change")
	w.refuses(configuration(`logging = { s3_prefix = "a/" }`), "s3_bucket")
	said := w.change(configuration(tiered+`logging = { s3_bucket = "logs", s3_prefix = "a/" }`), cluster, "update")
	if !strings.Contains(said, "restarts brokers") {
		t.Errorf("the plan does not mention the restart:\n%s", said)
	}
	w.refuses(configuration(`storage_mode = "LOCAL"`), "klammd rejected the change")

	w.run("state", "rm", cluster)
	w.run("import", "-input=false", cluster, "tiering")
	w.apply()
	w.change(configuration(""))
	if got := klamm(t, "cluster", "describe", "tiering"); !strings.Contains(got, "TIERED") || !strings.Contains(got, "s3://logs/a/") {
		t.Errorf("omitted settings were not kept:\n%s", got)
	}
	w.change(configuration("logging = {}"), cluster, "update")
}
