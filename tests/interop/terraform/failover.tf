# Access keys have no names, so a call that took effect twice would leave one that Terraform does not know.
terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "endpoint" { type = string }
variable "step" { type = number }

provider "aws" {
  skip_metadata_api_check = true
}

resource "aws_msk_cluster" "shop" {
  cluster_name           = "shop"
  kafka_version          = "4.3.0"
  number_of_broker_nodes = 3
  broker_node_group_info {
    instance_type   = "kafka.t3.small"
    client_subnets  = ["subnet-a", "subnet-b", "subnet-c"]
    security_groups = ["sg-test"]
    storage_info {
      ebs_storage_info { volume_size = 1 }
    }
  }
}

resource "aws_iam_user" "many" {
  count = 150
  name  = "user${count.index}"
}

resource "aws_iam_access_key" "many" {
  count = 150
  user  = aws_iam_user.many[count.index].name
}
