package acceptance

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestThePartnerExampleLetsInByCertificateAndFromAnotherVPC(t *testing.T) {
	w := example(t, "partner", "TF_VAR_vpc=vpc-dev") // its own stands for another
	defer w.destroy()
	text, err := os.ReadFile(filepath.Join(w.dir, "main.tf"))
	if err != nil {
		t.Fatal(err)
	}
	if got := w.output("bootstrap_partner"); !strings.Contains(got, ":14002") {
		t.Errorf("other VPCs have no addresses: %s", got)
	}
	klamm(t, "topic", "create", "shared", "orders")
	if got := send(t, w.output("bootstrap"), w.dir+"/carol.crt", w.dir+"/carol.key", "orders"); got != "sent" {
		t.Errorf("who has a certificate is not let in: %s", got)
	}
	if state, err := os.ReadFile(filepath.Join(w.dir, "terraform.tfstate")); err != nil || strings.Contains(string(state), "PRIVATE KEY") {
		t.Errorf("the state has the key, or cannot be read: %v", err)
	}
	w.run("state", "rm", "klamm_vpc_connection.partner")
	w.run("import", "-input=false", "klamm_vpc_connection.partner", "shared,vpc-dev,scram")
	w.wants()

	// The way for others is closed together with what it needs.
	closed := strings.Replace(string(text), "connectivity = { vpc_scram = true }", "connectivity = { vpc_scram = false }", 1)
	closed = strings.Replace(closed, "scram                      = true", "scram                      = false", 1)
	start, end := strings.Index(closed, `resource "klamm_vpc_connection"`), strings.Index(closed, "# The provisioner below")
	w.writeWhole(closed[:start] + closed[end:])
	w.wants("klamm_cluster.shared", "update", "klamm_vpc_connection.partner", "delete")
	w.apply()
}

func TestWaysThatCannotBeOpenedAreRefusedByThePlan(t *testing.T) {
	t.Parallel()
	w := &workspace{t: t, dir: t.TempDir()}
	w.write("")
	w.run("init", "-input=false")
	w.refuses(clusterOf("closed", "connectivity = { vpc_tls = true, vpc_iam = true, public = true }"), "Set certificate_authority_arns",
		"Set iam = true in authentication", "no unauthenticated access", "requires client_domain in klammd.yaml")
}
