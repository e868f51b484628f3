package client

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// Enabled is how MSK's API says yes and no.
type Enabled struct {
	Enabled bool `json:"enabled"`
}

// Authentication says how clients show who they are.
type Authentication struct {
	Unauthenticated *Enabled `json:"unauthenticated,omitempty"`
	SASL            *SASL    `json:"sasl,omitempty"`
	TLS             *TLS     `json:"tls,omitempty"`
}

// SASL has the ways by password and by access key.
type SASL struct {
	SCRAM *Enabled `json:"scram,omitempty"`
	IAM   *Enabled `json:"iam,omitempty"`
}

// TLS is the way by certificate.
type TLS struct {
	Enabled     bool     `json:"enabled"`
	Authorities []string `json:"certificateAuthorityArnList,omitempty"`
}

// Encryption is how brokers speak, and the key for what they store.
type Encryption struct {
	AtRest    *AtRest    `json:"encryptionAtRest,omitempty"`
	InTransit *InTransit `json:"encryptionInTransit,omitempty"`
}

// AtRest names the key for what is stored.
type AtRest struct {
	Key string `json:"dataVolumeKMSKeyId"`
}

// InTransit says whether clients and brokers speak TLS.
type InTransit struct {
	ClientBroker string `json:"clientBroker,omitempty"`
	InCluster    *bool  `json:"inCluster,omitempty"`
}

// Configuration names one revision.
type Configuration struct {
	ARN      string `json:"arn"`
	Revision int64  `json:"revision"`
}

// Exporter of Prometheus.
type Exporter struct {
	Enabled bool `json:"enabledInBroker"`
}

// Prometheus has MSK's two exporters.
type Prometheus struct {
	JMX  Exporter `json:"jmxExporter"`
	Node Exporter `json:"nodeExporter"`
}

// OpenMonitoring has Prometheus in it.
type OpenMonitoring struct {
	Prometheus Prometheus `json:"prometheus"`
}

// Group is what all brokers have in common.
type Group struct {
	InstanceType string        `json:"instanceType"`
	Subnets      []string      `json:"clientSubnets"`
	Zones        []string      `json:"zoneIds,omitempty"`
	Storage      *Storage      `json:"storageInfo,omitempty"`
	Connectivity *Connectivity `json:"connectivityInfo,omitempty"`
}

// Connectivity says which ways clients have who are not in the cluster's own VPC.
type Connectivity struct {
	Public PublicAccess `json:"publicAccess"`
	VPC    struct {
		Ways Authentication `json:"clientAuthentication"`
	} `json:"vpcConnectivity"`
}

// PublicAccess is for clients from everywhere.
type PublicAccess struct {
	Type string `json:"type"`
}

// The two types of PublicAccess.
const (
	PublicOn  = "SERVICE_PROVIDED_EIPS"
	PublicOff = "DISABLED"
)

// Storage of each broker.
type Storage struct {
	EBS struct {
		VolumeSize int64       `json:"volumeSize"`
		Throughput *Throughput `json:"provisionedThroughput,omitempty"`
	} `json:"ebsStorageInfo"`
}

// Throughput is the provisioned throughput of each broker's volume.
type Throughput struct {
	Enabled bool  `json:"enabled"`
	MiB     int64 `json:"volumeThroughput,omitempty"`
}

// VolumeGiB returns the size of each volume, or 0 for Express brokers.
func (s *Storage) VolumeGiB() int64 {
	if s == nil {
		return 0
	}
	return s.EBS.VolumeSize
}

// ThroughputMiB returns the provisioned MiB/s, or 0 if provisioned throughput is disabled.
func (s *Storage) ThroughputMiB() int64 {
	if s == nil || s.EBS.Throughput == nil || !s.EBS.Throughput.Enabled {
		return 0
	}
	return s.EBS.Throughput.MiB
}

// Rebalancing is the automatic rebalancing of Express brokers.
type Rebalancing struct {
	Status string `json:"status"`
}

// Logging has the destinations of the broker logs.
type Logging struct {
	Broker LogDestinations `json:"brokerLogs"`
}

// LogDestinations says where logs are delivered.
type LogDestinations struct {
	CloudWatch struct {
		Enabled bool   `json:"enabled"`
		Group   string `json:"logGroup,omitempty"`
	} `json:"cloudWatchLogs"`
	S3 struct {
		Enabled bool   `json:"enabled"`
		Bucket  string `json:"bucket,omitempty"`
		Prefix  string `json:"prefix,omitempty"`
	} `json:"s3"`
}

// Provisioned is the part of a cluster that has brokers.
type Provisioned struct {
	Group          Group           `json:"brokerNodeGroupInfo"`
	Brokers        int64           `json:"numberOfBrokerNodes"`
	KafkaVersion   string          `json:"kafkaVersion,omitempty"`
	Authentication *Authentication `json:"clientAuthentication,omitempty"`
	Encryption     *Encryption     `json:"encryptionInfo,omitempty"`
	Configuration  *Configuration  `json:"configurationInfo,omitempty"`
	Monitoring     string          `json:"enhancedMonitoring,omitempty"`
	OpenMonitoring *OpenMonitoring `json:"openMonitoring,omitempty"`
	Logging        *Logging        `json:"loggingInfo,omitempty"`
	StorageMode    string          `json:"storageMode,omitempty"`
	Rebalancing    *Rebalancing    `json:"rebalancing,omitempty"`
	Software       *struct {
		KafkaVersion  string `json:"kafkaVersion"`
		Configuration string `json:"configurationArn"`
		Revision      int64  `json:"configurationRevision"`
	} `json:"currentBrokerSoftwareInfo,omitempty"`
}

// IsExpress reports whether the brokers are Express brokers.
func (p *Provisioned) IsExpress() bool {
	return strings.HasPrefix(p.Group.InstanceType, "express.")
}

// RebalancingStatus is empty for Standard brokers.
func (p *Provisioned) RebalancingStatus() string {
	if p.Rebalancing == nil {
		return ""
	}
	return p.Rebalancing.Status
}

// NewCluster is the body of CreateClusterV2.
type NewCluster struct {
	Name        string            `json:"clusterName"`
	Tags        map[string]string `json:"tags,omitempty"`
	Provisioned Provisioned       `json:"provisioned"`
}

// Cluster is what DescribeClusterV2 tells.
type Cluster struct {
	ARN         string            `json:"clusterArn"`
	Name        string            `json:"clusterName"`
	State       string            `json:"state"`
	Version     string            `json:"currentVersion"`
	Operation   string            `json:"activeOperationArn"`
	Tags        map[string]string `json:"tags"`
	Provisioned Provisioned       `json:"provisioned"`
	StateInfo   struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	} `json:"stateInfo"`
}

// CreateCluster begins the creation and gives the cluster's ARN.
func (c *Client) CreateCluster(ctx context.Context, in *NewCluster) (string, error) {
	var out struct {
		ARN string `json:"clusterArn"`
	}
	err := c.Do(ctx, "POST", "/api/v2/clusters", in, &out)
	return out.ARN, err
}

// Cluster describes one.
func (c *Client) Cluster(ctx context.Context, arn string) (*Cluster, error) {
	var out struct {
		Info Cluster `json:"clusterInfo"`
	}
	err := c.Do(ctx, "GET", Path("/api/v2/clusters/{}", arn), nil, &out)
	return &out.Info, err
}

// Clusters gives all whose names begin so.
func (c *Client) Clusters(ctx context.Context, prefix string) ([]Cluster, error) {
	return pages[Cluster](ctx, c, "/api/v2/clusters?clusterNameFilter="+escape(prefix), "clusterInfoList")
}

// ClusterARN finds the ARN of a cluster by its name; an ARN is its own.
func (c *Client) ClusterARN(ctx context.Context, name string) (string, error) {
	if strings.HasPrefix(name, "arn:") {
		return name, nil
	}
	all, err := c.Clusters(ctx, name)
	if err != nil {
		return "", err
	}
	for i := range all {
		if all[i].Name == name {
			return all[i].ARN, nil
		}
	}
	return "", &Error{Status: 404, Type: "NotFoundException", Message: fmt.Sprintf("Cluster %q was not found.", name)}
}

// Bootstrap has the addresses of every way into a cluster, by the names of MSK's API.
func (c *Client) Bootstrap(ctx context.Context, arn string) (map[string]string, error) {
	out := map[string]string{}
	err := c.Do(ctx, "GET", Path("/v1/clusters/{}/bootstrap-brokers", arn), nil, &out)
	return out, err
}

// Operation is what DescribeClusterOperation tells.
type Operation struct {
	ARN   string `json:"operationArn"`
	Type  string `json:"operationType"`
	State string `json:"operationState"`
	End   string `json:"endTime"`
	Error struct {
		Code string `json:"errorCode"`
		Text string `json:"errorString"`
	} `json:"errorInfo"`
	Steps []struct {
		Name string `json:"stepName"`
		Info struct {
			Status string `json:"stepStatus"`
		} `json:"stepInfo"`
	} `json:"operationSteps"`
}

// Step is the one under way.
func (o *Operation) Step() string {
	for i := range o.Steps {
		if o.Steps[i].Info.Status == "IN_PROGRESS" {
			return fmt.Sprintf("%s (%d of %d)", o.Steps[i].Name, i+1, len(o.Steps))
		}
	}
	return ""
}

// Operation describes one.
func (c *Client) Operation(ctx context.Context, arn string) (*Operation, error) {
	var out struct {
		Info Operation `json:"clusterOperationInfo"`
	}
	err := c.Do(ctx, "GET", Path("/v1/operations/{}", arn), nil, &out)
	return &out.Info, err
}

// Follow waits for an operation's end. An operation that has failed is an error with its reason.
func (c *Client) Follow(ctx context.Context, arn string, say func(step string)) error {
	step := ""
	for {
		o, err := c.Operation(ctx, arn)
		if err != nil {
			return err
		}
		if now := o.Step(); now != "" && now != step {
			step = now
			say(o.Type + ": " + step)
		}
		if o.End != "" && strings.HasSuffix(o.State, "_FAILED") {
			return fmt.Errorf("operation %s failed (%s): %s", o.Type, o.Error.Code, o.Error.Text)
		}
		if o.End != "" {
			return nil
		}
		if err := Pause(ctx, 200*time.Millisecond); err != nil {
			return fmt.Errorf("stopped waiting for operation %s, which is still in progress: %w", o.Type, err)
		}
	}
}

// Pause waits, or gives the context's error.
func Pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Update makes one of the calls that change a cluster, with its current version, and follows the operation.
func (c *Client) Update(ctx context.Context, arn, method, path string, in map[string]any, say func(string)) error {
	var out struct {
		Operation string `json:"clusterOperationArn"`
	}
	cluster, err := c.Cluster(ctx, arn)
	if err != nil {
		return err
	}
	in["currentVersion"] = cluster.Version
	if err := c.Do(ctx, method, Path(path, arn), in, &out); err != nil {
		return err
	}
	return c.Follow(ctx, out.Operation, say)
}
