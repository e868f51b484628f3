# Imports existing resources. `terraform query -generate-config-out=found.tf` finds the resources listed in
# all.tfquery.hcl and generates a resource block and an import block for each.
terraform {
  required_version = ">= 1.14"
  required_providers {
    klamm = { source = "klamm/klamm" }
  }
}

provider "klamm" {}
