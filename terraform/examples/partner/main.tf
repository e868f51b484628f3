# A cluster with TLS client authentication, and SASL/SCRAM access for clients in another VPC.
terraform {
  required_version = ">= 1.11"
  required_providers {
    klamm = { source = "klamm/klamm" }
  }
}

provider "klamm" {
  default_tags { tags = { team = "shop" } }
}

variable "vpc" {
  description = "ID of the VPC whose clients can connect. Must be one of the `networks` in klammd.yaml."
  type        = string
}

resource "klamm_certificate_authority" "clients" {
  common_name = "clients"
}

resource "klamm_cluster" "shared" {
  name                = "shared"
  deletion_protection = false
  authentication = {
    scram                      = true
    certificate_authority_arns = [klamm_certificate_authority.clients.arn]
  }
  connectivity = { vpc_scram = true }
}

resource "klamm_vpc_connection" "partner" {
  cluster_arn = klamm_cluster.shared.arn
  vpc_id      = var.vpc
  way         = "scram"
}

# The provisioner below writes the key and certificate to local files once. To use a secrets store instead,
# pass them to its write-only arguments.
ephemeral "klamm_client_certificate" "carol" {
  certificate_authority_arn = klamm_certificate_authority.clients.arn
  common_name               = "carol"
  valid_hours               = 720
}

resource "terraform_data" "carol" {
  provisioner "local-exec" {
    command = "umask 077; printf %s \"$KEY\" >carol.key; printf %s \"$CERTIFICATE\" >carol.crt"
    environment = {
      KEY         = ephemeral.klamm_client_certificate.carol.private_key
      CERTIFICATE = ephemeral.klamm_client_certificate.carol.certificate
    }
  }
}

output "bootstrap" {
  value = klamm_cluster.shared.bootstrap.tls
}

output "bootstrap_partner" {
  value = klamm_cluster.shared.bootstrap.vpc_sasl_scram
}
