# Creates a cluster and a topic. To use it with `make run`, load the environment first: . var/dev/env
terraform {
  required_providers {
    klamm = { source = "klamm/klamm" }
  }
}

provider "klamm" {
  # The endpoint, region and credentials come from the same environment variables as for the klamm CLI.
}

resource "klamm_cluster" "orders" {
  name            = "orders"
  kafka_version   = "4.3.0"
  instance_type   = "kafka.m7g.large"
  broker_count    = 3
  volume_size_gib = 20
  tags            = { team = "shop" }

  # The default is true. With false, `terraform destroy` deletes the cluster and its records.
  deletion_protection = false
}

resource "klamm_storage_autoscaling" "orders" {
  cluster_arn         = klamm_cluster.orders.arn
  target_utilization  = 60
  max_volume_size_gib = 500
}

resource "klamm_topic" "invoices" {
  cluster_arn = klamm_cluster.orders.arn
  name        = "invoices"
  partitions  = 12
  config      = { "retention.ms" = "604800000" }
}

output "bootstrap" {
  value = klamm_cluster.orders.bootstrap.tls
}
