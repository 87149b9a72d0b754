//! The index of what workspaces have, and of what they import.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use lifecycle::claims::Import;
use lifecycle::id::{ChangeId, RunId, WorkspaceId};

use super::{Records, Store};
use crate::Error;
use crate::consent_inputs::Lapses;
use crate::record::{ActivityMark, Inventory, InventorySources, Visibility};
use crate::sql::{imports, inventories as sql};

impl Records {
    /// The workspaces whose inventories are missing or were derived from older records.
    pub async fn outdated_inventories(&self, visible: &Visibility) -> Result<Vec<InventorySources>, Error> {
        sql::outdated(&mut self.reader().await?, visible).await
    }

    /// Passes one inventory at a time to `each`. Its resources may be left out if none contains `term`.
    pub async fn scan_inventories(
        &self,
        visible: &Visibility,
        term: &str,
        each: &mut (dyn FnMut(WorkspaceId, Inventory) + Send),
    ) -> Result<(), Error> {
        sql::scan(&mut self.reader().await?, visible, term, each).await
    }

    /// The workspaces that have finished a run that could apply, or got a state, since the mark, and a new mark. Without one, all.
    pub async fn active_since(
        &self,
        mark: Option<ActivityMark>,
    ) -> Result<(Vec<WorkspaceId>, ActivityMark), Error> {
        sql::active_since(&mut self.reader().await?, mark).await
    }

    /// The workspaces that have real objects with any of these keys, each with those that it has. A removed workspace has none.
    pub async fn holders(&self, keys: &[&str]) -> Result<BTreeMap<WorkspaceId, Vec<String>>, Error> {
        sql::holders(&mut self.reader().await?, keys).await
    }

    /// The imports that were planned since then, oldest first.
    pub async fn imports_since(&self, since: Timestamp) -> Result<Vec<Import>, Error> {
        imports::since(&mut self.reader().await?, since, false).await
    }

    /// The same, with the earlier ones whose runs are unfinished.
    pub async fn imports_under_way(&self, since: Timestamp) -> Result<Vec<Import>, Error> {
        imports::since(&mut self.reader().await?, since, true).await
    }

    /// All imports of these workspaces, oldest first.
    pub async fn imports_of(&self, workspaces: &[WorkspaceId]) -> Result<Vec<Import>, Error> {
        imports::of_workspaces(&mut self.reader().await?, workspaces).await
    }

    /// The imports of this change's runs, and those of these plans of pull requests.
    pub async fn related_imports(
        &self,
        change: Option<ChangeId>,
        plans: &[RunId],
    ) -> Result<Vec<Import>, Error> {
        let mut all = Vec::new();
        if let Some(change) = change {
            all.extend(imports::of_change(&mut self.reader().await?, change).await?);
        }
        for batch in plans.chunks(500) {
            all.extend(imports::of_runs(&mut self.reader().await?, batch).await?);
        }
        Ok(all)
    }
}

impl Store {
    /// Records what the run's plan imports. That of a pull request `is_proposed`, and only [`Records::related_imports`] finds it.
    pub async fn record_import(&self, run: RunId, import: Import, is_proposed: bool) -> Result<(), Error> {
        self.write(if is_proposed { Lapses::Nowhere } else { Lapses::Anywhere }, move |tx| {
            Box::pin(async move {
                tx.invalidate_only(import.workspace);
                imports::set(tx.sql(), run, &import, is_proposed).await
            })
        })
        .await
    }

    /// Replaces a workspace's inventory, and the keys of its real objects.
    pub async fn set_inventory(
        &self,
        sources: InventorySources,
        inventory: Inventory,
        objects: BTreeSet<String>,
    ) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_only(sources.workspace);
                sql::set(tx.sql(), &sources, inventory, &objects).await
            })
        })
        .await
    }
}
