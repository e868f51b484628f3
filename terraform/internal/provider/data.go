package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// lookup is a data source that lives by one function on its model M.
type lookup[M any] struct {
	name, about string
	attributes  map[string]schema.Attribute
	read        func(context.Context, *session, *M) error
	api         *session
}

func (l *lookup[M]) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + l.name
}

func (l *lookup[M]) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{MarkdownDescription: l.about, Attributes: l.attributes}
}

func (l *lookup[M]) Configure(_ context.Context, req datasource.ConfigureRequest, _ *datasource.ConfigureResponse) {
	if req.ProviderData != nil {
		l.api = req.ProviderData.(*session)
	}
}

func (l *lookup[M]) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	m := new(M)
	if resp.Diagnostics.Append(req.Config.Get(ctx, m)...); resp.Diagnostics.HasError() || isAway(l.api, &resp.Diagnostics) {
		return
	}
	if !failed(&resp.Diagnostics, l.read(ctx, l.api, m), "Cannot read data source klamm_%s", l.name) {
		resp.Diagnostics.Append(resp.State.Set(ctx, m)...)
	}
}

func asked(description string) schema.StringAttribute {
	return schema.StringAttribute{Required: true, MarkdownDescription: description}
}

func answered(description string) schema.StringAttribute {
	return schema.StringAttribute{Computed: true, MarkdownDescription: description}
}

func answeredNumber(description string) schema.Int64Attribute {
	return schema.Int64Attribute{Computed: true, MarkdownDescription: description}
}

// listed are the members of each thing of a list.
func listed(description string, members map[string]schema.Attribute) schema.Attribute {
	return schema.ListNestedAttribute{Computed: true, MarkdownDescription: description,
		NestedObject: schema.NestedAttributeObject{Attributes: members}}
}

type clusterData struct {
	Name        types.String      `tfsdk:"name"`
	ARN         types.String      `tfsdk:"arn"`
	State       types.String      `tfsdk:"state"`
	Version     types.String      `tfsdk:"kafka_version"`
	Type        types.String      `tfsdk:"instance_type"`
	Volume      types.Int64       `tfsdk:"volume_size_gib"`
	StorageMode types.String      `tfsdk:"storage_mode"`
	Rebalancing types.String      `tfsdk:"rebalancing"`
	Tags        map[string]string `tfsdk:"tags"`
	Bootstrap   types.Object      `tfsdk:"bootstrap"`
	Brokers     []brokerData      `tfsdk:"brokers"`
}

type brokerData struct {
	ID   types.Int64  `tfsdk:"id"`
	Host types.String `tfsdk:"host"`
	Zone types.String `tfsdk:"zone"`
}

func newClusterData() datasource.DataSource {
	addresses := map[string]schema.Attribute{}
	for _, way := range ways {
		addresses[way.name] = answered(way.description)
	}
	return &lookup[clusterData]{name: "cluster", about: "Reads an existing cluster, whether or not Terraform manages it.", read: readClusterData,
		attributes: map[string]schema.Attribute{
			"name":            asked("Full name or ARN of the cluster."),
			"arn":             answered("ARN of the cluster."),
			"state":           answered("State of the cluster. `ACTIVE` means that it is running and no operation is in progress."),
			"kafka_version":   answered("Apache Kafka version."),
			"instance_type":   answered("Broker instance type."),
			"volume_size_gib": answeredNumber("Current size of each broker's volume, in GiB. Null for Express brokers."),
			"storage_mode":    answered("Storage mode: `LOCAL` or `TIERED`."),
			"rebalancing":     answered("Automatic rebalancing of Express brokers: `ACTIVE` or `PAUSED`. Null for other brokers."),
			"tags":            schema.MapAttribute{Computed: true, ElementType: types.StringType, MarkdownDescription: "Tags of the cluster."},
			"bootstrap": schema.SingleNestedAttribute{Computed: true, Attributes: addresses,
				MarkdownDescription: "The `bootstrap.servers` value for each listener."},
			"brokers": listed("Brokers of the cluster.", map[string]schema.Attribute{
				"id": answeredNumber("Broker ID (Kafka's `node.id`)."), "host": answered("Host name or IP address that clients connect to."),
				"zone": answered("Availability zone.")}),
		}}
}

func readClusterData(ctx context.Context, s *session, m *clusterData) error {
	arn, err := s.ClusterARN(ctx, m.Name.ValueString())
	if err != nil {
		return err
	}
	c, err := s.Cluster(ctx, arn)
	if err != nil {
		return err
	}
	addresses, err := s.Bootstrap(ctx, arn)
	if err != nil {
		return err
	}
	brokers, err := s.Brokers(ctx, arn)
	m.ARN, m.State, m.Type = types.StringValue(arn), types.StringValue(c.State), types.StringValue(c.Provisioned.Group.InstanceType)
	m.Version, m.Volume = types.StringValue(c.Provisioned.Software.KafkaVersion), readVolumeSize(&c.Provisioned)
	m.StorageMode, m.Rebalancing = textOrNull(c.Provisioned.StorageMode), textOrNull(c.Provisioned.RebalancingStatus())
	m.Tags, m.Bootstrap, m.Brokers = c.Tags, bootstrapValue(addresses), []brokerData{}
	for _, b := range brokers {
		m.Brokers = append(m.Brokers, brokerData{types.Int64Value(b.ID), types.StringValue(b.Host), types.StringValue(b.Zone)})
	}
	return err
}

type topicsData struct {
	Cluster types.String `tfsdk:"cluster_arn"`
	Prefix  types.String `tfsdk:"name_prefix"`
	Topics  []topicData  `tfsdk:"topics"`
}

type topicData struct {
	Name       types.String `tfsdk:"name"`
	Partitions types.Int64  `tfsdk:"partitions"`
	Replicas   types.Int64  `tfsdk:"replication_factor"`
}

func newTopicsData() datasource.DataSource {
	return &lookup[topicsData]{name: "topics", about: "Lists the topics of a cluster, excluding Kafka's internal topics.",
		attributes: map[string]schema.Attribute{
			"cluster_arn": asked("ARN of the cluster."),
			"name_prefix": schema.StringAttribute{Optional: true, MarkdownDescription: "Return only topics whose names start " +
				"with this prefix. Default: all topics."},
			"topics": listed("The topics, sorted by name.", map[string]schema.Attribute{"name": answered("Name of the topic."),
				"partitions": answeredNumber("Number of partitions."), "replication_factor": answeredNumber("Number of replicas of each partition.")}),
		},
		read: func(ctx context.Context, s *session, m *topicsData) error {
			all, err := s.Topics(ctx, m.Cluster.ValueString(), m.Prefix.ValueString())
			m.Topics = []topicData{}
			for _, t := range all {
				m.Topics = append(m.Topics, topicData{types.StringValue(t.Name), types.Int64Value(t.Partitions), types.Int64Value(t.Replicas)})
			}
			return err
		}}
}

type versionsData struct {
	Versions []string `tfsdk:"versions"`
}

func newVersionsData() datasource.DataSource {
	return &lookup[versionsData]{name: "kafka_versions", about: "Lists the Apache Kafka versions available for clusters.",
		attributes: map[string]schema.Attribute{"versions": schema.ListAttribute{Computed: true, ElementType: types.StringType,
			MarkdownDescription: "The versions, oldest first."}},
		read: func(ctx context.Context, s *session, m *versionsData) (err error) {
			m.Versions, err = s.Versions(ctx)
			return err
		}}
}

type subnetsData struct {
	Subnets []subnetData `tfsdk:"subnets"`
}

type subnetData struct {
	ID   types.String `tfsdk:"id"`
	Zone types.String `tfsdk:"zone"`
	CIDR types.String `tfsdk:"cidr"`
}

func newSubnetsData() datasource.DataSource {
	return &lookup[subnetsData]{name: "subnets", about: "Lists the subnets defined in klammd.yaml.",
		attributes: map[string]schema.Attribute{"subnets": listed("The subnets.", map[string]schema.Attribute{
			"id": answered("Subnet ID, for use in the `subnet_ids` of a `klamm_cluster`."), "zone": answered("Availability zone."), "cidr": answered("CIDR block from which broker addresses are assigned.")})},
		read: func(ctx context.Context, s *session, m *subnetsData) error {
			all, err := s.Subnets(ctx)
			m.Subnets = []subnetData{}
			for _, n := range all {
				m.Subnets = append(m.Subnets, subnetData{types.StringValue(n.ID), types.StringValue(n.Zone), types.StringValue(n.CIDR)})
			}
			return err
		}}
}

type configurationData struct {
	Name       types.String      `tfsdk:"name"`
	ARN        types.String      `tfsdk:"arn"`
	Revision   types.Int64       `tfsdk:"latest_revision"`
	Properties map[string]string `tfsdk:"properties"`
}

func newConfigurationData() datasource.DataSource {
	return &lookup[configurationData]{name: "configuration", about: "Reads the latest revision of a configuration.",
		attributes: map[string]schema.Attribute{
			"name": asked("Name or ARN of the configuration."), "arn": answered("ARN of the configuration."), "latest_revision": answeredNumber("Number of the latest revision."),
			"properties": schema.MapAttribute{Computed: true, ElementType: types.StringType, MarkdownDescription: "Broker properties in the latest revision."},
		},
		read: func(ctx context.Context, s *session, m *configurationData) error {
			arn, err := s.ConfigurationARN(ctx, m.Name.ValueString())
			if err != nil {
				return err
			}
			p, err := s.Configuration(ctx, arn)
			if err != nil {
				return err
			}
			m.ARN, m.Revision, m.Properties = types.StringValue(p.ARN), types.Int64Value(p.Revision), p.Values
			return nil
		}}
}
