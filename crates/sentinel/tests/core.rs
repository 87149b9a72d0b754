//! What a program has that evaluates policies and nothing more: it builds and works without any feature of the crate.

use std::sync::Arc;

use sentinel::terraform::{Documents, imports};
use sentinel::{Data, ErrorKind, Evaluator, Import, Limit, Limits, Outcome, compile, format};

struct Teams(Data);

impl Import for Teams {
    fn data(&self) -> &Data {
        &self.0
    }

    fn functions(&self) -> &'static [&'static str] {
        &["owns"]
    }

    fn call(&self, function: &str, args: &[Data]) -> Result<Data, String> {
        match (function, args) {
            ("owns", [team, address]) => {
                let prefix = format!("{}.", team.as_str().unwrap_or_default());
                Ok(Data::Bool(address.as_str().is_some_and(|address| address.starts_with(&prefix))))
            }
            _ => Err("nothing else can be asked".to_owned()),
        }
    }
}

#[test]
fn a_plan_is_held_against_a_policy_with_an_import_of_the_program() {
    let policy = compile(
        "owned.sentinel",
        r#"
import "tfplan/v2" as tfplan
import "teams"
param team
main = rule { all tfplan.resource_changes as address, _ { teams.owns(team, address) } }
"#,
    )
    .unwrap();
    let plan = serde_json::from_str(
        r#"{"resource_changes": [{"address": "network.main", "type": "network", "change": {"actions": ["create"]}}]}"#,
    )
    .unwrap();
    let evaluator = Evaluator::new()
        .imports(imports(&Documents { plan, schemas: None, run: None }))
        .import("teams", Arc::new(Teams(Data::map([("count", 2.into())]))));
    assert!(evaluator.clone().param("team", "network").evaluate(&policy).outcome.passed());
    let refused = evaluator.param("team", "storage").evaluate(&policy);
    assert!(matches!(refused.outcome, Outcome::Failed(_)));
    assert!(refused.text().contains("owned.sentinel:5:1 - Rule \"main\""), "{}", refused.text());
}

#[test]
fn an_evaluation_has_an_end() {
    let policy = compile("p.sentinel", "n = 0\nfor range(1000000) as i { n += i }\nmain = n > 0\n").unwrap();
    let limits = Limits { steps: 1000, ..Limits::default() };
    let Outcome::Errored(error) = Evaluator::new().limits(limits).evaluate(&policy).outcome else {
        panic!("it came to its end");
    };
    assert_eq!(error.kind(), ErrorKind::Limit(Limit::Steps));
}

#[test]
fn what_needs_the_system_says_so_where_it_is_left_out() {
    let policy = compile("p.sentinel", "import \"time\"\nmain = time.hour is 3600000000000\n").unwrap();
    let outcome = Evaluator::new().evaluate(&policy).outcome;
    if cfg!(feature = "time") {
        assert!(outcome.passed());
    } else {
        assert_eq!(outcome.error().unwrap().message(), "the import `time` is not part of this build");
    }
    assert_eq!(format("p.sentinel", "main=true").unwrap(), "main = true\n");
}
