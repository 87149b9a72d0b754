//! Finds the variables and source settings that a waiting plan has used, and that now have other values.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use runner::RunDir;
use serde_json::Value;
use store::{Extent, PlanSummary, Run, Settings, Workspace};
use vcs_types::Refs;

use super::compared_variables::Compared;
use crate::context::Context;
use crate::workspaces::fingerprints::Selection;
use crate::workspaces::settings;

impl Context {
    pub(super) async fn changed_variables(
        &self,
        run: &Run,
        workspace: &Workspace,
        plan: &PlanSummary,
    ) -> Result<Vec<String>, store::Error> {
        if run.facts.plan_only || run.has_launched_apply() || run.state.is_final() {
            return Ok(Vec::new());
        }
        let (config, revision) = (Arc::downgrade(&self.config()), self.store.revision());
        if let Some(known) = self.changed_variables.lock().get(&run.id)
            && known.config.ptr_eq(&config)
            && self.store.is_unchanged(Extent::Workspace(run.workspace), known.revision)
        {
            return Ok(known.names.clone());
        }
        // Without its snapshot, the run's apply fails.
        let Ok(Some(then)) = settings::of_run(self.store.blobs(), &RunDir::new(&self.data_dir, run.id))
        else {
            return Ok(Vec::new());
        };
        let (now, refs) = (self.settings(workspace).await?, self.watched.refs_of(workspace.id));
        let mut names = Vec::new();
        if let Some(now) = &now {
            names = differences(&then, now);
            names.extend(changed_selection(&then, now, refs.as_deref()).map(|name| (name.to_owned(), None)));
        }
        if let Some(json) = plan.plan_json.filter(|_| names.iter().any(|(_, input)| input.is_some())) {
            match self.plan_variables(json).await {
                Ok(used) => names.retain(|(_, input)| {
                    input.as_ref().is_none_or(|input| used.declared.contains_key(input))
                }),
                Err(error) if error.is_transient() => return Err(error),
                Err(_) => {}
            }
        }
        let names = Vec::from_iter(BTreeSet::from_iter(names.into_iter().map(|(name, _)| name)));
        self.changed_variables.lock().insert(run.id, Compared { config, revision, names: names.clone() });
        Ok(names)
    }
}

/// The name of each changed setting, with the input variable that it sets. A credential counts too, because the apply
/// would use its old value.
fn differences(then: &Settings, now: &Settings) -> Vec<(String, Option<String>)> {
    let inputs = |settings: &Settings| -> BTreeMap<String, Value> {
        settings
            .variables
            .iter()
            .chain(&settings.sensitive_variables)
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect()
    };
    let environment = |settings: &Settings| -> BTreeMap<String, String> {
        settings
            .environment
            .iter()
            .chain(&settings.sensitive_environment)
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect()
    };
    let of_inputs = changed(&inputs(then), &inputs(now)).into_iter().map(|name| (name.clone(), Some(name)));
    let of_environment = changed(&environment(then), &environment(now)).into_iter().map(|name| {
        let input = name.strip_prefix("TF_VAR_").map(str::to_owned);
        (name, input)
    });
    let is_overridden = |input: &String| {
        then.run_variables.iter().any(|own| own.key == *input)
            && ![then, now].iter().any(|one| one.fixed_variables.contains(input))
    };
    of_inputs.chain(of_environment).filter(|(_, input)| !input.as_ref().is_some_and(is_overridden)).collect()
}

/// The settings that select other files or another state than before.
fn changed_selection(
    then: &Settings,
    now: &Settings,
    refs: Option<&Refs>,
) -> impl Iterator<Item = &'static str> {
    let (before, current) =
        (Selection { settings: then, refs }.fingerprints(), Selection { settings: now, refs });
    let differs = |digest: Option<String>| digest.is_some_and(|digest| !current.means(&digest));
    let workspaces =
        [then, now].map(|one| one.command_options.terraform_workspace.as_deref().unwrap_or("default"));
    let all = [
        ("the source or working directory", differs(before.source)),
        ("var_files", differs(before.var_files)),
        ("terraform_workspace", workspaces[0] != workspaces[1]),
    ];
    all.into_iter().filter_map(|(name, has_changed)| has_changed.then_some(name))
}

fn changed<T: PartialEq>(then: &BTreeMap<String, T>, now: &BTreeMap<String, T>) -> BTreeSet<String> {
    then.keys().chain(now.keys()).filter(|name| then.get(*name) != now.get(*name)).cloned().collect()
}

#[cfg(test)]
mod tests {
    use lifecycle::RunVariable;

    use super::*;

    #[test]
    fn every_variable_counts_unless_the_run_overrides_it() {
        let settings = |value: &str| Settings {
            variables: ["size", "own"].map(|name| (name.to_owned(), value.into())).into(),
            environment: [("REGION".to_owned(), value.to_owned())].into(),
            sensitive_environment: ["TOKEN", "TF_VAR_key"]
                .map(|name| (name.to_owned(), value.to_owned()))
                .into(),
            run_variables: vec![RunVariable { key: "own".into(), value: "1".into() }],
            ..Settings::default()
        };

        let names =
            Vec::from_iter(differences(&settings("a"), &settings("b")).into_iter().map(|(name, _)| name));

        assert_eq!(names, ["size", "REGION", "TF_VAR_key", "TOKEN"]);
    }
}
