//! The functions that read from the host: `env` and `file`.

use std::path::Path;
use std::rc::Rc;

use hcl_functions::{Node, Origin, Value};

use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::suggest::quoted;

/// The budget cost of opening a file in a loop, which bounds the number of files read.
const OPEN_BYTES: usize = 4096;

/// Evaluates `env` or `file`, or reports an error and returns `None`. A `metered` call counts towards the evaluation
/// budget.
pub(super) fn call(
    name: &str,
    arguments: &[Node],
    span: &Span,
    metered: bool,
    context: &mut Context<'_>,
) -> Option<Node> {
    let example = if name == "env" { "env(\"NAME\")" } else { "file(\"path\")" };
    let fault = |message: String| {
        Issue::error(Code::InvalidCall, span, message).help(format!("write it as `{example}`"))
    };
    let [node] = arguments else {
        context.report(fault(format!("`{name}` takes one argument, not {}", arguments.len())));
        return None;
    };
    let Value::String(text) = &node.value else {
        context.report(fault(format!("`{name}` takes a string")));
        return None;
    };
    let argument = Argument { text: text.clone(), quotable: node.literal };
    let opened = context.contents.len();
    let value = if name == "env" {
        env(&argument, span, context).map(|text| (text, Origin::external(None)))
    } else {
        file(&argument, span, context)
    };
    if metered && name == "file" && value.is_err() && context.caught.is_some() {
        context.charge(OPEN_BYTES, span)?;
    }
    let (text, origin) = value.map_err(|issue| context.report(issue)).ok()?;
    if metered {
        context.charge(text.len() + (context.contents.len() - opened) * OPEN_BYTES, span)?;
    }
    Some(Node::string(text, origin, span))
}

fn read_once(path: &Path, context: &mut Context<'_>) -> std::io::Result<Rc<[u8]>> {
    if let Some(content) = context.contents.get(path) {
        return Ok(content.clone());
    }
    let content: Rc<[u8]> = context.host.read_file(path)?.into();
    context.contents.insert(path.to_owned(), content.clone());
    Ok(content)
}

/// The argument of `env` or `file`.
struct Argument {
    text: String,
    /// Whether the argument is a literal, which diagnostics may quote.
    quotable: bool,
}

/// Strips one trailing newline, which nearly every secret file has.
fn without_last_line_break(text: &str) -> &str {
    let text = text.strip_suffix('\n').unwrap_or(text);
    text.strip_suffix('\r').unwrap_or(text)
}

/// Whether a one-line value, such as a password, has whitespace that an editor or a paste probably added.
fn has_stray_space(text: &str) -> bool {
    text.trim() != text && !text.trim().contains('\n')
}

fn env(Argument { text, quotable }: &Argument, span: &Span, context: &Context<'_>) -> Result<String, Issue> {
    let legal = !text.is_empty() && !text.contains(['=', '\0']);
    let value = legal.then(|| context.host.env(text)).flatten();
    let name = if *quotable { quoted(text) } else { "of this name".into() };
    let issue = |what| {
        Issue::error(Code::MissingEnvironment, span, format!("the environment variable {name} is {what}"))
    };
    match value.map(std::ffi::OsString::into_string) {
        Some(Ok(value)) => Ok(value),
        Some(Err(_)) => {
            Err(issue("not UTF-8").help("encode its value, in base64 for instance").uncatchable())
        }
        None => Err(issue("not set").label("not set").help("set it in the environment of the daemon")),
    }
}

fn file(
    Argument { text, quotable }: &Argument,
    span: &Span,
    context: &mut Context<'_>,
) -> Result<(String, Origin), Issue> {
    let issue = |message| Issue::error(Code::UnreadableFile, span, message);
    let path = crate::text::resolve(text, context.base_of(span))
        .map_err(|fault| issue(format!("invalid path: {}", fault.problem)).help(fault.help))?;
    let shown = if *quotable { quoted(&path.to_string_lossy()) } else { "the file".into() };
    let content = read_once(&path, context).map_err(|error| {
        let help =
            "the path is relative to the config file's directory, and the daemon must be able to read it";
        let issue = issue(format!("can't read {shown}: {error}")).help(help);
        if error.kind() == std::io::ErrorKind::NotFound { issue } else { issue.uncatchable() }
    })?;
    context.record_file_read(span, path.clone());
    match files::text::decode(&content) {
        Ok(text) => {
            let text = without_last_line_break(text);
            if has_stray_space(text) {
                let message = format!(
                    "{shown} has spaces or blank lines around its one line, and they are part of the value"
                );
                context.report(
                    Issue::warning(Code::InvalidValue, span, message)
                        .help("remove them if they are not intended"),
                );
            }
            Ok((text.to_owned(), Origin::external(Some(path))))
        }
        Err(error) => {
            let help = format!("{}, or encode binary content in base64", error.fix());
            Err(issue(format!("can't read {shown}: {}", error.problem())).help(help).uncatchable())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stray_space_detection_ignores_multiline_values() {
        assert_eq!(["a ", " a", "a\n"].map(has_stray_space), [true; 3]);
        assert_eq!(["", "a b", "a\nb\n"].map(has_stray_space), [false; 3]);
    }

    #[test]
    fn strips_one_trailing_newline() {
        let dropped = without_last_line_break;
        assert_eq!(dropped("secret"), "secret");
        assert_eq!(dropped("secret\n"), "secret");
        assert_eq!(dropped("secret\r\n"), "secret");
        assert_eq!(dropped("secret\n\n"), "secret\n");
        assert_eq!(dropped(" secret\r"), " secret");
    }
}
