//! Finds and parses the Rego files of a set.

use anyhow::Context;
use regorus::{
    Engine, PolicyLengthConfig, Source,
    unstable::{Expr, Module, Parser, Ref, Rule, RuleHead},
};

use super::{
    chained,
    data::is_data_file,
    manifest::RegoVersion,
    tokens::{KEYWORDS, MAX_BYTES, MAX_COLUMNS, MAX_LINES, keyword_without_import, tokens},
};
use crate::{Diagnostic, Location, SetFolder};

/// A Rego or data file of a set.
pub(super) struct SourceFile {
    /// The file's name in diagnostics.
    pub(super) name: String,
    /// The path relative to the set.
    pub(super) path: String,
    pub(super) text: String,
}

/// A parsed Rego file.
pub(super) struct RegoFile {
    pub(super) name: String,
    pub(super) text: String,
    pub(super) module: Ref<Module>,
}

/// Reads the files that `opa eval --bundle` loads. These include tests and hidden files, which can add to any rule.
pub(super) fn read(folder: &SetFolder, diagnostics: &mut Vec<Diagnostic>) -> Vec<SourceFile> {
    let is_loaded = |name: &str| name.ends_with(".rego") || is_data_file(name);
    let hidden =
        folder.hidden_files(is_loaded).map_err(|diagnostic| diagnostics.push(diagnostic)).unwrap_or_default();
    let files: Vec<_> = folder.files().iter().filter(|file| is_loaded(&file.name)).chain(&hidden).collect();
    if files.iter().all(|file| is_data_file(&file.name)) {
        diagnostics.push(
            Diagnostic::of_file("", "the set has no .rego file")
                .help("add the file with the policies' rules"),
        );
    }
    let prefix = folder.name_in_set("");
    let read = files.into_iter().filter_map(|file| {
        let text = folder.read(file).map_err(|diagnostic| diagnostics.push(diagnostic)).ok()?;
        let path = file.name.strip_prefix(&prefix).unwrap_or(&file.name).to_owned();
        Some(SourceFile { name: file.name.clone(), path, text })
    });
    read.collect()
}

/// Parses a file as `version`, or detects the version if that is `None`.
pub(super) fn parse_file(file: SourceFile, version: Option<RegoVersion>) -> Result<RegoFile, Diagnostic> {
    let SourceFile { name, text, .. } = file;
    let module = match version {
        Some(version) => parse(&name, &text, version)?,
        None => parse(&name, &text, RegoVersion::V1).or_else(|as_v1| {
            parse(&name, &text, RegoVersion::V0).map_err(|as_v0| most_likely_error(as_v1, as_v0))
        })?,
    };
    // The parser accepts any keyword, but one that it does not know changes the meaning of the file.
    for import in &module.imports {
        if let Some([future, _, keyword]) = path_of(&import.refr).as_deref()
            && future == "future"
            && !KEYWORDS.contains(&keyword.as_str())
        {
            let place = Location { line: import.span.line, column: import.span.col };
            let message = format!("the embedded engine does not support future.keywords.{keyword}");
            return Err(Diagnostic::at(name, &text, place, message).help("set `opa` in the policy_set block"));
        }
    }
    Ok(RegoFile { name, text, module })
}

/// Whether a file parses as Rego v0 and not as v1.
pub(super) fn is_only_v0(file: &SourceFile) -> bool {
    parse(&file.name, &file.text, RegoVersion::V1).is_err()
        && parse(&file.name, &file.text, RegoVersion::V0).is_ok()
}

/// Parses a query as a plain path. Returns `None` for any other expression.
pub(super) fn path_of_query(query: &str) -> Option<Vec<String>> {
    let source = Source::from_contents("query".to_owned(), query.to_owned()).ok()?;
    let expression = Parser::new(&source).ok()?.parse_expr().ok()?;
    path_of(&expression).filter(|_| expression.span().text() == query)
}

/// The names in a path such as `a.b["c"]`, or `None` for any other expression.
pub(super) fn path_of(expression: &Expr) -> Option<Vec<String>> {
    let (parent, name) = match expression {
        Expr::Var { span, .. } => return Some(vec![span.text().to_owned()]),
        Expr::RefDot { refr, field, .. } => (refr, field.0.text()),
        Expr::RefBrack { refr, index, .. } => match index.as_ref() {
            Expr::String { value, .. } | Expr::RawString { value, .. } => (refr, &**value.as_string().ok()?),
            _ => return None,
        },
        _ => return None,
    };
    let mut path = path_of(parent)?;
    path.push(name.to_owned());
    Some(path)
}

/// Builds the help message for a query that matches no rule.
pub(super) fn nearest_rule(files: &[RegoFile], query: &str) -> String {
    let paths = files.iter().flat_map(|file| {
        file.module.policy.iter().map(|rule| {
            let head = head_of(rule).span().text();
            format!(
                "data.{}.{}",
                file.module.package.refr.span().text(),
                head.split('[').next().unwrap_or(head)
            )
        })
    });
    let rules: Vec<String> = paths.collect();
    if rules.iter().any(|rule| rule == query) {
        return "what it names is not a set: write RULE contains MESSAGE if { … }, or RULE := [ … ]"
            .to_owned();
    }
    match text::nearest(query, rules.iter().map(String::as_str)) {
        Some(rule) => format!("did you mean {rule}?"),
        None => "write the path of a rule, data.PACKAGE.RULE".to_owned(),
    }
}

/// Picks the parse error of the Rego version that the file was most likely written in.
fn most_likely_error(as_v1: Diagnostic, as_v0: Diagnostic) -> Diagnostic {
    let misses_keyword = as_v1.message.contains("keyword is required");
    match misses_keyword || as_v0.place > as_v1.place {
        true => as_v0,
        false => as_v1,
    }
}

fn parse(name: &str, text: &str, version: RegoVersion) -> Result<Ref<Module>, Diagnostic> {
    if version == RegoVersion::V0
        && let Some((word, span)) = keyword_without_import(&tokens(name, text))
    {
        let message = format!("the keyword {word} is not imported (read as Rego v0)");
        return Err(Diagnostic::at_span(name, text, Some(span), message)
            .help(format!("add import future.keywords.{word}, or have the file read as Rego v1")));
    }
    let mut engine = Engine::new();
    engine.set_policy_length_config(PolicyLengthConfig {
        max_col: MAX_COLUMNS,
        max_file_bytes: MAX_BYTES,
        max_lines: MAX_LINES,
    });
    engine.set_rego_v0(version == RegoVersion::V0);
    let module = match engine.add_policy(name.to_owned(), text.to_owned()) {
        Err(error) if chained::is_chained_body_error(&error) => {
            chained::parse(name, text, version == RegoVersion::V1).map(Ref::new)
        }
        added => added.and_then(|_| engine.get_modules().first().cloned().context("the file has no package")),
    };
    let module = module.map_err(|error| {
        let message = format!("{} (read as Rego {})", message_of(&error), version.as_str());
        match error_location(&error) {
            Some(place) => Diagnostic::at(name, text, place, message),
            None => Diagnostic::of_file(name, message),
        }
    })?;
    // The parser accepts the v0 rule `deny["message"]` in v1 too.
    let is_old_set = |rule: &&Ref<Rule>| matches!(rule.as_ref(), Rule::Spec { head: RuleHead::Set { refr, .. }, .. } if text[refr.span().end as usize..].starts_with('['));
    if let Some(rule) = module.policy.iter().find(is_old_set).filter(|_| version == RegoVersion::V1) {
        let place = Location { line: rule.span().line, column: rule.span().col };
        return Err(Diagnostic::at(
            name,
            text,
            place,
            "`contains` keyword is required for a set rule (read as Rego v1)",
        ));
    }
    Ok(module)
}

fn head_of(rule: &Rule) -> &Expr {
    match rule {
        Rule::Spec { head, .. } => match head {
            RuleHead::Compr { refr, .. } | RuleHead::Set { refr, .. } | RuleHead::Func { refr, .. } => refr,
        },
        Rule::Default { refr, .. } => refr,
    }
}

/// The marker that precedes the location in a regorus error message.
const ARROW: &str = "\n--> ";

/// Extracts the location from a regorus error.
fn error_location(error: &anyhow::Error) -> Option<Location> {
    let text = error.to_string();
    let (_, after) = text.split_once(ARROW)?;
    let mut parts = after.lines().next()?.rsplitn(3, ':');
    let column = parts.next()?.parse().ok()?;
    let line = parts.next()?.parse().ok()?;
    Some(Location { line, column })
}

/// Returns an error's message without the source snippet.
pub(super) fn message_of(error: &anyhow::Error) -> String {
    let text = error.to_string();
    let message = text.split_once("\nerror: ").map_or(text.as_str(), |(_, message)| message);
    let message = message.split(ARROW).next().unwrap_or(message);
    message.trim().trim_end_matches([':', '.']).to_owned()
}
