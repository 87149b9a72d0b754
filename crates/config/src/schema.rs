//! The language: what may stand where. Checks, messages and suggestions are made from these tables.

/// An attribute or a block, with how to write it.
pub(crate) struct Entry {
    pub(crate) name: &'static str,
    /// An attribute's value, or a whole block.
    pub(crate) example: &'static str,
}

/// What a body may hold.
pub(crate) struct Schema {
    /// All bodies of the kind, as the subject of a sentence.
    pub(crate) what: &'static str,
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
    Entry { name, example }
}

pub(crate) const FILE: Schema = Schema {
    what: "a config file",
    attributes: &[entry("organization", "\"acme\""), entry("include", "[\"workspaces/*.hcl\"]")],
    blocks: &[
        entry("server", "server { … }"),
        entry("user", "user \"name\" { … }"),
        entry("team", "team \"name\" { … }"),
        entry("policy_set", "policy_set \"name\" { … }"),
        entry("workspace", "workspace \"name\" { … }"),
        entry("engine", "engine \"terraform\" { … }"),
        entry("vcs", "vcs \"github\" { … }"),
        entry("agent_pool", "agent_pool \"name\" { … }"),
        entry("project", "project \"name\" { … }"),
        entry("variable_set", "variable_set \"name\" { … }"),
        entry("run_task", "run_task \"name\" { … }"),
        entry("locals", "locals { … }"),
        entry("workspace_defaults", "workspace_defaults { … }"),
    ],
};

/// An included file has every block of the main file but the first, `server`.
pub(crate) const INCLUDED_FILE: Schema =
    Schema { what: "an included file", attributes: &[], blocks: FILE.blocks.split_at(1).1 };

pub(crate) const SERVER: Schema = Schema {
    what: "`server`",
    attributes: &[
        entry("listen", "\"127.0.0.1:8080\""),
        entry("data_dir", "\"./data\""),
        entry("max_concurrent_runs", "4"),
        entry("engine", "\"terraform\""),
        entry("terraform_version", "\"~> 1.11\""),
        entry("terraform", "\"/usr/local/bin/terraform\""),
        entry("cancel_grace", "\"2m\""),
        entry("force_cancel_after", "\"10s\""),
        entry("public_url", "\"https://signalbox.example.com\""),
        entry("max_concurrent_fetches", "4"),
        entry("max_concurrent_policy_checks", "4"),
        entry("plan_time_limit", "\"2h\""),
        entry("apply_time_limit", "\"24h\""),
        entry("isolation", "\"on\""),
        entry("writable_paths", "[\"/srv/artifacts\"]"),
        entry("fetch_time_limit", "\"10m\""),
        entry("upload_time_limit", "\"1h\""),
        entry("max_configuration_size", "\"512 MiB\""),
        entry("max_configuration_files", "50000"),
        entry("max_state_size", "\"1 GiB\""),
        entry("provider_cache", "true"),
        entry("provider_cache_size", "\"10 GiB\""),
        entry("metrics_listen", "\"127.0.0.1:9464\""),
        entry("min_free_space", "\"256 MiB\""),
        entry("keep_runs", "1000"),
        entry("keep_runs_for", "\"365d\""),
        entry("keep_states", "200"),
        entry("keep_states_for", "\"365d\""),
        entry("max_connections_per_address", "512"),
        entry("max_requests_per_second", "200"),
        entry("max_concurrent_drift_checks", "1"),
        entry("vcs_poll_interval", "\"30s\""),
        entry("encryption_key", "file(\"encryption.key\")"),
        entry("previous_encryption_keys", "[file(\"previous.key\")]"),
        entry("database_url", "file(\"database.url\")"),
    ],
    blocks: &[
        entry("tls", "tls { … }"),
        entry("oidc", "oidc { … }"),
        entry("bucket", "bucket { … }"),
        entry("cluster", "cluster { … }"),
    ],
};

pub(crate) const CLUSTER: Schema = Schema {
    what: "`cluster`",
    attributes: &[entry("address", "\"10.0.0.11:8080\""), entry("agent_pool", "\"private\"")],
    blocks: &[],
};

pub(crate) const BUCKET: Schema = Schema {
    what: "`bucket`",
    attributes: &[
        entry("url", "\"s3://example/signalbox\""),
        entry("region", "\"eu-central-1\""),
        entry("endpoint", "\"https://s3.example.com\""),
        entry("access_key", "\"signalbox\""),
        entry("secret_key", "file(\"bucket.secret\")"),
    ],
    blocks: &[],
};

pub(crate) const OIDC: Schema = Schema {
    what: "`oidc`",
    attributes: &[
        entry("issuer", "\"https://login.example.com\""),
        entry("client_id", "\"signalbox\""),
        entry("client_secret", "file(\"oidc.secret\")"),
        entry("trust_email", "true"),
        entry("scopes", "[\"groups\"]"),
        entry("groups_claim", "\"groups\""),
        entry("extra_audiences", "[\"project-id\"]"),
    ],
    blocks: &[],
};

pub(crate) const TLS: Schema = Schema {
    what: "`tls`",
    attributes: &[entry("cert", "\"./signalbox.crt\""), entry("key", "\"./signalbox.key\"")],
    blocks: &[],
};

pub(crate) const USER: Schema = Schema {
    what: "a user",
    attributes: &[entry("token_sha256", "\"…\""), entry("email", "\"ada@example.com\"")],
    blocks: &[],
};

pub(crate) const AGENT_POOL: Schema = Schema {
    what: "an agent pool",
    attributes: &[entry("token_sha256", "\"…\"")],
    blocks: &[entry("kubernetes", "kubernetes { … }")],
};

pub(crate) const KUBERNETES: Schema = Schema {
    what: "`kubernetes`",
    attributes: &[
        entry("namespace", "\"signalbox-runs\""),
        entry("pod_template", "\"pod-template.yaml\""),
        entry("address", "\"https://signalbox.example.com\""),
        entry("max_jobs", "10"),
        entry("start_time_limit", "\"15m\""),
        entry("kubeconfig", "\"/etc/signalbox/kubeconfig\""),
    ],
    blocks: &[],
};

pub(crate) const TEAM: Schema = Schema {
    what: "a team",
    attributes: &[entry("members", "[\"name\"]"), entry("oidc_groups", "[\"platform\"]")],
    blocks: &[],
};

pub(crate) const POLICY_SET: Schema = Schema {
    what: "a policy set",
    attributes: &[
        entry("path", "\"./policies/baseline\""),
        entry("policies_path", "\"aws\""),
        entry("workspaces", "[\"network-*\"]"),
        entry("time_limit", "\"10s\""),
        entry("opa", "\"/usr/local/bin/opa\""),
        entry("http_hosts", "[\"api.example.com\"]"),
        entry("parameters", "{ allowed_sizes = [\"small\"] }"),
        entry("sensitive_parameters", "{ api_token = env(\"API_TOKEN\") }"),
    ],
    blocks: &[entry("source", "source \"git\" { … }")],
};

pub(crate) const WORKSPACE: Schema = Schema {
    what: "a workspace",
    attributes: &[
        entry("description", "\"…\""),
        entry("working_directory", "\"network\""),
        entry("engine", "\"terraform\""),
        entry("terraform_version", "\"~> 1.11\""),
        entry("terraform", "\"/usr/local/bin/terraform\""),
        entry("auto_apply", "false"),
        entry("variables", "{ region = \"eu-west-1\" }"),
        entry("sensitive_variables", "{ db_password = env(\"DB_PASSWORD\") }"),
        entry("environment", "{ AWS_PROFILE = \"prod\" }"),
        entry("sensitive_environment", "{ AWS_SECRET_ACCESS_KEY = env(\"AWS_SECRET_ACCESS_KEY\") }"),
        entry("var_files", "[\"env/prod.tfvars\"]"),
        entry("backend_config", "{ key = \"prod.tfstate\" }"),
        entry("sensitive_backend_config", "{ secret_key = env(\"STATE_SECRET_KEY\") }"),
        entry("backend_config_files", "[\"env/prod.s3.tfbackend\"]"),
        entry("terraform_workspace", "\"prod\""),
        entry("parallelism", "10"),
        entry("lock_timeout", "\"30s\""),
        entry("access", "{ platform = \"write\" }"),
        entry("agent_pool", "\"private\""),
        entry("run_triggers", "[\"network\"]"),
        entry("remote_state_consumers", "[\"app-*\"]"),
        entry("keep_runs", "1000"),
        entry("keep_runs_for", "\"365d\""),
        entry("keep_states", "200"),
        entry("keep_states_for", "\"365d\""),
        entry("project", "\"shop\""),
        entry("tags", "{ stage = \"prod\" }"),
        entry("tag_names", "[\"network\"]"),
        entry("variable_sets", "[\"aws\"]"),
        // The last three identify a workspace, so they have no defaults.
        entry("renamed_from", "\"net\""),
        entry("for_each", "toset([\"staging\", \"prod\"])"),
        entry("name", "\"${each.key}-network\""),
    ],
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
    what: "`workspace_defaults`",
    attributes: WORKSPACE.attributes.split_at(WORKSPACE.attributes.len() - 3).0,
    blocks: WORKSPACE.blocks,
};

pub(crate) const HOOK: Schema = Schema {
    what: "a hook",
    attributes: &[
        entry("when", "\"before_plan\""),
        entry("command", "\"tflint\""),
        entry("time_limit", "\"10m\""),
    ],
    blocks: &[],
};

pub(crate) const PROJECT: Schema = Schema {
    what: "a project",
    attributes: &[
        entry("description", "\"…\""),
        entry("tags", "{ team = \"shop\" }"),
        entry("variable_sets", "[\"aws\"]"),
    ],
    blocks: &[entry("notification", "notification \"name\" { … }")],
};

pub(crate) const VARIABLE_SET: Schema = Schema {
    what: "a variable set",
    attributes: &[
        entry("description", "\"…\""),
        entry("global", "false"),
        entry("priority", "false"),
        entry("variables", "{ region = \"eu-west-1\" }"),
        entry("sensitive_variables", "{ db_password = env(\"DB_PASSWORD\") }"),
        entry("environment", "{ AWS_PROFILE = \"prod\" }"),
        entry("sensitive_environment", "{ AWS_SECRET_ACCESS_KEY = env(\"AWS_SECRET_ACCESS_KEY\") }"),
    ],
    blocks: &[],
};

pub(crate) const NOTIFICATION: Schema = Schema {
    what: "a notification",
    attributes: &[
        entry("type", "\"slack\""),
        entry("url", "file(\"slack.url\")"),
        entry("token", "env(\"SIGNING_KEY\")"),
        entry("triggers", "[\"run:errored\"]"),
        entry("enabled", "true"),
    ],
    blocks: &[],
};

pub(crate) const RUN_TASK: Schema = Schema {
    what: "a run task",
    attributes: &[
        entry("stages", "[\"post_plan\"]"),
        entry("enforcement_level", "\"mandatory\""),
        // A workspace cannot override the rest.
        entry("url", "\"https://scan.example.com\""),
        entry("hmac_key", "env(\"HMAC_KEY\")"),
        entry("description", "\"…\""),
        entry("enabled", "true"),
        entry("global", "false"),
    ],
    blocks: &[],
};

pub(crate) const ATTACHED_TASK: Schema =
    Schema { what: "a workspace's run task", attributes: RUN_TASK.attributes.split_at(2).0, blocks: &[] };

pub(crate) const ENGINE: Schema = Schema {
    what: "an engine",
    attributes: &[
        entry("install", "true"),
        entry("mirror", "\"https://mirror.example.com/terraform\""),
        entry("key", "file(\"./publisher.asc\")"),
    ],
    blocks: &[],
};

pub(crate) const GIT_SOURCE: Schema = Schema {
    what: "a git source",
    attributes: &[
        entry("url", "\"https://git.example.com/infra.git\""),
        entry("ref", "\"main\""),
        entry("path", "\"network\""),
    ],
    blocks: &[],
};

pub(crate) const DIRECTORY_SOURCE: Schema =
    Schema { what: "a directory source", attributes: &[entry("path", "\"./infra/network\"")], blocks: &[] };

pub(crate) const POLICY_SOURCE: Schema = Schema {
    what: "a git source",
    attributes: &[
        entry("url", "\"https://git.example.com/policies.git\""),
        entry("ref", "\"main\""),
        entry("path", "\"terraform\""),
        entry("connection", "\"github\""),
        entry("repository", "\"acme/infra\""),
    ],
    blocks: &[],
};

pub(crate) const CONNECTION: Schema = Schema {
    what: "a VCS connection",
    attributes: &[
        entry("kind", "\"github\""),
        entry("url", "\"https://git.example.com\""),
        entry("api_url", "\"https://git.example.com/api/v3\""),
        entry("token", "env(\"VCS_TOKEN\")"),
        entry("app_id", "\"123456\""),
        entry("app_private_key", "file(\"app.private-key.pem\")"),
        entry("webhook_secret", "env(\"WEBHOOK_SECRET\")"),
        entry("poll_interval", "\"5m\""),
    ],
    blocks: &[],
};

pub(crate) const VCS: Schema = Schema {
    what: "`vcs`",
    attributes: &[
        entry("push", "true"),
        entry("tags", "[\"v*\"]"),
        entry("paths", "[\"templates/**\"]"),
        entry("auto_apply_reviewed", "true"),
        entry("connection", "\"github\""),
        entry("repository", "\"acme/infra\""),
    ],
    blocks: &[entry("pull_requests", "pull_requests { … }")],
};

pub(crate) const PULL_REQUESTS: Schema = Schema {
    what: "`pull_requests`",
    attributes: &[
        entry("plan", "true"),
        entry("drafts", "false"),
        entry("forks", "\"approve\""),
        entry("comment", "true"),
        entry("cancel_outdated", "true"),
        entry("environment", "{ AWS_PROFILE = \"read-only\" }"),
        entry("sensitive_environment", "{ AWS_SECRET_ACCESS_KEY = env(\"READ_ONLY_KEY\") }"),
    ],
    blocks: &[],
};

pub(crate) const SCHEDULE: Schema = Schema {
    what: "a schedule",
    attributes: &[
        entry("cron", "\"0 6 * * MON-FRI\""),
        entry("time_zone", "\"UTC\""),
        entry("run", "\"plan-and-apply\""),
    ],
    blocks: &[],
};

pub(crate) const DRIFT_DETECTION: Schema = Schema {
    what: "`drift_detection`",
    attributes: &[
        entry("cron", "\"0 0 * * *\""),
        entry("time_zone", "\"UTC\""),
        entry("ignore", "[\"aws_autoscaling_group.*\"]"),
    ],
    blocks: &[],
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_example_of_an_attribute_is_a_value() {
        for schema in [
            &FILE,
            &SERVER,
            &TLS,
            &USER,
            &AGENT_POOL,
            &KUBERNETES,
            &TEAM,
            &POLICY_SET,
            &WORKSPACE,
            &HOOK,
            &PROJECT,
            &VARIABLE_SET,
            &NOTIFICATION,
            &RUN_TASK,
            &ENGINE,
            &GIT_SOURCE,
            &DIRECTORY_SOURCE,
            &POLICY_SOURCE,
            &CONNECTION,
            &VCS,
            &PULL_REQUESTS,
            &SCHEDULE,
            &DRIFT_DETECTION,
        ] {
            for attribute in schema.attributes {
                let text = format!("{} = {}", attribute.name, attribute.example);
                assert!(hcl_reader::parse(&text, text.len()).is_ok(), "{text}");
            }
        }
    }
}
