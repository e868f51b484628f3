package provider

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

type replicatorModel struct {
	ID             types.String   `tfsdk:"id"`
	ARN            types.String   `tfsdk:"arn"`
	Name           types.String   `tfsdk:"name"`
	Description    types.String   `tfsdk:"description"`
	Role           types.String   `tfsdk:"service_execution_role_arn"`
	Source         types.Object   `tfsdk:"source"`
	Target         types.Object   `tfsdk:"target"`
	Compression    types.String   `tfsdk:"compression"`
	KeepsCodec     types.Bool     `tfsdk:"keep_source_compression"`
	WayBack        types.Bool     `tfsdk:"way_back"`
	Topics         types.Object   `tfsdk:"topics"`
	Groups         types.Object   `tfsdk:"consumer_groups"`
	Logging        types.Object   `tfsdk:"logging"`
	Tags           types.Map      `tfsdk:"tags"`
	TagsAll        types.Map      `tfsdk:"tags_all"`
	Timeouts       timeouts.Value `tfsdk:"timeouts"`
	State          types.String   `tfsdk:"state"`
	CurrentVersion types.String   `tfsdk:"current_version"`
	SourceAlias    types.String   `tfsdk:"source_alias"`
	TargetAlias    types.String   `tfsdk:"target_alias"`
}

// The nested models cannot hold unknown values. Fill them only from objects that are fully known.

type sideModel struct {
	ARN       types.String     `tfsdk:"cluster_arn"`
	ID        types.String     `tfsdk:"cluster_id"`
	Bootstrap types.String     `tfsdk:"bootstrap_servers"`
	TLS       *sideTLSModel    `tfsdk:"tls"`
	Plaintext types.Bool       `tfsdk:"plaintext"`
	SCRAM     *sideSCRAMModel  `tfsdk:"scram"`
	Plain     *sideSecretModel `tfsdk:"plain"`
	OAuth     *sideOAuthModel  `tfsdk:"oauth"`
	MTLS      *sideSecretModel `tfsdk:"mtls"`
	IAM       *sideIAMModel    `tfsdk:"iam"`
	VPC       *sideVPCModel    `tfsdk:"vpc"`
}

type sideTLSModel struct {
	RootCA types.String `tfsdk:"root_ca_secret_arn"`
}

type sideSCRAMModel struct {
	Secret    string `tfsdk:"secret_arn"`
	Mechanism string `tfsdk:"mechanism"`
}

type sideSecretModel struct {
	Secret string `tfsdk:"secret_arn"`
}

type sideOAuthModel struct {
	Secret string       `tfsdk:"secret_arn"`
	URL    string       `tfsdk:"token_endpoint_url"`
	Method string       `tfsdk:"authentication_method"`
	Scope  types.String `tfsdk:"scope"`
	RootCA types.String `tfsdk:"root_ca_secret_arn"`
}

type sideIAMModel struct {
	Secret string `tfsdk:"secret_arn"`
	Region string `tfsdk:"region"`
}

type sideVPCModel struct {
	Subnets []string `tfsdk:"subnet_ids"`
	Groups  []string `tfsdk:"security_group_ids"`
}

type topicFilterModel struct {
	Include     []string `tfsdk:"include"`
	Exclude     []string `tfsdk:"exclude"`
	CopyConfigs bool     `tfsdk:"copy_configurations"`
	CopyACLs    bool     `tfsdk:"copy_acls"`
	DetectNew   bool     `tfsdk:"detect_new"`
	Position    string   `tfsdk:"starting_position"`
	Naming      string   `tfsdk:"naming"`
}

type groupFilterModel struct {
	Include     []string `tfsdk:"include"`
	Exclude     []string `tfsdk:"exclude"`
	SyncOffsets bool     `tfsdk:"sync_offsets"`
	DetectNew   bool     `tfsdk:"detect_new"`
	Mode        string   `tfsdk:"sync_mode"`
}

// makeSet returns the distinct strings in order. The result is never nil, which Terraform and JSON would take for null.
func makeSet(from []string) []string {
	all := append([]string{}, from...)
	slices.Sort(all)
	return slices.Compact(all)
}

func makeObject(ctx context.Context, attribute schema.Attribute, model any, diags *diag.Diagnostics) types.Object {
	value, problems := types.ObjectValueFrom(ctx, attribute.GetType().(types.ObjectType).AttrTypes, model)
	diags.Append(problems...)
	return value
}

func requestSide(ctx context.Context, from types.Object, diags *diag.Diagnostics) client.KafkaCluster {
	var m sideModel
	var k client.KafkaCluster
	fill(ctx, from, &m, diags)
	if m.ARN.IsNull() {
		k.External = &client.ExternalCluster{ID: m.ID.ValueString(), Bootstrap: m.Bootstrap.ValueString()}
	} else {
		k.Managed = &client.ManagedCluster{ARN: m.ARN.ValueString()}
	}
	if m.Plaintext.ValueBool() {
		k.Encryption = &client.ReplicatorTLS{Type: "PLAINTEXT"}
	} else if m.TLS != nil {
		k.Encryption = &client.ReplicatorTLS{Type: "TLS", RootCA: m.TLS.RootCA.ValueString()}
	}
	switch {
	case m.SCRAM != nil:
		k.Authentication = &client.ReplicatorLogin{SCRAM: &client.LoginSecret{ARN: m.SCRAM.Secret, Mechanism: m.SCRAM.Mechanism}}
	case m.Plain != nil:
		k.Authentication = &client.ReplicatorLogin{Plain: &client.LoginSecret{ARN: m.Plain.Secret}}
	case m.OAuth != nil:
		k.Authentication = &client.ReplicatorLogin{OAuth: &client.OAuthLogin{URL: m.OAuth.URL, Method: m.OAuth.Method,
			Scope: m.OAuth.Scope.ValueString(), RootCA: m.OAuth.RootCA.ValueString(), Client: client.OAuthClient{ARN: m.OAuth.Secret}}}
	case m.MTLS != nil:
		k.Authentication = &client.ReplicatorLogin{MTLS: &client.LoginSecret{ARN: m.MTLS.Secret}}
	case m.IAM != nil:
		k.Authentication = &client.ReplicatorLogin{IAM: &client.LoginSecret{ARN: m.IAM.Secret, Region: m.IAM.Region}}
	}
	if m.VPC != nil {
		k.VPC = &client.ReplicatorNetworks{Subnets: makeSet(m.VPC.Subnets), Groups: makeSet(m.VPC.Groups)}
	}
	return k
}

func readSide(ctx context.Context, k *client.KafkaCluster, diags *diag.Diagnostics) types.Object {
	var m sideModel
	if k.Managed != nil {
		m.ARN = types.StringValue(k.Managed.ARN)
	}
	if k.External != nil {
		m.ID, m.Bootstrap = types.StringValue(k.External.ID), types.StringValue(k.External.Bootstrap)
	}
	if k.Encryption != nil && k.Encryption.Type == "PLAINTEXT" {
		m.Plaintext = types.BoolValue(true)
	} else if k.Encryption != nil {
		m.TLS = &sideTLSModel{RootCA: textOrNull(k.Encryption.RootCA)}
	}
	switch login := k.Authentication; {
	case login == nil:
	case login.SCRAM != nil:
		m.SCRAM = &sideSCRAMModel{Secret: login.SCRAM.ARN, Mechanism: login.SCRAM.Mechanism}
	case login.Plain != nil:
		m.Plain = &sideSecretModel{Secret: login.Plain.ARN}
	case login.OAuth != nil:
		m.OAuth = &sideOAuthModel{Secret: login.OAuth.Client.ARN, URL: login.OAuth.URL, Method: login.OAuth.Method,
			Scope: textOrNull(login.OAuth.Scope), RootCA: textOrNull(login.OAuth.RootCA)}
	case login.MTLS != nil:
		m.MTLS = &sideSecretModel{Secret: login.MTLS.ARN}
	case login.IAM != nil:
		m.IAM = &sideIAMModel{Secret: login.IAM.ARN, Region: login.IAM.Region}
	}
	if k.VPC != nil {
		m.VPC = &sideVPCModel{Subnets: makeSet(k.VPC.Subnets), Groups: makeSet(k.VPC.Groups)}
	}
	return makeObject(ctx, sideAttribute(""), m, diags)
}

func requestTopicFilter(ctx context.Context, from types.Object, diags *diag.Diagnostics) client.TopicReplication {
	var m topicFilterModel
	fill(ctx, from, &m, diags)
	return client.TopicReplication{Include: makeSet(m.Include), Exclude: makeSet(m.Exclude), CopyConfigs: m.CopyConfigs,
		CopyACLs: m.CopyACLs, DetectNew: m.DetectNew, Position: client.Choice{Type: m.Position}, Naming: client.Choice{Type: m.Naming}}
}

func readTopicFilter(ctx context.Context, t *client.TopicReplication, diags *diag.Diagnostics) types.Object {
	return makeObject(ctx, topicFilterAttribute(), topicFilterModel{Include: makeSet(t.Include), Exclude: makeSet(t.Exclude),
		CopyConfigs: t.CopyConfigs, CopyACLs: t.CopyACLs, DetectNew: t.DetectNew, Position: t.Position.Type, Naming: t.Naming.Type}, diags)
}

func requestGroupFilter(ctx context.Context, from types.Object, diags *diag.Diagnostics) client.GroupReplication {
	var m groupFilterModel
	fill(ctx, from, &m, diags)
	return client.GroupReplication{Include: makeSet(m.Include), Exclude: makeSet(m.Exclude), SyncOffsets: m.SyncOffsets,
		DetectNew: m.DetectNew, Mode: m.Mode}
}

func readGroupFilter(ctx context.Context, g *client.GroupReplication, diags *diag.Diagnostics) types.Object {
	return makeObject(ctx, groupFilterAttribute(), groupFilterModel{Include: makeSet(g.Include), Exclude: makeSet(g.Exclude),
		SyncOffsets: g.SyncOffsets, DetectNew: g.DetectNew, Mode: g.Mode}, diags)
}

func requestLogDelivery(ctx context.Context, from types.Object, diags *diag.Diagnostics) *client.LogDelivery {
	if logging := requestLogging(ctx, from, diags); logging != nil {
		return &client.LogDelivery{Destinations: logging.Broker}
	}
	return nil
}

func readLogDelivery(delivery *client.LogDelivery) types.Object {
	if delivery == nil {
		return readLogging(nil)
	}
	return readLogging(&client.Logging{Broker: delivery.Destinations})
}

// requestReplicator returns the body of CreateReplicator.
func (s *session) requestReplicator(ctx context.Context, m *replicatorModel, diags *diag.Diagnostics) *client.NewReplicator {
	source, target := requestSide(ctx, m.Source, diags), requestSide(ctx, m.Target, diags)
	return &client.NewReplicator{Description: m.Description.ValueString(), ReplicatorSettings: client.ReplicatorSettings{
		Name: m.Name.ValueString(), Role: m.Role.ValueString(), Clusters: []client.KafkaCluster{source, target},
		Flows: []client.Flow{{Direction: client.NewDirection(&source, &target), Compression: m.Compression.ValueString(),
			KeepsCodec: m.KeepsCodec.ValueBool(), WayBack: m.WayBack.ValueBool(),
			Topics: requestTopicFilter(ctx, m.Topics, diags), Groups: requestGroupFilter(ctx, m.Groups, diags)}},
		LogDelivery: requestLogDelivery(ctx, m.Logging, diags), Tags: textMap(ctx, s.allTags(m.Tags), diags)}}
}

// requestReplicationUpdate returns the known parts of `m` that differ from `now`, or nil if there are none.
func requestReplicationUpdate(ctx context.Context, now *client.Replicator, m *replicatorModel, diags *diag.Diagnostics) *client.ReplicationUpdate {
	flow, source, target, err := now.FindSides()
	if failed(diags, err, "Cannot read replicator %s", now.Name) {
		return nil
	}
	in := &client.ReplicationUpdate{Direction: client.NewDirection(source, target), Version: now.Version}
	if known(m.Topics) && !m.Topics.Equal(readTopicFilter(ctx, &flow.Topics, diags)) {
		topics := requestTopicFilter(ctx, m.Topics, diags)
		topics.Position, topics.Naming = client.Choice{}, client.Choice{}
		in.Topics = &topics
	}
	if known(m.Groups) && !m.Groups.Equal(readGroupFilter(ctx, &flow.Groups, diags)) {
		groups := requestGroupFilter(ctx, m.Groups, diags)
		groups.Mode = ""
		in.Groups = &groups
	}
	if known(m.Logging) && !m.Logging.Equal(readLogDelivery(now.LogDelivery)) {
		in.LogDelivery = requestLogDelivery(ctx, m.Logging, diags)
	}
	if in.Topics == nil && in.Groups == nil && in.LogDelivery == nil {
		return nil
	}
	return in
}

// readReplicator fills `m` from the replicator that m.ID names. It returns false if that is gone or cannot be read.
func (s *session) readReplicator(ctx context.Context, m *replicatorModel, diags *diag.Diagnostics) bool {
	now, err := s.DescribeReplicator(ctx, m.ID.ValueString())
	if isGone(err) || failed(diags, err, "Cannot read replicator %s", m.ID.ValueString()) {
		return false
	}
	flow, source, target, err := now.FindSides()
	if failed(diags, err, "Cannot read replicator %s", now.Name) {
		return false
	}
	m.ID, m.ARN, m.Name = types.StringValue(now.ARN), types.StringValue(now.ARN), types.StringValue(now.Name)
	m.Description, m.Role = textOrNull(now.Description), types.StringValue(now.Role)
	m.Source, m.Target = readSide(ctx, source, diags), readSide(ctx, target, diags)
	m.SourceAlias, m.TargetAlias = types.StringValue(source.Alias), types.StringValue(target.Alias)
	m.Compression, m.Logging = types.StringValue(flow.Compression), readLogDelivery(now.LogDelivery)
	m.KeepsCodec, m.WayBack = types.BoolValue(flow.KeepsCodec), types.BoolValue(flow.WayBack)
	m.Topics, m.Groups = readTopicFilter(ctx, &flow.Topics, diags), readGroupFilter(ctx, &flow.Groups, diags)
	m.Tags, m.TagsAll = s.ownTags(now.Tags, m.Tags), mapOf(now.Tags, types.MapValueMust(types.StringType, nil))
	m.State, m.CurrentVersion = types.StringValue(now.State), types.StringValue(now.Version)
	return !diags.HasError()
}
