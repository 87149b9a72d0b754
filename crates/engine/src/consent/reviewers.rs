//! Records who can approve by a review, so that a review is later judged by the permissions of its own time.

use std::collections::HashMap;

use store::Tracked as _;
use watcher_rules::reviews::{Approvers, Eligibility};

use crate::context::Context;
use crate::readiness::controls::{approvers, login_of, rules_of};
use crate::repositories::Repository;

impl Context {
    /// Brings the records of a repository's workspaces up to date.
    pub(crate) async fn note_reviewers(&self, repository: &Repository) -> Result<(), store::Error> {
        let key = &repository.key;
        let known = self.store.tracked::<Eligibility>(key).await?;
        let mut known: HashMap<_, _> = known.into_iter().map(|one| (one.workspace, one)).collect();
        let authorizer = self.authorizer();
        let config = &authorizer.config;
        let mut writes = Vec::new();
        if config.approvals.values().any(|rule| rule.forge_reviews) {
            let now = repository.forge.as_ref().and_then(|forge| forge.time());
            let ids = Vec::from_iter(repository.planning_workspaces().map(|(watch, _)| watch.workspace));
            for workspace in self.store.workspaces_with(&ids).await?.values() {
                let linked = |user: String| {
                    let login = login_of(config, repository, &user)?.clone();
                    Some((user, login))
                };
                let rules = rules_of(&authorizer, workspace).filter(|rule| rule.forge_reviews);
                let present = Approvers::from_iter(rules.map(|rule| {
                    let users = approvers(&authorizer, rule, workspace).into_iter().filter_map(linked);
                    (rule.name.clone(), users.collect())
                }));
                if !present.is_empty() {
                    let old = known.remove(&workspace.id);
                    let new = Eligibility::of(workspace.id, present, old.as_ref(), now);
                    writes.extend((old.as_ref() != Some(&new)).then(|| new.saved(key)));
                }
            }
        }
        writes.extend(known.values().map(|gone| gone.removed(key)));
        self.store.track(writes).await
    }
}
