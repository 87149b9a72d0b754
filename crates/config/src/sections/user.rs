//! `user` blocks.

use std::collections::{BTreeMap, HashMap};

use hcl_reader::Block;
use lifecycle::access::DAEMON;

use super::settings::entries;
use super::team::unknown;
use super::tokens::{Holder, Tokens, redact_non_digests};
use crate::context::{Context, Issue, Span};
use crate::decode::Decode as _;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::identities::UserConfig;
use crate::schema::USER;
use crate::suggest::quoted;
use crate::text::{FromText, Line, ValueError};

/// The tokens and email addresses seen so far, with their owners and spans, for detecting duplicates.
#[derive(Default)]
pub(crate) struct Identities {
    pub(crate) tokens: Tokens,
    emails: HashMap<String, (String, Span)>,
    /// The user of each connection and login.
    accounts: HashMap<(String, String), String>,
}

/// A lowercase email address.
struct Email(String);

impl FromText for Email {
    fn from_text(text: &str, _: &std::path::Path) -> Result<Self, ValueError> {
        let (name, host) = text.split_once('@').unwrap_or_default();
        let fits = |part: &str| {
            !part.is_empty() && !part.contains(['@', '<', '>', ',']) && !part.contains(char::is_whitespace)
        };
        if fits(name) && fits(host) {
            Ok(Self(text.to_lowercase()))
        } else {
            Err(ValueError::new(
                "this is not an email address",
                "it looks like `ada@example.com`, with nothing around it",
            ))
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
        let help = "signalbox uses this name for its own workspace locks; choose another one";
        context.report(Issue::error(Code::InvalidValue, &span, message).help(help));
    }
    redact_non_digests(block, context);
    let fields = Fields::read(&block.body, format!("the user {}", quoted(name)), &span, &USER, context);
    // A user with an email address can sign in through OIDC, and needs no token.
    let has_account = fields.node("token_sha256").is_none() && fields.node("email").is_some();
    let holder = Holder { kind: "user", name: name.to_owned() };
    let tokens = if has_account { Vec::new() } else { known.tokens.read(&holder, &fields, context)? };
    let email = fields.optional::<Email>("email", context).map(|Email(address)| address);
    if let (Some(address), Some(node)) = (&email, fields.node("email")) {
        if let Some((owner, first)) = known.emails.get(address) {
            let message =
                format!("the users {} and {} have the same email address", quoted(owner), quoted(name));
            let issue = Issue::error(Code::Duplicate, &node.span, message)
                .label("again here")
                .related(first, "first here")
                .help("an invitation must identify one user; give each a separate email address, or none");
            context.report(issue);
        }
        known.emails.insert(address.clone(), (name.to_owned(), node.span.clone()));
    }
    let vcs_accounts = vcs_accounts(name, &fields, known, context);
    Some(UserConfig {
        name: name.to_owned(),
        tokens,
        email,
        vcs_accounts,
        defined_at: Some(context.defined_at(&span)),
    })
}

fn vcs_accounts(
    user: &str,
    fields: &Fields<'_>,
    known: &mut Identities,
    context: &mut Context<'_>,
) -> BTreeMap<String, String> {
    let mut accounts = BTreeMap::new();
    for entry in entries(fields, "vcs_accounts", context) {
        let span = &entry.value.span;
        if !context.names.connections.contains_key(&entry.key) {
            unknown("vcs", &entry.key, span, |names| &names.connections, context);
        }
        let Some(Line(login)) = Line::decode(&entry.value, "vcs_accounts", context) else { continue };
        if let Some(other) = known.accounts.insert((entry.key.clone(), login.to_lowercase()), user.to_owned())
        {
            let message = format!("the users {} and {} have the same account", quoted(&other), quoted(user));
            context.report(
                Issue::error(Code::Duplicate, span, message).help("an account belongs to one person"),
            );
        }
        accounts.insert(entry.key.clone(), login);
    }
    accounts
}
