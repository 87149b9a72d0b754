//! `engine` blocks, and the attributes that select an engine.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ::text::nearest;
use hcl_reader::Block;
use url::Url;
use versions::{Constraint, Engine};

use super::labels::only_label;
use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::model::{EngineChoice, EngineConfig};
use crate::schema::{ENGINE, FILE};
use crate::suggest::quoted;
use crate::text::{FromText, Program, ValueError};

/// Reads the `engine` blocks, which configure how each engine is installed.
pub(crate) fn engines<'a>(
    blocks: impl Iterator<Item = &'a Block<'a>>,
    context: &mut Context<'_>,
) -> BTreeMap<Engine, EngineConfig> {
    let example = FILE.block("engine").map_or("", |entry| entry.example);
    let mut all = BTreeMap::<Engine, (EngineConfig, Span)>::new();
    for block in blocks {
        let span = block.header();
        let subject = "the engine".to_owned();
        let fields = Fields::read(&block.body, subject, &span, &ENGINE, context);
        let config = EngineConfig {
            install: fields.optional("install", context).unwrap_or(true),
            mirror: fields.optional("mirror", context).map(|Mirror(url)| url),
            key: fields.optional("key", context).map(|PublicKey(key)| key),
        };
        let Some((name, label)) = only_label(block, example, context) else { continue };
        let engine = match Engine::from_text(name, context.base) {
            Ok(engine) => engine,
            Err(fault) => {
                let message = format!("{}: {}", quoted(name), fault.problem);
                context.report(Issue::error(Code::InvalidValue, &label, message).help(fault.help));
                continue;
            }
        };
        if let Some((_, first)) = all.get(&engine) {
            let message = format!("`engine` {} is defined twice", quoted(name));
            let issue = Issue::error(Code::Duplicate, &span, message).label("again here");
            context.report(issue.related(first, "first here").help("merge the blocks"));
            continue;
        }
        all.insert(engine, (config, span));
    }
    all.into_iter().map(|(engine, (config, _))| (engine, config)).collect()
}

/// Reads the attributes that select the engine: `engine`, `terraform_version` and `terraform`.
pub(super) fn choice(fields: &Fields<'_>, context: &mut Context<'_>) -> EngineChoice {
    let choice = EngineChoice {
        engine: fields.optional("engine", context),
        terraform_version: fields.optional("terraform_version", context),
        terraform: fields.optional("terraform", context).map(|Program(path): Program| -> PathBuf { path }),
    };
    if let (Some(version), Some(_)) = (fields.node("terraform_version"), fields.node("terraform")) {
        let message = "`terraform_version` cannot be used with `terraform`, which names one binary";
        let issue = Issue::error(Code::InvalidValue, &version.span, message);
        context.report(issue.help("leave `terraform` out, and the version is found or installed"));
    }
    choice
}

impl FromText for Engine {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let names = || Self::ALL.map(Self::as_str);
        text.parse().map_err(|_| {
            let near = match text {
                "opentofu" => Some("tofu"),
                other => nearest(other, names()),
            };
            let near = near.map(|near| format!("did you mean \"{near}\"? ")).unwrap_or_default();
            ValueError::new("no such engine", format!("{near}write \"terraform\", or \"tofu\" for OpenTofu"))
        })
    }
}

impl FromText for Constraint {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        text.parse().map_err(|bad: versions::BadConstraint| ValueError::new(bad.what, bad.help))
    }

    fn suggest_for_number(number: &str) -> Option<String> {
        Some(format!("~> {number}"))
    }
}

/// The base URL of a mirror of the publisher's release files.
struct Mirror(Url);

impl FromText for Mirror {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        const HELP: &str = "write it as \"https://mirror.example.com/terraform\"";
        let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url.ok_or_else(|| ValueError::new("not an http or https URL", HELP))?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err(ValueError::new(
                "it must not contain a user or a password, because it appears in logs",
                HELP,
            ));
        }
        if url.query().is_some() || url.fragment().is_some() {
            return Err(ValueError::new(
                "file names are appended to it, so nothing may follow its path",
                HELP,
            ));
        }
        Ok(Self(url))
    }
}

/// An OpenPGP key in ASCII armour.
struct PublicKey(String);

impl FromText for PublicKey {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        if text.trim_start().starts_with("-----BEGIN PGP PUBLIC KEY BLOCK-----") {
            return Ok(Self(text.to_owned()));
        }
        let help = "write `file(\"./publisher.asc\")`: the key as `gpg --armor --export` prints it";
        Err(ValueError::new("no OpenPGP public key", help))
    }
}
