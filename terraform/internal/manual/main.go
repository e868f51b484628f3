// manual writes terraform/docs from the provider's schema, in the layout of Terraform's registry, with examples out of
// terraform/examples.
//
//	go run ./internal/manual          writes it, in terraform/
//	go run ./internal/manual -check   fails when a page is not what it would write
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-klamm/internal/provider"
)

const root = "docs"

func main() {
	check := flag.Bool("check", false, "do not write files; fail if a page is out of date")
	flag.Parse()
	pages, err := manual()
	if err != nil {
		log.Fatal(err)
	}
	if *check {
		err = compare(pages)
	} else {
		err = write(pages)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// manual gives the text of each page by its path.
func manual() (map[string][]byte, error) {
	server := providerserver.NewProtocol6(provider.New("")())()
	s, err := server.GetProviderSchema(context.Background(), &tfprotov6.GetProviderSchemaRequest{})
	if err != nil {
		return nil, err
	}
	examples, err := readExamples()
	if err != nil {
		return nil, err
	}
	pages := map[string][]byte{"index.md": page("provider", "klamm", s.Provider, examples)}
	for name, one := range s.ResourceSchemas {
		pages["resources/"+short(name)+".md"] = page("resource", name, one, examples)
	}
	for name, one := range s.DataSourceSchemas {
		pages["data-sources/"+short(name)+".md"] = page("data", name, one, examples)
	}
	for name, one := range s.EphemeralResourceSchemas {
		pages["ephemeral-resources/"+short(name)+".md"] = page("ephemeral", name, one, examples)
	}
	for name, one := range s.ListResourceSchemas {
		pages["list-resources/"+short(name)+".md"] = page("list", name, one, examples)
	}
	for name, one := range s.ActionSchemas {
		pages["actions/"+short(name)+".md"] = page("action", name, one.Schema, examples)
	}
	for name, one := range s.Functions {
		pages["functions/"+name+".md"] = functionPage(name, one)
	}
	return pages, nil
}

func write(pages map[string][]byte) error {
	if err := os.RemoveAll(root); err != nil {
		return err
	}
	for name, text := range pages {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// compare finds pages that differ, that are missing, and that are of nothing any more.
func compare(pages map[string][]byte) error {
	found := 0
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		found++
		text, err := os.ReadFile(path)
		name, _ := filepath.Rel(root, path)
		if err == nil && !bytes.Equal(text, pages[name]) {
			err = fmt.Errorf("%s does not match the schema; run: go run ./internal/manual", path)
		}
		return err
	})
	if err == nil && found != len(pages) {
		err = fmt.Errorf("%s has %d pages, but the schema needs %d; run: go run ./internal/manual", root, found, len(pages))
	}
	return err
}
