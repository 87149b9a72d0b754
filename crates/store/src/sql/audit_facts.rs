//! What an entry of the audit log must remember about its run, its token and its people, because those change or disappear.

use std::collections::{BTreeMap, HashMap, HashSet};

use lifecycle::access::SESSION_DESCRIPTION;
use lifecycle::id::{AgentPoolId, OrganizationId, RunId, TeamId, TokenId};
use lifecycle::wire::STOCK_MESSAGES;
use serde_json::Value;

use super::{people, push_in, runs};
use crate::Error;
use crate::db::{Db, Statement};
use crate::record::{AuditEvent, AuditResource, ConfigNames, Namesake, Run};

const MAX_TITLE_CHARS: usize = 80;

/// The facts that name users, or other principals.
const OF_PRINCIPALS: [&str; 7] = ["user", "holder", "members", "joined", "left", "confirmed-by", "queued-by"];

/// The records that some events involve.
#[derive(Default)]
pub(crate) struct Facts {
    runs: HashMap<RunId, Run>,
    /// The workspaces of other organizations, whose runs the log's readers may not read.
    foreign: HashSet<String>,
    /// The descriptions of tokens.
    tokens: HashMap<String, String>,
    /// The names of teams, organizations and agent pools.
    names: HashMap<String, String>,
    namesakes: Vec<Namesake>,
}

/// The first token that the event involves. Its name is its holder.
pub(crate) fn token_of(event: &AuditEvent) -> Option<&AuditResource> {
    event.resources.iter().find(|resource| resource.id.parse::<TokenId>().is_ok())
}

/// Everyone whom the event names.
fn principals(event: &AuditEvent) -> Vec<&str> {
    let facts = OF_PRINCIPALS.iter().filter_map(|name| event.facts.get(*name));
    let facts = facts.flat_map(|one| one.as_array().map_or(std::slice::from_ref(one), Vec::as_slice));
    let mut all = Vec::from_iter(facts.filter_map(Value::as_str));
    all.push(&event.actor);
    all.extend(token_of(event).and_then(|token| token.name.as_deref()));
    all.extend(event.target.strip_prefix("user."));
    all
}

/// The record behind a principal that is no user.
fn record_of(principal: &str) -> Option<&str> {
    ["team:", "organization:", "agent-pool:"].iter().find_map(|prefix| principal.strip_prefix(prefix))
}

/// Whether it may be one of the config file.
fn lacks_name(AuditResource { id, name }: &AuditResource) -> bool {
    name.is_none() && (id.parse::<TeamId>().is_ok() || id.parse::<AgentPoolId>().is_ok())
}

/// Runs a query of two columns that ends with an ID's column.
async fn pairs(
    db: &mut Db,
    select: &'static str,
    ids: &HashSet<&str>,
) -> Result<Vec<(String, String)>, Error> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let mut select = Statement::new(select);
    push_in(&mut select, ids);
    select.all(db).await
}

/// Completes events that are about to be stored.
pub(crate) async fn complete(db: &mut Db, events: &mut [AuditEvent]) -> Result<(), Error> {
    let facts = Facts::look_up(db, &Vec::from_iter(events.iter())).await?;
    events.iter_mut().for_each(|event| facts.add_to(event, i64::MAX));
    Ok(())
}

impl Facts {
    pub(crate) async fn look_up(db: &mut Db, events: &[&AuditEvent]) -> Result<Self, Error> {
        let mut facts = Self { namesakes: people::records(db).await?, ..Self::default() };
        let ids = Vec::from_iter(events.iter().filter_map(|event| event.run()));
        if !ids.is_empty() {
            facts.runs = runs::by_ids(db, &ids).await?.into_iter().map(|run| (run.id, run)).collect();
        }
        let workspaces = Vec::from_iter(facts.runs.values().map(|run| run.workspace.to_string()));
        let workspaces = HashSet::from_iter(workspaces.iter().map(String::as_str));
        for (id, organization) in
            pairs(db, "SELECT id, organization FROM workspaces WHERE id", &workspaces).await?
        {
            if organization.parse() != Ok(OrganizationId::CONFIG_FILE) {
                facts.foreign.insert(id);
            }
        }
        let mut tokens = HashSet::new();
        let mut named = HashSet::new();
        for event in events {
            tokens.extend(token_of(event).map(|token| token.id.as_str()));
            named.extend(principals(event).into_iter().filter_map(record_of));
            named.extend(event.resources.iter().filter(|one| lacks_name(one)).map(|one| one.id.as_str()));
        }
        facts.tokens.extend(pairs(db, "SELECT id, description FROM tokens WHERE id", &tokens).await?);
        if !named.is_empty() {
            facts.names.extend(people::records::<ConfigNames>(db).await?.into_iter().flat_map(|all| all.0));
            facts.names.extend(
                pairs(db, "SELECT id, name FROM objects WHERE name IS NOT NULL AND id", &named).await?,
            );
        }
        Ok(facts)
    }

    /// Adds what the event with this position lacks.
    pub(crate) fn add_to(&self, event: &mut AuditEvent, seq: i64) {
        for resource in event.resources.iter_mut().filter(|one| lacks_name(one)) {
            resource.name = self.names.get(&resource.id).cloned();
        }
        let run = event.run().and_then(|id| self.runs.get(&id));
        let description = token_of(event).and_then(|token| self.tokens.get(&token.id));
        let found = [
            ("names", self.names_in(event)),
            ("session", description.map(|text| (text == SESSION_DESCRIPTION).into())),
            ("title", run.and_then(|run| self.title(run))),
            ("approved", run.filter(|run| is_approval(event, run)).map(|_| true.into())),
            ("namesakes", self.numbers(event, seq)),
        ];
        for (name, value) in found.into_iter().filter_map(|(name, value)| Some((name, value?))) {
            event.facts.entry(name.to_owned()).or_insert(value);
        }
    }

    fn title(&self, run: &Run) -> Option<Value> {
        let line = run.options.message.trim().lines().next()?;
        let is_shown = !STOCK_MESSAGES.contains(&line) && !self.foreign.contains(&run.workspace.to_string());
        is_shown.then(|| format!("{line:.MAX_TITLE_CHARS$}").into())
    }

    /// The names of the event's principals that are no users.
    fn names_in(&self, event: &AuditEvent) -> Option<Value> {
        let named = |principal| {
            let id = record_of(principal)?;
            // The write may have deleted the record.
            let own = event.resources.iter().find(|one| one.id == id).and_then(|one| one.name.as_ref());
            Some((principal, own.or_else(|| self.names.get(id))?.as_str()))
        };
        let names = BTreeMap::from_iter(principals(event).into_iter().filter_map(named));
        (!names.is_empty()).then(|| Value::from_iter(names))
    }

    /// For each of the event's users whose name others had before, which of its holders they are.
    fn numbers(&self, event: &AuditEvent, seq: i64) -> Option<Value> {
        let users = principals(event);
        let mut numbers = BTreeMap::new();
        for earlier in self.namesakes.iter().filter(|one| one.last_entry < seq && users.contains(&&*one.name))
        {
            *numbers.entry(earlier.name.clone()).or_insert(1_u32) += 1;
        }
        (!numbers.is_empty()).then(|| Value::from_iter(numbers))
    }
}

/// Whether the event is a confirmation that counts under a rule.
fn is_approval(event: &AuditEvent, run: &Run) -> bool {
    let own = run.approvals().confirmations.iter().find(|one| one.by == event.actor);
    ["/actions/apply", "/actions/confirm"].iter().any(|end| event.action.ends_with(end))
        && own.is_some_and(|own| own.rules.values().any(|counts| *counts))
}
