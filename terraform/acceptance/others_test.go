package acceptance

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func topicOf(more string) string {
	return clusterOf("topics", "") + `
resource "klamm_topic" "t" {
  cluster_arn = klamm_cluster.a.arn
  name        = "invoices"
` + more + "\n}\n"
}

func TestATopicChangedByHandIsSetRightAndWhatIsNotDeclaredIsLeft(t *testing.T) {
	w := with(t, topicOf(`
  partitions = 3
  config     = { "retention.ms" = "1000000" }`))
	klamm(t, "topic", "update", "topics", "invoices", "--config", "segment.ms=900000")
	w.wants()
	klamm(t, "topic", "update", "topics", "invoices", "--config", "retention.ms=5")
	w.wants("klamm_topic.t", "update")
	w.apply()
	if told := klamm(t, "topic", "describe", "topics", "invoices"); !strings.Contains(told, "1000000") || !strings.Contains(told, "900000") {
		t.Errorf("the topic is not as it was declared:\n%s", told)
	}
	klamm(t, "topic", "update", "topics", "invoices", "--partitions", "6")
	w.refuses(topicOf(`partitions = 3`), "has 6 partitions, but the configuration requests 3")
	w.refuses(topicOf(`
  partitions = 6
  config     = { "retention.ms" = "soon" }`), "retention.ms")
	w.refuses(topicOf(`
  partitions         = 6
  replication_factor = 4`), "replication factor 4 exceeds the number of available brokers (3)")
	for _, replicas := range []string{"1", "3"} {
		w.change(topicOf("partitions = 6\nreplication_factor = "+replicas), "klamm_topic.t", "update")
	}
	klamm(t, "topic", "update", "topics", "invoices", "--replicas", "2")
	w.wants("klamm_topic.t", "update")
	w.apply()
	w.change(topicOf(`
  partitions = 9
  config     = { "retention.ms" = "2000000" }`), "klamm_topic.t", "update")
	w.run("state", "rm", "klamm_topic.t")
	w.run("import", "-input=false", "klamm_topic.t", "topics,invoices")
	w.wants("klamm_topic.t", "update") // of a topic that is taken over all settings are told
	w.apply()
	if told := klamm(t, "topic", "describe", "topics", "invoices"); strings.Contains(told, "900000") {
		t.Errorf("what was taken out has not its default again:\n%s", told)
	}
	klamm(t, "topic", "delete", "topics", "invoices")
	w.wants("klamm_topic.t", "create")
	w.apply()
}

func TestARevisionMadeElsewhereIsSeen(t *testing.T) {
	configuration := `
resource "klamm_configuration" "c" {
  name       = "elsewhere"
  properties = { "log.retention.hours" = "24" }
}
` + clusterOf("follower", `configuration = {
    arn      = klamm_configuration.c.arn
    revision = klamm_configuration.c.latest_revision
  }`)
	w := with(t, configuration)
	file := filepath.Join(t.TempDir(), "new.properties")
	if err := os.WriteFile(file, []byte("# by hand\nlog.retention.hours : 48\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	klamm(t, "config", "update", "elsewhere", "--file", file)
	said := w.wants("klamm_configuration.c", "update", cluster, "update")
	if !strings.Contains(said, `"48" -> "24"`) || !strings.Contains(said, "restarts brokers 1, 2, 3") {
		t.Errorf("the plan does not tell what is set right:\n%s", said)
	}
	w.apply()
	w.refuses(strings.Replace(configuration, "24", "never", 1), "log.retention.hours")
}

func TestTheOrderOfAPolicyIsNoChange(t *testing.T) {
	policy := func(text string) string {
		return clusterOf("ruled", "") + `
resource "klamm_cluster_policy" "p" {
  cluster_arn = klamm_cluster.a.arn
  policy      = ` + text + `
}
`
	}
	w := with(t, policy(`jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = { AWS = "123456789012" }, Action = "kafka:Get*", Resource = klamm_cluster.a.arn }]
  })`))
	w.change(policy(`<<EOT
{ "Statement": [{"Action": "kafka:Get*", "Resource": "${klamm_cluster.a.arn}",
  "Effect": "Allow", "Principal": {"AWS": "123456789012"}}], "Version": "2012-10-17" }
EOT`))
	w.refuses(policy(`jsonencode({ Version = "2012-10-17", Statement = [{ Effect = "Perhaps" }] })`), "klammd rejected the cluster policy")
}
