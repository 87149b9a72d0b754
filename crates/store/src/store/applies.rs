//! Reads the record of what was applied.

use lifecycle::id::{OrganizationId, WorkspaceId};

use super::Records;
use crate::record::{AppliesFilter, AppliesPage, Visibility};
use crate::{Error, sql};

impl Records {
    /// Up to `limit` of the matching applies and state pushes, newest first.
    pub async fn applies(&self, filter: &AppliesFilter, limit: u32) -> Result<AppliesPage, Error> {
        sql::applies::page(&mut self.snapshot().await?, filter, limit).await
    }

    /// Each name that a visible workspace has now, or had at one of its applies.
    pub async fn applied_names(
        &self,
        organization: OrganizationId,
        visible: &Visibility,
    ) -> Result<Vec<(WorkspaceId, String)>, Error> {
        sql::applies::names(&mut self.reader().await?, organization, visible).await
    }
}
