package provider

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/booldefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/int64planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-klamm/internal/client"
)

type topicModel struct {
	ID         types.String `tfsdk:"id"`
	Cluster    types.String `tfsdk:"cluster_arn"`
	Name       types.String `tfsdk:"name"`
	Partitions types.Int64  `tfsdk:"partitions"`
	Replicas   types.Int64  `tfsdk:"replication_factor"`
	Config     types.Map    `tfsdk:"config"`
	Protection types.Bool   `tfsdk:"deletion_protection"`
	ARN        types.String `tfsdk:"arn"`
}

func newTopic() resource.Resource {
	return &simple[topicModel]{
		base: base{name: "topic"}, key: []string{"cluster_arn", "name"},
		about: "Manages a Kafka topic. Partitions and configuration are updated in place. A broker validates each change " +
			"during `terraform plan`.",
		attributes: map[string]schema.Attribute{
			"cluster_arn": clusterARN(),
			"name":        naming("Name of the topic.", stringvalidator.LengthBetween(1, 249)),
			"partitions": schema.Int64Attribute{Required: true, Validators: []validator.Int64{int64validator.AtLeast(1)},
				MarkdownDescription: "Number of partitions. It can be increased, but not reduced."},
			"replication_factor": schema.Int64Attribute{Optional: true, Computed: true,
				MarkdownDescription: "Number of replicas of each partition. Default: one per availability zone. The topic " +
					"stays available while new replicas are copied. On Express brokers it is always 3.",
				Validators:    []validator.Int64{int64validator.AtLeast(1)},
				PlanModifiers: []planmodifier.Int64{int64planmodifier.UseStateForUnknown()}},
			"config": stringMap("Topic properties, such as `retention.ms`. Terraform does not change properties that " +
				"this map has never contained. Removing a property from this map resets it to its default. " +
				"Equivalent spellings, such as `0.10` and `0.1`, are not reported as drift."),
			"deletion_protection": schema.BoolAttribute{Optional: true, Computed: true, Default: booldefault.StaticBool(false),
				MarkdownDescription: "If true, Terraform refuses to delete the topic. Default: false."},
			"arn": fixed("ARN of the topic."),
		},
		create: createTopic, read: readTopic, update: updateTopic, remove: removeTopic, plan: planTopic,
		planRemoval: planTopicRemoval, describe: topicPredecessor, replace: replaceTopic,
	}
}

func topicOf(ctx context.Context, m *topicModel, diags *diag.Diagnostics) *client.Topic {
	return &client.Topic{Name: m.Name.ValueString(), Partitions: m.Partitions.ValueInt64(), Replicas: m.Replicas.ValueInt64(),
		Configs: textMap(ctx, m.Config, diags)}
}

// zonesOf is the number of replicas that a topic has unless it says another: one a zone.
func zonesOf(ctx context.Context, s *session, cluster string) (int64, error) {
	c, err := s.Cluster(ctx, cluster)
	if err != nil {
		return 0, err
	}
	if c.Provisioned.IsExpress() {
		return expressReplicas, nil
	}
	return min(int64(len(c.Provisioned.Group.Subnets)), c.Provisioned.Brokers), nil
}

func createTopic(ctx context.Context, s *session, m *topicModel, diags *diag.Diagnostics) {
	if checkExpressReplicas(ctx, s, m, diags); diags.HasError() {
		return
	}
	t := topicOf(ctx, m, diags)
	var err error
	if t.Replicas == 0 {
		t.Replicas, err = zonesOf(ctx, s, m.Cluster.ValueString())
	}
	if err == nil {
		_, err = createOrFind(ctx, func(ctx context.Context) (string, error) {
			return "", s.CreateTopic(ctx, m.Cluster.ValueString(), t, false)
		}, func(ctx context.Context) (string, error) {
			_, err := s.Topic(ctx, m.Cluster.ValueString(), t.Name)
			return "", err
		})
	}
	if failed(diags, err, "Cannot create topic %s", t.Name) {
		return
	}
	m.Replicas = types.Int64Value(t.Replicas)
	var unconfirmed diag.Diagnostics
	if heard(ctx, s, m, nil, &unconfirmed); unconfirmed.HasError() {
		diags.AddWarning("The settings of topic "+t.Name+" could not be confirmed",
			"The topic was created and is saved in the state. The next plan shows any difference.")
	}
}

// hearing is how long the broker that is asked may be behind the one that has made the change.
const hearing = 20 * time.Second

// heard waits until the topic is told as it is wanted, with nothing set of what was taken out.
func heard(ctx context.Context, s *session, m *topicModel, gone map[string]*string, diags *diag.Diagnostics) {
	wanted, deadline := textMap(ctx, m.Config, diags), time.Now().Add(hearing)
	for {
		t, err := s.Topic(ctx, m.Cluster.ValueString(), m.Name.ValueString())
		if err == nil && t.Partitions >= m.Partitions.ValueInt64() && hasReplicas(t, m) && hasConfigs(t.Configs, wanted, gone) {
			return
		}
		if err != nil && !isGone(err) || time.Now().After(deadline) || client.Pause(ctx, pollEvery/4) != nil {
			diags.AddError("Topic "+m.Name.ValueString()+" does not have the requested settings",
				"The change was accepted, but the provider could not confirm that it took effect. If you removed a "+
					"property, check that the agents are as new as klammd: older agents cannot remove topic properties.")
			return
		}
	}
}

func hasReplicas(t *client.Topic, m *topicModel) bool {
	return !known(m.Replicas) || t.Replicas == m.Replicas.ValueInt64()
}

func hasConfigs(now, wanted map[string]string, changed map[string]*string) bool {
	for name, value := range wanted {
		if actual, there := now[name]; !there || !sameTopicValue(value, actual) {
			return false
		}
	}
	for name, value := range changed {
		if _, there := now[name]; there && value == nil {
			return false
		}
	}
	return true
}

func readTopic(ctx context.Context, s *session, m *topicModel, diags *diag.Diagnostics) bool {
	t, err := s.Topic(ctx, m.Cluster.ValueString(), m.Name.ValueString())
	if isGone(err) || failed(diags, err, "Cannot read topic %s", m.Name.ValueString()) {
		return false
	}
	imported := m.Partitions.IsNull()
	m.Partitions, m.Replicas, m.ARN = types.Int64Value(t.Partitions), types.Int64Value(t.Replicas), types.StringValue(t.ARN)
	if m.Protection.IsNull() {
		m.Protection = types.BoolValue(false)
	}
	if !imported { // of the others somebody else may take care
		declared := textMap(ctx, m.Config, diags)
		for name := range t.Configs {
			if _, there := declared[name]; !there {
				delete(t.Configs, name)
			}
		}
		keepSpelling(t.Configs, declared, sameTopicValue)
	} else if _, there := t.Configs[tieredKey]; there && isExpress(ctx, s, m) {
		delete(t.Configs, tieredKey)
	}
	m.Config = mapOf(t.Configs, m.Config)
	return true
}

// configsToSet has what differs, and nil for what is taken out.
func configsToSet(now, was map[string]string) map[string]*string {
	ret := map[string]*string{}
	for name, value := range now {
		if before, there := was[name]; !there || before != value {
			ret[name] = &value
		}
	}
	for name := range was {
		if _, there := now[name]; !there {
			ret[name] = nil
		}
	}
	return ret
}

func changeTopic(ctx context.Context, s *session, m, was *topicModel, dry bool, diags *diag.Diagnostics) error {
	configs := listConfigChanges(ctx, s, m, was, diags)
	partitions := m.Partitions.ValueInt64()
	if partitions == was.Partitions.ValueInt64() {
		partitions = 0
	}
	if known(m.Replicas) && !m.Replicas.Equal(was.Replicas) {
		if err := s.SetReplicas(ctx, m.Cluster.ValueString(), m.Name.ValueString(), m.Replicas.ValueInt64(), dry); err != nil {
			return err
		}
	}
	if partitions == 0 && len(configs) == 0 {
		return nil
	}
	return s.UpdateTopic(ctx, m.Cluster.ValueString(), m.Name.ValueString(), partitions, configs, dry)
}

func updateTopic(ctx context.Context, s *session, m, was *topicModel, diags *diag.Diagnostics) {
	if !failed(diags, changeTopic(ctx, s, m, was, false, diags), "Cannot update topic %s", m.Name.ValueString()) {
		heard(ctx, s, m, listConfigChanges(ctx, s, m, was, diags), diags)
	}
}

func removeTopic(ctx context.Context, s *session, m *topicModel, diags *diag.Diagnostics) {
	if m.Protection.ValueBool() {
		topicProtected(diags, m.Name.ValueString())
		return
	}
	if err := s.DeleteTopic(ctx, m.Cluster.ValueString(), m.Name.ValueString()); !isGone(err) {
		failed(diags, err, "Cannot delete topic %s", m.Name.ValueString())
	}
}

// planTopic asks a broker. A cluster that does not exist yet has none to ask.
func planTopic(ctx context.Context, s *session, m, was *topicModel, diags *diag.Diagnostics) {
	if was != nil && m.Name.Equal(was.Name) && m.Cluster.Equal(was.Cluster) {
		m.ARN, m.ID = was.ARN, was.ID
		planTopicUpdate(ctx, s, m, was, diags)
		return
	}
	if was != nil { // a replacement: Terraform plans its creation in a second call
		return
	}
	if !s.triesBrokers(m.Cluster) || !known(m.Name) || !known(m.Partitions) || !isWhole(m.Config) {
		return
	}
	t, err := topicOf(ctx, m, diags), error(nil)
	if t.Replicas == 0 {
		t.Replicas, err = zonesOf(ctx, s, m.Cluster.ValueString())
	} else {
		t.Replicas = replicasToTry(ctx, s, m, diags)
	}
	if err == nil && !diags.HasError() {
		err = s.CreateTopic(ctx, m.Cluster.ValueString(), t, true)
	}
	if client.IsRefusal(err) && !isGone(err) {
		failed(diags, err, "Cannot create topic %s", t.Name)
	}
}

func planTopicUpdate(ctx context.Context, s *session, m, was *topicModel, diags *diag.Diagnostics) {
	if known(m.Partitions) && m.Partitions.ValueInt64() < was.Partitions.ValueInt64() {
		diags.AddAttributeError(path.Root("partitions"), "Cannot reduce the number of partitions",
			fmt.Sprintf("The topic has %d partitions, but the configuration requests %d. Set partitions to %[1]d or more.",
				was.Partitions.ValueInt64(), m.Partitions.ValueInt64()))
	}
	if !s.triesBrokers(m.Cluster) || diags.HasError() || !known(m.Partitions) || !isWhole(m.Config) {
		return
	}
	tried := *m
	if known(m.Replicas) && !m.Replicas.Equal(was.Replicas) {
		tried.Replicas = types.Int64Value(replicasToTry(ctx, s, m, diags))
	}
	if !diags.HasError() {
		failed(diags, changeTopic(ctx, s, &tried, was, true, diags), "Cannot apply this change to topic %s", m.Name.ValueString())
	}
}

// isWhole tells whether all values of a map are known.
func isWhole(m types.Map) bool {
	if m.IsUnknown() {
		return false
	}
	for _, value := range m.Elements() {
		if value.IsUnknown() {
			return false
		}
	}
	return true
}
