// Package provider is klamm's provider for Terraform: one file a resource, data source, function or action.
package provider

import (
	"context"
	"os"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/function"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

type klamm struct {
	version string
}

// New gives a maker of providers.
func New(version string) func() provider.Provider {
	return func() provider.Provider { return &klamm{version} }
}

type providerModel struct {
	Endpoint    types.String `tfsdk:"endpoint"`
	Region      types.String `tfsdk:"region"`
	AccessKey   types.String `tfsdk:"access_key"`
	SecretKey   types.String `tfsdk:"secret_key"`
	Token       types.String `tfsdk:"session_token"`
	Credentials types.String `tfsdk:"credentials_file"`
	Profile     types.String `tfsdk:"profile"`
	CAFile      types.String `tfsdk:"ca_file"`
	SkipDryRun  types.Bool   `tfsdk:"skip_dry_run"`
	DefaultTags types.Object `tfsdk:"default_tags"`
}

// session is what resources are configured with.
type session struct {
	*client.Client
	dryRun  bool
	tags    types.Map // of every cluster
	planned planned
	sources func() sources
}

// tries tells whether klammd is to be asked at plan. Without an endpoint there is no session.
func (s *session) tries() bool { return s != nil && s.dryRun }

func (p *klamm) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "klamm", p.version
}

func (p *klamm) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	text := func(description string) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, MarkdownDescription: description}
	}
	secret := text("Secret access key that belongs to `access_key`.")
	secret.Sensitive = true
	token := text("Session token, for temporary credentials.")
	token.Sensitive = true
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages klamm's Kafka clusters and their topics, users, ACLs and quotas. The provider uses " +
			"only the REST API of klammd, the klamm control plane, so Terraform needs no network access to the " +
			"brokers.",
		Attributes: map[string]schema.Attribute{
			"endpoint": text("URL of klammd. Default: the first of the environment variables `KLAMM_ENDPOINT`, " +
				"`AWS_ENDPOINT_URL_KAFKA` and `AWS_ENDPOINT_URL` that is set."),
			"region": text("Region, which must match `region` in klammd.yaml. Default: the first of `KLAMM_REGION`, " +
				"`AWS_REGION` and `AWS_DEFAULT_REGION` that is set, otherwise `us-east-1`."),
			"access_key":    text("Access key ID. If omitted, the provider looks for credentials as described under `credentials_file`."),
			"secret_key":    secret,
			"session_token": token,
			"credentials_file": text("Path to a credentials file in AWS format. Default: `KLAMM_CREDENTIALS_FILE`. If " +
				"neither is set, the provider uses the standard AWS environment variables, then the shared AWS " +
				"credentials file."),
			"profile": text("Profile to read from the credentials file. Default: the first of `AWS_DEFAULT_PROFILE` " +
				"and `AWS_PROFILE` that is set, otherwise `default`."),
			"ca_file": text("Path to a PEM file of CA certificates used to verify klammd's certificate. Default: " +
				"`AWS_CA_BUNDLE`, otherwise the system trust store."),
			"skip_dry_run": schema.BoolAttribute{Optional: true, MarkdownDescription: "Do not send planned changes to klammd " +
				"as a dry run. Invalid changes then fail during `apply` instead of `plan`."},
		},
		Blocks: map[string]schema.Block{"default_tags": schema.SingleNestedBlock{
			MarkdownDescription: "Tags applied to every cluster and replicator, like `default_tags` in the hashicorp/aws provider.",
			Attributes: map[string]schema.Attribute{"tags": schema.MapAttribute{Optional: true, ElementType: types.StringType,
				MarkdownDescription: "The default tags. A tag with the same key in a resource's `tags` takes precedence."}},
		}},
	}
}

// first gives the attribute, or the first environment variable that is set.
func first(value types.String, variables ...string) string {
	if s := value.ValueString(); s != "" {
		return s
	}
	for _, name := range variables {
		if s := os.Getenv(name); s != "" {
			return s
		}
	}
	return ""
}

// Configure makes no call: the cluster's klammd may not exist yet.
func (p *klamm) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	var m providerModel
	resp.Diagnostics.Append(req.Config.Get(ctx, &m)...)
	if resp.Diagnostics.HasError() || m.Endpoint.IsUnknown() {
		return
	}
	config := client.Config{
		Endpoint: first(m.Endpoint, "KLAMM_ENDPOINT", "AWS_ENDPOINT_URL_KAFKA", "AWS_ENDPOINT_URL"),
		Region:   first(m.Region, "KLAMM_REGION", "AWS_REGION", "AWS_DEFAULT_REGION"),
		Keys:     keysOf(&m),
	}
	if config.Region == "" {
		config.Region = "us-east-1"
	}
	if file := first(m.CAFile, "AWS_CA_BUNDLE"); file != "" {
		var err error
		if config.CA, err = os.ReadFile(file); err != nil {
			resp.Diagnostics.AddAttributeError(path.Root("ca_file"), "Cannot read the CA bundle", err.Error())
			return
		}
	}
	if config.Endpoint == "" {
		resp.Diagnostics.AddAttributeError(path.Root("endpoint"), "Missing endpoint",
			"Set the endpoint argument or the KLAMM_ENDPOINT environment variable to the URL of klammd.")
		return
	}
	c, err := client.New(config)
	if err != nil {
		resp.Diagnostics.AddAttributeError(path.Root("endpoint"), "Invalid connection settings for klammd", err.Error())
		return
	}
	s := &session{Client: c, dryRun: !m.SkipDryRun.ValueBool(), tags: defaultTags(m.DefaultTags),
		sources: sync.OnceValue(scanSources)}
	resp.ResourceData, resp.DataSourceData, resp.EphemeralResourceData, resp.ActionData = s, s, s, s
	resp.ListResourceData = s
}

func keysOf(m *providerModel) func() (client.Keys, error) {
	if m.AccessKey.ValueString() == "" {
		return client.FindKeys(m.Credentials.ValueString(), m.Profile.ValueString())
	}
	keys := client.Keys{AccessKey: m.AccessKey.ValueString(), SecretKey: m.SecretKey.ValueString(),
		SessionToken: m.Token.ValueString()}
	return func() (client.Keys, error) { return keys, nil }
}

func (p *klamm) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{
		newCluster, newTopic, newConfiguration, newClusterPolicy, newStorageAutoscaling,
		newACL, newSCRAMUser, newQuota, newVPCConnection, newCertificateAuthority, newReplicator,
	}
}

func (p *klamm) DataSources(context.Context) []func() datasource.DataSource {
	return []func() datasource.DataSource{
		newClusterData, newConfigurationData, newVersionsData, newSubnetsData, newTopicsData,
	}
}

func (p *klamm) EphemeralResources(context.Context) []func() ephemeral.EphemeralResource {
	return []func() ephemeral.EphemeralResource{newPassword, newClientCertificate}
}

func (p *klamm) ListResources(context.Context) []func() list.ListResource {
	return []func() list.ListResource{listClusters, listConfigurations, listTopics, listACLs, listSCRAMUsers, listReplicators}
}

func (p *klamm) Functions(context.Context) []func() function.Function {
	return []func() function.Function{newParseARN, newProperties}
}

func (p *klamm) Actions(context.Context) []func() action.Action {
	return []func() action.Action{newReboot, newRestart, newRebalance, newDrain}
}
