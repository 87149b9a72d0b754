//! Checks OpenTofu's state encryption: whether its keys need variables, and whether a change to it has yet to reach the state, so
//! that the run needs an apply.
//!
//! OpenTofu rewrites the state only in an apply, and plans no change for it. It can read a state of another method or key only
//! through a `fallback`, so a fallback marks every such migration.

mod references;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufReader, Read as _, Write as _};
use std::path::Path;
use std::process::ExitCode;

use hcl_reader::Body;
use hcl_reader::json::Node;
use serde::Deserialize;
use serde::de::IgnoredAny;
use source_fetch::Dialect;

use self::references::{Locals, Reference, in_body, in_json};
use crate::state_files::local_states;

/// The body of an `encryption` block, which overrides the configuration's.
const VARIABLE: &str = "TF_ENCRYPTION";
const MAX_FILE_BYTES: u64 = 16 << 20;

/// The check's exit status if the state is not what the next apply would write.
pub const DIFFERS: u8 = 3;
/// Its exit status if that cannot be told from the state.
pub const MAY_DIFFER: u8 = 4;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    Unencrypted,
    Encrypted,
}

/// The references to the methods of the `state` block.
#[derive(Debug, Default, PartialEq, Eq)]
struct Methods {
    primary: Option<String>,
    fallback: Option<String>,
    /// The variables and local values that any part of the `encryption` block refers to.
    references: BTreeSet<Reference>,
    locals: Locals,
}

/// Fails if a key may depend on a variable. Runs in the root module, with the environment of the plan or the apply.
pub fn run_key_check() -> ExitCode {
    if Methods::read().references.is_empty() {
        return ExitCode::SUCCESS;
    }
    let _ = writeln!(
        io::stderr(),
        "\nError: This version of OpenTofu could encrypt the state with the wrong key\n\nThe `encryption` block uses variables or \
         locals, and before 1.11 an apply cannot be given the plan's values. Use OpenTofu 1.11 or later, or move the key provider to \
         the sensitive environment variable {VARIABLE}."
    );
    ExitCode::FAILURE
}

/// Whether a secret may be a value of `TF_ENCRYPTION` with its keys. Only its harmless parts can occur in a state.
pub fn defines_keys(secret: &str) -> bool {
    secret.contains("key_provider")
}

/// Prints the names of the variables that the encryption depends on. The arguments are the plan file, a marker to create
/// unless that is encrypted, and a file for the methods of a migration. Runs in the root module, with the environment of the plan.
pub fn run_check(mut arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let methods = Methods::read();
    if writeln!(io::stdout(), "{}", serde_json::Value::from_iter(methods.key_variables())).is_err() {
        return ExitCode::FAILURE;
    }
    if let Some((plan, marker)) = arguments.next().zip(arguments.next())
        && is_zip(plan.as_ref())
    {
        // Without it, the state is only read once more.
        let _ = File::create(marker);
    }
    let stored = stored_form(Path::new("."));
    let Some(problem) = methods.problem(|| stored) else { return ExitCode::SUCCESS };
    let [primary, fallback] =
        [&methods.primary, &methods.fallback].map(|method| method.as_deref().unwrap_or_default());
    if let Some(path) = arguments.next() {
        // Without it, the state is only written once more.
        let _ = std::fs::write(path, serde_json::json!([primary, fallback]).to_string());
    }
    let workspace = std::env::var("TFC_WORKSPACE_NAME").unwrap_or_default();
    let _ = writeln!(
        io::stderr(),
        "\nWarning: {problem}, because OpenTofu rewrites it only in an apply. So even a plan without changes is applied, once for these \
         methods. To repeat that, use `signalbox run start {workspace} --allow-empty-apply`. Remove the `fallback` block only after an \
         apply.\n\nThe state's encryption is {}, instead of {}",
        text::escaped(primary),
        text::escaped(fallback)
    );
    ExitCode::from(if stored.is_some_and(|stored| stored != form_of(primary)) { DIFFERS } else { MAY_DIFFER })
}

fn is_zip(path: &Path) -> bool {
    let mut start = [0; 2];
    File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *b"PK"
}

/// The form of the state that Signalbox stores; `None` if there is none, as with another backend.
fn stored_form(root: &Path) -> Option<Form> {
    #[derive(Deserialize)]
    struct State {
        encrypted_data: Option<IgnoredAny>,
    }
    let state: State = local_states(root)
        .into_iter()
        .find_map(|path| serde_json::from_reader(BufReader::new(File::open(path).ok()?)).ok())?;
    Some(if state.encrypted_data.is_some() { Form::Encrypted } else { Form::Unencrypted })
}

impl Methods {
    /// Reads the module in the current directory, and the environment.
    fn read() -> Self {
        let mut methods = Self::default();
        for name in source_fetch::terraform_files(Path::new("."), Dialect::OpenTofu).unwrap_or_default() {
            let bytes =
                File::open(&name).ok().and_then(|file| files::text::read_bytes(file, MAX_FILE_BYTES).ok());
            methods.add_file(&String::from_utf8_lossy(&bytes.unwrap_or_default()));
        }
        methods.add_variable(&std::env::var(VARIABLE).unwrap_or_default());
        methods
    }

    fn key_variables(&self) -> BTreeSet<&str> {
        self.locals.variables_behind(&self.references)
    }

    /// Describes how the state differs from what the next apply would write.
    fn problem(&self, stored: impl FnOnce() -> Option<Form>) -> Option<&'static str> {
        use Form::{Encrypted, Unencrypted};
        match (form_of(self.primary.as_ref()?), form_of(self.fallback.as_ref()?), stored()) {
            (Encrypted, _, Some(Unencrypted)) => Some("the state is still unencrypted"),
            (Encrypted, Unencrypted, None) => Some("the state may still be unencrypted"),
            (Encrypted, Encrypted, _) => Some("the state may still be encrypted with the former key"),
            (Unencrypted, _, Some(Encrypted)) => Some("the state is still encrypted"),
            (Unencrypted, Encrypted, None) => Some("the state may still be encrypted"),
            (Encrypted, Unencrypted, Some(Encrypted))
            | (Unencrypted, _, Some(Unencrypted))
            | (Unencrypted, Unencrypted, None) => None,
        }
    }

    /// Adds a configuration file in either syntax. Later files override earlier ones.
    fn add_file(&mut self, text: &str) {
        if let Ok(json) = serde_json::from_str::<Node>(text) {
            properties(&json, "locals").for_each(|block| self.locals.add_json(block));
            let blocks = properties(&json, "terraform").flat_map(|block| properties(block, "encryption"));
            return blocks.for_each(|block| self.add_json(block));
        }
        self.locals.add_native(text);
        for fragment in hcl_reader::extract_blocks(text, "terraform") {
            let Ok(document) = hcl_reader::parse(fragment.text, fragment.text.len()) else { continue };
            let found = blocks(&document.body, "terraform").flat_map(|block| blocks(block, "encryption"));
            found.for_each(|block| self.add_native(block, fragment.text));
        }
    }

    fn add_variable(&mut self, text: &str) {
        if let Ok(json) = serde_json::from_str::<Node>(text) {
            self.add_json(&json);
        } else if let Ok(document) = hcl_reader::parse(text, text.len()) {
            self.add_native(&document.body, text);
        }
    }

    fn add_native(&mut self, encryption: &Body<'_>, text: &str) {
        let method =
            |body: &Body<'_>| text.get(body.attribute("method")?.value.span.clone()).map(str::to_owned);
        self.references.extend(in_body(encryption, text));
        for state in blocks(encryption, "state") {
            self.primary = method(state).or(self.primary.take());
            self.fallback = blocks(state, "fallback").find_map(method).or(self.fallback.take());
        }
    }

    fn add_json(&mut self, encryption: &Node) {
        let method = |body: &Node| match properties(body, "method").next()? {
            Node::String(reference) => Some(reference.to_string()),
            _ => None,
        };
        self.references.extend(in_json(encryption));
        for state in properties(encryption, "state") {
            self.primary = method(state).or(self.primary.take());
            self.fallback = properties(state, "fallback").find_map(method).or(self.fallback.take());
        }
    }
}

fn blocks<'a, 't>(body: &'a Body<'t>, kind: &'a str) -> impl Iterator<Item = &'a Body<'t>> {
    body.blocks.iter().filter(move |block| block.kind.as_str() == kind).map(|block| &block.body)
}

fn properties<'a>(node: &'a Node, name: &'a str) -> impl Iterator<Item = &'a Node> {
    node.properties().filter(move |(key, _)| key == name).map(|(_, value)| value)
}

/// Classifies a reference such as `method.aes_gcm.new`.
fn form_of(reference: &str) -> Form {
    let mut names =
        reference.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|name| !name.is_empty());
    if names.nth(1) == Some("unencrypted") { Form::Unencrypted } else { Form::Encrypted }
}

#[cfg(test)]
mod tests {
    use super::Form::{Encrypted, Unencrypted};
    use super::*;

    #[test]
    fn reads_both_syntaxes_from_files_and_the_variable() {
        let native =
            "state {\nmethod = method.aes_gcm.unencrypted\nfallback { method = method.unencrypted.old }\n}";
        let json = r#"{"state": {"method": "method.aes_gcm.a", "fallback": [{"method": "${method.unencrypted.b}"}]}}"#;
        for (file, variable) in [
            (format!("locals {{}}\nterraform {{\nencryption {{\n{native}\n}}\n}}"), ""),
            (format!(r#"{{"terraform": {{"encryption": {json}}}}}"#), ""),
            (String::new(), native),
            ("terraform {\nencryption {\nstate { method = method.unencrypted.a }\n}\n}".to_owned(), json),
        ] {
            let mut methods = Methods::default();
            methods.add_file(&file);
            methods.add_variable(variable);
            let forms = [methods.primary, methods.fallback].map(|method| method.as_deref().map(form_of));
            assert_eq!(forms, [Some(Encrypted), Some(Unencrypted)], "{file} {variable}");
        }
    }

    #[test]
    fn warns_unless_the_state_is_known_to_be_rewritten() {
        for (primary, fallback, stored, expected) in [
            (Encrypted, None, None, None),
            (Encrypted, Some(Unencrypted), Some(Unencrypted), Some("the state is still unencrypted")),
            (Encrypted, Some(Unencrypted), None, Some("the state may still be unencrypted")),
            (Encrypted, Some(Unencrypted), Some(Encrypted), None),
            (Unencrypted, Some(Encrypted), Some(Encrypted), Some("the state is still encrypted")),
            (Unencrypted, Some(Encrypted), None, Some("the state may still be encrypted")),
            (Unencrypted, Some(Encrypted), Some(Unencrypted), None),
        ] {
            let method =
                |form| if form == Encrypted { "method.aes_gcm.a" } else { "method.unencrypted.a" }.to_owned();
            assert_eq!(
                Methods {
                    primary: Some(method(primary)),
                    fallback: fallback.map(method),
                    ..Methods::default()
                }
                .problem(|| stored),
                expected
            );
        }
    }

    #[test]
    fn only_variables_within_the_encryption_block_count() {
        let native = |passphrase: &str| {
            let key = format!("key_provider \"pbkdf2\" \"a\" {{ passphrase = {passphrase} }}");
            format!("terraform {{\nbackend \"s3\" {{ key = var.key }}\nencryption {{\n{key}\n}}\n}}")
        };
        let json = r#"{"terraform": {"encryption": {"key_provider": [{"pbkdf2": {"a": {"passphrase": "${var.a}"}}}]}}}"#;
        for (text, expected) in [
            (native("var.a"), true),
            (native("trimspace(local.a)"), true),
            (native("var[\"a\"]"), true),
            (json.to_owned(), true),
            (native("\"https://vault.local/variety\""), false),
        ] {
            let mut methods = Methods::default();
            methods.add_file(&text);
            assert_eq!(!methods.references.is_empty(), expected, "{text}");
        }
    }

    #[test]
    fn key_variables_are_found_through_locals_of_any_file() {
        let mut methods = Methods::default();
        methods.add_file("locals {\nkey = \"${var.pass-phrase}${local.salt}\"\nother = var.unrelated\n}");
        methods.add_file(r#"{"locals": [{"salt": "${var[\"salt\"].text}${local.key}"}]}"#);
        methods.add_variable(
            "key_provider \"pbkdf2\" \"a\" {\npassphrase = local.key\niterations = var.rounds\n}",
        );
        assert_eq!(Vec::from_iter(methods.key_variables()), ["pass-phrase", "rounds", "salt"]);
    }
}
