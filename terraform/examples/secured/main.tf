# A cluster with SASL/SCRAM authentication, where clients can do only what ACLs allow.
terraform {
  required_version = ">= 1.11"
  required_providers {
    klamm = { source = "klamm/klamm" }
  }
}

provider "klamm" {}

variable "password" {
  type      = string
  ephemeral = true
  default   = null # null generates a random password, which is never displayed
}

resource "klamm_configuration" "closed" {
  name = "closed"
  properties = {
    "allow.everyone.if.no.acl.found" = "false"
    "num.partitions"                 = "6"
  }
}

resource "klamm_cluster" "vault" {
  name                = "vault"
  deletion_protection = false
  authentication      = { scram = true }

  # Each change to the properties is applied with one rolling restart.
  configuration = {
    arn      = klamm_configuration.closed.arn
    revision = klamm_configuration.closed.latest_revision
  }
}

ephemeral "klamm_scram_password" "alice" {
  length = 40
}

resource "klamm_scram_user" "alice" {
  cluster_arn         = klamm_cluster.vault.arn
  username            = "alice"
  password_wo         = coalesce(var.password, ephemeral.klamm_scram_password.alice.result)
  password_wo_version = 1 # change this number to update the password
}

resource "klamm_topic" "ledger" {
  cluster_arn = klamm_cluster.vault.arn
  name        = "ledger"
  partitions  = 6
}

resource "klamm_acl" "alice" {
  for_each      = toset(["READ", "WRITE"])
  cluster_arn   = klamm_cluster.vault.arn
  principal     = "User:${klamm_scram_user.alice.username}"
  operation     = each.key
  resource_type = "TOPIC"
  resource_name = klamm_topic.ledger.name
}

resource "klamm_quota" "alice" {
  cluster_arn        = klamm_cluster.vault.arn
  user               = klamm_scram_user.alice.username
  producer_byte_rate = 10485760
}

resource "klamm_cluster_policy" "vault" {
  cluster_arn = klamm_cluster.vault.arn
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { AWS = provider::klamm::parse_arn(klamm_cluster.vault.arn).account }
      Action    = ["kafka:Describe*", "kafka:Get*"]
      Resource  = klamm_cluster.vault.arn
    }]
  })
}

output "bootstrap" {
  value = klamm_cluster.vault.bootstrap.sasl_scram
}
