# A replicator between two clusters with IAM authentication. `step` 1 changes the topic filter and the tags in place,
# and `step` 2 the group filter. `step` 3 changes the description, which the API refuses.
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
    iam   = var.endpoint
    kafka = var.endpoint
    sts   = var.endpoint
  }
}

resource "aws_msk_cluster" "site" {
  count                  = 2
  cluster_name           = ["primary", "standby"][count.index]
  kafka_version          = "3.9.x"
  number_of_broker_nodes = 3
  broker_node_group_info {
    instance_type   = "kafka.m5.large"
    client_subnets  = ["subnet-a", "subnet-b", "subnet-c"]
    security_groups = ["sg-dev"]
    storage_info {
      ebs_storage_info { volume_size = 10 }
    }
  }
  client_authentication {
    sasl { iam = true }
  }
}

resource "aws_iam_role" "replicator" {
  name = "replicator"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = { Service = "kafka.amazonaws.com" }, Action = "sts:AssumeRole" }]
  })
}

resource "aws_iam_role_policy" "replicator" {
  name = "clusters"
  role = aws_iam_role.replicator.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect = "Allow"
      Action = "kafka-cluster:*"
      Resource = flatten([for cluster in aws_msk_cluster.site : [
        cluster.arn, [for kind in ["topic", "group", "transactional-id"] : "${replace(cluster.arn, ":cluster/", ":${kind}/")}/*"]
      ]])
    }]
  })
}

resource "aws_msk_replicator" "standby" {
  replicator_name            = "primary-to-standby"
  description                = var.step > 2 ? "Changed" : "Keeps a second site"
  service_execution_role_arn = aws_iam_role.replicator.arn
  tags                       = var.step > 0 ? { stage = "live" } : { stage = "test", team = "shop" }
  depends_on                 = [aws_iam_role_policy.replicator]

  dynamic "kafka_cluster" {
    for_each = reverse(aws_msk_cluster.site) # The order is independent of the direction.
    content {
      amazon_msk_cluster { msk_cluster_arn = kafka_cluster.value.arn }
      vpc_config {
        subnet_ids          = ["subnet-a", "subnet-b", "subnet-c"]
        security_groups_ids = ["sg-dev"]
      }
    }
  }

  replication_info_list {
    source_kafka_cluster_arn = aws_msk_cluster.site[0].arn
    target_kafka_cluster_arn = aws_msk_cluster.site[1].arn
    target_compression_type  = "ZSTD"
    topic_replication {
      topics_to_replicate                  = var.step > 0 ? ["orders", "payments\\..*"] : [".*"]
      topics_to_exclude                    = var.step > 0 ? null : ["scratch"]
      copy_access_control_lists_for_topics = var.step == 0
      starting_position { type = "EARLIEST" }
    }
    consumer_group_replication {
      consumer_groups_to_replicate = [".*"]
      consumer_groups_to_exclude   = var.step > 1 ? ["console-.*"] : null
    }
  }
}
