# Fifty workspaces in two projects: a network and nine services in each of five stages. See docs/guides/workspaces.md.
organization = "acme"

user "owner" { email = "owner@example.com" }
team "owners" { members = ["owner"] }
team "developers" { members = [] }

locals {
  services = ["api", "auth", "billing", "catalog", "checkout", "mail", "orders", "search", "web"]
  regions  = { dev = "eu-west-1", test = "eu-west-1", staging = "eu-west-1", prod-eu = "eu-central-1", prod-us = "us-east-1" }
  is_prod  = { prod-eu = true, prod-us = true }
}

variable_set "monitoring" {
  variables             = { alert_email = "oncall@example.com" }
  sensitive_environment = { DD_API_KEY = env("DD_API_KEY") }
}

project "platform" {}
project "services" { variable_sets = ["monitoring"] }

workspace_defaults {
  source "git" { url = "https://git.example.com/infra.git" }
  vcs {
    push = true
  }
  backend_config = { key = "${workspace.name}.tfstate" }
  access         = { developers = "plan" }
  notification "slack" {
    type = "slack"
    url  = env("SLACK_WEBHOOK_URL")
  }
}

workspace "network" {
  for_each          = local.regions
  project           = "platform"
  tags              = { stage = each.key }
  working_directory = "network"
  variables         = { stage = each.key, region = each.value }
}

workspace "service" {
  for_each          = { for p in setproduct(local.services, keys(local.regions)) : join("-", p) => { service = p[0], stage = p[1] } }
  name              = each.key
  project           = "services"
  tags              = each.value
  working_directory = "services/${each.value.service}"
  variables         = { stage = each.value.stage, region = local.regions[each.value.stage] }
  run_triggers      = ["network-${each.value.stage}"]
  auto_apply        = !lookup(local.is_prod, each.value.stage, false)
  access            = lookup(local.is_prod, each.value.stage, false) ? {} : { developers = "write" }
}
