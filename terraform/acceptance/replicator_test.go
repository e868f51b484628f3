package acceptance

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const replicator = "klamm_replicator.a"

// callIAM sends one request of IAM's query protocol, and returns the response.
func callIAM(t *testing.T, form url.Values) string {
	t.Helper()
	form.Set("Version", "2010-05-08")
	body := form.Encode()
	request, _ := http.NewRequestWithContext(t.Context(), "POST", dev.http, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	credentials, err := keys(t.Context())
	if err == nil {
		err = v4.NewSigner().SignHTTP(t.Context(), credentials, request, fmt.Sprintf("%x", sha256.Sum256([]byte(body))), "iam", region, time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %v %s", form.Get("Action"), err, text)
	}
	return string(text)
}

// createReplicatorRole returns the ARN of a new role with access to all clusters and secrets.
func createReplicatorRole(t *testing.T, name string) string {
	t.Helper()
	const policy = `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", %s}]}`
	created := callIAM(t, url.Values{"Action": {"CreateRole"}, "RoleName": {name}, "AssumeRolePolicyDocument": {
		fmt.Sprintf(policy, `"Principal": {"Service": "kafka.amazonaws.com"}, "Action": "sts:AssumeRole"`)}})
	callIAM(t, url.Values{"Action": {"PutRolePolicy"}, "RoleName": {name}, "PolicyName": {"all"}, "PolicyDocument": {
		fmt.Sprintf(policy, `"Action": ["kafka-cluster:*", "secretsmanager:GetSecretValue", "kms:Decrypt"], "Resource": "*"`)}})
	return regexp.MustCompile(`<Arn>(.*)</Arn>`).FindStringSubmatch(created)[1]
}

func TestTheStandbyExampleCopiesRecords(t *testing.T) {
	w := example(t, "standby", "TF_VAR_role_arn="+createReplicatorRole(t, "standby"))
	defer w.destroy()
	if state := w.output("state"); state != "RUNNING" {
		t.Fatalf("the replicator is %s", state)
	}
	klamm(t, "topic", "create", "primary", "orders", "--partitions", "1")
	klamm(t, "topic", "produce", "primary", "orders", "--value", "first-order")
	until(t, func() string {
		if strings.Contains(klamm(t, "topic", "list", "standby"), "orders") &&
			strings.Contains(klamm(t, "topic", "read", "standby", "orders"), "first-order") {
			return "copied"
		}
		return "missing"
	}, "copied", "missing")
	expectEmptyPlanAfterQuery(t, "primary-to-")
}

// expectEmptyPlanAfterQuery imports replicators with the configuration that `terraform query` generates.
func expectEmptyPlanAfterQuery(t *testing.T, prefix string) {
	t.Helper()
	q := &workspace{t: t, dir: t.TempDir()}
	q.write("")
	query := fmt.Sprintf("list \"klamm_replicator\" \"all\" {\n  provider = klamm\n  include_resource = true\n  config { name_prefix = %q }\n}\n", prefix)
	if err := os.WriteFile(filepath.Join(q.dir, "all.tfquery.hcl"), []byte(query), 0o600); err != nil {
		t.Fatal(err)
	}
	q.run("init", "-input=false")
	q.run("query", "-generate-config-out=found.tf")
	if said := q.wants(); !strings.Contains(said, "1 to import") {
		t.Errorf("the replicator is not imported:\n%s", said)
	}
}

func TestAReplicatorIsUpdatedImportedAndReplaced(t *testing.T) {
	configuration := clusterOf("mirrored", plain) + fmt.Sprintf(`
resource "klamm_cluster" "b" {
  name                = "mirror"
  deletion_protection = false
}
resource "klamm_replicator" "a" {
  name                       = "mirror"
  service_execution_role_arn = %q
  source                     = { cluster_arn = klamm_cluster.a.arn }
  target                     = { cluster_arn = klamm_cluster.b.arn }
  topics                     = { include = ["orders"] }
  consumer_groups            = { include = [".*"] }
}
output "replicator" { value = klamm_replicator.a.arn }
`, createReplicatorRole(t, "mirror"))
	edit := func(old, new string) string {
		t.Helper()
		if !strings.Contains(configuration, old) {
			t.Fatalf("the configuration lacks %s", old)
		}
		return strings.Replace(configuration, old, new, 1)
	}
	const topics, source = `include = ["orders"] }`, "{ cluster_arn = klamm_cluster.a.arn }"
	w := with(t, configuration)
	arn := w.output("replicator")

	w.refuses(edit(`"orders"`, `"orders("`), "klammd rejected the change", "orders(")
	w.refuses(edit(source, `{ cluster_id = "x" }`), "bootstrap_servers")
	w.refuses(edit(source, `{ cluster_id = "x", bootstrap_servers = "localhost" }`), "klammd rejected replicator", "port")
	w.refuses(edit(source, `{ cluster_arn = klamm_cluster.a.arn, iam = { secret_arn = "s", region = "r" } }`), "Invalid Attribute Combination")
	w.refuses(edit(source, `{ cluster_id = "x", bootstrap_servers = "old.invalid:1", plaintext = true,
		oauth = { secret_arn = "s", token_endpoint_url = "http://login.invalid" } }`), "klammd rejected replicator", "tokenEndpointUrl")

	configuration = edit(topics, `include = ["orders", "b.*"], exclude = ["bad"], copy_acls = false }
  tags    = { team = "shop" }
  logging = { s3_bucket = "logs", s3_prefix = "mirror/" }`)
	w.change(configuration, replicator, "update")
	w.change(edit(`team = "shop"`, `stage = "live"`), replicator, "update")
	w.change(edit(`{ s3_bucket = "logs", s3_prefix = "mirror/" }`, "{}"), replicator, "update")
	configuration = edit(`include = [".*"]`, `include = ["billing"], detect_new = false`)
	w.change(configuration, replicator, "update")

	klamm(t, "replicator", "update", "mirror", "--topics", "by-hand")
	w.change(configuration, replicator, "update")
	w.run("state", "rm", replicator)
	w.run("import", "-input=false", replicator, "mirror")
	w.wants()
	if now := w.output("replicator"); now != arn {
		t.Errorf("an update replaced %s with %s", arn, now)
	}

	configuration = edit("copy_acls = false", `starting_position = "EARLIEST"`)
	if said := w.change(configuration, replicator, "delete create"); !strings.Contains(said, "duplicates") {
		t.Errorf("the plan does not warn of duplicates:\n%s", said)
	}
	w.change(edit(`starting_position = "EARLIEST" }`, `naming = "IDENTICAL", copy_acls = true }
  way_back                = true
  keep_source_compression = true`), replicator, "delete create")
	wayBack := regexp.MustCompile(`same as the source\nway back +yes\ncopy configs +off\ncopy ACLs +on`)
	if said := klamm(t, "replicator", "describe", "mirror"); !wayBack.MatchString(said) {
		t.Errorf("the way back has other settings:\n%s", said)
	}
	klamm(t, "replicator", "delete", "mirror")
	w.wants(replicator, "create")

	w.write(edit(source, `{ cluster_id = "AAAAAAAAAAAAAAAAAAAAAA", bootstrap_servers = klamm_cluster.a.bootstrap.plaintext }`))
	out, err := w.try("apply", "-input=false", "-auto-approve")
	w.expect(out, err, "Creation of replicator mirror failed", "ConnectivityError.SourceApacheClusterIdInvalid")
	w.wants(replicator, "delete create")
	w.run("untaint", replicator)
	w.wants(replicator, "delete create")
}
