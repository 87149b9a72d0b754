//! Step 18. Up to format 8, a status stored its plan's refresh as `is_unrefreshed`, with `true`, `"minimal"` or `false`.

use serde_json::{Map, Value};

use crate::Error;
use crate::db::{Db, query};

/// A damaged record is left as it is.
pub(super) async fn convert(db: &mut Db) -> Result<(), Error> {
    let select = r#"SELECT kind, owner, name, data FROM tracked WHERE data LIKE '%"is_unrefreshed":%'"#;
    let update = "UPDATE tracked SET data = $4 WHERE kind = $1 AND owner = $2 AND name = $3";
    for row in query(select).fetch_all(db).await? {
        let text = |column: &str| row.try_get::<String>(column);
        let Ok(mut data) = serde_json::from_str(&text("data")?) else { continue };
        rename_in_statuses(&mut data);
        let update = query(update).bind(text("kind")?).bind(text("owner")?).bind(text("name")?);
        update.bind(data.to_string()).execute(db).await?;
    }
    Ok(())
}

/// The records of pushes and pull requests hold statuses at several depths.
fn rename_in_statuses(value: &mut Value) {
    match value {
        Value::Object(status) if status.contains_key("run") && status.contains_key("outcome") => {
            rename(status, "is_unrefreshed");
        }
        Value::Object(members) => members.values_mut().for_each(rename_in_statuses),
        Value::Array(items) => items.iter_mut().for_each(rename_in_statuses),
        _ => {}
    }
}

/// Replaces the member `old` with `refresh`.
pub(super) fn rename(record: &mut Map<String, Value>, old: &str) {
    let refresh = match record.remove(old) {
        None | Some(Value::Bool(false)) => return,
        Some(Value::Bool(true)) => "skipped".into(),
        Some(name) => name,
    };
    record.insert("refresh".to_owned(), refresh);
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_statuses_get_the_new_name() {
        let record = |member: &str, first: Value| {
            let status = |refresh: Value| json!({ "run": "run-1", "outcome": {}, member: refresh });
            json!({ "plans": { "a": { "started": status(first) } }, "last": [status(json!("minimal"))], "is_unrefreshed": 1 })
        };
        let mut old = record("is_unrefreshed", json!(true));
        rename_in_statuses(&mut old);
        assert_eq!(old, record("refresh", json!("skipped")));
    }
}
