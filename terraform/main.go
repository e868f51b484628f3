// terraform-provider-klamm manages Kafka clusters of klamm with Terraform.
package main

import (
	"context"
	"flag"
	"log"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"

	"terraform-provider-klamm/internal/provider"
)

// version is set by the build.
var version = "0.0.0"

func main() {
	debug := flag.Bool("debug", false, "run in debug mode and print the TF_REATTACH_PROVIDERS value for Terraform")
	flag.Parse()
	err := providerserver.Serve(context.Background(), provider.New(version),
		providerserver.ServeOpts{Address: "registry.terraform.io/klamm/klamm", Debug: *debug})
	if err != nil {
		log.Fatal(err)
	}
}
