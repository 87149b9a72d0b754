//! `--var NAME=VALUE` and `--var-file FILE`. Values go to the API as HCL text, which terraform evaluates.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use client::RunVariable;
use hcl_reader::{DuplicateOf, quoted};
use serde_json::value::RawValue;

use super::exact_json::Json;
use super::failure::Failure;
use super::terminal;

/// The maximum size of a variable file, which matches the daemon's request limit.
const MAX_BYTES: usize = 1 << 20;

/// One `--var`.
#[derive(Clone)]
pub(crate) struct Argument {
    name: String,
    text: String,
}

impl std::fmt::Debug for Argument {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Argument").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The variables of a new run.
#[derive(Debug, Default)]
pub(crate) struct Variables {
    pub(crate) values: Vec<RunVariable>,
    /// The names that `--var` gives.
    pub(crate) command_line: Vec<String>,
    pub(crate) remarks: Vec<String>,
}

/// Splits `NAME=VALUE`.
///
/// # Errors
/// Fails if `=` is missing or the name is invalid.
pub(crate) fn parse(argument: &str) -> Result<Argument, String> {
    let (name, text) = argument.split_once('=').ok_or("must be NAME=VALUE")?;
    if !hcl_reader::is_identifier(name) {
        return Err(format!("{name:?} is not the name of a variable"));
    }
    Ok(Argument { name: name.to_owned(), text: text.to_owned() })
}

/// Combines files and arguments. A later value wins, and files come first.
///
/// # Errors
/// A file cannot be read or is invalid.
pub(crate) fn merge(files: &[PathBuf], arguments: &[Argument]) -> Result<Variables, Failure> {
    let mut all = Variables::default();
    let mut values = Vec::new();
    for file in files {
        for variable in read_file(file)? {
            if hcl_reader::is_identifier(&variable.key) {
                values.push(variable);
            } else {
                all.remarks.push(format!(
                    "{:?} in {} is ignored: it is not a variable name",
                    variable.key,
                    file.display()
                ));
            }
        }
    }
    let last: BTreeMap<_, _> = arguments.iter().map(|Argument { name, text }| (name, text)).collect();
    for (name, text) in last {
        all.command_line.push(name.clone());
        let is_hcl = text.starts_with(['[', '{', '"']) && hcl_reader::expression(text, MAX_BYTES).is_ok();
        let value = if is_hcl { text.clone() } else { quoted(text) };
        values.push(RunVariable { key: name.clone(), value });
    }
    let mut seen = HashSet::new();
    all.values = values.into_iter().rev().filter(|variable| seen.insert(variable.key.clone())).collect();
    all.values.reverse();
    Ok(all)
}

fn read_file(path: &Path) -> Result<Vec<RunVariable>, Failure> {
    let shown = terminal::line(&path.display().to_string());
    let unreadable = |error: std::io::Error| {
        Failure::usage(
            format!("can't read {shown}: {error}"),
            "name a .tfvars or .tfvars.json file in UTF-8, of at most 1 MiB",
        )
    };
    let text = files::text::read(path, MAX_BYTES as u64).map_err(unreadable)?;
    let (variables, help) = if path.as_os_str().as_encoded_bytes().ends_with(b".json") {
        (parse_json(&text), r#"it holds one object, such as {"size": "large"}"#)
    } else if text.trim_start().starts_with('{') {
        (
            Err((None, "it looks like JSON, but its name does not end in .json".to_owned())),
            "rename it; case matters",
        )
    } else {
        files::text::check_line_endings(text.as_bytes()).map_err(|error| unreadable(error.into()))?;
        (parse_hcl(&text), "its lines look like `size = \"large\"`, without variables or functions")
    };
    variables.map_err(|(place, why)| {
        let place = place.map(|(line, column)| format!(":{line}:{column}")).unwrap_or_default();
        Failure::usage(format!("{shown}{place}: {why}"), help)
    })
}

/// The line and column, if known, and the problem.
type ParseError = (Option<(usize, usize)>, String);

fn parse_hcl(text: &str) -> Result<Vec<RunVariable>, ParseError> {
    let at = |offset: usize, why: String| {
        let position = hcl_reader::position(text, offset);
        (Some((position.line, position.column)), why)
    };
    let invalid = |error: hcl_reader::Error| at(error.span.start, error.to_string());
    // This also finds the mistakes in expressions that the next call skips.
    hcl_reader::parse_with_operations(text, MAX_BYTES).map_err(|broken| invalid(broken.error))?;
    let document = hcl_reader::parse(text, MAX_BYTES).map_err(|broken| invalid(broken.error))?;
    if let Some(block) = document.body.blocks.first() {
        return Err(at(block.kind.span.start, "a variable file cannot contain blocks".to_owned()));
    }
    // Terraform allows a repeated key inside a map, and uses the last.
    if let Some(twice) = document.duplicates.iter().find(|twice| twice.of == DuplicateOf::Attribute) {
        return Err(at(twice.again.start, duplicate(&twice.name)));
    }
    let variable = |attribute: &hcl_reader::Attribute<'_>| {
        attribute.value.check_standalone().map_err(invalid)?;
        Ok(RunVariable {
            key: attribute.name.as_str().to_owned(),
            value: text[attribute.value.span.clone()].to_owned(),
        })
    };
    document.body.attributes.iter().map(variable).collect()
}

fn parse_json(text: &str) -> Result<Vec<RunVariable>, ParseError> {
    let raw: &RawValue = serde_json::from_str(text)
        .map_err(|error| (Some((error.line(), error.column())), error.to_string()))?;
    let Json::Object(mut members) = Json::new(raw).map_err(|error| (None, error.to_string()))? else {
        return Err((None, "it is not a JSON object".to_owned()));
    };
    // `//` is a comment key, at the top level only.
    members.retain(|(key, _)| key != "//");
    let members = members_as_hcl(members).map_err(|why| (None, why))?;
    Ok(members.into_iter().map(|(key, value)| RunVariable { key, value }).collect())
}

fn members_as_hcl(members: Vec<(String, Json<'_>)>) -> Result<Vec<(String, String)>, String> {
    let mut seen = HashSet::new();
    if let Some((key, _)) = members.iter().find(|(key, _)| !seen.insert(key)) {
        return Err(duplicate(key));
    }
    members.into_iter().map(|(key, value)| Ok((key, as_hcl(value)?))).collect()
}

fn as_hcl(value: Json<'_>) -> Result<String, String> {
    Ok(match value {
        Json::Scalar(raw) => raw.get().to_owned(),
        Json::String(text) => quoted(&text),
        Json::Array(items) => {
            format!("[{}]", items.into_iter().map(as_hcl).collect::<Result<Vec<_>, _>>()?.join(", "))
        }
        Json::Object(members) if members.is_empty() => "{}".to_owned(),
        Json::Object(members) => {
            let members = members_as_hcl(members)?;
            let members: Vec<_> =
                members.iter().map(|(key, value)| format!("{} = {value}", quoted(key))).collect();
            format!("{{ {} }}", members.join(", "))
        }
    })
}

fn duplicate(key: &str) -> String {
    format!("duplicate key: {key:?} is set twice; remove one of them")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(files: &[(&str, &[u8])], arguments: &[&str]) -> Result<Variables, String> {
        let dir = tempfile::tempdir().unwrap();
        let write = |(name, content): &(&str, &[u8])| {
            std::fs::write(dir.path().join(name), content).unwrap();
            dir.path().join(name)
        };
        let arguments: Vec<_> = arguments.iter().map(|argument| parse(argument).unwrap()).collect();
        merge(&files.iter().map(write).collect::<Vec<_>>(), &arguments).map_err(|error| error.to_string())
    }

    #[test]
    fn type_dependent_argument_is_marked() {
        for (text, value) in [
            ("eu-west-1", r#""eu-west-1""#),
            ("", r#""""#),
            ("a=b", r#""a=b""#),
            ("C:\\temp\n${x} 5%", r#""C:\\temp\n$${x} 5%""#),
            ("3", r#""3""#),
            (r#"["a", "b"]"#, r#"["a", "b"]"#),
            (r#""x""#, r#""x""#),
            ("[1,", r#""[1,""#),
        ] {
            let all = read(&[], &[&format!("v={text}")]).unwrap();
            assert_eq!(all.values[0].value, value, "{text}");
        }
        for argument in ["region", "=x", "1a=x", "a b=x", "a.b=x"] {
            assert!(parse(argument).is_err(), "{argument}");
        }
    }

    #[test]
    fn last_value_wins() {
        let json = br#"{"//": 1, "$schema": "x", "b": {"//": [1.50, null, "${x}"]}, "c": 1}"#;
        let all = read(&[("a.tfvars", b"a = 60 * 60\nb = 1\n"), ("b.json", json)], &["c=[]", "c=x"]).unwrap();
        let values: Vec<_> = all.values.iter().map(|one| format!("{}={}", one.key, one.value)).collect();
        assert_eq!(values, ["a=60 * 60", r#"b={ "//" = [1.50, null, "$${x}"] }"#, "c=\"x\""]);
        assert_eq!(all.command_line, ["c"]);
        assert!(all.remarks[0].contains("$schema"), "{:?}", all.remarks);
    }

    #[test]
    fn invalid_file_reports_cause() {
        let deep = format!("{{\"a\": {}{}}}", "[".repeat(100_000), "]".repeat(100_000));
        let table: [(&str, &[u8], &str); 13] = [
            ("a.tfvars", b"size = \n", ":1:"),
            ("a.tfvars", b"a = 1\nsize = var.x\n", ":2:8"),
            ("a.tfvars", b"a = 1\nvariable \"x\" {}\n", ":2:1: a variable file cannot contain blocks"),
            ("a.tfvars", b"a = 1\na = 2\n", ":2:1: duplicate key"),
            ("a.tfvars", b"# sizes\ra = 1\r", "carriage return"),
            ("a.tfvars", b"\xff\xfea\0", "UTF-16"),
            ("a.json", b"{\"a\": }", ":1:7"),
            ("a.JSON", b"{}", "does not end in .json"),
            ("a.json", b"[]", "not a JSON object"),
            ("a.json", br#"{"a": 1, "\u0061": 2}"#, "duplicate key"),
            ("a.json", br#"{"a": [{"b": 1, "b": 2}]}"#, "duplicate key"),
            ("a.json", deep.as_bytes(), "nested more than"),
            ("a.json", &vec![b' '; MAX_BYTES + 1], "larger than 1 MiB"),
        ];
        for (name, content, cause) in table {
            let error = read(&[(name, content)], &[]).unwrap_err();
            assert!(error.contains(cause), "{cause}: {error}");
        }
    }
}
