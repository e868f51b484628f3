package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

type connectionModel struct {
	ID      types.String `tfsdk:"id"`
	Cluster types.String `tfsdk:"cluster_arn"`
	VPC     types.String `tfsdk:"vpc_id"`
	Way     types.String `tfsdk:"way"`
	ARN     types.String `tfsdk:"arn"`
}

// wayNames are those of MSK's API.
var wayNames = map[string]string{"tls": "TLS", "scram": "SASL_SCRAM", "iam": "SASL_IAM"}

func newVPCConnection() resource.Resource {
	return &simple[connectionModel]{
		base: base{name: "vpc_connection"}, key: []string{"cluster_arn", "vpc_id", "way"},
		about: "Allows clients in another VPC to connect to a cluster. The authentication method must be enabled in the " +
			"cluster's `connectivity`.",
		attributes: map[string]schema.Attribute{
			"cluster_arn": clusterARN(),
			"vpc_id":      naming("ID of the clients' VPC: one of the `networks` in klammd.yaml, or the cluster's own VPC."),
			"way":         naming("Authentication method: `tls`, `scram` or `iam`.", stringvalidator.OneOf("tls", "scram", "iam")),
			"arn":         fixed("ARN of the connection."),
		},
		create: createConnection, read: readConnection, remove: removeConnection,
	}
}

func createConnection(ctx context.Context, s *session, m *connectionModel, diags *diag.Diagnostics) {
	err := s.ConnectVPC(ctx, client.Connection{Cluster: m.Cluster.ValueString(), VPC: m.VPC.ValueString(),
		Authentication: wayNames[m.Way.ValueString()]})
	failed(diags, err, "Cannot create the VPC connection for %s", m.VPC.ValueString())
}

func readConnection(ctx context.Context, s *session, m *connectionModel, diags *diag.Diagnostics) bool {
	all, err := s.Connections(ctx)
	failed(diags, err, "Cannot read the VPC connections")
	for _, c := range all {
		if c.Cluster == m.Cluster.ValueString() && c.VPC == m.VPC.ValueString() &&
			c.Authentication == wayNames[m.Way.ValueString()] && c.State != "REJECTED" {
			m.ARN = types.StringValue(c.ARN)
			return true
		}
	}
	return false
}

func removeConnection(ctx context.Context, s *session, m *connectionModel, diags *diag.Diagnostics) {
	if err := s.DisconnectVPC(ctx, m.ARN.ValueString()); !isGone(err) {
		failed(diags, err, "Cannot delete the VPC connection for %s", m.VPC.ValueString())
	}
}
