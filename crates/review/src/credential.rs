//! Decides whether a value that Terraform marks as sensitive is a credential. Only then are its unmarked copies hidden.

use std::net::IpAddr;

/// A shorter value would match unrelated text by chance. Logs have the same limit.
const MIN_BYTES: usize = 6;

const SECRET_WORDS: [&str; 8] =
    ["password", "passwd", "passphrase", "secret", "token", "credential", "privatekey", "connectionstring"];
/// Most other keys, such as a `hash_key` or a `topologyKey`, only select something.
const SECRET_ENDINGS: [&str; 15] = [
    "cred",
    "pass",
    "pin",
    "psk",
    "pw",
    "pwd",
    "accesskey",
    "accountkey",
    "apikey",
    "authkey",
    "encryptionkey",
    "licensekey",
    "masterkey",
    "sharedkey",
    "signingkey",
];
const IDENTIFIER_ENDINGS: [&str; 22] = [
    "arn",
    "bypass",
    "commit",
    "digest",
    "endpoint",
    "existingsecret",
    "host",
    "id",
    "image",
    "length",
    "name",
    "path",
    "policy",
    "publickey",
    "region",
    "sha",
    "tag",
    "type",
    "url",
    "user",
    "version",
    "zone",
];

/// What the name of an attribute, a key, a variable or a resource says about its value. Of several names, the greatest counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Name {
    Other,
    /// Such as `tenant_id`.
    Identifier,
    /// Such as `db_password`.
    Secret,
    /// Such as `db_passwords`, which describes the members of a map too.
    Secrets,
}

impl Name {
    pub(crate) fn of(name: &str) -> Self {
        let letters = String::from_iter(name.chars().filter(char::is_ascii_alphabetic)).to_ascii_lowercase();
        let singular = letters.strip_suffix('s').unwrap_or(&letters);
        let ends_with = |end: &&str| letters.ends_with(end) || singular.ends_with(end);
        let has_secret_word = SECRET_WORDS.iter().any(|word| letters.contains(word));
        match (IDENTIFIER_ENDINGS.iter().any(ends_with), has_secret_word) {
            (true, false) => Self::Identifier,
            // `secret_name` is harmless, but Vault's `secret_id` is not. The value decides.
            (true, true) => Self::Other,
            (false, false) if singular != "key" && !SECRET_ENDINGS.iter().any(ends_with) => Self::Other,
            // Credentials are a user name, a host and so on.
            (false, _) if ["passwords", "tokens", "keys", "secrets"].iter().any(ends_with) => Self::Secrets,
            (false, _) => Self::Secret,
        }
    }

    /// The name of the member `key` of a value with this name.
    pub(crate) fn of_member(self, key: &str) -> Self {
        match (self, Self::of(key)) {
            (Self::Secrets, Self::Other) => Self::Secret,
            (_, own) => own,
        }
    }
}

/// Whether a marked value comes from a name such as `password` or `token`, or looks generated.
pub(crate) fn is_credential(name: Name, value: &str) -> bool {
    let is_network = value.split('/').next().is_some_and(|address| address.parse::<IpAddr>().is_ok());
    let is_single = !value.contains(char::is_whitespace) && !value.contains("://");
    value.len() >= MIN_BYTES
        && !is_network
        && !value.starts_with("arn:")
        && match name {
            Name::Secret | Name::Secrets => true,
            Name::Identifier => is_single && has_random_case(value),
            Name::Other => {
                is_single && (has_random_case(value) || has_random_digits(value) || has_every_class(value))
            }
        }
}

/// Whether both cases occur without forming words: in `x7Kq-29fLm`, but not in `Standard_D2s_v3`.
fn has_random_case(value: &str) -> bool {
    let bytes = value.as_bytes();
    let has = |is: fn(&u8) -> bool| bytes.iter().any(is);
    let has_more_than_letters = has(|byte| byte.is_ascii_digit() || b"!#$%&*+<>?@^".contains(byte));
    let words = bytes.chunk_by(|a, b| a.is_ascii_alphabetic() && b.is_ascii_lowercase());
    let in_words: usize = words.filter(|run| is_word(run)).map(<[u8]>::len).sum();
    let characters = bytes.iter().filter(|byte| byte.is_ascii_alphanumeric()).count();
    has(u8::is_ascii_lowercase)
        && has(u8::is_ascii_uppercase)
        && bytes.len() >= if has_more_than_letters { 8 } else { 16 }
        && 5 * in_words < 3 * characters
}

/// Whether the value meets the usual rules for a password, as `Winter2026!` does.
fn has_every_class(value: &str) -> bool {
    let classes = [u8::is_ascii_lowercase, u8::is_ascii_uppercase, u8::is_ascii_digit, |byte: &u8| {
        b"!#$%&?^".contains(byte)
    }];
    !value.contains(['=', '/', '{']) && classes.iter().all(|is| value.as_bytes().iter().any(is))
}

/// Random letters seldom form a run that is this long, and has this many vowels.
fn is_word(run: &[u8]) -> bool {
    let vowels = run.iter().filter(|letter| b"aeiouy".contains(&letter.to_ascii_lowercase())).count();
    run.len() >= 4 && 4 * vowels >= run.len() && text::word::is_ordinary(run)
}

/// Whether there is a UUID, or a long run in one case that mixes letters and digits.
fn has_random_digits(value: &str) -> bool {
    let runs = Vec::from_iter(value.split(|char: char| !char.is_ascii_alphanumeric()));
    // The ID of a cloud resource has a prefix, and up to 17 random characters.
    let min_length = if runs.len() == 1 { 12 } else { 20 };
    let is_key = |run: &&str| {
        let groups = run.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()).count();
        let has_one_case = !run.contains(char::is_lowercase) || !run.contains(char::is_uppercase);
        run.len() >= min_length && has_one_case && groups >= if run.len() < 20 { 4 } else { 2 }
    };
    let is_uuid = |runs: &[&str]| runs.iter().map(|run| run.len()).eq([8, 4, 4, 4, 12]);
    runs.iter().any(is_key) || runs.windows(5).any(is_uuid)
}

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;

    #[test]
    fn credentials_are_named_or_look_generated() {
        for (name, value) in [
            ("db_password", "postgres"),
            ("adminPassword", "correct horse"),
            ("secret_string", "hunter2"),
            ("API_KEY", "hunter2"),
            ("db_pw", "hunter2"),
            ("value", "Winter2026!"),
            ("random_password", "hunter2"),
            ("result", "x7Kq-29fLm"),
            ("value", "Gen3rated99"),
            ("value", "k(Z!w>Rt_p@e"),
            ("value", "0123456789abcdef0123456789abcdef"),
            ("value", "k3j9x0qm2vtr8wpl"),
            ("secret_id", "841771dc-11c9-bbc7-bcac-6a3945a69cd9"),
        ] {
            assert!(is_credential(Name::of(name), value), "{name} = {value}");
        }
    }

    #[test]
    fn other_marked_values_are_not_credentials() {
        for (name, value) in [
            ("secret", "10.30.8.0/21"),
            ("password", "short"),
            ("topologyKey", "kubernetes.io/hostname"),
            ("bypass", "AzureServices"),
            ("existingSecret", "app-db-creds"),
            ("zone", "Z0413857YT73A0A8FRFF"),
            ("secret_name", "production"),
            ("tenant_id", "841771dc-11c9-bbc7-bcac-6a3945a69cd9"),
            ("image_tag", "0123456789abcdef0123456789abcdef01234567"),
        ] {
            assert!(!is_credential(Name::of(name), value), "{name} = {value}");
        }
        for value in [
            "terraform",
            "123456789012",
            "ami-0abcdef1234567890",
            "db.c9akciq32aaa.us-east-1.rds.amazonaws.com",
            "arn:aws:secretsmanager:us-east-1:123456789012:secret:db-AbC1x9",
            "https://example.com/Login2",
            "ops@example.com",
            "Standard_D2s_v3",
            "AmazonS3ReadOnlyAccess",
            "Windows2019",
            "postgresql14",
            "2026-01-01T00:00:00Z",
        ] {
            assert!(!is_credential(Name::Other, value), "{value}");
        }
    }

    #[test]
    fn nearly_every_random_value_looks_generated() {
        let alphabet = Vec::from_iter(('a'..='z').chain('A'..='Z').chain('0'..='9'));
        for (length, most_missed) in [(16, 100), (24, 20), (32, 10)] {
            let random = |seed: u32| {
                let bytes = Sha256::digest(seed.to_be_bytes());
                String::from_iter(
                    bytes[..length].iter().map(|byte| alphabet[usize::from(*byte) % alphabet.len()]),
                )
            };
            let missed = (0..10_000).filter(|seed| !is_credential(Name::Other, &random(*seed))).count();
            assert!(missed <= most_missed, "{missed} of length {length}");
        }
    }
}
