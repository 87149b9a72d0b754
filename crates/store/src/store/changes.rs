//! Reads changes. Runs in workspaces that are not `visible` are left out.

use std::collections::HashMap;

use lifecycle::id::ChangeId;

use super::Records;
use crate::Error;
use crate::record::{ChangeOutline, PageRequest, Run, Slice, Visibility};
use crate::sql::changes as sql;

impl Records {
    /// Returns a page of changes, newest first.
    pub async fn newest_changes(
        &self,
        visible: &Visibility,
        page: PageRequest,
    ) -> Result<Slice<ChangeOutline>, Error> {
        let db = &mut self.snapshot().await?;
        let (ids, mut items) = (sql::newest(db, visible, page).await?, Vec::new());
        for id in ids.iter().take(page.size as usize) {
            items.extend(sql::outline(db, *id, visible).await?);
        }
        Ok(Slice { items, more: ids.len() > page.size as usize })
    }

    /// Counts the current runs of a change by their states.
    pub async fn change_states(
        &self,
        id: ChangeId,
        visible: &Visibility,
    ) -> Result<Vec<(lifecycle::State, u64)>, Error> {
        sql::states(&mut self.reader().await?, id, visible).await
    }

    /// The runs of a change, including those that others have replaced.
    pub async fn all_runs_of_change(&self, id: ChangeId, visible: &Visibility) -> Result<Vec<Run>, Error> {
        sql::all_runs(&mut self.reader().await?, id, visible).await
    }

    /// The first run that undoes a part of the change, unless users have stopped the undo everywhere before it began to apply.
    pub async fn undo_of_change(&self, id: ChangeId) -> Result<Option<Run>, Error> {
        let undos = sql::undos(&mut self.reader().await?, id).await?;
        let newest = HashMap::<_, _>::from_iter(undos.iter().map(|run| (run.workspace, run.id)));
        let is_replaced = |run: &Run| newest[&run.workspace] != run.id;
        for run in undos.iter().filter(|run| run.has_launched_apply() || !is_replaced(run)) {
            if !run.was_dropped() || self.was_dropped_by_daemon(run).await? {
                return Ok(Some(run.clone()));
            }
        }
        Ok(None)
    }

    /// A change and its current runs.
    pub async fn change_with_runs(
        &self,
        id: ChangeId,
        visible: &Visibility,
    ) -> Result<Option<(ChangeOutline, Vec<Run>)>, Error> {
        let db = &mut self.snapshot().await?;
        let Some(outline) = sql::outline(db, id, visible).await? else { return Ok(None) };
        Ok(Some((outline, sql::current_runs(db, id, visible).await?)))
    }
}
