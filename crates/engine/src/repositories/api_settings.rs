//! The VCS settings of a workspace that is managed through the API.

use change_impact::Root;
use config::PullRequestConfig;
use serde_json::Value;
use store::{Settings, VcsRepo, Workspace};
use vcs_types::{PathPatterns, TagFilter};

use super::watched::{OnPush, Watch};
use crate::Refusal;

/// Checks the patterns that decide which pushes start runs.
///
/// # Errors
/// [`Refusal::Invalid`] with the attribute.
pub fn check_trigger_settings(settings: &Settings) -> Result<(), Refusal> {
    let Some(repository) = &settings.vcs_repo else { return Ok(()) };
    patterns(settings).and(tags(repository)).map(drop)
}

fn patterns(settings: &Settings) -> Result<PathPatterns, Refusal> {
    let texts = |name: &str| {
        settings.notes.get(name).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
    };
    let all = texts("trigger-prefixes")
        .map(PathPatterns::escape)
        .chain(texts("trigger-patterns").map(str::to_owned));
    PathPatterns::new(all.collect()).map_err(|error| Refusal::Invalid {
        pointer: "/data/attributes/trigger-patterns",
        detail: format!("invalid trigger pattern or prefix: {error}"),
    })
}

fn tags(repository: &VcsRepo) -> Result<Option<TagFilter>, Refusal> {
    repository.tags_regex.as_deref().map(TagFilter::regex).transpose().map_err(|error| Refusal::Invalid {
        pointer: "/data/attributes/vcs-repo/tags-regex",
        detail: format!("invalid tags-regex: {error}"),
    })
}

pub(super) fn watch(
    workspace: &Workspace,
    settings: &Settings,
    repository: &VcsRepo,
    url: &str,
) -> Result<Watch, Refusal> {
    let flag = |name: &str, default| settings.notes.get(name).and_then(Value::as_bool).unwrap_or(default);
    let root = Root {
        directory: settings.working_directory.clone(),
        files: settings.command_options.files(),
        patterns: patterns(settings)?,
        variables: None,
    };
    Ok(Watch {
        workspace: workspace.id,
        name: workspace.name.clone(),
        url: url.to_owned(),
        reference: repository.reference(),
        tags: tags(repository)?,
        push: if flag("queue-all-runs", false) { OnPush::FromCreation } else { OnPush::AfterFirstRun },
        supersede: true,
        root: flag("file-triggers-enabled", true).then_some(root),
        pull_requests: flag("speculative-enabled", true).then(PullRequestConfig::default),
        overrides_features: None,
        discovery: None,
    })
}
