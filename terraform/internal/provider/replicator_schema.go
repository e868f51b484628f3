package provider

import (
	"context"
	"regexp"

	"github.com/hashicorp/terraform-plugin-framework-validators/boolvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/objectvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/setdefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringdefault"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

var replicatorName = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z-]{0,127}$`)

// Schema has no RequiresReplace modifiers: ModifyPlan decides on replacement, because it also warns of the effects.
func (r *replicatorResource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages a replicator, which copies topics and consumer group offsets from one Kafka cluster " +
			"to another. Either cluster can be outside klamm.\n\nFilters and their boolean options, `logging` and `tags` are " +
			"changed in place. Any other change replaces the replicator, as does the state `FAILED`. The new replicator " +
			"does not continue where the old one stopped: it starts at `topics.starting_position`, so it can copy " +
			"records twice or skip them. To rotate credentials, change the value of the secret instead of its ARN." +
			"\n\nImport a replicator by its name or ARN.",
		Attributes: map[string]schema.Attribute{
			"id":  fixed("ARN of the replicator."),
			"arn": fixed("ARN of the replicator."),
			"name": requiredString("Name of the replicator: 1 to 128 letters, digits and hyphens.", stringvalidator.RegexMatches(
				replicatorName, "must have 1 to 128 letters, digits and hyphens, and must not start with a hyphen")),
			"description": optionalString("Description of at most 1,024 characters.", stringvalidator.UTF8LengthAtMost(1024)),
			"service_execution_role_arn": requiredString("ARN of the IAM role with which the replicator reads secrets and " +
				"connects to clusters that have IAM authentication. The caller needs `iam:PassRole` for it."),
			"source": sideAttribute("The cluster to copy from."),
			"target": sideAttribute("The cluster to copy to."),
			"compression": enumString("Compression of the records at the target: `NONE`, `GZIP`, `SNAPPY`, `LZ4` or `ZSTD`.",
				"NONE", "GZIP", "SNAPPY", "LZ4", "ZSTD"),
			"keep_source_compression": yes("Compress the records with the codec that they have at the source, instead of "+
				"`compression`. Default: false.", false),
			"way_back": yes("The target is the cluster that clients are moving away from. Topics and partitions are created "+
				"there only after an operator agrees, and a group's offsets are committed only after a cutover check. Default: false.", false),
			"topics":          topicFilterAttribute(),
			"consumer_groups": groupFilterAttribute(),
			"logging":         loggingAttribute("Destinations of the replicator's logs."),
			"tags":            stringMap("Tags for the replicator, in addition to the provider's `default_tags`."),
			"tags_all": schema.MapAttribute{Computed: true, ElementType: types.StringType,
				MarkdownDescription: "All tags of the replicator, including the provider's `default_tags`."},
			"timeouts":        timeoutsAttribute(ctx, "replicator", replicatorUpdateTimeout),
			"state":           told("State of the replicator: `CREATING`, `RUNNING`, `UPDATING`, `DELETING` or `FAILED`."),
			"current_version": told("Version of the replicator's settings. It changes with every update."),
			"source_alias":    fixed("Alias of the source. With prefixed names, a copied topic is named `<source_alias>.<topic>`."),
			"target_alias":    fixed("Alias of the target."),
		},
	}
}

func requiredString(description string, checks ...validator.String) schema.StringAttribute {
	return schema.StringAttribute{Required: true, MarkdownDescription: description,
		Validators: append(checks, stringvalidator.LengthAtLeast(1))}
}

// enumString has the first of its values as the default.
func enumString(description string, values ...string) schema.StringAttribute {
	return schema.StringAttribute{Optional: true, Computed: true, Default: stringdefault.StaticString(values[0]),
		MarkdownDescription: description + " Default: `" + values[0] + "`.",
		Validators:          []validator.String{stringvalidator.OneOf(values...)}}
}

func requiredSet(description string) schema.SetAttribute {
	return schema.SetAttribute{Required: true, ElementType: types.StringType, MarkdownDescription: description,
		Validators: []validator.Set{setvalidator.NoNullValues()}}
}

// optionalSet is empty by default.
func optionalSet(description string) schema.SetAttribute {
	set := requiredSet(description)
	set.Required, set.Optional, set.Computed, set.Default = false, true, true, setdefault.StaticValue(textSet(nil))
	return set
}

func locateSibling(name string) path.Expression { return path.MatchRelative().AtParent().AtName(name) }

func sideAttribute(description string) schema.Attribute {
	option := func(description string, attributes map[string]schema.Attribute, conflicts ...string) schema.Attribute {
		var checks []validator.Object
		for _, name := range conflicts {
			checks = append(checks, objectvalidator.ConflictsWith(locateSibling(name)))
		}
		return schema.SingleNestedAttribute{Optional: true, MarkdownDescription: description, Attributes: attributes, Validators: checks}
	}
	return schema.SingleNestedAttribute{Required: true,
		MarkdownDescription: description + " Set either `cluster_arn`, or `cluster_id` and `bootstrap_servers`.",
		Attributes: map[string]schema.Attribute{
			"cluster_arn": optionalString("ARN of a cluster of this klamm. Without `scram` or `mtls`, the replicator uses "+
				"IAM authentication with its role if the cluster has that enabled, and no authentication otherwise.",
				stringvalidator.ExactlyOneOf(locateSibling("cluster_id"))),
			"cluster_id": optionalString("Kafka cluster ID of an external cluster. The replicator verifies it when it connects.",
				stringvalidator.AlsoRequires(locateSibling("bootstrap_servers"))),
			"bootstrap_servers": optionalString("Brokers of an external cluster, as `host:port,host:port`.",
				stringvalidator.AlsoRequires(locateSibling("cluster_id"))),
			"tls": option("Connect with TLS. Set it to `{}` to trust the system's certificate authorities. Without `tls` and "+
				"without authentication, the connection to an external cluster is not encrypted.", map[string]schema.Attribute{
				"root_ca_secret_arn": optionalString("ARN of a secret whose `certificate` has the CA certificates to trust, in PEM format."),
			}),
			"plaintext": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "Set it to `true` to use `scram`, `plain` or `oauth` without TLS. Records, PLAIN passwords " +
					"and tokens can then be read on the network. Omit it otherwise.",
				Validators: []validator.Bool{boolvalidator.Equals(true), boolvalidator.ConflictsWith(locateSibling("cluster_arn"),
					locateSibling("tls"), locateSibling("mtls"), locateSibling("iam"))}},
			"plain": option("Authenticate to an external cluster with SASL/PLAIN, by default over TLS.", map[string]schema.Attribute{
				"secret_arn": requiredString("ARN of a secret with `username` and `password`."),
			}, "cluster_arn", "oauth", "scram", "mtls", "iam"),
			"oauth": option("Authenticate to an external cluster with SASL/OAUTHBEARER and the client credentials grant, by "+
				"default over TLS.", map[string]schema.Attribute{
				"secret_arn": requiredString("ARN of a secret with `client_id`, `client_secret`, and optionally `extension.NAME` " +
					"for each SASL extension and `custom_param.NAME` for each additional parameter of the token request."),
				"token_endpoint_url":    requiredString("HTTPS URL of the token endpoint."),
				"authentication_method": enumString("How the credentials are sent to the endpoint: `BASIC` or `POST`.", "BASIC", "POST"),
				"scope":                 optionalString("Scopes to request, separated by spaces."),
				"root_ca_secret_arn":    optionalString("ARN of a secret whose `certificate` has the endpoint's CA. Default: the system's CAs."),
			}, "cluster_arn", "scram", "mtls", "iam"),
			"scram": option("Authenticate with SASL/SCRAM, by default over TLS.", map[string]schema.Attribute{
				"secret_arn": requiredString("ARN of a secret with `username` and `password`."),
				"mechanism":  enumString("Hash function: `SHA512` or `SHA256`.", "SHA512", "SHA256"),
			}, "mtls", "iam"),
			"mtls": option("Authenticate with a TLS client certificate.", map[string]schema.Attribute{
				"secret_arn": requiredString("ARN of a secret with `certificate`, `privateKey` and optionally `privateKeyPassword`."),
			}, "iam"),
			"iam": option("Authenticate with IAM, over TLS, to an external cluster of Amazon MSK or of another klamm.",
				map[string]schema.Attribute{
					"secret_arn": requiredString("ARN of a secret with `accessKeyId`, `secretAccessKey` and optionally `sessionToken`."),
					"region":     requiredString("Region of the external cluster."),
				}, "cluster_arn"),
			"vpc": option("Network of the replicator. Set it if security groups are enforced: the replicator's node then "+
				"joins the groups. klamm prefers a node in a zone of the target's subnets.", map[string]schema.Attribute{
				"subnet_ids":         requiredSet("IDs of subnets."),
				"security_group_ids": optionalSet("IDs of security groups. Default: the default group of the subnets' VPC."),
			}),
		}}
}

func topicFilterAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{Required: true, MarkdownDescription: "The topics to copy.",
		Attributes: map[string]schema.Attribute{
			"include":             requiredSet("Regular expressions. A topic is copied if its whole name matches one of them."),
			"exclude":             optionalSet("Regular expressions for topics that are not copied, even if `include` matches them."),
			"copy_configurations": yes("Copy the topics' configurations. Default: true, or false with `way_back`.", true),
			"copy_acls":           yes("Copy the topics' ACLs. Default: true, or false with `way_back`.", true),
			"detect_new":          yes("Also copy topics and partitions that are created later. Default: true.", true),
			"starting_position": enumString("`EARLIEST` copies the records that already exist, and `LATEST` only new ones.",
				"LATEST", "EARLIEST"),
			"naming": enumString("Names of the topics at the target: `PREFIXED_WITH_SOURCE_CLUSTER_ALIAS` or `IDENTICAL`.",
				"PREFIXED_WITH_SOURCE_CLUSTER_ALIAS", "IDENTICAL"),
		}}
}

func groupFilterAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{Required: true, MarkdownDescription: "The consumer groups whose offsets are copied.",
		Attributes: map[string]schema.Attribute{
			"include":      requiredSet("Regular expressions. A group is selected if its whole name matches one of them."),
			"exclude":      optionalSet("Regular expressions for groups that are not selected, even if `include` matches them."),
			"sync_offsets": yes("Translate the groups' offsets and commit them at the target. Default: true.", true),
			"detect_new":   yes("Also select groups that are created later. Default: true.", true),
			"sync_mode": enumString("`LEGACY`, or `ENHANCED` for two opposite replicators with identical topic names.",
				"LEGACY", "ENHANCED"),
		}}
}
