package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/objectplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

type loggingModel struct {
	LogGroup types.String `tfsdk:"log_group"`
	Bucket   types.String `tfsdk:"s3_bucket"`
	Prefix   types.String `tfsdk:"s3_prefix"`
}

var loggingTypes = map[string]attr.Type{"log_group": types.StringType, "s3_bucket": types.StringType,
	"s3_prefix": types.StringType}

// optionalString refuses an empty string. It would be read back as null, which would be a change in every plan.
func optionalString(description string, checks ...validator.String) schema.StringAttribute {
	return schema.StringAttribute{Optional: true, MarkdownDescription: description,
		Validators: append(checks, stringvalidator.LengthAtLeast(1))}
}

func loggingAttribute(description string) schema.Attribute {
	return schema.SingleNestedAttribute{Optional: true, Computed: true,
		MarkdownDescription: description + " Set it to `{}` to stop delivery. If omitted, the current settings are kept.",
		PlanModifiers:       []planmodifier.Object{objectplanmodifier.UseStateForUnknown()},
		Attributes: map[string]schema.Attribute{
			"log_group": optionalString("Name of an existing CloudWatch Logs group."),
			"s3_bucket": optionalString("Name of an existing bucket of klammd's object store."),
			"s3_prefix": optionalString("Key prefix of the log objects. Requires `s3_bucket`.",
				stringvalidator.AlsoRequires(path.MatchRelative().AtParent().AtName("s3_bucket"))),
		}}
}

// readLogging omits a destination that is disabled, even if it still has a name.
func readLogging(l *client.Logging) types.Object {
	values := map[string]attr.Value{"log_group": types.StringNull(), "s3_bucket": types.StringNull(),
		"s3_prefix": types.StringNull()}
	if l != nil && l.Broker.CloudWatch.Enabled {
		values["log_group"] = textOrNull(l.Broker.CloudWatch.Group)
	}
	if l != nil && l.Broker.S3.Enabled {
		values["s3_bucket"], values["s3_prefix"] = textOrNull(l.Broker.S3.Bucket), textOrNull(l.Broker.S3.Prefix)
	}
	return object(loggingTypes, values)
}

// requestLogging returns nil if the attribute is omitted or not yet known.
func requestLogging(ctx context.Context, from types.Object, diags *diag.Diagnostics) *client.Logging {
	var m loggingModel
	if pending(from) || !fill(ctx, from, &m, diags) {
		return nil
	}
	ret := new(client.Logging)
	group, s3 := &ret.Broker.CloudWatch, &ret.Broker.S3
	group.Enabled, group.Group = !m.LogGroup.IsNull(), m.LogGroup.ValueString()
	s3.Enabled, s3.Bucket, s3.Prefix = !m.Bucket.IsNull(), m.Bucket.ValueString(), m.Prefix.ValueString()
	return ret
}
