//! Identifies the current content of a workspace's policy sets, without running them.

use std::collections::HashMap;
use std::path::PathBuf;

use config::{PolicySetConfig, PolicySource};
use lifecycle::id::PolicySetId;
use store::{Digest, Object, ObjectFilter, PolicySet, PolicySetVersion, Variable, Workspace, unless_lost};

use super::policy_sets::policies_of;
use crate::context::Context;

const MAX_FILES: usize = 2000;
const MAX_BYTES: u64 = 16 << 20;

/// The policy sets that have been read, by name or ID. Each is read once, however many workspaces have it.
#[derive(Debug, Default)]
pub struct PolicyVersions(HashMap<String, Option<Digest>>);

impl PolicyVersions {
    /// A digest for each of the workspace's sets, or `None` if one cannot be read. Sensitive parameters in the config file do
    /// not count, and neither do files outside a set's `policies_path`.
    pub(crate) async fn of(
        &mut self,
        context: &Context,
        workspace: &Workspace,
    ) -> Result<Option<Vec<Digest>>, store::Error> {
        let (authorizer, mut all) = (context.authorizer(), Vec::new());
        for set in authorizer.policy_sets_of(workspace) {
            if !self.0.contains_key(&set.name) {
                self.0.insert(set.name.clone(), of_block(context, set).await);
            }
            all.push(self.0[&set.name]);
        }
        for id in authorizer.policy_sets_of_api(workspace) {
            let key = id.to_string();
            if !self.0.contains_key(&key) {
                self.0.insert(key.clone(), unless_lost(of_api(context, id).await)?);
            }
            all.push(self.0[&key]);
        }
        Ok(all.into_iter().collect())
    }
}

async fn of_block(context: &Context, set: &PolicySetConfig) -> Option<Digest> {
    let content = match &set.source {
        PolicySource::Directory(path) => {
            let directory = path.join(&set.policies_path);
            async_util::blocking(move || of_directory(directory)).await?.to_string()
        }
        PolicySource::Git { repository, path } => {
            let registry = context.watched.latest();
            let live = &registry.repositories.get(registry.policy_sets.get(&set.name)?)?.live;
            let tip = live.refs()?.resolve(&repository.reference);
            let commit = tip.as_ref().map_or(&repository.reference, |tip| &tip.sha);
            let directory = format!("{path}/{}", set.policies_path);
            live.mirror.tree_id(commit, directory.trim_matches('/')).await.ok()?
        }
    };
    Some(Digest::of_json(&(content, Vec::from_iter(&set.parameters))))
}

/// Hidden entries are skipped: they belong to git, or to Kubernetes' mounts. `None` if there is too much.
fn of_directory(root: PathBuf) -> Option<Digest> {
    let (mut unread, mut files, mut seen, mut bytes) = (vec![root.clone()], Vec::new(), 0, 0);
    while let Some(path) = unread.pop() {
        let metadata = path.metadata().ok()?;
        (seen, bytes) = (seen + 1, bytes + metadata.len());
        if seen > MAX_FILES || bytes > MAX_BYTES {
            return None;
        }
        if metadata.is_dir() {
            let entries = path.read_dir().ok()?.flatten();
            let shown = entries.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
            unread.extend(shown.map(|entry| entry.path()));
        } else if metadata.is_file() {
            let name = path.strip_prefix(&root).ok()?.to_string_lossy().into_owned();
            files.push((name, Digest::of(&std::fs::read(&path).ok()?)));
        }
    }
    files.sort_by(|one, other| one.0.cmp(&other.0));
    Some(Digest::of_json(&files))
}

async fn of_api(context: &Context, id: PolicySetId) -> Result<Digest, store::Error> {
    let set: PolicySet = context.store.object::<PolicySet>(id).await?.data;
    let upload = match set.version {
        Some(version) => context.store.object::<PolicySetVersion>(version).await?.data.content,
        None => None,
    };
    let policies = policies_of(context, id).await?;
    let policies = policies.iter().map(|one| (one.data.code, &one.data.level, &one.data.query));
    let parameters: Vec<Object<Variable>> = context.store.all_matching(&ObjectFilter::within(id)).await?;
    let parameters = Vec::from_iter(parameters.iter().map(|one| &one.data));
    Ok(Digest::of_json(&(
        set.forbids_override,
        set.policies_path,
        upload,
        Vec::from_iter(policies),
        parameters,
    )))
}
