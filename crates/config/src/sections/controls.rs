//! `approval` and `freeze` blocks.

use std::collections::BTreeSet;
use std::path::Path;

use hcl_reader::Block;
use indexmap::IndexMap;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use lifecycle::controls::Freeze;

use super::patterns::{projects, workspace_patterns};
use super::schedules::schedule;
use super::team::unknown;
use crate::context::{Context, Issue};
use crate::controls::{ApprovalConfig, ChangeAction, ChangeFilter, FreezeConfig};
use crate::decode::{Decode, List};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::identities::{OWNERS, TeamConfig};
use crate::schema::{APPROVAL, FREEZE};
use crate::suggest::quoted;
use crate::text::{FromText, Line, ValueError};

/// The limit on the reason of a freeze in bytes, as in the API.
const MAX_REASON: usize = 4096;

/// The people whom approval rules can name.
pub(crate) struct People<'a> {
    pub(crate) users: usize,
    pub(crate) teams: &'a IndexMap<String, TeamConfig>,
    /// Whether single sign-on adds users.
    pub(crate) can_grow: bool,
}

impl People<'_> {
    /// The most people that these teams can have, or all users for none. `None` if there is no limit.
    fn most_in(&self, names: &[String]) -> Option<usize> {
        let teams: Vec<_> = names.iter().map(|name| self.teams.get(name)).collect::<Option<_>>()?;
        if teams.is_empty() || teams.iter().any(|team| !team.oidc_groups.is_empty()) {
            return (!self.can_grow).then_some(self.users);
        }
        Some(BTreeSet::from_iter(teams.iter().flat_map(|team| &team.members)).len())
    }
}

pub(crate) fn approval(
    name: &str,
    block: &Block<'_>,
    people: &People<'_>,
    context: &mut Context<'_>,
) -> Option<ApprovalConfig> {
    let (span, what) = (block.header(), format!("the rule {}", quoted(name)));
    let fields = Fields::read(&block.body, what.clone(), &span, &APPROVAL, context);
    let workspaces = workspace_patterns(&fields, &what, context);
    let projects = projects(&fields, context);
    let teams = teams(&fields, "teams", context);
    let count = fields.integer("count", 1..=20, context).and_then(|count| count.try_into().ok()).unwrap_or(1);
    if let Some(most) = people.most_in(&teams).filter(|most| *most < count) {
        let message = format!(
            "{what} can never be met: it needs {}, and has {}",
            ::text::count(count, "approval"),
            ::text::count(most, "possible approver")
        );
        context.report(
            Issue::error(Code::InvalidValue, &span, message).help("lower `count`, or add users or teams"),
        );
    } else if people.most_in(&teams) == Some(count) {
        let message = format!(
            "{what} cannot be met if an approver is also an author, or an author is unknown: it has only {}",
            ::text::count(count, "possible approver")
        );
        let help = format!("with {} approvers, it can always be met", count + 1);
        context.report(Issue::warning(Code::Suspicious, &span, message).help(help));
    }
    let addresses = some(&fields, "addresses", context).into_iter().map(|Line(text)| text).collect();
    let filter = ChangeFilter { actions: some(&fields, "actions", context), addresses };
    let override_teams = override_teams(&fields, context).unwrap_or_default();
    Some(ApprovalConfig {
        name: name.to_owned(),
        workspaces: workspaces?,
        projects,
        teams,
        count,
        forge_reviews: fields.optional("forge_reviews", context).unwrap_or(false),
        filter,
        override_teams,
    })
}

pub(crate) fn freeze(name: &str, block: &Block<'_>, context: &mut Context<'_>) -> Option<FreezeConfig> {
    let (span, what) = (block.header(), format!("the freeze {}", quoted(name)));
    let fields = Fields::read(&block.body, what.clone(), &span, &FREEZE, context);
    let workspaces = workspace_patterns(&fields, &what, context);
    let projects = projects(&fields, context);
    let cron: Option<String> = fields.optional("cron", context);
    // This also checks the time zone.
    let minutes = schedule(cron.as_deref().unwrap_or("* * * * *"), &fields, context)?;
    if let Some(node) = fields.node("cron").filter(|_| cron.as_ref().is_some_and(|cron| is_one_minute(cron)))
    {
        let issue = Issue::warning(Code::NoEffect, &node.span, "this freezes single minutes");
        context.report(issue.help("`cron` lists every frozen minute, as in \"* 18-23 * * FRI\""));
    }
    let [from, until] = ["from", "until"].map(|name| {
        let time: Time = fields.optional(name, context)?;
        Some(time.in_zone(minutes.zone()))
    });
    let problem = match (from, until) {
        (Some(from), Some(until)) if until <= from => Some("ends before it begins"),
        _ if ["cron", "from", "until"].iter().all(|name| fields.node(name).is_none()) => Some("has no times"),
        _ => None,
    };
    if let Some(problem) = problem {
        let issue = Issue::error(Code::InvalidValue, &span, format!("{what} {problem}"));
        context.report(issue.help("set `cron`, or `from` and a later `until`"));
    }
    let reason = reason(&fields, context);
    let workspaces = workspaces?.iter().map(|pattern| pattern.as_str().to_owned()).collect();
    Some(FreezeConfig {
        freeze: Freeze { name: name.to_owned(), reason, workspaces, projects, started_by: None, until },
        from,
        minutes: cron.map(|_| minutes),
        override_teams: override_teams(&fields, context).unwrap_or_else(|| vec![OWNERS.to_owned()]),
    })
}

fn reason(fields: &Fields<'_>, context: &mut Context<'_>) -> String {
    let reason = fields.optional("reason", context).map(|Line(text)| text).unwrap_or_default();
    if let Some(node) = fields.node("reason").filter(|_| reason.len() > MAX_REASON) {
        let message = format!("`reason` has {} bytes, and the limit is {MAX_REASON}", reason.len());
        context.report(Issue::error(Code::InvalidValue, &node.span, message).help("shorten it"));
    }
    reason
}

/// `None` if it is not set. An empty list lets no one override.
fn override_teams(fields: &Fields<'_>, context: &mut Context<'_>) -> Option<Vec<String>> {
    Some(match fields.node("override_teams")?.items() {
        Some([]) => Vec::new(),
        _ => teams(fields, "override_teams", context),
    })
}

/// Whether the expression looks like that of a schedule, which names the moments at which something starts.
fn is_one_minute(cron: &str) -> bool {
    cron.split_whitespace()
        .next()
        .is_some_and(|minute| minute.starts_with('@') || minute.parse::<u8>().is_ok())
}

fn teams(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Vec<String> {
    let teams: Vec<String> = some(fields, name, context);
    let items = fields.node(name).and_then(|node| node.items()).unwrap_or_default();
    for (team, node) in teams.iter().zip(items) {
        if !context.names.teams.contains_key(team) {
            unknown("team", team, &node.span, |names| &names.teams, context);
        }
    }
    teams
}

/// Reads an optional list. An empty one is refused, because it could mean all or none.
fn some<T: Decode>(fields: &Fields<'_>, name: &str, context: &mut Context<'_>) -> Vec<T> {
    if let Some(node) = fields.node(name).filter(|node| node.items().is_some_and(<[_]>::is_empty)) {
        let issue = Issue::error(Code::InvalidValue, &node.span, format!("`{name}` is empty"));
        context.report(issue.help("leave it out to select all"));
    }
    fields.optional(name, context).into_iter().flat_map(|List(items)| items).map(|(item, _)| item).collect()
}

enum Time {
    Exact(Timestamp),
    Local(DateTime),
}

impl Time {
    fn in_zone(&self, zone: &TimeZone) -> Timestamp {
        match self {
            Self::Exact(time) => *time,
            Self::Local(time) => zone.to_timestamp(*time).unwrap_or(Timestamp::MAX),
        }
    }
}

impl FromText for Time {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let invalid =
            |_| ValueError::new("not a date and time", "write \"2027-12-20\" or \"2027-12-20 17:00\"");
        text.parse().map(Self::Exact).or_else(|_| text.parse().map(Self::Local)).map_err(invalid)
    }
}

impl FromText for ChangeAction {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        match text {
            "create" => Ok(Self::Create),
            "update" => Ok(Self::Update),
            "delete" => Ok(Self::Delete),
            _ => Err(ValueError::new(
                "not an action",
                "write \"create\", \"update\" or \"delete\", which includes replacing",
            )),
        }
    }
}
