//! Whether the plan after a merge is the one that a reviewer was shown.

use review::Fingerprint;
use store::{Digest, PlanSummary, Run};

use super::plan_match::{Differs, acts_like, has_plan};
use crate::context::Context;
use crate::repositories::{Error, Repository};
use crate::run_data::stored_plan;

/// The plan after a merge.
#[derive(Clone, Copy)]
pub(super) struct MergedPlan<'a> {
    pub(super) context: &'a Context,
    pub(super) repository: &'a Repository,
    pub(super) run: &'a Run,
    pub(super) summary: &'a PlanSummary,
    pub(super) json: Digest,
}

/// A pull request's plan that a reviewer was shown.
pub(super) struct Shown {
    pub(super) run: Run,
    /// The stamp of the workspace's settings at that time, if it is known.
    pub(super) inputs: Option<String>,
}

impl MergedPlan<'_> {
    /// Whether a pull request's plan has shown all of it.
    pub(super) async fn is(self, shown: &Shown) -> Result<bool, store::Error> {
        let is_same = self.has_code_of(&shown.run).await.unwrap_or(false);
        let differs =
            self.differs_from(shown, if is_same { Differs::Nothing } else { Differs::Code }).await?;
        has_plan(self.context, &shown.run, self.json, differs).await
    }

    /// Variables and settings can steer a provider or a provisioner, which the changes do not show.
    async fn differs_from(self, shown: &Shown, in_code: Differs) -> Result<Differs, store::Error> {
        let own = self.summary.basis.as_ref().and_then(|basis| basis.inputs.as_ref());
        if own.is_some() && own == shown.inputs.as_ref() {
            return Ok(in_code);
        }
        Differs::inputs(self.context, self.run, self.summary).await
    }

    /// Whether the plans of several pull requests have shown all of it between them.
    pub(super) async fn is_sum_of(self, shown: &[Shown]) -> Result<bool, store::Error> {
        let changes = |json| stored_plan::read(&self.context.store, json, |json| Fingerprint::read(json));
        let compare = async {
            let mut parts = Vec::new();
            for one in shown {
                let differs = self.differs_from(one, Differs::Code).await?;
                match one.run.plan.as_ref().and_then(|plan| plan.plan_json) {
                    Some(json) if acts_like(self.context, self.json, json, differs).await? => {
                        parts.push(changes(json).await?);
                    }
                    _ => return Ok(false),
                }
            }
            Ok(changes(self.json).await?.differences_from(&parts).is_empty())
        };
        Ok(store::unless_lost(compare.await)?.unwrap_or(false))
    }

    /// Whether no file of the workspace differs from the merge that was planned for the pull request.
    async fn has_code_of(self, shown: &Run) -> Result<bool, Error> {
        let planned = shown.options.commit.as_ref().and_then(|commit| commit.merge.as_ref());
        let Some((planned, merged)) = planned.zip(self.run.options.commit.as_ref()) else { return Ok(false) };
        let mirror = &self.repository.live.mirror;
        let paths = mirror.changed_paths(&planned.commit, &merged.sha).await?;
        let root = self.repository.watches.get(&self.run.workspace).and_then(|watch| watch.root.clone());
        let Some(root) = root.filter(|_| !paths.is_empty()) else { return Ok(paths.is_empty()) };
        // An excluded path starts no run, but its changes are applied all the same.
        let root = change_impact::Root { patterns: root.patterns.without_exclusions(), ..root };
        let tree = mirror.tree(&merged.sha, None).await?;
        let triggers = self.repository.triggers(&root, &merged.sha, &tree).await?;
        Ok(triggers.affected_by(&change_impact::Changes::new(paths, &tree, [&root])).is_none())
    }
}
