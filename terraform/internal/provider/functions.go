package provider

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/function"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

// parseARN takes the ARN of a cluster, topic or configuration apart.
type parseARN struct{}

func newParseARN() function.Function { return parseARN{} }

var arnTypes = map[string]attr.Type{"region": types.StringType, "account": types.StringType, "kind": types.StringType,
	"name": types.StringType, "uuid": types.StringType}

func (parseARN) Metadata(_ context.Context, _ function.MetadataRequest, resp *function.MetadataResponse) {
	resp.Name = "parse_arn"
}

func (parseARN) Definition(_ context.Context, _ function.DefinitionRequest, resp *function.DefinitionResponse) {
	resp.Definition = function.Definition{
		Summary: "Parses an ARN",
		MarkdownDescription: "Parses an ARN into `region`, `account`, `kind` (`cluster`, `topic` or `configuration`), " +
			"`name` and `uuid`. For a topic ARN, `name` is the name of the cluster.",
		Parameters: []function.Parameter{function.StringParameter{Name: "arn", MarkdownDescription: "The ARN to parse."}},
		Return:     function.ObjectReturn{AttributeTypes: arnTypes},
	}
}

func (parseARN) Run(ctx context.Context, req function.RunRequest, resp *function.RunResponse) {
	var arn string
	if resp.Error = req.Arguments.Get(ctx, &arn); resp.Error != nil {
		return
	}
	parts := strings.SplitN(arn, ":", 6)
	if len(parts) < 6 || parts[0] != "arn" || strings.Count(parts[5], "/") < 2 {
		resp.Error = function.NewArgumentFuncError(0, "invalid ARN: expected arn:aws:kafka:REGION:ACCOUNT:KIND/NAME/UUID")
		return
	}
	what := strings.SplitN(parts[5], "/", 4)
	resp.Error = resp.Result.Set(ctx, types.ObjectValueMust(arnTypes, map[string]attr.Value{
		"region": types.StringValue(parts[3]), "account": types.StringValue(parts[4]), "kind": types.StringValue(what[0]),
		"name": types.StringValue(what[1]), "uuid": types.StringValue(what[2])}))
}

// properties reads a server.properties.
type properties struct{}

func newProperties() function.Function { return properties{} }

func (properties) Metadata(_ context.Context, _ function.MetadataRequest, resp *function.MetadataResponse) {
	resp.Name = "properties"
}

func (properties) Definition(_ context.Context, _ function.DefinitionRequest, resp *function.DefinitionResponse) {
	resp.Definition = function.Definition{
		Summary: "Parses Java properties text",
		MarkdownDescription: "Parses text in `server.properties` format into a map, for use as the `properties` of a " +
			"`klamm_configuration`.",
		Parameters: []function.Parameter{function.StringParameter{Name: "text", MarkdownDescription: "The text to parse, such as " +
			"`file(\"server.properties\")`."}},
		Return: function.MapReturn{ElementType: types.StringType},
	}
}

func (properties) Run(ctx context.Context, req function.RunRequest, resp *function.RunResponse) {
	var text string
	if resp.Error = req.Arguments.Get(ctx, &text); resp.Error == nil {
		resp.Error = resp.Result.Set(ctx, client.ParseProperties(text))
	}
}
