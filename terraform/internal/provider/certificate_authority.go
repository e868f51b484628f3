package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

type authorityModel struct {
	ID          types.String `tfsdk:"id"`
	ARN         types.String `tfsdk:"arn"`
	Name        types.String `tfsdk:"common_name"`
	Certificate types.String `tfsdk:"certificate"`
}

const authorityYears = 10

func newCertificateAuthority() resource.Resource {
	return &simple[authorityModel]{
		base: base{name: "certificate_authority"}, key: []string{"arn"},
		about: "Manages a certificate authority (CA) that issues client certificates. klammd stores the CA's private key, " +
			"and the CA is valid for ten years. A cluster trusts the CA when its ARN is listed in " +
			"`authentication.certificate_authority_arns`. To use an existing CA instead, run `klamm ca import`.",
		attributes: map[string]schema.Attribute{
			"arn":         fixed("ARN of the CA. Use it in a cluster's `certificate_authority_arns`."),
			"common_name": naming("Common name (CN) in the CA certificate.", stringvalidator.LengthBetween(1, 64)),
			"certificate": fixed("The CA certificate, in PEM format."),
		},
		create: createAuthority, read: readAuthority, remove: removeAuthority,
	}
}

func createAuthority(ctx context.Context, s *session, m *authorityModel, diags *diag.Diagnostics) {
	arn, err := s.NewAuthority(ctx, m.Name.ValueString(), authorityYears)
	m.ARN = types.StringValue(arn)
	if failed(diags, err, "Cannot create certificate authority %s", m.Name.ValueString()) && arn != "" {
		removeAuthority(ctx, s, m, diags) // half of one is of no use
	}
}

func readAuthority(ctx context.Context, s *session, m *authorityModel, diags *diag.Diagnostics) bool {
	a, err := s.Authority(ctx, m.ARN.ValueString())
	if isGone(err) || failed(diags, err, "Cannot read certificate authority %s", m.ARN.ValueString()) {
		return false
	}
	pem, err := s.AuthorityCertificate(ctx, m.ARN.ValueString())
	m.Name, m.Certificate = types.StringValue(a.Configuration.Subject.CommonName), types.StringValue(pem)
	return !failed(diags, err, "Cannot read the certificate of certificate authority %s", m.ARN.ValueString())
}

func removeAuthority(ctx context.Context, s *session, m *authorityModel, diags *diag.Diagnostics) {
	if err := s.DeleteAuthority(ctx, m.ARN.ValueString()); !isGone(err) {
		failed(diags, err, "Cannot delete certificate authority %s", m.ARN.ValueString())
	}
}
