//! The environment variables whose values are not masked (docs/security/secrets.md, "Public values").

/// Their values occur all over a plan.
const PUBLIC: [&str; 14] = [
    "*_ACCOUNT_ID",
    "*_ARN",
    "*_CLIENT_ID",
    "*_ENDPOINT*",
    "*_ENVIRONMENT",
    "*_HOST",
    "*_MODE",
    "*_PROFILE",
    "*_PROJECT",
    "*_PROJECT_ID",
    "*_REGION",
    "*_SUBSCRIPTION_ID",
    "*_TENANT_ID",
    "*_ZONE",
];
const SECRET_WORDS: [&str; 6] = ["CREDENTIAL", "KEY", "PASS", "PRIVATE", "SECRET", "TOKEN"];
const MAX_IDENTIFIER_BYTES: usize = 256;

/// Whether a variable that a machine passes to its runs is public.
pub(crate) fn is_public_when_passed(name: &str, value: &str) -> bool {
    PUBLIC.iter().any(|pattern| text::matches_wildcard(pattern, name)) && !value.contains(['@', '?'])
}

/// Whether a passed or exported variable, which no one has called sensitive, is a setting such as `AWS_DEFAULT_OUTPUT=json`.
pub(crate) fn is_short_setting(name: &str, value: &str) -> bool {
    let name = name.to_ascii_uppercase();
    value.len() < mask::MIN_SECRET_BYTES
        && !SECRET_WORDS.iter().chain(&["PIN"]).any(|word| name.contains(word))
}

/// Whether a sensitive or exported variable is public. A user expects these to be masked, so the value must also be an
/// identifier, an ARN, or a URL without a path.
pub fn is_public_variable(name: &str, value: &str) -> bool {
    let location = value.split_once("://").map_or(value, |(_, rest)| rest).trim_end_matches('/');
    is_public_when_passed(name, value)
        && !name.starts_with("TF_VAR_")
        && !SECRET_WORDS.iter().any(|word| name.contains(word))
        && value.len() <= MAX_IDENTIFIER_BYTES
        && value.chars().all(|char| char.is_ascii_alphanumeric() || "-_.:/".contains(char))
        && (value.starts_with("arn:") || !location.contains('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_names_are_secret() {
        assert!(is_public_when_passed("AWS_DEFAULT_REGION", "us-east-1"));
        assert!(!is_public_when_passed("VAULT_SECRET_ID", "value"));
        assert!(!is_public_when_passed("AWS_ENDPOINT_URL", "https://user:password@example.com"));
    }

    #[test]
    fn sensitive_variables_are_public_only_as_identifiers() {
        for (name, value, expected) in [
            ("AWS_REGION", "us-east-1", true),
            ("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/deploy", true),
            ("AWS_ENDPOINT_URL", "https://s3.example:9000/", true),
            ("ARM_CLIENT_SECRET", "hunter2", false),
            ("API_ENDPOINT_TOKEN", "hunter2", false),
            ("CHAT_ENDPOINT", "https://chat.example/hooks/hunter2", false),
            ("REDIS_HOST", "cache:6380,password=hunter2", false),
            ("TF_VAR_DB_HOST", "db.internal", false),
        ] {
            assert_eq!(is_public_variable(name, value), expected, "{name}");
        }
    }
}
