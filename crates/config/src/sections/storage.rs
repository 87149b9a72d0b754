//! `database_url` and the `bucket` block.

use std::path::Path;

use hcl_reader::Block;
use url::Url;

use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::schema::BUCKET;
use crate::sensitive::Sensitive;
use crate::storage::BucketConfig;
use crate::text::{FromText, ValueError};

/// Supported URL parameters. The driver would ignore any other, and log its value.
const PARAMETERS: [&str; 13] = [
    "application_name",
    "connect_timeout",
    "dbname",
    "host",
    "options",
    "password",
    "port",
    "sslcert",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "target_session_attrs",
    "user",
];

const SSL_MODES: [&str; 6] = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];

/// A PostgreSQL URL. Errors never quote it, because it may contain a password.
struct DatabaseUrl(String);

impl FromText for DatabaseUrl {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        const HELP: &str =
            "write \"postgres://USER:PASSWORD@HOST/DATABASE\", with special characters percent-encoded";
        let text = text.trim();
        let url = Url::parse(text).ok().filter(|url| {
            matches!(url.scheme(), "postgres" | "postgresql")
                && !url.cannot_be_a_base()
                && url.fragment().is_none()
        });
        let url = url.filter(|url| !text.contains(char::is_control) && !url.path().contains('@'));
        let url = url.ok_or_else(|| ValueError::new("not a PostgreSQL URL", HELP))?;
        for (name, value) in url.query_pairs() {
            if !PARAMETERS.contains(&&*name) {
                return Err(ValueError::new(
                    "it has an unsupported parameter",
                    format!("use only {}", PARAMETERS.join(", ")),
                ));
            }
            if name == "sslmode" && !SSL_MODES.contains(&&*value) {
                return Err(ValueError::new(
                    "unknown sslmode",
                    format!("use one of {}", SSL_MODES.join(", ")),
                ));
            }
            if name == "connect_timeout"
                && !value.parse().is_ok_and(|seconds: u8| (1..=60).contains(&seconds))
            {
                return Err(ValueError::new("invalid connect_timeout", "use 1 to 60 seconds"));
            }
            if name == "target_session_attrs" && !matches!(&*value, "primary" | "read-write") {
                return Err(ValueError::new(
                    "Signalbox needs the primary",
                    "use target_session_attrs=primary",
                ));
            }
            if name == "sslrootcert" && value == "system" {
                if url.query_pairs().any(|(name, mode)| name == "sslmode" && mode != "verify-full") {
                    return Err(ValueError::new(
                        "sslmode is too weak for sslrootcert=system",
                        "use verify-full",
                    ));
                }
            } else if matches!(&*name, "sslcert" | "sslkey" | "sslrootcert") && !value.starts_with('/') {
                return Err(ValueError::new(format!("{name} is a relative path"), "write an absolute path"));
            }
        }
        Ok(Self(text.to_owned()))
    }
}

fn is_plain(text: &str) -> bool {
    let is_allowed = |character: char| character.is_ascii_alphanumeric() || "-_.".contains(character);
    text.chars().all(is_allowed) && !matches!(text, "" | "." | "..")
}

struct BucketUrl {
    name: String,
    prefix: String,
}

impl FromText for BucketUrl {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let path = text.strip_prefix("s3://").map(|path| path.strip_suffix('/').unwrap_or(path));
        let path = path.filter(|path| path.len() <= 512 && path.split('/').all(is_plain)).ok_or_else(|| {
            ValueError::new("not an S3 URL", "write \"s3://BUCKET\" or \"s3://BUCKET/PREFIX\", with only letters, digits, `-`, `_` and `.`")
        })?;
        let (name, prefix) = path.split_once('/').unwrap_or((path, ""));
        Ok(Self { name: name.to_owned(), prefix: prefix.to_owned() })
    }
}

/// An S3 region, validated for use in a hostname.
struct Region(String);

impl FromText for Region {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let region = Some(text).filter(|text| is_plain(text) && !text.contains('.'));
        region
            .map(|text| Self(text.to_owned()))
            .ok_or_else(|| ValueError::new("not a region", "write it as \"eu-central-1\""))
    }
}

struct Endpoint(String);

impl FromText for Endpoint {
    fn from_text(text: &str, base: &Path) -> Result<Self, ValueError> {
        match Url::from_text(text, base) {
            Ok(url) => Ok(Self(url.as_str().trim_end_matches('/').to_owned())),
            Err(_) => Err(ValueError::new(
                "not the URL of a server",
                "write only scheme, host and port: \"https://s3.example.com\"",
            )),
        }
    }
}

struct Encryption(String);

impl FromText for Encryption {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        match text {
            "AES256" | "aws:kms" | "aws:kms:dsse" => Ok(Self(text.to_owned())),
            _ => Err(ValueError::new("unknown encryption", "use AES256, aws:kms or aws:kms:dsse")),
        }
    }
}

/// An S3 key or key ID, validated for use in an HTTP header.
struct AccessKey(String);

impl FromText for AccessKey {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let key = Some(text.trim())
            .filter(|key| !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_graphic()));
        key.map(|key| Self(key.to_owned()))
            .ok_or_else(|| ValueError::new("not a key", "give one line of ASCII, without spaces"))
    }
}

pub(super) fn database_url(fields: &Fields<'_>, context: &mut Context<'_>) -> Option<Sensitive<String>> {
    fields.mark_secret("database_url", context);
    fields.optional("database_url", context).map(|DatabaseUrl(url)| Sensitive::new(url))
}

pub(super) fn bucket(block: &Block<'_>, span: &Span, context: &mut Context<'_>) -> Option<BucketConfig> {
    let fields = Fields::read(&block.body, "`bucket`".into(), span, &BUCKET, context);
    fields.mark_secret("secret_key", context);
    let url = fields.required("url", context);
    let region = fields.optional("region", context).map(|Region(region)| region);
    let endpoint = fields.optional("endpoint", context).map(|Endpoint(endpoint)| endpoint);
    if fields.node("access_key").is_some() != fields.node("secret_key").is_some() {
        let issue =
            Issue::error(Code::InvalidValue, span, "`bucket` has only one of `access_key` and `secret_key`");
        context.report(issue.help("set both, or neither to use the environment's credentials"));
    }
    let access_key = fields.optional("access_key", context).map(|AccessKey(key)| key);
    let secret_key = fields.optional("secret_key", context).map(|AccessKey(key)| Sensitive::new(key));
    let checksum = fields.optional("checksum", context).unwrap_or(false);
    let kms_key_id = fields.optional("kms_key_id", context).map(|AccessKey(id)| id);
    let server_side_encryption = fields
        .optional("server_side_encryption", context)
        .map(|Encryption(kind)| kind)
        .or_else(|| kms_key_id.as_ref().map(|_| "aws:kms".to_owned()));
    if kms_key_id.is_some() && server_side_encryption.as_deref() == Some("AES256") {
        let issue = Issue::error(Code::InvalidValue, span, "`kms_key_id` has no effect with AES256");
        context.report(issue.help("set `server_side_encryption = \"aws:kms\"`"));
    }
    let BucketUrl { name, prefix } = url?;
    Some(BucketConfig {
        name,
        prefix,
        region,
        endpoint,
        credentials: access_key.zip(secret_key),
        checksum,
        server_side_encryption,
        kms_key_id,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read<T: FromText>(text: &str) -> Option<T> {
        T::from_text(text, Path::new("/")).ok()
    }

    #[test]
    fn database_url_rejects_unsupported_parameters() {
        for good in [
            "postgres://u:p%40@db/x?sslmode=verify-full&sslrootcert=/ca.pem\n",
            "postgresql:///x?host=/run/postgresql",
        ] {
            assert_eq!(read::<DatabaseUrl>(good).unwrap().0, good.trim());
        }
        for bad in [
            "",
            "mysql://db/x",
            "postgres:x",
            "host=db user=u",
            "postgres://u:12#b@db/x",
            "postgres://u:12/b@db/x",
            "postgres://db/x\npostgres://db/y",
            "postgres://db/x?connect_timeout=0",
            "postgres://db/x?keepalives=1",
            "postgres://db/x?target_session_attrs=standby",
            "postgres://db/x?sslrootcert=system&sslmode=require",
            "postgres://db/x?sslmode=yes",
            "postgres://db/x?sslkey=key.pem",
        ] {
            assert!(read::<DatabaseUrl>(bad).is_none(), "{bad}");
        }
    }

    #[test]
    fn parses_bucket_name_and_prefix() {
        for (text, name, prefix) in
            [("s3://a", "a", ""), ("s3://a/", "a", ""), ("s3://a.b/c/d_e/", "a.b", "c/d_e")]
        {
            let url = read::<BucketUrl>(text).unwrap();
            assert_eq!((&*url.name, &*url.prefix), (name, prefix));
        }
        for bad in [
            "a",
            "s3://",
            "s3:///a",
            "s3://a//b",
            "s3://a/../b",
            "s3://k:s@a",
            "s3://a?region=x",
            "https://a",
        ] {
            assert!(read::<BucketUrl>(bad).is_none(), "{bad}");
        }
    }
}
