//! The freezes that owners start and end. Callers check that permission.

use jiff::Timestamp;
use lifecycle::controls::Freeze;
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
    /// [`Refusal::Invalid`] without a reason, for an end in the past, or for a pattern that matches no workspace.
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
        let config = self.config();
        let names = || workspaces.iter().flat_map(|one| config.bound_names_of(&one.name));
        let is_unused = |pattern: &&String| !names().any(|name| text::matches_wildcard(pattern, name));
        if let Some(pattern) = freeze.workspaces.iter().find(is_unused) {
            return invalid(
                "/workspaces",
                &format!("no workspace matches {pattern:?}, so nothing was frozen"),
            );
        }
        if freeze.workspaces.is_empty() {
            return invalid("/workspaces", "name the workspaces, or `*` for all");
        }
        // An override is recorded under the name, so no name may be used twice.
        let entropy = RunId::generate().to_string().to_lowercase();
        freeze.name = format!("{}{}", Freeze::MANUAL, &entropy[entropy.len() - 8..]);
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
        self.change_freezes(|all| match all.extract_if(.., |freeze| freeze.name == name).count() {
            0 if self.config().freezes.contains_key(name) => Err(Refusal::Conflict(format!(
                "the freeze {name} is defined in the config file; change it there"
            ))),
            0 => Err(Refusal::Conflict(format!("there is no freeze {name:.100}"))),
            _ => Ok(()),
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

    /// A rule or a freeze that covers the name `old`, but not the `new` one, if there is one.
    pub fn control_left(&self, old: &str, new: Option<&str>) -> Option<String> {
        let config = self.config();
        let is_left = |covers: &dyn Fn(&str) -> bool| covers(old) && !new.is_some_and(covers);
        let rule = config.approvals.values().find(|rule| is_left(&|name| rule.covers(name)));
        let freeze = self.freezes().into_iter().find(|one| is_left(&|name| one.freeze.covers(name)));
        rule.map(|rule| format!("the rule {}", rule.name))
            .or_else(|| Some(format!("the freeze {}", freeze?.freeze.name)))
    }
}
