# Tiered storage, Express brokers and log delivery to S3. `step` 1 changes each in place.
terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "endpoint" { type = string }
variable "step" { type = number }

provider "aws" {
  skip_metadata_api_check = true
  endpoints {
    kafka = var.endpoint
    sts   = var.endpoint
  }
}

resource "aws_msk_cluster" "tiered" {
  cluster_name           = "tiered"
  kafka_version          = "3.9.x"
  number_of_broker_nodes = 3
  storage_mode           = var.step > 0 ? "TIERED" : "LOCAL"
  broker_node_group_info {
    instance_type   = "kafka.m5.large"
    client_subnets  = ["subnet-a", "subnet-b", "subnet-c"]
    security_groups = ["sg-dev"]
    storage_info {
      ebs_storage_info { volume_size = 10 }
    }
  }
  logging_info {
    broker_logs {
      s3 {
        enabled = true
        bucket  = "logs"
        prefix  = "step${var.step}/"
      }
    }
  }
}

resource "aws_msk_cluster" "express" {
  cluster_name           = "express"
  kafka_version          = "3.9.x.kraft"
  number_of_broker_nodes = 3
  broker_node_group_info {
    instance_type   = var.step > 0 ? "express.m7g.xlarge" : "express.m7g.large"
    client_subnets  = ["subnet-a", "subnet-b", "subnet-c"]
    security_groups = ["sg-dev"]
  }
  rebalancing {
    status = var.step > 0 ? "ACTIVE" : "PAUSED"
  }
}

# The brokers add remote.storage.enable to this topic.
resource "aws_msk_topic" "events" {
  cluster_arn        = aws_msk_cluster.express.arn
  name               = "events"
  partition_count    = 1
  replication_factor = 3
  configs            = jsonencode({ "retention.ms" = 86400000 * (var.step + 1) })
}
