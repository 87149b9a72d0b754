//! Uses `sentinel` as a downstream crate would. Only policy sets and the `time` import need features.

use std::sync::Arc;

use sentinel::terraform::{Documents, imports};
use sentinel::{Data, ErrorKind, Evaluator, HostError, Import, Limit, Limits, Outcome, compile, format};

struct Teams(Data);

impl Import for Teams {
    fn data(&self) -> &Data {
        &self.0
    }

    fn has_function(&self, name: &str) -> bool {
        name == "owns"
    }

    fn call(&self, function: &str, args: &[Data]) -> Result<Data, HostError> {
        match (function, args) {
            ("owns", [team, address]) => {
                let prefix = format!("{}.", team.as_str().unwrap_or_default());
                Ok(Data::Bool(address.as_str().is_some_and(|address| address.starts_with(&prefix))))
            }
            _ => Err("nothing else can be asked".into()),
        }
    }
}

#[test]
fn evaluates_plan_with_custom_import() {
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
    assert!(
        refused.text().contains("owned.sentinel:5:1 - Rule \"main\"\n  Value:\n    false"),
        "{}",
        refused.text()
    );
}

#[test]
fn step_limit_stops_evaluation() {
    let policy = compile("p.sentinel", "n = 0\nfor range(1000000) as i { n += i }\nmain = n > 0\n").unwrap();
    let limits = Limits::default().with_steps(1000);
    let Outcome::Errored(error) = Evaluator::new().limits(limits).evaluate(&policy).outcome else {
        panic!("it came to its end");
    };
    assert_eq!(error.kind(), ErrorKind::Limit(Limit::Steps));
}

#[test]
fn time_import_requires_feature() {
    let policy = compile("p.sentinel", "import \"time\"\nmain = time.hour is 3600000000000\n").unwrap();
    let outcome = Evaluator::new().evaluate(&policy).outcome;
    if cfg!(feature = "time") {
        assert!(outcome.passed());
    } else {
        assert_eq!(outcome.error().unwrap().message(), "the import `time` is not part of this build");
    }
    assert_eq!(format("p.sentinel", "main=true").unwrap(), "main = true\n");
}

/// An import whose functions come from a unit table loaded at run time, as in `feet.to_inches("2")`.
struct Conversions {
    factors: Data,
    nothing: Data,
}

impl Conversions {
    fn factor(&self, function: &str) -> Option<&Data> {
        self.factors.get(function.strip_prefix("to_")?)
    }
}

impl Import for Conversions {
    fn data(&self) -> &Data {
        &self.nothing
    }

    fn has_function(&self, name: &str) -> bool {
        self.factor(name).is_some()
    }

    fn call(&self, function: &str, args: &[Data]) -> Result<Data, HostError> {
        let (Some(Data::Int(factor)), [feet]) = (self.factor(function), args) else {
            return Err("it takes one argument".into());
        };
        Ok(Data::Int(factor * feet.as_str().unwrap_or_default().parse::<i64>()?))
    }
}

#[test]
fn import_supports_dynamic_functions_and_errors() {
    let factors = serde_json::from_str(r#"{"inches": 12}"#).unwrap();
    let feet = Conversions { factors, nothing: Data::map::<&str>([]) };
    let evaluator = Evaluator::new().import("feet", Arc::new(feet));
    let outcome = |main: &str| {
        evaluator
            .evaluate(&compile("p.sentinel", format!("import \"feet\"\nmain = {main}\n")).unwrap())
            .outcome
    };
    assert!(outcome(r#"feet.to_inches("2") is 24 and feet.to_yards is not defined"#).passed());
    let refused = outcome(r#"feet.to_inches("two")"#);
    assert_eq!(refused.error().unwrap().message(), "invalid digit found in string");
}

#[cfg(feature = "set")]
#[test]
fn evaluates_in_memory_set() {
    use sentinel::set::{Config, Files, Inputs, PolicySet};

    struct FailingPolicies;

    impl Files for FailingPolicies {
        fn read(&self, _: &str) -> std::io::Result<Vec<u8>> {
            Ok(b"main = false".to_vec())
        }

        fn list(&self, _: &str) -> std::io::Result<Vec<String>> {
            Ok(Vec::new())
        }
    }

    let config =
        Config::parse("sentinel.hcl", r#"policy "no" { enforcement_level = "soft-mandatory" }"#).unwrap();
    let set = PolicySet::of(config, &FailingPolicies, "");
    let outcome = set.evaluate(&Inputs::default(), Limits::default(), &sentinel::SystemHost);
    assert!(outcome.can_override() && outcome.counts().errored == 0, "{}", outcome.log());
}
