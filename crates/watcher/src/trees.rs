//! The commits that one pass has read.

use std::collections::HashMap;
use std::sync::Arc;

use change_impact::Tree;
use config::{DiscoverBlock, Known, Scan, Source};
use engine::repositories::{Error, Repository};
use vcs_types::{Position, Refs, Tip};

#[derive(Default)]
pub(crate) struct Trees {
    /// By commit, with whether they have all that discovery reads.
    trees: HashMap<String, (Arc<Tree>, bool)>,
    /// The last search of each commit and branch.
    scans: HashMap<(String, String), Arc<Scan>>,
}

impl Trees {
    /// A commit's tree, for trigger paths and units.
    pub(crate) async fn of(
        &mut self,
        repository: &Repository,
        commit: &str,
    ) -> Result<Arc<Tree>, git_mirror::Error> {
        self.read(repository, commit, false).await
    }

    async fn read(
        &mut self,
        repository: &Repository,
        commit: &str,
        is_full: bool,
    ) -> Result<Arc<Tree>, git_mirror::Error> {
        if let Some((tree, _)) = self.trees.get(commit).filter(|(_, has_all)| *has_all || !is_full) {
            return Ok(tree.clone());
        }
        let wanted = is_full.then_some(discovery::reads_text_of as git_mirror::Wanted);
        let tree = repository.live.mirror.tree(commit, wanted).await?;
        self.trees.insert(commit.to_owned(), (tree.clone(), is_full));
        Ok(tree)
    }

    /// The roots of a commit, or why the commit itself does not allow finding them.
    pub(crate) async fn scan(
        &mut self,
        repository: &Repository,
        commit: &str,
        branch: &str,
        known: Known,
    ) -> Result<Result<Arc<Scan>, String>, Error> {
        let key = (commit.to_owned(), branch.to_owned());
        if let Some(scan) = self.scans.get(&key).filter(|scan| scan.known == known) {
            return Ok(Ok(scan.clone()));
        }
        let tree = match self.read(repository, commit, true).await {
            Err(error @ git_mirror::Error::TooLarge) => return Ok(Err(error.to_string())),
            tree => tree?,
        };
        let branch = branch.to_owned();
        let scan = async_util::spawn_blocking(move || discovery::scan(&tree, &branch, known)).await;
        let scan = scan.map_err(|error| Error::Other(error.to_string()))?.map(Arc::new);
        self.scans.extend(scan.iter().map(|scan| (key.clone(), scan.clone())));
        Ok(scan.map_err(|error| text::escaped(&error.to_string())))
    }

    /// Adds the result of an earlier pass.
    pub(crate) fn remember(&mut self, commit: &str, branch: &str, scan: &Arc<Scan>) {
        self.scans.entry((commit.to_owned(), branch.to_owned())).or_insert_with(|| scan.clone());
    }
}

/// The commit that a block follows, and its repository's URL without credentials.
pub(crate) fn tip_of(block: &DiscoverBlock, refs: &Refs) -> Option<(Tip, String)> {
    let Some(Source::Git(git)) = &block.template.source else { return None };
    let tags = block.template.vcs.as_ref().and_then(|vcs| vcs.tags.as_ref());
    Some((Position::at(refs, &git.reference, tags).tip?, text::url::without_login(&git.url)))
}
