//! `team` blocks, and errors for undefined references.

use ::text::nearest;
use hcl_reader::{Block, Kind};
use indexmap::IndexMap;

use crate::context::{Context, Issue, Names, Registry, Span};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::identities::{OWNERS, TeamConfig};
use crate::schema::TEAM;
use crate::suggest::{listed, quoted};

/// A `team` block.
pub(crate) fn team(
    name: &str,
    block: &Block<'_>,
    has_oidc: bool,
    context: &mut Context<'_>,
) -> Option<TeamConfig> {
    let span = block.header();
    let fields = Fields::read(&block.body, format!("the team {}", quoted(name)), &span, &TEAM, context);
    let auditor = fields.optional("auditor", context).unwrap_or(false);
    let groups = fields.optional::<List<String>>("oidc_groups", context);
    if let Some(node) = fields.node("oidc_groups").filter(|_| !has_oidc) {
        let issue = Issue::error(Code::InvalidValue, &node.span, "`oidc_groups` needs single sign-on");
        context.report(issue.help("add an `oidc` block to `server`"));
    }
    let List(listed) = match fields.node("oidc_groups") {
        Some(_) => fields.optional("members", context).unwrap_or(List(Vec::new())),
        None => fields.required::<List<String>>("members", context)?,
    };
    let oidc_groups = groups.into_iter().flat_map(|List(groups)| groups).map(|(group, _)| group).collect();
    let mut members: IndexMap<String, Span> = IndexMap::with_capacity(listed.len());
    for (member, span) in listed {
        if !context.names.users.contains_key(&member) {
            unknown("user", &member, &span, |names| &names.users, context);
        } else if let Some(first) = members.get(&member) {
            let issue =
                Issue::warning(Code::Duplicate, &span, format!("{} is listed twice", quoted(&member)))
                    .label("again here")
                    .related(first, "first here")
                    .help("remove one of them");
            context.report(issue);
        } else {
            members.insert(member, span);
        }
    }
    let members = members.into_keys().collect();
    Some(TeamConfig {
        name: name.to_owned(),
        members,
        oidc_groups,
        auditor,
        defined_at: context.defined_at(&span),
    })
}

/// Reports a reference to an undefined name.
pub(crate) fn unknown(
    kind: &str,
    name: &str,
    span: &Span,
    known: fn(&Registry) -> &Names,
    context: &mut Context<'_>,
) {
    let issue = if context.is_external(span) || !context.would_show(Code::UnknownReference, span) {
        let issue = Issue::error(Code::UnknownReference, span, format!("there is no {kind} of this name"));
        issue.help("the name is hidden because it may come from `env` or `file`")
    } else {
        with_suggestion(kind, name, span, known(&context.names))
    };
    context.report(issue.label("not defined"));
}

fn with_suggestion(kind: &str, name: &str, span: &Span, known: &Names) -> Issue {
    let names = || known.keys().map(String::as_str);
    let help = match nearest(name, names()) {
        Some(near) => format!("did you mean {}?", quoted(near)),
        None if known.is_empty() => {
            format!("no {kind} is defined: add `{} \"name\" {{ … }}`", kind.replace(' ', "_"))
        }
        None if kind == "vcs" => format!("the `vcs` blocks are {}", listed(names(), "and")),
        None => format!("the {kind}s are {}", listed(names(), "and")),
    };
    Issue::error(Code::UnknownReference, span, format!("there is no {kind} {}", quoted(name))).help(help)
}

/// Warns if the owners team is missing or empty. Undefined members are reported separately.
pub(crate) fn warn_without_owners(blocks: &[(&str, &Block<'_>)], context: &mut Context<'_>) {
    let lists_nobody = |block: &Block<'_>| {
        let members = block.body.attribute("members");
        members.is_some_and(|members| members.value.kind == Kind::List(Vec::new()))
            && block.body.attribute("oidc_groups").is_none()
    };
    let span = match blocks.iter().find(|(name, _)| *name == OWNERS) {
        None => 0..0,
        Some((_, block)) if lists_nobody(block) => block.header(),
        Some(_) => return,
    };
    let message = "there is no owner, so failed policies can't be overridden";
    let issue = Issue::warning(Code::NoOwner, &span, message);
    context.report(issue.help("add `team \"owners\" { members = [\"name\"] }`"));
}
