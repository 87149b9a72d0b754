//! Flattens each block into named values. Structs are destructured in full, so that a new setting cannot be forgotten.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use indexmap::IndexMap;
use jiff::SignedDuration;
use lifecycle::controls::Freeze;
use lifecycle::hook::Hook;
use lifecycle::integration::{TaskTerms, enforcement_level};
use lifecycle::retention::Retention;
use lifecycle::{AccessLevel, CommandOptions};
use serde::Serialize;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use vcs_types::{Connection, Credentials, Secret, Site, TagFilter};

use crate::automation::{DriftConfig, ForgeLink, PullRequestConfig, ScheduleConfig, VcsConfig};
use crate::controls::{ApprovalConfig, ChangeFilter, FreezeConfig};
use crate::identities::{AgentPoolConfig, KubernetesConfig, TeamConfig, UserConfig};
use crate::isolation::IsolationMode;
use crate::model::{
    Config, Discovery, EngineChoice, EngineConfig, GitSource, ModuleConfig, OidcConfig, PolicySetConfig,
    PolicySource, ServerConfig, Source, TlsConfig, UpstreamEntries, WorkspaceConfig,
};
use crate::objects::{AttachedTask, NotificationConfig, ProjectConfig, RunTaskConfig, VariableSetConfig};
use crate::sensitive::Sensitive;
use crate::storage::{BucketConfig, ClusterConfig, split_credentials};
use crate::values::{HttpHost, Pattern, TokenDigest};

/// Marks a value as a digest. No JSON text has this prefix.
pub(super) const DIGEST_PREFIX: &str = "#";

/// The label of a discovered workspace's block.
const DISCOVERED_BY: &str = "discovered_by";

/// Marks a discovered workspace whose directory was deleted.
pub(super) const DELETED: &str = "deleted";

#[derive(Default)]
struct Block(BTreeMap<String, String>);

/// Serializes `value`, or returns `None` if it is null, an empty string or an empty list.
fn json(value: impl Serialize) -> Option<String> {
    let value = serde_json::to_value(value).ok()?;
    (!value.is_null() && value != "" && value != Value::Array(Vec::new())).then(|| value.to_string())
}

impl Block {
    fn show(&mut self, name: &str, value: impl Serialize) {
        self.0.extend(json(value).map(|text| (name.to_owned(), text)));
    }

    fn hide(&mut self, name: &str, value: impl Serialize) {
        if let Some(text) = json(value) {
            let digest = Sha256::new().chain_update(name).chain_update(text).finalize();
            self.0.insert(name.to_owned(), format!("{DIGEST_PREFIX}{}", hex::encode(&digest[..12])));
        }
    }

    fn text(&mut self, name: &str, value: Option<impl Display>) {
        self.show(name, value.map(|value| value.to_string()));
    }

    fn path(&mut self, name: &str, path: Option<impl AsRef<Path>>) {
        self.text(name, path.as_ref().map(|path| path.as_ref().display()));
    }

    fn duration(&mut self, name: &str, duration: Option<Duration>) {
        let duration = duration.and_then(|duration| SignedDuration::try_from(duration).ok());
        self.show(name, duration.map(|duration| format!("{duration:#}")));
    }

    /// Values are always hidden, because even a plain variable may come from `env` or `file`.
    fn map<'a, T: Serialize + 'a>(&mut self, name: &str, map: impl IntoIterator<Item = (&'a String, &'a T)>) {
        // Wrap each value in a list, so that `null` and `""` count as set.
        map.into_iter().for_each(|(key, value)| self.hide(&format!("{name}.{key}"), [value]));
    }

    fn sensitive<'a, T: Serialize + 'a>(
        &mut self,
        name: &str,
        map: impl IntoIterator<Item = (&'a String, &'a Sensitive<T>)>,
    ) {
        self.map(name, map.into_iter().map(|(key, value)| (key, value.expose())));
    }

    fn tokens(&mut self, tokens: &[TokenDigest]) {
        self.hide("token_sha256", tokens.iter().map(ToString::to_string).collect::<Vec<_>>());
    }

    fn patterns(&mut self, name: &str, patterns: &[Pattern]) {
        self.show(name, patterns.iter().map(Pattern::as_str).collect::<Vec<_>>());
    }

    fn access(&mut self, access: &IndexMap<String, AccessLevel>) {
        access.iter().for_each(|(team, level)| self.show(&format!("access.{team}"), level.as_str()));
    }

    fn engine(&mut self, EngineChoice { engine, terraform_version, terraform }: &EngineChoice) {
        self.show("engine", engine.map(|engine| engine.as_str()));
        self.text("terraform_version", terraform_version.as_ref());
        self.path("terraform", terraform.as_ref());
    }

    fn retention(&mut self, Retention { runs, states }: &Retention) {
        for (name, keep) in [("keep_runs", runs), ("keep_states", states)] {
            self.show(name, keep.newest);
            self.show(&format!("{name}_for"), keep.days.map_or("forever".into(), |days| format!("{days}d")));
        }
    }

    fn notification(&mut self, notification: &NotificationConfig) {
        let NotificationConfig { name, destination, enabled, url, token, triggers, defined_at: _ } =
            notification;
        self.show(&format!("notification.{name}.type"), destination);
        self.show(&format!("notification.{name}.enabled"), enabled);
        self.hide(&format!("notification.{name}.url"), url.expose());
        self.hide(&format!("notification.{name}.token"), token.as_ref().map(Sensitive::expose));
        self.show(&format!("notification.{name}.triggers"), triggers);
    }

    fn terms(&mut self, prefix: &str, TaskTerms { stages, is_mandatory }: &TaskTerms) {
        self.show(&format!("{prefix}stages"), stages);
        self.show(&format!("{prefix}enforcement_level"), enforcement_level(*is_mandatory));
    }

    /// Every reader of a workspace sees its tags, so their values are shown.
    fn tags(&mut self, tags: &BTreeMap<String, String>) {
        self.0.extend(
            tags.iter().map(|(key, value)| (format!("tags.{key}"), Value::from(&**value).to_string())),
        );
    }

    fn kubernetes(&mut self, settings: &KubernetesConfig) {
        let KubernetesConfig {
            namespace,
            pod_template,
            address,
            max_jobs,
            start_time_limit,
            kubeconfig,
            pass_env,
        } = settings;
        self.show("kubernetes.namespace", namespace);
        self.hide("kubernetes.pod_template", pod_template.expose());
        self.show("kubernetes.address", address);
        self.show("kubernetes.max_jobs", max_jobs);
        self.show("kubernetes.pass_env", pass_env);
        self.duration("kubernetes.start_time_limit", Some(*start_time_limit));
        self.path("kubernetes.kubeconfig", kubeconfig.as_ref());
    }

    fn git(&mut self, GitSource { url, reference, forge }: &GitSource) {
        // A user name may be a token too.
        if url.contains("://") && url.contains(['@', '?']) {
            self.hide("source.url", url);
        } else {
            self.show("source.url", url);
        }
        self.show("source.ref", reference);
        if let Some(ForgeLink { connection, identifier }) = forge {
            self.show("source.connection", connection);
            self.show("source.repository", identifier);
        }
    }

    fn vcs(
        &mut self,
        VcsConfig { push, tags, paths, auto_apply_reviewed, supersede, pull_requests }: &VcsConfig,
    ) {
        self.show("vcs.push", push);
        match tags {
            Some(TagFilter::Wildcards(patterns)) => self.show("vcs.tags", patterns),
            Some(TagFilter::Regex(regex)) => self.show("vcs.tags", regex.as_str()),
            None => {}
        }
        self.show("vcs.paths", paths.as_slice());
        self.show("vcs.auto_apply_reviewed", auto_apply_reviewed);
        self.show("vcs.supersede", supersede.then_some(true));
        let Some(PullRequestConfig {
            drafts,
            approve_forks,
            untrusted_authors,
            untrusted_branches,
            comment,
            takes_commands,
            cancel_outdated,
            refresh,
            environment,
        }) = pull_requests
        else {
            return;
        };
        self.show("vcs.pull_requests.drafts", drafts);
        self.show("vcs.pull_requests.forks", if *approve_forks { "approve" } else { "skip" });
        self.show("vcs.pull_requests.untrusted_authors", untrusted_authors);
        self.show("vcs.pull_requests.untrusted_branches", untrusted_branches);
        self.show("vcs.pull_requests.comment", comment.setting());
        self.show("vcs.pull_requests.apply", takes_commands.then_some("after_merge"));
        self.show("vcs.pull_requests.cancel_outdated", cancel_outdated);
        self.show("vcs.pull_requests.refresh", (!refresh.is_full()).then(|| refresh.setting()));
        if let Some((plain, sensitive)) = environment {
            self.show("vcs.pull_requests.environment", "replaces the workspace's");
            self.map("vcs.pull_requests.environment", plain);
            self.sensitive("vcs.pull_requests.sensitive_environment", sensitive);
        }
    }
}

/// Calls `visit` with the address and the settings of each block.
pub(super) fn each_block(config: &Config, visit: &mut dyn FnMut(String, BTreeMap<String, String>)) {
    let Config {
        file: _,
        included_files: _,
        secret_files: _,
        index: _,
        server,
        engines,
        organization,
        users,
        teams,
        agent_pools,
        connections,
        policy_sets,
        approvals,
        freezes,
        modules,
        projects,
        variable_sets,
        run_tasks,
        workspaces,
        discover,
        retired,
        other_names,
        recipe: _,
    } = config;
    visit("server".to_owned(), of_server(server));
    let mut add = |address: String, fill: &dyn Fn(&mut Block)| {
        let mut block = Block::default();
        fill(&mut block);
        visit(address, block.0);
    };
    add("organization".to_owned(), &|block| block.show("name", organization));
    for (engine, EngineConfig { install, mirror, key }) in engines {
        add(format!("engine.{}", engine.as_str()), &|block| {
            block.show("install", install);
            block.text("mirror", mirror.as_ref());
            block.hide("key", key);
        });
    }
    for UserConfig { name, tokens, email, vcs_accounts, defined_at: _ } in
        users.values().filter(|user| user.defined_at.is_some())
    {
        add(format!("user.{name}"), &|block| {
            block.tokens(tokens);
            block.show("email", email);
            vcs_accounts
                .iter()
                .for_each(|(forge, login)| block.show(&format!("vcs_accounts.{forge}"), login));
        });
    }
    for rule in approvals.values() {
        let ApprovalConfig {
            name,
            workspaces,
            projects,
            teams,
            count,
            forge_reviews,
            filter,
            override_teams,
        } = rule;
        let ChangeFilter { actions, addresses } = filter;
        add(format!("approval.{name}"), &|block| {
            block.show("workspaces", Vec::from_iter(workspaces.iter().map(Pattern::as_str)));
            block.show("projects", projects);
            block.show("teams", teams);
            block.show("count", count);
            block.show("forge_reviews", forge_reviews);
            block.show("actions", actions);
            block.show("addresses", addresses);
            block.show("override_teams", override_teams);
        });
    }
    for FreezeConfig { freeze, from, minutes, override_teams } in freezes.values() {
        let Freeze { name, reason, workspaces, projects, started_by: _, until } = freeze;
        add(format!("freeze.{name}"), &|block| {
            block.show("workspaces", workspaces);
            block.show("projects", projects);
            block.show("reason", reason);
            block.show("cron", minutes.as_ref().map(ToString::to_string));
            block.show("from", from);
            block.show("until", until);
            block.show("override_teams", override_teams);
        });
    }
    for TeamConfig { name, members, oidc_groups, auditor, defined_at: _ } in teams.values() {
        add(format!("team.{name}"), &|block| {
            block.show("members", members);
            block.show("oidc_groups", oidc_groups);
            block.show("auditor", auditor.then_some(true));
        });
    }
    for AgentPoolConfig { name, tokens, kubernetes } in agent_pools.values() {
        add(format!("agent_pool.{name}"), &|block| {
            block.tokens(tokens);
            kubernetes.iter().for_each(|settings| block.kubernetes(settings));
        });
    }
    for (name, one) in connections {
        add(format!("vcs.{name}"), &|block| connection(one, block));
    }
    for (name, one) in policy_sets {
        add(format!("policy_set.{name}"), &|block| policy_set(one, block));
    }
    for (name, one) in modules {
        add(format!("module.{name}"), &|block| module(one, block));
    }
    for (name, one) in projects {
        add(format!("project.{name}"), &|block| project(one, block));
    }
    for (name, one) in variable_sets {
        add(format!("variable_set.{name}"), &|block| variable_set(one, block));
    }
    for (name, one) in run_tasks {
        add(format!("run_task.{name}"), &|block| run_task(one, block));
    }
    for (name, one) in workspaces.iter().chain(retired) {
        add(format!("workspace.{name}"), &|block| {
            workspace(one, &server.retention, block);
            block.show(DELETED, retired.contains_key(name).then_some(true));
            block.show("other_names", other_names.get(name));
        });
    }
    for (label, one) in discover {
        add(format!("workspace.{label}-*"), &|block| {
            block.show("discover", one.selector.patterns.as_slice());
            workspace(&one.template, &server.retention, block);
        });
    }
}

pub(super) fn of_server(server: &ServerConfig) -> BTreeMap<String, String> {
    let ServerConfig {
        listen,
        data_dir,
        database_url,
        bucket,
        cluster,
        max_concurrent_runs,
        max_concurrent_fetches,
        max_concurrent_policy_checks,
        max_concurrent_drift_checks,
        vcs_poll_interval,
        plan_time_limit,
        apply_time_limit,
        fetch_time_limit,
        upload_time_limit,
        max_configuration_size,
        max_configuration_files,
        metrics_listen,
        retention,
        min_free_space,
        max_state_size,
        provider_cache,
        provider_cache_size,
        schema_cache,
        max_connections_per_address,
        max_requests_per_second,
        encryption,
        isolation,
        writable_paths,
        pass_env,
        engine,
        cancel_grace,
        force_cancel_after,
        public_url,
        hostname_aliases,
        identity_subjects,
        tls,
        oidc,
    } = server;
    let mut block = Block::default();
    block.text("listen", Some(listen));
    block.text("metrics_listen", metrics_listen.as_ref());
    block.text("public_url", public_url.as_ref());
    block.show("hostname_aliases", hostname_aliases);
    block.show("identity_subjects", identity_subjects);
    block.path("data_dir", Some(data_dir));
    block.show("max_concurrent_runs", max_concurrent_runs);
    block.show("max_concurrent_fetches", max_concurrent_fetches);
    block.show("max_concurrent_policy_checks", max_concurrent_policy_checks);
    block.show("max_concurrent_drift_checks", max_concurrent_drift_checks);
    block.show("max_configuration_size", max_configuration_size);
    block.show("max_configuration_files", max_configuration_files);
    block.show("min_free_space", min_free_space);
    block.show("max_state_size", max_state_size);
    block.show("provider_cache", provider_cache);
    block.show("provider_cache_size", provider_cache_size);
    block.show("schema_cache", schema_cache);
    block.show("max_connections_per_address", max_connections_per_address);
    block.show("max_requests_per_second", max_requests_per_second);
    block
        .show("writable_paths", writable_paths.iter().map(|path| path.to_string_lossy()).collect::<Vec<_>>());
    for (name, duration) in [
        ("vcs_poll_interval", vcs_poll_interval),
        ("plan_time_limit", plan_time_limit),
        ("apply_time_limit", apply_time_limit),
        ("fetch_time_limit", fetch_time_limit),
        ("upload_time_limit", upload_time_limit),
        ("cancel_grace", cancel_grace),
        ("force_cancel_after", force_cancel_after),
    ] {
        block.duration(name, Some(*duration));
    }
    let isolation = match isolation {
        IsolationMode::On => "on",
        IsolationMode::Required => "required",
        IsolationMode::Off => "off",
    };
    block.show("isolation", isolation);
    block.retention(retention);
    block.engine(engine);
    let current = encryption.current_id();
    block.show("pass_env", pass_env);
    block.hide("encryption_key", current.map(|id| id.to_string()));
    let previous = encryption.ids().filter(|id| Some(*id) != current);
    block.hide("previous_encryption_keys", previous.map(|id| id.to_string()).collect::<Vec<_>>());
    let (address, credentials) =
        database_url.as_ref().and_then(|url| split_credentials(url.expose())).unzip();
    block.hide("database_url", address);
    block.hide("database_url.credentials", credentials);
    if let Some(BucketConfig {
        name,
        prefix,
        region,
        endpoint,
        credentials,
        checksum,
        server_side_encryption,
        kms_key_id,
    }) = bucket
    {
        block.show("bucket.url", format!("s3://{name}/{prefix}"));
        block.show("bucket.region", region);
        block.show("bucket.endpoint", endpoint);
        block.show("bucket.checksum", checksum.then_some(true));
        block.show("bucket.server_side_encryption", server_side_encryption);
        block.show("bucket.kms_key_id", kms_key_id);
        block.hide("bucket.access_key", credentials.as_ref().map(|(id, _)| id));
        block.hide("bucket.secret_key", credentials.as_ref().map(|(_, secret)| secret.expose()));
    }
    if let Some(ClusterConfig { address, agent_pool }) = cluster {
        block.show("cluster.address", address);
        block.show("cluster.agent_pool", agent_pool);
    }
    if let Some(TlsConfig { cert, key }) = tls {
        block.path("tls.cert", Some(cert));
        block.path("tls.key", Some(key));
    }
    if let Some(OidcConfig {
        issuer,
        client_id,
        client_secret,
        trust_email,
        scopes,
        groups_claim,
        extra_audiences,
        create_users,
    }) = oidc
    {
        block.show("oidc.issuer", issuer);
        block.show("oidc.client_id", client_id);
        block.hide("oidc.client_secret", client_secret.as_ref().map(Sensitive::expose));
        block.show("oidc.trust_email", trust_email);
        block.show("oidc.scopes", scopes);
        block.show("oidc.groups_claim", groups_claim);
        block.show("oidc.extra_audiences", extra_audiences);
        block.show("oidc.create_users", create_users.then_some(true));
    }
    block.0
}

fn connection(connection: &Connection, block: &mut Block) {
    let Connection {
        name: _,
        site: Site { kind, url, api_url },
        credentials,
        webhook_secrets,
        poll_interval,
    } = connection;
    block.show("kind", format!("{kind:?}").to_lowercase());
    block.show("url", url.as_str());
    block.show("api_url", api_url.as_str());
    match credentials {
        Credentials::Token(token) => block.hide("token", token.expose()),
        // The signature of a fixed time depends only on the app's ID and key.
        Credentials::App(app) => block.hide("app", app.jwt(0).as_ref().map(Secret::expose)),
    }
    block.hide("webhook_secret", webhook_secrets.iter().map(Secret::expose).collect::<Vec<_>>());
    block.duration("poll_interval", *poll_interval);
}

fn policy_set(set: &PolicySetConfig, block: &mut Block) {
    let PolicySetConfig {
        name: _,
        defined_at: _,
        source,
        policies_path,
        workspaces,
        projects,
        time_limit,
        opa,
        parameters,
        sensitive_parameters,
        http_hosts,
    } = set;
    match source {
        PolicySource::Directory(path) => block.path("path", Some(path)),
        PolicySource::Git { repository, path } => {
            block.git(repository);
            block.show("source.path", path);
        }
    }
    block.show("policies_path", policies_path);
    block.patterns("workspaces", workspaces);
    block.show("projects", projects);
    block.duration("time_limit", Some(*time_limit));
    block.path("opa", opa.as_ref());
    block.map("parameters", parameters);
    block.sensitive("sensitive_parameters", sensitive_parameters);
    block.show("http_hosts", http_hosts.iter().map(HttpHost::as_str).collect::<Vec<_>>());
}

fn module(module: &ModuleConfig, block: &mut Block) {
    let ModuleConfig {
        name: _,
        repository,
        path,
        exclude,
        tag_prefix,
        withdrawn_versions,
        allow_untrusted_plans,
    } = module;
    block.git(repository);
    block.show("source.path", path);
    block.show("exclude", exclude);
    block.show("tag_prefix", tag_prefix);
    block.show("withdrawn_versions", withdrawn_versions.iter().map(ToString::to_string).collect::<Vec<_>>());
    block.show("allow_untrusted_plans", allow_untrusted_plans);
}

fn project(project: &ProjectConfig, block: &mut Block) {
    let ProjectConfig { description, access, tags, variable_sets, notifications, defined_at: _ } = project;
    block.hide("description", description);
    block.access(access);
    block.tags(tags);
    block.show("variable_sets", variable_sets);
    notifications.iter().for_each(|one| block.notification(one));
}

fn variable_set(set: &VariableSetConfig, block: &mut Block) {
    let VariableSetConfig {
        description,
        global,
        priority,
        variables,
        sensitive_variables,
        environment,
        sensitive_environment,
        unlisted: _,
        defined_at: _,
    } = set;
    block.hide("description", description);
    block.show("global", global);
    block.show("priority", priority);
    block.map("variables", variables);
    block.sensitive("sensitive_variables", sensitive_variables);
    block.map("environment", environment);
    block.sensitive("sensitive_environment", sensitive_environment);
}

fn run_task(task: &RunTaskConfig, block: &mut Block) {
    let RunTaskConfig { description, enabled, url, hmac_key, global, terms, defined_at: _ } = task;
    block.hide("description", description);
    block.show("enabled", enabled);
    block.hide("url", url.expose());
    block.hide("hmac_key", hmac_key.as_ref().map(Sensitive::expose));
    block.show("global", global);
    block.terms("", terms);
}

fn workspace(workspace: &WorkspaceConfig, default_retention: &Retention, block: &mut Block) {
    let WorkspaceConfig {
        name: _,
        variable_origins: _,
        unlisted: _,
        defined_at: _,
        description,
        source,
        working_directory,
        engine,
        agent_pool,
        auto_apply,
        auto_apply_run_trigger,
        allow_destroy_plan,
        variables,
        sensitive_variables,
        environment,
        sensitive_environment,
        command_options,
        sensitive_backend_config,
        access,
        renamed_from,
        adopt,
        upstream_entries: UpstreamEntries { depends_on, run_triggers },
        depends_on: _,
        unmatched_depends_on: _,
        derived_depends_on,
        run_on_changed_outputs,
        discovery,
        run_triggers: _,
        remote_state_consumers,
        retention,
        vcs,
        schedules,
        drift_detection,
        project,
        tags,
        tag_names,
        variable_sets,
        notifications,
        run_tasks,
        hooks,
    } = workspace;
    if let Some(Discovery { label, environment, is_proposed, before: _ }) = discovery {
        block.show(DISCOVERED_BY, label);
        block.show("discovered_environment", environment);
        block.show("discovered_dependencies", derived_depends_on);
        block.show("proposed", is_proposed.then_some(true));
    }
    // List the names, so that reordering hooks counts as a change.
    block.show("hooks", hooks.iter().map(|hook| &hook.name).collect::<Vec<_>>());
    for Hook { name, when, command, time_limit, skips_pull_requests, exports_to_pull_requests } in hooks {
        block.show(&format!("hook.{name}.when"), when);
        block.hide(&format!("hook.{name}.command"), command);
        block.duration(&format!("hook.{name}.time_limit"), Some(*time_limit));
        // Omit the default, so that the stored checksums of earlier releases still match.
        if *skips_pull_requests || *exports_to_pull_requests {
            block.show(&format!("hook.{name}.pull_requests"), exports_to_pull_requests);
        }
    }
    block.show("project", project);
    block.tags(tags);
    block.show("tag_names", tag_names);
    block.show("variable_sets", variable_sets);
    notifications.iter().for_each(|one| block.notification(one));
    for AttachedTask { task, terms, defined_at: _ } in run_tasks {
        block.terms(&format!("run_task.{task}."), terms);
    }
    block.hide("description", description);
    match source {
        Some(Source::Git(git)) => block.git(git),
        Some(Source::Directory { path }) => block.path("source.path", Some(path)),
        None => {}
    }
    block.show("working_directory", working_directory);
    block.engine(engine);
    block.show("agent_pool", agent_pool);
    block.show("auto_apply", auto_apply);
    block.show("auto_apply_run_trigger", auto_apply_run_trigger);
    block.show("allow_destroy_plan", (!allow_destroy_plan).then_some(false));
    block.map("variables", variables);
    block.sensitive("sensitive_variables", sensitive_variables);
    block.map("environment", environment);
    block.sensitive("sensitive_environment", sensitive_environment);
    macro_rules! show_options {
        ($(#[$doc:meta] $name:ident: $kind:ident $reference:tt)*) => {
            let CommandOptions { $($name,)* backend_config, terragrunt } = command_options;
            $(show_options!($kind, $name);)*
            block.map("backend_config", backend_config);
            block.show("terragrunt", terragrunt.then_some(true));
        };
        (Timeout, $name:ident) => { block.duration(stringify!($name), *$name) };
        ($kind:ident, $name:ident) => { block.show(stringify!($name), $name) };
    }
    lifecycle::workspace_options!(show_options);
    block.sensitive("sensitive_backend_config", sensitive_backend_config);
    block.access(access);
    block.show("renamed_from", renamed_from);
    block.show("adopt", adopt.then_some(true));
    block.show("depends_on", depends_on);
    block.show("run_on_changed_outputs", run_on_changed_outputs.then_some(true));
    block.show("run_triggers", run_triggers);
    block.patterns("remote_state_consumers", remote_state_consumers);
    if retention != default_retention {
        block.retention(retention);
    }
    if let Some(vcs) = vcs {
        block.vcs(vcs);
    }
    for ScheduleConfig { name, schedule, run } in schedules {
        block.text(&format!("schedule.{name}.cron"), Some(schedule));
        block.show(&format!("schedule.{name}.run"), run.as_str());
    }
    if let Some(DriftConfig { schedule, ignore }) = drift_detection.as_deref() {
        block.text("drift_detection.cron", Some(schedule));
        block.show("drift_detection.ignore", ignore);
    }
}
