//! Reads a configuration's HCP Terraform or Terraform Enterprise settings.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use lifecycle::names::{check_project_name, is_tag_key, is_tag_value};
use module_reader::Backend;
use serde_json::Value;

use crate::module::{Module, Modules};
use crate::notes::{Notes, remark};
use crate::paths::file_name;
use crate::workspace::{State, Workspace};

/// Takes the name, project and tags from a `cloud` block or the `remote` backend.
pub(crate) fn apply(workspace: &mut Workspace, modules: &Modules, notes: &mut Notes) {
    let Some(backend) = workspace.backend.clone().filter(Backend::is_cloud) else { return };
    let directory = workspace.directory.clone();
    let text = "its state and variables are in HCP Terraform or Terraform Enterprise; `signalbox import tfe` copies them";
    notes.check(&directory, text);

    let mut selected = workspace.options.terraform_workspace.take();
    let prefix = backend.workspaces("prefix").as_str();
    if let Some(name) = backend.workspaces("name").as_str() {
        (workspace.name, workspace.has_fixed_name, selected) = (name.into(), true, None);
    } else {
        workspace.has_fixed_name = selected.is_some();
        if selected.is_none() {
            let text = "it selects its workspaces by tags, a prefix or the environment, so their names are guessed; \
                        use those from `terraform workspace list`, or `signalbox import tfe`";
            notes.check(&directory, text);
            selected = workspace.suffix.as_ref().map(|suffix| match (prefix, file_name(&directory)) {
                (Some(_), _) | (_, "") => suffix.clone(),
                (None, name) => format!("{name}-{suffix}"),
            });
        }
        if let Some(selected) = &selected {
            workspace.name = format!("{}{selected}", prefix.unwrap_or_default());
        }
    }
    if let State::File(path, _) = std::mem::replace(&mut workspace.state, State::Remote(selected)) {
        notes.leave_out(&path, "a local state, although the configuration stores its state remotely");
    }
    if backend.kind == "remote"
        && modules.reachable(&directory).iter().any(|module| module.uses_workspace_name)
    {
        let text = "`terraform.workspace` will be the workspace's full name; if your runs were local, set \
                    `terraform_workspace` to the output of `terraform workspace show`";
        notes.check(&directory, text);
    }

    if let Some(project) = backend.workspaces("project").as_str().filter(|name| *name != "Default Project") {
        match check_project_name(project) {
            Ok(()) => workspace.project = Some(project.into()),
            Err(rule) => notes.untranslated(&directory, format!("`project`: {rule}")),
        }
    }
    let tags = backend.workspaces("tags");
    let names = tags.as_array().into_iter().flatten().map(|name| (name.as_str().unwrap_or_default(), None));
    let pairs = tags.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), Some(value)));
    for (key, value) in names.chain(pairs) {
        let is_key = is_tag_key(key) && key.trim() == key;
        match value {
            None if is_key => workspace.tag_names.push(key.into()),
            Some(Value::String(value)) if is_key && is_tag_value(value) => {
                workspace.tags.insert(key.into(), value.as_str().into());
            }
            _ => notes.untranslated(&directory, remark!("the tag `{key:.60}` is invalid")),
        }
    }
}

/// The organization that most workspaces name.
pub(crate) fn organization(workspaces: &[Workspace], notes: &mut Notes) -> Option<String> {
    let mut members: BTreeMap<&str, Vec<&Workspace>> = BTreeMap::new();
    for workspace in workspaces {
        if let Some(name) = workspace.backend.as_ref().and_then(|backend| backend.text("organization")) {
            members.entry(name).or_default().push(workspace);
        }
    }
    let chosen = *members.iter().min_by_key(|(_, members)| Reverse(members.len()))?.0;
    for (name, members) in members.iter().filter(|(name, _)| **name != chosen) {
        let text = || remark!("the organization {name}: a config file has one organization, here {chosen}");
        members.iter().for_each(|workspace| notes.untranslated(&workspace.directory, text()));
    }
    Some(chosen.into())
}

/// Reports module sources of the form `HOST/NAMESPACE/NAME/SYSTEM` outside the public registries.
pub(crate) fn report_private_modules(workspace: &Workspace, modules: &[&Module], notes: &mut Notes) {
    const PUBLIC: [&str; 4] =
        ["registry.terraform.io", "registry.opentofu.org", "github.com", "bitbucket.org"];
    for source in modules.iter().flat_map(|module| &module.remote_sources) {
        let address = source.split("//").next().unwrap_or_default();
        let [host, _, _, system] = address.split('/').collect::<Vec<_>>()[..] else { continue };
        let is_registry =
            host.contains('.') && !host.contains('@') && system.chars().all(char::is_alphanumeric);
        if is_registry && !host.contains("::") && !PUBLIC.contains(&host) {
            let text = remark!(
                "{address} is in a private registry; serve it with a `module` block and `hostname_aliases = [\"{host}\"]`, \
                 or give runs a token for that host"
            );
            notes.check(&workspace.directory, text);
        }
    }
}
