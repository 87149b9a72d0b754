//! Finds, downloads and compares the state versions of a workspace.

use std::collections::BTreeSet;
use std::sync::Arc;

use review::Seen;
use review::state::METADATA;
use wire::{EffectiveVariable, StateVersion};

use crate::document::{FromDocument, linked};
use crate::run::user_name;
use crate::state_diff::{Comparison, StateChange, compare};
use crate::{Client, ClientError, Page, Problems, RunFilter};

/// How many runs are searched for the latest plan.
const RECENT_RUNS: u32 = 20;

/// The differences between two state versions.
#[derive(Debug, Clone, PartialEq)]
pub struct StateDiff {
    /// The old version; `None` if the new one is the first.
    pub from: Option<StateVersion>,
    /// The new version.
    pub to: StateVersion,
    /// The changed resources and outputs.
    pub changes: Vec<StateChange>,
    /// All values are hidden, because the workspace may have sensitive variables that the state does not mark.
    pub hides_all_values: bool,
    /// The values of some resources are hidden, because neither the state nor a plan says which of them are sensitive.
    pub hides_unmarked_resources: bool,
}

/// A state version with its origin. It dereferences to the version.
#[derive(Debug, Clone, PartialEq)]
pub struct StateHistoryEntry {
    /// The version.
    pub version: StateVersion,
    /// The user who pushed the state or queued its run.
    pub user: Option<String>,
    /// The ID of the run that wrote the state.
    pub run: Option<String>,
}

impl std::ops::Deref for StateHistoryEntry {
    type Target = StateVersion;

    fn deref(&self) -> &StateVersion {
        &self.version
    }
}

impl FromDocument for StateHistoryEntry {
    type Attributes = wire::StateVersionAttributes;

    fn from_document_of(version: StateVersion, included: &wire::Included) -> Result<Self, String> {
        let links = &version.relationships;
        Ok(Self {
            user: user_name(linked(&links.created_by), included)?,
            run: linked(&links.run).map(str::to_owned),
            version,
        })
    }
}

/// Returns the index of the newest version with this ID or serial. `None` selects the newest version.
fn position(versions: &[StateVersion], wanted: Option<&str>) -> Result<usize, ClientError> {
    let is_wanted = |version: &StateVersion| {
        wanted.is_none_or(|wanted| version.id == wanted || wanted.parse() == Ok(version.serial))
    };
    versions.iter().position(is_wanted).ok_or_else(|| {
        ClientError::NotFound(Problems::of(match wanted {
            Some(wanted) => {
                format!("the workspace has no state with serial or ID {wanted}; see its state history")
            }
            None => "the daemon stores no state for the workspace".to_owned(),
        }))
    })
}

impl Client {
    /// The newest state versions of a workspace.
    pub async fn state_history(&self, workspace_id: &str) -> Result<Page<StateHistoryEntry>, ClientError> {
        self.list(
            self.v2(["workspaces", workspace_id, "state-versions"]),
            &[("include", "created_by".to_owned())],
        )
        .await
    }

    async fn all_state_versions(&self, workspace_id: &str) -> Result<Vec<StateVersion>, ClientError> {
        self.all(self.v2(["workspaces", workspace_id, "state-versions"]), &[]).await
    }

    /// The workspace's state version with this serial or ID.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if there is no such version.
    pub async fn find_state_version(
        &self,
        workspace_id: &str,
        wanted: &str,
    ) -> Result<StateVersion, ClientError> {
        let mut versions = self.all_state_versions(workspace_id).await?;
        Ok(versions.swap_remove(position(&versions, Some(wanted))?))
    }

    /// A state as Terraform wrote it, including its secrets.
    pub async fn download_state(&self, version_id: &str) -> Result<Vec<u8>, ClientError> {
        self.bytes(self.v2(["state-versions", version_id, "download"]), &[]).await
    }

    /// Compares two state versions, given by serial or ID. `to` defaults to the newest, and `from` to the one before
    /// `to`. Sensitive values are hidden. `show_unmarked` turns off [`StateDiff::hides_all_values`] and
    /// [`StateDiff::hides_unmarked_resources`].
    ///
    /// # Errors
    /// [`ClientError::NotFound`]; [`ClientError::Conflict`] for an encrypted state.
    pub async fn state_diff(
        &self,
        workspace_id: &str,
        from: Option<&str>,
        to: Option<&str>,
        show_unmarked: bool,
    ) -> Result<StateDiff, ClientError> {
        let versions = self.all_state_versions(workspace_id).await?;
        let newer = position(&versions, to)?;
        let older = if from.is_some() { position(&versions, from)? } else { newer + 1 };
        let (from, to) = (versions.get(older).cloned(), versions[newer].clone());
        let before = match &from {
            Some(version) => Some(self.download_state(&version.id).await?),
            None => None,
        };
        let after = self.download_state(&to.id).await?;
        let states = Arc::new((before, after));
        let compare_with = async |plans: Vec<Vec<u8>>| {
            let states = states.clone();
            let compared = async_util::spawn_blocking(move || {
                compare(states.0.as_deref(), &states.1, &plans, show_unmarked)
            });
            compared
                .await
                .map_err(|error| error.to_string())
                .flatten()
                .map_err(|why| ClientError::Conflict(Problems::of(why)))
        };
        let mut compared = compare_with(Vec::new()).await?;
        // An uploaded state can be older than its version says.
        let writers =
            Vec::from_iter(from.iter().chain([&to]).map(|version| linked(&version.relationships.run)));
        if compared.lacks_marks || writers.contains(&None) {
            compared =
                compare_with(self.latest_plans(workspace_id, writers.into_iter().flatten().collect()).await?)
                    .await?;
        }
        let Comparison { mut changes, lacks_marks } = compared;
        let hides_all_values = !show_unmarked && self.may_have_sensitive_inputs(workspace_id).await?;
        if hides_all_values {
            let values = changes
                .iter_mut()
                .flat_map(|change| &mut change.values)
                .filter(|value| !METADATA.contains(&value.path.as_str()));
            let sides = values.flat_map(|value| [&mut value.before, &mut value.after]);
            sides.filter(|side| **side != Seen::Unset).for_each(|side| *side = Seen::Sensitive);
        }
        Ok(StateDiff {
            from,
            to,
            changes,
            hides_all_values,
            hides_unmarked_resources: lacks_marks && !show_unmarked,
        })
    }

    /// The redacted JSON of the workspace's latest plan, and of the plans of `runs`, as far as the user may read them.
    async fn latest_plans(&self, workspace_id: &str, runs: Vec<&str>) -> Result<Vec<Vec<u8>>, ClientError> {
        fn if_found<T>(result: Result<T, ClientError>) -> Result<Option<T>, ClientError> {
            match result {
                Err(ClientError::NotFound(_)) => Ok(None),
                found => found.map(Some),
            }
        }
        let filter = RunFilter { workspace_id: Some(workspace_id.to_owned()), ..RunFilter::default() };
        let recent =
            if_found(self.runs(&filter, 1, RECENT_RUNS).await)?.map(|page| page.items).unwrap_or_default();
        let latest =
            recent.iter().find(|run| run.plan.as_ref().is_some_and(|plan| plan.status == "finished"));
        let mut ids = BTreeSet::from_iter(latest.and_then(|run| run.plan_id()).map(str::to_owned));
        for run in runs {
            ids.extend(if_found(self.run(run).await)?.and_then(|run| run.plan_id().map(str::to_owned)));
        }
        let mut plans = Vec::new();
        for id in ids {
            plans.extend(if_found(self.bytes(self.v2(["plans", &id, "json-output-redacted"]), &[]).await)?);
        }
        Ok(plans)
    }

    /// Terraform marks a sensitive workspace variable's value only if the configuration also declares it sensitive.
    async fn may_have_sensitive_inputs(&self, workspace_id: &str) -> Result<bool, ClientError> {
        let is_sensitive_input = |one: &EffectiveVariable| {
            one.value.is_none() && (one.category == "terraform" || one.key.starts_with("TF_VAR_"))
        };
        match self.effective_variables(workspace_id).await {
            Ok(found) => Ok(found.had_secrets || found.variables.iter().any(is_sensitive_input)),
            Err(ClientError::NotFound(_)) => Ok(true),
            Err(error) => Err(error),
        }
    }
}
