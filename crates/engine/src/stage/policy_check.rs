//! The policy check stage, which evaluates the workspace's policy sets in a separate process.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::time::Duration;

use config::{PolicySetConfig, PolicySource};
use executor::{Spec, Step};
use lifecycle::baseline::PolicySets;
use lifecycle::{Event, PolicyOutcome, Refresh, Stage, State};
use policy::{CheckRequest, Parameter, PolicyReport, SetRequest, SetSettings};
use runner::Ended;
use serde_json::{Map, Value, json};
use store::{Object, PolicyCheckRecord, PolicyCounts, Project, Run, RunUpdate, Settings, Source, Workspace};

use super::conclusion::{Conclusion, failed};
use super::policy_sets;
use crate::Engine;
use crate::context::Context;
use crate::logs::run_secrets::{self, Credentials};
use crate::logs::secrets;
use crate::readiness::policy_versions;
use lifecycle::StageError;
use runner::RunDir;
use runner::run_files::{open_required, read_json, write_private};

const STEP: &str = "policy-check";
/// The limit for the whole check, in case a policy engine ignores its per-policy limit.
const TIME_LIMIT: Duration = Duration::from_secs(600);
/// Address space of the checking process.
const MEMORY_LIMIT: u64 = 4 << 30;
/// The number of Sentinel policies that fit in [`MEMORY_LIMIT`] at their maximum memory use.
const MAX_THREADS: usize = 4;

/// Returns a check's share of the CPUs. Policy time limits are wall-clock, so oversubscription would cause timeouts.
fn threads(processors: usize, checks: usize) -> NonZeroUsize {
    NonZeroUsize::new((processors / checks.max(1)).min(MAX_THREADS)).unwrap_or(NonZeroUsize::MIN)
}

pub(super) async fn prepare(context: &Context, run: &Run, workspace: &Workspace) -> Result<Spec, StageError> {
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let authorizer = context.authorizer();
    let stored_json = run
        .plan
        .as_ref()
        .and_then(|plan| plan.plan_json)
        .ok_or_else(|| StageError::Permanent("there is no plan to check".to_owned()))?;
    let plan_json = context
        .store
        .blobs()
        .plaintext_file(stored_json, run_dir.plaintext_copies().join("plan.json"))
        .await?;
    let (mut sets, mut preamble) = (Vec::new(), String::new());
    // Each digest is taken before its set is read, so that an edit in between outdates the plan.
    let mut versions = PolicySets::default();
    for set in authorizer.policy_sets_of(workspace) {
        let (path, commit) = match &set.source {
            PolicySource::Directory(path) => (path.clone(), None),
            PolicySource::Git { repository, path } => {
                let (folder, commit) =
                    policy_sets::export(context, &run_dir, &set.name, &repository.reference, path).await?;
                preamble.extend(["Policy set ", &set.name, ": commit ", &commit, "\n"]);
                (folder, Some(commit))
            }
        };
        versions
            .0
            .insert(set.name.clone(), policy_versions::of_block(context, set, commit.as_deref()).await?);
        let time_limit_ms = u64::try_from(set.time_limit.as_millis()).unwrap_or(u64::MAX);
        sets.push(SetRequest { name: set.name.clone(), path, time_limit_ms, settings: set_settings(set) });
    }
    for set in authorizer.policy_sets_of_api(workspace) {
        versions.0.insert(set.to_string(), Some(policy_versions::of_stored(context, set).await?));
        sets.extend(policy_sets::materialize(context, &run_dir, set).await?);
    }
    let processors = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let (under_way, _) = context.store.waiting().await?;
    let checks = under_way.iter().filter(|other| matches!(other.entry.state, State::PolicyCheck(_))).count();
    let texts = run_secrets::texts(context, run, Credentials::NotInPlan).await?;
    let request = CheckRequest {
        format: policy::REQUEST_FORMAT,
        plan_json: plan_json.clone(),
        run: run_document(context, run, workspace).await?,
        secrets: secrets::occurring(context, texts, Some(stored_json)).await?,
        sets,
        threads: threads(processors, checks),
        report: run_dir.policy_report(),
    };
    write_private(&run_dir.policy_versions(), &versions)?;
    write_private(&run_dir.policy_request(), &request)?;
    let mut step = Step::new(STEP, context.runner.program())
        .arguments([STEP.to_owned(), run_dir.policy_request().display().to_string()]);
    step.must_write = vec![run_dir.policy_report()];
    step.time_limit = Some(TIME_LIMIT);
    step.memory_limit = Some(MEMORY_LIMIT);
    step.confinement = context.runner.confinement(&run_dir, vec![plan_json]);
    let mut spec = Spec::new(format!("{}/{}", run.id, Stage::PolicyCheck), run_dir.root());
    spec.environment = context.runner.minimal_environment();
    // OPA reads a copy of its policies from the temporary directory, so other runs must not be able to write there.
    spec.environment.insert("TMPDIR".to_owned(), run_dir.root().display().to_string());
    spec.preamble = preamble;
    spec.repeatable = true;
    spec.steps = vec![step];
    Ok(spec)
}

/// Builds the run data for policies, from the run's settings or, once it has finished, the workspace's.
pub(crate) async fn run_document(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
) -> Result<Value, store::Error> {
    let commit = match run.configuration_version {
        Some(id) => context.store.configuration_version(id).await?.commit.map(|commit| commit.sha),
        None => None,
    };
    let settings = context.settings.of_run(run).await?;
    let authorizer = context.authorizer();
    let (project, own) = (workspace.project.to_string(), workspace.id.to_string());
    let mut tags = context.store.tags([&project, &own]).await?;
    // A workspace's own value of a tag wins over that of its project.
    let all = [(project, true), (own, false)]
        .into_iter()
        .flat_map(|(owner, inherited)| {
            tags.remove(&owner)
                .unwrap_or_default()
                .into_iter()
                .map(move |(key, value)| (key, (value, inherited)))
        })
        .collect();
    let place = WorkspaceMetadata {
        organization: authorizer.organization_name(workspace.organization),
        project: context.store.object(workspace.project).await?,
        tags: all,
    };
    Ok(run_input(&place, settings.as_ref(), run, workspace, commit.as_deref()))
}

/// A workspace's organization, project and tags.
struct WorkspaceMetadata<'a> {
    organization: &'a str,
    project: Object<Project>,
    /// Each value, and whether it comes from the project.
    tags: BTreeMap<String, (String, bool)>,
}

/// Converts a config file policy set to evaluation settings.
pub fn set_settings(set: &PolicySetConfig) -> SetSettings {
    let plain = set
        .parameters
        .iter()
        .map(|(name, value)| (name.clone(), Parameter { value: value.clone(), sensitive: false }));
    let sensitive = set
        .sensitive_parameters
        .iter()
        .map(|(name, value)| (name.clone(), Parameter { value: value.expose().clone(), sensitive: true }));
    SetSettings {
        policies_path: set.policies_path.clone(),
        http_hosts: set.http_hosts.iter().map(|host| host.as_str().to_owned()).collect(),
        parameters: plain.chain(sensitive).collect(),
        forbids_override: false,
        opa: set.opa.clone(),
    }
}

/// Builds Rego's `input.run` and the data for Sentinel's `tfrun` (docs/reference/sentinel.md, "Run data").
///
/// Omits `cost_estimate`, because cost estimation is not supported.
fn run_input(
    place: &WorkspaceMetadata<'_>,
    settings: Option<&Settings>,
    run: &Run,
    workspace: &Workspace,
    commit: Option<&str>,
) -> Value {
    // Policies ask whether these are null, not whether they are empty.
    let some = |addresses: &[String]| (!addresses.is_empty()).then(|| addresses.to_vec());
    let plan = &run.options.plan;
    let bindings = place
        .tags
        .iter()
        .map(|(key, (value, inherited))| json!({ "key": key, "value": value, "inherited": inherited }));
    let git = settings.and_then(|settings| match &settings.source {
        Some(Source::Git { url, reference }) => Some((url, reference)),
        Some(Source::Directory { .. }) | None => None,
    });
    json!({
        "id": run.id,
        "created_at": run.created_at,
        "created_by": run.created_by,
        "message": run.options.message,
        "commit_sha": commit,
        "is_destroy": run.facts.destroy,
        // A policy that demands a refresh must not pass one that it does not know of.
        "refresh": run.refresh().is_full(),
        "minimal_refresh": run.refresh() == Refresh::Minimal,
        "refresh_only": plan.refresh_only,
        "replace_addrs": some(&plan.replace_addrs),
        "speculative": run.facts.plan_only,
        "target_addrs": some(&plan.target_addrs),
        "exclude_addrs": some(&run.options.exclude_addrs),
        "variables": variables_input(settings, run),
        "project": { "id": place.project.id, "name": place.project.name() },
        "organization": { "name": place.organization },
        "workspace": {
            "id": workspace.id,
            "name": workspace.name,
            "created_at": workspace.created_at,
            "description": settings.and_then(|settings| settings.description.clone()),
            "execution_mode": if run.facts.on_agent { "agent" } else { "remote" },
            "auto_apply": settings.is_some_and(|settings| settings.auto_apply),
            "tags": place.tags.keys().collect::<Vec<_>>(),
            "tag_bindings": bindings.collect::<Vec<_>>(),
            "working_directory": settings.map_or("", |settings| &settings.working_directory),
            "vcs_repo": git.map(|(url, reference)| {
                // The identifier of a workspace in the config file is its URL, which existing policies compare.
                let repository = settings.and_then(|settings| settings.vcs_repo.as_ref());
                let identifier = repository.map_or_else(|| text::url::without_login(url), |repository| repository.identifier.clone());
                json!({
                    "identifier": identifier,
                    "display_identifier": identifier,
                    "branch": reference,
                    "ingress_submodules": repository.is_none_or(|repository| repository.ingress_submodules),
                })
            }),
        },
    })
}

/// The run's variables by name, without their values: policies find those in the plan.
fn variables_input(settings: Option<&Settings>, run: &Run) -> Map<String, Value> {
    let variable = |category: &'static str, sensitive: bool| {
        move |name: &String| (name.clone(), json!({ "category": category, "sensitive": sensitive }))
    };
    let mut variables = Map::new();
    if let Some(settings) = settings {
        // A Terraform variable shadows an environment variable of the same name.
        variables.extend(settings.environment.keys().map(variable("env", false)));
        variables.extend(settings.sensitive_environment.keys().map(variable("env", true)));
        variables.extend(settings.variables.keys().map(variable("terraform", false)));
        variables.extend(settings.sensitive_variables.keys().map(variable("terraform", true)));
    }
    for own in &run.options.variable_names {
        // A run's own value for a sensitive variable is no less sensitive.
        variables
            .entry(own)
            .and_modify(|known| known["category"] = "terraform".into())
            .or_insert_with(|| variable("terraform", false)(own).1);
    }
    variables
}

pub(super) async fn conclude(context: &Context, run: &Run, ended: &Ended) -> Result<Conclusion, StageError> {
    if let Some(failure) = ended.failure() {
        let conclusion = failed(Stage::PolicyCheck, failure);
        return Ok(match super::failure::message(ended, run) {
            Some(_) => conclusion,
            None => Conclusion { why: None, update: RunUpdate::default(), ..conclusion },
        });
    }
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let path = run_dir.policy_report();
    let report = match PolicyReport::read(&path) {
        Ok(report) => report,
        Err(error) => return Ok(failed(Stage::PolicyCheck, error.to_string())),
    };
    open_required(&path)?;
    let blob = context.store.blobs().adopt_file(path).await?;
    let outcome = match report.outcome {
        policy::PolicyOutcome::Passed => PolicyOutcome::Passed,
        policy::PolicyOutcome::SoftFailed => PolicyOutcome::SoftFailed,
        policy::PolicyOutcome::HardFailed => PolicyOutcome::HardFailed,
    };
    let why = failure_summary(&report);
    let mut plan = run.plan.clone();
    // A check that an earlier release began has no digests, and its plan names the sets.
    if let Some(basis) = plan.as_mut().and_then(|plan| plan.basis.as_mut())
        && let Some(versions) = read_json(&run_dir.policy_versions())?
    {
        basis.policy_sets = Some(versions);
    }
    let update = RunUpdate {
        plan,
        policy: Some(PolicyCheckRecord {
            outcome,
            report: blob.digest,
            counts: PolicyCounts {
                passed: report.counts.passed,
                hard_failed: report.counts.hard_failed,
                soft_failed: report.counts.soft_failed,
                advisory_failed: report.counts.advisory_failed,
            },
        }),
        failure: why.clone().filter(|_| outcome == PolicyOutcome::HardFailed).map(Into::into),
        ..RunUpdate::default()
    };
    Ok(Conclusion { event: Event::PolicyCheckEnded(outcome), why, update })
}

/// Lists the failed policies for the journal, or returns `None` if all passed.
fn failure_summary(report: &PolicyReport) -> Option<String> {
    let mut failed = Vec::new();
    for set in &report.sets {
        if let Some(error) = &set.error {
            failed.push(format!("policy set {} can't be loaded: {error}", set.name));
        }
        for policy in set.policies.iter().filter(|policy| !policy.verdict.is_passed()) {
            failed.push(format!("policy {}/{} failed ({})", set.name, policy.name, policy.level.as_str()));
        }
    }
    (!failed.is_empty()).then(|| failed.join("; "))
}

impl Engine {
    /// Returns the run data that policies see as `tfrun` and `input.run`.
    pub async fn run_document(
        &self,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<serde_json::Value, crate::Refusal> {
        Ok(run_document(&self.context, run, workspace).await?)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn checks_share_cpus_with_minimum_of_one() {
        for (processors, checks, threads) in
            [(2, 1, 2), (2, 2, 1), (2, 4, 1), (8, 3, 2), (64, 1, 4), (2, 0, 2)]
        {
            assert_eq!(super::threads(processors, checks).get(), threads, "{checks} on {processors}");
        }
    }
}
