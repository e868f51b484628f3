package provider

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

// certificate is made for a run, with a key that leaves this process only as the result.
type certificate struct{ api *session }

func newClientCertificate() ephemeral.EphemeralResource { return new(certificate) }

type certificateModel struct {
	Authority   types.String `tfsdk:"certificate_authority_arn"`
	Name        types.String `tfsdk:"common_name"`
	Hours       types.Int64  `tfsdk:"valid_hours"`
	Key         types.String `tfsdk:"private_key"`
	Certificate types.String `tfsdk:"certificate"`
	Chain       types.String `tfsdk:"certificate_chain"`
}

const standardHours = 24

func (*certificate) Metadata(_ context.Context, req ephemeral.MetadataRequest, resp *ephemeral.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_client_certificate"
}

func (*certificate) Schema(_ context.Context, _ ephemeral.SchemaRequest, resp *ephemeral.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Generates a new private key and client certificate on every Terraform run. Pass them to " +
			"another provider that connects to the brokers, or write them to a secrets store for your clients. They " +
			"are never saved in the Terraform state.",
		Attributes: map[string]schema.Attribute{
			"certificate_authority_arn": schema.StringAttribute{Required: true, MarkdownDescription: "ARN of a certificate authority whose " +
				"private key klammd stores, such as a `klamm_certificate_authority`. It must be listed in the cluster's " +
				"`authentication.certificate_authority_arns`."},
			"common_name": schema.StringAttribute{Required: true, MarkdownDescription: "Common name (CN) in the certificate. " +
				"The client's Kafka principal is `User:CN=<common_name>`.",
				Validators: []validator.String{stringvalidator.LengthBetween(1, 64)}},
			"valid_hours": schema.Int64Attribute{Optional: true, MarkdownDescription: "Validity period in hours, from 1 to " +
				"87600. Default: 24.",
				Validators: []validator.Int64{int64validator.Between(1, 87600)}},
			"private_key":       schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: "The private key, in PEM format (PKCS #8)."},
			"certificate":       schema.StringAttribute{Computed: true, MarkdownDescription: "The client certificate, in PEM format."},
			"certificate_chain": schema.StringAttribute{Computed: true, MarkdownDescription: "The chain of issuing CA certificates, in PEM format."},
		},
	}
}

func (c *certificate) Configure(_ context.Context, req ephemeral.ConfigureRequest, _ *ephemeral.ConfigureResponse) {
	if req.ProviderData != nil {
		c.api = req.ProviderData.(*session)
	}
}

// newKey gives a key and a request for a certificate by that name, both in PEM.
func newKey(name string) (key, csr string, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", "", err
	}
	asked, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: name}}, private)
	if err != nil {
		return "", "", err
	}
	plain, err := x509.MarshalPKCS8PrivateKey(private)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: plain})),
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: asked})), err
}

func (c *certificate) Open(ctx context.Context, req ephemeral.OpenRequest, resp *ephemeral.OpenResponse) {
	var m certificateModel
	if resp.Diagnostics.Append(req.Config.Get(ctx, &m)...); resp.Diagnostics.HasError() || isAway(c.api, &resp.Diagnostics) {
		return
	}
	hours := m.Hours.ValueInt64()
	if m.Hours.IsNull() {
		hours = standardHours
	}
	authority, err := c.api.Authority(ctx, m.Authority.ValueString())
	if failed(&resp.Diagnostics, err, "Cannot read certificate authority %s", m.Authority.ValueString()) {
		return
	}
	key, csr, err := newKey(m.Name.ValueString())
	if failed(&resp.Diagnostics, err, "Cannot generate a private key") {
		return
	}
	pem, chain, err := c.api.Sign(ctx, &client.Request{Authority: m.Authority.ValueString(), Signing: authority.Configuration.Signing,
		Template: "EndEntityClientAuthCertificate", CSR: csr, Valid: time.Duration(hours) * time.Hour})
	if failed(&resp.Diagnostics, err, "Cannot issue a certificate for %s", m.Name.ValueString()) {
		return
	}
	m.Key, m.Certificate, m.Chain = types.StringValue(key), types.StringValue(pem), types.StringValue(chain)
	resp.Diagnostics.Append(resp.Result.Set(ctx, &m)...)
}
