//! Step 1. Runs up to format 4 have no cause, and those up to format 2 have two flags instead of a consent.

use serde_json::Value;

use super::Rewrite;

pub(super) const REWRITE: Rewrite =
    Rewrite { column: "facts", candidates: r#"facts NOT LIKE '%"cause":%'"#, edit: complete };

fn complete(mut facts: Value, source: &str, options: &Value) -> Option<Value> {
    let cause = cause(&facts, source, options);
    let members = facts.as_object_mut()?;
    let mut take = |flag: &str| members.remove(flag).is_some_and(|value| value == true);
    let consent = match (take("auto_apply"), take("auto_apply_asked")) {
        (false, _) => "none",
        (true, true) => "creator",
        (true, false) => "workspace_setting",
    };
    members.entry("consent").or_insert(consent.into());
    members.insert("cause".to_owned(), cause.into());
    Some(facts)
}

fn cause(facts: &Value, source: &str, options: &Value) -> &'static str {
    let has = |pointer: &str| options.pointer(pointer).is_some_and(|value| !value.is_null());
    let is_interactive = facts.get("priority").is_none_or(|priority| priority == "interactive");
    match source {
        "drift-check" => "drift_check",
        "schedule" => "schedule",
        _ if has("/triggered-by") => "trigger",
        _ if has("/commit/cause/push") => "push",
        _ if has("/commit/cause/pull-request") => "pull_request",
        _ if has("/change") && !is_interactive => "command",
        _ => "user",
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::{Consent, Facts, RunCause};
    use serde_json::json;

    use super::*;

    fn converted(mut facts: Value, source: &str, options: &Value) -> Facts {
        for flag in ["plan_only", "destroy", "queued_with_apply_right", "allow_empty_apply"] {
            facts[flag] = false.into();
        }
        serde_json::from_value(complete(facts, source, options).unwrap()).unwrap()
    }

    #[test]
    fn cause_follows_from_source_and_options() {
        let commit = |cause: Value| json!({ "commit": { "cause": cause }, "change": "chg-1" });
        let triggered = json!({ "triggered-by": { "run": "run-1" }, "commit": { "cause": "request" } });
        let table = [
            ("drift-check", commit(json!("request")), "automatic", RunCause::DriftCheck),
            ("schedule", commit(json!("request")), "automatic", RunCause::Schedule),
            ("tfe-api", triggered, "automatic", RunCause::Trigger),
            ("tfe-api", commit(json!({ "push": { "previous": null } })), "automatic", RunCause::Push),
            ("tfe-api", commit(json!({ "pull-request": {} })), "background", RunCause::PullRequest),
            ("signalbox-cli", commit(json!("request")), "automatic", RunCause::Command),
            ("signalbox-cli", commit(json!("request")), "interactive", RunCause::User),
            ("tfe-api", json!({ "triggered-by": null }), "automatic", RunCause::User),
            ("tfe-api", Value::Null, "interactive", RunCause::User),
        ];
        for (source, options, priority, cause) in table {
            assert_eq!(
                converted(json!({ "priority": priority }), source, &options).cause,
                cause,
                "{options}"
            );
        }
    }

    #[test]
    fn flags_become_a_consent_unless_there_is_one() {
        let table = [
            (json!({}), Consent::None),
            (json!({ "auto_apply": false, "auto_apply_asked": true }), Consent::None),
            (json!({ "auto_apply": true }), Consent::WorkspaceSetting),
            (json!({ "auto_apply": true, "auto_apply_asked": true }), Consent::Creator),
            (json!({ "consent": "trigger_setting" }), Consent::TriggerSetting),
        ];
        for (facts, consent) in table {
            assert_eq!(converted(facts.clone(), "tfe-api", &Value::Null).consent, consent, "{facts}");
        }
    }

    #[test]
    fn damaged_facts_are_left_alone() {
        assert_eq!(complete(Value::Null, "tfe-api", &Value::Null), None);
    }
}
