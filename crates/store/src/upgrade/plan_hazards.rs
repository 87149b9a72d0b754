//! Step 5. Up to format 7, a plan recorded the hazard that an apply or a state had left, which format 8 has as a flag.

use serde_json::{Value, json};

use super::Rewrite;

pub(super) const REWRITE: Rewrite =
    Rewrite { column: "plan", candidates: r#"plan LIKE '%"hazard":{%'"#, edit: |plan, _, _| reshape(plan) };

fn reshape(mut plan: Value) -> Option<Value> {
    let basis = plan.get_mut("basis")?.as_object_mut()?;
    let (kind, id) = basis.get("hazard")?.as_object()?.iter().next()?;
    let is_of_version = kind == "state_replaced";
    let flag = json!({
        "kind": kind.replace('_', "-"),
        "by": "an unknown user",
        "at": jiff::Timestamp::UNIX_EPOCH,
        "run": (!is_of_version).then_some(id),
        "change": null,
        "subject": if is_of_version { id.as_str()? } else { "" },
        "seq": 0,
        "reaches_downstream": false,
        "is_in_effect": false,
    });
    basis.insert("hazard".to_owned(), Value::Null);
    basis.insert("flags".to_owned(), json!([flag]));
    Some(plan)
}
