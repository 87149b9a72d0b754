//! What is wrong with workspaces, apart from their runs.

use std::collections::BTreeMap;

use client::Workspace;
use jiff::Timestamp;
use wire::Interruption;

use super::time;

/// The warnings for a list. Workspaces that share an interruption share a warning.
pub(crate) fn about(listed: &[Workspace], now: Timestamp) -> Vec<String> {
    let notices = listed.iter().filter_map(|one| Some(one.conditions.conflict.as_ref()?.message.clone()));
    let mut interrupted = BTreeMap::new();
    for (workspace, one) in listed.iter().filter_map(|one| Some((one, one.conditions.interruption.as_ref()?)))
    {
        let key = (one.since, &one.repository, &one.reason, one.only_statuses);
        interrupted.entry(key).or_insert((one, Vec::new())).1.push(&workspace.name);
    }
    let interruptions = interrupted.into_values().map(|(interruption, names)| match names[..] {
        [name] => describe(interruption, name, now),
        _ => describe(interruption, &text::count(names.len(), "workspace"), now),
    });
    notices.chain(interruptions).collect()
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
