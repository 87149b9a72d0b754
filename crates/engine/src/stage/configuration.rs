//! Selects a run's configuration, and stores it once fetched.

use executor::{ExecutionResult, Outcome};
use lifecycle::StageError;
use lifecycle::id::ConfigurationVersionId;
use runner::RunDir;
use runner::checkouts::Base;
use runner::job::{Checkout, CheckoutSource};
use runner::run_files::{open_optional, read_json, write_private};
use runner::steps::FETCH;
use source_fetch::{DetectedStorage, FetchReport, FetchRequest, GitRef, Invocation, Mirrored};
use store::{
    Commit, ConfigurationPurpose, ConfigurationResult, NewConfigurationVersion, Run, Settings, Source,
    StateStorage, Workspace,
};
use vcs_types::GitName;

use super::checkouts::pool;
use crate::context::Context;
use crate::repositories::mirror_path;
use crate::repositories::sources::clone_url;
use crate::revisions;
use crate::state::terraform_workspace;

/// Builds the fetch request, and records the plan's prior state version in [`RunDir::planned_on`].
pub(super) async fn fetch_request(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    settings: &Settings,
) -> Result<Checkout, StageError> {
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let dialect = context.runner.programs().expected(&settings.engine, context.runner.host()).await.dialect();
    let (options, secrets) = (&settings.command_options, &settings.sensitive_backend_config);
    let path = options.backend_config.get("path").or_else(|| secrets.get("path"));
    let scratch = run_dir.plaintext_copies().join("last-applied");
    let invocation = Invocation {
        dialect,
        terraform_workspace: terraform_workspace::choose(
            &context.store,
            run,
            workspace,
            settings,
            dialect,
            &scratch,
        )
        .await?,
        terragrunt: options.terragrunt,
        var_files: options.var_files.clone(),
        backend_config_files: options.backend_config_files.clone(),
        has_backend_config: !options.backend_config.is_empty() || !secrets.is_empty(),
        backend_path_is_absolute: path.map(|path| path.as_str().is_some_and(|path| path.starts_with('/'))),
        mirrored: run.options.commit.as_ref().filter(|_| run.configuration_version.is_none()).map(|commit| {
            Mirrored {
                path: mirror_path(&context.data_dir, &commit.repository),
                git_ref: match commit.reference.clone() {
                    GitName::Branch(name) => GitRef::Branch(name),
                    GitName::Tag(name) => GitRef::Tag(name),
                },
            }
        }),
        skip_submodules: settings.vcs_repo.as_ref().is_some_and(|repository| !repository.ingress_submodules),
        ..Invocation::default()
    };
    let state = context.store.current_state(workspace.id).await?;
    write_private(&run_dir.planned_on(), &state.as_ref().map(|version| version.id))?;
    Ok(Checkout {
        source: source(context, run, workspace, settings).await?,
        working_directory: settings.working_directory.clone(),
        state: state.map(|version| version.digest.to_string()),
        workspace: workspace.name.clone(),
        kept: workspace.state_storage.as_ref().map(state_location),
        allow_new_state: run.options.allow_new_state,
        limits: context.configuration_limits(),
        invocation,
    })
}

fn state_location(storage: &StateStorage) -> DetectedStorage {
    match storage {
        StateStorage::Daemon => DetectedStorage::ByDaemon,
        StateStorage::Backend(kind) => DetectedStorage::ByBackend { kind: kind.clone() },
    }
}

/// Where the configuration comes from: an upload that the run was queued with, or else the workspace's source.
async fn source(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    settings: &Settings,
) -> Result<CheckoutSource, StageError> {
    if let Some(id) = run.configuration_version {
        let version = context.store.configuration_version(id).await?;
        let digest = version
            .digest()
            .ok_or_else(|| StageError::Permanent(format!("configuration version {id} has no content")))?;
        return Ok(match revisions::read(context.store.records(), digest).await? {
            Some(revision) => {
                CheckoutSource::Revision(Base { pool: pool(context, run, workspace, settings), revision })
            }
            None => CheckoutSource::Upload(digest.to_string()),
        });
    }
    let source = match &settings.source {
        Some(Source::Directory { path }) => source_fetch::Source::Directory { path: path.clone() },
        Some(Source::Git { url, reference }) => {
            let pinned = run.options.commit.as_ref();
            let reference = match pinned {
                Some(commit) => context.repositories.commit_to_plan(commit).await?,
                None => reference.clone(),
            };
            let url =
                clone_url(&context.repositories, run.workspace, url, &reference, pinned.map(Box::as_ref))
                    .await?;
            source_fetch::Source::Git { url, reference }
        }
        None => {
            let why = "the workspace has no source: queue the run with a configuration version";
            return Err(StageError::Permanent(why.to_owned()));
        }
    };
    let stored = context.recent_parts.of(&source, context.now());
    Ok(CheckoutSource::Workspace { source, pool: pool(context, run, workspace, settings), stored })
}

/// Stores the fetched configuration as a configuration version. Idempotent, because its ID derives from the run's.
pub(super) async fn store_configuration(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    run_dir: &RunDir,
    ended: Option<&ExecutionResult>,
) -> Result<Option<ConfigurationVersionId>, StageError> {
    if run.configuration_version.is_some() {
        return Ok(None);
    }
    let report: Option<FetchReport> = read_json(&run_dir.fetch_report())?;
    let id: ConfigurationVersionId = run.id.sibling();
    let mut parts = Vec::new();
    let result = match (&report, ended) {
        (Some(report), _) if open_optional(&run_dir.archive())?.is_some() => {
            let blob = context.store.blobs().adopt_file(run_dir.archive()).await?;
            let request: Option<FetchRequest> = read_json(&run_dir.fetch_request())?;
            if let Some(revision) = read_json(&run_dir.revision())? {
                let missing =
                    || StageError::Permanent("the fetch's request is missing; start a new run".to_owned());
                let request = request.as_ref().ok_or_else(missing)?;
                let (blobs, now) = (context.store.blobs(), context.now());
                parts = context.recent_parts.store(blobs, run_dir, &request.source, revision, now).await?;
            }
            ConfigurationResult::Uploaded {
                digest: blob.digest,
                size: blob.size,
                commit: report.commit.as_ref().map(|commit| record_commit(commit, run, request.as_ref())),
            }
        }
        (None, Some(result)) => match &result.outcome {
            Outcome::Failed { step, why } if step == FETCH => {
                ConfigurationResult::Errored { message: why.clone() }
            }
            _ => return Ok(None),
        },
        _ => return Ok(None),
    };
    let new = NewConfigurationVersion {
        id,
        workspace: workspace.id,
        source: "tfe-api".to_owned(),
        purpose: ConfigurationPurpose { speculative: run.facts.plan_only, ..ConfigurationPurpose::default() },
        created_at: context.now(),
        created_by: None,
    };
    context.store.put_configuration_in_parts(new, result, parts, context.now()).await?;
    Ok(Some(id))
}

fn record_commit(commit: &source_fetch::Commit, run: &Run, request: Option<&FetchRequest>) -> Commit {
    let (url, reference) = match (&run.options.commit, request.map(|request| &request.source)) {
        (Some(pinned), _) => (pinned.url.clone(), pinned.reference.as_str().to_owned()),
        (None, Some(source_fetch::Source::Git { url, reference, .. })) => (url.clone(), reference.clone()),
        _ => Default::default(),
    };
    Commit {
        // A merge result is not on the forge.
        sha: run.options.commit.as_ref().map_or(&commit.sha, |pinned| &pinned.sha).clone(),
        reference,
        url: text::url::without_login(&url),
        message: commit.message.clone(),
        author: commit.author.clone(),
        pinned: run.options.commit.clone(),
    }
}
