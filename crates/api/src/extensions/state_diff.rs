//! Compares two state versions, masked as a resource's page is.

use std::collections::BTreeSet;
use std::io::BufReader;

use lifecycle::id::StateVersionId;
use review::state::{METADATA, State};
use review::{PlanMarks, Seen};
use store::StateVersion;
use wire::{StateChange, StateComparison};

use super::resource::latest_plans;
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{Action, AuthorizedRequest, OnWorkspace, Plain};

pub(super) const PARAMETERS: [Parameter; 3] = [
    Parameter::new("from", "The ID of the earlier state version. Without one, everything is added."),
    Parameter::required("to", "The ID of the later state version."),
    Parameter::new(
        "unmarked",
        "`show` shows the values that may be secret, but are not known to be. It needs permission to download the state.",
    ),
];

/// What happens to the values of which it is not known whether they are secret.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unknown {
    Hidden,
    Shown,
}

async fn version(on: &OnWorkspace, request: &AuthorizedRequest, name: &str) -> Result<Option<StateVersion>> {
    let Some(id) = request.query.get(name) else { return Ok(None) };
    let id: StateVersionId =
        id.parse().map_err(|_| ApiError::bad_parameter(name, "not the ID of a state version"))?;
    let found = on.reader.api.store().state_versions_with(&[id]).await?.remove(&id);
    found
        .filter(|found| found.workspace == on.workspace.id)
        .map(Some)
        .ok_or_else(|| ApiError::not_found(id.described()))
}

pub(super) async fn show(on: OnWorkspace, request: AuthorizedRequest) -> Result<Plain<StateComparison>> {
    let api = &on.reader.api;
    let unknown =
        if request.query.get("unmarked") == Some("show") { Unknown::Shown } else { Unknown::Hidden };
    if unknown == Unknown::Shown {
        api.engine().workspace_for(on.reader.user.principal(), on.workspace.id, Action::ReadState).await?;
    }
    let from = version(&on, &request, "from").await?;
    let to = version(&on, &request, "to")
        .await?
        .ok_or_else(|| ApiError::bad_parameter("to", "name a state version"))?;
    let versions = Vec::from_iter(from.iter().chain([&to]));
    let share = api.budget().take(2 * versions.iter().map(|version| version.size).sum::<u64>()).await?;
    let engine::StateSecrets { texts, are_all } =
        Box::pin(api.engine().state_secrets(&on.workspace, &versions)).await?;
    let plans = latest_plans(&on, &Vec::from_iter(versions.iter().filter_map(|version| version.run))).await?;
    let before = match &from {
        Some(version) => Some(api.store().blobs().read(on.reader.content(version)?).await?),
        None => None,
    };
    let after = api.store().blobs().read(on.reader.content(&to)?).await?;
    let compared = async_util::blocking(move || {
        let _share = share;
        let mut marks = PlanMarks::default();
        // Without the marks of an unreadable plan, the values stay hidden.
        plans.iter().for_each(|plan| drop(marks.add(BufReader::new(plan.reader()))));
        compare(before.as_deref(), &after, &marks, &texts, unknown)
    });
    let mut compared = compared.await.map_err(ApiError::conflict)?;
    if !are_all && unknown == Unknown::Hidden {
        hide_all(&mut compared);
    }
    Ok(Plain(compared))
}

/// `marks` complete those of the states.
fn compare(
    before: Option<&[u8]>,
    after: &[u8],
    marks: &PlanMarks,
    secrets: &BTreeSet<String>,
    unknown: Unknown,
) -> std::result::Result<StateComparison, String> {
    let unreadable =
        |_| "a state is encrypted or invalid, so it cannot be compared; download it instead".to_owned();
    let mut before = before.map(State::parse).transpose().map_err(unreadable)?.unwrap_or_default();
    let mut after = State::parse(after).map_err(unreadable)?;
    for state in [&mut before, &mut after] {
        state.add_marks(marks);
        if unknown == Unknown::Shown {
            state.show_unmarked();
        }
    }
    let change = |(address, action, values): (String, &str, _)| StateChange {
        address,
        action: action.to_owned(),
        values,
    };
    Ok(StateComparison {
        changes: after.changes_since(&before, secrets).into_iter().map(change).collect(),
        hides_all_values: false,
        hides_unmarked_resources: before.lacks_marks() || after.lacks_marks(),
    })
}

fn hide_all(compared: &mut StateComparison) {
    let values = compared.changes.iter_mut().flat_map(|change| &mut change.values);
    let values = values.filter(|value| !METADATA.contains(&value.path.as_str()));
    let sides = values.flat_map(|value| [&mut value.before, &mut value.after]);
    sides.filter(|side| **side != Seen::Unset).for_each(|side| *side = Seen::Sensitive);
    compared.hides_all_values = true;
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn state(instances: &Value) -> Vec<u8> {
        let resource = json!({ "module": "module.m", "mode": "managed", "type": "t", "name": "n", "instances": instances });
        json!({ "version": 4, "terraform_version": "1.11.4", "resources": [resource] })
            .to_string()
            .into_bytes()
    }

    fn compare(before: Option<&[u8]>, after: &[u8]) -> Result<Vec<StateChange>, String> {
        Ok(super::compare(before, after, &PlanMarks::default(), &BTreeSet::new(), Unknown::Hidden)?.changes)
    }

    #[test]
    fn instances_are_matched_by_address() {
        let instance = |key: Value, size: u32| json!({ "index_key": key, "attributes": { "size": size } });
        let before = state(&json!([instance(json!("a"), 1), instance(json!("b"), 1), instance(json!(0), 1)]));
        let after = state(&json!([instance(json!("c"), 1), instance(json!("b"), 2), instance(json!(0), 1)]));
        let changes = compare(Some(&before), &after).unwrap();
        let found: Vec<_> =
            changes.iter().map(|change| format!("{} {}", change.action, change.address)).collect();
        assert_eq!(
            found,
            [r#"removed module.m.t.n["a"]"#, r#"changed module.m.t.n["b"]"#, r#"added module.m.t.n["c"]"#]
        );
        assert_eq!(changes[1].values[0].after, review::Seen::Known(json!(2)));
    }

    #[test]
    fn marked_values_and_copies_of_credentials_are_hidden() {
        let attribute = |name: &str| json!({ "type": "get_attr", "value": name });
        let index = json!({ "type": "index", "value": { "value": 1, "type": "number" } });
        let after = state(&json!([
            {
                "index_key": 0,
                "attributes": {
                    "tokens": { "value": ["visible", "hidden\"1"], "type": ["list", "string"] },
                    "misfit": { "password": "hidden-2" },
                    "pin": 987_654,
                },
                "sensitive_attributes": [
                    [attribute("tokens"), index], [attribute("misfit"), index], [attribute("pin")],
                ],
            },
            { "index_key": 1, "attributes": { "copy": r#"{"a":"hidden\"1"}"#, "map": { "hidden-2": 1 } } },
        ]));
        let empty = state(&json!([]));
        for changes in [compare(None, &after), compare(Some(&after), &empty)] {
            let shown = serde_json::to_string(&changes.unwrap()).unwrap();
            assert!(
                shown.contains("visible") && !shown.contains("hidden") && !shown.contains("987654"),
                "{shown}"
            );
        }
    }

    #[test]
    fn state_without_marks_gets_those_of_a_plan() {
        let old = state(&json!([{ "attributes": { "result": "hidden", "keeper": "visible" } }]));
        let old = String::from_utf8(old).unwrap().replace("1.11.4", "1.5.7");
        let change =
            json!({ "address": "module.m.t.n", "change": { "after_sensitive": { "result": true } } });
        let none = PlanMarks::default();
        let mut marks = PlanMarks::default();
        marks.add(json!({ "resource_changes": [change] }).to_string().as_bytes()).unwrap();
        let shown = |marks, unknown| {
            let found = super::compare(None, old.as_bytes(), marks, &BTreeSet::new(), unknown).unwrap();
            let text = serde_json::to_string(&found.changes).unwrap();
            [text.contains("hidden"), text.contains("visible"), found.hides_unmarked_resources]
        };
        assert_eq!(shown(&none, Unknown::Hidden), [false, false, true]);
        assert_eq!(shown(&none, Unknown::Shown), [true, true, false]);
        assert_eq!(shown(&marks, Unknown::Hidden), [false, true, false]);
    }

    #[test]
    fn encrypted_state_is_refused() {
        assert!(
            compare(None, br#"{"serial": 1, "encrypted_data": "AA=="}"#).unwrap_err().contains("encrypted")
        );
    }
}
