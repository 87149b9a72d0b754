//! Syntax. A syntax error hides what comes after it; a name that stands there twice hides nothing.

use hcl_reader::{Body, Duplicate};

use crate::context::{Context, Issue};
use crate::diagnostic::Code;
use crate::host::SystemHost;
use crate::suggest::quoted;

/// Reads the file that begins at `start`. `None` if that failed; what was wrong has been reported, and names that stand there twice. The tree
/// has those, marked.
pub(crate) fn parse<'t>(text: &'t str, start: usize, context: &mut Context<'_>) -> Option<Body<'t>> {
    let most = usize::try_from(SystemHost::FILE_LIMIT).unwrap_or(usize::MAX);
    let (body, duplicates) = match hcl_reader::parse_from(text, start, most.saturating_add(start)) {
        Ok(document) => (Some(document.body), document.duplicates),
        Err(broken) => {
            let kind = broken.error.kind;
            let issue = Issue::error(Code::Syntax, &broken.error.span, kind.to_string());
            context.report(issue.help(kind.help()));
            (None, broken.duplicates)
        }
    };
    for Duplicate { name, first, again, .. } in duplicates {
        let issue = Issue::error(Code::Duplicate, &again, format!("{} is set twice", quoted(&name)));
        context.report(issue.label("again here").related(&first, "first here").help("remove one of them"));
    }
    body
}
