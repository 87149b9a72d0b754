//! Finds the rules and freezes that bind a run now.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use authz::{Authorizer, Principal};
use config::{ApprovalConfig, ChangeAction, ChangeFilter, Config};
use lifecycle::access::{Action, DAEMON};
use lifecycle::approvals::{Authors, Requirement};
use lifecycle::controls::{Controls, Freeze, Target};
use lifecycle::id::{RunId, WorkspaceId};
use review::Review;
use store::{PlanSummary, Run, Workspace};
use watcher_rules::Forecast;
use watcher_rules::discovery::Proposals;
use watcher_rules::review_news::Needed;

use crate::Engine;
use crate::context::Context;
use crate::repositories::Repository;
use crate::run_data::stored_plan;

const MAX_CACHED: usize = 20_000;

/// The rules that cover a workspace, whatever its plan.
pub(crate) fn rules_of<'a>(
    authorizer: &'a Authorizer,
    workspace: &Workspace,
) -> impl Iterator<Item = &'a ApprovalConfig> + use<'a> {
    let target = authorizer.target(workspace);
    authorizer.config.approvals.values().filter(move |rule| rule.covers(&target))
}

impl Engine {
    /// The approval rules that cover a workspace, whatever its plan.
    pub fn approval_rules(&self, workspace: &Workspace) -> Vec<ApprovalConfig> {
        rules_of(&self.authorizer(), workspace).cloned().collect()
    }
}

impl Context {
    /// The current freezes of a workspace.
    pub(crate) fn freezes_of(&self, workspace: &Workspace) -> Vec<Freeze> {
        let mut freezes = self.current_freezes();
        if !freezes.is_empty() {
            let target = self.authorizer().target(workspace);
            freezes.retain(|freeze| freeze.covers(&target));
        }
        freezes
    }

    pub(crate) fn current_freezes(&self) -> Vec<Freeze> {
        let (config, now, started) = (self.config(), self.now(), self.settings.freezes.started());
        let blocks = config.freezes.values().filter(|block| block.is_active(now)).map(|block| &block.freeze);
        started.into_iter().filter(|freeze| freeze.lasts_at(now)).chain(blocks.cloned()).collect()
    }

    /// See [`Controls::freeze_terms`].
    fn freeze_terms(&self, workspace: &Target) -> BTreeMap<String, Option<String>> {
        let config = self.config();
        let started = self.settings.freezes.started();
        let blocks = config.freezes.values().map(|block| (&block.freeze, block.times()));
        let entry = |(freeze, times): (&Freeze, String)| {
            (freeze.name.clone(), freeze.covers(workspace).then_some(times))
        };
        started.iter().map(|freeze| (freeze, String::new())).chain(blocks).map(entry).collect()
    }

    /// The controls of a run. Without a plan, only the freezes. Reads a plan at most once for each filter.
    pub(crate) async fn controls(
        &self,
        run: &Run,
        workspace: &Workspace,
        plan: Option<&PlanSummary>,
    ) -> Result<Controls, store::Error> {
        let target = self.authorizer().target(workspace);
        let mut controls = Controls { freezes: self.freezes_of(workspace), target, ..Controls::default() };
        if !controls.freezes.is_empty() || plan.is_some_and(|plan| !plan.approvals.frozen_by.is_empty()) {
            controls.freeze_terms = self.freeze_terms(&controls.target);
        }
        let (authorizer, Some(plan)) = (self.authorizer(), plan.filter(|_| !run.facts.plan_only)) else {
            return Ok(controls);
        };
        for rule in rules_of(&authorizer, workspace) {
            if self.has_change(plan, &rule.filter).await? {
                let (members, authors) =
                    (approvers(&authorizer, rule, workspace), authors(&authorizer, run, plan));
                let requirement = Requirement::new(&rule.name, rule.count, members, &authors);
                controls.requirements.push(requirement.taking_reviews(rule.forge_reviews));
            }
        }
        Ok(controls)
    }

    /// Whether a rule matches the plan of a pull request, and whether a pause or a freeze covers its workspace, also in the place that
    /// `roots` moves it to.
    pub(crate) async fn controls_after_merge(
        &self,
        repository: &Repository,
        plans: &[(WorkspaceId, RunId)],
        roots: &Proposals,
    ) -> Result<HashMap<RunId, (Forecast, Vec<Needed>)>, store::Error> {
        let authorizer = self.authorizer();
        let config = &authorizer.config;
        let mut found = HashMap::new();
        let has_controls = !(config.approvals.is_empty() && self.current_freezes().is_empty());
        let ids = Vec::from_iter(plans.iter().map(|(workspace, _)| *workspace));
        let paused = self.paused_after_merge(&ids).await?;
        let is_affected = |id: &WorkspaceId| has_controls || paused.contains(id);
        let (ids, runs): (Vec<_>, Vec<_>) = plans.iter().filter(|(id, _)| is_affected(id)).copied().unzip();
        if runs.is_empty() {
            return Ok(found);
        }
        let runs = self.store.runs_with(&runs).await?;
        let workspaces = self.store.workspaces_with(&ids).await?;
        for run in runs.values() {
            let Some((plan, workspace)) = run.plan.as_ref().zip(workspaces.get(&run.workspace)) else {
                continue;
            };
            let new_name = || {
                let label = &config.workspaces.get(&workspace.name)?.discovery.as_ref()?.label;
                Some(
                    config
                        .discover
                        .get(label)?
                        .selector
                        .name_for(&roots.workspaces.get(&workspace.name)?.root()?.id),
                )
            };
            let new_place = new_name().map(|name| Target::named(&name)).unwrap_or_default();
            let is_frozen = !self.freezes_of(workspace).is_empty()
                || self.current_freezes().iter().any(|freeze| freeze.covers(&new_place));
            let is_paused = paused.contains(&workspace.id);
            let mut needed = BTreeSet::new();
            let of_place = config.approvals.values().filter(|rule| rule.covers(&new_place));
            for rule in Vec::from_iter(rules_of(&authorizer, workspace).chain(of_place)) {
                if self.has_change(plan, &rule.filter).await? {
                    // A pause or a first plan is a warning, which no review covers.
                    let takes_reviews =
                        rule.forge_reviews && !is_paused && !self.holds_first_plan(workspace).await?;
                    needed.insert(self.needed(repository, run, workspace, rule, takes_reviews));
                }
            }
            let forecast = Forecast { needs_approval: !needed.is_empty(), is_frozen, is_paused };
            found.insert(run.id, (forecast, needed.into_iter().collect()));
        }
        Ok(found)
    }

    /// Whether the plan of a merge will wait as the workspace's first, even if it matches the pull request's.
    async fn holds_first_plan(&self, workspace: &Workspace) -> Result<bool, store::Error> {
        let baseline = self.store.baseline(workspace.id).await?;
        if baseline.has_accepted_plan {
            return Ok(false);
        }
        let settings = self.settings.of(workspace).await?.unwrap_or_default();
        Ok(settings.command_options.confirm_first_plan == Some(true))
    }

    /// Who could approve a pull request's plan under a rule. Of its authors, only the one who opened it is known yet.
    fn needed(
        &self,
        repository: &Repository,
        run: &Run,
        workspace: &Workspace,
        rule: &ApprovalConfig,
        takes_reviews: bool,
    ) -> Needed {
        let authorizer = self.authorizer();
        let login = |user: &String| login_of(&authorizer.config, repository, user);
        let opener = run.options.commit.as_ref().and_then(|commit| Some(&commit.pull_request()?.author));
        let mut people = Vec::from_iter(approvers(&authorizer, rule, workspace));
        people.retain(|user| {
            !login(user).zip(opener).is_some_and(|(own, other)| own.eq_ignore_ascii_case(other))
        });
        let linked = people.iter().filter(|user| takes_reviews && login(user).is_some());
        Needed::new(&rule.name, rule.count, &people, &Vec::from_iter(linked.cloned()))
    }

    /// An unreadable plan matches every filter.
    async fn has_change(&self, plan: &PlanSummary, filter: &ChangeFilter) -> Result<bool, store::Error> {
        let Some(json) = plan.plan_json.filter(|_| *filter != ChangeFilter::default()) else {
            return Ok(true);
        };
        let key = (json, filter.clone());
        if let Some(known) = self.readiness.matches().get(&key) {
            return Ok(*known);
        }
        let found = match stored_plan::read(&self.store, json, |json| Review::read(json)).await {
            Ok(review) => review.changes.iter().any(|change| {
                let mut addresses = change.previous_address.iter().chain([&change.address]);
                addresses.any(|address| filter.selects(&actions(change), address))
            }),
            Err(error) if error.is_transient() => return Err(error),
            Err(_) => return Ok(true),
        };
        let mut cache = self.readiness.matches();
        if cache.len() >= MAX_CACHED {
            cache.clear();
        }
        cache.insert(key, found);
        Ok(found)
    }
}

fn actions(change: &review::Change) -> Vec<ChangeAction> {
    use ChangeAction::{Create, Delete, Update};
    use review::Action;
    let mut actions = match change.action {
        Action::Destroy | Action::Forget => vec![Delete],
        Action::Replace | Action::CreateThenDestroy | Action::CreateThenForget => vec![Create, Delete],
        Action::Other(_) => vec![Create, Update, Delete],
        Action::Update | Action::Move => vec![Update],
        Action::Create | Action::Import => vec![Create],
        Action::Read => Vec::new(),
    };
    actions.extend(change.import_id.as_ref().map(|_| Create));
    actions
}

/// Only users are people, so no team or organization token is among them.
pub(crate) fn approvers(
    authorizer: &Authorizer,
    rule: &ApprovalConfig,
    workspace: &Workspace,
) -> BTreeSet<String> {
    let counts = |user: &&String| {
        let is_member = rule.teams.is_empty() || authorizer.is_in_any(user, &rule.teams);
        is_member && authorizer.workspace_permissions(Principal::User(user), workspace).allows(Action::Apply)
    };
    authorizer.config.users.keys().filter(counts).cloned().collect()
}

/// The login of a user's account on the repository's forge.
pub(crate) fn login_of<'c>(config: &'c Config, repository: &Repository, user: &str) -> Option<&'c String> {
    let link = repository.remote.link.as_ref().filter(|link| link.tenant.is_none())?;
    config.users.get(user)?.vcs_accounts.get(&link.connection.name)
}

/// The plan's contributions, with their authors' current names.
fn authors(authorizer: &Authorizer, run: &Run, plan: &PlanSummary) -> Vec<Authors> {
    let creator = (run.created_by != DAEMON).then(|| Authors::user(&run.created_by));
    let not_read =
        || creator.into_iter().chain([Authors::unknown("its authors have not been looked up yet")]).collect();
    let resolved = |Authors { users, unknown }| {
        // A token is no person, and a user who is gone may have been renamed.
        let stranger = users.iter().find(|user| authorizer.resolve_user(user).is_none());
        Authors {
            unknown: unknown.or_else(|| stranger.map(|name| format!("its author {name} is not a user"))),
            users: users.iter().filter_map(|user| authorizer.resolve_user(user)).map(str::to_owned).collect(),
        }
    };
    plan.approvals
        .authors
        .clone()
        .map_or_else(not_read, |known| known.all)
        .into_iter()
        .map(resolved)
        .collect()
}
