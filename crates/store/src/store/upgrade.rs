//! Takes the [upgrade steps](crate::upgrade) that are due, and serves those of the engine.

use std::collections::HashMap;

use lifecycle::id::{RunId, WorkspaceId};

use super::Store;
use crate::consent_inputs::Lapses;
use crate::record::{Person, Run};
use crate::upgrade::{self, UpgradeStep};
use crate::{Error, sql};

impl Store {
    /// Converts the rows of an earlier release, all or none.
    pub(super) async fn upgrade_rows(&self) -> Result<(), Error> {
        if upgrade::are_rows_current(&mut self.reader().await?).await? {
            return Ok(());
        }
        self.write_unaudited(Lapses::Nowhere, |tx| Box::pin(upgrade::convert_rows(tx.sql()))).await
    }

    /// Takes [`UpgradeStep::AuditFacts`], a batch at a time. It needs the [`ConfigNames`](crate::ConfigNames).
    pub async fn complete_audit_log(&self) -> Result<(), Error> {
        let mut next = Some(upgrade::audit_facts::Progress::default());
        while let Some(progress) = next {
            next = self.write(Lapses::Nowhere, move |tx| Box::pin(progress.advance(tx.sql()))).await?;
        }
        Ok(())
    }

    /// Takes and finishes [`UpgradeStep::FirstPeople`], with the users of the configuration.
    pub async fn record_first_people(&self, people: Vec<Person>) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                upgrade::first_people::record(tx.sql(), people).await?;
                upgrade::finish(tx.sql(), UpgradeStep::FirstPeople).await
            })
        })
        .await
    }

    /// Takes [`UpgradeStep::Fingerprints`] for one workspace. `new` has the replacement of each earlier fingerprint.
    pub async fn replace_fingerprints(
        &self,
        workspace: WorkspaceId,
        new: HashMap<String, String>,
    ) -> Result<(), Error> {
        self.write_in(workspace, move |tx| {
            Box::pin(async move { upgrade::fingerprints::replace_all(tx.sql(), workspace, &new).await })
        })
        .await
    }

    /// Whether the data still needs this step.
    pub async fn is_upgrade_due(&self, step: UpgradeStep) -> Result<bool, Error> {
        upgrade::is_due(&mut self.reader().await?, step).await
    }

    /// Records that the step is done, so that it never runs again.
    pub async fn finish_upgrade(&self, step: UpgradeStep) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| Box::pin(upgrade::finish(tx.sql(), step))).await
    }

    /// The runs that an earlier release stored with the values of their variables.
    pub async fn runs_with_plaintext(&self) -> Result<Vec<RunId>, Error> {
        sql::plaintext::runs(&mut self.reader().await?).await
    }

    /// Rewrites a run's options and plan without their variable values.
    pub async fn rewrite_without_plaintext(&self, run: Run) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move { sql::plaintext::rewrite(tx.sql(), &run).await })
        })
        .await
    }

    /// Rewrites the database file to erase all copies of dropped values. Call it before anything else uses the store.
    /// It needs free space for a second copy of the file.
    pub async fn erase_plaintext(&self) -> Result<(), Error> {
        crate::db::sqlite::erase_plaintext(&self.path.join(crate::data_dir::DATABASE)).await
    }
}
