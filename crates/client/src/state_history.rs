//! Finds, downloads and compares the state versions of a workspace.

use wire::{StateComparison, StateVersion};

use crate::document::{FromDocument, linked};
use crate::run::user_name;
use crate::{Client, ClientError, Page, Problems};

/// The differences between two state versions.
#[derive(Debug, Clone, PartialEq)]
pub struct StateDiff {
    /// The old version; `None` if the new one is the first.
    pub from: Option<StateVersion>,
    /// The new version.
    pub to: StateVersion,
    /// What differs.
    pub comparison: StateComparison,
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
    /// A page of a workspace's state versions, newest first.
    pub async fn state_history(
        &self,
        workspace_id: &str,
        page: u32,
        size: u32,
    ) -> Result<Page<StateHistoryEntry>, ClientError> {
        self.list(
            self.v2(["workspaces", workspace_id, "state-versions"]),
            &[
                ("include", "created_by".to_owned()),
                ("page[number]", page.to_string()),
                ("page[size]", size.to_string()),
            ],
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
    /// `to`. Sensitive values are hidden. `show_unmarked` turns off [`StateComparison::hides_all_values`] and
    /// [`StateComparison::hides_unmarked_resources`].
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
        let mut query = vec![("to", to.id.clone())];
        query.extend(from.as_ref().map(|from| ("from", from.id.clone())));
        query.extend(show_unmarked.then(|| ("unmarked", "show".to_owned())));
        let url = self.extension_url(["workspaces", workspace_id, "state-diff"]);
        Ok(StateDiff { comparison: self.for_state().get_json(url, &query).await?, from, to })
    }
}
