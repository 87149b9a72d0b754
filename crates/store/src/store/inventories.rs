//! The index of what workspaces have, and of what they import.

use jiff::Timestamp;
use lifecycle::claims::Import;
use lifecycle::id::{RunId, WorkspaceId};

use super::{Records, Store};
use crate::Error;
use crate::consent_inputs::Lapses;
use crate::record::{Inventory, InventorySources, Visibility};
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

    /// Passes the keys of each workspace's real objects to `each`, as lines. A removed workspace manages none.
    pub async fn scan_objects(&self, each: &mut (dyn FnMut(WorkspaceId, &str) + Send)) -> Result<(), Error> {
        sql::scan_objects(&mut self.reader().await?, each).await
    }

    /// The imports that were planned since then, or ever, oldest first.
    pub async fn imports(&self, since: Option<Timestamp>) -> Result<Vec<Import>, Error> {
        imports::since(&mut self.reader().await?, since).await
    }
}

impl Store {
    /// Records what the run's plan imports.
    pub async fn record_import(&self, run: RunId, import: Import) -> Result<(), Error> {
        self.write(Lapses::Anywhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_only(import.workspace);
                imports::set(tx.sql(), run, &import).await
            })
        })
        .await
    }

    /// Replaces a workspace's inventory, and the keys of its real objects.
    pub async fn set_inventory(
        &self,
        sources: InventorySources,
        inventory: Inventory,
        objects: String,
    ) -> Result<(), Error> {
        self.write(Lapses::Nowhere, move |tx| {
            Box::pin(async move {
                tx.invalidate_only(sources.workspace);
                sql::set(tx.sql(), &sources, inventory, objects).await
            })
        })
        .await
    }
}
