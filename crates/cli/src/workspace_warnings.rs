//! What is wrong with workspaces, apart from their runs.

use client::{Client, ClientError, Workspace};
use jiff::Timestamp;
use wire::{AutoApplyPause, BranchStatus, Interruption, WorkspaceNotice};

use super::{terminal, time};

/// The notices, interruptions, pauses and branch statuses of all visible workspaces.
pub(crate) struct Warnings {
    notices: Vec<WorkspaceNotice>,
    interruptions: Vec<Interruption>,
    pauses: Vec<AutoApplyPause>,
    branches: Vec<BranchStatus>,
}

impl Warnings {
    pub(crate) async fn load(client: &Client) -> Result<Self, ClientError> {
        let (notices, interruptions, pauses, branches) = tokio::try_join!(
            client.workspace_notices(),
            client.interruptions(),
            client.auto_apply_pauses(),
            client.branch_statuses(None)
        )?;
        Ok(Self { notices, interruptions, pauses, branches })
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
        let notice = self.notice(workspace).map(WorkspaceNotice::label);
        let interruption = self.interruption(workspace).map(Interruption::label);
        let pause =
            self.pause(workspace).map(|pause| format!("auto-apply paused by {}", terminal::line(&pause.by)));
        let behind = self.branch(workspace).and_then(|branch| branch.behind.as_ref()).map(|_| "behind");
        let labels =
            Vec::from_iter(notice.into_iter().chain(interruption).chain(behind).chain(pause.as_deref()));
        if labels.is_empty() { String::new() } else { format!(" ({})", labels.join(", ")) }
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
