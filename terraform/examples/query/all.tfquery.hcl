variable "cluster" {
  type = string
}

list "klamm_cluster" "all" {
  provider         = klamm
  include_resource = true
  config { name_prefix = var.cluster }
}

list "klamm_configuration" "all" {
  provider         = klamm
  include_resource = true
}

list "klamm_topic" "all" {
  provider         = klamm
  include_resource = true
  config { cluster = var.cluster }
}

list "klamm_acl" "all" {
  provider         = klamm
  include_resource = true
  config { cluster = var.cluster }
}

list "klamm_scram_user" "all" {
  provider         = klamm
  include_resource = true
  config { cluster = var.cluster }
}

list "klamm_replicator" "all" {
  provider         = klamm
  include_resource = true
  config { name_prefix = var.cluster }
}
