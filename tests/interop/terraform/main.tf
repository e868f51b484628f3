# Every resource of docs/guides/terraform.md. `step` 1 changes all that can be changed in place.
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
    applicationautoscaling = var.endpoint
    ec2                    = var.endpoint
    iam                    = var.endpoint
    kafka                  = var.endpoint
    kms                    = var.endpoint
    secretsmanager         = var.endpoint
    sts                    = var.endpoint
  }
}

locals { changed = var.step > 0 }

data "aws_caller_identity" "me" {}
data "aws_vpc" "default" { default = true }
data "aws_subnets" "default" {
  filter {
    name   = "vpc-id"
    values = [data.aws_vpc.default.id]
  }
  filter {
    name   = "default-for-az"
    values = ["true"]
  }
}

resource "aws_security_group" "brokers" {
  name_prefix = "brokers-"
  vpc_id      = data.aws_vpc.default.id
}

resource "aws_vpc_security_group_ingress_rule" "clients" {
  security_group_id = aws_security_group.brokers.id
  cidr_ipv4         = local.changed ? "10.0.0.0/8" : "10.1.0.0/16"
  from_port         = 9092
  to_port           = 9092
  ip_protocol       = "tcp"
}

resource "aws_msk_configuration" "shop" {
  name              = "shop"
  kafka_versions    = ["4.2.0", "4.3.0"]
  server_properties = "log.retention.hours = ${local.changed ? 48 : 24}\n"
}

resource "aws_msk_cluster" "plain" {
  cluster_name           = "plain"
  kafka_version          = "4.3.0"
  number_of_broker_nodes = 3
  broker_node_group_info {
    instance_type   = "kafka.m5.large"
    client_subnets  = data.aws_subnets.default.ids
    security_groups = [aws_security_group.brokers.id]
  }
}

# With the blocks that public modules send whether they are wanted or not.
resource "aws_msk_cluster" "shop" {
  cluster_name           = "shop"
  kafka_version          = local.changed ? "4.3.0" : "4.2.0"
  number_of_broker_nodes = local.changed ? 6 : 3
  enhanced_monitoring    = local.changed ? "PER_BROKER" : "DEFAULT"
  storage_mode           = "LOCAL"
  tags                   = { step = var.step }

  broker_node_group_info {
    instance_type   = local.changed ? "kafka.m7g.large" : "kafka.m5.large"
    client_subnets  = data.aws_subnets.default.ids
    security_groups = [aws_security_group.brokers.id]
    storage_info {
      ebs_storage_info {
        volume_size = local.changed ? 200 : 100
        provisioned_throughput { enabled = false }
      }
    }
    connectivity_info {
      public_access { type = "DISABLED" }
      vpc_connectivity {
        client_authentication {
          tls = false
          sasl {
            iam   = false
            scram = false
          }
        }
      }
    }
  }
  client_authentication {
    unauthenticated = true
    sasl {
      iam   = false
      scram = false
    }
  }
  encryption_info {
    encryption_in_transit {
      client_broker = "PLAINTEXT"
      in_cluster    = false
    }
  }
  configuration_info {
    arn      = aws_msk_configuration.shop.arn
    revision = aws_msk_configuration.shop.latest_revision
  }
  open_monitoring {
    prometheus {
      jmx_exporter { enabled_in_broker = local.changed }
      node_exporter { enabled_in_broker = false }
    }
  }
  logging_info {
    broker_logs {
      cloudwatch_logs { enabled = false }
      firehose { enabled = false }
      s3 { enabled = false }
    }
  }
}

resource "aws_msk_serverless_cluster" "small" {
  cluster_name = "small"
  tags         = { step = var.step }
  vpc_config { subnet_ids = data.aws_subnets.default.ids }
  client_authentication {
    sasl {
      iam { enabled = true }
    }
  }
}

data "aws_msk_cluster" "shop" { cluster_name = aws_msk_cluster.shop.cluster_name }
data "aws_msk_broker_nodes" "shop" { cluster_arn = aws_msk_cluster.shop.arn }
data "aws_msk_configuration" "shop" { name = aws_msk_configuration.shop.name }
data "aws_msk_kafka_version" "newest" { preferred_versions = ["5.0.0", "4.3.0"] }
output "told" {
  value = [data.aws_msk_cluster.shop.bootstrap_brokers, data.aws_msk_broker_nodes.shop.node_info_list[*].broker_id,
  data.aws_msk_configuration.shop.latest_revision, data.aws_msk_kafka_version.newest.version]
}

resource "aws_msk_cluster_policy" "shop" {
  cluster_arn = aws_msk_cluster.shop.arn
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { AWS = data.aws_caller_identity.me.account_id }
      Action    = local.changed ? ["kafka:Describe*", "kafka:Get*"] : ["kafka:Describe*"]
      Resource  = aws_msk_cluster.shop.arn
    }]
  })
}

# Values as text and as numbers.
resource "aws_msk_topic" "orders" {
  cluster_arn        = aws_msk_cluster.shop.arn
  name               = "orders"
  partition_count    = 3 + var.step
  replication_factor = 3
  configs            = jsonencode({ "retention.ms" = 1000 + var.step, "max.message.bytes" = "2000000" })
}

resource "aws_appautoscaling_target" "storage" {
  service_namespace  = "kafka"
  scalable_dimension = "kafka:broker-storage:VolumeSize"
  resource_id        = aws_msk_cluster.shop.arn
  min_capacity       = 1
  max_capacity       = 1000 + var.step
}

resource "aws_appautoscaling_policy" "storage" {
  name               = "storage"
  policy_type        = "TargetTrackingScaling"
  service_namespace  = aws_appautoscaling_target.storage.service_namespace
  scalable_dimension = aws_appautoscaling_target.storage.scalable_dimension
  resource_id        = aws_appautoscaling_target.storage.resource_id
  target_tracking_scaling_policy_configuration {
    target_value = 50 + var.step
    predefined_metric_specification { predefined_metric_type = "KafkaBrokerStorageUtilization" }
  }
}

resource "aws_kms_key" "scram" {
  description             = "scram ${var.step}"
  deletion_window_in_days = 7
  enable_key_rotation     = local.changed
  tags                    = { step = var.step }
}

resource "aws_kms_alias" "scram" {
  name          = "alias/msk/scram"
  target_key_id = aws_kms_key.scram.key_id
}

resource "aws_secretsmanager_secret" "alice" {
  name                    = "AmazonMSK_alice"
  description             = "alice ${var.step}"
  kms_key_id              = aws_kms_key.scram.key_id
  recovery_window_in_days = 0
  tags                    = { step = var.step }
}

resource "aws_secretsmanager_secret_version" "alice" {
  secret_id     = aws_secretsmanager_secret.alice.id
  secret_string = jsonencode({ username = "alice", password = "alice-${var.step}" })
}

resource "aws_secretsmanager_secret_policy" "alice" {
  secret_arn = aws_secretsmanager_secret.alice.arn
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid       = "AWSKafkaResourcePolicy"
      Effect    = "Allow"
      Principal = { Service = "kafka.amazonaws.com" }
      Action    = "secretsmanager:getSecretValue"
      Resource  = aws_secretsmanager_secret.alice.arn
    }]
  })
}
