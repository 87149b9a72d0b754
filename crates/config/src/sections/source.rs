//! A workspace's `source` block.

use hcl_reader::Block;

use super::labels::only_label;
use ::text::nearest;

use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::git::{Reference, RepositoryUrl, Subdirectory};
use crate::model::{GitSource, Source};
use crate::schema::{DIRECTORY_SOURCE, GIT_SOURCE};
use crate::suggest::quoted;
use crate::text::LocalPath;

const EXAMPLES: &str = "`source \"directory\" { path = \"./infra\" }` or \
                        `source \"git\" { url = \"https://git.example.com/infra.git\" }`, its attributes on lines of \
                        their own";

/// Reads a workspace's `source` block and working directory. A workspace without a source uses uploaded configurations.
/// Returns `None` if the block is invalid.
pub(crate) fn source(
    workspace: &str,
    fields: &Fields<'_>,
    context: &mut Context<'_>,
) -> Option<(Option<Source>, String)> {
    let own = fields.optional("working_directory", context).map(|Subdirectory(path)| path);
    let own_span = fields.node("working_directory").map(|node| node.span.clone());
    let mut first: Option<Span> = None;
    let mut result = None;
    for block in fields.blocks("source") {
        let span = block.header();
        let source = read(block, &span, own_span.as_ref(), context);
        match &first {
            None => {
                first = Some(span);
                result = source;
            }
            Some(first) => {
                let message = format!("the workspace {} has two sources", quoted(workspace));
                let issue = Issue::error(Code::Duplicate, &span, message);
                context.report(
                    issue.label("again here").related(first, "first here").help("remove one of them"),
                );
            }
        }
    }
    if first.is_none() && !fields.is_attempted("source") {
        return Some((None, own.unwrap_or_default()));
    }
    let (source, path) = result?;
    Some((Some(source), own.or(path).unwrap_or_default()))
}

fn read(
    block: &Block<'_>,
    span: &Span,
    working_directory: Option<&Span>,
    context: &mut Context<'_>,
) -> Option<(Source, Option<String>)> {
    let (kind, label) = only_label(block, "source \"git\" { … }` or `source \"directory\" { … }", context)?;
    match kind {
        "git" => git(block, span, working_directory, context),
        "directory" => {
            let fields = Fields::read(&block.body, "this source".into(), span, &DIRECTORY_SOURCE, context);
            let LocalPath(path) = fields.required("path", context)?;
            Some((Source::Directory { path }, None))
        }
        other => {
            let help = match nearest(other, ["git", "directory"]) {
                Some(near) => format!("did you mean \"{near}\"? write {EXAMPLES}"),
                None => format!("write {EXAMPLES}"),
            };
            let message = format!("there is no kind of source {}", quoted(other));
            context.report(Issue::error(Code::InvalidValue, &label, message).help(help));
            None
        }
    }
}

/// Reads a git source. Its `path` is shorthand for the workspace's `working_directory`.
fn git(
    block: &Block<'_>,
    span: &Span,
    working_directory: Option<&Span>,
    context: &mut Context<'_>,
) -> Option<(Source, Option<String>)> {
    let fields = Fields::read(&block.body, "this source".into(), span, &GIT_SOURCE, context);
    let source = repository(&fields, context);
    let path = fields.optional("path", context).map(|Subdirectory(path)| path);
    if let (Some(node), Some(first)) = (fields.node("path"), working_directory) {
        let issue = Issue::error(Code::Duplicate, &node.span, "the working directory is set twice");
        let issue = issue.label("again here").related(first, "first here");
        context.report(issue.help("keep `working_directory` of the workspace, or `path` of its source"));
    }
    Some((Source::Git(source?), path))
}

/// The `url` and `ref` of a git source.
pub(super) fn repository(fields: &Fields<'_>, context: &mut Context<'_>) -> Option<GitSource> {
    let url = repository_url(fields, context);
    let reference = match fields.node("ref") {
        None => Some("HEAD".to_owned()),
        Some(_) => fields.optional("ref", context).map(|Reference(reference)| reference),
    };
    Some(GitSource { url: url?, reference: reference?, forge: None })
}

pub(super) fn repository_url(fields: &Fields<'_>, context: &mut Context<'_>) -> Option<String> {
    let url = fields.required::<RepositoryUrl>("url", context);
    if let (Some(url), Some(node)) = (&url, fields.node("url"))
        && url.has_password()
        && node.literal
    {
        // The password is passed to git privately and never logged, so only the config file exposes it.
        let message = "the URL contains a password, which anyone who can read this file can see";
        let span = node.span.clone();
        context.hide(&span);
        let issue = Issue::warning(Code::ExposedSecret, &span, message);
        context.report(
            issue.help("use an SSH key, a credential helper of git, or `${env(\"NAME\")}` in its place"),
        );
    }
    Some(url?.0)
}
