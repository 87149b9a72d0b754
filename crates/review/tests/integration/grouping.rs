//! What the grouped review of the recorded plans shows.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use review::edits::Printer;
use review::group::Grouper;
use review::{Action, Filter, Findings, Line, PlanDiff, Review, Values, Warning};
use serde_json::{Value, json};

use crate::reading::{plan, read};
use crate::recorded::{FILES, diff, grouped, printed};

fn review(plan: &str) -> Review {
    Review::read(FILES[&format!("{plan}.json")].as_bytes()).unwrap()
}

#[test]
fn default_tag_is_one_edit_below_the_opened_port() {
    let text = printed("terraform/tag-and-open-database", false);
    let position = |part: &str| text.find(part).unwrap_or_else(|| panic!("{part} is not in:\n{text}"));
    assert!(position("from_port = 5432") < position(r#"-> ["0.0.0.0/0"]"#));
    assert!(position("0.0.0.0/0") < position("tags_all.Team change on 107 resources in 3 workspaces"));
    assert!(text.lines().count() <= 20 && text.matches("\"payments\"").count() == 1, "{text}");
}

#[test]
fn same_edit_of_different_ports_is_not_grouped() {
    let edits = grouped(["staging", "prod"].map(|name| diff(&format!("terraform/open-rule/{name}"))));
    let heading = |section: usize| &edits.sections[section].blocks[0].lines.as_ref().unwrap()[0].line.text;
    assert!(heading(0).contains("from_port = 443") && heading(1).contains("from_port = 5432"));
}

#[test]
fn edited_rules_keep_their_ports() {
    for engine in ["terraform", "tofu"] {
        let name = format!("{engine}/two-cidrs/dev");
        let values =
            Values::read(FILES[&format!("{name}.json")].as_bytes(), &review(&name).changes, false).unwrap();
        let paths: Vec<_> =
            values[0].changes.iter().map(|change| change.path.split_once('.').unwrap().1).collect();
        assert_eq!(paths, ["cidr_blocks[0]", "cidr_blocks[0]", "(position)"]);
        let text = printed(&format!("{engine}/two-cidrs"), false);
        assert!(
            text.contains("from_port = 22,") && text.contains("from_port = 9100,") && !text.contains("moved"),
            "{text}"
        );
        let swapped = printed(&format!("{engine}/swap-rule"), false);
        assert!(swapped.contains("- ingress[") && swapped.contains("+ ingress["), "{swapped}");
    }
}

#[test]
fn unchanged_values_do_not_repeat_an_edit() {
    for (edit, line) in [("policy-action", "+ \"dynamodb:Scan\"\n"), ("user-data", "+ SHOP_THREADS=8\n")] {
        let text = printed(&format!("terraform/{edit}"), false);
        assert!(text.matches(line).count() == 1 && text.lines().all(|line| line.len() < 120), "{text}");
    }
    assert!(printed("terraform/policy-deny-resource", false).contains("Effect = \"Deny\""));
}

#[test]
fn blocks_and_items_that_stay_do_not_look_new() {
    let routes = printed("terraform/add-route", false);
    assert!(
        routes.matches(" cidr_block = ").count() == 1 && routes.contains("2 otherwise unchanged items"),
        "{routes}"
    );
    assert_eq!(printed("terraform/add-route", true).matches(" cidr_block = ").count(), 3);
    let policy = printed("terraform/policy-reorder", false);
    let new: Vec<_> = policy
        .lines()
        .map(str::trim)
        .filter(|line| line.starts_with(['+', '-']) && !line.ends_with("# moved"))
        .collect();
    assert_eq!(new, ["+ \"dynamodb:DeleteItem\""]);
}

#[test]
fn outlier_shows_only_its_own_value() {
    let text = printed("terraform/instance-type", false);
    let scoped: Vec<_> = text.lines().filter(|line| line.contains("(in ")).map(str::trim).collect();
    assert_eq!(
        scoped,
        [
            r#"~ instance_type = "m6i.large" -> "m6i.xlarge"  (in prod)"#,
            r#"~ instance_type = "t3.small" -> "t3.medium"  (in dev, staging)"#,
        ]
    );
}

#[test]
fn destructions_are_never_folded() {
    let text = printed("terraform/destroy", false);
    let changes = review("terraform/destroy/dev").changes;
    assert!(
        changes.len() >= 40
            && changes.iter().all(|change| text.contains(&format!("destroy {}", change.address)))
    );
}

#[test]
fn first_refresh_is_no_drift() {
    assert!(FILES["terraform/none/dev.json"].contains("resource_drift"));
    let findings = Findings::of(review("terraform/none/dev"), &[]);
    assert!(findings.external_changes.iter().all(|finding| !finding.attributes.is_empty()), "{findings:?}");
    let raw: Value = serde_json::from_str(&FILES["terraform/none/dev.json"]).unwrap();
    assert!(findings.external_changes.len() < raw["resource_drift"].as_array().unwrap().len());

    let update = json!({ "address": "a.a", "change": { "actions": ["update"], "before": { "n": 1 }, "after": { "n": 2 } } });
    let mut noisy = plan(vec![update]);
    let quiet = noisy.clone();
    noisy["relevant_attributes"] = json!([{ "resource": "a.b", "attribute": [] }]);
    let drift = |address: &str, after: Value| json!({ "address": address, "change": { "actions": ["update"], "before": { "tags": null }, "after": { "tags": after } } });
    noisy["resource_drift"] =
        json!([drift("a.b", json!({})), drift("a.c", json!({})), drift("a.d", json!({ "x": 1 }))]);
    let external = Findings::of(read(&noisy), &[]).external_changes;
    assert_eq!(external.iter().map(|finding| &finding.address).collect::<Vec<_>>(), ["a.d"]);
    let plans = [noisy, quiet].map(|plan| PlanDiff::read(plan.to_string().as_bytes(), usize::MAX).unwrap());
    let mut groups = Grouper::new(usize::MAX);
    assert!(plans.iter().enumerate().all(|(index, plan)| groups.add(index, plan.steps())));
    let edits = grouped(plans);
    assert_eq!([groups.finish().len(), edits.sections.len(), edits.drift.len()], [1; 3]);
}

#[test]
fn ephemeral_resources_are_not_reviewed() {
    for name in ["tofu/ephemeral/dev", "tofu/ephemeral-applied/dev"] {
        assert!(FILES[&format!("{name}.json")].contains("\"mode\":\"ephemeral\""));
        let review = review(name);
        assert!(
            review.changes.iter().chain(&review.drift).all(|change| !change.address.contains("ephemeral."))
        );
        assert!(!diff(name).is_destructive());
    }
}

#[test]
fn filter_finds_replacements_and_moves_under_other_actions() {
    let actions = |name: &str, address: &str, action: &str| {
        let mut plan = diff(&format!("terraform/{name}/dev"));
        plan.retain(&Filter::new(address, action).unwrap());
        grouped([plan]).blocks().map(|block| block.action.clone()).collect::<Vec<_>>()
    };
    assert_eq!(actions("replace-subnet", "aws_subnet.*[", "destroy"), [Action::Replace]);
    assert_eq!(actions("replace-subnet", "", "create,forget"), []);
    assert_eq!(actions("move-and-update", "", "move"), [Action::Update]);
    assert!(Filter::new("", "delete").unwrap_err().to_string().contains("destroy"));
}

#[test]
fn failed_checks_name_their_instances() {
    let instance = |key: &str, messages: &[&str]| {
        let problems: Vec<_> = messages.iter().map(|message| json!({ "message": message })).collect();
        json!({ "address": { "to_display": format!("module.m[{key}].check.c") }, "problems": problems })
    };
    let mut plan = plan(Vec::new());
    let instances =
        [instance("0", &["Too\nshort.", "Reserved."]), instance("1", &[]), instance("2", &["Too short."])];
    plan["checks"] = json!([{ "address": { "to_display": "module.m.check.c" }, "status": "fail", "instances": instances }]);
    let edits = grouped([PlanDiff::read(plan.to_string().as_bytes(), usize::MAX).unwrap()]);
    let shown: Vec<_> =
        edits.warnings.iter().map(|one| format!("{} {}", one.warning.detail, one.scope(&[]))).collect();
    assert_eq!(
        shown,
        ["Too\nshort. module.m[0].check.c, module.m[2].check.c", "Reserved. module.m[0].check.c"]
    );
}

#[test]
fn many_warnings_do_not_push_edits_out_of_view() {
    let mut plan = diff("terraform/remove-bucket/dev");
    plan.warnings.extend((0..40).map(|n| Warning { summary: format!("W{n}"), ..Warning::default() }));
    let edits = grouped([plan]);
    let first_destroy = |expands| {
        let lines = Printer { names: &[], expands, paint: &|_, text| text.to_owned() }.lines(&edits);
        (
            lines.iter().position(|line| line.starts_with("    - ")),
            lines.iter().any(|line| line.contains("35 more warnings")),
        )
    };
    assert_eq!([first_destroy(false), first_destroy(true)], [(Some(1), true), (Some(1), false)]);
}

#[test]
fn refresh_only_plan_counts_its_drift() {
    assert!(review("terraform/refresh-only/dev").in_one_line().contains(" changed outside Terraform"));
    assert_eq!(review("terraform/none/dev").in_one_line(), "0 to add, 0 to change, 0 to destroy");
}

#[test]
fn masked_addresses_stay_separate_destructions() {
    let destroy =
        |key: &str| json!({ "address": format!("a.a[\"{key}\"]"), "change": { "actions": ["delete"] } });
    let plan = plan(vec![destroy("****"), destroy("******")]).to_string();
    assert_eq!(grouped([PlanDiff::read(plan.as_bytes(), usize::MAX).unwrap()]).blocks().count(), 2);
}

fn any_plan() -> impl Strategy<Value = Value> {
    let side = || {
        let rule =
            (0..2, 0..2, 0..2).prop_map(|(port, a, b)| json!({ "port": port, "a": a, "b": b, "c": 1 }));
        (0..2, "[ab]\n[ab]\n", prop::collection::vec(rule, 0..3))
            .prop_map(|(n, text, rules)| json!({ "n": n, "text": text, "rule": rules }))
    };
    let actions = prop::sample::select(vec![json!(["update"]), json!(["delete", "create"])]);
    prop::collection::vec((actions, side(), side()), 0..4).prop_map(|changes| {
        let resource = |(index, (actions, before, after))| {
            json!({ "address": format!("a.n{index}"), "change": { "actions": actions, "before": before, "after": after } })
        };
        plan(changes.into_iter().enumerate().map(resource).collect())
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(5), cases: 100, ..ProptestConfig::default() })]

    #[test]
    fn grouping_by_edit_is_lossless(plans in prop::collection::vec(any_plan(), 1..5)) {
        let texts: Vec<_> = plans.iter().map(Value::to_string).collect();
        let edits = grouped(texts.iter().map(|text| PlanDiff::read(text.as_bytes(), usize::MAX).unwrap()));
        // The edits of a resource are in any order, but each keeps its lines in order.
        let sorted = |lines: Vec<Line>| {
            let mut edits: Vec<_> = lines.chunk_by(|_, next| next.depth > 0).map(|edit| format!("{edit:?}")).collect();
            edits.sort();
            edits
        };
        for (index, plan) in plans.iter().enumerate() {
            for values in Values::read(texts[index].as_bytes(), &read(plan).changes, false).unwrap() {
                let mut lines = Vec::new();
                for block in edits.blocks() {
                    let Some(own) = block.targets.iter().position(|target| (target.plan, &target.address) == (index, &values.address)) else { continue };
                    let is_own = |targets: &Vec<usize>| targets.contains(&own);
                    lines.extend(block.lines.iter().flatten().filter(|one| one.targets.as_ref().is_none_or(is_own)).map(|one| one.line.clone()));
                }
                prop_assert_eq!(sorted(lines), sorted(values.lines));
            }
        }
    }
}
