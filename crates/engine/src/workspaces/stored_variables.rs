//! Loads the stored variables of a workspace, and what the config file sets in their place.

use std::path::{Component, Path, PathBuf};

use config::{Config, Source, WorkspaceConfig};
use store::{Object, ObjectFilter, Origin, Project, Settings, VariableCategory, Workspace};
use vcs_types::Position;

use super::last_settings::LastSettings;
use super::running::WorkspaceSettings;
use super::team_variables::{FileVariables, StoredVariables};

const MAX_FILE_BYTES: u64 = 4 << 20;

impl WorkspaceSettings {
    /// The variables for a run with this block. Variable files are not read: the run itself gives them precedence.
    pub(super) async fn stored_variables(
        &self,
        workspace: &Workspace,
        block: Option<&WorkspaceConfig>,
    ) -> Result<StoredVariables, store::Error> {
        let mut stored = StoredVariables {
            own: self.store.all_matching(&ObjectFilter::within(workspace.id)).await?,
            sets: self.store.variable_sets_of(workspace).await?,
            ignored: Vec::new(),
        };
        if is_shared_with_team(workspace, &stored) {
            stored.yield_to(&self.named_variables(workspace, block).await?, workspace);
        }
        Ok(stored)
    }

    /// Why a run with these settings must not start, if its team has replaced a variable of its hooks.
    pub(crate) async fn hook_conflict(
        &self,
        workspace: &Workspace,
        settings: &Settings,
    ) -> Result<Option<String>, store::Error> {
        if settings.hooks.is_empty() || settings.team_environment.is_empty() {
            return Ok(None);
        }
        let stored = self.stored_variables(workspace, None).await?;
        let conflict = settings.team_environment.iter().find_map(|key| stored.needed_by_hooks(key));
        Ok(conflict.map(|why| {
            format!("{why}; delete the team's variable, or ask an owner to set it in the config file")
        }))
    }

    /// Like [`Self::stored_variables`] for display, without those that the block's variable files are known to override.
    pub(crate) async fn listed_variables(
        &self,
        workspace: &Workspace,
    ) -> Result<StoredVariables, store::Error> {
        let mut stored = self.stored_variables(workspace, self.config().block_of(&workspace.name)).await?;
        if is_shared_with_team(workspace, &stored) {
            stored.yield_to(&self.file_variables(workspace).await?, workspace);
        }
        Ok(stored)
    }

    /// What the config file sets for one of its workspaces, with the variable files that can be read without a fetch.
    pub(crate) async fn file_variables(&self, workspace: &Workspace) -> Result<FileVariables, store::Error> {
        let config = self.config();
        let block = config.block_of(&workspace.name);
        let mut all = self.named_variables(workspace, block).await?;
        if let Some(block) = block {
            self.add_variable_files(&config, block, None, &mut all).await;
        }
        Ok(all)
    }

    /// What the block's variable files are known to set at this commit, or else at the current one.
    pub(super) async fn in_variable_files(
        &self,
        workspace: &Workspace,
        commit: Option<&str>,
    ) -> FileVariables {
        let config = self.config();
        let mut all = FileVariables::default();
        if let Some(block) = config.block_of(&workspace.name) {
            self.add_variable_files(&config, block, commit, &mut all).await;
        }
        all
    }

    async fn add_variable_files(
        &self,
        config: &Config,
        block: &WorkspaceConfig,
        commit: Option<&str>,
        all: &mut FileVariables,
    ) {
        for file in block.command_options.var_files.iter().rev() {
            let place = format!("{} (variable file {file})", config.short_location(&block.defined_at));
            let text = self.read_file(config, block, commit, file).await.unwrap_or_default();
            source_fetch::assigned_in(&text)
                .iter()
                .for_each(|name| all.add(VariableCategory::Terraform, name, &place));
        }
    }

    async fn named_variables(
        &self,
        workspace: &Workspace,
        block: Option<&WorkspaceConfig>,
    ) -> Result<FileVariables, store::Error> {
        let project: Object<Project> = self.store.object(workspace.project).await?;
        let mut all = FileVariables::of(&self.config(), block, project.name());
        if block.is_none()
            && let Some(last) = self.store.last_settings(workspace.id).await?
        {
            all.add_removed(&self.store.blobs().read_secret_json::<LastSettings>(last).await?.settings);
        }
        Ok(all)
    }

    /// A file of the block's directory, or of a commit if its repository is watched. The default is the current commit.
    async fn read_file(
        &self,
        config: &Config,
        block: &WorkspaceConfig,
        commit: Option<&str>,
        file: &str,
    ) -> Option<String> {
        let path = normalized(&Path::new(&block.working_directory).join(file))?;
        let path = match &block.source {
            _ if path.is_absolute() => path,
            Some(Source::Directory { path: root }) => root.join(path),
            Some(Source::Git(git)) => {
                let registry = self.repositories.registry().await.ok()?;
                let live = &registry.repository_of(config, git)?.live;
                let tags = block.vcs.as_ref().and_then(|vcs| vcs.tags.as_ref());
                let tip = || Some(Position::at(&*live.refs()?, &git.reference, tags).tip?.sha.to_string());
                let commit = commit.map(str::to_owned).or_else(tip)?;
                return live.mirror.file_text(&format!("{commit}:{}", path.display())).await.ok();
            }
            None => return None,
        };
        async_util::blocking(move || {
            path.metadata().ok().filter(|found| found.is_file() && found.len() <= MAX_FILE_BYTES)?;
            std::fs::read_to_string(path).ok()
        })
        .await
    }
}

fn is_shared_with_team(workspace: &Workspace, stored: &StoredVariables) -> bool {
    workspace.origin == Origin::ConfigFile
        && (!stored.own.is_empty() || stored.sets.iter().any(store::AppliedSet::is_project_owned))
}

/// The path without `.` and `..`, which git does not resolve. `None` if it leaves the source.
fn normalized(path: &Path) -> Option<PathBuf> {
    let mut plain = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => plain.pop().then_some(())?,
            part => plain.push(part),
        }
    }
    Some(plain)
}
