//! Names the setting that gives a failed run the identity or the files that it lacked.

use crate::clouds;
use crate::temporary::SHARED;

const REFUSALS: [&str; 2] = ["permission denied", "read-only file system"];
/// What the `azurerm` backend says before version 1.11 of either engine, if its client is in a file.
const NO_AZURE_CLIENT: &str = "a client id must be configured when authenticating with oidc";

/// Returns the fix for the error with which a stage's output ends, if it may come from the environment that runs have.
pub fn isolation_advice(error: &str) -> Option<String> {
    let error = error.to_lowercase();
    // Signalbox cannot pass `client_id` itself: the saved plan would make the apply use the plan's client.
    if error.contains(NO_AZURE_CLIENT) {
        return Some(
            "With several Azure accounts, the azurerm backend and its terraform_remote_state need version 1.11 or later of \
             Terraform or OpenTofu. Set `terraform_version`, or give them a `client_id` (docs/guides/cloud-credentials.md)."
                .to_owned(),
        );
    }
    if let Some(patterns) = clouds::missed_by(&error) {
        return Some(format!(
            "Runs do not get the machine's cloud variables or files. Allow both with `pass_env = {patterns:?}` in the server \
             block, or `--pass-env` on an agent (docs/guides/cloud-credentials.md)."
        ));
    }
    let mut paths = error.split(|char: char| !char.is_alphanumeric() && !"/._-".contains(char));
    let shared = paths
        .find_map(|path| SHARED.into_iter().find(|shared| std::path::Path::new(path).starts_with(shared)))?;
    REFUSALS.iter().any(|words| error.contains(words)).then(|| {
        format!(
            "Runs cannot use the machine's {shared}, where they would meet each other's files. Write below `${{path.root}}` \
             instead, or to $TMPDIR in a script. To share a directory, list it in `writable_paths`, or `--writable-path` on an \
             agent (docs/reference/variables.md)."
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_the_setting_for_each_refusal() {
        for (error, expected) in [
            ("No valid credential sources found", Some(r#"pass_env = ["AWS_*"]"#)),
            (
                "Error building ARM Config: a Client ID must be configured when authenticating with OIDC",
                Some("version 1.11"),
            ),
            ("no file exists at \"/home/a/.kube/config\"", Some("KUBECONFIG")),
            ("open /tmp/function.zip: permission denied", Some("path.root")),
            ("sh: 1: cannot create /dev/shm/a: Permission denied", Some("/dev/shm")),
            ("open /data/runs/1/tmp/a: permission denied", None),
            ("open /tmp/function.zip: invalid archive", None),
            ("Unsupported argument in module.aws", None),
        ] {
            let found = isolation_advice(error);
            assert_eq!(found.is_some(), expected.is_some(), "{error}");
            assert!(found.unwrap_or_default().contains(expected.unwrap_or_default()), "{error}");
        }
    }
}
