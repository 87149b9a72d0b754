//! Reads the answer to a GraphQL query, whose errors come with the status 200.

use serde_json::Value;

use crate::error::Error;

/// The errors of a query. Any data that comes with them is incomplete.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) message: String,
    pub(crate) is_permanent: bool,
}

/// Returns a document's `data`, unless it has errors.
pub(crate) fn data(mut document: Value) -> Result<Value, Failure> {
    let errors = match document.get("errors") {
        None | Some(Value::Null) => &[][..],
        Some(Value::Array(errors)) => errors,
        Some(error) => std::slice::from_ref(error),
    };
    if errors.is_empty() {
        return Ok(document.get_mut("data").map(Value::take).unwrap_or_default());
    }
    let describe = |error: &Value| {
        let parts = Vec::from_iter(["type", "message"].iter().filter_map(|name| error[name].as_str()));
        if parts.is_empty() { error.to_string() } else { parts.join(": ") }
    };
    Err(Failure {
        message: Vec::from_iter(errors.iter().map(describe)).join("; "),
        is_permanent: errors.iter().all(is_permanent),
    })
}

/// Whether a field of an object is null. The forge omits an object that the credentials may not read.
pub(crate) fn is_null(object: &Value, field: &str) -> Result<bool, Error> {
    let missing = || Error::Query { message: format!("its answer lacks `{field}`"), is_permanent: true };
    object.get(field).map(Value::is_null).ok_or_else(missing)
}

/// Only a missing permission and a field that the forge's version lacks are known to last. Timeouts and internal errors have
/// no type.
fn is_permanent(error: &Value) -> bool {
    matches!(error["type"].as_str(), Some("FORBIDDEN" | "INSUFFICIENT_SCOPES"))
        || error["extensions"]["code"] == "undefinedField"
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn errors_pass_unless_known_to_last() {
        for (error, lasts) in [
            (json!({ "type": "RATE_LIMITED" }), false),
            (json!({ "type": "NOT_FOUND" }), false),
            (json!({ "message": "Timeout on Note.lastEditedBy" }), false),
            (json!("unusual"), false),
            (json!({ "type": "FORBIDDEN" }), true),
            (json!({ "extensions": { "code": "undefinedField" } }), true),
        ] {
            let failure = data(json!({ "data": { "note": { "lastEditedBy": null } }, "errors": [error] }));
            assert_eq!(failure.unwrap_err().is_permanent, lasts, "{error}");
        }
        assert_eq!(data(json!({ "data": 1, "errors": [] })), Ok(json!(1)));
        assert_eq!(data(json!([])), Ok(Value::Null));
    }
}
