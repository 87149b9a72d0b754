//! The public fields of well-known credential formats (docs/security/secrets.md, "Public values").
//!
//! A project ID or a region occurs all over a plan, so it is not masked on its own. A part is public only if its document
//! is recognized, its path is listed, and its value cannot hold a password.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

/// The maximum length of a public value.
const MAX_PUBLIC_BYTES: usize = 512;

/// Paths of keys, joined by `/`. `*` is any key, and arrays add no step.
type Paths = &'static [&'static str];

const GOOGLE: Paths = &[
    "type",
    "audience",
    "auth_provider_x509_cert_url",
    "auth_uri",
    "client_email",
    "client_id",
    "client_x509_cert_url",
    "credential_source/environment_id",
    "credential_source/file",
    "credential_source/format/subject_token_field_name",
    "credential_source/format/type",
    "project_id",
    "quota_project_id",
    "service_account_impersonation_url",
    "subject_token_type",
    "token_info_url",
    "token_uri",
    "token_url",
    "universe_domain",
    "workforce_pool_user_project",
];
const AZURE_SDK: Paths = &[
    "clientId",
    "subscriptionId",
    "tenantId",
    "activeDirectoryEndpointUrl",
    "activeDirectoryGraphResourceId",
    "galleryEndpointUrl",
    "managementEndpointUrl",
    "resourceManagerEndpointUrl",
    "sqlManagementEndpointUrl",
];
const AZURE_SERVICE_PRINCIPAL: Paths = &["appId", "displayName", "tenant"];
const AWS_PROCESS: Paths = &["AccountId", "Expiration"];
/// Some registries take a token as the user name.
const DOCKER: Paths = &["auths/*/email", "auths/*/serveraddress", "credHelpers/*", "credsStore"];
const KUBECONFIG: Paths = &[
    "apiVersion",
    "kind",
    "current-context",
    "clusters/name",
    "clusters/cluster/server",
    "clusters/cluster/tls-server-name",
    "contexts/name",
    "contexts/context/cluster",
    "contexts/context/namespace",
    "contexts/context/user",
    "users/name",
    "users/user/exec/apiVersion",
    "users/user/exec/command",
    "users/user/exec/interactiveMode",
];
/// An AWS credentials or config file has at least one of these keys.
const AWS_PROFILE_MARKS: [&str; 4] =
    ["aws_secret_access_key", "credential_process", "role_arn", "sso_account_id"];
const AWS_PROFILE: [&str; 11] = [
    "aws_account_id",
    "credential_source",
    "duration_seconds",
    "output",
    "region",
    "role_arn",
    "role_session_name",
    "source_profile",
    "sso_account_id",
    "sso_region",
    "sso_role_name",
];

/// The public paths of `object`, if it has a known format.
fn format_of(object: &Map<String, Value>) -> Option<Paths> {
    let has = |keys: &[&str]| keys.iter().all(|key| object.contains_key(*key));
    let text = |key| object.get(key).and_then(Value::as_str);
    let is_google = match text("type") {
        Some("service_account") => has(&["private_key"]),
        Some("authorized_user" | "external_account_authorized_user") => has(&["refresh_token"]),
        Some("external_account") => has(&["audience", "credential_source"]),
        Some("impersonated_service_account") => has(&["source_credentials"]),
        _ => false,
    };
    [
        (is_google, GOOGLE),
        (has(&["clientId", "clientSecret", "tenantId"]), AZURE_SDK),
        (has(&["appId", "password", "tenant"]), AZURE_SERVICE_PRINCIPAL),
        (has(&["AccessKeyId", "SecretAccessKey"]), AWS_PROCESS),
        (object.get("auths").is_some_and(Value::is_object), DOCKER),
        (text("kind") == Some("Config") && has(&["clusters", "users"]), KUBECONFIG),
    ]
    .into_iter()
    .find_map(|(matches, paths)| matches.then_some(paths))
}

/// If `path` begins `pattern`, returns whether it is all of it.
fn reaches(pattern: &str, path: &[&str]) -> Option<bool> {
    let mut steps = pattern.split('/');
    let begins = path.iter().all(|key| steps.next().is_some_and(|step| step == "*" || step == *key));
    begins.then(|| steps.next().is_none())
}

fn is_listed(paths: Paths, path: &[&str]) -> bool {
    paths.iter().any(|pattern| reaches(pattern, path) == Some(true))
}

/// Whether `value` is a name, an email address, or a URL without credentials or parameters.
fn is_plain(value: &str) -> bool {
    let (is_url, rest) = value.split_once("://").map_or((false, value), |(_, rest)| (true, rest));
    let has_credentials = rest
        .rsplit_once('@')
        .is_some_and(|(before, _)| before.contains(':') || is_url && !before.contains('/'));
    value.len() <= MAX_PUBLIC_BYTES
        && value.chars().all(|char| char.is_ascii_alphanumeric() || "-_.:/@%+".contains(char))
        && !has_credentials
}

/// Calls `visit` with the key and text of each string and number, and whether it is public.
fn walk<'v>(
    value: &'v Value,
    paths: Paths,
    path: &mut Vec<&'v str>,
    visit: &mut impl FnMut(&'v str, String, bool),
) {
    let key = path.last().copied().unwrap_or_default();
    match value {
        Value::Null | Value::Bool(_) => {}
        Value::Number(number) => visit(key, number.to_string(), false),
        Value::String(text) => visit(key, text.clone(), is_listed(paths, path) && is_plain(text)),
        Value::Array(items) => items.iter().for_each(|item| walk(item, paths, path, visit)),
        Value::Object(entries) => {
            let mut own = Vec::new();
            let (paths, path) = format_of(entries).map_or((paths, path), |paths| (paths, &mut own));
            for (key, entry) in entries {
                path.push(key);
                walk(entry, paths, path, visit);
                path.pop();
            }
        }
    }
}

const MIN_PART_BYTES: usize = 4;

/// Collects every string and number in `value`, except the public fields of credentials, and parts as short as a count or a flag.
pub fn leaves(value: &Value, texts: &mut Vec<String>) {
    let min = if value.is_array() || value.is_object() { MIN_PART_BYTES } else { 0 };
    walk(value, &[], &mut Vec::new(), &mut |_, text, is_public| {
        texts.extend((!is_public && text.len() >= min).then_some(text));
    });
}

/// The values that [`leaves`] leaves out. Another field can hold the same value as a secret.
pub fn public_leaves(value: &Value) -> BTreeSet<String> {
    let mut texts = BTreeSet::new();
    walk(value, &[], &mut Vec::new(), &mut |_, text, is_public| texts.extend(is_public.then_some(text)));
    texts
}

/// The trimmed lines of `text` that are public wherever they occur in it.
pub(crate) fn public_lines(text: &str) -> BTreeSet<&str> {
    let lines = json_lines(text).or_else(|| kubeconfig_lines(text)).or_else(|| aws_profile_lines(text));
    let (public, secret): (Vec<_>, Vec<_>) =
        lines.into_iter().flatten().partition(|(_, is_public)| *is_public);
    let secret: BTreeSet<_> = secret.into_iter().map(|(line, _)| line).collect();
    public.into_iter().map(|(line, _)| line).filter(|line| !secret.contains(line)).collect()
}

/// Trimmed lines, and whether each is public.
type Lines<'t> = Vec<(&'t str, bool)>;

fn json_lines(text: &str) -> Option<Lines<'_>> {
    let document: Value = serde_json::from_str(text).ok()?;
    let mut members = BTreeSet::new();
    walk(&document, &[], &mut Vec::new(), &mut |key, text, is_public| {
        members.extend(is_public.then(|| format!("\"{key}\": \"{text}\"")));
    });
    let is_public = |line: &str| {
        members.contains(line.trim_end_matches(',')) || line.chars().all(|char| "{}[],".contains(char))
    };
    (!members.is_empty()).then(|| text.lines().map(str::trim).map(|line| (line, is_public(line))).collect())
}

/// Follows the indentation of block-style YAML. A line in any other style is not public.
fn kubeconfig_lines(text: &str) -> Option<Lines<'_>> {
    let has = |wanted| text.lines().any(|line| line.trim_end() == wanted);
    if !["kind: Config", "clusters:", "users:"].into_iter().all(has) {
        return None;
    }
    let (mut indents, mut path, mut lines) = (Vec::new(), Vec::new(), Vec::new());
    for line in text.lines().map(str::trim_end).filter(|line| !line.is_empty()) {
        let entry = line.trim_start();
        let entry = entry.strip_prefix("- ").unwrap_or(entry).trim_start();
        let indent = line.len() - entry.len();
        while indents.pop_if(|outer| *outer >= indent).is_some() {
            path.pop();
        }
        let (key, value) = entry.split_once(':').unwrap_or(("", entry));
        indents.push(indent);
        path.push(key);
        let is_public = match value.trim().trim_matches(['"', '\'']) {
            "" => KUBECONFIG.iter().any(|pattern| reaches(pattern, &path).is_some()),
            value => is_listed(KUBECONFIG, &path) && is_plain(value),
        };
        lines.push((line.trim_start(), is_public));
    }
    Some(lines)
}

fn aws_profile_lines(text: &str) -> Option<Lines<'_>> {
    fn setting(line: &str) -> Option<(&str, &str)> {
        line.split_once('=').map(|(key, value)| (key.trim_end(), value.trim()))
    }
    let is_section = |line: &str| {
        let name = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
        name.is_some_and(|name| is_plain(name.strip_prefix("profile ").unwrap_or(name)))
    };
    // An indented line continues the previous value, so it is not trimmed here.
    let is_public = |line: &str| {
        is_section(line)
            || setting(line).is_some_and(|(key, value)| AWS_PROFILE.contains(&key) && is_plain(value))
    };
    let lines = || text.lines().map(str::trim_end);
    let is_known = lines().any(is_section)
        && lines().filter_map(setting).any(|(key, _)| AWS_PROFILE_MARKS.contains(&key));
    is_known.then(|| lines().map(|line| (line.trim_start(), is_public(line))).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::Mask;

    /// Asserts that `value` is masked as a whole, and which of its parts are masked on their own.
    #[track_caller]
    fn check(value: &str, public: &[&str], secret: &[&str]) {
        let mask = Mask::of(&[value.to_owned()]).unwrap();
        let whole = mask.masked(value.to_owned());
        assert!(whole.chars().all(|char| char == '*' || char.is_whitespace()), "{whole}");
        for part in public {
            assert!(value.contains(part) && !mask.is_in(part), "{part} is masked");
        }
        for part in secret {
            assert!(mask.is_in(part), "{part} is not masked");
        }
    }

    fn google_key() -> Value {
        json!({
            "type": "service_account", "project_id": "acme-prod", "private_key_id": "0123abcd",
            "private_key": "-----BEGIN PRIVATE KEY-----\nMIIEvQIBADAN\n-----END PRIVATE KEY-----\n",
            "client_email": "ci@acme-prod.iam.gserviceaccount.com", "universe_domain": "googleapis.com",
            "token_uri": "https://oauth2.googleapis.com/token", "added_later": "unknown-field",
        })
    }

    #[test]
    fn json_credentials_mask_only_their_secrets() {
        let table: [(Value, &[&str], &[&str]); 8] = [
            (
                google_key(),
                &["service_account", "acme-prod", "ci@acme-prod.iam.gserviceaccount.com", "googleapis.com"],
                &["MIIEvQIBADAN", "0123abcd", "unknown-field"],
            ),
            (json!({ "prod": google_key(), "project_id": "outside" }), &["acme-prod"], &["outside"]),
            (
                json!({ "type": "external_account", "audience": "//iam.googleapis.com/projects/1",
                    "service_account_impersonation_url": "https://iam.example/v1/ci@acme.example:generateAccessToken",
                    "credential_source": { "headers": { "type": "hunter2" }, "format": { "subject_token_field_name": "access_token" } } }),
                &[
                    "external_account",
                    "access_token",
                    "https://iam.example/v1/ci@acme.example:generateAccessToken",
                ],
                &["hunter2"],
            ),
            (
                json!({ "clientId": "client-1", "clientSecret": "hunter2", "tenantId": "tenant-1", "subscriptionId": "subscription-1" }),
                &["client-1", "tenant-1", "subscription-1"],
                &["hunter2"],
            ),
            (
                json!({ "appId": "client-1", "password": "hunter2", "tenant": "tenant-1" }),
                &["client-1"],
                &["hunter2"],
            ),
            (
                json!({ "Version": 1, "AccessKeyId": "AKIAEXAMPLE", "SecretAccessKey": "hunter2", "AccountId": "123456789012" }),
                &["123456789012"],
                &["hunter2", "AKIAEXAMPLE"],
            ),
            (
                json!({ "auths": { "r.example/a": { "username": "a-token", "auth": "aHVudGVyMg", "email": "ci@acme.example" } }, "credsStore": "desktop" }),
                &["ci@acme.example", "desktop"],
                &["a-token", "aHVudGVyMg"],
            ),
            (
                json!({ "kind": "Config", "clusters": [{ "name": "production" }],
                    "users": [{ "name": "deployer", "user": { "token": "hunter2", "exec": { "args": ["an-argument"] } } }] }),
                &["Config", "production", "deployer"],
                &["hunter2", "an-argument"],
            ),
        ];
        for (document, public, secret) in table {
            check(&document.to_string(), public, secret);
            check(&format!("{document:#}"), public, secret);
        }
        check(&format!("{:#}", google_key()), &[r#""project_id": "acme-prod","#], &[]);
    }

    #[test]
    fn doubtful_fields_stay_masked() {
        for (key, value) in [
            ("token_uri", "https://user:hunter2@example.com/token"),
            ("token_uri", "https://user:hun/ter2@example.com/token"),
            ("token_uri", "https://hunter2@example.com/token"),
            ("token_uri", "https://example.com/token?key=hunter2"),
            ("client_email", "user:hunter2@example.com"),
            ("project_id", "two words"),
            ("private_key_id", "acme-prod"),
        ] {
            let mut document = google_key();
            document[key] = value.into();
            check(&document.to_string(), &[], &[value]);
        }
        for unknown in [
            json!({ "type": "other", "project_id": "acme-prod", "private_key": "hunter2" }),
            json!({ "type": "service_account", "project_id": "acme-prod" }),
            json!({ "type": "service_account", "private_key": "hunter2", "project_id": { "a": "acme-prod" } }),
        ] {
            check(&unknown.to_string(), &[], &["acme-prod"]);
        }
    }

    #[test]
    fn kubeconfig_masks_only_its_secret_lines() {
        let config = "apiVersion: v1\nkind: Config\nclusters:\n- cluster:\n    server: https://k8s.example:6443\n  \
            name: production\ncontexts:\n- context:\n    namespace: default\nusers:\n- name: deployer\n  user:\n    \
            token: hunter2\n    password: |\n      name: in-a-secret\n    exec:\n      env:\n      - name: UNLISTED\n";
        let secret = ["token: hunter2", "name: in-a-secret", "- name: UNLISTED"];
        check(config, &["apiVersion: v1", "clusters:", "namespace: default", "name: production"], &secret);
        check(&config.replace("kind: Config", "kind: Other"), &[], &["namespace: default"]);
    }

    #[test]
    fn aws_profiles_mask_only_their_secret_lines() {
        let file = "[default]\nregion = eu-west-1\naws_secret_access_key = hunter2\n  output = continued\nexternal_id = abc\n";
        let secret = ["aws_secret_access_key = hunter2", "output = continued", "external_id = abc"];
        check(file, &["[default]", "region = eu-west-1"], &secret);
        check("[default]\nregion = eu-west-1\npassword = hunter2", &[], &["region = eu-west-1"]);
    }
}
