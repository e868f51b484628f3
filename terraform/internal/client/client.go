// Package client speaks with klammd: Amazon MSK's REST API, klamm's own routes, and Application Auto Scaling,
// all on one endpoint and signed by AWS Signature Version 4.
package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

// Config says where klammd is and who asks.
type Config struct {
	Endpoint, Region string
	Keys             func() (Keys, error) // asked for with the first call
	CA               []byte               // PEM; empty: the system's
}

// Client is safe for many goroutines.
type Client struct {
	config Config
	http   *http.Client
	skew   atomic.Int64 // of klammd's clock, in nanoseconds
	// replicated is set once a response shows that klammd recognizes the retry of a call by its invocation ID.
	replicated atomic.Bool
}

// patience is how long a klammd that is away, or busy, is asked again.
const patience = 20 * time.Second

// Error is a refusal by klammd.
type Error struct {
	Status        int
	Type, Message string
}

func (e *Error) Error() string { return e.Message }

// IsNotFound tells whether what was asked for does not exist.
func IsNotFound(err error) bool {
	var refusal *Error
	return errors.As(err, &refusal) && (refusal.Status == http.StatusNotFound ||
		refusal.Type == "BadRequestException" && strings.Contains(refusal.Message, "does not exist") ||
		refusal.Type == "ObjectNotFoundException" || refusal.Type == "ResourceNotFoundException")
}

// IsRefusal tells whether klammd has answered, and said no.
func IsRefusal(err error) bool {
	var refusal *Error
	return errors.As(err, &refusal)
}

// IsConflict reports whether klammd refused a call because of an existing object, such as one with the same name.
func IsConflict(err error) bool {
	var refusal *Error
	return errors.As(err, &refusal) && refusal.Status == http.StatusConflict
}

// IsUncertain reports whether a failed call may have taken effect nevertheless.
func IsUncertain(err error) bool {
	var refusal *Error
	var operation *net.OpError
	if errors.As(err, &refusal) {
		return refusal.Status >= http.StatusInternalServerError
	}
	return err != nil && !errors.Is(err, errLocal) && !(errors.As(err, &operation) && operation.Op == "dial")
}

// New makes a client; no call is made.
func New(config Config) (*Client, error) {
	at, err := url.Parse(config.Endpoint)
	if err != nil || at.Host == "" || (at.Scheme != "http" && at.Scheme != "https") {
		return nil, fmt.Errorf("the endpoint %q is not a valid URL; expected a URL such as https://klamm.example.org:8443", config.Endpoint)
	}
	config.Endpoint = strings.TrimRight(config.Endpoint, "/")
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if len(config.CA) > 0 {
		pool := x509.NewCertPool()
		if !pool.AppendCertsFromPEM(config.CA) {
			return nil, errors.New("the CA bundle contains no PEM certificate")
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
	return &Client{config: config, http: &http.Client{Transport: transport, Timeout: time.Minute}}, nil
}

type call struct {
	method, path, service, target string
	invocation                    string // the same in every attempt
	body                          []byte
	dry                           bool
}

// Do calls MSK's or klamm's API. Segments of a path that come from elsewhere go through Path. `in` and `out` may be nil.
func (c *Client) Do(ctx context.Context, method, path string, in, out any) error {
	return c.send(ctx, call{method: method, path: path, service: "kafka"}, in, out)
}

// Scale calls Application Auto Scaling.
func (c *Client) Scale(ctx context.Context, operation string, in, out any) error {
	return c.send(ctx, call{method: "POST", path: "/", service: "application-autoscaling",
		target: "AnyScaleFrontendService." + operation}, in, out)
}

// Path puts escaped values in the place of each {}.
func Path(pattern string, values ...string) string {
	for _, value := range values {
		pattern = strings.Replace(pattern, "{}", escape(value), 1)
	}
	return pattern
}

func (c *Client) send(ctx context.Context, what call, in, out any) error {
	var err error
	if in != nil {
		if what.body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	answer, err := c.patiently(ctx, what)
	if err != nil || out == nil || len(answer) == 0 {
		return err
	}
	if err = json.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("%s %s: cannot parse the response: %w", what.method, what.path, err)
	}
	return nil
}

// patiently asks again while klammd restarts or is busy. A call that may have taken effect is repeated only
// if klammd is replicated.
func (c *Client) patiently(ctx context.Context, what call) ([]byte, error) {
	var uncertain error // of an earlier attempt; a later refusal may be the result of that attempt
	deadline := time.Now().Add(patience)
	what.invocation = fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64())
	for wait := 100 * time.Millisecond; ; wait = min(2*wait, 2*time.Second) {
		answer, err := c.once(ctx, what)
		if err == nil {
			return answer, nil
		}
		retries := again(what, err)
		if !retries && c.replicated.Load() && IsUncertain(err) {
			uncertain, retries = err, true
		} else if uncertain != nil && what.method != http.MethodGet {
			err = fmt.Errorf("%w; a retry failed too: %s", uncertain, err.Error())
		}
		if !retries || time.Now().After(deadline) {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(wait/2 + rand.N(wait)):
		}
	}
}

func again(what call, err error) bool {
	var refusal *Error
	var operation *net.OpError
	if errors.As(err, &refusal) {
		return refusal.Status == http.StatusTooManyRequests || refusal.Status == http.StatusServiceUnavailable
	}
	if errors.As(err, &operation) && operation.Op == "dial" {
		return true
	}
	return what.method == http.MethodGet && !errors.Is(err, errLocal)
}

// errLocal: nothing was sent.
var errLocal = errors.New("the request was not sent")

func (c *Client) once(ctx context.Context, what call) ([]byte, error) {
	answer, refused, err := c.exchange(ctx, what)
	if refused == "" {
		return answer, err
	}
	// Its clock is another one: sign by that.
	if at, e := http.ParseTime(refused); e == nil && time.Until(at).Abs() > time.Minute {
		c.skew.Store(int64(time.Until(at)))
		answer, _, err = c.exchange(ctx, what)
	}
	return answer, err
}

// exchange sends one request. `date` is klammd's, when the signature was refused.
func (c *Client) exchange(ctx context.Context, what call) (answer []byte, date string, err error) {
	r, err := c.request(ctx, what)
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", errLocal, err)
	}
	response, err := c.http.Do(r)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	c.replicated.Store(response.Header.Get("X-Klamm-Replicated") == "true")
	if answer, err = io.ReadAll(response.Body); err != nil {
		return nil, "", err
	}
	if response.StatusCode < 300 {
		return answer, "", nil
	}
	refusal := refusalOf(response, answer)
	if isOfAnotherTime(refusal) {
		date = response.Header.Get("Date")
	}
	return nil, date, refusal
}

// isOfAnotherTime tells whether klammd's clock is behind, or before, the one that was signed by.
func isOfAnotherTime(e *Error) bool {
	return e.Status == http.StatusForbidden &&
		(strings.HasPrefix(e.Message, "Signature expired") || strings.HasPrefix(e.Message, "Signature not yet current"))
}

func (c *Client) request(ctx context.Context, what call) (*http.Request, error) {
	keys, err := c.config.Keys()
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, what.method, c.config.Endpoint+what.path, bytes.NewReader(what.body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	if what.target != "" {
		r.Header.Set("Content-Type", "application/x-amz-json-1.1")
		r.Header.Set("X-Amz-Target", what.target)
	}
	// Without this header, klammd hides the brokers of a serverless cluster, as Amazon MSK does.
	r.Header.Set("X-Klamm-View", "operator")
	r.Header.Set("Amz-Sdk-Invocation-Id", what.invocation)
	if what.dry {
		r.Header.Set("X-Klamm-Dry-Run", "true")
	}
	sign(r, what.body, keys, c.config.Region, what.service, time.Now().Add(time.Duration(c.skew.Load())))
	return r, nil
}

func refusalOf(response *http.Response, body []byte) *Error {
	var told struct {
		Message string `json:"message"`
		Other   string `json:"Message"`
		Type    string `json:"__type"`
	}
	_ = json.Unmarshal(body, &told)
	e := &Error{Status: response.StatusCode, Type: response.Header.Get("X-Amzn-Errortype"), Message: told.Message}
	if e.Type == "" {
		e.Type = told.Type
	}
	if e.Message == "" {
		e.Message = told.Other
	}
	if e.Message == "" {
		e.Message = fmt.Sprintf("klammd returned HTTP %s", response.Status)
	}
	return e
}
