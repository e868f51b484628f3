package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

type quotaModel struct {
	ID          types.String  `tfsdk:"id"`
	Cluster     types.String  `tfsdk:"cluster_arn"`
	User        types.String  `tfsdk:"user"`
	ClientID    types.String  `tfsdk:"client_id"`
	IP          types.String  `tfsdk:"ip"`
	Producer    types.Float64 `tfsdk:"producer_byte_rate"`
	Consumer    types.Float64 `tfsdk:"consumer_byte_rate"`
	Request     types.Float64 `tfsdk:"request_percentage"`
	Mutation    types.Float64 `tfsdk:"controller_mutation_rate"`
	Connections types.Float64 `tfsdk:"connection_creation_rate"`
}

func newQuota() resource.Resource {
	rate := func(description string) schema.Attribute {
		return schema.Float64Attribute{Optional: true, MarkdownDescription: description}
	}
	return &simple[quotaModel]{
		base: base{name: "quota"}, key: []string{"cluster_arn", "user", "client_id", "ip"},
		about: "Quotas of a user, a client id, both together, or an address. `<default>` is whoever has none of his own.",
		attributes: map[string]schema.Attribute{
			"cluster_arn":              clusterARN(),
			"user":                     standard("", "Name of the user."),
			"client_id":                standard("", "`client.id` of the clients."),
			"ip":                       standard("", "Address; stands alone."),
			"producer_byte_rate":       rate("Bytes per second that he writes to each broker."),
			"consumer_byte_rate":       rate("Bytes per second that he reads from each broker."),
			"request_percentage":       rate("Percentage of a broker's request-handling thread."),
			"controller_mutation_rate": rate("Partitions created and deleted per second."),
			"connection_creation_rate": rate("Connections per second to each broker, of an address."),
		},
		create: setQuota, read: readQuota, remove: removeQuota, plan: planQuota,
		update: func(ctx context.Context, s *session, m, _ *quotaModel, diags *diag.Diagnostics) {
			setQuota(ctx, s, m, diags)
		},
	}
}

// rates are the attributes by Kafka's names.
func (m *quotaModel) rates() map[string]*types.Float64 {
	return map[string]*types.Float64{"producer_byte_rate": &m.Producer, "consumer_byte_rate": &m.Consumer,
		"request_percentage": &m.Request, "controller_mutation_rate": &m.Mutation, "connection_creation_rate": &m.Connections}
}

func entityOf(m *quotaModel) client.Entity {
	return client.Entity{User: m.User.ValueString(), ClientID: m.ClientID.ValueString(), IP: m.IP.ValueString()}
}

// quotasOf leaves out what this kind of entity cannot have: an address has its connections alone.
func quotasOf(m *quotaModel) client.Quotas {
	q := client.Quotas{Entity: entityOf(m), Values: map[string]*float64{}}
	for name, rate := range m.rates() {
		isOfAddresses := name == "connection_creation_rate"
		if !rate.IsNull() || isOfAddresses == (q.Entity.IP != "") {
			q.Values[name] = rate.ValueFloat64Pointer()
		}
	}
	return q
}

func setQuota(ctx context.Context, s *session, m *quotaModel, diags *diag.Diagnostics) {
	failed(diags, s.SetQuotas(ctx, m.Cluster.ValueString(), quotasOf(m), false), "The quotas cannot be set")
}

func planQuota(ctx context.Context, s *session, m, _ *quotaModel, diags *diag.Diagnostics) {
	if !s.tries() || !known(m.Cluster) || !known(m.User) || !known(m.ClientID) || !known(m.IP) {
		return
	}
	for _, rate := range m.rates() {
		if rate.IsUnknown() {
			return
		}
	}
	if err := s.SetQuotas(ctx, m.Cluster.ValueString(), quotasOf(m), true); client.IsRefusal(err) && !isGone(err) {
		failed(diags, err, "The cluster refuses the quotas")
	}
}

func readQuota(ctx context.Context, s *session, m *quotaModel, diags *diag.Diagnostics) bool {
	now, err := s.Quotas(ctx, m.Cluster.ValueString(), entityOf(m))
	if isGone(err) || failed(diags, err, "The quotas cannot be read") || len(now) == 0 {
		return false
	}
	for name, rate := range m.rates() {
		*rate = types.Float64PointerValue(now[name])
	}
	return true
}

func removeQuota(ctx context.Context, s *session, m *quotaModel, diags *diag.Diagnostics) {
	if err := s.RemoveQuotas(ctx, m.Cluster.ValueString(), entityOf(m)); !isGone(err) {
		failed(diags, err, "The quotas are still there")
	}
}
