//! The `workspaces` and `projects` attributes of top-level blocks.

use super::discover::may_match;
use super::team::unknown;
use crate::context::{Context, Issue};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::suggest::quoted;
use crate::values::Pattern;

/// Reads the names of `project` blocks.
pub(super) fn projects(fields: &Fields<'_>, context: &mut Context<'_>) -> Vec<String> {
    if let Some(node) = fields.node("projects").filter(|node| node.items().is_some_and(<[_]>::is_empty)) {
        let issue = Issue::error(Code::InvalidValue, &node.span, "`projects` is empty");
        context.report(issue.help("name a project, or leave it out"));
    }
    let List(projects) = fields.optional::<List<String>>("projects", context).unwrap_or(List(Vec::new()));
    for (name, span) in &projects {
        if !context.names.projects.contains_key(name) {
            unknown("project", name, span, |names| &names.projects, context);
        }
    }
    projects.into_iter().map(|(name, _)| name).collect()
}

/// Reads the patterns, and reports those without effect. `what` names the block.
pub(super) fn workspace_patterns(
    fields: &Fields<'_>,
    what: &str,
    context: &mut Context<'_>,
) -> Option<Vec<Pattern>> {
    let has_projects = fields.node("projects").is_some();
    let Some(node) = fields.node("workspaces") else {
        return Some(Vec::from_iter((!has_projects).then(Pattern::any)));
    };
    let List(patterns) = fields.optional::<List<Pattern>>("workspaces", context)?;
    for (pattern, span) in &patterns {
        let names = &context.names;
        if !names.lacks_workspaces
            && !names.prefixes.keys().any(|prefix| may_match(pattern.as_str(), prefix))
            && !names.workspaces.keys().any(|workspace| pattern.matches(workspace))
        {
            let shown =
                if context.is_external(span) { "this pattern".into() } else { quoted(pattern.as_str()) };
            let message = format!("no workspace matches {shown}");
            // A mistyped name would protect nothing.
            context.report(match pattern.as_str().contains('*') {
                true => Issue::warning(Code::NoEffect, span, message).help("this pattern has no effect"),
                false => Issue::error(Code::InvalidValue, span, message).help(
                    "correct or remove the name; for a workspace that this file does not define, end it with `*`",
                ),
            });
        }
    }
    if !has_projects && node.items().is_some_and(<[_]>::is_empty) {
        let issue = Issue::warning(Code::NoEffect, &node.span, format!("{what} applies to no workspace"));
        context.report(issue.help("leave `workspaces` out to apply it to all"));
    }
    Some(patterns.into_iter().map(|(pattern, _)| pattern).collect())
}
