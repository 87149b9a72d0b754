//! Finds credentials that nothing marks as sensitive, for texts that leave Signalbox and cannot be taken back.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::credential::{Name, is_credential};
use crate::marked::Marked;
use crate::masked::STARS;
use crate::{Json, RemoteState};

/// What surrounds a value in a message, or divides a URL.
const DELIMITERS: [char; 14] = ['"', '\'', '`', ',', ';', ':', '=', '@', '/', '\\', '(', ')', '[', ']'];

/// A plan's sensitive variables, and what looks like a credential among its other variables and the outputs that it has read.
/// Terragrunt passes decrypted files as plain variables, and only a state that Signalbox knows can say which of its outputs are sensitive.
#[must_use]
pub fn unmarked_credentials(plan: &[u8]) -> Vec<String> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Inputs {
        variables: BTreeMap<String, Json>,
        #[serde(rename = "configuration", alias = "root_module")]
        inner: Option<Box<Inputs>>,
    }
    let Inputs { variables, inner } = serde_json::from_slice(plan).unwrap_or_default();
    let declared = inner.and_then(|configuration| configuration.inner).unwrap_or_default().variables;
    let mut marked = Marked::default();
    let mut sensitive = Vec::new();
    for (name, variable) in variables {
        marked.add(Name::of(&name), variable.member("value"), &Json::Bool(true));
        if declared.get(&name).is_some_and(|declaration| declaration.member("sensitive").is_true()) {
            mask::leaves(&variable.member("value").to_plain(), &mut sensitive);
        }
    }
    for state in RemoteState::all_in(plan).unwrap_or_default() {
        marked.add(Name::Other, &state.outputs, &Json::Bool(true));
    }
    marked.credentials.into_iter().chain(sensitive).collect()
}

/// Masks each word that looks generated. An error can quote a value of a state that Signalbox cannot read.
#[must_use]
pub fn without_generated_words(message: &str) -> String {
    let is_generated = |text: &str| is_credential(Name::Other, text.trim_end_matches('.'));
    let hide = |word: &str| {
        let core = word.trim_matches(|char: char| char.is_whitespace() || DELIMITERS.contains(&char));
        // A password can contain delimiters, and a URL or an address can contain a password.
        if is_generated(core) && !core.contains(['"', '/', '=']) {
            return word.replacen(core, STARS, 1);
        }
        let hide_part = |part: &str| {
            let core = part.trim_end_matches(|char: char| char.is_whitespace() || DELIMITERS.contains(&char));
            if is_generated(core) { part.replacen(core, STARS, 1) } else { part.to_owned() }
        };
        word.split_inclusive(DELIMITERS).map(hide_part).collect()
    };
    message.split_inclusive(char::is_whitespace).map(hide).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn generated_words_are_hidden_and_others_stay() {
        for (message, expected) in [
            ("invalid CIDR address: ElTtD7vfq29XkLm0.\nnext", "invalid CIDR address: ****\nnext"),
            (
                r#"cannot use "k(Z!w>Rt_p@e", or pg://app:x7Kq29fLmZ@db/shop"#,
                r#"cannot use "****", or pg://app:****@db/shop"#,
            ),
        ] {
            assert_eq!(without_generated_words(message), expected);
        }
        let plain = r#"with aws_s3_bucket.logs["eu"], on ../net/main.tf line 3: vpc-0abcdef1234567890 has AccessDenied (CKV_AWS_24)"#;
        assert_eq!(without_generated_words(plain), plain);
    }

    #[test]
    fn only_credentials_of_another_state_are_found() {
        let outputs = json!({ "p": "PgsipcMD7xQ2vK9w", "db": { "password": "hunter2", "host": "db.internal" }, "vpc_id": "vpc-0abc" });
        let source = json!({ "address": "data.a", "mode": "data", "type": "terraform_remote_state", "values": { "outputs": outputs } });
        let plan = json!({ "terraform_version": "1", "prior_state": { "values": { "root_module": { "resources": [source] } } } });
        assert_eq!(unmarked_credentials(plan.to_string().as_bytes()), ["PgsipcMD7xQ2vK9w", "hunter2"]);
    }

    #[test]
    fn only_credentials_among_variables_are_found() {
        let variables = json!({
            "db": { "value": r#"{"host":"db.internal","password":"hunter2"}"# },
            "api_token": { "value": "letmein" },
            "image_tag": { "value": "0123456789abcdef0123456789abcdef01234567" },
            "size": { "value": "db.t3.large" },
        });
        let plan = json!({ "terraform_version": "1", "variables": variables });
        assert_eq!(unmarked_credentials(plan.to_string().as_bytes()), ["hunter2", "letmein"]);
    }
}
