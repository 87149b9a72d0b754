//! Recognizes the runs for which the provider must supply its own schemas.

/// Why a root module with this file cannot use the cache, if it cannot.
pub fn obstacle_in_root_module(text: &str) -> Option<&'static str> {
    text.contains("key_provider").then_some("the plan may be encrypted")
}

/// Whether a command with this variable needs the provider: to log its start, or because its plan may be encrypted.
pub(crate) fn is_obstacle_variable(name: &str) -> bool {
    name.starts_with("TF_LOG") || name == "TF_ENCRYPTION"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_encryption() {
        assert!(obstacle_in_root_module(r#"key_provider "pbkdf2" "main" {"#).is_some());
        assert!(obstacle_in_root_module(r#"provider "aws" {"#).is_none());
    }
}
