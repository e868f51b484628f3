package provider

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

func on(e *client.Enabled) attr.Value { return types.BoolValue(e != nil && e.Enabled) }

// authenticationOf tells what the API tells; a cluster that says nothing lets everybody in.
func authenticationOf(a *client.Authentication) types.Object {
	values := map[string]attr.Value{"unauthenticated": types.BoolValue(a == nil), "scram": types.BoolValue(false),
		"iam": types.BoolValue(false), "certificate_authority_arns": textSet(nil)}
	if a != nil {
		values["unauthenticated"] = on(a.Unauthenticated)
	}
	if a != nil && a.SASL != nil {
		values["scram"], values["iam"] = on(a.SASL.SCRAM), on(a.SASL.IAM)
	}
	if a != nil && a.TLS != nil && a.TLS.Enabled {
		values["certificate_authority_arns"] = textSet(a.TLS.Authorities)
	}
	return object(authenticationTypes, values)
}

func encryptionOf(e *client.Encryption) types.Object {
	values := map[string]attr.Value{"client_broker": types.StringValue("TLS"), "in_cluster": types.BoolValue(true),
		"key_arn": types.StringNull()}
	if e != nil && e.AtRest != nil {
		values["key_arn"] = textOrNull(e.AtRest.Key)
	}
	if e != nil && e.InTransit != nil && e.InTransit.ClientBroker != "" {
		values["client_broker"] = types.StringValue(e.InTransit.ClientBroker)
	}
	if e != nil && e.InTransit != nil && e.InTransit.InCluster != nil {
		values["in_cluster"] = types.BoolValue(*e.InTransit.InCluster)
	}
	return object(encryptionTypes, values)
}

// keepKeyName keeps a key that was declared by alias or ID. klammd reports the key's ARN, and the key cannot change.
func keepKeyName(reported, declared types.Object) types.Object {
	values := reported.Attributes()
	key, is := declared.Attributes()["key_arn"].(types.String)
	if is && known(key) && !strings.Contains(key.ValueString(), ":key/") && !values["key_arn"].IsNull() {
		values["key_arn"] = key
	}
	return object(encryptionTypes, values)
}

func monitoringOf(p *client.Provisioned) types.Object {
	values := map[string]attr.Value{"level": types.StringValue("DEFAULT"), "jmx_exporter": types.BoolValue(false),
		"node_exporter": types.BoolValue(false)}
	if p.Monitoring != "" {
		values["level"] = types.StringValue(p.Monitoring)
	}
	if p.OpenMonitoring != nil {
		values["jmx_exporter"] = types.BoolValue(p.OpenMonitoring.Prometheus.JMX.Enabled)
		values["node_exporter"] = types.BoolValue(p.OpenMonitoring.Prometheus.Node.Enabled)
	}
	return object(monitoringTypes, values)
}

func connectivityOf(g *client.Group) types.Object {
	c := g.Connectivity
	if c == nil {
		c = new(client.Connectivity)
	}
	ways := c.VPC.Ways
	if ways.SASL == nil {
		ways.SASL = new(client.SASL)
	}
	return object(connectivityTypes, map[string]attr.Value{"public": types.BoolValue(c.Public.Type == client.PublicOn),
		"vpc_tls":   types.BoolValue(ways.TLS != nil && ways.TLS.Enabled),
		"vpc_scram": on(ways.SASL.SCRAM), "vpc_iam": on(ways.SASL.IAM)})
}

func configurationOf(p *client.Provisioned) types.Object {
	if p.Software == nil || p.Software.Configuration == "" {
		return types.ObjectNull(configurationTypes)
	}
	return object(configurationTypes, map[string]attr.Value{"arn": types.StringValue(p.Software.Configuration),
		"revision": types.Int64Value(p.Software.Revision)})
}

func readVolumeSize(p *client.Provisioned) types.Int64 {
	if p.IsExpress() {
		return types.Int64Null()
	}
	return types.Int64Value(p.Group.Storage.VolumeGiB())
}

// show makes the model what the cluster is. The size that was asked for stays while volumes have that or more.
func (m *clusterModel) show(s *session, c *client.Cluster, bootstrap map[string]string) {
	p := &c.Provisioned
	m.ID, m.ARN, m.Name = types.StringValue(c.ARN), types.StringValue(c.ARN), types.StringValue(c.Name)
	m.State, m.CurrentVersion = types.StringValue(c.State), types.StringValue(c.Version)
	m.InstanceType = types.StringValue(p.Group.InstanceType)
	m.BrokerCount = types.Int64Value(p.Brokers)
	m.SubnetIDs = textSet(p.Group.Subnets)
	m.Authentication, m.Encryption = authenticationOf(p.Authentication), keepKeyName(encryptionOf(p.Encryption), m.Encryption)
	m.Monitoring, m.Configuration = monitoringOf(p), configurationOf(p)
	m.Connectivity = connectivityOf(&p.Group)
	m.Logging = readLogging(p.Logging)
	m.StorageMode, m.Rebalancing = textOrNull(p.StorageMode), textOrNull(p.RebalancingStatus())
	m.Tags, m.TagsAll = s.ownTags(c.Tags, m.Tags), mapOf(c.Tags, types.MapValueMust(types.StringType, nil))
	m.Bootstrap = bootstrapValue(bootstrap)
	if p.Software != nil {
		m.KafkaVersion = types.StringValue(p.Software.KafkaVersion)
	}
	if m.DeletionProtection.IsNull() || m.DeletionProtection.IsUnknown() {
		m.DeletionProtection = types.BoolValue(true)
	}
	m.Throughput = types.Int64Value(p.Group.Storage.ThroughputMiB())
	m.ActualVolumeSize = readVolumeSize(p)
	if m.VolumeSize.IsNull() || m.VolumeSize.IsUnknown() || m.VolumeSize.ValueInt64() > m.ActualVolumeSize.ValueInt64() {
		m.VolumeSize = m.ActualVolumeSize
	}
}

// read looks the cluster up; false: it does not exist, or there was an error.
func (r *clusterResource) read(ctx context.Context, m *clusterModel, diags *diag.Diagnostics) bool {
	c, err := r.api.Cluster(ctx, m.ID.ValueString())
	if isGone(err) || err == nil && c.State == "DELETING" {
		return false
	}
	if failed(diags, err, "Cannot read the cluster") {
		return false
	}
	addresses := map[string]string{}
	if c.State != "CREATING" && c.State != "FAILED" {
		if addresses, err = r.api.Bootstrap(ctx, c.ARN); failed(diags, err, "Cannot read the bootstrap brokers of cluster %s", c.Name) {
			return false
		}
	}
	m.show(r.api, c, addresses)
	return true
}

// settled waits until nothing is under way. What others have begun is followed to its end, whatever that is.
func (r *clusterResource) settled(ctx context.Context, arn string) (*client.Cluster, error) {
	for {
		c, err := r.api.Cluster(ctx, arn)
		if err != nil {
			return nil, err
		}
		switch {
		case c.State == "ACTIVE":
			return c, nil
		case c.State == "FAILED":
			return nil, &client.Error{Type: c.StateInfo.Code, Message: "The cluster has failed: " + c.StateInfo.Message}
		case c.StateInfo.Message != "":
			say(ctx)(strings.ToLower(c.State) + ": " + c.StateInfo.Message)
		}
		if err := client.Pause(ctx, pollEvery); err != nil {
			return nil, &waitError{c.State, c.StateInfo.Message}
		}
	}
}

// waitError: the time-out has come, and the cluster goes on.
type waitError struct{ state, message string }

func (e *waitError) Error() string {
	text := "The cluster is still " + e.state + " and the timeout has expired."
	if e.message != "" {
		text += " Reason: " + e.message + "."
	}
	return text + " klammd continues the operation. Run terraform apply again to resume waiting."
}
