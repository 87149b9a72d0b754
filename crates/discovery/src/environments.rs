//! Splits a root module into environments, by the names of its variable files, backend files and Terraform workspaces.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use lifecycle::CommandOptions;
use lifecycle::option_kinds::check_terraform_workspace;
use source_fetch::{DetectedStorage, Survey, terraform_workspace_of};

use crate::notes::{Notes, remark};
use crate::paths::{environment_of, file_name, is_stage, normal, parent, words};
use crate::workspace::{State, Workspace};

/// The files of a root module, relative to its directory.
#[derive(Default)]
pub(crate) struct RootFiles {
    pub(crate) variables: Files,
    pub(crate) backends: Files,
}

impl RootFiles {
    /// Names the environments after their files alone, so that `projects/a.tfvars` pairs with `states/a.hcl`.
    fn align(&mut self) {
        let Self { variables, backends } = self;
        if variables.named().any(|name| backends.0.contains_key(name)) {
            return;
        }
        let names = |files: &Files| files.named().cloned().chain(files.short_names().into_values()).collect();
        let (of_variables, of_backends) = (names(variables), names(backends));
        variables.shorten(&of_backends);
        backends.shorten(&of_variables);
    }
}

/// What a root module's backend needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum BackendFiles {
    /// It has no `backend` block, so it takes no arguments.
    Refused,
    /// Without an environment's own file, it names no state, or that of another environment.
    Required,
    /// It names a state by itself.
    Optional,
}

/// Files by environment, with the shared ones under the empty name.
#[derive(Default)]
pub(crate) struct Files(BTreeMap<String, Vec<String>>);

impl Files {
    pub(crate) fn add(&mut self, environment: String, path: String) {
        self.0.entry(environment).or_default().push(path);
    }

    pub(crate) fn all(&self) -> Vec<String> {
        self.0.values().flatten().cloned().collect()
    }

    /// Drops environment-specific files if there are several environments. Used for a module with one state, where the
    /// right one is unknown.
    pub(crate) fn drop_alternatives(&mut self) {
        if self.named().count() > 1 {
            self.0.retain(|name, _| name.is_empty());
        }
    }

    pub(crate) fn named(&self) -> impl Iterator<Item = &String> {
        self.0.keys().filter(|name| !name.is_empty())
    }

    /// The environments' names without the words of the directory that has all their files, such as `projects`. A stage stays.
    /// Empty if that would not give each a name of its own.
    fn short_names(&self) -> BTreeMap<String, String> {
        let files = || self.named().flat_map(|name| &self.0[name]).map(Path::new);
        let directories = BTreeSet::from_iter(files().map(parent));
        let [directory] = Vec::from_iter(directories)[..] else { return BTreeMap::new() };
        let mut common =
            BTreeSet::from_iter(words(&directory.to_string_lossy()).filter(|word| !is_stage(word)));
        common.retain(|word| files().all(|file| words(file_name(file)).all(|own| own != *word)));
        let short =
            |name: &String| Vec::from_iter(words(name).filter(|word| !common.contains(word))).join("-");
        let names = BTreeMap::from_iter(self.named().map(|name| (name.clone(), short(name))));
        let distinct = BTreeSet::from_iter(names.values().filter(|name| !name.is_empty()));
        if distinct.len() == names.len() { names } else { BTreeMap::new() }
    }

    /// Gives the environments their [short names](Self::short_names), if that pairs one, or if the directory is a collection.
    /// One such as `eu` is part of what the environments are.
    fn shorten(&mut self, others: &BTreeSet<String>) {
        let names = self.short_names();
        let is_plural = |word: String| word.len() > 3 && word.ends_with('s');
        let is_collection =
            names.len() > 1 && names.keys().all(|name| words(name).next().is_some_and(is_plural));
        if is_collection || names.values().any(|name| others.contains(name)) {
            let renamed = |(name, files)| (names.get(&name).cloned().unwrap_or(name), files);
            self.0 = std::mem::take(&mut self.0).into_iter().map(renamed).collect();
        }
    }

    /// Returns an environment's files. Shared files come first, so that its own override them.
    pub(crate) fn of(&self, name: &str) -> Vec<String> {
        BTreeSet::from(["", name])
            .into_iter()
            .filter_map(|name| self.0.get(name))
            .flatten()
            .cloned()
            .collect()
    }
}

/// Returns one workspace per environment.
pub(crate) fn split(
    root: &Path,
    survey: &Survey,
    mut files: RootFiles,
    backend_files: BackendFiles,
    notes: &mut Notes,
) -> Vec<Workspace> {
    files.align();
    let RootFiles { variables, mut backends } = files;
    let located = |file: &str| normal(&root.join(file)).unwrap_or_default();
    if backend_files == BackendFiles::Refused {
        for file in std::mem::take(&mut backends).all() {
            notes.leave_out(&located(&file), "the configuration has no external backend");
        }
    }
    let workspace = |name: &str, terraform_workspace, state| Workspace {
        directory: root.into(),
        suffix: (!name.is_empty()).then(|| name.to_owned()),
        options: CommandOptions {
            var_files: variables.of(name),
            backend_config_files: backends.of(name),
            terraform_workspace,
            ..CommandOptions::default()
        },
        state,
        ..Workspace::default()
    };

    let has_backend = matches!(survey.storage, DetectedStorage::ByBackend { .. });
    let mut states = if has_backend { Vec::new() } else { survey.files.clone() };
    let local = states.iter().filter_map(|(path, _)| terraform_workspace_of(path));
    let mut workspaces = BTreeMap::new();
    for name in local.chain(survey.selected.as_deref()) {
        // `prod_eu` and `prod-eu.tfvars` are one environment, but two Terraform workspaces are never merged.
        let key = Some(environment_of(name)).filter(|key| !key.is_empty());
        let key = key.filter(|key| workspaces.get(key).is_none_or(|other| other == name));
        if check_terraform_workspace(name).is_ok() {
            workspaces.insert(key.unwrap_or_else(|| name.to_owned()), name.to_owned());
        }
    }
    let names: BTreeSet<&String> =
        variables.named().chain(backends.named()).chain(workspaces.keys()).collect();
    let by_backend_file = backends.named().next().is_some();
    let is_unpaired = |name: &&String| !backends.0.contains_key(*name);
    let lacks_backend_file = by_backend_file && backend_files == BackendFiles::Required;
    // Environments can share a backend only through separate Terraform workspaces.
    let by_workspace =
        !lacks_backend_file && (!workspaces.is_empty() && !by_backend_file || has_backend && names.len() > 1);

    let mut found = Vec::new();
    let mut assumed = Vec::new();
    for name in names {
        if lacks_backend_file && is_unpaired(&name) && !workspaces.contains_key(name) {
            let own = variables.0.get(name).into_iter().flatten();
            let text = "no backend file has a matching name, so it would have no state of its own; add one";
            own.for_each(|file| notes.leave_out(&located(file), text));
            continue;
        }
        let mut terraform_workspace = workspaces.get(name).cloned();
        if terraform_workspace.is_none()
            && by_workspace
            && is_unpaired(&name)
            && check_terraform_workspace(name).is_ok()
        {
            terraform_workspace = Some(name.clone());
            assumed.push(name.clone());
        }
        let state = take(&mut states, |path| match terraform_workspace_of(path) {
            Some(workspace) => Some(workspace) == terraform_workspace.as_deref(),
            None => path.file_name().is_some_and(|file| environment_of(&file.to_string_lossy()) == *name),
        });
        found.push(workspace(name, terraform_workspace, state));
    }
    if !assumed.is_empty() {
        let names = text::some_listed(&assumed, 5, "and");
        let text = remark!(
            "a Terraform workspace of its own name is assumed for {names}; compare with `terraform workspace list`. For one that \
             has its own backend key instead, set `backend_config`, and `terraform_workspace = \"default\"`"
        );
        notes.check(root, text);
    }

    let lacks_workspace = |one: &&Workspace| one.options.terraform_workspace.is_none();
    let in_default =
        Vec::from_iter(found.iter().filter(lacks_workspace).filter_map(|one| one.suffix.clone()));
    if has_backend && !in_default.is_empty() && in_default.len() < found.len() {
        let names = text::some_listed(&in_default, 5, "and");
        let text = remark!(
            "unlike the other environments, those with a backend file of their own get the Terraform workspace `default`: \
             {names}; if you select another one there, set `terraform_workspace`"
        );
        notes.check(root, text);
    }

    let is_default = |path: &Path| terraform_workspace_of(path).is_none();
    match &mut found[..] {
        [only] if only.options.terraform_workspace.is_none() && only.state == State::Unknown => {
            only.state = take(&mut states, is_default);
        }
        all if all.is_empty() || by_workspace && states.iter().any(|(path, _)| is_default(path)) => {
            found.insert(0, workspace("", None, take(&mut states, is_default)));
        }
        _ => {}
    }
    report_unassigned(states, notes);
    found
}

/// Gives declared workspaces the local states of their Terraform workspaces.
pub(crate) fn assign_states(workspaces: &mut [Workspace], survey: &Survey, notes: &mut Notes) {
    if survey.storage != DetectedStorage::ByDaemon {
        return;
    }
    let mut states = survey.files.clone();
    let names: Vec<_> = workspaces.iter().map(|one| one.options.terraform_workspace.clone()).collect();
    for (workspace, name) in workspaces.iter_mut().zip(&names) {
        if names.iter().filter(|other| *other == name).count() == 1 {
            workspace.state = take(&mut states, |path| terraform_workspace_of(path) == name.as_deref());
        }
    }
    report_unassigned(states, notes);
}

fn report_unassigned(states: Vec<(PathBuf, String)>, notes: &mut Notes) {
    for (path, summary) in states {
        let text =
            remark!("a state ({summary}) of no known environment; upload it with `signalbox state push`");
        notes.leave_out(&path, text);
    }
}

fn take(states: &mut Vec<(PathBuf, String)>, is_wanted: impl Fn(&Path) -> bool) -> State {
    let found = states.extract_if(.., |(path, _)| is_wanted(path)).next();
    found.map_or(State::Unknown, |(path, summary)| State::File(path, summary))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each environment as `name: var files | backend files | Terraform workspace | state`, then the paths left out.
    fn described(
        backend: bool,
        vars: &str,
        backends: &str,
        states: &str,
        selected: Option<&str>,
    ) -> Vec<String> {
        let list = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let kept = if backend {
            DetectedStorage::ByBackend { kind: "s3".into() }
        } else {
            DetectedStorage::ByDaemon
        };
        let files = list(states).into_iter().map(|path| (path.into(), String::new())).collect();
        let survey =
            Survey { storage: kept, files, needs_pull: false, selected: selected.map(str::to_owned) };
        let (mut files, mut notes) = (RootFiles::default(), Notes::default());
        list(vars).into_iter().for_each(|path| files.variables.add(environment_of(&path), path));
        list(backends).into_iter().for_each(|path| files.backends.add(environment_of(&path), path));
        let environments = split(
            Path::new(""),
            &survey,
            files,
            if backend { BackendFiles::Required } else { BackendFiles::Refused },
            &mut notes,
        )
        .into_iter()
        .map(|one| {
            let state = if let State::File(path, _) = one.state { path } else { PathBuf::new() };
            format!(
                "{}: {}|{}|{}|{}",
                one.suffix.unwrap_or_default(),
                one.options.var_files.join(" "),
                one.options.backend_config_files.join(" "),
                one.options.terraform_workspace.unwrap_or_default(),
                state.display()
            )
        });
        environments.chain(notes.left_out.iter().map(|note| format!("- {}", note.path.display()))).collect()
    }

    #[test]
    fn common_layouts_yield_same_environment() {
        for path in [
            "prod.tfvars",
            "env/prod.tfvars.json",
            "envs/PROD/terraform.tfvars",
            "backend-prod.hcl",
            "prod/prod.s3.tfbackend",
        ] {
            assert_eq!(environment_of(path), "prod", "{path}");
        }
        assert_eq!(environment_of("vars/common.tfvars"), "");
    }

    #[test]
    fn variable_files_pair_with_backend_files() {
        let vars = "common.tfvars dev.tfvars prod.tfvars qa.tfvars";
        assert_eq!(
            described(true, vars, "backend.hcl dev.tfbackend prod.tfbackend", "", None),
            [
                "dev: common.tfvars dev.tfvars|backend.hcl dev.tfbackend||",
                "prod: common.tfvars prod.tfvars|backend.hcl prod.tfbackend||",
                "- qa.tfvars",
            ]
        );
    }

    #[test]
    fn environments_never_share_backend_state() {
        assert_eq!(
            described(true, "a.tfvars b.tfvars", "", "", None),
            ["a: a.tfvars||a|", "b: b.tfvars||b|"]
        );
        assert_eq!(described(true, "a.tfvars", "", "", None), ["a: a.tfvars|||"]);
        assert_eq!(
            described(true, "prod-eu.tfvars", "", "", Some("prod_eu")),
            ["prod-eu: prod-eu.tfvars||prod_eu|"]
        );
    }

    #[test]
    fn local_states_are_assigned_or_reported() {
        let prod = "terraform.tfstate.d/prod/terraform.tfstate";
        assert_eq!(
            described(false, "prod.tfvars", "", &format!("terraform.tfstate {prod}"), None),
            [": |||terraform.tfstate".to_owned(), format!("prod: prod.tfvars||prod|{prod}")]
        );
        assert_eq!(
            described(false, "a.tfvars b.tfvars", "a.tfbackend", "terraform.tfstate b.tfstate", None),
            ["a: a.tfvars|||", "b: b.tfvars|||b.tfstate", "- a.tfbackend", "- terraform.tfstate"]
        );
        assert_eq!(
            described(false, "a.tfvars", "", "terraform.tfstate", None),
            ["a: a.tfvars|||terraform.tfstate"]
        );
        assert_eq!(described(false, "", "", "", None), [": |||"]);
    }
}
