package provider

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

const replicatorUpdateTimeout = 20 * time.Minute

type replicatorResource struct{ base }

var (
	_ resource.ResourceWithImportState = &replicatorResource{}
	_ resource.ResourceWithModifyPlan  = &replicatorResource{}
	_ resource.ResourceWithIdentity    = &replicatorResource{}
)

func newReplicator() resource.Resource {
	return &replicatorResource{base{name: "replicator"}}
}

func (r *replicatorResource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	identity(resp, "arn")
}

// awaitRunning waits until no creation or update is in progress. Any state but RUNNING is then an error.
func (r *replicatorResource) awaitRunning(ctx context.Context, arn string) (*client.Replicator, error) {
	now, err := r.api.AwaitReplicator(ctx, arn, "CREATING", "UPDATING")
	if err == nil && now.State != "RUNNING" {
		err = fmt.Errorf("the replicator is %s", now.DescribeState())
	}
	return now, err
}

func warnOfProblem(now *client.Replicator, diags *diag.Diagnostics) {
	if now.StateInfo.Code != "" {
		diags.AddWarning("Replicator "+now.Name+" reports a problem", "The replicator is "+now.DescribeState())
	}
}

// storeApplied saves a replicator as it was planned, even if it cannot be read.
func (r *replicatorResource) storeApplied(ctx context.Context, m *replicatorModel, plan tfsdk.Plan, to *tfsdk.State, diags *diag.Diagnostics) {
	ctx = context.WithoutCancel(ctx)
	var unread diag.Diagnostics
	if !r.api.readReplicator(ctx, m, &unread) {
		warnUnread(diags, unread)
	}
	diags.Append(to.Set(ctx, m)...)
	to.Raw = asPlanned(plan.Raw, to.Raw)
}

func (r *replicatorResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var m replicatorModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &m)...)
	limit, diags := m.Timeouts.Create(ctx, createTimeout)
	resp.Diagnostics.Append(diags...)
	in := r.api.requestReplicator(ctx, &m, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	arn, err := createOrFind(ctx, func(ctx context.Context) (string, error) { return r.api.CreateReplicator(ctx, in) },
		func(ctx context.Context) (string, error) { return r.api.FindReplicatorARN(ctx, in.Name) })
	if failed(&resp.Diagnostics, err, "Cannot create replicator %s", in.Name) {
		return
	}
	m.ID, m.ARN = types.StringValue(arn), types.StringValue(arn)
	setIdentity(ctx, resp.Identity, &resp.Diagnostics, "arn", arn)
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	now, err := r.awaitRunning(waiting, arn)
	r.storeApplied(ctx, &m, req.Plan, &resp.State, &resp.Diagnostics)
	switch {
	case err == nil:
		warnOfProblem(now, &resp.Diagnostics)
	case now != nil && now.State == "FAILED":
		failed(&resp.Diagnostics, err, "Creation of replicator %s failed", in.Name)
	default: // An error would taint a replicator that can still start, and its replacement would lose the position.
		resp.Diagnostics.AddWarning("Replicator "+in.Name+" is not running yet", err.Error())
	}
}

func (r *replicatorResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var m replicatorModel
	if resp.Diagnostics.Append(req.State.Get(ctx, &m)...); resp.Diagnostics.HasError() || r.api == nil {
		return
	}
	if r.api.readReplicator(ctx, &m, &resp.Diagnostics) {
		resp.Diagnostics.Append(resp.State.Set(ctx, &m)...)
		setIdentity(ctx, resp.Identity, &resp.Diagnostics, "arn", m.ARN.ValueString())
	} else if !resp.Diagnostics.HasError() {
		resp.State.RemoveResource(ctx)
	}
}

// applyChanges waits for the replicator only if more than its tags change.
func (r *replicatorResource) applyChanges(ctx context.Context, m *replicatorModel, diags *diag.Diagnostics) error {
	arn := m.ID.ValueString()
	now, err := r.api.DescribeReplicator(ctx, arn)
	if err == nil {
		err = r.api.updateTags(ctx, arn, now.Tags, m.Tags, diags)
	}
	if err != nil || requestReplicationUpdate(ctx, now, m, diags) == nil {
		return err
	}
	// klammd accepts an update during another one, which can correct an update that cannot finish.
	if now, err = r.api.AwaitReplicator(ctx, arn, "CREATING"); err != nil {
		return err
	}
	if in := requestReplicationUpdate(ctx, now, m, diags); in != nil && !diags.HasError() {
		if err = r.api.Do(ctx, "PUT", client.Path(client.ReplicationInfoPath, arn), in, nil); err != nil {
			return err
		}
	}
	if now, err = r.awaitRunning(ctx, arn); err == nil {
		warnOfProblem(now, diags)
	}
	return err
}

func (r *replicatorResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var m replicatorModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &m)...)
	limit, diags := m.Timeouts.Update(ctx, replicatorUpdateTimeout)
	if resp.Diagnostics.Append(diags...); resp.Diagnostics.HasError() {
		return
	}
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := r.applyChanges(waiting, &m, &resp.Diagnostics)
	setIdentity(ctx, resp.Identity, &resp.Diagnostics, "arn", m.ID.ValueString())
	if failed(&resp.Diagnostics, err, "The update of replicator %s did not complete", m.Name.ValueString()); !resp.Diagnostics.HasError() {
		r.storeApplied(ctx, &m, req.Plan, &resp.State, &resp.Diagnostics)
	} else if r.api.readReplicator(ctx, &m, new(diag.Diagnostics)) { // save the part of the change that was made
		resp.Diagnostics.Append(resp.State.Set(ctx, &m)...)
	}
}

func (r *replicatorResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var m replicatorModel
	resp.Diagnostics.Append(req.State.Get(ctx, &m)...)
	limit, diags := m.Timeouts.Delete(ctx, deleteTimeout)
	if resp.Diagnostics.Append(diags...); resp.Diagnostics.HasError() {
		return
	}
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	arn := m.ID.ValueString()
	var now *client.Replicator
	err := r.api.Do(waiting, "DELETE", client.Path(client.ReplicatorPath, arn), nil, nil)
	if err == nil {
		now, err = r.api.AwaitReplicator(waiting, arn, "DELETING")
	}
	if err == nil {
		err = fmt.Errorf("the replicator is %s", now.DescribeState())
	}
	if !isGone(err) {
		failed(&resp.Diagnostics, err, "The deletion of replicator %s did not complete", m.Name.ValueString())
	}
}

// ImportState accepts an ARN or a name.
func (r *replicatorResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	if r.isAway(&resp.Diagnostics) {
		return
	}
	arn, err := r.api.FindReplicatorARN(ctx, importID(ctx, req, &resp.Diagnostics, "arn"))
	if !failed(&resp.Diagnostics, err, "Cannot find the replicator to import") {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("id"), arn)...)
	}
}

func listReplicators() list.ListResource {
	r := newReplicator().(*replicatorResource)
	return &listing{ResourceWithConfigure: r, about: "Lists existing replicators.", key: []string{"arn"},
		api: func() *session { return r.api },
		find: func(ctx context.Context, s *session, prefix string) ([]found, error) {
			all, err := s.ListReplicators(ctx, prefix)
			ret := []found{}
			for i := range all {
				if all[i].State != "DELETING" {
					ret = append(ret, found{all[i].Name, []string{all[i].ARN}})
				}
			}
			return ret, err
		},
		read: func(ctx context.Context, s *session, to *tfsdk.Resource, diags *diag.Diagnostics) bool {
			var m replicatorModel
			diags.Append(to.Get(ctx, &m)...)
			if m.ID = m.ARN; diags.HasError() || !s.readReplicator(ctx, &m, diags) {
				return false
			}
			diags.Append(to.Set(ctx, &m)...)
			return true
		}}
}
