//! Determines each workspace's state location.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use module_reader::{Backend, Namespace};
use source_fetch::Survey;

use crate::blocks::id_of;
use crate::environments::{BackendFiles, Files};
use crate::module::{Module, Modules};
use crate::notes::{Note, Notes, remark};
use crate::paths::normal;
use crate::tree::Tree;
use crate::workspace::{State, Workspace};

/// The argument that names a state, and those that name its container.
fn arguments(kind: &str) -> (&'static str, &'static [&'static str]) {
    match kind {
        "s3" | "oci" => ("key", &["bucket"]),
        "azurerm" => ("key", &["storage_account_name", "container_name"]),
        "gcs" => ("prefix", &["bucket"]),
        "oss" | "cos" => ("bucket", &["prefix", "key"]),
        "http" => ("address", &[]),
        "pg" => ("schema_name", &["conn_str"]),
        "kubernetes" => ("secret_suffix", &["namespace"]),
        "cloud" | "remote" => ("workspaces", &["organization"]),
        _ => ("path", &[]),
    }
}

/// The arguments that select another server, where the same names mean another state.
fn server_arguments(kind: &str) -> &'static [&'static str] {
    match kind {
        "s3" => &["endpoint", "endpoints"],
        "oci" => &["namespace", "region"],
        "consul" => &["address", "datacenter"],
        "kubernetes" => &["host", "config_path", "config_context", "config_context_cluster"],
        _ => &[],
    }
}

/// A digest of the server that a workspace's backend names, if it names one.
pub(crate) fn server(workspace: &Workspace) -> Option<String> {
    let backend = workspace.backend.as_ref()?;
    let value = |name: &&str| {
        let value = backend.arguments.get(*name)?;
        // Of S3's `endpoints`, only this one has the state.
        Some(value.get("s3").unwrap_or(value).as_str()?.trim_end_matches('/'))
    };
    let values = Vec::from_iter(server_arguments(&backend.kind).iter().filter_map(value));
    (!values.is_empty()).then(|| config::Root::location_digest(&values.join(" ")))
}

/// A digest of the namespaces that a workspace's backend selects, unless they are the default.
pub(crate) fn namespace(workspace: &Workspace) -> Option<String> {
    let namespaces = Location::of(workspace)?.namespaces;
    let values = Vec::from_iter(namespaces.iter().map(|one| format!("{}={}", one.name, one.value)));
    (!values.is_empty()).then(|| config::Root::location_digest(&values.join(" ")))
}

/// Returns the location arguments that a backend lacks, including those with defaults, which a script may override.
pub(crate) fn missing(backend: &Backend) -> Vec<&'static str> {
    let (name, container) = arguments(&backend.kind);
    let lacks = |name: &&str| backend.arguments.get(*name).is_none_or(|value| value == "");
    container.iter().copied().chain([name]).filter(lacks).filter(|_| backend.kind != "cloud").collect()
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Location {
    name: String,
    /// The container arguments, such as the bucket. `None` marks an unknown one.
    container: Vec<Option<String>>,
    /// Those other than the default.
    namespaces: Vec<Namespace>,
}

impl Location {
    /// Returns the location of a Terraform workspace's state, or `None` if its key is unknown.
    pub(crate) fn new(backend: &Backend, workspace: &str, directory: &Path) -> Option<Self> {
        let (name, container) = arguments(&backend.kind);
        let name = match (backend.kind.as_str(), workspace) {
            _ if backend.is_cloud() => match backend.workspaces("name").as_str() {
                Some(name) => format!("cloud {name}"),
                None => format!("cloud {}{workspace}", backend.workspaces("prefix").as_str()?),
            },
            ("local", "default") => {
                let path = directory.join(backend.text(name)?);
                format!("local {}", normal(&path).unwrap_or(path).display())
            }
            ("s3", "default") => format!("s3 {}", backend.text(name)?),
            ("s3", _) => {
                let prefix = backend.text("workspace_key_prefix").unwrap_or("env:");
                format!("s3 {prefix}/{workspace}/{}", backend.text(name)?)
            }
            (kind, _) => format!("{kind} {workspace} {}", backend.text(name)?.trim_matches('/')),
        };
        Some(Self {
            name,
            container: container.iter().map(|name| backend.text(name).map(Into::into)).collect(),
            namespaces: backend.other_namespaces(workspace),
        })
    }

    fn of(workspace: &Workspace) -> Option<Self> {
        let selected = workspace.options.terraform_workspace.as_deref().unwrap_or("default");
        let mut backend = workspace.backend.clone().unwrap_or_else(|| Backend {
            kind: "local".into(),
            arguments: [("path".into(), "terraform.tfstate".into())].into_iter().collect(),
            is_external: None,
        });
        if backend.is_cloud() {
            backend.arguments.insert("workspaces".into(), serde_json::json!({ "name": workspace.name }));
        }
        Self::new(&backend, selected, &workspace.directory)
    }

    /// Identifies a state in an external backend, if all of its location is known. The digest is stored, and omits the
    /// [`server`] and the [`namespace`].
    pub(crate) fn digest(workspace: &Workspace) -> Option<String> {
        let backend = workspace.backend.as_ref().filter(|backend| !backend.is_cloud())?;
        let is_external = backend.kind != "local" || backend.text("path")?.starts_with('/');
        let location =
            Self::of(workspace).filter(|found| is_external && found.container.iter().all(Option::is_some))?;
        Some(config::Root::location_digest(&format!("{} {:?}", location.name, location.container)))
    }

    fn first_container(&self) -> Option<String> {
        self.container.first().cloned().flatten()
    }

    /// Whether both locations may be the same. Unknown arguments match anything.
    fn may_be(&self, other: &Self) -> bool {
        self.name == other.name
            && self.container.iter().zip(&other.container).all(|(a, b)| a.is_none() || b.is_none() || a == b)
    }
}

/// The state locations of workspaces, which are identified by index.
pub(crate) struct Locations(BTreeMap<String, ByContainer>);

/// The locations with one name, by their first container argument.
type ByContainer = BTreeMap<Option<String>, Vec<(usize, Location)>>;

impl Locations {
    pub(crate) fn of(workspaces: &[Workspace]) -> Self {
        let mut all: BTreeMap<_, ByContainer> = BTreeMap::new();
        for (index, location) in
            workspaces.iter().enumerate().filter_map(|(i, one)| Some((i, Location::of(one)?)))
        {
            let named = all.entry(location.name.clone()).or_default();
            named.entry(location.first_container()).or_default().push((index, location));
        }
        Self(all)
    }

    /// Returns the workspace whose state may be at a location, unless there are several.
    pub(crate) fn only_match(&self, wanted: &Location) -> Option<usize> {
        let named = self.0.get(&wanted.name)?;
        let candidates: Box<dyn Iterator<Item = _>> = match wanted.first_container() {
            None => Box::new(named.values()),
            known => Box::new(named.get(&known).into_iter().chain(named.get(&None))),
        };
        let mut matches =
            Vec::from_iter(candidates.flatten().filter(|(_, location)| location.may_be(wanted)));
        // The environment can select a namespace too, so one only decides between several.
        if matches.len() > 1 {
            matches.retain(|(_, location)| location.namespaces == wanted.namespaces);
        }
        if let [(index, _)] = matches[..] { Some(*index) } else { None }
    }
}

/// The backend of a plain workspace, with the arguments of its options.
pub(crate) fn backend_of(workspace: &Workspace, tree: &Tree, modules: &Modules) -> Option<Backend> {
    let Workspace { directory, options, .. } = workspace;
    let mut backend = modules.get(directory)?.backend.clone()?;
    backend.arguments.extend(tree.merged(directory, &options.backend_config_files));
    backend.arguments.extend(options.backend_config.clone());
    Some(backend)
}

/// Completes a plain workspace's backend and state, and reports what remains unknown.
pub(crate) fn resolve(
    workspace: &mut Workspace,
    tree: &Tree,
    modules: &Modules,
    survey: &Survey,
    notes: &mut Notes,
) {
    workspace.backend = backend_of(workspace, tree, modules);
    let Workspace { directory, options, state, backend, .. } = workspace;
    let is_external = |backend: &&Backend| match backend.kind.as_str() {
        "local" => backend.text("path").is_some_and(|path| path.starts_with('/')),
        _ => !backend.is_cloud(),
    };
    if let Some(backend) = backend.as_ref().filter(is_external) {
        *state = State::Backend(backend.kind.clone());
        let uses_workspaces = backend.text("workspace_key_prefix").is_some()
            || modules.reachable(directory).iter().any(|module| module.uses_workspace_name);
        if uses_workspaces && options.terraform_workspace.is_none() && workspace.order.is_none() {
            let text = "it uses Terraform workspaces, and `default` is assumed; add a workspace with \
                        `terraform_workspace` for each name in `terraform workspace list`";
            notes.check(directory, text);
        }
        return;
    }

    // Signalbox stores this state, and refuses backend arguments for it.
    let had_arguments = !options.backend_config_files.is_empty() || !options.backend_config.is_empty();
    options.backend_config_files.clear();
    options.backend_config.clear();
    if had_arguments && !backend.as_ref().is_some_and(Backend::is_cloud) {
        notes.untranslated(directory, "backend arguments: the configuration has no external backend");
    }
    if *state == State::Unknown && survey.needs_pull {
        *state = State::Remote(options.terraform_workspace.clone());
    } else if *state == State::Unknown && modules.get(directory).is_none_or(|module| module.broken.is_empty())
    {
        let text = "no backend or state file was found, so the first plan creates everything; if the resources exist, \
                    upload their state with `signalbox state push`";
        notes.check(directory, text);
    }
}

/// Whether a root module's environments need backend files of their own.
pub(crate) fn backend_files(root: &Path, module: &Module, files: &Files, tree: &Tree) -> BackendFiles {
    let Some(backend) = module.backend.as_ref().filter(|backend| backend.kind != "cloud") else {
        return BackendFiles::Refused;
    };
    let with = |environment: &str| {
        let mut backend = backend.clone();
        backend.arguments.extend(tree.merged(root, &files.of(environment)));
        backend
    };
    let (shared, location) = (with(""), |backend: &Backend| Location::new(backend, "default", root));
    let is_taken = files.named().any(|environment| location(&with(environment)) == location(&shared));
    if missing(&shared).is_empty() && !is_taken { BackendFiles::Optional } else { BackendFiles::Required }
}

/// A note for each directory whose workspaces would share a state. Those of one state have the same text.
pub(crate) fn shared(workspaces: &[Workspace]) -> BTreeSet<Note> {
    let mut users: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for workspace in
        workspaces.iter().filter(|one| one.options.terragrunt || matches!(one.state, State::Backend(_)))
    {
        let is_known =
            |found: &Location| workspace.backend.is_some() && found.container.iter().all(Option::is_some);
        Location::of(workspace)
            .filter(is_known)
            .into_iter()
            .for_each(|it| users.entry(it).or_default().push(workspace));
    }
    let mut notes = BTreeSet::new();
    for mut users in users.into_values() {
        let servers = Vec::from_iter(users.iter().map(|one| server(one)));
        let shares = |own: Option<String>| {
            servers
                .iter()
                .filter(|other| config::Root::may_be_one_server(own.as_ref(), other.as_ref()))
                .nth(1)
                .is_some()
        };
        users.retain(|one| shares(server(one)));
        let [first, ..] = users[..] else { continue };
        let (count, first) = (users.len(), id_of(first));
        let prefixes = users.iter().map(|one| one.backend.as_ref()?.text("workspace_key_prefix"));
        let text = || match BTreeSet::from_iter(prefixes.clone()).len() > 1 {
            true => remark!(
                "{count} roots, such as {first}, have the same state location, because `workspace_key_prefix` has no effect in the Terraform \
                 workspace `default`; set `terraform_workspace` to a name from `terraform workspace list`"
            ),
            false => remark!(
                "{count} roots, such as {first}, have the same state location; give each its own, or set the `backend_config` or \
                 `terraform_workspace` with which you keep them apart"
            ),
        };
        notes.extend(users.iter().map(|one| text().at(&one.directory)));
    }
    notes
}
