//! Finds and summarizes local state files in a source.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::module_files::{Dialect, terraform_files};

/// The local backend's arguments: the state path of the `default` workspace, and the directory for all others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct Local {
    pub(crate) path: Option<String>,
    pub(crate) workspace_dir: Option<String>,
}

/// A state file found in a source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FoundState {
    /// The path shown to users.
    pub(crate) path: PathBuf,
    pub(crate) content: Content,
}

/// A summary of a state file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Content {
    State {
        serial: u64,
        resources: usize,
    },
    /// The state has no resources or outputs.
    Empty,
    Unreadable(String),
}

/// The read limit, which exceeds any usable state.
const MAX_STATE_BYTES: u64 = 1 << 30;

impl Content {
    /// A description for users; `None` if the state is empty.
    pub(crate) fn summary(&self) -> Option<String> {
        match self {
            Self::Empty => None,
            Self::State { serial, resources } => {
                Some(format!("serial {serial}, {}", text::count(*resources, "resource")))
            }
            Self::Unreadable(why) => Some(format!("which can't be read: {why}")),
        }
    }

    /// Summarizes a state of any Terraform version, without retaining its values.
    pub(crate) fn read(state: impl Read) -> Self {
        type Named = BTreeMap<String, IgnoredAny>;
        /// Up to Terraform 0.11, resources and outputs are nested in modules.
        #[derive(Deserialize)]
        struct Module {
            #[serde(default)]
            resources: Named,
            #[serde(default)]
            outputs: Named,
        }
        #[derive(Deserialize)]
        struct State {
            serial: u64,
            #[serde(default)]
            resources: Vec<IgnoredAny>,
            #[serde(default)]
            outputs: Named,
            #[serde(default)]
            modules: Vec<Module>,
            encrypted_data: Option<IgnoredAny>,
        }
        let mut state = std::io::BufReader::new(state.take(MAX_STATE_BYTES));
        if let Ok(Err(error)) = std::io::BufRead::fill_buf(&mut state).map(files::text::check_unmarked) {
            return Self::Unreadable(error.problem());
        }
        match serde_json::from_reader::<_, State>(state) {
            Ok(state) if state.encrypted_data.is_some() => Self::Unreadable("it is encrypted".to_owned()),
            Ok(state) => {
                let in_modules = state.modules.iter().map(|module| module.resources.len()).sum::<usize>();
                let resources = state.resources.len() + in_modules;
                let outputs = state.outputs.len()
                    + state.modules.iter().map(|module| module.outputs.len()).sum::<usize>();
                match resources + outputs {
                    0 => Self::Empty,
                    _ => Self::State { serial: state.serial, resources },
                }
            }
            // Terraform empties the file after migrating its state to a backend.
            Err(error) if error.is_eof() && error.line() <= 1 && error.column() == 0 => Self::Empty,
            Err(error) => Self::Unreadable(error.to_string()),
        }
    }
}

/// Signs of the state that Terraform would use in a directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Evidence {
    /// The state files, most likely first.
    pub(crate) states: Vec<FoundState>,
    /// The backend that the directory was initialized with, unless it is `local`.
    pub(crate) initialised: Option<String>,
    /// The terraform workspace that was selected, unless that is `default`.
    pub(crate) selected: Option<String>,
}

impl Evidence {
    /// Discards evidence for Terraform workspaces other than `name`.
    pub(crate) fn narrow_to(&mut self, name: &str) {
        self.selected = None;
        self.states.retain(|state| terraform_workspace_of(&state.path).is_none_or(|other| other == name));
        self.states.sort_by_key(|state| terraform_workspace_of(&state.path).is_none());
    }
}

/// `prod` for a file in `terraform.tfstate.d/prod`.
pub fn terraform_workspace_of(state: &Path) -> Option<&str> {
    let directory = state.parent()?;
    directory.parent()?.ends_with("terraform.tfstate.d").then(|| directory.file_name()?.to_str())?
}

const STATE: &str = "terraform.tfstate";

/// Collects the evidence in a local directory, given the configuration's local backend arguments.
pub(crate) fn collect(directory: &Path, local: &Local) -> Evidence {
    let (initialised, initially) = match initialised(directory) {
        Some(Backend { r#type, config }) if r#type == "local" => {
            // A path passed to `terraform init` is recorded only here.
            (None, config.and_then(|config| serde_json::from_value(config).ok()).unwrap_or_default())
        }
        Some(Backend { r#type, .. }) => (Some(r#type), Local::default()),
        None => (None, Local::default()),
    };
    let selected = selected(directory);
    let said = [local, &initially];
    let dirs = said.iter().filter_map(|local| local.workspace_dir.as_deref()).chain(["terraform.tfstate.d"]);
    let dirs: Vec<PathBuf> = dirs.map(|dir| directory.join(dir)).collect();

    let mut states = States(Vec::new());
    if let Some(name) = &selected {
        for dir in &dirs {
            states.add(dir.join(name).join(STATE));
        }
    }
    for path in said.iter().filter_map(|local| local.path.as_deref()) {
        states.add_or_backup(directory.join(path));
    }
    states.add(directory.join("errored.tfstate"));
    states.add_or_backup(directory.join(STATE));
    for dir in &dirs {
        for path in listed(dir) {
            states.add(path.join(STATE));
        }
    }
    for path in unreferenced_states(directory) {
        states.add(path);
    }
    Evidence { states: states.0, initialised, selected }
}

struct States(Vec<FoundState>);

impl States {
    /// Adds the state file at `path`, and returns whether it exists.
    fn add(&mut self, path: PathBuf) -> bool {
        if self.0.iter().any(|found| found.path == path) {
            return true;
        }
        // Terraform would have written a readable regular file.
        let Ok(files::Found::File(file)) = files::open(&path) else { return false };
        self.0.push(FoundState { content: Content::read(file), path });
        true
    }

    /// Adds the state file at `path`, or its backup if the file is missing.
    fn add_or_backup(&mut self, path: PathBuf) {
        let mut backup = path.clone().into_os_string();
        backup.push(".backup");
        if !self.add(path) {
            self.add(backup.into());
        }
    }
}

/// Finds other `*.tfstate` files, as written by `-state=FILE`. Files that the configuration mentions are data, as for
/// `terraform_remote_state`.
fn unreferenced_states(directory: &Path) -> Vec<PathBuf> {
    let mut others = listed(directory);
    others.retain(|path| path.extension().is_some_and(|extension| extension == "tfstate"));
    if others.is_empty() {
        return others;
    }
    let files = terraform_files(directory, Dialect::OpenTofu).unwrap_or_default();
    let texts: Vec<_> =
        files.iter().filter_map(|name| std::fs::read_to_string(directory.join(name)).ok()).collect();
    others.retain(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        texts.iter().all(|text| !text.contains(&*name))
    });
    others
}

/// Lists a directory in sorted order. A missing directory is treated as empty.
fn listed(directory: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// The backend recorded by `terraform init`.
#[derive(Deserialize)]
struct Backend {
    r#type: String,
    config: Option<serde_json::Value>,
}

fn initialised(directory: &Path) -> Option<Backend> {
    #[derive(Deserialize)]
    struct Record {
        backend: Backend,
    }
    let record = files::open(&directory.join(".terraform").join(STATE)).and_then(files::Found::file).ok()?;
    let Record { backend } = serde_json::from_reader(record.take(MAX_STATE_BYTES)).ok()?;
    Some(backend)
}

fn selected(directory: &Path) -> Option<String> {
    let mut name = String::new();
    let file = files::open(&directory.join(".terraform/environment")).and_then(files::Found::file).ok()?;
    file.take(256).read_to_string(&mut name).ok()?;
    // The name is used as a path component.
    let name = name.trim();
    (!matches!(name, "" | "default" | "." | "..") && !name.contains('/')).then(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_serial_and_resource_count() {
        for (text, expected) in [
            (
                r#"{"version":4,"serial":7,"resources":[{"a":1},{}],"outputs":{}}"#,
                Content::State { serial: 7, resources: 2 },
            ),
            (
                r#"{"version":4,"serial":7,"resources":[],"outputs":{"a":{"value":1}}}"#,
                Content::State { serial: 7, resources: 0 },
            ),
            (r#"{"version":4,"serial":7,"resources":[],"outputs":{}}"#, Content::Empty),
            ("", Content::Empty),
            // The format up to Terraform 0.11.
            (
                r#"{"version":3,"serial":7,"modules":[{"path":["root"],"outputs":{},"resources":{"a.b":{},"a.c":{}}}]}"#,
                Content::State { serial: 7, resources: 2 },
            ),
            (
                r#"{"version":3,"serial":7,"modules":[{"path":["root"],"outputs":{},"resources":{}}]}"#,
                Content::Empty,
            ),
        ] {
            assert_eq!(Content::read(text.as_bytes()), expected, "{text}");
        }
        let encrypted = r#"{"serial":1,"lineage":"x","encrypted_data":"…","encryption_version":"v0"}"#;
        for text in ["{", "[]", "not a state", r#"{"serial":"x"}"#, encrypted] {
            assert!(matches!(Content::read(text.as_bytes()), Content::Unreadable(_)), "{text}");
        }
    }

    /// The files, the local backend's arguments, and the expected state files in order.
    type Case = (&'static [(&'static str, &'static str)], Local, &'static [&'static str]);

    #[test]
    fn finds_all_local_backend_states() {
        const ANY: &str = r#"{"version":4,"serial":1,"resources":[{}]}"#;
        let local = |path: &str, dir: &str| {
            let some = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
            Local { path: some(path), workspace_dir: some(dir) }
        };
        let table: [Case; 9] = [
            (
                &[("terraform.tfstate", ANY), ("terraform.tfstate.backup", ANY)],
                local("", ""),
                &["terraform.tfstate"],
            ),
            (&[("terraform.tfstate.backup", ANY)], local("", ""), &["terraform.tfstate.backup"]),
            (
                &[("state/a", ANY), ("terraform.tfstate", ANY)],
                local("state/a", ""),
                &["state/a", "terraform.tfstate"],
            ),
            (&[("state/a.backup", ANY)], local("state/a", ""), &["state/a.backup"]),
            (&[("envs/prod/terraform.tfstate", ANY)], local("", "envs"), &["envs/prod/terraform.tfstate"]),
            (
                &[
                    ("terraform.tfstate", ANY),
                    ("terraform.tfstate.d/a/terraform.tfstate", ANY),
                    ("terraform.tfstate.d/b/terraform.tfstate", ANY),
                    (".terraform/environment", "b"),
                ],
                local("", ""),
                &[
                    "terraform.tfstate.d/b/terraform.tfstate",
                    "terraform.tfstate",
                    "terraform.tfstate.d/a/terraform.tfstate",
                ],
            ),
            // After `terraform init -backend-config=path=x/y`.
            (
                &[
                    ("x/y", ANY),
                    (
                        ".terraform/terraform.tfstate",
                        r#"{"version":3,"backend":{"type":"local","config":{"path":"x/y","workspace_dir":null}}}"#,
                    ),
                ],
                local("", ""),
                &["x/y"],
            ),
            // After `terraform apply -state=prod.tfstate`.
            (&[("prod.tfstate", ANY), ("main.tf", "")], local("", ""), &["prod.tfstate"]),
            (&[("net.tfstate", ANY), ("main.tf", "path = \"net.tfstate\"")], local("", ""), &[]),
        ];
        for (files, local, expected) in table {
            let place = tempfile::tempdir().unwrap();
            for (name, text) in files {
                let path = place.path().join(name);
                std::fs::create_dir_all(path.parent().unwrap()).unwrap();
                std::fs::write(path, text).unwrap();
            }
            let states = collect(place.path(), &local).states;
            let found: Vec<_> =
                states.iter().map(|found| found.path.strip_prefix(place.path()).unwrap()).collect();
            assert_eq!(found, expected.iter().map(Path::new).collect::<Vec<_>>(), "{files:?}");
        }
    }
}
