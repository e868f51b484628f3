package provider

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// pending reports whether any of the values is unknown or contains an unknown value.
func pending(values ...attr.Value) bool {
	return slices.ContainsFunc(values, func(v attr.Value) bool {
		raw, err := v.ToTerraformValue(context.Background())
		return err != nil || !raw.IsFullyKnown()
	})
}

// requestIsPending reports whether the request to create a cluster depends on another resource of the same apply. It
// takes the configuration, because in a plan an omitted argument is unknown too.
func requestIsPending(config *clusterModel) bool {
	return pending(config.Name, config.KafkaVersion, config.InstanceType, config.BrokerCount, config.SubnetIDs,
		config.VolumeSize, config.Throughput, config.Authentication, config.Encryption, config.Configuration,
		config.Monitoring, config.Connectivity, config.StorageMode, config.Rebalancing, config.Logging)
}

// decidable returns the part of a planned update that klammd can validate now. It omits changes whose validity depends
// on an unknown value. `restarts` is true if an omitted or unknown change is expected to restart the brokers.
func decidable(m, was, config *clusterModel) (part *clusterModel, restarts bool) {
	n := *m
	restarts = pending(config.KafkaVersion, config.InstanceType, config.Configuration, config.StorageMode)
	if pending(config.Authentication, config.Encryption, config.Connectivity) ||
		!m.Connectivity.Equal(was.Connectivity) && pending(config.Configuration, config.InstanceType) {
		n.Authentication, n.Encryption = types.ObjectUnknown(authenticationTypes), types.ObjectUnknown(encryptionTypes)
		n.Connectivity, restarts = types.ObjectUnknown(connectivityTypes), true
	}
	if pending(config.InstanceType, config.VolumeSize) {
		n.Throughput = types.Int64Unknown()
	}
	if pending(config.InstanceType, config.KafkaVersion) {
		n.StorageMode = types.StringUnknown()
	}
	if pending(config.Throughput) && !m.InstanceType.Equal(was.InstanceType) {
		n.InstanceType, restarts = types.StringUnknown(), true
	}
	return &n, restarts
}
