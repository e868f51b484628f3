package provider

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

// ModifyPlan decides between an update and a replacement, and sends the change to klammd as a dry run.
func (r *replicatorResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		return
	}
	var m, was, config replicatorModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &m)...)
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	if !req.State.Raw.IsNull() {
		resp.Diagnostics.Append(req.State.Get(ctx, &was)...)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	m.TagsAll = r.api.allTags(m.Tags)
	applyWayBackDefaults(ctx, &m, &config)
	if req.State.Raw.IsNull() {
		r.planCreation(ctx, &m, &config, loadPredecessor(ctx, &req), &resp.Diagnostics)
	} else {
		savePredecessor(ctx, predecessor{Name: was.Name.ValueString()}, resp)
		r.planChange(ctx, &m, &was, resp)
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &m)...)
}

// applyWayBackDefaults keeps a way back from changing configurations and ACLs at the old cluster unless it is asked to.
func applyWayBackDefaults(ctx context.Context, m, config *replicatorModel) {
	if config.Topics.IsUnknown() {
		return
	}
	copies := types.BoolValue(!m.WayBack.ValueBool())
	if m.WayBack.IsUnknown() {
		copies = types.BoolUnknown()
	}
	members := m.Topics.Attributes()
	for _, name := range []string{"copy_configurations", "copy_acls"} {
		if config.Topics.Attributes()[name].IsNull() {
			members[name] = copies
		}
	}
	m.Topics = types.ObjectValueMust(m.Topics.AttributeTypes(ctx), members)
}

func (r *replicatorResource) planCreation(ctx context.Context, m, config *replicatorModel, old *predecessor, diags *diag.Diagnostics) {
	if !r.api.tries() || pending(config.Name, config.Description, config.Role, config.Source, config.Target,
		config.Compression, config.KeepsCodec, config.WayBack, config.Topics, config.Groups, config.Logging) {
		return
	}
	in := r.api.requestReplicator(ctx, m, diags)
	if diags.HasError() || r.awaitsCluster(ctx, &in.Clusters[0]) || r.awaitsCluster(ctx, &in.Clusters[1]) {
		return
	}
	_, err := r.api.Try(ctx, "POST", client.ReplicatorsPath, in)
	switch {
	case client.IsConflict(err) && old != nil && old.Name == in.Name: // the apply deletes the old replicator first
	case client.IsConflict(err) && r.hasFailed(ctx, in.Name): // Terraform does not show that it replaces a tainted resource
		diags.AddWarning("A failed replicator is named "+in.Name, "The apply succeeds only if it deletes that replicator first.")
	case client.IsRefusal(err):
		failed(diags, err, "klammd rejected replicator %s", in.Name)
	case err != nil:
		diags.AddWarning("Replicator "+in.Name+" could not be validated by klammd", err.Error())
	}
}

// awaitsCluster reports whether the same apply finishes creating a side or changes its authentication. A dry run
// would then check the replicator against the wrong settings.
func (r *replicatorResource) awaitsCluster(ctx context.Context, side *client.KafkaCluster) bool {
	if side.Managed == nil {
		return false
	}
	wanted, isPlanned := r.api.planned.cluster(side.Managed.ARN)
	if !isPlanned {
		return false
	}
	now, err := r.api.Cluster(ctx, side.Managed.ARN)
	return wanted.creating || err == nil && !wanted.authentication.Equal(authenticationOf(now.Provisioned.Authentication))
}

func (r *replicatorResource) hasFailed(ctx context.Context, name string) bool {
	all, _ := r.api.ListReplicators(ctx, name) // after an error, the caller reports the conflict
	return slices.ContainsFunc(all, func(one client.Replicator) bool { return one.Name == name && one.State == "FAILED" })
}

// findReplacements returns the changed attributes that klammd cannot update. An unknown value counts as changed.
func findReplacements(m, was *replicatorModel) path.Paths {
	var changed path.Paths
	compare := func(name string, now, before attr.Value) {
		if !now.Equal(before) {
			changed = append(changed, path.Root(name))
		}
	}
	compareMember := func(name string, now, before types.Object, member string) {
		if now.IsUnknown() {
			changed.Append(path.Root(name))
		} else if !now.Attributes()[member].Equal(before.Attributes()[member]) {
			changed = append(changed, path.Root(name).AtName(member))
		}
	}
	compare("name", m.Name, was.Name)
	compare("description", m.Description, was.Description)
	compare("service_execution_role_arn", m.Role, was.Role)
	compare("source", m.Source, was.Source)
	compare("target", m.Target, was.Target)
	compare("compression", m.Compression, was.Compression)
	// The state of an earlier release has null for these.
	compare("keep_source_compression", m.KeepsCodec, types.BoolValue(was.KeepsCodec.ValueBool()))
	compare("way_back", m.WayBack, types.BoolValue(was.WayBack.ValueBool()))
	compareMember("topics", m.Topics, was.Topics, "starting_position")
	compareMember("topics", m.Topics, was.Topics, "naming")
	compareMember("consumer_groups", m.Groups, was.Groups, "sync_mode")
	return changed
}

func warnOfReplacement(m, was *replicatorModel, diags *diag.Diagnostics) {
	effect := "With starting_position EARLIEST, it copies the source's records again. With LATEST, it skips those that the " +
		"old replicator had not copied."
	switch position := m.Topics.Attributes()["starting_position"]; {
	case types.StringValue("EARLIEST").Equal(position):
		effect = "It copies the source's records again, so target topics that already have them get duplicates."
	case types.StringValue("LATEST").Equal(position):
		effect = "It starts at the end of each source topic, so records that the old replicator had not copied are never copied."
	}
	diags.AddWarning("This change replaces replicator "+was.Name.ValueString(),
		"The new replicator does not continue where the old one stopped. "+effect)
}

func (r *replicatorResource) planChange(ctx context.Context, m, was *replicatorModel, resp *resource.ModifyPlanResponse) {
	if r.api == nil && m.Tags.Equal(was.Tags) {
		m.TagsAll = was.TagsAll
	}
	m.State, m.CurrentVersion = types.StringUnknown(), types.StringUnknown()
	if state := was.State.ValueString(); state == "FAILED" || state == "DELETING" { // neither can run again
		resp.RequiresReplace = path.Paths{path.Root("state")}
		return
	}
	if resp.RequiresReplace = findReplacements(m, was); len(resp.RequiresReplace) > 0 {
		warnOfReplacement(m, was, &resp.Diagnostics)
		return
	}
	isSame := m.Topics.Equal(was.Topics) && m.Groups.Equal(was.Groups) && m.Logging.Equal(was.Logging)
	if isSame && m.Tags.Equal(was.Tags) && m.TagsAll.Equal(was.TagsAll) && m.Timeouts.Equal(was.Timeouts) {
		m.State, m.CurrentVersion = was.State, was.CurrentVersion
	}
	if isSame || !r.api.tries() {
		return
	}
	now, err := r.api.DescribeReplicator(ctx, was.ID.ValueString())
	if failed(&resp.Diagnostics, err, "Cannot read replicator %s", was.Name.ValueString()) || now.State == "CREATING" {
		return
	}
	if in := requestReplicationUpdate(ctx, now, m, &resp.Diagnostics); in != nil {
		_, err = r.api.Try(ctx, "PUT", client.Path(client.ReplicationInfoPath, now.ARN), in)
		failed(&resp.Diagnostics, err, "klammd rejected the change to replicator %s", now.Name)
	}
}
