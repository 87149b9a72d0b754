//! Keeps the keys of OpenTofu's encryption out of a stored plan, which lies beside the state that they protect.

use std::collections::BTreeMap;

use mask::Mask;
use serde::Deserialize;
use serde_json::value::RawValue;

/// Returns a plan's JSON without those of `key_variables` that hold a secret, or `None` if it has none.
///
/// They are left out as ephemeral variables are, so that nothing mistakes a placeholder for a key.
pub(super) fn json(
    json: &[u8],
    key_variables: &[String],
    secrets: &Mask,
) -> serde_json::Result<Option<Vec<u8>>> {
    #[derive(Deserialize)]
    struct Plan<'a> {
        #[serde(borrow)]
        variables: Option<&'a RawValue>,
    }
    let Some(source) = serde_json::from_slice::<Plan<'_>>(json)?.variables.map(RawValue::get) else {
        return Ok(None);
    };
    let mut variables: BTreeMap<String, &RawValue> = serde_json::from_str(source)?;
    let count = variables.len();
    variables.retain(|name, variable| !(key_variables.contains(name) && secrets.is_in(variable.get())));
    if variables.len() == count {
        return Ok(None);
    }
    let start = source.as_ptr().addr() - json.as_ptr().addr();
    Ok(Some([&json[..start], &serde_json::to_vec(&variables)?, &json[start + source.len()..]].concat()))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_secret_variables_of_keys_are_left_out() {
        let secrets = Mask::of(&["a \"long\" passphrase\n", "hunter2"].map(str::to_owned)).unwrap();
        let mut plan = json!({
            "configuration": { "root_module": { "variables": { "key": { "sensitive": true } } } },
            "variables": {
                "key": { "value": { "current": "a \"long\" passphrase\n" } },
                "password": { "value": "hunter2" },
                "region": { "value": "eu" },
            },
        });
        let source = plan.to_string();
        let without = |names: &[&str]| {
            let names = Vec::from_iter(names.iter().map(|name| (*name).to_owned()));
            let rest = super::json(source.as_bytes(), &names, &secrets).unwrap()?;
            Some(serde_json::from_slice::<Value>(&rest).unwrap())
        };
        plan["variables"].as_object_mut().unwrap().remove("key");
        assert_eq!(without(&["key", "region"]), Some(plan));
        assert_eq!(without(&["region"]), None);
    }
}
