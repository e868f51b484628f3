package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-jsontypes/jsontypes"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

type policyModel struct {
	ID      types.String         `tfsdk:"id"`
	Cluster types.String         `tfsdk:"cluster_arn"`
	Policy  jsontypes.Normalized `tfsdk:"policy"`
}

const policyPath = "/v1/clusters/{}/policy"

func newClusterPolicy() resource.Resource {
	return &simple[policyModel]{
		base: base{name: "cluster_policy"}, key: []string{"cluster_arn"},
		about: "Manages a cluster's resource-based policy, which controls what IAM principals can do with the cluster. It " +
			"is evaluated together with each principal's own policies.",
		attributes: map[string]schema.Attribute{
			"cluster_arn": clusterARN(),
			"policy": schema.StringAttribute{Required: true, CustomType: jsontypes.NormalizedType{},
				MarkdownDescription: "IAM policy document, in JSON. Differences in whitespace and key order are ignored."},
		},
		create: putPolicy, read: readPolicy,
		update: func(ctx context.Context, s *session, m, _ *policyModel, diags *diag.Diagnostics) {
			putPolicy(ctx, s, m, diags)
		},
		remove: removePolicy, plan: planPolicy,
	}
}

func putPolicy(ctx context.Context, s *session, m *policyModel, diags *diag.Diagnostics) {
	err := s.Do(ctx, "PUT", client.Path(policyPath, m.Cluster.ValueString()), map[string]string{"policy": m.Policy.ValueString()}, nil)
	failed(diags, err, "Cannot set the cluster policy")
}

func planPolicy(ctx context.Context, s *session, m, was *policyModel, diags *diag.Diagnostics) {
	if was != nil && m.Cluster.Equal(was.Cluster) && known(m.Policy) {
		if same, d := m.Policy.StringSemanticEquals(ctx, was.Policy); same && !d.HasError() {
			*m = *was
			return
		}
	}
	if !s.tries() || !known(m.Cluster) || !known(m.Policy) {
		return
	}
	_, err := s.Try(ctx, "PUT", client.Path(policyPath, m.Cluster.ValueString()), map[string]string{"policy": m.Policy.ValueString()})
	if client.IsRefusal(err) && !isGone(err) {
		failed(diags, err, "klammd rejected the cluster policy")
	}
}

func readPolicy(ctx context.Context, s *session, m *policyModel, diags *diag.Diagnostics) bool {
	var out struct {
		Policy string `json:"policy"`
	}
	err := s.Do(ctx, "GET", client.Path(policyPath, m.Cluster.ValueString()), nil, &out)
	if isGone(err) || failed(diags, err, "Cannot read the cluster policy") {
		return false
	}
	told := jsontypes.NewNormalizedValue(out.Policy)
	if same, d := m.Policy.StringSemanticEquals(ctx, told); m.Policy.IsNull() || d.HasError() || !same {
		m.Policy = told
	}
	return true
}

func removePolicy(ctx context.Context, s *session, m *policyModel, diags *diag.Diagnostics) {
	if err := s.Do(ctx, "DELETE", client.Path(policyPath, m.Cluster.ValueString()), nil, nil); !isGone(err) {
		failed(diags, err, "Cannot delete the cluster policy")
	}
}
