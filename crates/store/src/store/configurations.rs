//! Creates and reads configuration versions.

use std::collections::HashMap;

use jiff::Timestamp;
use lifecycle::id::{ConfigurationVersionId, WorkspaceId};

use super::{Change, Records, Store};
use crate::consent_inputs::Lapses;
use crate::db::Statement;
use crate::record::{
    ConfigurationResult, ConfigurationStatus, ConfigurationVersion, NewConfigurationVersion, Page,
    PageRequest, Verdict,
};
use crate::sql::read::Record;
use crate::writer::Tx;
use crate::{Digest, Error, sql};

impl Store {
    /// Creates a pending configuration version.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the workspace does not exist; [`Error::Exists`] for a duplicate ID.
    pub async fn create_configuration_version(
        &self,
        new: NewConfigurationVersion,
    ) -> Result<ConfigurationVersion, Error> {
        self.write_in(new.workspace, move |tx| Box::pin(create(tx, new))).await
    }

    /// Records the result of an upload or fetch. Idempotent.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the version does not exist; [`Error::Refused`] if it already has a different result.
    pub async fn finish_configuration_version(
        &self,
        id: ConfigurationVersionId,
        result: ConfigurationResult,
        now: Timestamp,
    ) -> Result<ConfigurationVersion, Error> {
        self.write(Lapses::Nowhere, move |tx| Box::pin(finish(tx, id, result, now))).await
    }

    /// Creates a configuration version if needed, and finishes it in the same transaction.
    ///
    /// # Errors
    /// See [`Store::create_configuration_version`] and [`Store::finish_configuration_version`].
    pub async fn put_configuration_version(
        &self,
        new: NewConfigurationVersion,
        result: ConfigurationResult,
        now: Timestamp,
    ) -> Result<ConfigurationVersion, Error> {
        self.put_configuration_in_parts(new, result, Vec::new(), now).await
    }

    /// Like [`Store::put_configuration_version`]. If there are `parts`, the result's blob is their list, and they are kept
    /// and backed up with it.
    pub async fn put_configuration_in_parts(
        &self,
        new: NewConfigurationVersion,
        result: ConfigurationResult,
        parts: Vec<Digest>,
        now: Timestamp,
    ) -> Result<ConfigurationVersion, Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                if let ConfigurationResult::Uploaded { digest, .. } = &result {
                    sql::archive_parts::put(tx.sql(), *digest, &parts).await?;
                }
                let id = new.id;
                match sql::configurations::by_id(tx.sql(), id).await {
                    Ok(_) => {}
                    Err(Error::NotFound(_)) => drop(create(tx, new).await?),
                    Err(error) => return Err(error),
                }
                finish(tx, id, result, now).await
            })
        })
        .await
    }
}

impl Records {
    /// The configuration version with this ID.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the record does not exist.
    pub async fn configuration_version(
        &self,
        id: ConfigurationVersionId,
    ) -> Result<ConfigurationVersion, Error> {
        sql::configurations::by_id(&mut self.reader().await?, id).await
    }

    /// Whether a configuration's blob is a list of parts, and not an archive.
    pub async fn is_list_of_parts(&self, digest: Digest) -> Result<bool, Error> {
        sql::archive_parts::is_list(&mut self.reader().await?, digest).await
    }

    /// Returns the verdict on each of these configuration versions that has one.
    pub async fn configuration_verdicts(
        &self,
        ids: &[ConfigurationVersionId],
    ) -> Result<HashMap<ConfigurationVersionId, Verdict>, Error> {
        let mut select =
            Statement::new("SELECT id, verdict FROM configuration_versions WHERE verdict IS NOT NULL AND id");
        sql::push_in(&mut select, ids);
        let mut verdicts = HashMap::new();
        for row in select.fetch_all(&mut self.reader().await?).await? {
            let record = Record::new(&row)?;
            let is_accepted = record.get::<&str>("verdict")? == Verdict::Accepted.as_str();
            verdicts
                .insert(record.parse("id")?, if is_accepted { Verdict::Accepted } else { Verdict::Rejected });
        }
        Ok(verdicts)
    }

    /// The workspace's configuration versions, newest first.
    pub async fn configuration_versions(
        &self,
        workspace: WorkspaceId,
        page: PageRequest,
    ) -> Result<Page<ConfigurationVersion>, Error> {
        sql::configurations::page(&mut self.snapshot().await?, workspace, page).await
    }

    /// Returns the default version for new runs: the newest upload that is neither speculative nor provisional and
    /// unapplied (docs/reference/api.md, "Creating a run").
    pub async fn current_configuration_version(
        &self,
        workspace: WorkspaceId,
    ) -> Result<Option<ConfigurationVersion>, Error> {
        sql::configurations::current(&mut self.reader().await?, workspace).await
    }

    /// Returns the ID of each workspace's [current version](Self::current_configuration_version), in one query.
    pub async fn current_configuration_versions(
        &self,
        workspaces: &[WorkspaceId],
    ) -> Result<HashMap<WorkspaceId, ConfigurationVersionId>, Error> {
        Ok(sql::configurations::current_of(&mut self.reader().await?, workspaces)
            .await?
            .into_iter()
            .collect())
    }

    /// The configuration versions with these IDs.
    pub async fn configuration_versions_with(
        &self,
        ids: &[ConfigurationVersionId],
    ) -> Result<HashMap<ConfigurationVersionId, ConfigurationVersion>, Error> {
        let versions = sql::configurations::by_ids(&mut self.reader().await?, ids).await?;
        Ok(versions.into_iter().map(|version| (version.id, version)).collect())
    }
}

async fn create(tx: &mut Tx, new: NewConfigurationVersion) -> Result<ConfigurationVersion, Error> {
    sql::workspaces::by_id(tx.sql(), new.workspace).await?;
    sql::configurations::insert(tx.sql(), &new).await?;
    tx.involves(new.id);
    tx.changed(Change::Workspace { id: new.workspace });
    sql::configurations::by_id(tx.sql(), new.id).await
}

async fn finish(
    tx: &mut Tx,
    id: ConfigurationVersionId,
    result: ConfigurationResult,
    now: Timestamp,
) -> Result<ConfigurationVersion, Error> {
    let (status, commit) = match result {
        ConfigurationResult::Uploaded { digest, size, commit } => {
            (ConfigurationStatus::Uploaded { digest, size }, commit)
        }
        ConfigurationResult::Errored { message } => (ConfigurationStatus::Errored { message }, None),
    };
    let before = sql::configurations::by_id(tx.sql(), id).await?;
    tx.invalidate_only(before.workspace);
    if before.status == status && before.commit == commit {
        return Ok(before);
    }
    if before.status != ConfigurationStatus::Pending {
        return Err(Error::Refused(format!("{id} is {} already", before.status.as_str())));
    }
    sql::configurations::finish(tx.sql(), id, &status, commit.as_ref(), now).await?;
    tx.changed(Change::Workspace { id: before.workspace });
    sql::configurations::by_id(tx.sql(), id).await
}
