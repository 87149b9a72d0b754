//! Reads top-level `vcs` blocks, and matches git sources to them.

use std::path::Path;
use std::time::Duration;

use hcl_reader::Block;
use indexmap::IndexMap;
use url::Url;
use vcs_types::{App, Connection, Credentials, ForgeKind, Secret, Site};

use super::settings::hide_unless_host_call;
use super::team::unknown;
use crate::automation::ForgeLink;
use crate::context::{Context, Issue, Span};
use crate::decode::OneOrMore;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::schema::CONNECTION;
use crate::suggest::{listed, quoted};
use crate::text::{FromText, Line, ValueError};

pub(crate) type Connections = IndexMap<String, Connection>;

pub(crate) fn connection(name: &str, block: &Block<'_>, context: &mut Context<'_>) -> Option<Connection> {
    // Redact before reading the attributes, because a misspelled attribute may hold a secret too.
    for attribute in &block.body.attributes {
        if !["kind", "url", "api_url", "app_id", "poll_interval"].contains(&attribute.name.as_str()) {
            hide_unless_host_call(&attribute.value, context);
            context.secret(&attribute.value.span);
        }
    }
    let span = block.header();
    let fields =
        Fields::read(&block.body, format!("the connection {}", quoted(name)), &span, &CONNECTION, context);
    let kind = match ForgeKind::from_text(name, context.base) {
        Ok(kind) if fields.node("kind").is_none() => Some(kind),
        _ => fields.required("kind", context),
    };
    let url = match (fields.node("url"), kind.and_then(|kind| kind.profile().hosted)) {
        (None, Some(hosted)) => Url::parse(hosted.url).ok(),
        _ => fields.required("url", context).map(|SiteUrl(url)| url),
    };
    let api_url = fields.optional("api_url", context).map(|SiteUrl(url)| url);
    let secrets = fields.optional::<OneOrMore<Secret>>("webhook_secret", context);
    let poll_interval = poll_interval(&fields, "poll_interval", context);
    let credentials = credentials(&fields, kind, context);
    Some(Connection {
        name: name.to_owned(),
        site: Site::new(kind?, url?, api_url),
        credentials: credentials?,
        webhook_secrets: secrets
            .into_iter()
            .flat_map(|secrets| secrets.0)
            .map(|(secret, _)| secret)
            .collect(),
        poll_interval,
    })
}

pub(super) fn poll_interval(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Option<Duration> {
    let interval: Duration = fields.optional(name, context)?;
    if interval < Duration::from_secs(1) {
        let issue = Issue::error(
            Code::InvalidValue,
            &fields.node(name)?.span,
            format!("invalid `{name}`: too short"),
        );
        context.report(issue.help("the minimum is \"1s\""));
    }
    Some(interval)
}

fn credentials(
    fields: &Fields<'_>,
    kind: Option<ForgeKind>,
    context: &mut Context<'_>,
) -> Option<Credentials> {
    let Some(app) = fields.node("app_id").or(fields.node("app_private_key")) else {
        return fields.required("token", context).map(Credentials::Token);
    };
    if fields.node("token").is_some() || !kind?.profile().has_apps {
        let issue = Issue::error(
            Code::InvalidValue,
            &app.span,
            "only a GitHub connection without a token can be an app",
        );
        context.report(issue.help("set either `token`, or `app_id` and `app_private_key`"));
        return None;
    }
    let id = match fields.node("app_id").and_then(|node| node.to_text()) {
        Some(id) => Some(id),
        None => fields.required("app_id", context).map(|Line(id)| id),
    };
    let key: String = fields.required("app_private_key", context)?;
    let app = App::new(id?, &key);
    if app.is_none() {
        let span = &fields.node("app_private_key")?.span;
        let issue = Issue::error(
            Code::InvalidValue,
            span,
            "invalid `app_private_key`: not an unencrypted RSA key in PEM format",
        );
        context
            .report(issue.help("write `file(\"app.private-key.pem\")`, with the file that GitHub generated"));
    }
    app.map(Credentials::App)
}

/// The connection of a clone URL, if exactly one matches.
pub(super) fn only_match(url: &str, connections: &Connections) -> Option<ForgeLink> {
    let link = |connection: &Connection| {
        Some(ForgeLink { connection: connection.name.clone(), identifier: connection.site.identifier(url)? })
    };
    let mut links = connections.values().filter_map(link);
    links.next().filter(|_| links.next().is_none())
}

/// Finds the connection of a clone URL. `fields` may choose it with `connection`, and name the `repository`.
pub(super) fn forge_link(
    url: &str,
    fields: &Fields<'_>,
    span: &Span,
    connections: &Connections,
    context: &mut Context<'_>,
) -> Option<ForgeLink> {
    let named: Option<String> = fields.optional("connection", context);
    let repository = fields.optional("repository", context).map(|Identifier(identifier)| identifier);
    let candidates: Vec<&Connection> = match (&named, fields.node("connection")) {
        (Some(name), Some(node)) if !context.names.connections.contains_key(name) => {
            unknown("connection", name, &node.span, |names| &names.connections, context);
            return None;
        }
        (Some(name), _) => vec![connections.get(name)?],
        (None, _) => {
            connections.values().filter(|connection| connection.site.identifier(url).is_some()).collect()
        }
    };
    let (message, help) = match candidates.as_slice() {
        [] if repository.is_none() => return None,
        [] => ("no connection matches the source's URL", "set `connection`".to_owned()),
        [connection] => match repository.or_else(|| connection.site.identifier(url)) {
            Some(identifier) => return Some(ForgeLink { connection: connection.name.clone(), identifier }),
            None => (
                "the source's URL is not on this connection's host",
                "set `repository = \"owner/name\"`".to_owned(),
            ),
        },
        several => {
            let names = listed(several.iter().map(|connection| connection.name.as_str()), "or");
            ("several connections match the source's URL", format!("set `connection` to {names}"))
        }
    };
    context.report(Issue::error(Code::InvalidValue, span, message).help(help));
    None
}

impl FromText for ForgeKind {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        Self::named(text, |profile| profile.labels).map_err(|labels| {
            ValueError::new("not a supported forge", format!("write {}", listed(labels, "or")))
        })
    }
}

impl FromText for Secret {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        Self::new(text).ok_or_else(|| {
            ValueError::new(
                "it is empty, or has more than one line",
                "check the variable or file that it comes from",
            )
        })
    }
}

struct SiteUrl(Url);

impl FromText for SiteUrl {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        Site::parse_url(text)
            .map(Self)
            .map_err(|what| ValueError::new(what, "write it as \"https://git.example.com\""))
    }
}

struct Identifier(String);

impl FromText for Identifier {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        vcs_types::check_identifier(text)
            .map_err(|what| ValueError::new(what, "write the path of the repository on its forge"))?;
        Ok(Self(text.to_owned()))
    }
}
