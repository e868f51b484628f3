package provider

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

const (
	scramSide = `"apacheKafkaCluster": {"apacheKafkaClusterId": "old", "bootstrapBrokerString": "a:1,b:2"},
		"clientAuthentication": {"saslScram": {"secretArn": "arn:s", "mechanism": "SHA256"}},
		"encryptionInTransit": {"encryptionType": "TLS", "rootCaCertificate": "arn:ca"}`
	managedSide = `"amazonMskCluster": {"mskClusterArn": "arn:c"}, "vpcConfig": {"subnetIds": ["a", "b"], "securityGroupIds": ["g"]}`
)

// describeReplicator returns a response of DescribeReplicator that lists the target first. `edits` are pairs of old and new text.
func describeReplicator(edits ...string) string {
	return strings.NewReplacer(edits...).Replace(`{"replicatorArn": "arn:r", "replicatorName": "r", "replicatorState": "RUNNING",
		"currentVersion": "V1", "serviceExecutionRoleArn": "arn:role", "replicatorDescription": "first",
		"kafkaClusters": [{"kafkaClusterAlias": "to", ` + managedSide + `}, {"kafkaClusterAlias": "from", ` + scramSide + `}],
		"replicationInfoList": [{"sourceKafkaClusterAlias": "from", "targetKafkaClusterAlias": "to", "targetCompressionType": "LZ4",
			"topicReplication": {"topicsToReplicate": ["b", "a", "b"], "copyTopicConfigurations": true,
				"startingPosition": {"type": "EARLIEST"}, "topicNameConfiguration": {"type": "IDENTICAL"}},
			"consumerGroupReplication": {"consumerGroupsToReplicate": ["x"], "consumerGroupOffsetSyncMode": "LEGACY"}}]}`)
}

func readDescribed(t *testing.T, description string) (*replicatorModel, diag.Diagnostics) {
	t.Helper()
	s := configureWith(t, newReplicator(), func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, description) })
	m := &replicatorModel{ID: types.StringValue("arn:r"), Tags: types.MapNull(types.StringType)}
	m.Timeouts.Object = types.ObjectNull(map[string]attr.Type{"create": types.StringType, "update": types.StringType, "delete": types.StringType})
	var diags diag.Diagnostics
	s.readReplicator(t.Context(), m, &diags)
	return m, diags
}

func makeReplicatorModel(t *testing.T, edits ...string) *replicatorModel {
	t.Helper()
	m, diags := readDescribed(t, describeReplicator(edits...))
	if diags.HasError() {
		t.Fatal(diags)
	}
	return m
}

func expectJSON(t *testing.T, value any, want string) {
	t.Helper()
	var a, b any
	got, _ := json.Marshal(value)
	if json.Unmarshal(got, &a) != nil || json.Unmarshal([]byte(want), &b) != nil || !reflect.DeepEqual(a, b) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEachKindOfSideIsSentAsItWasRead(t *testing.T) {
	const external = `"apacheKafkaCluster": {"apacheKafkaClusterId": "old", "bootstrapBrokerString": "a:1"}`
	for _, side := range []string{scramSide, managedSide, external,
		external + `, "encryptionInTransit": {"encryptionType": "TLS"}`,
		external + `, "clientAuthentication": {"mTLS": {"secretArn": "arn:s"}}`,
		external + `, "clientAuthentication": {"iam": {"secretArn": "arn:s", "region": "eu-west-1"}}`,
		external + `, "clientAuthentication": {"saslPlain": {"secretArn": "arn:s"}}, "encryptionInTransit": {"encryptionType": "PLAINTEXT"}`,
		external + `, "clientAuthentication": {"saslOAuthBearer": {"tokenEndpointUrl": "https://login.invalid/t", "scope": "a b",
			"tokenEndpointAuthenticationMethod": "POST", "tokenEndpointTlsCertificateArn": "arn:ca",
			"clientCredentials": {"tokenRequestSecretArn": "arn:s"}}}`,
	} {
		var diags diag.Diagnostics
		expectJSON(t, requestSide(t.Context(), makeReplicatorModel(t, scramSide, side).Source, &diags), "{"+side+"}")
	}
}

func TestAReplicatorWithoutItsSidesIsAnError(t *testing.T) {
	for _, description := range []string{`{}`, describeReplicator(`"kafkaClusterAlias": "to"`, `"kafkaClusterAlias": "from"`)} {
		if _, diags := readDescribed(t, description); !diags.HasError() {
			t.Errorf("no error for %s", description)
		}
	}
}

func TestAnUpdateHasOnlyTheChangedObjectsAndTheirMutableMembers(t *testing.T) {
	const head = `{"currentVersion": "V1", "sourceKafkaClusterId": "old", "targetKafkaClusterArn": "arn:c", `
	var now client.Replicator
	if err := json.Unmarshal([]byte(describeReplicator()), &now); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ old, new, want string }{
		{`["b", "a", "b"]`, `["a", "b"]`, `null`},
		{`["b", "a", "b"]`, `["c"]`, head + `"topicReplication": {"topicsToReplicate": ["c"], "topicsToExclude": [],
			"copyTopicConfigurations": true, "copyAccessControlListsForTopics": false, "detectAndCopyNewTopics": false}}`},
		{`["x"]`, `["y"]`, head + `"consumerGroupReplication": {"consumerGroupsToReplicate": ["y"], "consumerGroupsToExclude": [],
			"synchroniseConsumerGroupOffsets": false, "detectAndCopyNewConsumerGroups": false}}`},
		{`"first"`, `"first", "logDelivery": {"replicatorLogDelivery": {"s3": {"enabled": true, "bucket": "b"}}}`, head +
			`"logDelivery": {"replicatorLogDelivery": {"cloudWatchLogs": {"enabled": false}, "s3": {"enabled": true, "bucket": "b"}}}}`},
	} {
		var diags diag.Diagnostics
		expectJSON(t, requestReplicationUpdate(t.Context(), &now, makeReplicatorModel(t, test.old, test.new), &diags), test.want)
	}
}

func TestOnlyImmutableSettingsReplaceAReplicator(t *testing.T) {
	was := makeReplicatorModel(t)
	for _, test := range []struct{ old, new, want string }{
		{`["x"]`, `["y"]`, "[]"},
		{`"copyTopicConfigurations": true`, `"detectAndCopyNewTopics": true`, "[]"},
		{`"r"`, `"s"`, "[name]"},
		{"first", "second", "[description]"},
		{"arn:role", "arn:other", "[service_execution_role_arn]"},
		{"SHA256", "SHA512", "[source]"},
		{`"arn:c"`, `"arn:d"`, "[target]"},
		{"LZ4", "ZSTD", "[compression]"},
		{`"LZ4"`, `"LZ4", "keepSourceCompression": true`, "[keep_source_compression]"},
		{`"LZ4"`, `"LZ4", "wayBack": true`, "[way_back]"},
		{"EARLIEST", "LATEST", "[topics.starting_position]"},
		{"IDENTICAL", "PREFIXED_WITH_SOURCE_CLUSTER_ALIAS", "[topics.naming]"},
		{"LEGACY", "ENHANCED", "[consumer_groups.sync_mode]"},
	} {
		if got := findReplacements(makeReplicatorModel(t, test.old, test.new), was).String(); got != test.want {
			t.Errorf("%s: got %s, want %s", test.new, got, test.want)
		}
	}
}

func TestTheOutcomeOfACreationNamesTheProblem(t *testing.T) {
	const problem = `", "stateInfo": {"code": "AuthenticationError.Source", "message": "Wrong password."}`
	for state, severity := range map[string]diag.Severity{"FAILED": diag.SeverityError, "CREATING": diag.SeverityWarning,
		"RUNNING": diag.SeverityWarning} {
		r, ctx := newReplicator(), t.Context()
		configureWith(t, r, func(w http.ResponseWriter, request *http.Request) {
			if request.URL.RawQuery != "" {
				fmt.Fprint(w, `{"replicators": []}`)
				return
			}
			fmt.Fprint(w, describeReplicator(`RUNNING"`, state+problem))
		})
		var described resource.SchemaResponse
		r.Schema(ctx, resource.SchemaRequest{}, &described)
		m := makeReplicatorModel(t)
		m.ID, m.ARN, m.State = types.StringUnknown(), types.StringUnknown(), types.StringUnknown()
		if state == "CREATING" {
			m.Timeouts.Object = types.ObjectValueMust(m.Timeouts.AttributeTypes(ctx),
				map[string]attr.Value{"create": types.StringValue("1s"), "update": types.StringNull(), "delete": types.StringNull()})
		}
		plan := tfsdk.Plan{Schema: described.Schema}
		resp := &resource.CreateResponse{State: tfsdk.State{Schema: described.Schema}, Diagnostics: plan.Set(ctx, m)}
		r.Create(ctx, resource.CreateRequest{Plan: plan}, resp)
		resp.Diagnostics.Append(resp.State.Get(ctx, m)...)
		if d := resp.Diagnostics; len(d) != 1 || d[0].Severity() != severity ||
			!strings.Contains(d[0].Detail(), state+" (AuthenticationError.Source): Wrong password.") {
			t.Errorf("%s: diagnostics %v", state, d)
		}
		if m.ID.ValueString() != "arn:r" || m.State.ValueString() != state {
			t.Errorf("%s: saved as %v, %v", state, m.ID, m.State)
		}
	}
}
