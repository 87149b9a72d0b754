//! Config file workspace settings that have no equivalent in the Terraform Enterprise API.

use config::{VcsConfig, WorkspaceConfig};
use lifecycle::Refresh;
use store::Origin;
use wire::{FileSetting, FileSettings};

use super::workspace_access::describe;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnWorkspace, Plain};

pub(super) async fn show(
    OnWorkspace { reader, workspace, .. }: OnWorkspace,
    _: AuthorizedRequest,
) -> Result<Plain<FileSettings>> {
    let config = reader.api.engine().config();
    let is_in_file = workspace.origin == Origin::ConfigFile && workspace.removed_at.is_none();
    let Some(block) = config.workspaces.get(&workspace.name).filter(|_| is_in_file) else {
        return Ok(Plain(FileSettings::default()));
    };
    // A command is left out, because it can contain a credential.
    let hooks = block.hooks.iter().map(|hook| {
        let scope = if hook.skips_pull_requests { ", except in pull requests" } else { "" };
        setting(
            &hook.name,
            format!("{}, for up to {}{scope}", hook.when.as_str(), text::time::took(hook.time_limit)),
        )
    });
    Ok(Plain(FileSettings {
        teams: block
            .access
            .iter()
            .map(|(team, level)| setting(team, describe(level.permissions_in_file())))
            .collect(),
        hooks: hooks.collect(),
        vcs: block.vcs.as_deref().map(vcs).unwrap_or_default(),
        schedules: schedules(block),
    }))
}

fn setting(name: &str, value: impl std::fmt::Display) -> FileSetting {
    FileSetting { name: name.to_owned(), value: value.to_string() }
}

fn vcs(
    VcsConfig { push, tags, paths, auto_apply_reviewed, supersede, pull_requests }: &VcsConfig,
) -> Vec<FileSetting> {
    let mut all = vec![
        setting("push", push),
        setting("tags", tags.as_ref().map(ToString::to_string).unwrap_or_default()),
        setting("paths", paths.as_slice().join(", ")),
        setting("auto_apply_reviewed", auto_apply_reviewed),
        setting("supersede", supersede),
        setting("pull_requests", pull_requests.is_some()),
    ];
    if let Some(of) = pull_requests {
        let environment = of
            .environment
            .as_ref()
            .map(|(plain, sensitive)| Vec::from_iter(plain.keys().chain(sensitive.keys())));
        all.extend([
            setting("pull_requests.drafts", of.drafts),
            setting(
                "pull_requests.forks",
                if of.approve_forks { "planned after approval" } else { "never planned" },
            ),
            setting("pull_requests.untrusted_authors", of.untrusted_authors.join(", ")),
            setting("pull_requests.untrusted_branches", of.untrusted_branches.join(", ")),
            setting("pull_requests.comment", of.comment.setting()),
            setting("pull_requests.apply", if of.takes_commands { "after_merge" } else { "" }),
            setting("pull_requests.cancel_outdated", of.cancel_outdated),
            setting(
                "pull_requests.refresh",
                match of.refresh {
                    Refresh::Full => "",
                    Refresh::Minimal => "minimal",
                    Refresh::Skipped => "false",
                },
            ),
            setting(
                "pull_requests.environment",
                environment.map_or_else(|| "the workspace's".to_owned(), |names| format!("only {names:?}")),
            ),
        ]);
    }
    all.retain(|setting| !setting.value.is_empty());
    all
}

fn schedules(block: &WorkspaceConfig) -> Vec<FileSetting> {
    let runs = block
        .schedules
        .iter()
        .map(|one| setting(&one.name, format!("{} at {}", one.run.as_str(), one.schedule)));
    runs.chain(block.drift_detection.iter().map(|drift| setting("drift_detection", &drift.schedule)))
        .collect()
}
