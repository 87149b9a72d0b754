//! Compares the review of each recorded plan with Terraform's own text.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use review::edits::{Block, Edits};
use review::{Action, Line, StepKind};

use crate::facts::{Fact, Facts, Printed, of_plan_text};
use crate::recorded::{FILES, diff, environments, grouped, printed};

/// Every sensitive value of the reference configuration contains this.
const SECRET: &str = "S3CRET";

fn edits() -> BTreeSet<&'static str> {
    FILES.keys().filter_map(|path| Some(path.rsplit_once('/')?.0)).collect()
}

pub(crate) struct Shown<'e> {
    block: &'e Block,
    pub(crate) identity: &'e str,
    pub(crate) lines: Vec<&'e Line>,
}

/// What the grouped review shows for each address of one plan.
pub(crate) fn shown(edits: &Edits, plan: usize) -> BTreeMap<(bool, String), Shown<'_>> {
    let mut all = BTreeMap::new();
    for block in edits.blocks().chain(&edits.drift) {
        for (index, target) in block.targets.iter().enumerate().filter(|(_, target)| target.plan == plan) {
            let lines = block.lines.as_ref().unwrap().iter();
            let own = lines.filter(|one| one.targets.as_ref().is_none_or(|targets| targets.contains(&index)));
            let key = (block.kind == StepKind::Drift, target.address.clone());
            let shown =
                all.entry(key).or_insert(Shown { block, identity: &target.identity, lines: Vec::new() });
            shown.lines.extend(own.map(|one| &one.line));
        }
    }
    all
}

fn faults(Printed { heading, facts: theirs }: &Printed, shown: &Shown<'_>) -> Vec<String> {
    let ours = Facts::of_lines(shown.identity, &mut shown.lines.iter().copied());
    let mut faults = Vec::new();
    let mut require = |fault: &str, facts: &[Fact], within: &[&[Fact]]| {
        let absent = facts.iter().filter(|fact| !within.iter().any(|facts| facts.contains(fact)));
        faults.extend(absent.map(|(name, value)| format!("{fault}: {name} = {value}")));
    };
    require("missing old value", &Facts::only(&theirs.old, &theirs.new), &[&ours.old]);
    require("missing new value", &Facts::only(&theirs.new, &theirs.old), &[&ours.new]);
    require("missing context", &theirs.old, &[&ours.old, &ours.unchanged]);
    require("missing context", &theirs.unchanged, &[&ours.old, &ours.new, &ours.unchanged]);
    // Of a deleted resource, Terraform marks only the relevant attributes as removed.
    let deleted = if heading.contains("has been deleted") { &theirs.unchanged[..] } else { &[] };
    require("invented old value", &ours.old, &[&theirs.old, deleted]);
    require("invented new value", &ours.new, &[&theirs.new]);
    let valued: BTreeSet<_> = theirs.old.iter().chain(&theirs.new).map(|(name, _)| name).collect();
    // Terraform repeats the empty attributes of a set's changed item on both sides.
    if !matches!(shown.block.action, Action::Update) {
        let absent = theirs.names.iter().filter(|name| !valued.contains(name) && !ours.names.contains(*name));
        faults.extend(absent.map(|name| format!("missing attribute: {name}")));
    }
    if theirs.forces_replacement != ours.forces_replacement {
        faults.push("`forces replacement` differs".to_owned());
    }
    let words: &[&str] = match shown.block.action {
        _ if shown.block.kind == StepKind::Output => &[""],
        Action::Destroy => &["will be destroyed", "has been deleted"],
        Action::Replace | Action::CreateThenDestroy => &["replaced"],
        Action::Forget => &["no longer be managed", "removed from the"],
        Action::Update => &["updated in-place", "has changed"],
        Action::Create => &["will be created"],
        Action::Import => &["will be imported"],
        Action::Move => &["has moved to"],
        Action::Read => &["will be read"],
        _ => &[],
    };
    let says = |ours: &str, theirs: &str| shown.block.note.contains(ours) || !heading.contains(theirs);
    if !words.iter().any(|words| heading.contains(words))
        || !says("moved from", "(moved from")
        || !says("imported", "imported")
    {
        faults.push(format!("{:?} ({}) is not: {heading}", shown.block.action, shown.block.note));
    }
    faults
}

#[test]
fn review_has_every_fact_of_terraforms_text_and_no_other() {
    let (mut all, mut compared) = (Vec::new(), 0);
    for edit in edits() {
        let plans: Vec<_> = environments(edit).iter().map(|name| format!("{edit}/{name}")).collect();
        let edits = grouped(plans.iter().map(|plan| diff(plan)));
        for (index, plan) in plans.iter().enumerate() {
            let (theirs, ours) = (of_plan_text(&FILES[&format!("{plan}.txt")]), shown(&edits, index));
            assert_eq!(Vec::from_iter(ours.keys()), Vec::from_iter(theirs.keys()), "{plan}");
            for (key, printed) in &theirs {
                all.extend(
                    faults(printed, &ours[key]).iter().map(|fault| format!("{plan}, {}: {fault}", key.1)),
                );
                compared += printed.facts.old.len() + printed.facts.new.len();
            }
        }
    }
    assert!(all.is_empty(), "{}", all.join("\n"));
    assert!(edits().len() >= 50 && compared > 2000, "{compared}");
}

#[test]
fn comparison_notices_missing_and_invented_values() {
    let edits = grouped([diff("terraform/rule-port/dev")]);
    let other = of_plan_text(&FILES["terraform/two-cidrs/dev.txt"]);
    let faults = faults(other.values().next().unwrap(), shown(&edits, 0).values().next().unwrap()).join("\n");
    assert!(
        faults.contains("missing new value: cidr_blocks") && faults.contains("invented new value: from_port"),
        "{faults}"
    );
}

#[test]
fn no_sensitive_value_appears() {
    assert!(FILES["terraform/rotate-secret/dev.json"].contains(SECRET));
    let encoded = ["", " ", "  "]
        .map(|shift| base64::prelude::BASE64_STANDARD.encode(format!("{shift}{SECRET}"))[3..8].to_owned());
    for plan in FILES.keys().filter_map(|path| path.strip_suffix(".json")) {
        let json = serde_json::to_string(&diff(plan)).unwrap();
        assert!(!json.contains(SECRET) && !encoded.iter().any(|text| json.contains(text)), "{plan}");
    }
}

#[test]
fn review_is_shorter_than_terraforms_text() {
    for edit in edits() {
        let text = |name| FILES[&format!("{edit}/{name}.txt")].lines().count();
        let (theirs, ours) = (environments(edit).into_iter().map(text).sum::<usize>(), printed(edit, false));
        assert!(ours.lines().count() < theirs, "{edit}:\n{ours}");
    }
}
