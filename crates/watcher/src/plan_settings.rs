//! Notices that the variables, settings or policies of a pull request's plan have changed.

use std::collections::{HashMap, hash_map};
use std::hash::BuildHasher as _;

use engine::{PolicyVersions, Refusal};
use lifecycle::id::WorkspaceId;
use store::{Digest, unless_lost};
use watcher_rules::{PullRequest, SettingsStamp};

use crate::kept_plans::KEY;
use crate::pull_requests::PullRequests;

/// The current settings of workspaces, each read once for all pull requests.
#[derive(Default)]
pub(crate) struct PlanSettings {
    stamps: HashMap<WorkspaceId, Option<SettingsStamp>>,
    policies: PolicyVersions,
}

impl PlanSettings {
    /// Notes the settings of new plans, before they are queued. With `checks_all`, it also compares those of the others.
    pub(crate) async fn note(
        &mut self,
        of: &PullRequests<'_>,
        record: &mut PullRequest,
        checks_all: bool,
    ) -> Result<(), store::Error> {
        for (id, entry) in &mut record.plans {
            if entry.progress.is_held() || entry.settings.is_some() && !checks_all {
                continue;
            }
            let current = match self.stamps.entry(*id) {
                hash_map::Entry::Occupied(known) => *known.get(),
                hash_map::Entry::Vacant(new) => *new.insert(stamp(of, *id, &mut self.policies).await?),
            };
            if current.is_some_and(|current| entry.note_settings(current)) {
                of.repository.live.report.notify_one();
            }
        }
        Ok(())
    }
}

/// The values of credentials do not count, so rotating one repeats no plan.
async fn stamp(
    of: &PullRequests<'_>,
    id: WorkspaceId,
    policies: &mut PolicyVersions,
) -> Result<Option<SettingsStamp>, store::Error> {
    let Some((_, config)) = of.repository.planning_workspace(id) else { return Ok(None) };
    let Some(workspace) = unless_lost(of.context.store().workspace(id).await)? else { return Ok(None) };
    let mut settings = match of.context.settings_to_queue(&workspace).await {
        Ok(settings) => settings,
        Err(Refusal::Failed(error)) if error.is_transient() => return Err(error),
        Err(_) => return Ok(None),
    };
    engine::restrict_for_pull_request(&mut settings, config);
    let Some(policies) = of.context.policy_versions(&workspace, policies).await? else { return Ok(None) };
    let secrets = settings.sensitive_variables.keys().chain(settings.sensitive_environment.keys());
    let public = Digest::of_json(&(
        (&settings.variables, &settings.environment, Vec::from_iter(secrets)),
        (&settings.engine, &settings.command_options, &settings.hooks),
        policies,
    ));
    // With the default, stored stamps stay valid.
    let public = if config.refresh { public } else { Digest::of_json(&(public, "without refresh")) };
    let of_environment =
        settings.sensitive_environment.iter().filter(|(name, _)| name.starts_with("TF_VAR_"));
    let inputs = Digest::of_json(&(&settings.sensitive_variables, Vec::from_iter(of_environment)));
    Ok(Some(SettingsStamp { public, secrets: KEY.hash_one(inputs.as_bytes()), key: KEY.hash_one(0) }))
}
