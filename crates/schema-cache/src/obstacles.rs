//! Recognizes the runs and the failures for which the provider must supply its own schemas.

use crate::types::{self, Types};

/// Why a root module with this file cannot use the cache, if it cannot.
pub fn obstacle_in_root_module(text: &str) -> Option<&'static str> {
    text.contains("key_provider").then_some("the plan may be encrypted")
}

/// Whether a command with this variable needs the provider: to log its start, or because its plan may be encrypted.
pub(crate) fn is_obstacle_variable(name: &str) -> bool {
    name.starts_with("TF_LOG") || name == "TF_ENCRYPTION"
}

/// Whether a failed plan's standard error could be due to the stub, or to the types that it has `omitted`.
pub(crate) fn may_be_due_to_stub(errors: &[u8], omitted: &Types) -> bool {
    // "Unsupported argument" and the like concern a schema that the engine has.
    let text =
        String::from_utf8_lossy(errors).replace("Unsupported", "").replace("unsupported attribute", "");
    let mut named = Types::new();
    ["schema", "support"].iter().any(|word| text.contains(word))
        || types::scan(errors, &mut named).is_err()
        || !named.is_disjoint(omitted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_encryption() {
        assert!(obstacle_in_root_module(r#"key_provider "pbkdf2" "main" {"#).is_some());
        assert!(obstacle_in_root_module(r#"provider "aws" {"#).is_none());
    }

    #[test]
    fn suspects_the_stub_only_for_errors_that_it_can_cause() {
        let is_suspect =
            |text: &str| may_be_due_to_stub(text.as_bytes(), &Types::from([b"aws_vpc".to_vec()]));
        assert!(is_suspect("Error: Failed to load plugin schemas"));
        assert!(is_suspect("The provider hashicorp/aws does not\nsupport resource type \"aws_vpcc\"."));
        assert!(is_suspect("Error: any other wording for aws_vpc.main"));
        assert!(!is_suspect("error marshaling prior state: unsupported attribute \"vpc\""));
        assert!(!is_suspect("Error: Unsupported argument\n in resource \"aws_vpc_endpoint\" \"s3\""));
    }
}
