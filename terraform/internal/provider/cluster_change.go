package provider

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-klamm/internal/client"
)

// change is one call that brings a cluster nearer to the model. A plan tries it, an apply makes it.
type change struct {
	method, path string
	in           map[string]any
}

// known reports whether a value is not null and contains no unknown value.
func known(v attr.Value) bool { return !v.IsNull() && !pending(v) }

// changesOf gives what `now` lacks, in the order in which it is brought: brokers that go are not restarted before,
// and those that come start with what is new.
func changesOf(ctx context.Context, now *client.Cluster, m *clusterModel, diags *diag.Diagnostics) []change {
	var ret []change
	p := &now.Provisioned
	if known(m.VolumeSize) && m.VolumeSize.ValueInt64() > p.Group.Storage.VolumeGiB() {
		ret = append(ret, change{"PUT", "/v1/clusters/{}/storage", map[string]any{"volumeSizeGB": m.VolumeSize.ValueInt64()}})
	}
	// The throughput must be valid for the instance type at all times: lower it before the type changes, raise it after.
	throughput := m.Throughput.ValueInt64()
	if known(m.Throughput) && throughput < p.Group.Storage.ThroughputMiB() {
		ret = append(ret, changeThroughput(throughput))
	}
	if known(m.Monitoring) && !m.Monitoring.Equal(monitoringOf(p)) {
		level, open := monitoringWanted(ctx, m.Monitoring, diags)
		ret = append(ret, change{"PUT", "/v1/clusters/{}/monitoring",
			map[string]any{"enhancedMonitoring": level, "openMonitoring": open}})
	}
	if known(m.Logging) && !m.Logging.Equal(readLogging(p.Logging)) {
		ret = append(ret, change{"PUT", "/v1/clusters/{}/monitoring",
			map[string]any{"loggingInfo": requestLogging(ctx, m.Logging, diags)}})
	}
	// The status decides whether partitions move when the broker count changes.
	if known(m.Rebalancing) && m.Rebalancing.ValueString() != p.RebalancingStatus() {
		ret = append(ret, change{"PUT", "/v1/clusters/{}/rebalancing",
			map[string]any{"rebalancing": client.Rebalancing{Status: m.Rebalancing.ValueString()}}})
	}
	count := m.BrokerCount.ValueInt64()
	if known(m.BrokerCount) && count < p.Brokers {
		// One a zone goes at a time.
		ret = append(ret, countOf(max(count, p.Brokers-int64(len(p.Group.Subnets)))))
	}
	if roll := rollOf(ctx, p, m, diags); len(roll) > 0 {
		ret = append(ret, change{"PATCH", "/klamm/v1/clusters/{}", roll})
	}
	// Tiered storage may need the new instance type or Kafka version.
	if known(m.StorageMode) && m.StorageMode.ValueString() != p.StorageMode {
		ret = append(ret, change{"PUT", "/v1/clusters/{}/storage", map[string]any{"storageMode": m.StorageMode.ValueString()}})
	}
	if known(m.Throughput) && throughput > p.Group.Storage.ThroughputMiB() {
		ret = append(ret, changeThroughput(throughput))
	}
	if known(m.BrokerCount) && count > p.Brokers {
		ret = append(ret, countOf(count))
	}
	return ret
}

func changeThroughput(mib int64) change {
	return change{"PUT", "/v1/clusters/{}/storage",
		map[string]any{"provisionedThroughput": client.Throughput{Enabled: mib > 0, MiB: mib}}}
}

// keepIndependent returns the changes that a dry run can judge against the cluster as it is now. A change that
// is valid only after an earlier one is left out, or replaced by the restart that it causes.
func keepIndependent(all []change) []change {
	var ret []change
	earlier := map[string]bool{}
	for _, c := range all {
		switch {
		case c.in["provisionedThroughput"] != nil && (earlier["volumeSizeGB"] || earlier["targetInstanceType"]):
		case c.in["storageMode"] == "TIERED" && (earlier["targetKafkaVersion"] || earlier["targetInstanceType"]):
		case c.in["targetInstanceType"] != nil && earlier["provisionedThroughput"]:
			ret = append(ret, change{"PUT", "/klamm/v1/clusters/{}/restart", map[string]any{}})
		default:
			ret = append(ret, c)
		}
		for name := range c.in {
			earlier[name] = true
		}
	}
	return ret
}

func countOf(n int64) change {
	return change{"PUT", "/v1/clusters/{}/nodes/count", map[string]any{"targetNumberOfBrokerNodes": n}}
}

// rollOf has everything that restarts brokers: they restart once for all of it.
func rollOf(ctx context.Context, p *client.Provisioned, m *clusterModel, diags *diag.Diagnostics) map[string]any {
	ret := map[string]any{}
	if known(m.KafkaVersion) && m.KafkaVersion.ValueString() != p.Software.KafkaVersion {
		ret["targetKafkaVersion"] = m.KafkaVersion.ValueString()
	}
	if known(m.InstanceType) && m.InstanceType.ValueString() != p.Group.InstanceType {
		ret["targetInstanceType"] = m.InstanceType.ValueString()
	}
	if c := configurationWanted(ctx, m.Configuration, diags); c != nil && !m.Configuration.Equal(configurationOf(p)) {
		ret["configurationInfo"] = c
	}
	if a := authenticationWanted(ctx, m.Authentication, diags); a != nil && !m.Authentication.Equal(authenticationOf(p.Authentication)) {
		ret["clientAuthentication"] = a
	}
	if c := connectivityWanted(ctx, m.Connectivity, diags); c != nil && !m.Connectivity.Equal(connectivityOf(&p.Group)) {
		ret["connectivityInfo"] = c
	}
	var now, wanted encryptionModel
	if fill(ctx, m.Encryption, &wanted, diags) && fill(ctx, encryptionOf(p.Encryption), &now, diags) &&
		!wanted.ClientBroker.IsUnknown() && !wanted.ClientBroker.Equal(now.ClientBroker) {
		ret["encryptionInfo"] = client.Encryption{InTransit: &client.InTransit{ClientBroker: wanted.ClientBroker.ValueString()}}
	}
	return ret
}

// change brings the cluster to what the model says, by one call after the other.
func (r *clusterResource) change(ctx context.Context, now *client.Cluster, m *clusterModel, diags *diag.Diagnostics) error {
	if err := r.api.updateTags(ctx, now.ARN, now.Tags, m.Tags, diags); err != nil {
		return err
	}
	for last := ""; ; {
		all := changesOf(ctx, now, m, diags)
		if len(all) == 0 || diags.HasError() {
			return nil
		}
		next, err := json.Marshal(all[0].in)
		if err != nil {
			return err
		}
		if string(next) == last {
			return fmt.Errorf("klammd completed the update, but the cluster does not have the requested settings: %s", last)
		}
		last = string(next)
		if err = r.api.Update(ctx, now.ARN, all[0].method, all[0].path, all[0].in, say(ctx)); err != nil {
			return err
		}
		if now, err = r.settled(ctx, now.ARN); err != nil {
			return err
		}
	}
}
