package provider

import (
	"context"
	"crypto/rand"
	"math/big"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// password is made for a run and forgotten with it.
type password struct{}

func newPassword() ephemeral.EphemeralResource { return password{} }

type passwordModel struct {
	Length types.Int64  `tfsdk:"length"`
	Result types.String `tfsdk:"result"`
}

const (
	letters        = "ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz23456789" // none is taken for another
	standardLength = 32
)

func (password) Metadata(_ context.Context, req ephemeral.MetadataRequest, resp *ephemeral.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_scram_password"
}

func (password) Schema(_ context.Context, _ ephemeral.SchemaRequest, resp *ephemeral.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Generates a new random password on every Terraform run. Pass it to the `password_wo` of a " +
			"`klamm_scram_user`, and write it to a secrets store for your clients. It is never saved in the Terraform " +
			"state. The user's password is set only when the user is created or `password_wo_version` changes.",
		Attributes: map[string]schema.Attribute{
			"length": schema.Int64Attribute{Optional: true, MarkdownDescription: "Number of characters (letters and " +
				"digits), from 16 to 256. Default: 32.",
				Validators: []validator.Int64{int64validator.Between(16, 256)}},
			"result": schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: "The generated password."},
		},
	}
}

func (password) Open(ctx context.Context, req ephemeral.OpenRequest, resp *ephemeral.OpenResponse) {
	var m passwordModel
	if resp.Diagnostics.Append(req.Config.Get(ctx, &m)...); resp.Diagnostics.HasError() {
		return
	}
	n := m.Length.ValueInt64()
	if m.Length.IsNull() {
		n = standardLength
	}
	text := make([]byte, n)
	for i := range text {
		at, err := rand.Int(rand.Reader, big.NewInt(int64(len(letters))))
		if failed(&resp.Diagnostics, err, "Cannot generate a password") {
			return
		}
		text[i] = letters[at.Int64()]
	}
	m.Result = types.StringValue(string(text))
	resp.Diagnostics.Append(resp.Result.Set(ctx, &m)...)
}
