//! The `token_sha256` attribute of users and agent pools.

use std::collections::HashMap;

use hcl_reader::{Block, Expression, Kind};

use crate::context::{Context, Issue, Span};
use crate::decode::OneOrMore;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::suggest::quoted;
use crate::values::TokenDigest;

/// A user or an agent pool.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Holder {
    pub(super) kind: &'static str,
    pub(super) name: String,
}

/// The tokens read so far. Each identifies one holder.
#[derive(Default)]
pub(crate) struct Tokens(HashMap<TokenDigest, (Holder, Span)>);

impl Tokens {
    /// Reads the required attribute, and reports tokens that are already in use.
    pub(super) fn read(
        &mut self,
        holder: &Holder,
        fields: &Fields<'_>,
        context: &mut Context<'_>,
    ) -> Option<Vec<TokenDigest>> {
        let Holder { kind, name } = holder;
        let help = || format!("`signalbox token new {name}` creates a token and prints the line to add here");
        let OneOrMore(listed) =
            fields.required_or::<OneOrMore<TokenDigest>>("token_sha256", help, context)?;
        if let Some(node) = fields.node("token_sha256")
            && node.items().is_some_and(<[_]>::is_empty)
        {
            let message = format!("the {kind} {} has no token", quoted(name));
            context.report(Issue::error(Code::InvalidValue, &node.span, message).help(help()));
        }
        for (digest, span) in &listed {
            let Some((other, first)) = self.0.get(digest) else {
                self.0.insert(*digest, (holder.clone(), span.clone()));
                continue;
            };
            let (name, other_name) = (quoted(name), quoted(&other.name));
            let message = if other == holder {
                format!("the {kind} {name} has this token already")
            } else if other.kind == *kind {
                format!("the {kind}s {other_name} and {name} have the same token")
            } else {
                format!("the {} {other_name} and the {kind} {name} have the same token", other.kind)
            };
            let help = format!("requests could not be attributed; give each {kind} a separate token");
            let issue = Issue::error(Code::Duplicate, span, message).label("again here");
            context.report(issue.related(first, "first here").help(help));
        }
        Some(listed.into_iter().map(|(digest, _)| digest).collect())
    }
}

/// Redacts values that are not valid digests, because they may be raw tokens.
pub(super) fn redact_non_digests(block: &Block<'_>, context: &mut Context<'_>) {
    let mut values: Vec<&Expression<'_>> = block
        .body
        .attributes
        .iter()
        .filter(|one| one.name.as_str() != "email")
        .map(|one| &one.value)
        .collect();
    while let Some(value) = values.pop() {
        match &value.kind {
            Kind::List(items) => values.extend(items),
            Kind::String(text) if TokenDigest::parse(text).is_some() => {}
            _ => context.hide(&value.span),
        }
    }
}
