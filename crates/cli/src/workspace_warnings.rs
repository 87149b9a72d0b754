//! What is wrong with workspaces, apart from their runs.

use std::collections::HashMap;

use client::{ClientError, Workspace};
use jiff::Timestamp;
use wire::{AutoApplyPause, BranchStatus, Interruption, WorkspaceNotice, WorkspaceStatus};

use super::context::Context;
use super::{terminal, time};

/// The statuses of all visible workspaces, and the details behind them.
pub(crate) struct Warnings {
    notices: Vec<WorkspaceNotice>,
    interruptions: Vec<Interruption>,
    pauses: Vec<AutoApplyPause>,
    branches: Vec<BranchStatus>,
    statuses: HashMap<String, WorkspaceStatus>,
}

impl Warnings {
    pub(crate) async fn load(Context { client, output }: &Context) -> Result<Self, ClientError> {
        // Text has the flags instead.
        let pauses = async { if output.json { client.auto_apply_pauses().await } else { Ok(Vec::new()) } };
        let (notices, interruptions, pauses, branches, statuses) = tokio::try_join!(
            client.workspace_notices(),
            client.interruptions(),
            pauses,
            client.branch_statuses(None),
            client.workspace_statuses()
        )?;
        let statuses = statuses.into_iter().map(|status| (status.workspace.clone(), status)).collect();
        Ok(Self { notices, interruptions, pauses, branches, statuses })
    }

    pub(crate) fn status(&self, workspace: &str) -> Option<&WorkspaceStatus> {
        self.statuses.get(workspace)
    }

    pub(crate) fn notice(&self, workspace: &str) -> Option<&WorkspaceNotice> {
        self.notices.iter().find(|notice| notice.id == workspace)
    }

    pub(crate) fn interruption(&self, workspace: &str) -> Option<&Interruption> {
        self.interruptions.iter().find(|one| one.affects(workspace))
    }

    pub(crate) fn pause(&self, workspace: &str) -> Option<&AutoApplyPause> {
        self.pauses.iter().find(|pause| pause.workspace == workspace)
    }

    pub(crate) fn branch(&self, workspace: &str) -> Option<&BranchStatus> {
        self.branches.iter().find(|branch| branch.workspace == workspace)
    }

    /// What follows a workspace's name in a list.
    pub(crate) fn label(&self, workspace: &str) -> String {
        let labels = self.status(workspace).map(|status| status.labels.join(", ")).unwrap_or_default();
        if labels.is_empty() { labels } else { format!(" ({})", terminal::line(&labels)) }
    }

    /// The warnings for a list. Workspaces that share an interruption share a warning.
    pub(crate) fn about(&self, listed: &[Workspace], now: Timestamp) -> Vec<String> {
        let notices = self.notices.iter().filter(|notice| listed.iter().any(|one| one.id == notice.id));
        let interruptions = self.interruptions.iter().filter_map(|interruption| {
            match Vec::from_iter(listed.iter().filter(|one| interruption.affects(&one.id))).as_slice() {
                [] => None,
                [one] => Some(describe(interruption, &one.name, now)),
                many => Some(describe(interruption, &text::count(many.len(), "workspace"), now)),
            }
        });
        notices.map(|notice| notice.message.clone()).chain(interruptions).collect()
    }
}

pub(crate) fn describe(interruption: &Interruption, affected: &str, now: Timestamp) -> String {
    let Interruption { repository, since, reason, .. } = interruption;
    let since = time::exact_and_ago(*since, now);
    match interruption.only_statuses {
        false => format!("pushes to {repository} have not reached {affected} since {since}: {reason}"),
        true => format!(
            "statuses and comments of {affected} have not reached {repository} since {since}: {reason}"
        ),
    }
}
