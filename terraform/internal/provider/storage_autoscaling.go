package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/int64default"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

type scalingModel struct {
	ID      types.String `tfsdk:"id"`
	Cluster types.String `tfsdk:"cluster_arn"`
	Percent types.Int64  `tfsdk:"target_utilization"`
	MaxGiB  types.Int64  `tfsdk:"max_volume_size_gib"`
}

// standardPolicy is the name that the klamm command gives as well: a cluster has one policy.
const standardPolicy = "klamm-storage"

func newStorageAutoscaling() resource.Resource {
	return &simple[scalingModel]{
		base: base{name: "storage_autoscaling"}, key: []string{"cluster_arn"},
		about: "Manages storage auto scaling, which expands a cluster's volumes as they fill. `klamm_cluster` does not " +
			"report this growth as drift.",
		attributes: map[string]schema.Attribute{
			"cluster_arn": clusterARN(),
			"target_utilization": schema.Int64Attribute{Optional: true, Computed: true, Default: int64default.StaticInt64(60),
				MarkdownDescription: "Volumes expand when the fullest one exceeds this utilization, in percent, from 10 to " +
					"80. Default: 60.",
				Validators: []validator.Int64{int64validator.Between(10, 80)}},
			"max_volume_size_gib": schema.Int64Attribute{Required: true, Validators: []validator.Int64{int64validator.Between(1, 16384)},
				MarkdownDescription: "Maximum size of each volume, in GiB."},
		},
		create: setScaling, read: readScaling,
		update: func(ctx context.Context, s *session, m, _ *scalingModel, diags *diag.Diagnostics) {
			setScaling(ctx, s, m, diags)
		},
		remove: removeScaling,
	}
}

func setScaling(ctx context.Context, s *session, m *scalingModel, diags *diag.Diagnostics) {
	arn := m.Cluster.ValueString()
	now, err := s.Scaling(ctx, arn)
	name := standardPolicy
	if now != nil {
		name = now.Policy // there can be no second
	}
	if err == nil {
		err = s.SetScaling(ctx, arn, client.Scaling{Policy: name, Percent: float64(m.Percent.ValueInt64()), MaxGiB: m.MaxGiB.ValueInt64()})
	}
	failed(diags, err, "Cannot set the storage auto scaling policy")
}

func readScaling(ctx context.Context, s *session, m *scalingModel, diags *diag.Diagnostics) bool {
	now, err := s.Scaling(ctx, m.Cluster.ValueString())
	if isGone(err) || failed(diags, err, "Cannot read the storage auto scaling policy") || now == nil {
		return false
	}
	m.Percent, m.MaxGiB = types.Int64Value(int64(now.Percent)), types.Int64Value(now.MaxGiB)
	return true
}

func removeScaling(ctx context.Context, s *session, m *scalingModel, diags *diag.Diagnostics) {
	if err := s.StopScaling(ctx, m.Cluster.ValueString()); !isGone(err) {
		failed(diags, err, "Cannot delete the storage auto scaling policy")
	}
}
