//! The freezes that owners start and end. Callers check that permission.

use jiff::Timestamp;
use lifecycle::controls::{Freeze, Target};
use lifecycle::id::{OrganizationId, RunId};

use crate::request::check_text;
use crate::{Engine, Refusal};

const MAX_FREEZES: usize = 100;

/// A current or future freeze.
#[derive(Debug)]
pub struct ListedFreeze {
    /// The freeze.
    pub freeze: Freeze,
    /// Whether it stops applies now.
    pub is_active: bool,
    /// When it begins, for a block that says so.
    pub from: Option<Timestamp>,
    /// A block's cron expression and time zone.
    pub minutes: Option<String>,
}

/// Names the freeze in the request's entry of the audit log.
fn audit(freeze: &Freeze) {
    store::audit_fact("name", freeze.name.as_str());
    store::audit_fact("workspaces", freeze.workspaces.clone());
    store::audit_fact("projects", freeze.projects.clone());
    store::audit_fact("reason", freeze.reason.as_str());
}

impl Engine {
    /// The freezes that have not ended.
    pub fn freezes(&self) -> Vec<ListedFreeze> {
        let (config, now) = (self.config(), self.now());
        let started = self.context.settings.freezes.started().into_iter();
        let started =
            started.map(|freeze| ListedFreeze { freeze, is_active: true, from: None, minutes: None });
        let blocks = config.freezes.values().map(|block| ListedFreeze {
            freeze: block.freeze.clone(),
            is_active: block.is_active(now),
            from: block.from,
            minutes: block.minutes.as_ref().map(ToString::to_string),
        });
        started.chain(blocks).filter(|one| one.freeze.lasts_at(now)).collect()
    }

    /// Stores a freeze under a new name, and returns it. No apply that it covers launches after this returns.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] without a reason, for an end in the past, a pattern that matches no workspace, or an unknown project.
    pub async fn start_freeze(&self, mut freeze: Freeze) -> Result<Freeze, Refusal> {
        let invalid = |pointer, detail: &str| Err(Refusal::Invalid { pointer, detail: detail.to_owned() });
        check_text("/reason", &freeze.reason)?;
        check_text("/workspaces", &freeze.workspaces.join(" "))?;
        if freeze.reason.trim().is_empty() {
            return invalid("/reason", "a freeze needs a reason");
        }
        if !freeze.lasts_at(self.now()) {
            return invalid("/until", "this time has passed");
        }
        let mut workspaces = self.store().workspaces().await?;
        workspaces.retain(|workspace| workspace.organization == OrganizationId::CONFIG_FILE);
        let authorizer = self.authorizer();
        if let Some(name) = freeze.projects.iter().find(|name| !authorizer.has_project(name)) {
            return invalid("/projects", &format!("there is no project {name:.100?}, so nothing was frozen"));
        }
        let targets = Vec::from_iter(workspaces.iter().map(|one| authorizer.target(one)));
        let is_unused = |pattern: &&String| !targets.iter().any(|target| target.matches(pattern));
        if let Some(pattern) = freeze.workspaces.iter().find(is_unused) {
            return invalid(
                "/workspaces",
                &format!("no workspace matches {pattern:?}, so nothing was frozen"),
            );
        }
        if freeze.workspaces.is_empty() && freeze.projects.is_empty() {
            return invalid("/workspaces", "name the workspaces or projects, or `*` for all");
        }
        // An override is recorded under the name, so no name may be used twice.
        let entropy = RunId::generate().to_string().to_lowercase();
        freeze.name = format!("{}{}", Freeze::MANUAL, &entropy[entropy.len() - 8..]);
        audit(&freeze);
        self.change_freezes(|all| {
            all.push(freeze.clone());
            match all.len() {
                ..=MAX_FREEZES => Ok(()),
                _ => Err(Refusal::Conflict(format!("there are {MAX_FREEZES} freezes already; end some"))),
            }
        })
        .await?;
        Ok(freeze)
    }

    /// Ends a freeze that a user has started.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] for a block of the config file, or an unknown name.
    pub async fn end_freeze(&self, name: &str) -> Result<(), Refusal> {
        self.change_freezes(|all| {
            match all.extract_if(.., |freeze| freeze.name == name).inspect(audit).count() {
                0 if self.config().freezes.contains_key(name) => Err(Refusal::Conflict(format!(
                    "the freeze {name} is defined in the config file; change it there"
                ))),
                0 => Err(Refusal::Conflict(format!("there is no freeze {name:.100}"))),
                _ => Ok(()),
            }
        })
        .await
    }

    async fn change_freezes(
        &self,
        change: impl FnOnce(&mut Vec<Freeze>) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let guard = self.context.settings.freezes.lock().await;
        let mut all = self.store().freezes().await?;
        all.retain(|freeze| freeze.lasts_at(self.now()));
        change(&mut all)?;
        // The copy in memory must follow, even if the caller is dropped.
        let context = self.context.clone();
        let writing = async_util::spawn(store::with_current_audit(async move {
            let _guard = guard;
            context.settings.freezes.replace(&context.store, all).await?;
            // Statuses and comments mention freezes, and no run has changed.
            context.repositories.latest().repositories.values().for_each(|one| one.live.report.notify_one());
            Ok(())
        }));
        Ok(writing.await.unwrap_or(Err(store::Error::Closed))?)
    }

    /// A rule, a freeze or a project's policy set that covers `old`, but not `new`, if there is one.
    pub fn control_left(&self, old: &Target, new: &Target) -> Option<String> {
        let config = self.config();
        let rule = config.approvals.values().find(|rule| rule.covers(old) && !rule.covers(new));
        let freeze = self.freezes().into_iter().find(|one| one.freeze.covers(old) && !one.freeze.covers(new));
        let set = config.policy_sets.values().find(|set| old.is_in(&set.projects) && !set.applies_to(new));
        rule.map(|rule| format!("the rule {}", rule.name))
            .or_else(|| Some(format!("the freeze {}", freeze?.freeze.name)))
            .or_else(|| Some(format!("the policy set {}", set?.name)))
    }
}
