//! Compares the rules and freezes that two configurations give a workspace.

use config::{ApprovalConfig, Config};
use jiff::Timestamp;
use lifecycle::approvals::{Approvals, Requirement, Tally};
use lifecycle::controls::{Freeze, Target};
use lifecycle::readiness::{Blocker, Readiness};

/// The rules and freezes that cover a workspace.
#[derive(PartialEq)]
pub(super) struct Binding<'a> {
    rules: Vec<&'a ApprovalConfig>,
    /// The freezes that have not ended, each with whether it stops applies now.
    freezes: Vec<(&'a Freeze, bool)>,
}

/// Why a reload starts an apply.
#[derive(Debug, PartialEq, Eq)]
pub struct Release {
    /// The rules that hold it now, as in "the rule db".
    pub held_by: Vec<String>,
    /// The new or changed rules that may still hold it.
    pub unless: Vec<String>,
}

impl<'a> Binding<'a> {
    /// `started` has the freezes that users have started.
    pub(super) fn of(config: &'a Config, started: &'a [Freeze], workspace: &Target, now: Timestamp) -> Self {
        let blocks = config.freezes.values().map(|block| (&block.freeze, block.is_active(now)));
        let freezes = started.iter().map(|freeze| (freeze, true)).chain(blocks);
        Self {
            rules: config.approvals.values().filter(|rule| rule.covers(workspace)).collect(),
            freezes: freezes.filter(|(freeze, _)| freeze.lasts_at(now) && freeze.covers(workspace)).collect(),
        }
    }

    /// The rules and freezes that `after` lacks.
    pub(super) fn left_in(&self, after: &Self) -> Vec<String> {
        let rules = self.rules.iter().map(|rule| &rule.name).filter(|name| after.rule(name).is_none());
        let freezes = self.freezes.iter().map(|(freeze, _)| &freeze.name);
        let freezes = freezes.filter(|name| after.freezes.iter().all(|(other, _)| other.name != **name));
        rules.map(|name| the("rule", name)).chain(freezes.map(|name| the("freeze", name))).collect()
    }

    /// Whether `after` starts the apply of a plan, because only rules keep its consent from taking effect.
    pub(super) fn release(
        &self,
        after: &Self,
        readiness: &Readiness,
        approvals: &Approvals,
    ) -> Option<Release> {
        let is_frozen = |(freeze, is_active): &(&Freeze, bool)| {
            *is_active && !approvals.overridden.contains_key(&freeze.name)
        };
        let has_consent = readiness.is_confirmed || readiness.confirmer.is_some();
        if !has_consent || readiness.ending.is_some() || after.freezes.iter().any(is_frozen) {
            return None;
        }
        let mut release = Release { held_by: Vec::new(), unless: Vec::new() };
        for tally in &readiness.approvals {
            // Confirmations lapse with their rule, unless each contribution has an approval.
            if after.rule(&tally.rule).is_none() && !is_met_with(1, tally, approvals) {
                return None;
            }
            release.held_by.extend((!tally.is_met()).then(|| the("rule", &tally.rule)));
        }
        // This includes a freeze, because a plan that an edit thaws needs a new confirmation.
        if readiness.blockers.iter().any(|blocker| *blocker != Blocker::Fetch) {
            return None;
        }
        for rule in &after.rules {
            let old = self.rule(&rule.name).filter(|old| old.filter == rule.filter);
            match (old, readiness.approvals.iter().find(|tally| tally.rule == rule.name)) {
                // Its filter does not select the plan.
                (Some(_), None) => {}
                // A confirmation that the rule has ignored never counts, so other teams cannot add an approval.
                (Some(_), Some(tally)) if !is_met_with(rule.count, tally, approvals) => return None,
                (Some(old), Some(_)) if old.teams == rule.teams => {}
                _ => release.unless.push(the("rule", &rule.name)),
            }
        }
        (!release.held_by.is_empty()).then_some(release)
    }

    fn rule(&self, name: &str) -> Option<&'a ApprovalConfig> {
        self.rules.iter().copied().find(|rule| rule.name == name)
    }
}

/// Whether the approvals of a tally would meet its rule with this `count`.
fn is_met_with(count: usize, tally: &Tally, approvals: &Approvals) -> bool {
    let contributions = approvals.authors.as_ref().map_or(&[][..], |authors| &authors.all);
    let approvers = tally.approved.iter().cloned().collect();
    // Only those whom the tally has counted are members, so no other review can count.
    Requirement::new(&tally.rule, count, approvers, contributions)
        .taking_reviews(true)
        .tally(approvals)
        .is_met()
}

fn the(kind: &str, name: &str) -> String {
    format!("the {kind} {name}")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use config::SystemHost;
    use lifecycle::approvals::{Authors, Confirmation, Contributions};

    use super::*;

    const FREEZE: &str = "freeze \"f\" { from = \"1960-01-01\" }\n";
    const RULE: &str = "approval \"r\" { count = 2 }\n";

    fn config(blocks: &str) -> Config {
        let users = (1..=3).map(|n| format!("user \"u{n}\" {{ token_sha256 = \"{n:064}\" }}\n"));
        let text =
            format!("organization = \"a\"\nworkspace \"w\" {{}}\n{}{blocks}", users.collect::<String>());
        Config::parse(&text, "/a.hcl".as_ref(), &SystemHost).unwrap().config
    }

    fn binding(config: &Config) -> Binding<'_> {
        Binding::of(config, &[], &Target::named("w"), Timestamp::UNIX_EPOCH)
    }

    /// What a change does to a plan that `by` has confirmed. `u1` and `u2` may approve, and `u2` is its author.
    fn release(old: &str, new: &str, by: Option<&str>) -> Option<String> {
        let (old, new, confirmer) = (config(old), config(new), by.map(str::to_owned));
        let all = vec![Authors::user("u2")];
        let approvals = Approvals {
            authors: Some(Contributions { all: all.clone(), is_provisional: false }),
            confirmations: Vec::from_iter(
                confirmer.clone().map(|by| Confirmation { by, ..Confirmation::default() }),
            ),
            ..Approvals::default()
        };
        let members = || BTreeSet::from(["u1", "u2"].map(str::to_owned));
        let tally = |rule: &ApprovalConfig| {
            Requirement::new(&rule.name, rule.count, members(), &all).tally(&approvals)
        };
        let readiness = Readiness {
            blockers: old.freezes.values().map(|block| Blocker::Freeze(block.freeze.clone())).collect(),
            approvals: old.approvals.values().map(tally).collect(),
            confirmer,
            ..Readiness::default()
        };
        let Release { held_by, unless } = binding(&old).release(&binding(&new), &readiness, &approvals)?;
        Some(format!("{} / {}", held_by.join(", "), unless.join(", ")))
    }

    #[test]
    fn a_workspace_leaves_what_is_removed_narrowed_or_ended() {
        let old = config(&format!("{RULE}{FREEZE}"));
        let left = |new: &str| binding(&old).left_in(&binding(&config(new)));
        assert_eq!(left(""), ["the rule r", "the freeze f"]);
        assert_eq!(left(&format!("approval \"r\" {{ workspaces = [\"x*\"] }}\n{FREEZE}")), ["the rule r"]);
        assert_eq!(left("approval \"r\" {}\nfreeze \"f\" { until = \"1969-01-01\" }"), ["the freeze f"]);
        assert!(left("approval \"r\" {}\nfreeze \"f\" { from = \"2030-01-01\" }").is_empty());
    }

    #[test]
    fn an_apply_starts_only_if_nothing_else_holds_it() {
        let both = &*format!("{RULE}{FREEZE}");
        for (old, new, by, expected) in [
            (FREEZE, "", "u3", None),
            (RULE, FREEZE, "u1", None),
            (RULE, "", "u1", Some("the rule r / ")),
            (RULE, "", "u2", None),
            (RULE, "", "u3", None),
            (RULE, "approval \"r\" {}", "u1", Some("the rule r / ")),
            (RULE, "approval \"r\" { count = 3 }", "u1", None),
            (RULE, "approval \"r\" { actions = [\"delete\"] }", "u1", Some("the rule r / the rule r")),
            (both, RULE, "u1", None),
            (both, FREEZE, "u1", None),
            (both, "", "u1", None),
            ("approval \"r\" {}", "", "u1", None),
        ] {
            assert_eq!(release(old, new, Some(by)).as_deref(), expected, "{old} to {new}, by {by}");
        }
        assert_eq!(release(FREEZE, "", None), None);
    }
}
