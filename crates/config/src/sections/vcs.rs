//! A workspace's `vcs` block.

use std::path::Path;

use hcl_functions::{Node, Value};
use lifecycle::Refresh;
use vcs_types::{PathPatterns, TagFilter};

use super::connection::{Connections, forge_link, only_match};
use super::discover::is_commit;
use super::labels::single_block;
use super::settings::environment;
use super::vcs_layers::Layers;
use crate::automation::{Commenting, PullRequestConfig, VcsConfig};
use crate::context::{Context, Issue, Span};
use crate::decode::{Decode, OneOrMore, mismatch};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::model::Source;
use crate::text::{FromText, Line, ValueError};

/// Reads the block, and links the source to its forge.
pub(super) fn vcs(
    workspace: &Fields<'_>,
    source: Option<&mut Option<Source>>,
    connections: &Connections,
    context: &mut Context<'_>,
) -> Option<VcsConfig> {
    let Some(((_, span), block)) =
        single_block(workspace, "vcs", context).zip(workspace.blocks("vcs").next())
    else {
        if let Some(Some(Source::Git(git))) = source {
            git.forge = only_match(&git.url, connections);
        }
        return None;
    };
    let errors = context.errors();
    let Layers { vcs: fields, pull_requests: of_pull_requests } = Layers::of(workspace, block, context);
    let tags = texts(&fields, "tags", context);
    let push = fields.optional("push", context).unwrap_or(!tags.is_empty());
    let config = VcsConfig {
        push,
        tags: (!tags.is_empty()).then_some(TagFilter::Wildcards(tags)),
        paths: paths(&fields, context),
        auto_apply_reviewed: fields.optional("auto_apply_reviewed", context).unwrap_or(false),
        supersede: fields.optional("supersede", context).unwrap_or(push),
        pull_requests: of_pull_requests.as_ref().and_then(|fields| pull_requests(fields, context)),
    };
    let Some(Source::Git(git)) = source? else {
        return refuse(
            &span,
            "`vcs` needs a git source",
            "add `source \"git\" { … }` to the workspace, or remove an inherited block with `vcs = null`",
            context,
        );
    };
    git.forge = forge_link(&git.url, &fields, &span, connections, context);
    let (message, help) = match &config {
        _ if context.errors() > errors || connections.len() < context.names.connections.len() => return None,
        _ if is_commit(&git.reference) => {
            ("`vcs` cannot follow a source whose `ref` is a commit", "set `ref` to a branch")
        }
        VcsConfig { pull_requests: Some(_), .. } if git.forge.is_none() => (
            "`pull_requests` needs a connection to the source's forge",
            "add a top-level block such as `vcs \"github\" { token = env(\"GITHUB_TOKEN\") }`, or remove an inherited block with `pull_requests = null`",
        ),
        VcsConfig { push: false, tags: Some(_), .. } => {
            ("`tags` has no effect with `push = false`", "remove one of them")
        }
        VcsConfig { push: false, supersede: true, .. } => {
            ("`supersede` needs runs on push", "add `push = true`")
        }
        VcsConfig { auto_apply_reviewed: true, push, pull_requests, .. }
            if !push || pull_requests.is_none() =>
        {
            (
                "`auto_apply_reviewed` needs runs on push and pull request plans",
                "add `push = true` and `pull_requests {}`, or set `auto_apply_reviewed = false`",
            )
        }
        VcsConfig { push: false, pull_requests: None, .. }
            if fields.node("push").is_none() && of_pull_requests.is_none() =>
        {
            ("this `vcs` block starts no runs", "add `push = true` or `pull_requests {}`")
        }
        _ => return Some(config),
    };
    refuse(&span, message, help, context)
}

fn refuse<T>(span: &Span, message: &str, help: &str, context: &mut Context<'_>) -> Option<T> {
    context.report(Issue::error(Code::InvalidValue, span, message).help(help));
    None
}

/// Reads a string or a list of strings. Returns an empty list if the attribute is unset.
pub(super) fn texts(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Vec<String> {
    let lines = fields.optional::<OneOrMore<Line>>(name, context);
    lines.into_iter().flat_map(|lines| lines.0).map(|(Line(text), _)| text).collect()
}

fn paths(fields: &Fields<'_>, context: &mut Context<'_>) -> PathPatterns {
    let patterns = PathPatterns::new(texts(fields, "paths", context)).or_else(|error| {
        let help = "write globs from the repository's root, such as \"templates/**\"";
        let span = &fields.node("paths").ok_or(())?.span;
        let problem = if context.is_external(span) { "not valid globs".into() } else { error.to_string() };
        refuse(span, &format!("invalid `paths`: {problem}"), help, context).ok_or(())
    });
    patterns.unwrap_or_default()
}

fn pull_requests(fields: &Fields<'_>, context: &mut Context<'_>) -> Option<PullRequestConfig> {
    let default = PullRequestConfig::default();
    let has_environment = fields.node("environment").or(fields.node("sensitive_environment")).is_some();
    let comment = fields.optional("comment", context).unwrap_or(default.comment);
    let config = PullRequestConfig {
        drafts: fields.optional("drafts", context).unwrap_or(default.drafts),
        approve_forks: fields
            .optional("forks", context)
            .map_or(default.approve_forks, |Forks { approve }| approve),
        untrusted_authors: untrusted(fields, "untrusted_authors", context),
        untrusted_branches: untrusted(fields, "untrusted_branches", context),
        comment,
        takes_commands: takes_commands(fields, comment.is_on(), context),
        cancel_outdated: fields.optional("cancel_outdated", context).unwrap_or(default.cancel_outdated),
        refresh: fields.optional("refresh", context).unwrap_or(default.refresh),
        environment: has_environment.then(|| environment(fields, context)),
    };
    fields.optional("plan", context).unwrap_or(true).then_some(config)
}

/// A command covers only what the comment shows.
fn takes_commands(fields: &Fields<'_>, has_comment: bool, context: &mut Context<'_>) -> bool {
    let is_wanted = fields.optional("apply", context) == Some(Apply::AfterMerge);
    if let Some(node) = fields.node("apply").filter(|_| is_wanted && !has_comment) {
        let message = "`apply` has no effect with `comment = false`, because a command confirms only plans that the comment shows";
        context.report(
            Issue::warning(Code::NoEffect, &node.span, message)
                .help("remove `comment = false`, or write `apply = \"off\"`"),
        );
    }
    is_wanted && has_comment
}

/// Reads patterns and warns about stray spaces, as from `split(",", "a, b")`, which would leave pull requests trusted.
fn untrusted(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Vec<String> {
    let patterns = texts(fields, name, context);
    if let Some(node) = fields.node(name).filter(|_| patterns.iter().any(|pattern| pattern.trim() != pattern))
    {
        let message = format!("a pattern in `{name}` starts or ends with a space, so it matches nothing");
        context.report(
            Issue::warning(Code::NoEffect, &node.span, message).help("remove the space, or use `trimspace`"),
        );
    }
    patterns
}

/// Reads `true`, `false` or one word. The choices are in that order.
fn bool_or_word<T>(
    node: &Node,
    name: &str,
    word: &str,
    choices: [T; 3],
    context: &mut Context<'_>,
) -> Option<T> {
    let text = match &node.value {
        Value::Bool(value) => value.to_string(),
        // A conditional with the word in one branch converts the other to a string.
        Value::String(text) => text.clone(),
        _ => String::new(),
    };
    match ["true", "false", word].into_iter().zip(choices).find(|(spelling, _)| *spelling == text) {
        Some((_, choice)) => Some(choice),
        None => mismatch(node, name, &format!("true, false or \"{word}\""), context),
    }
}

impl Decode for Refresh {
    fn decode(node: &Node, name: &str, context: &mut Context<'_>) -> Option<Self> {
        bool_or_word(node, name, "minimal", [Self::Full, Self::Skipped, Self::Minimal], context)
    }
}

impl Decode for Commenting {
    fn decode(node: &Node, name: &str, context: &mut Context<'_>) -> Option<Self> {
        bool_or_word(node, name, "values", [Self::Addresses, Self::Off, Self::Values], context)
    }
}

#[derive(PartialEq)]
enum Apply {
    Off,
    AfterMerge,
}

impl FromText for Apply {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        match text {
            "off" => Ok(Self::Off),
            "after_merge" => Ok(Self::AfterMerge),
            _ => Err(ValueError::new(
                "not a time to apply",
                "write \"after_merge\" or \"off\"; unmerged code is never applied",
            )),
        }
    }
}

struct Forks {
    approve: bool,
}

impl FromText for Forks {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        match text {
            "approve" => Ok(Self { approve: true }),
            "skip" => Ok(Self { approve: false }),
            _ => Err(ValueError::new("not a policy for forks", "write \"approve\" or \"skip\"")),
        }
    }
}
