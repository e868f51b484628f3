package provider

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Express brokers choose a topic's replication factor and whether it is tiered.
const (
	expressReplicas = 3
	tieredKey       = "remote.storage.enable"
)

// isExpress is false if the cluster cannot be read, because managing a topic does not require that permission.
func isExpress(ctx context.Context, s *session, m *topicModel) bool {
	c, err := s.Cluster(ctx, m.Cluster.ValueString())
	return err == nil && c.Provisioned.IsExpress()
}

// checkExpressReplicas refuses a factor that the brokers would replace, because every later plan would show a change.
func checkExpressReplicas(ctx context.Context, s *session, m *topicModel, diags *diag.Diagnostics) {
	if known(m.Replicas) && m.Replicas.ValueInt64() != expressReplicas && isExpress(ctx, s, m) {
		diags.AddAttributeError(path.Root("replication_factor"), "Invalid replication factor for topic "+m.Name.ValueString(),
			fmt.Sprintf("Topics on Express brokers have %d replicas. Set replication_factor to %[1]d, or omit it.", expressReplicas))
	}
}

// listConfigChanges returns the properties to set or remove. Express brokers keep tieredKey when the map omits it.
func listConfigChanges(ctx context.Context, s *session, m, was *topicModel, diags *diag.Diagnostics) map[string]*string {
	changes := configsToSet(textMap(ctx, m.Config, diags), textMap(ctx, was.Config, diags))
	if value, there := changes[tieredKey]; there && value == nil && isExpress(ctx, s, m) {
		delete(changes, tieredKey)
	}
	return changes
}
