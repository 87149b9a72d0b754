//! Step 2. A plan of format 5 has one pool of all its authors, and one of format 6 has only the names of its policy sets.

use serde_json::{Value, json};

use super::Rewrite;

pub(super) const REWRITE: Rewrite = Rewrite {
    column: "plan",
    candidates: r#"plan LIKE '%"authors":{"u%' OR plan LIKE '%"policy_sets":[%'"#,
    edit: |plan, _, _| reshape(plan),
};

fn reshape(mut plan: Value) -> Option<Value> {
    let mut has_changed = false;
    if let Some(authors) = plan.pointer_mut("/approvals/authors")
        && authors.get("users").is_some()
    {
        // As provisional, they are looked up again if a rule needs them.
        *authors = json!({ "all": [authors.take()], "is-provisional": true });
        has_changed = true;
    }
    if let Some(sets) = plan.pointer_mut("/basis/policy_sets")
        && let Some(names) = sets.as_array()
    {
        *sets = names.iter().filter_map(Value::as_str).map(|name| (name, Value::Null)).collect();
        has_changed = true;
    }
    has_changed.then_some(plan)
}

#[cfg(test)]
mod tests {
    use lifecycle::approvals::{Approvals, Authors, Contributions};
    use lifecycle::baseline::Basis;

    use super::*;

    #[test]
    fn pooled_authors_become_one_provisional_contribution() {
        let plan = json!({ "approvals": {
            "authors": { "users": ["ada"], "unknown": null }, "confirmations": [{ "by": "bob", "is-carried": false }],
            "overridden": {}, "was-frozen": true,
        } });
        let plan = reshape(plan).unwrap();
        let approvals: Approvals = serde_json::from_value(plan["approvals"].clone()).unwrap();
        let expected = Contributions { all: vec![Authors::user("ada")], is_provisional: true };
        assert_eq!(approvals.authors, Some(expected));
        assert!(approvals.is_confirmed_by("bob") && approvals.was_frozen);
        assert_eq!(reshape(plan), None);
    }

    #[test]
    fn named_policy_sets_have_unknown_content() {
        let plan = reshape(json!({ "basis": { "policy_sets": ["rules"] } })).unwrap();
        let basis: Basis = serde_json::from_value(plan["basis"].clone()).unwrap();
        assert_eq!(basis.policy_sets.unwrap().0, [("rules".to_owned(), None)].into());
        assert_eq!(reshape(plan), None);
    }
}
