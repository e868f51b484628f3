package provider

import (
	"context"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

const (
	pollEvery     = 200 * time.Millisecond
	createTimeout = 20 * time.Minute
	updateTimeout = 3 * time.Hour // brokers that come and go copy all they have
	deleteTimeout = 10 * time.Minute
)

type clusterResource struct{ base }

var (
	_ resource.ResourceWithImportState = &clusterResource{}
	_ resource.ResourceWithModifyPlan  = &clusterResource{}
	_ resource.ResourceWithIdentity    = &clusterResource{}
)

func newCluster() resource.Resource {
	return &clusterResource{base{name: "cluster"}}
}

// request is what CreateClusterV2 is sent for the model. What is not known yet is left to klammd, or to the defaults.
func (r *clusterResource) request(ctx context.Context, m *clusterModel, diags *diag.Diagnostics) *client.NewCluster {
	in := &client.NewCluster{Name: m.Name.ValueString(), Tags: textMap(ctx, r.api.allTags(m.Tags), diags)}
	p := &in.Provisioned
	p.KafkaVersion, p.Group.InstanceType = m.KafkaVersion.ValueString(), m.InstanceType.ValueString()
	p.Brokers, p.Group.Storage = m.BrokerCount.ValueInt64(), new(client.Storage)
	p.Group.Storage.EBS.VolumeSize = m.VolumeSize.ValueInt64()
	if mib := m.Throughput.ValueInt64(); mib > 0 {
		p.Group.Storage.EBS.Throughput = &client.Throughput{Enabled: true, MiB: mib}
	}
	p.Authentication = authenticationWanted(ctx, m.Authentication, diags)
	p.Encryption = encryptionWanted(ctx, m.Encryption, diags)
	p.Configuration = configurationWanted(ctx, m.Configuration, diags)
	p.Monitoring, p.OpenMonitoring = monitoringWanted(ctx, m.Monitoring, diags)
	p.Logging, p.StorageMode = requestLogging(ctx, m.Logging, diags), m.StorageMode.ValueString()
	if known(m.Rebalancing) {
		p.Rebalancing = &client.Rebalancing{Status: m.Rebalancing.ValueString()}
	}
	if !m.SubnetIDs.IsNull() && !m.SubnetIDs.IsUnknown() {
		p.Group.Subnets = texts(ctx, m.SubnetIDs, diags)
	}
	failed(diags, r.complete(ctx, p), "Cannot read the default settings for a new cluster")
	return in
}

// complete sets what klammd wants to be told and the configuration does not say.
func (r *clusterResource) complete(ctx context.Context, p *client.Provisioned) error {
	var err error
	if p.KafkaVersion == "" {
		p.KafkaVersion, err = r.api.NewestVersion(ctx)
	}
	if err == nil && p.Group.Subnets == nil {
		p.Group.Subnets, err = r.api.DefaultSubnets(ctx)
	}
	if p.Group.InstanceType == "" {
		p.Group.InstanceType = "kafka.m7g.large"
	}
	if p.Brokers == 0 {
		p.Brokers = int64(len(p.Group.Subnets))
	}
	if p.IsExpress() && *p.Group.Storage == (client.Storage{}) {
		p.Group.Storage = nil
	} else if p.Group.Storage.EBS.VolumeSize == 0 {
		p.Group.Storage.EBS.VolumeSize = 10
	}
	return err
}

func (r *clusterResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var m clusterModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &m)...)
	limit, diags := m.Timeouts.Create(ctx, createTimeout)
	resp.Diagnostics.Append(diags...)
	in := r.request(ctx, &m, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	arn, err := createOrFind(ctx, func(ctx context.Context) (string, error) { return r.api.CreateCluster(ctx, in) },
		func(ctx context.Context) (string, error) { return r.api.ClusterARN(ctx, in.Name) })
	if failed(&resp.Diagnostics, err, "Cannot create cluster %s", in.Name) {
		return
	}
	m.ID, m.ARN = types.StringValue(arn), types.StringValue(arn)
	setIdentity(ctx, resp.Identity, &resp.Diagnostics, "arn", arn)
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	now, err := r.settled(waiting, arn)
	if err == nil { // ways for others are opened of a cluster that runs
		err = r.change(waiting, now, &m, &resp.Diagnostics)
	}
	r.storeApplied(ctx, &m, req.Plan, &resp.State, &resp.Diagnostics)
	if m.State.ValueString() == "FAILED" {
		failed(&resp.Diagnostics, err, "Creation of cluster %s failed", in.Name)
	} else if err != nil { // an error would taint a cluster that comes to be
		resp.Diagnostics.AddWarning("Cluster "+in.Name+" is not ready yet", err.Error())
	}
}

// storeApplied saves a cluster as it was planned, even if it cannot be read. The next plan shows what the cluster lacks.
func (r *clusterResource) storeApplied(ctx context.Context, m *clusterModel, plan tfsdk.Plan, to *tfsdk.State, diags *diag.Diagnostics) {
	ctx = context.WithoutCancel(ctx)
	var unread diag.Diagnostics
	if !r.read(ctx, m, &unread) {
		warnUnread(diags, unread)
	}
	diags.Append(to.Set(ctx, m)...)
	to.Raw = asPlanned(plan.Raw, to.Raw)
}

func (r *clusterResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var m clusterModel
	resp.Diagnostics.Append(req.State.Get(ctx, &m)...)
	if resp.Diagnostics.HasError() || r.api == nil { // without an endpoint what was known last is all there is
		return
	}
	if r.read(ctx, &m, &resp.Diagnostics) {
		resp.Diagnostics.Append(resp.State.Set(ctx, &m)...)
		setIdentity(ctx, resp.Identity, &resp.Diagnostics, "arn", m.ARN.ValueString())
	} else if !resp.Diagnostics.HasError() {
		resp.State.RemoveResource(ctx)
	}
}

func (r *clusterResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var m, was clusterModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &m)...)
	resp.Diagnostics.Append(req.State.Get(ctx, &was)...)
	limit, diags := m.Timeouts.Update(ctx, updateTimeout)
	resp.Diagnostics.Append(diags...)
	if resp.Diagnostics.HasError() {
		return
	}
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	arn := was.ID.ValueString()
	now, err := r.settled(waiting, arn)
	if err == nil {
		err = r.change(waiting, now, &m, &resp.Diagnostics)
	}
	m.ID = was.ID
	setIdentity(ctx, resp.Identity, &resp.Diagnostics, "arn", arn)
	if !failed(&resp.Diagnostics, err, "The update of cluster %s did not complete", was.Name.ValueString()) && !resp.Diagnostics.HasError() {
		r.storeApplied(ctx, &m, req.Plan, &resp.State, &resp.Diagnostics)
	} else if r.read(ctx, &m, &resp.Diagnostics) { // save the part of the change that was made
		resp.Diagnostics.Append(resp.State.Set(ctx, &m)...)
	}
}

func (r *clusterResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var m clusterModel
	resp.Diagnostics.Append(req.State.Get(ctx, &m)...)
	limit, diags := m.Timeouts.Delete(ctx, deleteTimeout)
	resp.Diagnostics.Append(diags...)
	if resp.Diagnostics.HasError() {
		return
	}
	if m.DeletionProtection.ValueBool() && m.State.ValueString() != "FAILED" {
		protected(&resp.Diagnostics, m.Name.ValueString())
		return
	}
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := r.api.Do(waiting, "DELETE", client.Path("/v1/clusters/{}", m.ID.ValueString()), nil, nil)
	for err == nil {
		if _, err = r.api.Cluster(waiting, m.ID.ValueString()); err == nil {
			err = client.Pause(waiting, pollEvery)
		}
	}
	if !isGone(err) {
		failed(&resp.Diagnostics, err, "The deletion of cluster %s did not complete", m.Name.ValueString())
	}
}

func protected(diags *diag.Diagnostics, name string) {
	diags.AddAttributeError(path.Root("deletion_protection"), "Cluster "+name+" is protected",
		"Deleting the cluster also deletes its records. To proceed, set deletion_protection = false and apply, then destroy.")
}

// ImportState takes an ARN or a name.
func (r *clusterResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	if r.isAway(&resp.Diagnostics) {
		return
	}
	id := importID(ctx, req, &resp.Diagnostics, "arn")
	arn, err := r.api.ClusterARN(ctx, id)
	if !failed(&resp.Diagnostics, err, "Cannot find the cluster to import") {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("id"), arn)...)
	}
}
