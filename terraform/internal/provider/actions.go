package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// deed is an action on a cluster: one call, and what it begins is followed to its end.
type deed struct {
	name, about string
	brokers     string // what the brokers are that it names; "": none are
	do          func(ctx context.Context, s *session, arn string, brokers []int64, say func(string)) error
	api         *session
}

type deedModel struct {
	Cluster types.String `tfsdk:"cluster_arn"`
	Brokers types.List   `tfsdk:"broker_ids"`
}

func newReboot() action.Action {
	return &deed{name: "reboot_brokers", about: "Restarts the given brokers one at a time. Each restart waits until all " +
		"replicas are in sync.",
		brokers: "IDs of the brokers.", do: reboot}
}

func newRestart() action.Action {
	return &deed{name: "restart_cluster", do: restart, about: "Performs a rolling restart of all brokers and controllers, " +
		"using the klamm version now installed on their nodes. Run it as the last step of a klamm upgrade."}
}

func newRebalance() action.Action {
	return &deed{name: "rebalance", do: rebalance, about: "Distributes partition replicas and leaders evenly across the brokers."}
}

func newDrain() action.Action {
	return &deed{name: "drain_brokers", about: "Moves all partitions off the given brokers. The brokers keep running.",
		brokers: "IDs of the brokers.", do: rebalance}
}

func (d *deed) Metadata(_ context.Context, req action.MetadataRequest, resp *action.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + d.name
}

func (d *deed) Schema(_ context.Context, _ action.SchemaRequest, resp *action.SchemaResponse) {
	all := map[string]schema.Attribute{
		"cluster_arn": schema.StringAttribute{Required: true, MarkdownDescription: "ARN of the cluster."},
	}
	if d.brokers != "" {
		all["broker_ids"] = schema.ListAttribute{Required: true, ElementType: types.Int64Type, MarkdownDescription: d.brokers}
	}
	resp.Schema = schema.Schema{MarkdownDescription: d.about, Attributes: all}
}

func (d *deed) Configure(_ context.Context, req action.ConfigureRequest, _ *action.ConfigureResponse) {
	if req.ProviderData != nil {
		d.api = req.ProviderData.(*session)
	}
}

func (d *deed) Invoke(ctx context.Context, req action.InvokeRequest, resp *action.InvokeResponse) {
	arn, brokers := d.read(ctx, &req, &resp.Diagnostics)
	if resp.Diagnostics.HasError() || isAway(d.api, &resp.Diagnostics) {
		return
	}
	err := d.do(ctx, d.api, arn, brokers, func(step string) { resp.SendProgress(action.InvokeProgressEvent{Message: step}) })
	failed(&resp.Diagnostics, err, "Action klamm_%s failed", d.name)
}

func (d *deed) read(ctx context.Context, req *action.InvokeRequest, diags *diag.Diagnostics) (arn string, brokers []int64) {
	var one struct {
		Cluster types.String `tfsdk:"cluster_arn"`
	}
	var m deedModel
	if d.brokers == "" {
		diags.Append(req.Config.Get(ctx, &one)...)
		return one.Cluster.ValueString(), nil
	}
	diags.Append(req.Config.Get(ctx, &m)...)
	diags.Append(m.Brokers.ElementsAs(ctx, &brokers, false)...)
	return m.Cluster.ValueString(), brokers
}

func reboot(ctx context.Context, s *session, arn string, brokers []int64, say func(string)) error {
	return s.Reboot(ctx, arn, brokers, say)
}

func restart(ctx context.Context, s *session, arn string, _ []int64, say func(string)) error {
	return s.Update(ctx, arn, "PUT", "/klamm/v1/clusters/{}/restart", map[string]any{}, say)
}

func rebalance(ctx context.Context, s *session, arn string, drained []int64, say func(string)) error {
	return s.Rebalance(ctx, arn, drained, say)
}
