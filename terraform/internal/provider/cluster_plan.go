package provider

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

// ModifyPlan refuses what cannot be, and asks klammd for its own plan of what can.
func (r *clusterResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	var m, was, config clusterModel
	if !req.State.Raw.IsNull() {
		resp.Diagnostics.Append(req.State.Get(ctx, &was)...)
	}
	if req.Plan.Raw.IsNull() {
		if was.isProtected() {
			protected(&resp.Diagnostics, was.Name.ValueString())
		}
		return
	}
	resp.Diagnostics.Append(req.Plan.Get(ctx, &m)...)
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	if resp.Diagnostics.HasError() {
		return
	}
	if !req.State.Raw.IsNull() {
		savePredecessor(ctx, predecessor{Name: was.Name.ValueString(), Protected: was.isProtected()}, resp)
	}
	switch {
	case req.State.Raw.IsNull():
		resp.Diagnostics.Append(resp.Plan.SetAttribute(ctx, path.Root("tags_all"), r.api.allTags(m.Tags))...)
		if old := loadPredecessor(ctx, &req); old != nil && old.Protected {
			protected(&resp.Diagnostics, old.Name)
		} else if r.api.tries() && !requestIsPending(&config) {
			r.planCreation(ctx, &m, old != nil && old.Name == m.Name.ValueString(), &resp.Diagnostics)
		}
	case !m.Name.Equal(was.Name):
		if was.isProtected() {
			protected(&resp.Diagnostics, was.Name.ValueString())
		}
	default:
		r.recordCluster(ctx, &m, &was, &resp.Diagnostics)
		r.planUpdate(ctx, &m, &was, &config, resp)
	}
}

func (m *clusterModel) isProtected() bool {
	return m.DeletionProtection.ValueBool() && m.State.ValueString() != "FAILED"
}

// recordCluster records an existing cluster for the resources that are planned after it. It refuses a plan that deletes
// the cluster's current configuration first.
func (r *clusterResource) recordCluster(ctx context.Context, m, was *clusterModel, diags *diag.Diagnostics) {
	if r.api == nil || was.State.ValueString() == "FAILED" {
		return
	}
	c := plannedCluster{name: was.Name.ValueString(), brokers: m.BrokerCount, creating: was.State.ValueString() == "CREATING",
		authentication: m.Authentication, connectivity: m.Connectivity}
	if current := configurationWanted(ctx, was.Configuration, diags); current != nil {
		c.configuration = current.ARN
	}
	if name := r.api.planned.addCluster(was.ID.ValueString(), c); name != "" {
		refuseReplacement(diags, name, "Cluster "+c.name+" uses the configuration.")
	}
}

// planCreation finds what klammd would refuse. A klammd that does not answer may be one that the same apply makes.
func (r *clusterResource) planCreation(ctx context.Context, m *clusterModel, reusesName bool, diags *diag.Diagnostics) {
	var tried diag.Diagnostics
	in := r.request(ctx, m, &tried)
	if tried.HasError() {
		diags.AddWarning("Cluster "+in.Name+" could not be validated by klammd", tried[0].Detail())
		return
	}
	_, err := r.api.Try(ctx, "POST", "/api/v2/clusters", in)
	switch {
	case client.IsConflict(err) && reusesName: // the apply deletes the old cluster first
	case client.IsConflict(err) && r.hasFailed(ctx, in.Name): // Terraform does not show that it replaces a tainted cluster
		diags.AddWarning("A failed cluster is named "+in.Name, "The apply succeeds only if it deletes that cluster first.")
	case client.IsRefusal(err):
		failed(diags, err, "klammd rejected cluster %s", in.Name)
	}
	r.planConnectivity(ctx, &in.Provisioned, m, diags)
}

func (r *clusterResource) hasFailed(ctx context.Context, name string) bool {
	all, _ := r.api.Clusters(ctx, name) // after an error, the caller reports the conflict
	return slices.ContainsFunc(all, func(c client.Cluster) bool { return c.Name == name && c.State == "FAILED" })
}

// planConnectivity refuses what klammd would refuse once the cluster runs, and cannot be asked before.
func (r *clusterResource) planConnectivity(ctx context.Context, p *client.Provisioned, m *clusterModel, diags *diag.Diagnostics) {
	var open connectivityModel
	if !fill(ctx, m.Connectivity, &open, diags) {
		return
	}
	refuse := func(way, why string) {
		diags.AddAttributeError(path.Root("connectivity").AtName(way), "Cannot enable this connectivity option", why)
	}
	if p.Group.InstanceType == "kafka.t3.small" &&
		(open.Public.ValueBool() || open.TLS.ValueBool() || open.SCRAM.ValueBool() || open.IAM.ValueBool()) {
		diags.AddAttributeError(path.Root("connectivity"), "Cannot enable this connectivity option",
			"kafka.t3.small brokers support neither public access nor multi-VPC connectivity. Choose a larger instance_type.")
	}
	own := authenticationOf(p.Authentication).Attributes()
	has := func(way string) bool { return own[way].Equal(types.BoolValue(true)) }
	if open.TLS.ValueBool() && len(own["certificate_authority_arns"].(types.Set).Elements()) == 0 {
		refuse("vpc_tls", "vpc_tls requires TLS client authentication. Set certificate_authority_arns in authentication.")
	}
	if open.SCRAM.ValueBool() && !has("scram") {
		refuse("vpc_scram", "vpc_scram requires SASL/SCRAM authentication. Set scram = true in authentication.")
	}
	if open.IAM.ValueBool() && !has("iam") {
		refuse("vpc_iam", "vpc_iam requires IAM authentication. Set iam = true in authentication.")
	}
	if !open.Public.ValueBool() {
		return
	}
	if has("unauthenticated") || p.Encryption != nil && (p.Encryption.InTransit.ClientBroker != "TLS" || !*p.Encryption.InTransit.InCluster) {
		refuse("public", "Public access requires TLS for all client and inter-broker traffic, and no unauthenticated access.")
	}
	if domain, err := r.api.ClientDomain(ctx); err == nil && domain == "" {
		refuse("public", "Public access requires client_domain in klammd.yaml. Set it and restart klammd.")
	}
}

func (r *clusterResource) planUpdate(ctx context.Context, m, was, config *clusterModel, resp *resource.ModifyPlanResponse) {
	keepAsMade(ctx, m, was, &resp.Diagnostics)
	r.planVolumes(ctx, m, was, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	if m.TagsAll = r.api.allTags(m.Tags); r.api == nil && m.Tags.Equal(was.Tags) {
		m.TagsAll = was.TagsAll // nobody knows of others yet
	}
	resume := was.State.ValueString() == "CREATING" || was.State.ValueString() == "FAILED"
	if !resume && isSame(m, was) {
		resp.Diagnostics.Append(resp.Plan.Set(ctx, was)...)
		return
	}
	m.State, m.CurrentVersion, m.ActualVolumeSize = types.StringUnknown(), types.StringUnknown(), types.Int64Unknown()
	if resume || !m.Authentication.Equal(was.Authentication) || !m.Encryption.Equal(was.Encryption) ||
		!m.BrokerCount.Equal(was.BrokerCount) || !m.Connectivity.Equal(was.Connectivity) {
		m.Bootstrap = types.ObjectUnknown(bootstrapTypes())
	} else {
		m.Bootstrap = was.Bootstrap
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, m)...)
	if was.State.ValueString() == "FAILED" { // klammd does not try it again
		resp.RequiresReplace = append(resp.RequiresReplace, path.Root("state"))
		return
	}
	r.foresee(ctx, m, was, config, &resp.Diagnostics)
}

// isSame tells whether nothing differs but what klammd tells.
func isSame(m, was *clusterModel) bool {
	n := *m
	n.State, n.CurrentVersion, n.ActualVolumeSize, n.Bootstrap = was.State, was.CurrentVersion, was.ActualVolumeSize, was.Bootstrap
	a, b := reflect.ValueOf(n), reflect.ValueOf(*was)
	for i := range a.NumField() {
		equal := a.Field(i).MethodByName("Equal").Call([]reflect.Value{b.Field(i)})
		if !equal[0].Bool() {
			return false
		}
	}
	return true
}

// keepAsMade refuses other subnets, TLS among brokers and keys. Another cluster would have them; that is for its user to say.
func keepAsMade(ctx context.Context, m, was *clusterModel, diags *diag.Diagnostics) {
	refuse := func(at path.Path, was any) {
		diags.AddAttributeError(at, "Attribute cannot be changed after cluster creation",
			fmt.Sprintf("The current value is %v. To use a different value, create a new cluster with a different name and "+
				"migrate to it.", was))
	}
	if known(m.SubnetIDs) && !m.SubnetIDs.Equal(was.SubnetIDs) {
		refuse(path.Root("subnet_ids"), was.SubnetIDs)
	}
	var now, before encryptionModel
	if !fill(ctx, m.Encryption, &now, diags) || !fill(ctx, was.Encryption, &before, diags) {
		return
	}
	if known(now.InCluster) && !now.InCluster.Equal(before.InCluster) {
		refuse(path.Root("encryption").AtName("in_cluster"), before.InCluster)
	}
	if !now.KeyARN.IsUnknown() && !now.KeyARN.Equal(before.KeyARN) {
		refuse(path.Root("encryption").AtName("key_arn"), before.KeyARN)
	}
}

// planVolumes keeps a size in the state that volumes have outgrown: what is asked for is there already. One that is
// made smaller by hand is a mistake, unless volumes grow by themselves and the configuration says where they began.
func (r *clusterResource) planVolumes(ctx context.Context, m, was *clusterModel, diags *diag.Diagnostics) {
	wanted, actual := m.VolumeSize.ValueInt64(), was.ActualVolumeSize.ValueInt64()
	if !known(m.VolumeSize) || wanted == was.VolumeSize.ValueInt64() || wanted > actual {
		return
	}
	if wanted < was.VolumeSize.ValueInt64() && r.api != nil {
		scaling, err := r.api.Scaling(ctx, was.ARN.ValueString())
		if failed(diags, err, "Cannot read the storage auto scaling policy") {
			return
		}
		if scaling == nil {
			diags.AddAttributeError(path.Root("volume_size_gib"), "Cannot reduce the volume size",
				fmt.Sprintf("The volumes are %d GiB, but the configuration requests %d GiB. Set volume_size_gib to %d or more.", actual, wanted, actual))
			return
		}
	}
	m.VolumeSize = was.VolumeSize
}

// foresee tries every call that the apply will make, and tells what comes of them.
func (r *clusterResource) foresee(ctx context.Context, m, was, config *clusterModel, diags *diag.Diagnostics) {
	if !r.api.tries() {
		return
	}
	now, err := r.api.Cluster(ctx, was.ARN.ValueString())
	if failed(diags, err, "Cannot read the cluster") || now.State != "ACTIVE" {
		return
	}
	m, restarts := decidable(m, was, config)
	all := keepIndependent(changesOf(ctx, now, m, diags))
	if restarts && len(rollOf(ctx, &now.Provisioned, m, diags)) == 0 {
		all = append(all, change{"PUT", "/klamm/v1/clusters/{}/restart", map[string]any{}}) // as good as what comes
	}
	var plans []*client.Plan
	for _, c := range all {
		c.in["currentVersion"] = now.Version
		plan, err := r.api.Try(ctx, c.method, client.Path(c.path, now.ARN), c.in)
		if failed(diags, err, "klammd rejected the change to cluster %s", now.Name) {
			return
		}
		plans = append(plans, plan)
	}
	tell(now.Name, plans, diags)
}

// doings are the steps that clients of a cluster may notice, in the order in which they are told.
var doings = []struct{ action, words string }{
	{"restart", "restarts brokers"}, {"launch", "adds brokers"}, {"remove", "removes brokers"},
}

// brokersOf gives the brokers that plans do something to, each once.
func brokersOf(plans []*client.Plan, action string) string {
	var ids []int64
	for _, p := range plans {
		for _, s := range p.Steps {
			if id, _ := s.ID.(float64); s.Action == action && s.Process == "broker" && !slices.Contains(ids, int64(id)) {
				ids = append(ids, int64(id))
			}
		}
	}
	slices.Sort(ids)
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(ids), " ", ", "), "[]")
}

// tell puts into the plan what is more than a setting.
func tell(name string, plans []*client.Plan, diags *diag.Diagnostics) {
	var what, risks []string
	var bytes, minutes float64
	for _, doing := range doings {
		if ids := brokersOf(plans, doing.action); ids != "" {
			what = append(what, doing.words+" "+ids)
		}
	}
	for _, p := range plans {
		if p.BytesMoved != nil && p.Minutes != nil {
			bytes, minutes = bytes+float64(*p.BytesMoved), minutes+*p.Minutes
		}
		risks = append(risks, p.Risks...)
	}
	if len(what) == 0 {
		return
	}
	diags.AddWarning(fmt.Sprintf("This change to cluster %s %s", name, strings.Join(what, ", ")),
		fmt.Sprintf("klammd estimates that the change copies %.1f MiB and takes up to %.1f minutes on otherwise idle machines.\n%s",
			bytes/(1<<20), minutes, strings.Join(risks, "\n")))
}
