//! Whether a pull request's plan depends on outputs that the same pull request changes.
//!
//! Terraform writes no plan JSON after an error, so the evidence for a failed plan comes from its log. A pull request's code can
//! forge that, but it can also make its plan succeed.

use std::collections::BTreeSet;

use diagnostics::Printed;
use lifecycle::id::WorkspaceId;
use review::RemoteState;
use serde::{Deserialize, Serialize};

/// The references through which an upstream output can reach an expression.
const CARRIERS: [&str; 4] = ["data.terraform_remote_state.", "data.tfe_outputs.", "local.", "var."];
const MISSING_ATTRIBUTE: &str = "does not have an attribute named \"";
const MISSING_STATE: [&str; 2] = ["Unable to find remote state", "Could not read the current state"];

/// What a finished plan reads from other workspaces, and what it changes for them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Dataflow {
    /// The workspaces whose outputs it reads.
    pub inputs: BTreeSet<WorkspaceId>,
    /// Whether it also reads a state that may belong to any upstream workspace.
    pub has_unknown_input: bool,
    /// The names of the outputs that it changes.
    pub changed_outputs: Vec<String>,
    /// Whether applying it would create the workspace's first state.
    pub is_first: bool,
    /// For a failed plan, what could resolve each error. Empty if no upstream apply can resolve one of them.
    pub needs: Vec<Need>,
}

/// The upstream change that could resolve one error.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Need {
    /// A state that does not exist yet.
    State,
    /// A change of an output with one of these names.
    Output(BTreeSet<String>),
}

impl Need {
    /// Whether applying the upstream plan could resolve the error.
    pub(crate) fn is_met_by(&self, upstream: &Dataflow) -> bool {
        match self {
            Self::State => upstream.is_first,
            Self::Output(names) => upstream.changed_outputs.iter().any(|name| names.contains(name)),
        }
    }
}

/// The addresses of the remote states that a plan's log mentions, without instance keys.
pub fn remote_states(log: &str) -> BTreeSet<String> {
    let log = text::without_colours(log);
    let addresses =
        log.lines().filter_map(|line| line.strip_suffix(": Reading...")).map(RemoteState::without_keys);
    let is_remote =
        |address: &String| RemoteState::TYPES.iter().any(|kind| address.contains(&format!("data.{kind}.")));
    addresses.filter(is_remote).collect()
}

/// What could resolve each error in a plan's log. Empty if one of them does not involve upstream data.
pub fn needs(log: &str) -> Vec<Need> {
    let needs: Option<BTreeSet<_>> = diagnostics::errors(log).iter().map(need).collect();
    needs.into_iter().flatten().collect()
}

fn need(error: &Printed) -> Option<Need> {
    let summary = &error.summary;
    if MISSING_STATE.iter().any(|known| summary.starts_with(known)) {
        return Some(Need::State);
    }
    // Below the source line, Terraform lists each reference, as in `│ local.net.vpc is object with 2 attributes`.
    let references =
        error.snippet.iter().filter_map(|line| Some(line.strip_prefix("│ ")?.split_once(" is ")?.0));
    let paths: Vec<_> = references
        .filter_map(|reference| CARRIERS.iter().find_map(|carrier| reference.strip_prefix(carrier)))
        .collect();
    if paths.is_empty() || crate::failure::is_static(summary) {
        return None;
    }
    // The first segment names the data source, local value or variable itself.
    let segments = paths.iter().flat_map(|path| path.split(['.', '[', ']', '"']).skip(1));
    let text = Vec::from_iter(error.snippet.iter().chain(&error.detail).map(|line| line.trim())).join(" ");
    let quoted = [MISSING_ATTRIBUTE, "[\""]
        .map(|before| text.split(before).skip(1).filter_map(|rest| rest.split('"').next()));
    let is_name = |name: &&str| !name.is_empty() && *name != "outputs";
    let names: BTreeSet<_> =
        segments.chain(quoted.into_iter().flatten()).filter(is_name).map(str::to_owned).collect();
    (!names.is_empty()).then_some(Need::Output(names))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(summary: &str, source: &str, reference: &str, detail: &str) -> String {
        format!(
            "\u{1b}[31m╷\u{1b}[0m\n│ Error: {summary}\n│ \n│   on main.tf line 1:\n│    1: {source}\n│     ├────────────────\n\
             │     │ {reference}\n│ \n│ {detail}\n╵\n"
        )
    }

    fn is_resolved(log: &str, output: &str) -> bool {
        let (needs, upstream) =
            (needs(log), Dataflow { changed_outputs: vec![output.into()], ..Dataflow::default() });
        !needs.is_empty() && needs.iter().all(|need| need.is_met_by(&upstream))
    }

    #[test]
    fn error_needs_the_output_that_it_names() {
        let (outputs, wrapped) = (
            "data.terraform_remote_state.net.outputs",
            "This object does not have an attribute named\n│ \"zone\".",
        );
        for log in [
            error(
                "Unsupported attribute",
                "local.net.zone",
                "local.net is object with 4 attributes",
                wrapped,
            ),
            error("Invalid index", "", &format!("{outputs}.zone is tuple with 1 element"), ""),
            error(
                "Invalid index",
                &format!("{outputs}[\"zone\"]"),
                &format!("{outputs} is object with 4 attributes"),
                "",
            ),
            error("Resource precondition failed", "", &format!("{outputs}.zone is \"a\""), "no"),
        ] {
            assert!(is_resolved(&log, "zone") && !is_resolved(&log, "net"), "{log}");
        }
    }

    #[test]
    fn one_unrelated_error_is_enough_to_fail() {
        let missing = error("Invalid index", "", "local.net.zone is empty tuple", "");
        let protected =
            "╷\n│ Error: Instance cannot be destroyed\n│ \n│    1: resource \"t\" \"zone\" {\n╵\n";
        let own = error("Invalid index", "", "var.zone is empty tuple", "");
        let warning = "╷\n│ Warning: Deprecated\n│     │ local.net.zone is \"a\"\n╵\n";
        assert!(is_resolved(&format!("{warning}{missing}"), "zone"));
        for log in [format!("{missing}{protected}"), format!("{protected}{warning}"), own, String::new()] {
            assert!(!is_resolved(&log, "zone"), "{log}");
        }
    }

    #[test]
    fn lists_remote_states() {
        let log =
            "module.m[0].data.terraform_remote_state.net: Reading...\ndata.aws_region.this: Reading...\n";
        assert_eq!(Vec::from_iter(remote_states(log)), ["module.m.data.terraform_remote_state.net"]);
    }
}
