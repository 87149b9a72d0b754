//! Puts a run's configuration into its working directory, and records it.

use executor::{ExecutionResult, Outcome, Step};
use lifecycle::id::ConfigurationVersionId;
use source::{Dialect, GitRef, Invocation, Mirrored, StateKept, TakeReport, TakeRequest};
use store::{
    Commit, ConfigurationPurpose, ConfigurationResult, NewConfigurationVersion, Run, Settings, Source,
    StateKeeper, Workspace,
};
use vcs::GitName;

use super::{admission, confinement, environment};
use crate::automation::remote::mirror_path;
use crate::automation::sources::clone_url;
use crate::context::Context;
use crate::place::Place;
use crate::run_files::{StageError, open_own, read_json, write_private};
use crate::state::terraform_workspace;
use crate::{RunDir, state_keeper};

pub(super) const TAKE: &str = "take-configuration";

pub(super) async fn take_request(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    settings: &Settings,
    run_dir: &RunDir,
    place: &Place,
    dialect: Dialect,
) -> Result<TakeRequest, StageError> {
    let (options, secrets) = (&settings.command_options, &settings.sensitive_backend_config);
    let path = options.backend_config.get("path").or_else(|| secrets.get("path"));
    let scratch = run_dir.copies().join("last-applied");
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
        var_files: options.var_files.clone(),
        backend_config_files: options.backend_config_files.clone(),
        has_backend_config: !options.backend_config.is_empty() || !secrets.is_empty(),
        backend_path_is_absolute: path.map(|path| path.as_str().is_some_and(|path| path.starts_with('/'))),
        no_modules_marker: Some(run_dir.no_modules_marker()),
        no_backend_marker: Some(run_dir.no_backend_marker()),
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
    };
    Ok(TakeRequest {
        format: source::FORMAT,
        source: source(context, run, settings, run_dir).await?,
        working_directory: settings.working_directory.clone(),
        work: place.directory().to_owned(),
        scratch: run_dir.root().to_owned(),
        archive: run.configuration_version.is_none().then(|| run_dir.archive()),
        state: state_keeper::current(context, workspace, run_dir).await?,
        workspace: workspace.name.clone(),
        kept: workspace.state_keeper.as_ref().map(kept),
        allow_new_state: run.options.allow_new_state,
        report: run_dir.take_report(),
        leave_out: confinement::hidden_files(context),
        limits: context.configuration_limits(),
        invocation,
    })
}

fn kept(keeper: &StateKeeper) -> StateKept {
    match keeper {
        StateKeeper::Daemon => StateKept::ByDaemon,
        StateKeeper::Backend(kind) => StateKept::ByBackend { kind: kind.clone() },
    }
}

pub(super) fn take(
    context: &Context,
    run_dir: &RunDir,
    place: &Place,
    request: &TakeRequest,
    settings: &Settings,
) -> Result<Step, StageError> {
    write_private(&run_dir.take_request(), request)?;
    let mut environment = environment::of_source(context, run_dir, settings)?;
    admission::to_repositories(run_dir, settings, &mut environment)?;
    let arguments = [TAKE.to_owned(), run_dir.take_request().display().to_string()];
    let mut take = Step::new(TAKE, &context.program).arguments(arguments);
    take.must_write = vec![run_dir.take_report()];
    // the configuration comes into its directory only now
    take.working_dir = Some(run_dir.root().to_owned());
    let archive = match &request.source {
        source::Source::Archive { path } => Some(path.clone()),
        source::Source::Directory { .. } | source::Source::Git { .. } => None,
    };
    let agent = confinement::ssh_agent(&environment);
    let mirror = request
        .invocation
        .mirrored
        .as_ref()
        .map(|mirrored| mirrored.path.clone())
        .filter(|path| path.exists());
    let visible = request.state.iter().cloned().chain(archive).chain(mirror).chain(agent).collect();
    take.confinement = confinement::of_our_own(context, run_dir, Some(place), visible);
    take.environment = Some(environment);
    Ok(take)
}

/// Where the configuration comes from: an upload that the run was queued with, or else the workspace's source.
async fn source(
    context: &Context,
    run: &Run,
    settings: &Settings,
    run_dir: &RunDir,
) -> Result<source::Source, StageError> {
    if let Some(id) = run.configuration_version {
        let version = context.store.configuration_version(id).await?;
        let digest = version
            .digest()
            .ok_or_else(|| StageError::Impossible(format!("configuration version {id} has no content")))?;
        let path =
            context.store.blobs().in_clear(digest, run_dir.copies().join("configuration.tar.gz")).await?;
        return Ok(source::Source::Archive { path });
    }
    match &settings.source {
        Some(Source::Directory { path }) => Ok(source::Source::Directory { path: path.clone() }),
        Some(Source::Git { url, reference }) => {
            let pinned = run.options.commit.as_ref();
            let url = clone_url(context, run.workspace, url, pinned.is_some()).await?;
            Ok(source::Source::Git { url, reference: pinned.map_or(reference, |commit| &commit.sha).clone() })
        }
        None => Err(StageError::Impossible(
            "the workspace has no source: queue the run with a configuration version".to_owned(),
        )),
    }
}

/// Keeps what was taken, for the record. Its id follows from the run's, so that doing it again changes nothing.
pub(super) async fn keep_configuration(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    run_dir: &RunDir,
    ended: Option<&ExecutionResult>,
) -> Result<Option<ConfigurationVersionId>, StageError> {
    if run.configuration_version.is_some() {
        return Ok(None);
    }
    let report: Option<TakeReport> = read_json(&run_dir.take_report())?;
    let id: ConfigurationVersionId = run.id.sibling();
    let result = match (&report, ended) {
        (Some(report), _) if open_own(&run_dir.archive())?.is_some() => {
            let blob = context.store.blobs().adopt_file(run_dir.archive()).await?;
            let request: Option<TakeRequest> = read_json(&run_dir.take_request())?;
            ConfigurationResult::Uploaded {
                digest: blob.digest,
                size: blob.size,
                commit: report.commit.as_ref().map(|commit| record_commit(commit, run, request.as_ref())),
            }
        }
        (None, Some(result)) => match &result.outcome {
            Outcome::Failed { step, why } if step == TAKE => {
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
    context.store.keep_configuration_version(new, result, context.now()).await?;
    Ok(Some(id))
}

fn record_commit(commit: &source::Commit, run: &Run, request: Option<&TakeRequest>) -> Commit {
    let (url, reference) = match (&run.options.commit, request.map(|request| &request.source)) {
        (Some(pinned), _) => (pinned.url.clone(), pinned.reference.as_str().to_owned()),
        (None, Some(source::Source::Git { url, reference, .. })) => (url.clone(), reference.clone()),
        _ => Default::default(),
    };
    Commit {
        sha: commit.sha.clone(),
        reference,
        url: source::without_credentials(&url),
        message: commit.message.clone(),
        author: commit.author.clone(),
        pinned: run.options.commit.clone(),
    }
}
