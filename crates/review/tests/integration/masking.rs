//! Whatever is sensitive, the review of a recorded plan still shows what Terraform shows, except for credentials. A pull
//! request's comment has none of those either.

use std::collections::BTreeSet;

use lifecycle::id::RunId;
use mask::Mask;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::RngSeed;
use review::{Maskable, PlanDiff, stored_diff};
use serde_json::{Value, json};
use watcher_rules::comment::{Comment, Details, Row};
use watcher_rules::{Entry, Followed, Progress};

use crate::differential::shown;
use crate::facts::{Facts, of_plan_text};
use crate::recorded::{FILES, grouped};

const GENERATED: &str = "q7ZxK2mVb9RtLw4N";

/// How a text becomes sensitive.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Source {
    /// Another resource marks it under this name.
    Marked(&'static str),
    Workspace,
}

fn any_source() -> impl Strategy<Value = Source> {
    prop::sample::select(vec![Source::Marked("setting"), Source::Marked("password"), Source::Workspace])
}

/// The plan's own words: its keys, and the types, names and actions of its resources.
fn words(value: &Value, all: &mut BTreeSet<String>) {
    for (key, member) in value.as_object().into_iter().flatten() {
        let is_word = matches!(key.as_str(), "type" | "name" | "actions")
            && value.get("address").or(value.get("before")).is_some();
        let texts = member.as_array().into_iter().flatten().chain([member]).filter_map(Value::as_str);
        all.extend(texts.filter(|_| is_word).map(str::to_owned));
        all.insert(key.clone());
        words(member, all);
    }
    value.as_array().into_iter().flatten().for_each(|item| words(item, all));
}

/// The single words and values that Terraform prints as changed.
fn changed_values(text: &str) -> Vec<String> {
    let facts = of_plan_text(text).into_values().flat_map(|printed| [printed.facts.old, printed.facts.new]);
    let values = facts.flatten().map(|(_, value)| value).filter(|value| !value.contains([' ', '"', '\\']));
    Vec::from_iter(values.collect::<BTreeSet<_>>())
}

fn mark(plan: &mut Value, name: &str, text: &str) {
    let resource = json!({ "type": "aws_ssm_parameter", "name": name, "values": { "value": text }, "sensitive_values": { "value": true } });
    plan["prior_state"]["values"]["root_module"]["resources"].as_array_mut().unwrap().push(resource);
}

/// The diff, built as at the end of a plan.
fn diff(plan: &str, secrets: &[String]) -> PlanDiff {
    let mut masked = plan.as_bytes().to_vec();
    let is_masked = Mask::of(secrets).is_some_and(|mask| mask.apply_to_plan(&mut masked).unwrap());
    let stored = stored_diff::write(plan.as_bytes(), is_masked.then_some(&masked));
    stored_diff::read(&stored.unwrap()).unwrap()
}

/// A pull request's comment with the plan's values.
fn comment(plan: PlanDiff) -> String {
    let entry = Entry::new("dev", Progress::Started(Followed::planning(RunId::generate())));
    let details = Details { has_values: true, plan, ..Details::default() };
    let row = Row {
        entry: &entry,
        url: None,
        outcome: entry.outcome(),
        details: Some(&details),
        is_unread: false,
        counts: None,
        names_people: true,
        takes_commands: false,
    };
    let comment = Comment {
        head: "abc",
        base: "main",
        obstacle: None,
        lacks_statuses: false,
        withholds_values: false,
        review: None,
        rollout: None,
        number: 1,
        is_open: true,
        plans: vec![row],
        starts: Vec::new(),
        notes: Vec::new(),
        applies: Vec::new(),
    };
    comment.render().0
}

fn actions(diff: &PlanDiff) -> Vec<String> {
    diff.steps().0.iter().map(|(step, _)| step.phrase(false)).collect()
}

fn check(name: &str, planted: Index, picks: &[(Index, bool, Source)]) {
    let (mut json, mut text) =
        (FILES[&format!("{name}.json")].clone(), FILES[&format!("{name}.txt")].clone());
    let plain = actions(&diff(&json, &[]));
    let mut own_words = BTreeSet::new();
    words(&serde_json::from_str::<Value>(&json).unwrap(), &mut own_words);
    own_words.retain(|word| {
        text::word::is_ordinary(word.as_bytes()) || text::word::is_attribute_name(word.as_bytes())
    });
    // A key of an instance is the one part of an address that can be masked.
    let mut values = changed_values(&text);
    values.retain(|value| !own_words.contains(value) && !plain.iter().any(|phrase| phrase.contains(value)));
    let own_words = Vec::from_iter(own_words);
    if !values.is_empty() {
        let quoted = format!("\"{}\"", planted.get(&values));
        for document in [&mut json, &mut text] {
            *document = document.replace(&quoted, &format!("{}{GENERATED}\"", &quoted[..quoted.len() - 1]));
        }
    }
    let mut plan: Value = serde_json::from_str(&json).unwrap();
    mark(&mut plan, "setting", GENERATED);
    let (mut secrets, mut passwords) = (Vec::new(), Vec::new());
    for (index, is_word, source) in picks {
        let is_word = *is_word || values.is_empty();
        let picked = index.get(if is_word { &own_words } else { &values });
        match source {
            Source::Marked(name) => mark(&mut plan, name, picked),
            Source::Workspace => secrets.push(picked.clone()),
        }
        if *source == Source::Marked("password") {
            passwords.push(picked.clone());
        }
    }
    let json = plan.to_string();

    let diff = diff(&json, &secrets);

    assert_eq!(actions(&diff), plain);
    let serialized = serde_json::to_string(&diff).unwrap();
    assert!(!serialized.contains(GENERATED) && !serialized.contains("S3CRET"), "{serialized}");
    let credentials = Maskable::of(json.as_bytes(), b"").all;
    assert!(
        credentials.iter().all(|one| !own_words.contains(one) || passwords.contains(one)),
        "{credentials:?}"
    );
    let hidden = Vec::from_iter(credentials.iter().chain(&secrets));
    let comment = comment(diff.clone());
    let is_posted = |secret: &&String| secret.len() >= 6 && comment.contains(&format!("= \"{secret}\""));
    assert!(!comment.contains(GENERATED) && !comment.contains("S3CRET"), "{comment}");
    assert_eq!(hidden.iter().copied().find(is_posted), None, "{comment}");
    let edits = grouped([diff]);
    let ours = shown(&edits, 0);
    for (key, printed) in of_plan_text(&text) {
        let (theirs, ours) =
            (printed.facts, Facts::of_lines(ours[&key].identity, &mut ours[&key].lines.iter().copied()));
        for (side, other, own) in
            [(&theirs.old, &theirs.new, &ours.old), (&theirs.new, &theirs.old, &ours.new)]
        {
            let mut missing = Facts::only(side, other);
            missing.retain(|(_, value)| !passwords.iter().any(|password| value.contains(password)));
            missing
                .retain(|fact| !own.contains(fact) && !hidden.iter().any(|secret| fact.1.contains(*secret)));
            assert!(
                missing.is_empty(),
                "{name}, {key:?} lacks {missing:?} in {own:?}; hidden are {hidden:?}"
            );
        }
        let mut all = ours.old.iter().chain(&ours.new).chain(&ours.unchanged);
        assert_eq!(
            all.find(|(_, value)| credentials.contains(value) || value.len() >= 6 && hidden.contains(&value)),
            None,
            "{name}, {key:?}"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), max_shrink_iters: 30, ..ProptestConfig::with_cases(100) })]

    #[test]
    fn review_shows_all_but_credentials(
        plan in any::<Index>(),
        planted in any::<Index>(),
        picks in prop::collection::vec((any::<Index>(), any::<bool>(), any_source()), 1..12),
    ) {
        let names = Vec::from_iter(FILES.keys().filter_map(|path| path.strip_suffix(".json")));
        check(names[plan.index(names.len())], planted, &picks);
    }
}

#[test]
fn comment_has_the_values_of_a_recorded_plan() {
    let comment = comment(diff(&FILES["terraform/tag-and-open-database/prod.json"], &[]));
    assert!(
        comment.contains("0.0.0.0/0") && comment.contains("+   tags_all.Team = \"payments\""),
        "{comment}"
    );
}

#[test]
fn review_survives_every_word_of_a_plan_as_a_secret() {
    let json = &FILES["terraform/default-tag/dev.json"];
    let mut secrets = BTreeSet::new();
    words(&serde_json::from_str::<Value>(json).unwrap(), &mut secrets);
    secrets.retain(|word| {
        text::word::is_ordinary(word.as_bytes()) || text::word::is_attribute_name(word.as_bytes())
    });
    assert!(["terraform_version", "actions", "update", "aws_vpc"].iter().all(|word| secrets.contains(*word)));

    assert_eq!(actions(&diff(json, &Vec::from_iter(secrets))), actions(&diff(json, &[])));
}
