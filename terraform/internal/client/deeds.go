package client

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// Reboot restarts brokers and waits until they serve.
func (c *Client) Reboot(ctx context.Context, arn string, brokers []int64, say func(string)) error {
	ids := make([]string, len(brokers))
	for i, id := range brokers {
		ids[i] = strconv.FormatInt(id, 10)
	}
	return c.Update(ctx, arn, "PUT", "/v1/clusters/{}/reboot-broker", map[string]any{"brokerIds": ids}, say)
}

const rebalancePath = "/klamm/v1/clusters/{}/rebalance"

// Rebalance spreads partitions, or with `drained` moves them away from these brokers, and waits for the end.
func (c *Client) Rebalance(ctx context.Context, arn string, drained []int64, say func(string)) error {
	in := map[string]any{}
	if len(drained) > 0 {
		in["drainBrokerIds"] = drained
	}
	if err := c.Do(ctx, "POST", Path(rebalancePath, arn), in, nil); err != nil {
		return err
	}
	for last := ""; ; {
		var now struct {
			State, Reason string
			Over          bool
		}
		if err := c.Do(ctx, "GET", Path(rebalancePath, arn), nil, &now); err != nil {
			return err
		}
		if text := now.State + ": " + now.Reason; text != last {
			last = text
			say(text)
		}
		if now.Over && now.State != "done" {
			return fmt.Errorf("the rebalance ended in state %s: %s", now.State, now.Reason)
		}
		if now.Over {
			return nil
		}
		if err := Pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

// Broker of a cluster.
type Broker struct {
	ID   int64
	Host string
	Zone string
}

// Brokers lists them with the names that clients reach them by.
func (c *Client) Brokers(ctx context.Context, arn string) ([]Broker, error) {
	type node struct {
		Info *struct {
			ID        float64  `json:"brokerId"`
			Endpoints []string `json:"endpoints"`
			Subnet    string   `json:"clientSubnet"`
		} `json:"brokerNodeInfo"`
	}
	subnets, err := c.Subnets(ctx)
	if err != nil {
		return nil, err
	}
	zones := map[string]string{}
	for _, s := range subnets {
		zones[s.ID] = s.Zone
	}
	all, err := pages[node](ctx, c, Path("/v1/clusters/{}/nodes", arn), "nodeInfoList")
	var ret []Broker
	for _, n := range all {
		if n.Info != nil && len(n.Info.Endpoints) > 0 {
			ret = append(ret, Broker{int64(n.Info.ID), n.Info.Endpoints[0], zones[n.Info.Subnet]})
		}
	}
	return ret, err
}
