//! What plans do to the infrastructure.
//!
//! Every edit of a file writes a number that no other does, so it can be followed through later commits, triggers and workspaces.

use std::collections::BTreeSet;

use super::seen::SeenRun;
use crate::simulation::outside::Outside;
use crate::simulation::plan::Plan;
use crate::simulation::repository::File;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Edit {
    /// A resource gets this value.
    Write(usize),
    /// A resource with this value is deleted, or gets another.
    Removal(usize),
    /// Any resource is created.
    Creation,
}

/// The old and the new value of each resource of a file that the plan changes. Reverting drift changes none.
fn replacements(plan: &Plan) -> Vec<(Option<usize>, Option<usize>)> {
    let of_files = plan.changes().into_iter().filter(|(address, _)| !address.ends_with("main"));
    let all = of_files.map(|(address, after)| (plan.before.get(address).map(|value| value % 1000), after));
    all.filter(|(before, after)| before != after).collect()
}

/// The edits of other workspaces that reach a plan through their outputs.
fn read(plan: &Plan) -> impl Iterator<Item = Edit> {
    let changes_sum = plan.changes().keys().any(|address| address.ends_with("main"));
    let readings = plan.readings.iter().filter(move |_| changes_sum);
    readings.filter_map(|reading| reading.outputs.get("a").copied()).map(Edit::Write)
}

/// The edits that the plan's code and inputs ask for.
fn intended(plan: &Plan) -> BTreeSet<Edit> {
    let edit = |(before, after): (Option<usize>, Option<usize>)| {
        after.map(Edit::Write).or(before.map(Edit::Removal))
    };
    replacements(plan).into_iter().filter_map(edit).chain(read(plan)).collect()
}

/// Everything that applying the plan does.
pub fn effects(plan: &Plan) -> BTreeSet<Edit> {
    let removals = replacements(plan).into_iter().filter_map(|(before, _)| before.map(Edit::Removal));
    let creates = plan.after.keys().any(|address| !plan.before.contains_key(address));
    intended(plan).into_iter().chain(removals).chain(creates.then_some(Edit::Creation)).collect()
}

/// The edits that would take the plan back.
pub fn reversal(plan: &Plan) -> BTreeSet<Edit> {
    let edit = |(before, after): (Option<usize>, Option<usize>)| {
        before.map(Edit::Write).or(after.map(Edit::Removal))
    };
    replacements(plan).into_iter().filter_map(edit).collect()
}

/// What the run would apply. Without a plan, the files that the infrastructure lacks stand for it.
pub fn of_run(outside: &Outside, run: &SeenRun) -> BTreeSet<Edit> {
    if let Some(plan) = outside.plans.get(&run.id).filter(|plan| !plan.has_failed()) {
        return intended(plan);
    }
    let commit = outside.checkouts.get(&run.id).map_or(run.pinned, |checkout| checkout.code.commit());
    let files = commit.into_iter().flat_map(|commit| &outside.repository.get(commit).files);
    let own = files.filter(|(path, _)| path.0 == run.workspace && path.1 != File::NoMain);
    let applied = BTreeSet::from_iter(outside.ledger.resources(run.workspace).into_values());
    own.map(|(_, content)| *content).filter(|content| !applied.contains(content)).map(Edit::Write).collect()
}
