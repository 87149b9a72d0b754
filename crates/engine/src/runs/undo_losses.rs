//! Finds the resources that an undo would destroy, although the undone change only moved or imported them.

use std::collections::HashMap;

use review::{Action, Review};

const MAX_COMMANDS: usize = 20;

/// The error of such a plan, with the commands that save each resource. `applied` are the undone plans, oldest first.
pub(super) fn refusal(workspace: &str, applied: &[Review], plan: &Review) -> Option<String> {
    // For each current address, the one that the earlier code knows, or `None` for an import.
    let mut origins = HashMap::<&str, Option<&str>>::new();
    for change in applied.iter().flat_map(|review| &review.changes) {
        if let Some(previous) = &change.previous_address {
            let origin = origins.remove(previous.as_str()).unwrap_or(Some(previous));
            origins.insert(&change.address, origin);
        } else if change.import_id.is_some() {
            origins.insert(&change.address, None);
        }
    }
    let destroyed =
        plan.changes.iter().filter(|change| change.action == Action::Destroy && change.deposed.is_none());
    let commands = Vec::from_iter(destroyed.filter_map(|change| {
        let address = text::shell_word(&change.address);
        Some(match origins.get(change.address.as_str())? {
            Some(earlier) => {
                format!("signalbox state mv {workspace} {address} {}", text::shell_word(earlier))
            }
            None => format!("signalbox state rm {workspace} {address}"),
        })
    }));
    (!commands.is_empty()).then(|| {
        format!(
            "the undo would destroy {} that the change only moved or imported; repair the state, then retry this run\n{}",
            text::count(commands.len(), "resource"),
            commands[..commands.len().min(MAX_COMMANDS)].join("\n")
        )
    })
}
