//! Decides which plans may download modules with a GitHub App's read-only token (docs/guides/forges.md, "Git credentials").

use config::PullRequestConfig;
use lifecycle::StageError;
use lifecycle::queue::Fetch;
use runner::job::{LoginScope, ModuleLogin};
use store::{PinnedCommit, Run, Settings, Source};
use vcs_types::Credentials;

use crate::context::Context;
use crate::repositories::Error;
use crate::repositories::sources::{self, Connected};
use crate::state::terraform_workspace::{is_from_source, reused_source};

/// Why a run gets no token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Withheld {
    /// Any other credential of a connection can write.
    NoApp,
    /// Terragrunt downloads in a step that runs the repository's code.
    Terragrunt,
    /// Whoever may queue a plan could name any repository.
    Upload,
    Untrusted,
}

/// The code that a run with a token plans.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Code<'a> {
    /// The workspace's ref, at this commit if that is known.
    Merged(Option<&'a str>),
    /// A pull request or a working tree, on top of this commit of its target branch.
    Proposed(&'a str),
}

/// What [`decide`] knows about a run.
#[derive(Clone, Copy)]
struct Facts<'a> {
    has_app: bool,
    is_terragrunt: bool,
    is_upload: bool,
    commit: Option<&'a PinnedCommit>,
}

fn decide<'a>(facts: Facts<'a>, pull_requests: Option<&PullRequestConfig>) -> Result<Code<'a>, Withheld> {
    match facts.commit {
        _ if !facts.has_app => Err(Withheld::NoApp),
        _ if facts.is_terragrunt => Err(Withheld::Terragrunt),
        _ if facts.is_upload => Err(Withheld::Upload),
        Some(commit) if commit.is_unmerged() => {
            let is_trusted = watcher_rules::needs_no_approval(commit, pull_requests);
            let merge = commit.merge.as_ref().filter(|_| is_trusted).ok_or(Withheld::Untrusted)?;
            Ok(Code::Proposed(&merge.base))
        }
        commit => Ok(Code::Merged(commit.map(|commit| commit.sha.as_str()))),
    }
}

/// The run's repository, and the decision about its code.
async fn examine<'r>(
    context: &Context,
    run: &'r Run,
    settings: &Settings,
) -> Result<Result<(Connected, Code<'r>), Withheld>, StageError> {
    let connected = match settings.source {
        Some(Source::Git { .. }) => sources::connected(&context.repositories, run.workspace).await?,
        _ => None,
    };
    let Some(connected) = connected else { return Ok(Err(Withheld::NoApp)) };
    let facts = Facts {
        has_app: matches!(connected.link.connection.credentials, Credentials::App(_)),
        is_terragrunt: settings.command_options.terragrunt,
        is_upload: !is_from_source(run) && reused_source(&context.store, run).await?.is_none(),
        commit: run.options.commit.as_deref(),
    };
    let code = decide(facts, connected.pull_requests.as_ref());
    Ok(code.map(|code| (connected, code)))
}

/// The token for the plan's modules, if it may have one and can need one. A failure to obtain it is only added to `notes`,
/// because the run may have credentials of its own.
pub(super) async fn offer(
    context: &Context,
    run: &Run,
    settings: &Settings,
    notes: &mut String,
) -> Result<Option<ModuleLogin>, StageError> {
    if run.entry().fetch == Fetch::Done && context.runner.run_dir(run.id).no_modules_marker().exists() {
        return Ok(None);
    }
    let Ok((connected, code)) = examine(context, run, settings).await? else { return Ok(None) };
    Ok(login(context, &connected, code).await.unwrap_or_else(|error| {
        let error = text::escaped(&error.to_string());
        *notes += &format!("Warning: cannot get the GitHub App's token for modules: {error}\n");
        None
    }))
}

async fn login(
    context: &Context,
    connected: &Connected,
    code: Code<'_>,
) -> Result<Option<ModuleLogin>, Error> {
    let link = &connected.link;
    let scope = LoginScope::new(link.connection.site.url.as_str(), &link.identifier);
    let calls = &context.repositories.called;
    let scope = match (code, connected.mirror.as_deref()) {
        (Code::Proposed(_), None) => None,
        (Code::Proposed(base), Some(mirror)) => {
            let called = calls.of(mirror, base, &scope).await?;
            (!called.repositories.is_empty()).then(|| scope.limited_to(called.repositories.clone()))
        }
        (Code::Merged(Some(commit)), Some(mirror)) => {
            // A commit that the mirror lacks may call anything.
            let called = calls.of(mirror, commit, &scope).await.ok();
            called
                .is_none_or(|called| called.has_submodules || !called.repositories.is_empty())
                .then_some(scope)
        }
        (Code::Merged(_), _) => Some(scope),
    };
    let Some(scope) = scope else { return Ok(None) };
    Ok(Some(ModuleLogin { url: connected.url_for_modules().await?, scope }))
}

/// What to do after git found no credentials for a module.
pub(super) async fn advice(context: &Context, run: &Run, settings: &Settings) -> Option<String> {
    let cause = match examine(context, run, settings).await.ok()?.map(|(_, code)| code) {
        Err(Withheld::NoApp) => "A connection's token is used for modules only if it is a GitHub App's.",
        Err(Withheld::Terragrunt) => "Terragrunt units do not get the GitHub App's token.",
        Err(Withheld::Upload) => "Uploaded configurations do not get the GitHub App's token.",
        Err(Withheld::Untrusted) => "Untrusted pull requests do not get the GitHub App's token.",
        Ok(Code::Proposed(_)) => {
            "For unmerged code, the GitHub App reads only repositories that the target branch already calls, so a new one \
             works after the merge."
        }
        Ok(Code::Merged(_)) => {
            "The GitHub App reads only repositories on which it is installed, and only modules that the module cache \
             supports."
        }
    };
    Some(format!(
        "Git has no credentials for a module's repository. {cause} To download it in this run, add a git credential helper, \
         or use SSH (docs/guides/forges.md, \"Git credentials\")."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_needs_an_app_and_code_from_the_repository() {
        let facts = Facts { has_app: true, is_terragrunt: false, is_upload: false, commit: None };
        for (facts, expected) in [
            (facts, Ok(Code::Merged(None))),
            (Facts { has_app: false, ..facts }, Err(Withheld::NoApp)),
            (Facts { is_terragrunt: true, ..facts }, Err(Withheld::Terragrunt)),
            (Facts { is_upload: true, ..facts }, Err(Withheld::Upload)),
        ] {
            assert_eq!(decide(facts, None), expected);
        }
    }

    #[test]
    fn working_tree_reads_only_what_its_target_branch_calls() {
        let commit: PinnedCommit = serde_json::from_value(serde_json::json!({
            "sha": "head", "reference": { "branch": "working tree" }, "repository": "", "url": "",
            "cause": { "working-tree": { "edits": "0".repeat(64) } },
            "merge": { "base": "base", "commit": "head", "is-on-branch": false, "is-approved": false },
        }))
        .unwrap();
        let facts = Facts { has_app: true, is_terragrunt: false, is_upload: false, commit: Some(&commit) };
        assert_eq!(decide(facts, None), Ok(Code::Proposed("base")));
    }
}
