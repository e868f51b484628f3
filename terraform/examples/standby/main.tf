# A second cluster that receives a copy of the first one's topics and consumer group offsets.
terraform {
  required_providers {
    klamm = { source = "klamm/klamm" }
  }
}

provider "klamm" {}

variable "role_arn" {
  description = "ARN of an IAM role that kafka.amazonaws.com can assume, with access to both clusters."
  type        = string
}

resource "klamm_cluster" "site" {
  for_each            = toset(["primary", "standby"])
  name                = each.key
  deletion_protection = false
  authentication      = { iam = true }
}

resource "klamm_replicator" "standby" {
  name                       = "primary-to-standby"
  service_execution_role_arn = var.role_arn
  compression                = "ZSTD"

  source = { cluster_arn = klamm_cluster.site["primary"].arn }
  target = {
    cluster_arn = klamm_cluster.site["standby"].arn
    vpc         = { subnet_ids = klamm_cluster.site["standby"].subnet_ids }
  }
  topics = {
    include           = [".*"]
    exclude           = ["scratch\\..*"]
    starting_position = "EARLIEST"
    naming            = "IDENTICAL"
  }
  consumer_groups = { include = [".*"] }
}

output "state" {
  value = klamm_replicator.standby.state
}
