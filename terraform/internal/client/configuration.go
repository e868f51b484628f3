package client

import (
	"context"
	"encoding/base64"
	"fmt"
	"sort"
	"strconv"
	"strings"
)

// Properties is a configuration with its newest revision.
type Properties struct {
	ARN, Name, Description string
	Revision               int64
	KafkaVersions          []string
	Values                 map[string]string
}

type revisionWire struct {
	Revision    int64  `json:"revision"`
	Description string `json:"description"`
}

type configurationWire struct {
	ARN           string       `json:"arn"`
	Name          string       `json:"name"`
	Description   string       `json:"description"`
	KafkaVersions []string     `json:"kafkaVersions"`
	Latest        revisionWire `json:"latestRevision"`
}

// CreateConfiguration gives its ARN.
func (c *Client) CreateConfiguration(ctx context.Context, p *Properties) (string, error) {
	in := map[string]any{"name": p.Name, "description": p.Description, "serverProperties": propertiesWire(p.Values)}
	if len(p.KafkaVersions) > 0 {
		in["kafkaVersions"] = p.KafkaVersions
	}
	var out configurationWire
	err := c.Do(ctx, "POST", "/v1/configurations", in, &out)
	return out.ARN, err
}

// UpdateConfiguration makes a new revision.
func (c *Client) UpdateConfiguration(ctx context.Context, p *Properties) error {
	return c.Do(ctx, "PUT", Path("/v1/configurations/{}", p.ARN),
		map[string]any{"description": p.Description, "serverProperties": propertiesWire(p.Values)}, nil)
}

// Configuration reads one with its newest revision.
func (c *Client) Configuration(ctx context.Context, arn string) (*Properties, error) {
	var w configurationWire
	var revision struct {
		Properties string `json:"serverProperties"`
	}
	if err := c.Do(ctx, "GET", Path("/v1/configurations/{}", arn), nil, &w); err != nil {
		return nil, err
	}
	path := Path("/v1/configurations/{}/revisions/{}", arn, strconv.FormatInt(w.Latest.Revision, 10))
	if err := c.Do(ctx, "GET", path, nil, &revision); err != nil {
		return nil, err
	}
	text, err := base64.StdEncoding.DecodeString(revision.Properties)
	if err != nil {
		return nil, fmt.Errorf("the properties of configuration %s are not valid base64: %w", w.Name, err)
	}
	return &Properties{w.ARN, w.Name, w.Latest.Description, w.Latest.Revision, w.KafkaVersions, ParseProperties(string(text))}, nil
}

// Configurations gives the names of all, by their ARNs.
func (c *Client) Configurations(ctx context.Context) (map[string]string, error) {
	all, err := pages[configurationWire](ctx, c, "/v1/configurations", "configurations")
	names := map[string]string{}
	for i := range all {
		names[all[i].ARN] = all[i].Name
	}
	return names, err
}

// ConfigurationARN finds one by its name.
func (c *Client) ConfigurationARN(ctx context.Context, name string) (string, error) {
	if strings.HasPrefix(name, "arn:") {
		return name, nil
	}
	all, err := c.Configurations(ctx)
	if err != nil {
		return "", err
	}
	for arn, its := range all {
		if its == name {
			return arn, nil
		}
	}
	return "", &Error{Status: 404, Type: "NotFoundException", Message: fmt.Sprintf("Configuration %q was not found.", name)}
}

func propertiesWire(values map[string]string) string {
	return base64.StdEncoding.EncodeToString([]byte(PrintProperties(values)))
}

// PrintProperties writes a file as Java's Properties reads it, by name.
func PrintProperties(values map[string]string) string {
	names := make([]string, 0, len(values))
	for name := range values {
		names = append(names, name)
	}
	sort.Strings(names)
	var text strings.Builder
	for _, name := range names {
		value := escapeProperty.Replace(values[name])
		if strings.HasPrefix(value, " ") {
			value = `\` + value
		}
		text.WriteString(escapeName.Replace(name) + "=" + value + "\n")
	}
	return text.String()
}

var (
	escapeProperty = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`)
	escapeName     = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`, "\t", `\t`, " ", `\ `, "=", `\=`, ":", `\:`, "#", `\#`, "!", `\!`)
)
