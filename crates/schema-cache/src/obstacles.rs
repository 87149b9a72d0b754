//! Recognizes the runs and the failures for which the provider must supply its own schemas.

use crate::types::{self, Types};

/// Why a root module with this file cannot use the cache, if it cannot.
pub fn obstacle_in_root_module(text: &str) -> Option<&'static str> {
    let lines = || text.lines().map(|line| line.replace([' ', '\t', '"', '\\', '$', '{', '}', '/'], ""));
    let lists_itself = |line: &str| {
        ["path.module", "path.root", "path.cwd", "."].iter().any(|directory| {
            line.contains(&format!("fileset({directory},*"))
                || ["source_dir=", "source_path="]
                    .iter()
                    .any(|name| line.strip_prefix(name) == Some(directory))
        })
    };
    // The launcher adds a hash to the lock file.
    if lines().any(|line| line.contains(".terraform.lock") && !line.starts_with('#') || lists_itself(&line)) {
        return Some("the root module may read its own lock file");
    }
    text.contains("key_provider").then_some("the plan may be encrypted")
}

/// Whether a command with this variable needs the provider: to log its start, or because its plan may be encrypted.
pub(crate) fn is_obstacle_variable(name: &str) -> bool {
    name.starts_with("TF_LOG") || name == "TF_ENCRYPTION"
}

/// Whether a failed plan's standard error could be due to the stub, or to the types that it has `omitted`.
pub(crate) fn may_be_due_to_stub(errors: &[u8], omitted: &Types) -> bool {
    // "Unsupported argument" and the like concern a schema that the engine has.
    let text = String::from_utf8_lossy(errors).replace("Unsupported", "");
    let mut named = Types::new();
    ["schema", "support"].iter().any(|word| text.contains(word))
        || types::scan(errors, &mut named).is_err()
        || !named.is_disjoint(omitted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_modules_that_read_their_own_directory() {
        for text in [
            r#"hash = filemd5("${path.module}/.terraform.lock.hcl")"#,
            r#"files = [for name in fileset(path.module, "**") : filesha1(name)]"#,
            r#"files = fileset("./", "*")"#,
            "  source_dir  = \"${path.root}/\"\r\n",
            r#"key_provider "pbkdf2" "main" {"#,
        ] {
            assert!(obstacle_in_root_module(text).is_some(), "{text}");
        }
        for text in [
            r#"source_dir = "${path.module}/lambda""#,
            r#"files = fileset(path.module, "policies/*.json")"#,
            "  # Commit .terraform.lock.hcl",
        ] {
            assert_eq!(obstacle_in_root_module(text), None, "{text}");
        }
    }

    #[test]
    fn suspects_the_stub_only_for_errors_that_it_can_cause() {
        let is_suspect =
            |text: &str| may_be_due_to_stub(text.as_bytes(), &Types::from([b"aws_vpc".to_vec()]));
        assert!(is_suspect("Error: Failed to load plugin schemas"));
        assert!(is_suspect("The provider hashicorp/aws does not\nsupport resource type \"aws_vpcc\"."));
        assert!(is_suspect("Error: any other wording for aws_vpc.main"));
        assert!(!is_suspect("Error: Unsupported argument\n in resource \"aws_vpc_endpoint\" \"s3\""));
    }
}
