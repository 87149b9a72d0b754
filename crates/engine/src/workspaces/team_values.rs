//! Records what a run does with its team's variables, for [`lifecycle::team_values`].

use std::collections::HashMap;

use lifecycle::team_values::{Effect, Group, TeamValues, TeamVariable};
use runner::run_files::read_json;
use source_fetch::FetchReport;
use store::{Object, Origin, Run, Settings, Variable, VariableCategory, Workspace};

use super::running::WorkspaceSettings;
use super::team_variables::{FileVariables, Ignored, Slot, StoredVariables};

/// The record for a run with these settings, without regard to the contents of variable files.
pub(crate) fn of(workspace: &Workspace, stored: &StoredVariables, settings: &Settings) -> TeamValues {
    if workspace.origin != Origin::ConfigFile {
        return TeamValues::default();
    }
    let reaching = stored.by_precedence();
    let team_wins: HashMap<_, _> =
        reaching.iter().map(|one| (one.data.object_name(), stored.is_teams(one))).collect();
    let effect = |variable: &Variable| match variable.category {
        _ if team_wins.get(&variable.object_name()) == Some(&false) => Effect::Overridden,
        VariableCategory::Terraform if !settings.command_options.var_files.is_empty() => Effect::BeneathFiles,
        VariableCategory::Env if !settings.hooks.is_empty() => Effect::HiddenFromHooks,
        VariableCategory::Terraform | VariableCategory::Env => Effect::Applies,
    };
    let ignored = stored.ignored.iter().map(|(one, why)| match why {
        Ignored::Overridden(_) => (one, Effect::Overridden),
        Ignored::FormerProject => (one, Effect::Withheld),
    });
    let kept = reaching.iter().filter(|one| stored.is_teams(one)).map(|one| (*one, effect(&one.data)));
    let all: Vec<(&Object<Variable>, Effect)> = kept.chain(ignored).collect();
    let own = workspace.id.to_string();
    let group = |category| {
        let variables = all.iter().filter(|(one, _)| one.data.category == category).map(|(one, effect)| {
            (
                one.id,
                TeamVariable { name: one.data.key.clone(), is_of_set: one.parent != own, effect: *effect },
            )
        });
        Some(Group { project: workspace.project, variables: variables.collect() })
    };
    TeamValues {
        inputs: group(VariableCategory::Terraform),
        environment: group(VariableCategory::Env),
        is_inferred: false,
    }
}

impl WorkspaceSettings {
    /// The record in a run's settings, with the values marked that its variable files are known to override.
    pub(crate) async fn team_values_of(
        &self,
        run: &Run,
        settings: &Settings,
    ) -> Result<TeamValues, store::Error> {
        let mut all = settings.team_values.clone();
        let has_values = !settings.team_variables.is_empty() || !settings.team_environment.is_empty();
        if !has_values || settings.command_options.var_files.is_empty() {
            return Ok(all);
        }
        let files = self.in_variable_files_of(run).await?;
        let groups =
            [(VariableCategory::Terraform, &mut all.inputs), (VariableCategory::Env, &mut all.environment)];
        for (category, group) in groups {
            for one in group.iter_mut().flat_map(|group| group.variables.values_mut()) {
                if one.effect != Effect::Withheld && files.place(&Slot::new(category, &one.name)).is_some() {
                    one.effect = Effect::Overridden;
                }
            }
        }
        Ok(all)
    }

    /// What the files that the run has fetched set. A run that has no files, yet or any longer, is judged by its source.
    async fn in_variable_files_of(&self, run: &Run) -> Result<FileVariables, store::Error> {
        let Ok(Some(report)) = read_json::<FetchReport>(&self.runner.run_dir(run.id).fetch_report()) else {
            return Ok(self
                .in_variable_files(&self.store.workspace(run.workspace).await?, run.pinned_key())
                .await);
        };
        let mut all = FileVariables::default();
        report
            .in_var_files
            .iter()
            .for_each(|name| all.add(VariableCategory::Terraform, name, "a variable file"));
        Ok(all)
    }
}
