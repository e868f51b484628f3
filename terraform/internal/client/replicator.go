package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The routes of replicators. The {} stands for an ARN.
const (
	ReplicatorsPath     = "/replication/v1/replicators"
	ReplicatorPath      = ReplicatorsPath + "/{}"
	ReplicationInfoPath = ReplicatorPath + "/replication-info"
)

// KafkaCluster is one side of a replicator. It has either Managed or External.
type KafkaCluster struct {
	Alias          string              `json:"kafkaClusterAlias,omitempty"`
	Managed        *ManagedCluster     `json:"amazonMskCluster,omitempty"`
	External       *ExternalCluster    `json:"apacheKafkaCluster,omitempty"`
	Authentication *ReplicatorLogin    `json:"clientAuthentication,omitempty"`
	Encryption     *ReplicatorTLS      `json:"encryptionInTransit,omitempty"`
	VPC            *ReplicatorNetworks `json:"vpcConfig,omitempty"`
}

// ManagedCluster is a cluster of this klamm.
type ManagedCluster struct {
	ARN string `json:"mskClusterArn"`
}

// ExternalCluster is any other Kafka cluster.
type ExternalCluster struct {
	ID        string `json:"apacheKafkaClusterId"`
	Bootstrap string `json:"bootstrapBrokerString"`
}

// ReplicatorLogin has one authentication method.
type ReplicatorLogin struct {
	SCRAM *LoginSecret `json:"saslScram,omitempty"`
	MTLS  *LoginSecret `json:"mTLS,omitempty"`
	IAM   *LoginSecret `json:"iam,omitempty"`
	Plain *LoginSecret `json:"saslPlain,omitempty"`
	OAuth *OAuthLogin  `json:"saslOAuthBearer,omitempty"`
}

// OAuthLogin gets its tokens with the client credentials grant. RootCA is the ARN of a secret.
type OAuthLogin struct {
	URL    string      `json:"tokenEndpointUrl"`
	Method string      `json:"tokenEndpointAuthenticationMethod"`
	Scope  string      `json:"scope,omitempty"`
	RootCA string      `json:"tokenEndpointTlsCertificateArn,omitempty"`
	Client OAuthClient `json:"clientCredentials"`
}

// OAuthClient names the secret with the client's ID and secret.
type OAuthClient struct {
	ARN string `json:"tokenRequestSecretArn"`
}

// LoginSecret names the secret with the credentials. Mechanism applies to SCRAM, and Region to IAM.
type LoginSecret struct {
	ARN       string `json:"secretArn"`
	Mechanism string `json:"mechanism,omitempty"`
	Region    string `json:"region,omitempty"`
}

// ReplicatorTLS enables TLS, or disables it if Type is PLAINTEXT. RootCA is the ARN of a secret.
type ReplicatorTLS struct {
	Type   string `json:"encryptionType"`
	RootCA string `json:"rootCaCertificate,omitempty"`
}

// ReplicatorNetworks is MSK's vpcConfig.
type ReplicatorNetworks struct {
	Subnets []string `json:"subnetIds"`
	Groups  []string `json:"securityGroupIds,omitempty"`
}

// Choice is an enumerated value in an object of its own.
type Choice struct {
	Type string `json:"type"`
}

// TopicReplication selects topics. An update must omit Position and Naming.
type TopicReplication struct {
	Include     []string `json:"topicsToReplicate"`
	Exclude     []string `json:"topicsToExclude"`
	CopyConfigs bool     `json:"copyTopicConfigurations"`
	CopyACLs    bool     `json:"copyAccessControlListsForTopics"`
	DetectNew   bool     `json:"detectAndCopyNewTopics"`
	Position    Choice   `json:"startingPosition,omitzero"`
	Naming      Choice   `json:"topicNameConfiguration,omitzero"`
}

// GroupReplication selects consumer groups. An update must omit Mode.
type GroupReplication struct {
	Include     []string `json:"consumerGroupsToReplicate"`
	Exclude     []string `json:"consumerGroupsToExclude"`
	SyncOffsets bool     `json:"synchroniseConsumerGroupOffsets"`
	DetectNew   bool     `json:"detectAndCopyNewConsumerGroups"`
	Mode        string   `json:"consumerGroupOffsetSyncMode,omitempty"`
}

// Direction names the two sides in a request: by ARN if a side is managed, and by Kafka's cluster ID otherwise.
type Direction struct {
	SourceARN string `json:"sourceKafkaClusterArn,omitempty"`
	SourceID  string `json:"sourceKafkaClusterId,omitempty"`
	TargetARN string `json:"targetKafkaClusterArn,omitempty"`
	TargetID  string `json:"targetKafkaClusterId,omitempty"`
}

// NewDirection returns the Direction from source to target.
func NewDirection(source, target *KafkaCluster) Direction {
	var d Direction
	d.SourceARN, d.SourceID = source.identify()
	d.TargetARN, d.TargetID = target.identify()
	return d
}

func (k *KafkaCluster) identify() (arn, id string) {
	if k.Managed != nil {
		arn = k.Managed.ARN
	}
	if k.External != nil {
		id = k.External.ID
	}
	return arn, id
}

// Flow says what is copied. A request has the Direction, and a response has the aliases.
type Flow struct {
	Direction
	SourceAlias string           `json:"sourceKafkaClusterAlias,omitempty"`
	TargetAlias string           `json:"targetKafkaClusterAlias,omitempty"`
	Compression string           `json:"targetCompressionType"`
	KeepsCodec  bool             `json:"keepSourceCompression,omitempty"`
	WayBack     bool             `json:"wayBack,omitempty"`
	Topics      TopicReplication `json:"topicReplication"`
	Groups      GroupReplication `json:"consumerGroupReplication"`
}

// LogDelivery has the destinations of a replicator's logs.
type LogDelivery struct {
	Destinations LogDestinations `json:"replicatorLogDelivery"`
}

// ReplicatorSettings has the members that CreateReplicator and DescribeReplicator share.
type ReplicatorSettings struct {
	Name        string            `json:"replicatorName"`
	Role        string            `json:"serviceExecutionRoleArn"`
	Clusters    []KafkaCluster    `json:"kafkaClusters"`
	Flows       []Flow            `json:"replicationInfoList"`
	LogDelivery *LogDelivery      `json:"logDelivery,omitempty"`
	Tags        map[string]string `json:"tags,omitempty"`
}

// NewReplicator is the body of CreateReplicator.
type NewReplicator struct {
	ReplicatorSettings
	Description string `json:"description,omitempty"`
}

// ReplicationUpdate is the body of UpdateReplicationInfo. A nil member is left unchanged.
type ReplicationUpdate struct {
	Direction
	Version     string            `json:"currentVersion"`
	Topics      *TopicReplication `json:"topicReplication,omitempty"`
	Groups      *GroupReplication `json:"consumerGroupReplication,omitempty"`
	LogDelivery *LogDelivery      `json:"logDelivery,omitempty"`
}

// Replicator is the response of DescribeReplicator. ListReplicators fills only the name, ARN, state and version.
type Replicator struct {
	ReplicatorSettings
	ARN         string `json:"replicatorArn"`
	Description string `json:"replicatorDescription"`
	State       string `json:"replicatorState"`
	Version     string `json:"currentVersion"`
	StateInfo   struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	} `json:"stateInfo"`
}

// FindSides returns the flow and the two clusters that its aliases name.
func (r *Replicator) FindSides() (flow *Flow, source, target *KafkaCluster, err error) {
	if len(r.Flows) != 1 {
		return nil, nil, nil, fmt.Errorf("the response has %d replication flows instead of one", len(r.Flows))
	}
	flow = &r.Flows[0]
	for i := range r.Clusters {
		switch r.Clusters[i].Alias {
		case flow.SourceAlias:
			source = &r.Clusters[i]
		case flow.TargetAlias:
			target = &r.Clusters[i]
		}
	}
	if source == nil || target == nil {
		return nil, nil, nil, fmt.Errorf("the response lacks cluster %q or %q", flow.SourceAlias, flow.TargetAlias)
	}
	return flow, source, target, nil
}

// DescribeState returns the state, followed by the most serious problem if there is one.
func (r *Replicator) DescribeState() string {
	if r.StateInfo.Code == "" {
		return r.State
	}
	return fmt.Sprintf("%s (%s): %s", r.State, r.StateInfo.Code, r.StateInfo.Message)
}

// CreateReplicator starts the creation and returns the ARN.
func (c *Client) CreateReplicator(ctx context.Context, in *NewReplicator) (string, error) {
	var out Replicator
	err := c.Do(ctx, "POST", ReplicatorsPath, in, &out)
	return out.ARN, err
}

// DescribeReplicator reads one replicator.
func (c *Client) DescribeReplicator(ctx context.Context, arn string) (*Replicator, error) {
	out := new(Replicator)
	return out, c.Do(ctx, "GET", Path(ReplicatorPath, arn), nil, out)
}

// ListReplicators returns the replicators whose names start with prefix.
func (c *Client) ListReplicators(ctx context.Context, prefix string) ([]Replicator, error) {
	path := ReplicatorsPath
	if prefix != "" {
		path += "?replicatorNameFilter=" + escape(prefix)
	}
	return pages[Replicator](ctx, c, path, "replicators")
}

// FindReplicatorARN accepts a name or an ARN.
func (c *Client) FindReplicatorARN(ctx context.Context, name string) (string, error) {
	if strings.HasPrefix(name, "arn:") {
		return name, nil
	}
	all, err := c.ListReplicators(ctx, name)
	if err != nil {
		return "", err
	}
	for i := range all {
		if all[i].Name == name {
			return all[i].ARN, nil
		}
	}
	return "", &Error{Status: 404, Type: "NotFoundException", Message: fmt.Sprintf("Replicator %q was not found.", name)}
}

// AwaitReplicator polls while the replicator is in one of the `pending` states. It returns the last description that
// it read, or nil. If the context ends first, the error includes the last state and problem.
func (c *Client) AwaitReplicator(ctx context.Context, arn string, pending ...string) (*Replicator, error) {
	var last *Replicator
	for {
		now, err := c.DescribeReplicator(ctx, arn)
		if err == nil {
			if last = now; !slices.Contains(pending, now.State) {
				return now, nil
			}
			err = Pause(ctx, 200*time.Millisecond)
		}
		if err != nil && ctx.Err() != nil && last != nil {
			return last, fmt.Errorf("stopped waiting (%w) while the replicator is %s", ctx.Err(), last.DescribeState())
		}
		if err != nil {
			return last, err
		}
	}
}
