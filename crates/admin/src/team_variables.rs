//! Changes of the variables of workspaces and of projects' sets. In a workspace of the config file, they must not compete with
//! the file (docs/reference/variables.md, "A team's variables").

use std::collections::HashSet;

use authz::Principal;
use engine::{FileVariables, Ignored, Refusal, Slot};
use lifecycle::access::ProjectPermissionSet;
use lifecycle::id::{ProjectId, VariableId};
use store::{
    Link, Object, ObjectFilter, Origin, Project, Tracked as _, Variable, VariableCategory, VariableEdit,
    VariableSet, Workspace,
};

use crate::variables::{KEY, invalid, map_key_conflict};
use crate::{Admin, VariableChange, VariableView};

const MAX_NAMED: usize = 5;

/// The config file's workspaces that a project's set applies to, by name, with what the file sets there.
struct Reach(Vec<(String, FileVariables)>);

impl Reach {
    /// The workspaces in which the file overrides the variable, each with the place.
    fn overrides(&self, variable: &Variable) -> Vec<(&String, &str)> {
        let slot = Slot::of(variable);
        self.0.iter().filter_map(|(name, file)| Some((name, file.place(&slot)?))).collect()
    }

    fn check_reserved(&self, variable: &Variable) -> Result<(), Refusal> {
        let slot = Slot::of(variable);
        let exposed = self.0.iter().find(|(_, file)| file.place(&slot).is_none());
        exposed.map_or(Ok(()), |(name, _)| check_reserved(variable, name))
    }

    fn check(&self, variable: &Variable) -> Result<(), Refusal> {
        match &self.overrides(variable)[..] {
            all @ [(name, place), ..] if all.len() == self.0.len() => {
                Err(set_by_file(&variable.key, name, place))
            }
            _ => self.check_reserved(variable),
        }
    }

    fn view(&self, variable: &Object<Variable>) -> VariableView {
        let overrides = self.overrides(&variable.data);
        let names = Vec::from_iter(overrides.iter().map(|(name, place)| format!("{name} (at {place})")));
        let ignored = (!names.is_empty()).then(|| {
            format!("overridden by the config file in {}", text::some_listed(&names, MAX_NAMED, "and"))
        });
        VariableView { ignored, ..variable.into() }
    }
}

fn set_by_file(key: &str, workspace: &str, place: &str) -> Refusal {
    invalid(
        KEY,
        format!("the config file sets {key} for {workspace}, and its value wins; change it at {place}"),
    )
}

fn check_reserved(variable: &Variable, workspace: &str) -> Result<(), Refusal> {
    let Some(why) = Slot::of(variable).reserved() else { return Ok(()) };
    let key = &variable.key;
    Err(invalid(
        KEY,
        format!(
            "only the config file can set {key} for {workspace}, because {why}; ask an owner to set it there"
        ),
    ))
}

impl Admin {
    /// Whether a caller who may write variables may do so in this workspace. In one of the config file, that takes the permission
    /// that also lets them give it a variable set.
    pub fn may_set_variables(&self, caller: Principal<'_>, workspace: &Workspace) -> bool {
        workspace.origin == Origin::Api
            || self
                .engine
                .authorizer()
                .project_permissions(caller, workspace.organization, workspace.project)
                .contains(ProjectPermissionSet::MANAGE_VARIABLE_SETS)
    }

    fn check_may_set_variables(&self, caller: Principal<'_>, workspace: &Workspace) -> Result<(), Refusal> {
        if self.may_set_variables(caller, workspace) {
            return Ok(());
        }
        let config = self.engine.config();
        let block = config.block_of(&workspace.name);
        let place = block.map(|block| format!(", at {}", config.short_location(&block.defined_at)));
        let detail = format!(
            "the workspace {} is defined in the config file{}, so only the admins of its project can set its variables",
            workspace.name,
            place.unwrap_or_default()
        );
        Err(invalid("", detail))
    }

    /// The record of one of the workspace's variables. Those of the config file have none.
    async fn record_of(
        &self,
        workspace: &Workspace,
        variable: &VariableView,
    ) -> Result<Object<Variable>, Refusal> {
        if variable.updated_at.is_some() {
            return Ok(self.store().object(variable.id).await?);
        }
        let file = self.port().file_variables(workspace).await?;
        let place = file.place(&Slot::new(variable.category, &variable.key));
        Err(set_by_file(&variable.key, &workspace.name, place.unwrap_or("its block")))
    }

    /// Updates a variable of a workspace, or creates one if `before` is `None`.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] for an invalid attribute, or if only the config file can set the variable.
    pub async fn save_workspace_variable(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
        before: Option<&VariableView>,
        mut change: VariableChange,
    ) -> Result<Object<Variable>, Refusal> {
        self.check_may_set_variables(caller, workspace)?;
        let before = match before {
            Some(before) => Some(self.record_of(workspace, before).await?),
            None => None,
        };
        let known = before.as_ref().map(|before| &before.data);
        let is_of_file = workspace.origin == Origin::ConfigFile;
        if let Some(why) = known.filter(|_| is_of_file).and_then(|known| Ignored::by_move(known, workspace)) {
            if change.value.is_none() {
                return Err(invalid("/data/attributes/value", format!("the value is {why}; give a new one")));
            }
            change.description.get_or_insert_default();
        }
        let mut variable = self.apply_variable_change(known, change).await?;
        if is_of_file {
            self.check_beside_file(workspace, &variable).await?;
            variable.project = Some(workspace.project);
        }
        let write =
            self.put_variable(workspace.organization, workspace.id.to_string(), before.as_ref(), variable);
        self.as_author(caller, vec![workspace.id.to_string()], write).await
    }

    async fn check_beside_file(&self, workspace: &Workspace, variable: &Variable) -> Result<(), Refusal> {
        let file = self.port().file_variables(workspace).await?;
        let slot = Slot::of(variable);
        if let Some(place) = file.place(&slot) {
            return Err(set_by_file(&variable.key, &workspace.name, place));
        }
        if let Some(place) = file.place_in_pull_requests(&slot) {
            return Err(set_by_file(
                &variable.key,
                &format!("the pull requests of {}", workspace.name),
                place,
            ));
        }
        let has_hooks =
            self.engine.config().block_of(&workspace.name).is_some_and(|block| !block.hooks.is_empty());
        if has_hooks
            && variable.category == VariableCategory::Env
            && let Some(why) = self.stored_variables(workspace).await?.needed_by_hooks(&variable.key)
        {
            return Err(invalid(KEY, why));
        }
        check_reserved(variable, &workspace.name)
    }

    /// Deletes a variable of a workspace.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the config file defines it.
    pub async fn delete_workspace_variable(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
        variable: &VariableView,
    ) -> Result<(), Refusal> {
        self.check_may_set_variables(caller, workspace)?;
        let id: VariableId = self.record_of(workspace, variable).await?.id;
        self.as_author(caller, vec![workspace.id.to_string()], self.delete_object::<Variable>(id)).await
    }

    /// Lists the variables of a set, and says where the config file overrides them.
    pub async fn variables_of_set(
        &self,
        set: &Object<VariableSet>,
    ) -> Result<Vec<VariableView>, store::Error> {
        let reach = self.reach(set, &self.attachments(set).await?).await?;
        let variables = self.store().all_matching::<Variable>(&ObjectFilter::within(set.id)).await?;
        Ok(variables.iter().map(|variable| reach.view(variable)).collect())
    }

    /// Updates a variable of a set, or creates one if `before` is `None`.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] for an invalid attribute, or if the set is a project's and only the config file can set the variable.
    pub async fn save_set_variable(
        &self,
        caller: Principal<'_>,
        set: &Object<VariableSet>,
        before: Option<&Object<Variable>>,
        change: VariableChange,
    ) -> Result<VariableView, Refusal> {
        self.refuse_file_managed(set.id)?;
        let variable = self.apply_variable_change(before.map(|before| &before.data), change).await?;
        let attachments = self.attachments(set).await?;
        let reach = self.reach(set, &attachments).await?;
        reach.check(&variable)?;
        let write = self.put_variable(set.organization, set.id.to_string(), before, variable);
        Ok(reach.view(&self.as_author(caller, attachments, write).await?))
    }

    /// Checks the variables of a new set that is to be attached to `targets`, before anything is stored.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if one is invalid or repeated, or only the config file can give it to a target.
    pub async fn check_new_variables(
        &self,
        set: &Object<VariableSet>,
        targets: &[String],
        all: &[VariableChange],
    ) -> Result<(), Refusal> {
        let reach = self.reach(set, targets).await?;
        let mut names = HashSet::new();
        for change in all {
            let variable = self.apply_variable_change(None, change.clone()).await?;
            reach.check_reserved(&variable)?;
            if let Some(taken) = names.replace(variable.object_name()) {
                return Err(map_key_conflict(store::Error::Exists(taken).into()));
            }
        }
        Ok(())
    }

    /// Makes any other change to a set, which also attaches it to `targets`.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the set is a project's, and has a variable that only the config file can give a new target.
    pub async fn change_variable_set<T>(
        &self,
        caller: Principal<'_>,
        set: &Object<VariableSet>,
        targets: &[String],
        write: impl Future<Output = Result<T, Refusal>> + Send,
    ) -> Result<T, Refusal> {
        let mut attachments = self.attachments(set).await?;
        if set.parent.parse::<ProjectId>().is_ok() {
            let added = Vec::from_iter(targets.iter().filter(|id| !attachments.contains(id)).cloned());
            let reach = self.reach(set, &added).await?;
            for variable in self.store().all_matching::<Variable>(&ObjectFilter::within(set.id)).await? {
                reach.check_reserved(&variable.data)?;
            }
            attachments.extend(added);
        }
        self.as_author(caller, attachments, write).await
    }

    /// The workspaces and projects that a project's set is attached to. Empty for an organization's set.
    async fn attachments(&self, set: &Object<VariableSet>) -> Result<Vec<String>, store::Error> {
        if set.parent.parse::<ProjectId>().is_err() {
            return Ok(Vec::new());
        }
        Ok(self.store().linked(Link::VariableSet, [set.id]).await?.into_values().flatten().collect())
    }

    async fn reach(&self, set: &Object<VariableSet>, targets: &[String]) -> Result<Reach, store::Error> {
        let Some(id) = set.parent.parse::<ProjectId>().ok().filter(|_| !targets.is_empty()) else {
            return Ok(Reach(Vec::new()));
        };
        let project: Object<Project> = self.store().object(id).await?;
        let config = self.engine.config();
        let mut workspaces = self.store().workspaces().await?;
        workspaces
            .retain(|one| one.origin == Origin::ConfigFile && one.project == id && one.removed_at.is_none());
        workspaces.retain(|one| targets.contains(&set.parent) || targets.contains(&one.id.to_string()));
        let with_file = |Workspace { name, .. }| {
            let file = FileVariables::of(&config, config.workspaces.get(&name), project.name());
            (name, file)
        };
        Ok(Reach(workspaces.into_iter().map(with_file).collect()))
    }

    /// Makes the caller an author of the next plans of these workspaces and projects. The record precedes the write, so that no
    /// crash omits it, and is renewed afterwards, because a run that was queued in between has the old values.
    async fn as_author<T>(
        &self,
        caller: Principal<'_>,
        owners: Vec<String>,
        write: impl Future<Output = Result<T, Refusal>> + Send,
    ) -> Result<T, Refusal> {
        let record = || {
            let edit = VariableEdit { by: caller.name(), at: self.engine.now() };
            store::unaudited(self.store().track(owners.iter().map(|owner| edit.saved(owner)).collect()))
        };
        record().await?;
        let written = write.await?;
        if let Err(error) = record().await {
            tracing::warn!(%error, "cannot update the time of a change of variables");
        }
        Ok(written)
    }
}
