package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

func short(name string) string { return strings.TrimPrefix(name, "klamm_") }

// blocks begin at the left margin and end there.
var block = regexp.MustCompile(`(?ms)^(provider|resource|data|ephemeral|action|list) "(\w+)".*?^}$|^(provider) "(\w+)" \{[^\n]*\}`)

// readExamples gives the first block of each kind and type, by "resource klamm_cluster".
func readExamples() (map[string]string, error) {
	ret := map[string]string{}
	err := filepath.WalkDir("examples", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".tf") && !strings.HasSuffix(path, ".tfquery.hcl") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, found := range block.FindAllStringSubmatch(string(text), -1) {
			key := found[1] + found[3] + " " + found[2] + found[4]
			if ret[key] == "" {
				ret[key] = found[0]
			}
		}
		return err
	})
	return ret, err
}

// kindNames maps a block keyword to the term that Terraform's documentation uses, where the two differ.
var kindNames = map[string]string{"data": "data source", "ephemeral": "ephemeral resource", "list": "list resource"}

func page(kind, name string, s *tfprotov6.Schema, examples map[string]string) []byte {
	var out bytes.Buffer
	fmt.Fprintf(&out, "# %s (%s)\n\n%s\n", name, cmp.Or(kindNames[kind], kind), s.Block.Description)
	if example := examples[kind+" "+name]; example != "" {
		fmt.Fprintf(&out, "\n## Example\n```hcl\n%s\n```\n", example)
	}
	table(&out, "Arguments", s.Block.Attributes, func(a *tfprotov6.SchemaAttribute) bool { return a.Required || a.Optional })
	table(&out, "Read-only attributes", s.Block.Attributes, func(a *tfprotov6.SchemaAttribute) bool { return !a.Required && !a.Optional })
	nested(&out, "", s.Block.Attributes)
	for _, b := range s.Block.BlockTypes {
		fmt.Fprintf(&out, "\n## Block `%s`\n%s\n", b.TypeName, b.Block.Description)
		rows(&out, b.Block.Attributes, func(*tfprotov6.SchemaAttribute) bool { return true })
	}
	return out.Bytes()
}

func table(out *bytes.Buffer, title string, all []*tfprotov6.SchemaAttribute, wanted func(*tfprotov6.SchemaAttribute) bool) {
	if slices.ContainsFunc(all, wanted) {
		fmt.Fprintf(out, "\n## %s\n", title)
		rows(out, all, wanted)
	}
}

func rows(out *bytes.Buffer, all []*tfprotov6.SchemaAttribute, wanted func(*tfprotov6.SchemaAttribute) bool) {
	var lines []string
	for _, a := range all {
		if wanted(a) {
			lines = append(lines, fmt.Sprintf("| `%s` | %s | %s |", a.Name, typeOf(a), strings.ReplaceAll(a.Description, "\n", " ")))
		}
	}
	sort.Strings(lines)
	fmt.Fprintf(out, "| Name | Type | Description |\n|---|---|---|\n%s\n", strings.Join(lines, "\n"))
}

func nested(out *bytes.Buffer, above string, all []*tfprotov6.SchemaAttribute) {
	sorted := append([]*tfprotov6.SchemaAttribute{}, all...)
	sort.Slice(sorted, func(i, j int) bool { return sorted[i].Name < sorted[j].Name })
	for _, a := range sorted {
		if a.NestedType != nil {
			table(out, "`"+above+a.Name+"`", a.NestedType.Attributes, func(*tfprotov6.SchemaAttribute) bool { return true })
			nested(out, above+a.Name+".", a.NestedType.Attributes)
		}
	}
}

func typeOf(a *tfprotov6.SchemaAttribute) string {
	text := "object"
	if a.NestedType == nil {
		text = nameOf(a.Type)
	} else if a.NestedType.Nesting == tfprotov6.SchemaObjectNestingModeList {
		text = "list of objects"
	}
	if a.Required {
		text += ", required"
	}
	if a.WriteOnly {
		text += ", write-only"
	}
	return text
}

func nameOf(t tftypes.Type) string {
	switch t := t.(type) {
	case tftypes.List:
		return "list of " + nameOf(t.ElementType) + "s"
	case tftypes.Set:
		return "set of " + nameOf(t.ElementType) + "s"
	case tftypes.Map:
		return "map of " + nameOf(t.ElementType) + "s"
	case tftypes.Object:
		return "object"
	}
	return strings.ToLower(strings.TrimPrefix(t.String(), "tftypes."))
}

func functionPage(name string, f *tfprotov6.Function) []byte {
	var out bytes.Buffer
	var names []string
	for _, p := range f.Parameters {
		names = append(names, p.Name)
	}
	fmt.Fprintf(&out, "# %s (function)\n\n%s\n\n```hcl\nprovider::klamm::%s(%s)\n```\n\n| Argument | Type | Description |\n|---|---|---|\n", name, f.Description, name,
		strings.Join(names, ", "))
	for _, p := range f.Parameters {
		fmt.Fprintf(&out, "| `%s` | %s | %s |\n", p.Name, nameOf(p.Type), p.Description)
	}
	fmt.Fprintf(&out, "\nReturns: %s.\n", nameOf(f.Return.Type))
	return out.Bytes()
}
