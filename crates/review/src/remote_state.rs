//! The data sources through which a plan reads the outputs of another state.

use std::path::{Path, PathBuf};

use crate::json::Json;

/// A `terraform_remote_state` or `tfe_outputs` data source, as it was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteState {
    /// The data source's address.
    pub address: String,
    /// The organization and the workspace, unless the state is in an external backend.
    pub workspace: Option<(Option<String>, String)>,
    /// The file, if the state is in the `local` backend. It may be relative to the root module.
    pub file: Option<PathBuf>,
    /// The arguments `backend`, `config` and `workspace`, unless it names a workspace.
    pub location: Option<serde_json::Value>,
    /// The outputs, including sensitive ones.
    pub outputs: Json,
}

impl RemoteState {
    /// The types of these data sources.
    pub const TYPES: [&str; 2] = ["terraform_remote_state", "tfe_outputs"];

    /// The address without the instance keys of its modules and its own.
    pub fn without_keys(address: &str) -> String {
        let (mut plain, mut in_key, mut in_text, mut is_escaped) = (String::new(), false, false, false);
        for char in address.chars() {
            match char {
                _ if is_escaped => is_escaped = false,
                '\\' if in_text => is_escaped = true,
                '"' => in_text = !in_text,
                '[' | ']' if !in_text => in_key = char == '[',
                _ if in_key => {}
                _ => plain.push(char),
            }
        }
        plain
    }

    pub(crate) fn of(address: &str, values: &Json) -> Self {
        let text = |value: &Json| if let Json::Text(text) = value { Some(text.clone()) } else { None };
        let (config, selected) = (values.member("config"), text(values.member("workspace")));
        let file = (text(values.member("backend")).as_deref() == Some("local")).then(|| {
            let setting =
                |name, default: &str| text(config.member(name)).unwrap_or_else(|| default.to_owned());
            match selected.as_deref() {
                None | Some("default") => setting("path", "terraform.tfstate").into(),
                Some(name) => Path::new(&setting("workspace_dir", "terraform.tfstate.d"))
                    .join(name)
                    .join("terraform.tfstate"),
            }
        });
        let workspace = match text(values.member("backend")).as_deref() {
            None => selected.map(|name| (text(values.member("organization")), name)),
            Some("remote" | "cloud") => {
                let block = config.member("workspaces");
                let block = block.items().first().unwrap_or(block);
                let prefixed = || Some(text(block.member("prefix")).unwrap_or_default() + &selected?);
                text(block.member("name"))
                    .or_else(prefixed)
                    .map(|name| (text(config.member("organization")), name))
            }
            Some(_) => None,
        };
        let arguments = ["backend", "config", "workspace"].map(|name| (name, values.member(name).to_plain()));
        let location = workspace.is_none().then(|| arguments.into_iter().collect());
        Self {
            address: address.to_owned(),
            workspace,
            file,
            location,
            outputs: values.member("outputs").clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_keys() {
        assert_eq!(RemoteState::without_keys(r#"module.m["a\"]b"].data.t.n[0]"#), "module.m.data.t.n");
    }

    #[test]
    fn finds_workspace_in_each_spelling() {
        let acme = Some((Some("acme".to_owned()), "net-prod".to_owned()));
        for (values, expected) in [
            (
                r#"{"backend": "remote", "config": {"organization": "acme", "workspaces": {"name": "net-prod"}}}"#,
                &acme,
            ),
            (
                r#"{"backend": "remote", "workspace": "prod", "config": {"organization": "acme", "workspaces": [{"prefix": "net-"}]}}"#,
                &acme,
            ),
            (r#"{"organization": "acme", "workspace": "net-prod"}"#, &acme),
            (r#"{"backend": "s3", "workspace": "prod", "config": {"key": "net"}}"#, &None),
        ] {
            assert_eq!(
                &RemoteState::of("a", &serde_json::from_str(values).unwrap()).workspace,
                expected,
                "{values}"
            );
        }
    }
}
