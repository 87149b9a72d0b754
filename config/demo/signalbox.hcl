# The config file for `signalbox demo`: four workspaces and one policy set, with no cloud access.

server {
  listen   = "127.0.0.1:0" # a free port
  data_dir = "./data"
}

organization = "demo"

user "you" {
  token_sha256 = env("SIGNALBOX_DEMO_TOKEN_SHA256")
}

team "owners" {
  members = ["you"]
}

policy_set "harbour-rules" {
  path = "./policies"
}

workspace "harbour" {
  description = "A harbour of terraform_data, which needs no provider and no cloud"

  source "directory" {
    path = "./harbour"
  }

  variables = {
    berths = 2
  }
}

workspace "pier-east" {
  source "directory" {
    path = "./pier"
  }

  variables = { name = "east" }
}

workspace "pier-west" {
  source "directory" {
    path = "./pier"
  }

  variables = { name = "west" }
}

workspace "pier-old" {
  source "directory" {
    path = "./pier"
  }

  variables = { name = "old" }
}
