//! Translates `atlantis.yaml`. Every key becomes a setting, already matches Signalbox's behaviour, or is reported.

mod arguments;
mod hook;
mod keys;
mod project;
mod script;
mod shell;
mod workflow;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use globset::{GlobBuilder, GlobMatcher};

use crate::file_kind::FileKind;
use crate::module::Modules;
use crate::notes::{Notes, remark};
use crate::paths::normal;
use crate::tree::Tree;
use crate::units::Units;
use crate::workspace::Workspace;
use crate::yaml::{self, Node};
use project::Translator;

const MAX_PROJECTS: usize = 10_000;

/// An `atlantis.yaml` that cannot be read. Guessing instead could select the wrong states.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {}: {problem}", file.display())]
pub struct InvalidAtlantis {
    file: PathBuf,
    problem: String,
}

#[derive(Default)]
pub(crate) struct Atlantis {
    /// The path of `atlantis.yaml`, or `None` if the repository does not use Atlantis.
    pub(crate) file: Option<PathBuf>,
    /// The translated projects, by directory.
    pub(crate) projects: BTreeMap<PathBuf, Vec<Workspace>>,
    only_projects: bool,
    ignored: Vec<GlobMatcher>,
}

impl Atlantis {
    pub(crate) fn read(
        tree: &Tree,
        modules: &Modules,
        units: &Units,
        notes: &mut Notes,
    ) -> Result<Self, InvalidAtlantis> {
        let file = tree.directly_in(Path::new(""), FileKind::Atlantis).next();
        let above = PathBuf::from("../".repeat(tree.depth_in_repository()) + "atlantis.yaml");
        for other in
            tree.all(FileKind::Atlantis).chain([above.as_path()]).filter(|other| Some(*other) != file)
        {
            if tree.read(other).is_ok_and(|text| text.lines().any(|line| line.starts_with("projects:"))) {
                notes.check(other, "not read; if Atlantis uses it, run `signalbox init` in its directory");
            }
        }
        let Some(file) = file else { return Ok(Self::default()) };
        let invalid = |problem: String| InvalidAtlantis { file: file.into(), problem };
        let text = tree.read(file).map_err(|error| invalid(error.to_string()))?;
        let translator = Translator { tree, modules, units, workflows: BTreeMap::new() };
        Self::translate(file, &text, translator, notes).map_err(|error| invalid(error.to_string()))
    }

    /// Whether Atlantis never plans this directory, given that no project names it.
    pub(crate) fn ignores(&self, directory: &Path) -> bool {
        self.only_projects || self.ignored.iter().any(|glob| glob.is_match(directory))
    }

    fn translate(
        file: &Path,
        text: &str,
        mut translator: Translator<'_>,
        notes: &mut Notes,
    ) -> yaml::Result<Self> {
        let mut top = yaml::parse(text)?.fields()?;
        if let Some(version) = top.take("version").filter(|node| !matches!(node.text(), Ok("2" | "3"))) {
            return Err(version.invalid("`version` must be 2 or 3"));
        }
        translator.workflows = top.fields("workflows")?.0;
        let entries = top.list("projects")?;
        let mut discovery = top.fields("autodiscover")?;
        let only_projects = match discovery.take("mode") {
            Some(mode) if mode.text()? == "enabled" => false,
            Some(mode) if mode.text()? == "disabled" => true,
            Some(mode) if mode.text()? != "auto" => {
                return Err(mode.invalid("expected auto, enabled or disabled"));
            }
            _ => !entries.is_empty(),
        };
        let ignored = discovery.list("ignore_paths")?.iter().map(glob).collect::<Result<_, _>>()?;
        keys::report(discovery, file, notes);
        keys::report(top, file, notes);

        let mut projects: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut unused: BTreeSet<_> = translator.workflows.keys().map(String::as_str).collect();
        let mut count = 0;
        for entry in &entries {
            let mut fields = entry.fields()?;
            let dir = fields.take("dir").ok_or_else(|| entry.invalid("a project needs a `dir`"))?;
            let directories = directories(&dir, &translator)?;
            count += directories.len();
            if count.max(entries.len()) > MAX_PROJECTS {
                return Err(entry.invalid(format!("there are more than {MAX_PROJECTS} projects")));
            }
            if directories.is_empty() {
                let text =
                    "an Atlantis project whose `dir` is not a configuration or unit in this repository";
                notes.untranslated(Path::new(dir.text()?), text);
            }
            for directory in directories {
                let workspace = translator.project(&directory, fields.clone(), notes)?;
                projects.entry(directory).or_default().push(workspace);
            }
            unused.remove(fields.text("workflow")?.unwrap_or_default().as_str());
        }
        for name in unused {
            notes.leave_out(file, remark!("the workflow {name:.60}, which no project names"));
        }
        notes.check(
            file,
            "credentials and default workflows on the Atlantis server are unknown; add those that you use",
        );
        Ok(Self { file: Some(file.into()), projects, only_projects, ignored })
    }
}

fn glob(node: &Node) -> yaml::Result<GlobMatcher> {
    let pattern = node.text()?.trim_start_matches("./").trim_end_matches('/');
    let glob = GlobBuilder::new(pattern).literal_separator(true).build();
    Ok(glob.map_err(|error| node.invalid(error.kind().to_string()))?.compile_matcher())
}

/// The configurations and units that a project's `dir` names.
fn directories(
    dir: &Node,
    Translator { tree, modules, units, .. }: &Translator<'_>,
) -> yaml::Result<BTreeSet<PathBuf>> {
    let is_runnable = |path: &PathBuf| {
        units.found.contains_key(path)
            || modules.get(path).is_some() && tree.directly_in(path, FileKind::Terragrunt).next().is_none()
    };
    let text = dir.text()?;
    if text.contains(['*', '?', '[']) {
        let glob = glob(dir)?;
        let all = modules.0.keys().chain(units.found.keys());
        return Ok(all
            .filter(|path| glob.is_match(path))
            .filter(|path| is_runnable(path))
            .cloned()
            .collect());
    }
    let path = normal(Path::new(text.trim_start_matches('/'))).and_then(|path| tree.resolve(&path));
    Ok(path.filter(is_runnable).into_iter().collect())
}
