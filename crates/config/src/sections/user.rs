use std::collections::HashMap;

use hcl_reader::{Block, Expression, Kind};
use lifecycle::access::DAEMON;

use crate::context::{Context, Issue, Span};
use crate::decode::OneOrMore;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::identities::UserConfig;
use crate::node::Value;
use crate::schema::USER;
use crate::suggest::quoted;
use crate::text::{Fault, FromText};
use crate::values::TokenDigest;

/// What tells users apart, with who has it and where that is said.
#[derive(Default)]
pub(crate) struct Identities {
    tokens: HashMap<TokenDigest, (String, Span)>,
    emails: HashMap<String, (String, Span)>,
}

/// An address, in lower case.
struct Email(String);

impl FromText for Email {
    fn from_text(text: &str, _: &std::path::Path) -> Result<Self, Fault> {
        let (name, host) = text.split_once('@').unwrap_or_default();
        let fits = |part: &str| {
            !part.is_empty() && !part.contains(['@', '<', '>', ',']) && !part.contains(char::is_whitespace)
        };
        if fits(name) && fits(host) {
            Ok(Self(text.to_lowercase()))
        } else {
            Err(Fault::new(
                "this is not an address",
                "it looks like `ada@example.com`, with nothing around it",
            ))
        }
    }
}

/// What stands in place of a digest may be the token itself.
fn hide_what_is_no_digest(block: &Block<'_>, context: &mut Context<'_>) {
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

/// A `user` block.
pub(crate) fn user(
    name: &str,
    block: &Block<'_>,
    known: &mut Identities,
    context: &mut Context<'_>,
) -> Option<UserConfig> {
    let span = block.header();
    if name == DAEMON {
        let message = format!("no user can be called {}", quoted(name));
        let help = "it is the name under which signalbox itself locks a workspace: give the user another one";
        context.report(Issue::error(Code::InvalidValue, &span, message).help(help));
    }
    hide_what_is_no_digest(block, context);
    let fields = Fields::read(&block.body, format!("the user {}", quoted(name)), &span, &USER, context);
    let help = || format!("`signalbox token new {name}` makes a token and prints the line that belongs here");
    // who has an address can sign in with the account of that address
    let has_account = fields.node("token_sha256").is_none() && fields.node("email").is_some();
    let listed = if has_account {
        Vec::new()
    } else {
        fields.required_or::<OneOrMore<TokenDigest>>("token_sha256", help, context)?.0
    };
    if let Some(node) = fields.node("token_sha256")
        && matches!(&node.value, Value::List(nodes) if nodes.is_empty())
    {
        let message = format!("the user {} has no token", quoted(name));
        context.report(Issue::error(Code::InvalidValue, &node.span, message).help(help()));
    }
    for (digest, span) in &listed {
        let Some((owner, first)) = known.tokens.get(digest) else {
            known.tokens.insert(*digest, (name.to_owned(), span.clone()));
            continue;
        };
        let message = if owner == name {
            format!("the user {} has this token already", quoted(name))
        } else {
            format!("the users {} and {} have the same token", quoted(owner), quoted(name))
        };
        let issue = Issue::error(Code::Duplicate, span, message)
            .label("again here")
            .related(first, "first here")
            .help("nobody could tell who a request comes from: give each user a token of their own");
        context.report(issue);
    }
    let email = fields.optional::<Email>("email", context).map(|Email(address)| address);
    if let (Some(address), Some(node)) = (&email, fields.node("email")) {
        if let Some((owner, first)) = known.emails.get(address) {
            let message = format!("the users {} and {} have the same address", quoted(owner), quoted(name));
            let issue = Issue::error(Code::Duplicate, &node.span, message)
                .label("again here")
                .related(first, "first here")
                .help("an invitation has to be for one person: give each an address of their own, or none");
            context.report(issue);
        }
        known.emails.insert(address.clone(), (name.to_owned(), node.span.clone()));
    }
    let tokens = listed.into_iter().map(|(digest, _)| digest).collect();
    Some(UserConfig { name: name.to_owned(), tokens, email, defined_at: context.defined_at(&span) })
}
