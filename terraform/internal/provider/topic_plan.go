package provider

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// replicasToTry checks a topic's replication factor against the brokers that its cluster has after the apply. It
// returns the factor for a dry run, which is lower if the same apply may add the missing brokers.
func replicasToTry(ctx context.Context, s *session, m *topicModel, diags *diag.Diagnostics) int64 {
	wanted, at := m.Replicas.ValueInt64(), path.Root("replication_factor")
	checkExpressReplicas(ctx, s, m, diags)
	future, isPlanned := s.planned.cluster(m.Cluster.ValueString())
	if known(future.brokers) && wanted > future.brokers.ValueInt64() {
		diags.AddAttributeError(at, "Too few brokers for topic "+m.Name.ValueString(),
			fmt.Sprintf("The replication factor %d exceeds the number of available brokers (%d) that cluster %s has after this apply.",
				wanted, future.brokers.ValueInt64(), future.name))
		return wanted
	}
	c, err := s.Cluster(ctx, m.Cluster.ValueString())
	if err != nil || wanted <= c.Provisioned.Brokers {
		return wanted
	}
	if !isPlanned {
		if files := s.sources(); !files.klammCluster && !files.otherCluster {
			return wanted
		}
		diags.AddAttributeWarning(at, "Topic "+m.Name.ValueString()+" needs more brokers",
			fmt.Sprintf("The replication factor is %d, but cluster %s has %d brokers. The apply fails unless it adds brokers first.",
				wanted, c.Name, c.Provisioned.Brokers))
	}
	return c.Provisioned.Brokers
}

func topicPredecessor(m *topicModel) predecessor {
	return predecessor{ID: m.Cluster.ValueString(), Name: m.Name.ValueString(), Protected: m.Protection.ValueBool()}
}

func replaceTopic(_ context.Context, _ *session, m *topicModel, old *predecessor, diags *diag.Diagnostics) bool {
	if old.Protected {
		topicProtected(diags, old.Name)
	}
	return m.Cluster.ValueString() == old.ID && m.Name.ValueString() == old.Name
}

func planTopicRemoval(m *topicModel, diags *diag.Diagnostics) {
	if m.Protection.ValueBool() {
		topicProtected(diags, m.Name.ValueString())
	}
}

func topicProtected(diags *diag.Diagnostics, name string) {
	diags.AddAttributeError(path.Root("deletion_protection"), "Topic "+name+" is protected",
		"Deleting the topic also deletes its records. To proceed, set deletion_protection = false and apply, then destroy.")
}
