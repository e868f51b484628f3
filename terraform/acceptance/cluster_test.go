package acceptance

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const cluster = "klamm_cluster.a"

// clusterOf is a small cluster with some more attributes, that may be destroyed.
func clusterOf(name, more string) string {
	return fmt.Sprintf(`
resource "klamm_cluster" "a" {
  name                = %q
  deletion_protection = false
%s
}
output "arn" { value = klamm_cluster.a.arn }
output "plaintext" { value = nonsensitive(coalesce(klamm_cluster.a.bootstrap.plaintext, "none")) }
`, name, more)
}

const plain = `
  encryption = { client_broker = "TLS_PLAINTEXT" }
`

// restarted gives the brokers that have restarted since the beginning of the newest operations `n`.
func restarted(t *testing.T, name string) []int {
	t.Helper()
	var ids []int
	for _, line := range strings.Split(strings.TrimSpace(klamm(t, "events", name, "-o", "json")), "\n") {
		var event struct {
			Type string
			ID   int
		}
		if err := json.Unmarshal([]byte(line), &event); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		if event.Type == "BROKER_RESTARTED" {
			ids = append(ids, event.ID)
		}
	}
	return ids
}

func TestEachChangeIsMadeInPlaceUnderAProducerAndAConsumer(t *testing.T) {
	w := with(t, clusterOf("life", plain+`instance_type = "kafka.t3.small"`))
	clients := load(t, w.output("plaintext"))
	for _, change := range []string{
		`instance_type = "kafka.m7g.large"`,
		`volume_size_gib = 30`,
		`monitoring = { level = "PER_BROKER", jmx_exporter = true }`,
		`authentication = { unauthenticated = true, scram = true }`,
		`connectivity = { vpc_scram = true }`,
		`broker_count = 6`,
		`broker_count = 3`,
		`tags = { team = "shop", cost = "1" }`,
		`tags = { team = "cafe" }`,
	} {
		w.change(clusterOf("life", plain+change), cluster, "update")
	}
	t.Log(clients.stop())
	w.write(clusterOf("life", plain+`tags = { team = "cafe" }`))
	arn := w.output("arn")
	w.run("state", "rm", cluster)
	w.run("import", "-input=false", cluster, "life")
	// Protection is Terraform's own, and on until the configuration says otherwise.
	w.wants(cluster, "update")
	w.apply()
	if got := w.output("arn"); got != arn {
		t.Errorf("imported %s, not %s", got, arn)
	}
}

func TestThroughputChangesTogetherWithTheInstanceType(t *testing.T) {
	fast := func(kind string, mib int) string {
		return clusterOf("fast", fmt.Sprintf("instance_type = %q\nstorage_throughput_mib = %d", "kafka.m7g."+kind, mib))
	}
	w := with(t, fast("2xlarge", 250))
	if said := klamm(t, "storage", "fast"); !strings.Contains(said, "provisioned throughput: 250 MiB/s") {
		t.Errorf("the cluster has no provisioned throughput: %s", said)
	}
	w.refuses(fast("2xlarge", 400), "312")
	w.change(fast("4xlarge", 400), cluster, "update")
	w.change(fast("large", 0), cluster, "update")
}

// forget makes the state one of a provider that did not have these attributes of the cluster yet.
func (w *workspace) forget(names ...string) {
	w.t.Helper()
	file := filepath.Join(w.dir, "terraform.tfstate")
	text, err := os.ReadFile(file)
	var state map[string]any
	if err == nil {
		err = json.Unmarshal(text, &state)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	one := state["resources"].([]any)[0].(map[string]any)["instances"].([]any)[0].(map[string]any)["attributes"].(map[string]any)
	for _, name := range names {
		if _, there := one[name]; !there {
			w.t.Fatalf("the state has no %s", name)
		}
		delete(one, name)
	}
	if text, err = json.Marshal(state); err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

func TestAnImportedClusterNeedsNoChange(t *testing.T) {
	protected := strings.Replace(clusterOf("taken", ""), "deletion_protection = false", "", 1)
	w := with(t, clusterOf("taken", ""))
	w.forget("connectivity", "tags_all")
	w.wants()
	w.run("state", "rm", cluster)
	w.write(protected)
	w.run("import", "-input=false", cluster, w.output("arn"))
	w.wants()
	w.change(clusterOf("taken", ""), cluster, "update")
}

func TestWhateverAnApplyChangesIsOneRoll(t *testing.T) {
	configuration := func(more string) string {
		return `
resource "klamm_configuration" "c" {
  name       = "roll"
  properties = { "num.partitions" = "3" }
}
` + clusterOf("roll", more)
	}
	w := with(t, configuration(`kafka_version = "4.2.0"`))
	said := w.change(configuration(`
  kafka_version  = "4.3.0"
  instance_type  = "kafka.m7g.xlarge"
  authentication = { scram = true, iam = true }
  configuration  = { arn = klamm_configuration.c.arn, revision = klamm_configuration.c.latest_revision }
`), cluster, "update")
	if !strings.Contains(said, "restarts brokers 1, 2, 3") {
		t.Errorf("the plan does not tell which brokers restart:\n%s", said)
	}
	if ids := fmt.Sprint(restarted(t, "roll")); ids != "[1 2 3]" {
		t.Errorf("restarted: %s", ids)
	}
	w.refuses(configuration(`kafka_version = "4.2.0"`), "can only be upgraded to a newer version")
	w.refuses(configuration(`instance_type = "kafka.none"`), "Unsupported InstanceType")
	w.refuses(configuration(`subnet_ids = ["subnet-a"]`), "cannot be changed after cluster creation")
}

func TestAProtectedClusterStays(t *testing.T) {
	free := clusterOf("safe", "")
	protected := strings.Replace(free, "deletion_protection = false", "", 1)
	w := with(t, protected)
	out, err := w.try("destroy", "-input=false", "-auto-approve")
	w.expect(out, err, "Cluster safe is protected")
	w.refuses(strings.Replace(protected, `"safe"`, `"other"`, 1), "Cluster safe is protected")
	w.refuses("", "Cluster safe is protected")
	w.change(free, cluster, "update")
}

func TestVolumesThatHaveGrownAreNoDrift(t *testing.T) {
	scaling := `
resource "klamm_storage_autoscaling" "s" {
  cluster_arn         = klamm_cluster.a.arn
  max_volume_size_gib = 100
}
`
	size := func(gib int) string { return clusterOf("grown", fmt.Sprintf("volume_size_gib = %d", gib)) }
	w := with(t, size(20)+scaling)
	klamm(t, "cluster", "grow", "grown", "--volume-gib", "40")
	w.wants()
	w.change(size(30) + scaling) // they have that already
	w.change(size(10) + scaling) // where they began
	w.change(size(50)+scaling, cluster, "update")
	w.change(size(50), "klamm_storage_autoscaling.s", "delete")
	w.refuses(size(10), "Cannot reduce the volume size", "are 50 GiB, but the configuration requests 10 GiB")
	w.refuses(size(55), "you must increase it by at least 10 GiB")
}
