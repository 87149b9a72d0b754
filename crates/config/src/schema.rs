//! The attributes and blocks of the config file. Checks, suggestions and the reference are generated from these tables.

use lifecycle::option_kinds::{self, Kind as _};

/// An attribute or block in a schema.
#[derive(Clone, Copy)]
pub(crate) struct Entry {
    pub(crate) name: &'static str,
    /// An example: an attribute's value, or a whole block.
    pub(crate) example: &'static str,
    /// An attribute's type, default and purpose, in Markdown. A default in backticks is a value that tests verify.
    pub(crate) doc: [&'static str; 3],
}

impl Entry {
    const fn doc(mut self, kind: &'static str, default: &'static str, purpose: &'static str) -> Self {
        self.doc = [kind, default, purpose];
        self
    }
}

/// The attributes and blocks allowed in a body.
pub(crate) struct Schema {
    /// Describes the block type in error messages, such as "a workspace".
    pub(crate) description: &'static str,
    pub(crate) attributes: &'static [Entry],
    pub(crate) blocks: &'static [Entry],
}

impl Schema {
    pub(crate) fn attribute(&self, name: &str) -> Option<&Entry> {
        self.attributes.iter().find(|attribute| attribute.name == name)
    }

    /// The names of the attributes, then of the blocks.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.attributes.iter().chain(self.blocks).map(|entry| entry.name)
    }

    pub(crate) fn block(&self, name: &str) -> Option<&Entry> {
        self.blocks.iter().find(|block| block.name == name)
    }
}

const fn entry(name: &'static str, example: &'static str) -> Entry {
    Entry { name, example, doc: [""; 3] }
}

pub(crate) const FILE: Schema = Schema {
    description: "a config file",
    attributes: &[
        entry("organization", "\"acme\"").doc(
            "name",
            "required",
            "The organization of the workspaces in these files",
        ),
        entry("include", "[\"workspaces/*.hcl\"]").doc(
            "patterns",
            "`[]`",
            "[Further files](../guides/workspaces.md#many-workspaces)",
        ),
    ],
    blocks: &[
        entry("server", "server { … }"),
        entry("user", "user \"name\" { … }"),
        entry("team", "team \"name\" { … }"),
        entry("policy_set", "policy_set \"name\" { … }"),
        entry("workspace", "workspace \"name\" { … }"),
        entry("engine", "engine \"terraform\" { … }"),
        entry("vcs", "vcs \"github\" { … }"),
        entry("approval", "approval \"name\" { … }"),
        entry("freeze", "freeze \"name\" { … }"),
        entry("agent_pool", "agent_pool \"name\" { … }"),
        entry("project", "project \"name\" { … }"),
        entry("variable_set", "variable_set \"name\" { … }"),
        entry("run_task", "run_task \"name\" { … }"),
        entry("locals", "locals { … }"),
        entry("workspace_defaults", "workspace_defaults { … }"),
        entry("module", "module \"name/provider\" { … }"),
    ],
};

/// An included file has every block of the main file but the first, `server`.
pub(crate) const INCLUDED_FILE: Schema =
    Schema { description: "an included file", attributes: &[], blocks: FILE.blocks.split_at(1).1 };

pub(crate) const SERVER: Schema = Schema {
    description: "`server`",
    attributes: &[
        entry("listen", "\"127.0.0.1:8080\"").doc("IP:port", "`\"127.0.0.1:8080\"`", "API and web UI"),
        entry("data_dir", "\"./data\"").doc("path", "`\"./data\"`", "Stored data"),
        entry("max_concurrent_runs", "4").doc("1–1,000", "`4`", "Plans and applies"),
        entry("engine", "\"terraform\"").doc(
            "`\"terraform\"`, `\"tofu\"`",
            "Terraform, unless `terraform` names OpenTofu",
            "[Default engine](../guides/terraform-versions.md)",
        ),
        entry("terraform_version", "\"~> 1.11\"").doc("version or constraint", "none", "Default version"),
        entry("terraform", "\"/usr/local/bin/terraform\"").doc(
            "program",
            "none",
            "Default binary; excludes `terraform_version`",
        ),
        entry("cancel_grace", "\"2m\"").doc("duration, from 100 ms", "`\"2m\"`", "From interrupt to kill"),
        entry("force_cancel_after", "\"10s\"").doc(
            "duration",
            "`\"10s\"`",
            "From cancel until force-cancel is allowed",
        ),
        entry("public_url", "\"https://signalbox.example.com\"").doc(
            "URL",
            "from `listen` and `tls`",
            "URL given to clients",
        ),
        entry("max_concurrent_fetches", "4").doc(
            "1–1,000",
            "`4`",
            "Git fetches of runs. Polling has the same limit, which needs a restart",
        ),
        entry("max_concurrent_policy_checks", "4").doc("1–1,000", "`4`", "Policy checks"),
        entry("plan_time_limit", "\"2h\"").doc("duration", "`\"2h\"`", "Each step of a plan"),
        entry("apply_time_limit", "\"24h\"").doc("duration", "`\"24h\"`", "An apply"),
        entry("isolation", "\"on\"").doc(
            "`\"on\"`, `\"required\"`, `\"off\"`",
            "`\"on\"`",
            "[Isolation](../security/isolation.md)",
        ),
        entry("pass_env", "[\"AWS_*\"]").doc(
            "names or patterns",
            "`[]`",
            "The daemon's variables that [its runs receive](../guides/cloud-credentials.md)",
        ),
        entry("writable_paths", "[\"/srv/artifacts\"]").doc(
            "paths",
            "`[]`",
            "Extra paths that runs can write",
        ),
        entry("fetch_time_limit", "\"10m\"").doc(
            "duration",
            "`\"10m\"`",
            "A git fetch, engine installation or state pull",
        ),
        entry("upload_time_limit", "\"1h\"").doc("duration", "`\"1h\"`", "An upload"),
        entry("max_configuration_size", "\"2 GiB\"").doc("size", "`\"2 GiB\"`", "Per configuration"),
        entry("max_configuration_files", "500000").doc("1–10,000,000", "`500000`", "Per configuration"),
        entry("max_state_size", "\"1 GiB\"").doc("size", "`\"1 GiB\"`", "Uploads only, not an apply's state"),
        entry("provider_cache", "true").doc(
            "bool",
            "`true`",
            "[Provider and module caches](../guides/terraform-versions.md#provider-cache)",
        ),
        entry("provider_cache_size", "\"10 GiB\"").doc("size", "`\"10 GiB\"`", "Eviction threshold"),
        entry("schema_cache", "true").doc(
            "bool",
            "`true`",
            "[Schema cache](../guides/terraform-versions.md#schema-cache), also on agents",
        ),
        entry("metrics_listen", "\"127.0.0.1:9464\"").doc(
            "IP:port",
            "none",
            "[Metrics](../operations/deployment.md#metrics)",
        ),
        entry("min_free_space", "\"256 MiB\"").doc("size", "`\"256 MiB\"`", "Needed to start a run"),
        entry("keep_runs", "1000").doc(
            "1–10,000,000",
            "`1000`",
            "[Retention](../operations/backup-restore.md#retention) of runs, per workspace",
        ),
        entry("keep_runs_for", "\"365d\"").doc("age", "`\"365d\"`", "Retention of runs"),
        entry("keep_states", "200").doc(
            "1–10,000,000",
            "`200`",
            "Retention of state versions, per workspace",
        ),
        entry("keep_states_for", "\"365d\"").doc("age", "`\"365d\"`", "Retention of state versions"),
        entry("max_connections_per_address", "512").doc("1–100,000", "`512`", "Per IPv4 address or IPv6 /64"),
        entry("max_requests_per_second", "200").doc("1–1,000,000", "`200`", "Per token"),
        entry("max_concurrent_drift_checks", "1").doc(
            "1–1,000",
            "`1`",
            "[Drift checks](../guides/drift-and-schedules.md)",
        ),
        entry("vcs_poll_interval", "\"30s\"").doc(
            "duration, from 1 s",
            "`\"30s\"`",
            "[Polling](../guides/pull-requests.md#runs-on-push) without webhooks",
        ),
        entry("encryption_key", "file(\"encryption.key\")").doc(
            "key",
            "none",
            "[Encryption](../security/secrets.md#encryption-at-rest)",
        ),
        entry("previous_encryption_keys", "[file(\"previous.key\")]").doc(
            "keys",
            "`[]`",
            "Keys for reading only",
        ),
        entry("database_url", "file(\"database.url\")").doc(
            "URL",
            "none",
            "[PostgreSQL](../operations/postgresql-and-s3.md) instead of SQLite",
        ),
        entry("hostname_aliases", "[\"app.terraform.io\"]").doc(
            "hostnames",
            "`[]`",
            "[Other names](../guides/module-registry.md#hostname-aliases) of this daemon in configurations",
        ),
        entry("identity_subjects", "{ \"api://AzureADTokenExchange\" = \"organization:{organization}:project:{project}\" }").doc(
            "map",
            "`{}`",
            "[Subjects](../guides/cloud-credentials.md#change-the-subject) of workload identity tokens, by audience",
        ),
    ],
    blocks: &[
        entry("tls", "tls { … }"),
        entry("oidc", "oidc { … }"),
        entry("bucket", "bucket { … }"),
        entry("cluster", "cluster { … }"),
    ],
};

pub(crate) const CLUSTER: Schema = Schema {
    description: "`cluster`",
    attributes: &[
        entry("address", "\"10.0.0.11:8080\"").doc(
            "host:port",
            "required",
            "Where the other daemons reach this one",
        ),
        entry("agent_pool", "\"private\"").doc(
            "pool name",
            "required",
            "The pool for workspaces that have none",
        ),
    ],
    blocks: &[],
};

pub(crate) const BUCKET: Schema = Schema {
    description: "`bucket`",
    attributes: &[
        entry("url", "\"s3://example/signalbox\"").doc(
            "URL",
            "required",
            "`s3://BUCKET` or `s3://BUCKET/PREFIX`",
        ),
        entry("region", "\"eu-central-1\"").doc(
            "string",
            "us-east-1, or `AWS_REGION` without keys",
            "The bucket's region",
        ),
        entry("endpoint", "\"https://s3.example.com\"").doc("URL", "AWS", "Another S3 server"),
        entry("access_key", "\"signalbox\"").doc(
            "string",
            "from the environment",
            "The ID of the credentials",
        ),
        entry("secret_key", "file(\"bucket.secret\")").doc("string", "from the environment", "Their secret"),
        entry("checksum", "true").doc("bool", "`false`", "Sends SHA-256 checksums, as Object Lock requires"),
        entry("server_side_encryption", "\"aws:kms\"").doc(
            "`AES256`, `aws:kms` or `aws:kms:dsse`",
            "the bucket's, or `aws:kms` with a key",
            "Requested in each upload",
        ),
        entry("kms_key_id", "\"alias/signalbox\"").doc("string", "the AWS managed key", "The KMS key"),
    ],
    blocks: &[],
};

pub(crate) const OIDC: Schema = Schema {
    description: "`oidc`",
    attributes: &[
        entry("issuer", "\"https://login.example.com\"").doc(
            "HTTPS URL",
            "required",
            "The identity provider",
        ),
        entry("client_id", "\"signalbox\"").doc("string", "required", "The client at the provider"),
        entry("client_secret", "file(\"oidc.secret\")").doc("string", "none", "The client's secret"),
        entry("create_users", "true").doc(
            "bool",
            "`false`",
            "A member of a team's `oidc_groups` needs no `user` block",
        ),
        entry("trust_email", "true").doc(
            "bool",
            "`false`",
            "Accept email addresses that the provider does not mark as verified",
        ),
        entry("scopes", "[\"groups\"]").doc("strings", "`[]`", "Additional scopes to request"),
        entry("groups_claim", "\"groups\"").doc(
            "string",
            "`\"groups\"`",
            "The claim that lists a user's groups",
        ),
        entry("extra_audiences", "[\"project-id\"]").doc(
            "strings",
            "`[]`",
            "Other audiences that an ID token may have",
        ),
    ],
    blocks: &[],
};

pub(crate) const TLS: Schema = Schema {
    description: "`tls`",
    attributes: &[
        entry("cert", "\"./signalbox.crt\"").doc("path", "required", "The PEM certificate chain"),
        entry("key", "\"./signalbox.key\"").doc("path", "required", "The PEM private key"),
    ],
    blocks: &[],
};

pub(crate) const USER: Schema = Schema {
    description: "a user",
    attributes: &[
        entry("token_sha256", "\"…\"").doc(
            "one or more digests",
            "required without `email`",
            "The user's tokens",
        ),
        entry("email", "\"ada@example.com\"").doc("email address", "none", "For single sign-on"),
        entry("vcs_accounts", "{}").doc(
            "map of `vcs` label to login",
            "none",
            "Identifies the user as an [author](../guides/approvals-and-freezes.md#authors)",
        ),
    ],
    blocks: &[],
};

pub(crate) const AGENT_POOL: Schema = Schema {
    description: "an agent pool",
    attributes: &[entry("token_sha256", "\"…\"").doc(
        "one or more digests",
        "required without `kubernetes`",
        "The pool's tokens",
    )],
    blocks: &[entry("kubernetes", "kubernetes { … }")],
};

pub(crate) const KUBERNETES: Schema = Schema {
    description: "`kubernetes`",
    attributes: &[
        entry("namespace", "\"signalbox-runs\"").doc("name", "required", "Where Jobs are created"),
        entry("pod_template", "\"pod-template.yaml\"").doc(
            "path",
            "required",
            "A YAML pod template of up to 256 KiB",
        ),
        entry("address", "\"https://signalbox.example.com\"").doc(
            "URL",
            "required",
            "Where pods reach the daemon",
        ),
        entry("max_jobs", "10").doc("1–1,000", "`10`", "Concurrent Jobs"),
        entry("start_time_limit", "\"15m\"").doc(
            "duration",
            "`\"15m\"`",
            "How long a pod may take to start its stage",
        ),
        entry("pass_env", "[\"AWS_*\"]").doc(
            "names or patterns",
            "`[]`",
            "The pod's variables that [runs receive](../guides/cloud-credentials.md)",
        ),
        entry("kubeconfig", "\"/etc/signalbox/kubeconfig\"").doc(
            "path",
            "in-cluster credentials",
            "Its current context selects the cluster",
        ),
    ],
    blocks: &[],
};

pub(crate) const TEAM: Schema = Schema {
    description: "a team",
    attributes: &[
        entry("members", "[\"name\"]").doc(
            "user names",
            "required without `oidc_groups`",
            "Permanent members",
        ),
        entry("oidc_groups", "[\"platform\"]").doc(
            "strings",
            "none",
            "[Groups](../operations/authentication.md#map-groups-to-teams) whose users are members",
        ),
        entry("auditor", "true").doc(
            "bool",
            "`false`",
            "Its members [read the audit log and the runs](../guides/audit-evidence.md) of every workspace",
        ),
    ],
    blocks: &[],
};

const PROJECTS: Entry = entry("projects", "[\"payments\"]").doc(
    "names of `project` blocks",
    "none",
    "It covers their workspaces, in addition to those of `workspaces`",
);

pub(crate) const POLICY_SET: Schema = Schema {
    description: "a policy set",
    attributes: &[
        entry("path", "\"./policies/baseline\"").doc(
            "path",
            "required without `source`",
            "Directory that policies cannot leave",
        ),
        entry("policies_path", "\"aws\"").doc(
            "path within `path`",
            "its root",
            "Directory with the manifest",
        ),
        entry("workspaces", "[\"network-*\"]").doc(
            "patterns",
            "all, or none with `projects`",
            "Workspaces of this organization to check",
        ),
        PROJECTS,
        entry("time_limit", "\"10s\"").doc("duration, 100 ms–5 min", "`\"10s\"`", "Per policy"),
        entry("opa", "\"/usr/local/bin/opa\"").doc(
            "path",
            "embedded engine",
            "An [OPA executable](sentinel.md#use-opa) for a Rego set",
        ),
        entry("http_hosts", "[\"api.example.com\"]").doc(
            "hosts, with optional ports",
            "`[]`",
            "Allowed for Sentinel's `http` import",
        ),
        entry("parameters", "{ allowed_sizes = [\"small\"] }").doc(
            "map",
            "`{}`",
            "Override those in `sentinel.hcl`",
        ),
        entry("sensitive_parameters", "{ api_token = env(\"API_TOKEN\") }").doc(
            "map",
            "`{}`",
            "Secret parameters",
        ),
    ],
    blocks: &[entry("source", "source \"git\" { … }")],
};

pub(crate) const APPROVAL: Schema = Schema {
    description: "an approval rule",
    attributes: &[
        entry("workspaces", "[\"*\"]").doc("patterns", "all, or none with `projects`", "The workspaces that it covers"),
        PROJECTS,
        entry("teams", "[\"owners\"]").doc(
            "names of `team` blocks",
            "everyone who may apply",
            "Whose approvals count",
        ),
        entry("count", "1").doc("1–20", "`1`", "The number of people other than the authors"),
        entry("forge_reviews", "true").doc(
            "bool",
            "`false`",
            "A [review of the pull request](../guides/approvals-and-freezes.md#approve-in-the-pull-request) can count as an approval",
        ),
        entry("actions", "[\"delete\"]").doc(
            "`\"create\"`, `\"update\"`, `\"delete\"`",
            "all",
            "Only plans with such a change",
        ),
        entry("addresses", "[\"*aws_db_*\"]").doc(
            "patterns",
            "all",
            "Only plans that change such a resource",
        ),
        entry("override_teams", "[\"owners\"]").doc(
            "names of `team` blocks",
            "`[]`",
            "Who may override it in an emergency",
        ),
    ],
    blocks: &[],
};

pub(crate) const FREEZE: Schema = Schema {
    description: "a freeze",
    attributes: &[
        entry("workspaces", "[\"*\"]").doc(
            "patterns",
            "all, or none with `projects`",
            "The workspaces that it covers",
        ),
        PROJECTS,
        entry("cron", "\"* * * * SAT,SUN\"").doc("cron expression", "every minute", "The frozen minutes"),
        entry("from", "\"2027-12-20 17:00\"").doc("date or time", "none", "When it begins"),
        entry("until", "\"2028-01-03\"").doc(
            "date or time",
            "none",
            "When it ends; a date means the start of that day",
        ),
        entry("time_zone", "\"Europe/Berlin\"").doc(
            "IANA name",
            "`\"UTC\"`",
            "For `cron`, `from` and `until`",
        ),
        entry("reason", "\"Year-end close\"").doc("up to 4096 bytes", "none", "Shown to users"),
        entry("override_teams", "[\"owners\"]").doc(
            "names of `team` blocks",
            "`[\"owners\"]`",
            "Who may override it",
        ),
    ],
    blocks: &[],
};

const BEFORE_OPTIONS: &[Entry] = &[
    entry("description", "\"…\"").doc("string", "none", "Shown to users"),
    entry("working_directory", "\"network\"").doc(
        "path within the source",
        "its root",
        "Where Terraform runs",
    ),
    entry("engine", "\"terraform\"").doc("as in `server`", "the server's", "Terraform or OpenTofu"),
    entry("terraform_version", "\"~> 1.11\"").doc("as in `server`", "the server's", "The engine's version"),
    entry("terraform", "\"/usr/local/bin/terraform\"").doc(
        "as in `server`",
        "the server's",
        "The engine's binary",
    ),
    entry("auto_apply", "false").doc("bool", "`false`", "[Auto-apply](../guides/auto-apply.md)"),
    entry("auto_apply_run_trigger", "true").doc(
        "bool",
        "as `auto_apply`",
        "Auto-apply of [triggered runs](../guides/remote-state.md#run-triggers)",
    ),
    entry("allow_destroy_plan", "false").doc(
        "bool",
        "`true`",
        "Whether [destroy runs](../guides/workspaces.md#remove-a-workspace) are accepted",
    ),
    entry("variables", "{ region = \"eu-west-1\" }").doc(
        "map",
        "`{}`",
        "[Terraform variables](../guides/variables.md)",
    ),
    entry("sensitive_variables", "{ db_password = env(\"DB_PASSWORD\") }").doc(
        "map",
        "`{}`",
        "Secret Terraform variables",
    ),
    entry("environment", "{ AWS_PROFILE = \"prod\" }").doc(
        "map of strings",
        "`{}`",
        "[Environment variables](../guides/variables.md#run-environment)",
    ),
    entry("sensitive_environment", "{ AWS_SECRET_ACCESS_KEY = env(\"AWS_SECRET_ACCESS_KEY\") }").doc(
        "map of strings",
        "`{}`",
        "Secret environment variables",
    ),
    entry("backend_config", "{ key = \"prod.tfstate\" }").doc(
        "map",
        "`{}`",
        "[Backend arguments](../guides/backends.md)",
    ),
    entry("sensitive_backend_config", "{ secret_key = env(\"STATE_SECRET_KEY\") }").doc(
        "map",
        "`{}`",
        "Secret backend arguments",
    ),
];

macro_rules! entries {
    ($(#[doc = $doc:literal] $name:ident: $kind:ident { example: $example:literal, default: $default:literal })*) => {
        &[$(entry(stringify!($name), $example).doc(option_kinds::$kind::NAME, $default, $doc.trim_ascii()),)*]
    };
}
const OPTIONS: &[Entry] = lifecycle::workspace_options!(entries);

const AFTER_OPTIONS: &[Entry] = &[
    entry("terragrunt", "true").doc("bool", "`false`", "[Terragrunt](../guides/terragrunt.md)"),
    entry("access", "{ platform = \"write\" }").doc(
        "map of team to level",
        "`{}`",
        "[Permissions](../operations/authentication.md#permissions)",
    ),
    entry("agent_pool", "\"private\"").doc(
        "pool name",
        "none",
        "Executes runs on that pool's [agents](../guides/agents.md)",
    ),
    entry("depends_on", "[\"network\"]").doc(
        "names or patterns",
        "`[]`",
        "Workspaces that are [applied first](../guides/rollouts.md#apply-workspaces-in-order)",
    ),
    entry("run_on_changed_outputs", "true").doc(
        "bool",
        "`false`",
        "Queues a run when the outputs of a [dependency](../guides/terragrunt.md#dependencies) change",
    ),
    entry("run_triggers", "[\"network\"]").doc(
        "names or patterns",
        "`[]`",
        "[Upstream workspaces](../guides/remote-state.md#run-triggers)",
    ),
    entry("remote_state_consumers", "[\"app-*\"]").doc(
        "patterns",
        "`[]`",
        "Workspaces that can read the state",
    ),
    entry("keep_runs", "1000").doc("as in `server`", "the server's", "Retention of runs"),
    entry("keep_runs_for", "\"365d\"").doc("as in `server`", "the server's", "Retention of runs"),
    entry("keep_states", "200").doc("as in `server`", "the server's", "Retention of state versions"),
    entry("keep_states_for", "\"365d\"").doc("as in `server`", "the server's", "Retention of state versions"),
    entry("project", "\"shop\"").doc("name of a `project` block", "none", "Its project"),
    entry("tags", "{ stage = \"prod\" }").doc("map of strings", "none", "Tags with values"),
    entry("tag_names", "[\"network\"]").doc("strings", "none", "Tags without values"),
    entry("variable_sets", "[\"aws\"]").doc("names of `variable_set` blocks", "`[]`", "Attached sets"),
    // The last five identify a workspace, so they have no defaults.
    entry("adopt", "true").doc(
        "bool",
        "`false`",
        "[Takes over](../guides/workspaces.md#adopt-a-workspace) an API-managed workspace",
    ),
    entry("renamed_from", "\"net\"").doc("name", "none", "The workspace's previous name"),
    entry("for_each", "toset([\"staging\", \"prod\"])").doc(
        "map, or set of strings",
        "none",
        "[Generates workspaces](../guides/workspaces.md#many-workspaces)",
    ),
    entry("discover", "[\"live/prod/**\"]").doc(
        "globs",
        "none",
        "[Generates a workspace for each root module](../guides/discovery.md) in these directories",
    ),
    entry("name", "\"${each.key}-network\"").doc("name", "LABEL-KEY", "The name of each generated workspace"),
];

const WORKSPACE_ATTRIBUTES: [Entry; BEFORE_OPTIONS.len() + OPTIONS.len() + AFTER_OPTIONS.len()] = {
    let mut all = [OPTIONS[0]; _];
    let (before, rest) = all.split_at_mut(BEFORE_OPTIONS.len());
    let (options, after) = rest.split_at_mut(OPTIONS.len());
    before.copy_from_slice(BEFORE_OPTIONS);
    options.copy_from_slice(OPTIONS);
    after.copy_from_slice(AFTER_OPTIONS);
    all
};

pub(crate) const WORKSPACE: Schema = Schema {
    description: "a workspace",
    attributes: &WORKSPACE_ATTRIBUTES,
    blocks: &[
        entry("source", "source \"directory\" { … }"),
        entry("vcs", "vcs { … }"),
        entry("schedule", "schedule \"name\" { … }"),
        entry("drift_detection", "drift_detection { … }"),
        entry("notification", "notification \"name\" { … }"),
        entry("run_task", "run_task \"name\" {}"),
        entry("hook", "hook \"name\" { … }"),
    ],
};

pub(crate) const WORKSPACE_DEFAULTS: Schema = Schema {
    description: "`workspace_defaults`",
    attributes: WORKSPACE.attributes.split_at(WORKSPACE.attributes.len() - 5).0,
    blocks: WORKSPACE.blocks,
};

pub(crate) const HOOK: Schema = Schema {
    description: "a hook",
    attributes: &[
        entry("when", "\"before_plan\"").doc(
            "phase",
            "required",
            "`before_` or `after_`, then `init`, `plan` or `apply`",
        ),
        entry("command", "\"tflint\"").doc("string", "required", "A shell command"),
        entry("time_limit", "\"10m\"").doc("duration", "`\"10m\"`", "Until it is stopped"),
        entry("pull_requests", "false").doc(
            "bool",
            "none",
            "`false` omits it from pull request plans; `true` gives its exports to a weaker environment",
        ),
    ],
    blocks: &[],
};

pub(crate) const PROJECT: Schema = Schema {
    description: "a project",
    attributes: &[
        entry("description", "\"…\"").doc("string", "none", "Shown to users"),
        entry("access", "{ payments = \"admin\" }").doc(
            "map of team to level",
            "`{}`",
            "[Permissions](../guides/onboard-a-team.md) in all of its workspaces",
        ),
        entry("tags", "{ team = \"shop\" }").doc("map of strings", "none", "Inherited by its workspaces"),
        entry("variable_sets", "[\"aws\"]").doc(
            "names of `variable_set` blocks",
            "`[]`",
            "Attached to its workspaces",
        ),
    ],
    blocks: &[entry("notification", "notification \"name\" { … }")],
};

pub(crate) const VARIABLE_SET: Schema = Schema {
    description: "a variable set",
    attributes: &[
        entry("description", "\"…\"").doc("string", "none", "Shown to users"),
        entry("global", "false").doc("bool", "`false`", "Apply to every workspace"),
        entry("priority", "false").doc("bool", "`false`", "Take [precedence](../guides/variables.md)"),
        entry("variables", "{ region = \"eu-west-1\" }").doc("map", "`{}`", "Terraform variables"),
        entry("sensitive_variables", "{ db_password = env(\"DB_PASSWORD\") }").doc(
            "map",
            "`{}`",
            "Secret Terraform variables",
        ),
        entry("environment", "{ AWS_PROFILE = \"prod\" }").doc(
            "map of strings",
            "`{}`",
            "Environment variables",
        ),
        entry("sensitive_environment", "{ AWS_SECRET_ACCESS_KEY = env(\"AWS_SECRET_ACCESS_KEY\") }").doc(
            "map of strings",
            "`{}`",
            "Secret environment variables",
        ),
    ],
    blocks: &[],
};

pub(crate) const NOTIFICATION: Schema = Schema {
    description: "a notification",
    attributes: &[
        entry("type", "\"slack\"").doc(
            "`\"slack\"`, `\"microsoft-teams\"`, `\"generic\"`",
            "required",
            "The message format",
        ),
        entry("url", "file(\"slack.url\")").doc("URL", "required", "Where messages are sent"),
        entry("token", "env(\"SIGNING_KEY\")").doc("string", "unsigned", "Signs a generic message"),
        entry("triggers", "[\"run:errored\"]").doc(
            "event names",
            "`[\"run:needs_attention\", \"run:errored\", \"assessment:drifted\", \"assessment:failed\", \"assessment:check_failure\"]`",
            "When a message is sent",
        ),
        entry("enabled", "true").doc("bool", "`true`", "Send messages"),
    ],
    blocks: &[],
};

pub(crate) const RUN_TASK: Schema = Schema {
    description: "a run task",
    attributes: &[
        entry("stages", "[\"post_plan\"]").doc("stage names", "`[\"post_plan\"]`", "When it is called"),
        entry("enforcement_level", "\"mandatory\"").doc(
            "`\"advisory\"`, `\"mandatory\"`",
            "`\"advisory\"`",
            "Whether a failure stops the run",
        ),
        // A workspace cannot override the rest.
        entry("url", "\"https://scan.example.com\"").doc("URL", "required", "The task's service"),
        entry("hmac_key", "env(\"HMAC_KEY\")").doc("string", "unsigned", "Signs requests"),
        entry("description", "\"…\"").doc("string", "none", "Shown to users"),
        entry("enabled", "true").doc("bool", "`true`", "Call the task"),
        entry("global", "false").doc("bool", "`false`", "Apply to every workspace"),
    ],
    blocks: &[],
};

pub(crate) const ATTACHED_TASK: Schema = Schema {
    description: "a workspace's run task",
    attributes: RUN_TASK.attributes.split_at(2).0,
    blocks: &[],
};

pub(crate) const ENGINE: Schema = Schema {
    description: "an engine",
    attributes: &[
        entry("install", "true").doc("bool", "`true`", "Let runs install missing versions"),
        entry("mirror", "\"https://mirror.example.com/terraform\"").doc(
            "URL",
            "the publisher",
            "Download location",
        ),
        entry("key", "file(\"./publisher.asc\")").doc(
            "OpenPGP public key",
            "the publisher's",
            "Signer of custom builds",
        ),
    ],
    blocks: &[],
};

pub(crate) const GIT_SOURCE: Schema = Schema {
    description: "a git source",
    attributes: &[
        entry("url", "\"https://git.example.com/infra.git\"").doc(
            "HTTPS or SSH URL, or path",
            "required",
            "The repository",
        ),
        entry("ref", "\"main\"").doc("branch, tag, full ref or commit", "`\"HEAD\"`", "The revision"),
        entry("path", "\"network\"").doc("path", "repository root", "An alternative to `working_directory`"),
    ],
    blocks: &[],
};

pub(crate) const DIRECTORY_SOURCE: Schema = Schema {
    description: "a directory source",
    attributes: &[entry("path", "\"./infra/network\"").doc(
        "path",
        "required",
        "A directory on the daemon's machine",
    )],
    blocks: &[],
};

pub(crate) const POLICY_SOURCE: Schema = Schema {
    description: "a git source",
    attributes: &[
        entry("url", "\"https://git.example.com/policies.git\"").doc(
            "HTTPS or SSH URL, or path",
            "required",
            "The repository",
        ),
        entry("ref", "\"main\"").doc("branch, tag, full ref or commit", "`\"HEAD\"`", "The revision"),
        entry("path", "\"terraform\"").doc("path", "repository root", "The set's directory"),
        entry("connection", "\"github\"").doc("name of a `vcs` block", "from `url`", "Its credentials"),
        entry("repository", "\"acme/infra\"").doc("owner/name", "from `url`", "Its name on the forge"),
    ],
    blocks: &[],
};

pub(crate) const MODULE: Schema = Schema {
    description: "a module",
    attributes: &[
        entry("tag_prefix", "\"vpc/\"").doc("string", "`\"\"`", "Precedes `1.2.0` or `v1.2.0` in its tags"),
        entry("exclude", "[\"docs/*\"]").doc("patterns with `*`", "none", "Paths that are not published"),
        entry("withdrawn_versions", "[\"1.2.0\"]").doc("versions", "`[]`", "Versions that are not served"),
        entry("allow_untrusted_plans", "true").doc(
            "bool",
            "`false`",
            "Let approved plans of untrusted pull requests download it",
        ),
    ],
    blocks: &[entry("source", "source \"git\" { … }")],
};

pub(crate) const MODULE_SOURCE: Schema = Schema {
    description: "a module's git source",
    attributes: &[
        entry("url", "\"https://git.example.com/modules.git\"").doc(
            "HTTPS or SSH URL, or path",
            "required",
            "The repository",
        ),
        entry("path", "\"vpc\"").doc("path", "repository root", "The module's directory"),
        entry("connection", "\"github\"").doc("name of a `vcs` block", "from `url`", "Its credentials"),
        entry("repository", "\"acme/modules\"").doc("owner/name", "from `url`", "Its name on the forge"),
    ],
    blocks: &[],
};

pub(crate) const CONNECTION: Schema = Schema {
    description: "a VCS connection",
    attributes: &[
        entry("kind", "\"github\"").doc(
            "`\"github\"`, `\"gitlab\"`, `\"gitea\"`, `\"forgejo\"`",
            "the block's name",
            "The forge's API",
        ),
        entry("url", "\"https://git.example.com\"").doc(
            "URL",
            "github.com or gitlab.com",
            "The forge's web address",
        ),
        entry("api_url", "\"https://git.example.com/api/v3\"").doc("URL", "from `url`", "The API's address"),
        entry("token", "env(\"VCS_TOKEN\")").doc(
            "string",
            "required without an app",
            "For the API, and git over HTTP",
        ),
        entry("app_id", "\"123456\"").doc("string", "none", "A GitHub App"),
        entry("app_private_key", "file(\"app.private-key.pem\")").doc("PEM key", "none", "The app's key"),
        entry("webhook_secret", "env(\"WEBHOOK_SECRET\")").doc(
            "string, or a list for rotation",
            "none",
            "Enables webhooks",
        ),
        entry("poll_interval", "\"5m\"").doc("duration", "the server's; 5 min with webhooks", "Polling"),
    ],
    blocks: &[],
};

pub(crate) const VCS: Schema = Schema {
    description: "`vcs`",
    attributes: &[
        entry("push", "true").doc("bool", "false; true with `tags`", "Start runs on push"),
        entry("tags", "[\"v*\"]").doc("patterns", "none", "Follow tags instead of the branch"),
        entry("paths", "[\"templates/**\"]").doc(
            "up to 200 globs",
            "none",
            "Further trigger paths, from the repository's root; `!glob` excludes paths",
        ),
        entry("auto_apply_reviewed", "true").doc(
            "bool",
            "`false`",
            "Apply a merge whose plan matches the reviewed one",
        ),
        entry("supersede", "false").doc(
            "bool",
            "`true`",
            "A newer push discards the unconfirmed plan of a push, trigger or schedule",
        ),
        entry("connection", "\"github\"").doc("name of a `vcs` block", "from the source's URL", "The forge"),
        entry("repository", "\"acme/infra\"").doc(
            "owner/name",
            "from the source's URL",
            "Its name on the forge",
        ),
    ],
    blocks: &[entry("pull_requests", "pull_requests { … }")],
};

pub(crate) const PULL_REQUESTS: Schema = Schema {
    description: "`pull_requests`",
    attributes: &[
        entry("plan", "true").doc("bool", "`true`", "Plan pull requests"),
        entry("drafts", "false").doc("bool", "`false`", "Also plan drafts"),
        entry("forks", "\"approve\"").doc(
            "`\"approve\"`, `\"skip\"`",
            "`\"approve\"`",
            "How untrusted pull requests are handled",
        ),
        entry("untrusted_authors", "[\"dependabot[bot]\"]").doc(
            "patterns",
            "none",
            "Authors that are treated like forks",
        ),
        entry("untrusted_branches", "[\"renovate/*\"]").doc(
            "patterns",
            "none",
            "Source branches that are treated like forks",
        ),
        entry("comment", "\"values\"").doc(
            "`true`, `\"values\"` or `false`",
            "`true`",
            "Post the plan as a comment, without or [with its values](../guides/pull-requests.md#show-values-and-errors)",
        ),
        entry("apply", "\"after_merge\"").doc(
            "`\"after_merge\"` or `\"off\"`",
            "`\"off\"`",
            "Lets users with `vcs_accounts` [plan and apply by comment](../guides/comment-commands.md)",
        ),
        entry("cancel_outdated", "true").doc("bool", "`true`", "Cancel the plan of an earlier commit"),
        entry("refresh", "true").doc(
            "`true`, `\"minimal\"` or `false`",
            "`true`",
            "Whether plans read every resource, [only those that would change, or none](../guides/pull-requests.md#plan-without-a-refresh)",
        ),
        entry("environment", "{ AWS_PROFILE = \"read-only\" }").doc(
            "map of strings",
            "the workspace's",
            "Environment variables for these plans",
        ),
        entry("sensitive_environment", "{ AWS_SECRET_ACCESS_KEY = env(\"READ_ONLY_KEY\") }").doc(
            "map of strings",
            "the workspace's",
            "Secret environment variables for these plans",
        ),
    ],
    blocks: &[],
};

pub(crate) const SCHEDULE: Schema = Schema {
    description: "a schedule",
    attributes: &[
        entry("cron", "\"0 6 * * MON-FRI\"").doc(
            "five fields, or a nickname such as `@daily`",
            "required",
            "When a run starts",
        ),
        entry("time_zone", "\"UTC\"").doc("IANA name", "`\"UTC\"`", "Of `cron`"),
        entry("run", "\"plan-and-apply\"").doc(
            "`\"plan-and-apply\"`, `\"plan-only\"`, `\"refresh-only\"`, `\"destroy\"`",
            "`\"plan-and-apply\"`",
            "The kind of run",
        ),
    ],
    blocks: &[],
};

pub(crate) const DRIFT_DETECTION: Schema = Schema {
    description: "`drift_detection`",
    attributes: &[
        entry("cron", "\"0 0 * * *\"").doc(
            "five fields, or a nickname such as `@daily`",
            "`\"0 0 * * *\"`",
            "When a check starts",
        ),
        entry("time_zone", "\"UTC\"").doc("IANA name", "`\"UTC\"`", "Of `cron`"),
        entry("ignore", "[\"aws_autoscaling_group.*\"]").doc(
            "address patterns",
            "none",
            "Resources and modules whose drift is ignored, with all their instances",
        ),
    ],
    blocks: &[],
};
