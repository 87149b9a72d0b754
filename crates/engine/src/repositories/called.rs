//! The other repositories whose modules a commit calls.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use runner::job::LoginScope;
use tokio::sync::Mutex;

use super::error::Error;
use super::ports::Git;

const REMEMBERED_COMMITS: usize = 16;

/// The module calls of a whole commit.
pub(crate) struct Called {
    /// The repositories that the token could read.
    pub(crate) repositories: BTreeSet<String>,
    /// Submodules can have further calls.
    pub(crate) has_submodules: bool,
}

/// The calls of recent commits, so that the plans of one change read its tree once.
#[derive(Default)]
pub(crate) struct CalledRepositories(Mutex<VecDeque<(String, LoginScope, Arc<Called>)>>);

impl CalledRepositories {
    pub(crate) async fn of(
        &self,
        mirror: &dyn Git,
        commit: &str,
        scope: &LoginScope,
    ) -> Result<Arc<Called>, Error> {
        let mut recent = self.0.lock().await;
        if let Some((.., called)) =
            recent.iter().find(|(known, within, _)| known == commit && within == scope)
        {
            return Ok(called.clone());
        }
        let tree = mirror.tree(commit, None).await?;
        let called = Arc::new(Called {
            repositories: scope.repositories(tree.remote_sources()),
            has_submodules: tree.submodules().next().is_some(),
        });
        recent.truncate(REMEMBERED_COMMITS - 1);
        recent.push_front((commit.to_owned(), scope.clone(), called.clone()));
        Ok(called)
    }
}
