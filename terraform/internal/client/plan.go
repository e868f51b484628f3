package client

import "context"

// Plan is what a dry run tells of a change.
type Plan struct {
	Operation     string   `json:"operation"`
	OperationType string   `json:"operationType"`
	Steps         []Step   `json:"steps"`
	BytesMoved    *int64   `json:"bytesMoved"` // nil: not known yet
	Minutes       *float64 `json:"minutes"`
	Risk          string   `json:"risk"`
	Risks         []string `json:"risks"`
}

// Step is one thing that happens to a process.
type Step struct {
	Action  string `json:"action"`
	Process string `json:"process"`
	ID      any    `json:"id"` // a number, or the name of a replicator
}

// Try asks for the plan of a call of MSK's or klamm's API, which changes nothing.
func (c *Client) Try(ctx context.Context, method, path string, in any) (*Plan, error) {
	plan := new(Plan)
	return plan, c.send(ctx, call{method: method, path: path, service: "kafka", dry: true}, in, plan)
}
