# An example with every setting; see docs/reference/configuration.md. Check a file with `signalbox config check FILE`.
# For `include`, `locals`, `workspace_defaults` and `for_each`, see docs/guides/workspaces.md.
# For `discover`, see docs/guides/discovery.md.
# Comments start with `#` and one space. Other lines that start with `#` are disabled settings.
# The daemon reloads this file when it changes, and ignores it while it has errors.

# The enabled values in this block are the defaults.
server {
  listen   = "127.0.0.1:8080"
  data_dir = "./data" # relative paths start at this file's directory

  # Store records in PostgreSQL and files in S3 (docs/operations/postgresql-and-s3.md).
  #database_url = "postgres://signalbox@db.example.com/signalbox?sslmode=verify-full" # use file() if it has a password
  #bucket {
  #  url        = "s3://example/signalbox"
  #  region     = "eu-central-1"
  #  endpoint   = "https://s3.example.com" # only for servers other than AWS
  #  access_key = "signalbox"
  #  secret_key = file("./bucket.secret")
  #  checksum   = true # for Object Lock
  #  kms_key_id = "alias/signalbox"
  #  server_side_encryption = "aws:kms"
  #}

  # Run several daemons on that database and bucket (docs/operations/postgresql-and-s3.md).
  #cluster {
  #  address    = "10.0.0.11:8080" # use env(), so that every daemon has the same file
  #  agent_pool = "private"
  #}

  # The URL that clients use, if it differs from `listen`: behind a reverse proxy, for example.
  #public_url = "https://signalbox.example.com"

  # Hostnames in module sources and terraform_remote_state that mean this daemon.
  #hostname_aliases = ["tfe.example.com"]

  # Another subject for the workload identity tokens of one audience.
  #identity_subjects = { "api://AzureADTokenExchange" = "organization:{organization}:project:{project}:run_phase:{phase}" }

  # Serve HTTPS. Renewed certificates are loaded without a restart.
  #tls {
  #  cert = "/etc/letsencrypt/live/signalbox.example.com/fullchain.pem"
  #  key  = "/etc/letsencrypt/live/signalbox.example.com/privkey.pem"
  #}

  # OpenID Connect sign-in for the web UI. Accounts are matched to users by `email`.
  # Register {public_url}/app/account/back as the redirect URI.
  #oidc {
  #  issuer        = "https://login.example.com"
  #  client_id     = "signalbox"
  #  client_secret = file("./oidc.secret")
  #  trust_email   = false # true accepts addresses that the provider does not report as verified
  #
  #  scopes          = ["groups"] # requested besides `openid` and `email`
  #  groups_claim    = "groups"
  #  extra_audiences = [] # allowed in ID tokens besides the client ID
  #  create_users    = false # true adds members of mapped groups at their first sign-in
  #}

  # Defaults for workspaces. Without a version, runs use the binary in PATH, or else the newest version.
  #terraform_version = "~> 1.11" # or "1.11.4", or ">= 1.9, < 2"
  #engine            = "tofu"    # OpenTofu; the default is "terraform"

  # Share downloaded providers between runs.
  provider_cache      = true
  provider_cache_size = "10 GiB"
  # Cache the schemas of the AWS, Google and Azure providers, which they otherwise build for every command.
  schema_cache = true

  # Fetches and policy checks have separate slots, so they never delay an apply.
  max_concurrent_runs          = 4 # plans and applies
  max_concurrent_fetches       = 4
  max_concurrent_policy_checks = 4
  max_concurrent_drift_checks  = 1

  vcs_poll_interval = "30s" # for watched repositories without webhooks

  cancel_grace       = "2m"  # how long an interrupted Terraform has to stop before it is killed
  force_cancel_after = "10s" # how long after a cancel a force-cancel is allowed

  plan_time_limit   = "2h" # for each step, such as init and plan
  apply_time_limit  = "24h"
  fetch_time_limit  = "10m"
  upload_time_limit = "1h"

  max_configuration_size  = "2 GiB"
  max_configuration_files = 500000
  max_state_size          = "1 GiB" # for uploads; an apply's state is always stored

  # Retention per workspace. The newest 20 runs and states never expire by age.
  keep_runs       = 1000
  keep_runs_for   = "365d" # or "forever"
  keep_states     = 200
  keep_states_for = "365d"

  # New runs wait while the data directory has less free space than this.
  min_free_space = "256 MiB"

  max_connections_per_address = 512 # behind a reverse proxy, all clients share one address
  max_requests_per_second     = 200 # per token

  # Without a key, state, plans, configurations and logs are stored unencrypted.
  # `signalbox encryption key` creates one. To rotate it, see docs/security/secrets.md.
  #encryption_key           = file("./encryption.key")
  #previous_encryption_keys = [env("OLD_KEY")]

  # Isolate runs from the daemon and each other: "on", "required" (also from signals) or "off".
  isolation = "on"
  #writable_paths = ["/srv/artifacts"] # in addition to the run's own files, and shared by all runs
  #pass_env       = ["AWS_*"]          # the daemon's variables that its runs receive, with that cloud's files

  # Serve Prometheus metrics at /metrics. They need no token, and include workspace names.
  #metrics_listen = "127.0.0.1:9464"
}

# How missing Terraform versions are installed. Signatures are verified, also with a mirror.
engine "terraform" {
  install = true # if false, only `signalbox terraform install` installs versions
  #mirror = "https://mirror.example.com/terraform" # same layout as releases.hashicorp.com
  #key    = file("./publisher.asc")                # the signing key of your own builds
}

organization = "acme"

# `signalbox token new NAME` creates a token and prints its digest.
user "owner" {
  token_sha256 = "0000000000000000000000000000000000000000000000000000000000000001"
  #email       = "owner@example.com" # for OpenID Connect sign-in
  #vcs_accounts = { company = "owner-login" } # identifies the user's pull requests, by `vcs` block
}

# List two digests while you rotate a token.
user "operator" {
  token_sha256 = [
    "0000000000000000000000000000000000000000000000000000000000000002",
    "0000000000000000000000000000000000000000000000000000000000000003",
  ]
}

# Owners have every permission. Grant other teams access in each workspace.
team "owners" {
  members = ["owner"]
}

team "platform" {
  members = ["operator"]

  # With single sign-on, users in these groups are members too.
  #oidc_groups = ["acme:platform"]

  # Lets its members read the audit log, and the runs of every workspace.
  #auditor = true
}

# Agents of this pool execute the runs of workspaces that select it. `signalbox token new --agent-pool private` prints this block.
#agent_pool "private" {
#  token_sha256 = "3333333333333333333333333333333333333333333333333333333333333333"
#}

# This pool runs each plan and apply as a Kubernetes Job; see docs/guides/kubernetes.md.
#agent_pool "cluster" {
#  kubernetes {
#    namespace        = "signalbox-runs"
#    pod_template     = "pod-template.yaml"
#    address          = "https://signalbox.example.com" # where pods reach the daemon
#    max_jobs         = 10
#    start_time_limit = "15m"
#    kubeconfig       = "kubeconfig" # default: the service account of the daemon's pod
#    pass_env         = ["AWS_*"]    # the pod's environment variables that runs receive
#  }
#}

# A connection to a forge, for pull requests and webhooks; see docs/guides/pull-requests.md.
#vcs "company" {
#  kind           = "gitea" # or "forgejo", "github" or "gitlab"
#  url            = "https://git.example.com"
#  api_url        = "https://git.example.com/api/v1"
#  token          = env("GIT_TOKEN") # on GitHub, app_id and app_private_key can replace it
#  webhook_secret = env("WEBHOOK_SECRET")
#  poll_interval  = "5m"
#}

# A directory of Rego policies (with policies.hcl) or Sentinel policies (with sentinel.hcl).
#policy_set "baseline" {
#  path          = "./policies"
#  policies_path = "baseline"    # the subdirectory with the manifest; sources can be anywhere in `path`
#  workspaces    = ["network-*"] # the default is all workspaces
#  projects      = ["platform"]  # and those of these projects
#  time_limit    = "10s"         # per policy
#  opa           = "/usr/local/bin/opa" # evaluates a Rego set instead of the embedded engine
#  http_hosts    = ["api.example.com", "10.0.0.7:8443"]    # allowed for Sentinel's `http` import
#  parameters    = { allowed_sizes = ["small", "medium"] } # override those in sentinel.hcl
#  sensitive_parameters = { api_token = env("API_TOKEN") }
#}

# Variables for several workspaces. A workspace or a project attaches the set with `variable_sets`.
#variable_set "aws" {
#  description           = "Shared AWS settings"
#  global                = false # true applies it to every workspace
#  priority              = false # true overrides the values of runs and API-managed workspaces
#  variables             = { region = "eu-west-1" }
#  sensitive_environment = { AWS_SECRET_ACCESS_KEY = env("AWS_SECRET_ACCESS_KEY") }
#}

# A module in the private registry, with a version for each tag; see docs/guides/module-registry.md.
#module "vpc/aws" {
#  tag_prefix            = "vpc/" # for tags such as vpc/v1.2.0
#  exclude               = ["docs/*"]
#  withdrawn_versions    = ["1.1.0"]
#  allow_untrusted_plans = false
#
#  source "git" {
#    url  = "/srv/git/modules.git"
#    path = "vpc"
#  }
#}

# An external service that can stop runs; see docs/guides/policies.md.
#run_task "scan" {
#  url               = "https://scan.example.com"
#  hmac_key          = env("SIGNING_KEY")
#  enabled           = true
#  global            = false # true applies it to every workspace
#  stages            = ["post_plan"]
#  enforcement_level = "advisory" # or "mandatory"
#}

# Its tags, variable sets and notifications apply to all its workspaces.
#project "platform" {
#  access        = { platform = "admin" }
#  tags          = { team = "platform" }
#  variable_sets = ["aws"]
#  notification "audit" { # also in a workspace or in workspace_defaults
#    type     = "generic" # or "slack", "microsoft-teams"
#    url      = env("WEBHOOK_URL")
#    token    = env("SIGNING_KEY")
#    triggers = ["run:needs_attention", "run:errored"]
#  }
#}

# A workspace with a local directory as its source.
workspace "hello" {
  source "directory" {
    path = "./demo/harbour"
  }
  #terraform         = "/opt/terraform/bin/terraform" # use this binary instead of a version
  #working_directory = "live/prod"                    # where Terraform runs; the default is the source's root
  #renamed_from      = "greeting"                     # retains the state, runs and lock of the old name
  #adopt             = true                           # takes over an API-managed workspace of this name
  access = { platform = "write" }
}

# A workspace with a git source.
workspace "network-prod" {
  description = "Production networks"

  #project   = "platform"
  #tags      = { stage = "prod" }
  #tag_names = ["network"]
  #run_task "scan" { enforcement_level = "mandatory" }

  source "git" {
    url  = "https://git.example.com/infra.git" # or git@host:path, ssh://…, or a path
    ref  = "main"                              # branch, tag, full ref or commit; the default is HEAD
    path = "network"                           # an alternative to working_directory
  }

  # Plan pull requests, and start a run when a push changes files that the workspace uses.
  #vcs {
  #  push                = true
  #  paths               = ["templates/**"] # in addition to its modules, var_files and backend files
  #  auto_apply_reviewed = false            # true applies a merge whose plan matches the pull request's
  #  supersede           = false            # a newer push keeps an unconfirmed plan
  #  connection          = "company"        # this and `repository` usually follow from the URL
  #  repository          = "acme/infra"
  #  tags                = null             # ["v*"] starts runs for tags instead of the branch
  #  pull_requests {
  #    plan            = true
  #    drafts          = false
  #    forks           = "approve" # or "skip"
  #    comment         = true  # or "values", to show masked values and errors in a private repository
  #    apply           = "off" # or "after_merge", for `signalbox apply` in a comment
  #    cancel_outdated = true
  #    refresh         = true # or "minimal", to read only what would change, or false
  #    environment     = { AWS_SHARED_CREDENTIALS_FILE = "/etc/aws/reader" } # replaces the workspace's
  #
  #    untrusted_authors  = ["dependabot[bot]"] # treated like forks
  #    untrusted_branches = ["renovate/*"]
  #  }
  #}

  # A shell command around init, plan or apply; see docs/guides/variables.md.
  #hook "validate" {
  #  when          = "before_plan"
  #  command       = "$SIGNALBOX_ENGINE validate"
  #  time_limit    = "10m"
  #  pull_requests = true
  #}

  #drift_detection {
  #  cron   = "0 0 * * *"
  #  ignore = ["aws_autoscaling_group.*"]
  #}

  #schedule "nightly" {
  #  cron      = "0 6 * * MON-FRI"
  #  time_zone = "UTC"
  #  run       = "plan-and-apply" # or "plan-only", "refresh-only" or "destroy"
  #}

  auto_apply = false # if true, most plans are applied without confirmation; see docs/guides/auto-apply.md
  #auto_apply_run_trigger = true # overrides auto_apply for triggered runs
  #auto_apply_deletes     = ["aws_ecs_task_definition.*"] # pushes, triggers and schedules may delete these unreviewed
  #allow_destroy_plan     = false

  # These override the server's settings.
  terraform_version = "1.11.4"
  #keep_runs   = 100
  #keep_states = 1000

  # Relative to the working directory. Later files win, and `variables` override them.
  #var_files = ["env/common.tfvars", "env/prod.tfvars"]

  variables = {
    region = "eu-west-1"
    zones  = ["a", "b"]
  }

  # Masked in logs and plan reviews. Also declare these variables `sensitive` in Terraform.
  # `env` reads the daemon's environment. `file` reads a file, without its final newline.
  #sensitive_variables = {
  #  db_password = env("DB_PASSWORD")
  #  api_key     = file("./api-key")
  #}

  # Runs do not inherit the daemon's environment, except PATH, HOME, proxy and CA settings, and `pass_env`.
  environment = {
    AWS_PROFILE = "prod"
  }

  #sensitive_environment = {
  #  AWS_SECRET_ACCESS_KEY = env("AWS_SECRET_ACCESS_KEY")
  #}

  # Partial backend configuration. Files are relative to the working directory, and values override them.
  #backend_config_files     = ["env/prod.s3.tfbackend"]
  #backend_config           = { key = "network/prod.tfstate" }
  #sensitive_backend_config = { secret_key = env("AWS_SECRET_ACCESS_KEY") }

  #agent_pool = "private"

  #terraform_workspace = "prod" # the value of terraform.workspace
  #parallelism         = 10     # 1 to 256
  #lock_timeout        = "30s"  # how long plan and apply wait for the backend's lock
  #confirm_first_plan  = true   # every first plan waits; with false, not even an unreviewed push's does
  #terragrunt          = true   # the working directory is a Terragrunt unit

  # Levels: read, plan (queue runs), write (confirm, cancel, lock, push state), admin (force-cancel, force-unlock).
  access = {
    platform = "write"
  }

  #depends_on             = ["hello"] # runs of pushes wait until these workspaces are applied
  #run_on_changed_outputs = true      # queue a run here after a dependency changes its outputs
  #run_triggers           = ["hello"] # queue a run here after these workspaces apply changes
  #remote_state_consumers = ["app-*"] # runs in these workspaces can read this state
}

# Plans that match wait for people other than their authors; see docs/guides/approvals-and-freezes.md.
#approval "databases" {
#  workspaces = ["*-prod"]
#  projects   = ["platform"]
#  teams      = ["platform"] # default: everyone who may apply
#  count      = 1
#  actions    = ["delete"] # or "create", "update"
#  addresses  = ["*aws_db_*"]
#
#  forge_reviews = true # a review of the pull request can count as an approval
#}

# No apply starts in the minutes of `cron`, between `from` and `until`. Set any of the three.
#freeze "weekend" {
#  workspaces     = ["*-prod"]
#  projects       = ["platform"]
#  cron           = "* * * * SAT,SUN"
#  from           = "2027-01-01"
#  until          = "2099-01-01 09:00"
#  time_zone      = "Europe/Berlin"
#  reason         = "No one is on call"
#  override_teams = ["owners"]
#}
