package provider

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-klamm/internal/client"
)

// configureWith connects a resource to a fake klammd until the test ends.
func configureWith(t *testing.T, r resource.Resource, klammd http.HandlerFunc) *session {
	t.Helper()
	server := httptest.NewServer(klammd)
	t.Cleanup(server.Close)
	c, err := client.New(client.Config{Endpoint: server.URL, Region: "us-east-1",
		Keys: func() (client.Keys, error) { return client.Keys{AccessKey: "a", SecretKey: "b"}, nil }})
	if err != nil {
		t.Fatal(err)
	}
	s := &session{Client: c, tags: types.MapValueMust(types.StringType, nil)}
	r.(resource.ResourceWithConfigure).Configure(t.Context(), resource.ConfigureRequest{ProviderData: s}, nil)
	return s
}

// createWith calls a resource's Create against a fake klammd. Attributes that are computed and not given are unknown.
func createWith(t *testing.T, r resource.Resource, given map[string]any, klammd http.HandlerFunc) *resource.CreateResponse {
	t.Helper()
	ctx := t.Context()
	configureWith(t, r, klammd)
	var described resource.SchemaResponse
	r.Schema(ctx, resource.SchemaRequest{}, &described)
	kind, values := described.Schema.Type().TerraformType(ctx), map[string]tftypes.Value{}
	for name, a := range described.Schema.Attributes {
		value, there := given[name]
		if !there && a.IsComputed() {
			value = tftypes.UnknownValue
		}
		values[name] = tftypes.NewValue(a.GetType().TerraformType(ctx), value)
	}
	plan := tfsdk.Plan{Schema: described.Schema, Raw: tftypes.NewValue(kind, values)}
	resp := &resource.CreateResponse{State: tfsdk.State{Schema: described.Schema, Raw: tftypes.NewValue(kind, nil)}}
	r.Create(ctx, resource.CreateRequest{Plan: plan, Config: tfsdk.Config(plan)}, resp)
	return resp
}

func TestACreatedResourceIsSavedEvenIfItCannotBeRead(t *testing.T) {
	subnets := []tftypes.Value{tftypes.NewValue(tftypes.String, "subnet-a")}
	for name, test := range map[string]struct {
		resource resource.Resource
		given    map[string]any
		id       string
	}{
		"topic":         {newTopic(), map[string]any{"cluster_arn": "arn:c", "name": "t", "partitions": 1, "replication_factor": 1}, "arn:c,t"},
		"configuration": {newConfiguration(), map[string]any{"name": "k", "properties": map[string]tftypes.Value{}}, "arn:k"},
		"user":          {newSCRAMUser(), map[string]any{"cluster_arn": "arn:c", "username": "u", "password_wo": "secret"}, "arn:c,u"},
		"cluster":       {newCluster(), map[string]any{"name": "c", "kafka_version": "4.3.0", "subnet_ids": subnets}, "arn:c"},
	} {
		resp := createWith(t, test.resource, test.given, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				w.WriteHeader(http.StatusForbidden)
			}
			fmt.Fprint(w, `{"arn": "arn:k", "clusterArn": "arn:c"}`)
		})
		var id types.String
		resp.State.GetAttribute(t.Context(), path.Root("id"), &id)
		if resp.Diagnostics.HasError() || resp.Diagnostics.WarningsCount() == 0 || id.ValueString() != test.id || !resp.State.Raw.IsFullyKnown() {
			t.Errorf("%s: state %v, diagnostics %v", name, resp.State.Raw, resp.Diagnostics)
		}
	}
}

func TestOnlyAnObjectThatWasAbsentIsAdoptedAfterALostResponse(t *testing.T) {
	missing := &client.Error{Status: http.StatusNotFound}
	for name, test := range map[string]struct {
		before, creation, after error
		adopted                 bool
	}{
		"lost response":   {missing, io.EOF, nil, true},
		"server error":    {missing, &client.Error{Status: http.StatusBadGateway}, nil, true},
		"lost request":    {missing, io.EOF, missing, false},
		"existed before":  {nil, io.EOF, nil, false},
		"unknown before":  {io.EOF, io.EOF, nil, false},
		"another creator": {missing, &client.Error{Status: http.StatusConflict}, nil, false},
	} {
		lookup := test.before
		arn, err := createOrFind(t.Context(), func(context.Context) (string, error) {
			lookup = test.after
			return "", test.creation
		}, func(context.Context) (string, error) { return "arn:x", lookup })
		if (err == nil) != test.adopted || (arn == "arn:x") != test.adopted {
			t.Errorf("%s: got %q, %v", name, arn, err)
		}
	}
}

func TestAKeyAliasIsKeptInTheState(t *testing.T) {
	with := func(key string) types.Object {
		return encryptionOf(&client.Encryption{AtRest: &client.AtRest{Key: key}})
	}
	const arn = "arn:aws:kms:us-east-1:1:key/a"
	for declared, want := range map[string]attr.Value{"alias/mine": with("alias/mine"), "": with(arn), arn + "b": with(arn)} {
		if got := keepKeyName(with(arn), with(declared)); !got.Equal(want) {
			t.Errorf("%q: got %v, want %v", declared, got, want)
		}
	}
}
