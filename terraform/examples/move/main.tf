# Imports a cluster that was created with aws_msk_cluster, without changing it.
# First replace the resource in the old configuration with this block, and apply:
#
#   removed {
#     from = aws_msk_cluster.orders
#     lifecycle { destroy = false }
#   }
#
# Then apply this configuration. `terraform plan -generate-config-out=orders.tf` can generate the resource block.
terraform {
  required_providers {
    klamm = { source = "klamm/klamm" }
  }
}

provider "klamm" {}

variable "cluster" {
  description = "Name of the cluster."
  type        = string
}

import {
  to = klamm_cluster.orders
  id = var.cluster
}

# Omitted arguments keep their current values: Kafka version, instance type, broker count, volume size,
# authentication and configuration.
resource "klamm_cluster" "orders" {
  name = var.cluster
  tags = data.klamm_cluster.orders.tags
}

data "klamm_cluster" "orders" {
  name = var.cluster
}
