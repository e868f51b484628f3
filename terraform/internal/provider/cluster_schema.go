package provider

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/booldefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/int64planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/objectplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/setdefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/setplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringdefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

type clusterModel struct {
	ID                 types.String   `tfsdk:"id"`
	ARN                types.String   `tfsdk:"arn"`
	Name               types.String   `tfsdk:"name"`
	KafkaVersion       types.String   `tfsdk:"kafka_version"`
	InstanceType       types.String   `tfsdk:"instance_type"`
	BrokerCount        types.Int64    `tfsdk:"broker_count"`
	SubnetIDs          types.Set      `tfsdk:"subnet_ids"`
	VolumeSize         types.Int64    `tfsdk:"volume_size_gib"`
	Throughput         types.Int64    `tfsdk:"storage_throughput_mib"`
	StorageMode        types.String   `tfsdk:"storage_mode"`
	Rebalancing        types.String   `tfsdk:"rebalancing"`
	Authentication     types.Object   `tfsdk:"authentication"`
	Encryption         types.Object   `tfsdk:"encryption"`
	Configuration      types.Object   `tfsdk:"configuration"`
	Monitoring         types.Object   `tfsdk:"monitoring"`
	Logging            types.Object   `tfsdk:"logging"`
	Connectivity       types.Object   `tfsdk:"connectivity"`
	Tags               types.Map      `tfsdk:"tags"`
	TagsAll            types.Map      `tfsdk:"tags_all"`
	DeletionProtection types.Bool     `tfsdk:"deletion_protection"`
	Timeouts           timeouts.Value `tfsdk:"timeouts"`
	State              types.String   `tfsdk:"state"`
	CurrentVersion     types.String   `tfsdk:"current_version"`
	ActualVolumeSize   types.Int64    `tfsdk:"actual_volume_size_gib"`
	Bootstrap          types.Object   `tfsdk:"bootstrap"`
}

type authenticationModel struct {
	Unauthenticated types.Bool `tfsdk:"unauthenticated"`
	SCRAM           types.Bool `tfsdk:"scram"`
	IAM             types.Bool `tfsdk:"iam"`
	Authorities     types.Set  `tfsdk:"certificate_authority_arns"`
}

type encryptionModel struct {
	ClientBroker types.String `tfsdk:"client_broker"`
	InCluster    types.Bool   `tfsdk:"in_cluster"`
	KeyARN       types.String `tfsdk:"key_arn"`
}

type configurationModel struct {
	ARN      types.String `tfsdk:"arn"`
	Revision types.Int64  `tfsdk:"revision"`
}

type monitoringModel struct {
	Level        types.String `tfsdk:"level"`
	JMXExporter  types.Bool   `tfsdk:"jmx_exporter"`
	NodeExporter types.Bool   `tfsdk:"node_exporter"`
}

type connectivityModel struct {
	Public types.Bool `tfsdk:"public"`
	TLS    types.Bool `tfsdk:"vpc_tls"`
	SCRAM  types.Bool `tfsdk:"vpc_scram"`
	IAM    types.Bool `tfsdk:"vpc_iam"`
}

var (
	authenticationTypes = map[string]attr.Type{"unauthenticated": types.BoolType, "scram": types.BoolType,
		"iam": types.BoolType, "certificate_authority_arns": types.SetType{ElemType: types.StringType}}
	encryptionTypes = map[string]attr.Type{"client_broker": types.StringType, "in_cluster": types.BoolType,
		"key_arn": types.StringType}
	configurationTypes = map[string]attr.Type{"arn": types.StringType, "revision": types.Int64Type}
	monitoringTypes    = map[string]attr.Type{"level": types.StringType, "jmx_exporter": types.BoolType,
		"node_exporter": types.BoolType}
	connectivityTypes = map[string]attr.Type{"public": types.BoolType, "vpc_tls": types.BoolType,
		"vpc_scram": types.BoolType, "vpc_iam": types.BoolType}
)

func object(kinds map[string]attr.Type, values map[string]attr.Value) types.Object {
	return types.ObjectValueMust(kinds, values)
}

func yes(description string, standard bool) schema.BoolAttribute {
	return schema.BoolAttribute{Optional: true, Computed: true, Default: booldefault.StaticBool(standard),
		MarkdownDescription: description}
}

// kept is computed once, or what the configuration says: left out, it stays as it is.
func kept(description string, checks ...validator.String) schema.StringAttribute {
	return schema.StringAttribute{Optional: true, Computed: true, MarkdownDescription: description, Validators: checks,
		PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()}}
}

func told(description string) schema.StringAttribute {
	return schema.StringAttribute{Computed: true, MarkdownDescription: description}
}

func fixed(description string) schema.StringAttribute {
	return schema.StringAttribute{Computed: true, MarkdownDescription: description,
		PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()}}
}

// naming is the one attribute, or one of several, that makes a thing another one.
func naming(description string, checks ...validator.String) schema.StringAttribute {
	return schema.StringAttribute{Required: true, MarkdownDescription: description, Validators: checks,
		PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}}
}

// timeoutsAttribute adds descriptions to the library's attribute, which has no option for its own description.
func timeoutsAttribute(ctx context.Context, subject string, update time.Duration) schema.Attribute {
	describe := func(event string, limit time.Duration) string {
		return fmt.Sprintf("Maximum time to wait for the %s to be %s, such as `30m` or `2h45m`. Default: %.0f minutes.",
			subject, event, limit.Minutes())
	}
	attribute := timeouts.Attributes(ctx, timeouts.Opts{
		Create: true, CreateDescription: describe("created", createTimeout),
		Update: true, UpdateDescription: describe("updated", update),
		Delete: true, DeleteDescription: describe("deleted", deleteTimeout) +
			" Apply a new value before you run `terraform destroy`.",
	}).(schema.SingleNestedAttribute)
	attribute.MarkdownDescription = "Limits on how long Terraform waits for an operation. After a timeout, klammd " +
		"continues the operation."
	return attribute
}

func (r *clusterResource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages a Kafka cluster, with brokers and controllers spread across availability " +
			"zones.\n\nAn `apply` restarts each broker at most once, and once more if it enables tiered storage. " +
			"Brokers restart one at a time, and only while " +
			"all replicas are in sync. Changing `name` replaces the cluster; other changes are made in " +
			"place.\n\n`terraform plan` sends each change to klammd as a dry run. The plan reports invalid changes, " +
			"the brokers that will restart, the amount of data to copy and the estimated duration.",
		Attributes: clusterAttributes(ctx),
	}
}

func clusterAttributes(ctx context.Context) map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"id":   fixed("ARN of the cluster."),
		"arn":  fixed("ARN of the cluster."),
		"name": naming("Name of the cluster: 1 to 64 letters, digits and hyphens. Changing it replaces the cluster."),
		"kafka_version": kept("Apache Kafka version, as listed by `klamm versions`. Default: the latest. You can upgrade " +
			"in place, but not downgrade."),
		"instance_type": kept("Broker instance type. Each type has the same vCPUs and memory as in Amazon MSK. Default: " +
			"`kafka.m7g.large`. An `express.*` type selects Express brokers; you cannot change between those and other types."),
		"broker_count": schema.Int64Attribute{Optional: true, Computed: true,
			MarkdownDescription: "Number of brokers. Must be a multiple of the number of subnets. Default: one per subnet. " +
				"Partitions are rebalanced onto added brokers, and moved off brokers before they are removed.",
			Validators:    []validator.Int64{int64validator.Between(1, 60)},
			PlanModifiers: []planmodifier.Int64{int64planmodifier.UseStateForUnknown()}},
		"subnet_ids": schema.SetAttribute{Optional: true, Computed: true, ElementType: types.StringType,
			MarkdownDescription: "IDs of the subnets for the brokers, one per availability zone. Default: the first subnet " +
				"of each zone, up to three zones. Cannot be changed after creation.",
			Validators:    []validator.Set{setvalidator.SizeAtLeast(1)},
			PlanModifiers: []planmodifier.Set{setplanmodifier.UseStateForUnknown()}},
		"volume_size_gib": schema.Int64Attribute{Optional: true, Computed: true,
			MarkdownDescription: "Minimum size of each broker's volume, in GiB. Default: 10. Growth beyond this size, " +
				"whether automatic or manual, is not reported as drift. `actual_volume_size_gib` has the current size. " +
				"Omit it for Express brokers.",
			Validators:    []validator.Int64{int64validator.Between(1, 16384)},
			PlanModifiers: []planmodifier.Int64{int64planmodifier.UseStateForUnknown()}},
		"storage_throughput_mib": schema.Int64Attribute{Optional: true, Computed: true,
			MarkdownDescription: "Provisioned throughput of each broker's volume, in MiB/s: at least 250, or 0 to disable it. " +
				"Requires `kafka.m5.4xlarge`, `kafka.m7g.2xlarge` or a larger instance type. If omitted, the current setting is kept.",
			Validators:    []validator.Int64{int64validator.Any(int64validator.OneOf(0), int64validator.AtLeast(250))},
			PlanModifiers: []planmodifier.Int64{int64planmodifier.UseStateForUnknown()}},
		"storage_mode": kept("`LOCAL`, or `TIERED` to let topics use the object store. Default: `LOCAL`. Changing it to `TIERED` "+
			"causes a rolling restart and cannot be undone. Omit it for Express brokers.", stringvalidator.OneOf("LOCAL", "TIERED")),
		"rebalancing": kept("Automatic rebalancing of Express brokers: `ACTIVE` or `PAUSED`. Default: `ACTIVE`. Null for "+
			"other brokers.", stringvalidator.OneOf("ACTIVE", "PAUSED")),
		"logging":        loggingAttribute("Destinations of the broker logs. Changing them does not restart brokers."),
		"authentication": authenticationAttribute(),
		"encryption":     encryptionAttribute(),
		"configuration": schema.SingleNestedAttribute{Optional: true, Computed: true,
			MarkdownDescription: "The `klamm_configuration` revision that the brokers use. If omitted, the current setting is kept.",
			PlanModifiers:       []planmodifier.Object{objectplanmodifier.UseStateForUnknown()},
			Attributes: map[string]schema.Attribute{
				"arn": schema.StringAttribute{Required: true, MarkdownDescription: "ARN of the configuration."},
				"revision": schema.Int64Attribute{Required: true, MarkdownDescription: "Revision number. Use the " +
					"configuration's `latest_revision` attribute to apply each new revision automatically."},
			}},
		"monitoring":   monitoringAttribute(),
		"connectivity": connectivityAttribute(),
		"tags": schema.MapAttribute{Optional: true, ElementType: types.StringType,
			MarkdownDescription: "Tags for the cluster, in addition to the provider's `default_tags`."},
		"tags_all": schema.MapAttribute{Computed: true, ElementType: types.StringType,
			MarkdownDescription: "All tags of the cluster, including the provider's `default_tags`."},
		"deletion_protection": yes("If true, Terraform refuses to delete the cluster. Set it to false and apply before you "+
			"run `terraform destroy`. Default: true.", true),
		"timeouts": timeoutsAttribute(ctx, "cluster", updateTimeout),
		"state":    told("State of the cluster. `ACTIVE` means that it is running and no operation is in progress."),
		"current_version": told("Version of the cluster's settings. It changes with every update, including updates made " +
			"outside Terraform."),
		"actual_volume_size_gib": schema.Int64Attribute{Computed: true,
			MarkdownDescription: "Current size of each broker's volume, in GiB. Null for Express brokers."},
		"bootstrap": bootstrapAttribute(),
	}
}

func authenticationAttribute() schema.Attribute {
	none := types.SetValueMust(types.StringType, nil)
	return schema.SingleNestedAttribute{Optional: true, Computed: true,
		MarkdownDescription: "Client authentication methods. Changing them causes one rolling restart. If omitted, a new " +
			"cluster accepts unauthenticated clients, and an existing cluster keeps its current settings.",
		PlanModifiers: []planmodifier.Object{objectplanmodifier.UseStateForUnknown()},
		Attributes: map[string]schema.Attribute{
			"unauthenticated": yes("Allow clients to connect without authentication.", false),
			"scram":           yes("Enable SASL/SCRAM authentication. Create users with `klamm_scram_user`.", false),
			"iam":             yes("Enable IAM authentication.", false),
			"certificate_authority_arns": schema.SetAttribute{Optional: true, Computed: true, ElementType: types.StringType,
				Default: setdefault.StaticValue(none), MarkdownDescription: "Enable TLS client authentication, and trust " +
					"certificates issued by these certificate authorities."},
		}}
}

func encryptionAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{Optional: true, Computed: true,
		MarkdownDescription: "Encryption settings. If omitted, a new cluster uses TLS between brokers and klammd's " +
			"`default_client_broker` setting (normally `TLS`) for clients. An existing cluster keeps its current " +
			"settings.",
		PlanModifiers: []planmodifier.Object{objectplanmodifier.UseStateForUnknown()},
		Attributes: map[string]schema.Attribute{
			"client_broker": schema.StringAttribute{Optional: true, Computed: true, Default: stringdefault.StaticString("TLS"),
				MarkdownDescription: "Encryption between clients and brokers: `TLS`, `TLS_PLAINTEXT` (both) or " +
					"`PLAINTEXT`. Default: `TLS`.",
				Validators: []validator.String{stringvalidator.OneOf("TLS", "TLS_PLAINTEXT", "PLAINTEXT")}},
			"in_cluster": yes("Use TLS between brokers. Default: true. Cannot be changed after creation.", true),
			"key_arn": schema.StringAttribute{Optional: true,
				MarkdownDescription: "ARN of a KMS key for encryption at rest. If omitted, the `encryption_at_rest` " +
					"setting of klammd applies. Cannot be changed after creation."},
		}}
}

func monitoringAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{Optional: true, Computed: true,
		MarkdownDescription: "Prometheus monitoring settings. Changing them does not restart brokers. If omitted, the " +
			"current settings are kept.",
		PlanModifiers: []planmodifier.Object{objectplanmodifier.UseStateForUnknown()},
		Attributes: map[string]schema.Attribute{
			"level": schema.StringAttribute{Optional: true, Computed: true, Default: stringdefault.StaticString("DEFAULT"),
				MarkdownDescription: "Level of detail of the metrics: `DEFAULT`, `PER_BROKER`, `PER_TOPIC_PER_BROKER` or " +
					"`PER_TOPIC_PER_PARTITION`.",
				Validators: []validator.String{stringvalidator.OneOf("DEFAULT", "PER_BROKER", "PER_TOPIC_PER_BROKER",
					"PER_TOPIC_PER_PARTITION")}},
			"jmx_exporter":  yes("Serve broker and controller metrics on port 11001.", false),
			"node_exporter": yes("Serve node metrics on port 11002.", false),
		}}
}

func connectivityAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{Optional: true, Computed: true,
		MarkdownDescription: "Access for clients outside the cluster's VPC. Changing it causes one rolling restart. A " +
			"new cluster is created first and then restarted to enable this access. " +
			"If omitted, a new cluster allows no outside access, and an " +
			"existing cluster keeps its current settings.",
		PlanModifiers: []planmodifier.Object{objectplanmodifier.UseStateForUnknown()},
		Attributes: map[string]schema.Attribute{
			"public": yes("Enable public access for each method enabled in `authentication`. Requires `client_domain` in "+
				"klammd.yaml, TLS-only encryption and no unauthenticated access. With SASL/SCRAM or TLS client "+
				"authentication, the cluster's configuration must also set `allow.everyone.if.no.acl.found = false`.", false),
			"vpc_tls":   yes("Allow TLS client authentication from other VPCs. Grant access to each VPC with `klamm_vpc_connection`.", false),
			"vpc_scram": yes("Allow SASL/SCRAM authentication from other VPCs.", false),
			"vpc_iam":   yes("Allow IAM authentication from other VPCs.", false),
		}}
}

// ways in, by the names of the API.
var ways = []struct{ name, member, description string }{
	{"plaintext", "bootstrapBrokerString", "Plaintext listener."},
	{"tls", "bootstrapBrokerStringTls", "TLS listener, with or without client certificates."},
	{"sasl_scram", "bootstrapBrokerStringSaslScram", "SASL/SCRAM listener."},
	{"sasl_iam", "bootstrapBrokerStringSaslIam", "IAM listener."},
	{"public_tls", "bootstrapBrokerStringPublicTls", "Public TLS listener."},
	{"public_sasl_scram", "bootstrapBrokerStringPublicSaslScram", "Public SASL/SCRAM listener."},
	{"public_sasl_iam", "bootstrapBrokerStringPublicSaslIam", "Public IAM listener."},
	{"vpc_tls", "bootstrapBrokerStringVpcConnectivityTls", "TLS listener for other VPCs."},
	{"vpc_sasl_scram", "bootstrapBrokerStringVpcConnectivitySaslScram", "SASL/SCRAM listener for other VPCs."},
	{"vpc_sasl_iam", "bootstrapBrokerStringVpcConnectivitySaslIam", "IAM listener for other VPCs."},
}

func bootstrapTypes() map[string]attr.Type {
	ret := map[string]attr.Type{}
	for _, way := range ways {
		ret[way.name] = types.StringType
	}
	return ret
}

func bootstrapValue(addresses map[string]string) types.Object {
	values := map[string]attr.Value{}
	for _, way := range ways {
		values[way.name] = textOrNull(addresses[way.member])
	}
	return object(bootstrapTypes(), values)
}

func bootstrapAttribute() schema.Attribute {
	all := map[string]schema.Attribute{}
	for _, way := range ways {
		all[way.name] = told(way.description)
	}
	return schema.SingleNestedAttribute{Computed: true, Attributes: all,
		MarkdownDescription: "The `bootstrap.servers` value for each listener. A value is null if the cluster does not " +
			"have that listener."}
}
