//! Chooses the engine and its version from lock files, version managers' files and the configuration's constraints.

use std::path::{Path, PathBuf};

use toml::de::{DeTable, DeValue};
use versions::{Constraint, Engine, LOCK_FILE};

use crate::file_kind::FileKind;
use crate::notes::{Notes, remark};
use crate::paths::{file_name, relative};
use crate::requirements::Requirements;
use crate::tree::Tree;
use crate::workspace::Workspace;

/// Version pin files, in order of precedence within a directory.
pub(crate) const FILES: [&str; 9] = [
    ".terraform-version",
    ".opentofu-version",
    ".tfswitchrc",
    "mise.toml",
    ".mise.toml",
    ".mise/config.toml",
    ".config/mise.toml",
    ".config/mise/config.toml",
    ".tool-versions",
];

struct Pin {
    file: PathBuf,
    /// The number of directory levels between the workspace and the pin file.
    distance: usize,
    engine: Engine,
    version: String,
}

/// Whether the directory has a lock file or a version pin of its own.
pub(crate) fn has_own(tree: &Tree, directory: &Path) -> bool {
    !tree.pin_files(&tree.base.join(directory), &FILES).is_empty() || tree.has(&directory.join(LOCK_FILE))
}

/// Maps a program or version manager tool name to an engine.
pub(crate) fn engine_named(tool: &str) -> Option<Engine> {
    match tool.rsplit(['/', ':']).next()? {
        "terraform" => Some(Engine::Terraform),
        "opentofu" | "tofu" => Some(Engine::Tofu),
        _ => None,
    }
}

/// Whether only OpenTofu reads this configuration file.
pub(crate) fn is_tofu_file(file: &Path) -> bool {
    file_name(file).trim_end_matches(".json").ends_with(".tofu")
}

/// Infers the engine from a directory's `.tofu` files or lock file.
fn engine_used_in(tree: &Tree, directory: &Path) -> Option<Engine> {
    let lock = tree.read_lossy(&directory.join(LOCK_FILE)).unwrap_or_default();
    if lock.contains("provider \"registry.opentofu.org/")
        || lock.contains("\"tofu init\"")
        || tree.directly_in(directory, FileKind::Configuration).any(is_tofu_file)
    {
        return Some(Engine::Tofu);
    }
    lock.contains("provider \"registry.terraform.io/").then_some(Engine::Terraform)
}

/// Fills in the engine and version, unless they are declared. `required` has the constraints of the module in `code`.
pub(crate) fn apply(
    workspace: &mut Workspace,
    tree: &Tree,
    code: &Path,
    required: &Requirements,
    notes: &mut Notes,
) {
    let directory = &workspace.directory;
    let pins = pins(tree, directory, notes);
    workspace.engine = workspace
        .engine
        .or(required.has_language.then_some(Engine::Tofu))
        .or_else(|| engine_used_in(tree, directory).or_else(|| engine_used_in(tree, code)))
        .or_else(|| {
            let first = pins.first()?;
            if pins.iter().all(|pin| pin.distance > first.distance || pin.engine == first.engine) {
                return Some(first.engine);
            }
            let usual = if workspace.options.terragrunt { Engine::Tofu } else { Engine::Terraform };
            let engine =
                directory.ancestors().find_map(|path| engine_named(file_name(path))).unwrap_or(usual);
            notes.check(
                directory,
                format!("both engines are pinned, and {} is assumed; check `engine`", engine.title()),
            );
            Some(engine)
        });

    let constraint = required.constraint(workspace.engine);
    if constraint.is_err() {
        notes
            .untranslated(directory, "`required_version` is not a valid constraint; set `terraform_version`");
    }
    if workspace.version.is_none() {
        match (pins.iter().find(|pin| Some(pin.engine) == workspace.engine), pins.first()) {
            (Some(pin), _) => workspace.version = pinned_version(pin, notes),
            (None, Some(other)) => {
                let text = remark!(
                    "{} pins another engine than this directory uses; check `engine`",
                    other.file.display()
                );
                notes.check(directory, text);
            }
            (None, None) => {}
        }
    }
    let Ok(Some(constraint)) = constraint else { return };
    let pinned = workspace.version.as_ref().and_then(|version| version.parse::<Constraint>().ok());
    let is_excluded = |version: &&_| required.allow(workspace.engine, version) == Ok(false);
    if let Some(version) = pinned.as_ref().and_then(Constraint::exact).filter(is_excluded) {
        let setting = if required.has_language { "a `language` block" } else { "`required_version`" };
        notes.check(directory, remark!("{setting} excludes the pinned version {version}, and replaces it"));
        workspace.version = None;
    }
    workspace
        .version
        .get_or_insert_with(|| constraint.exact().map_or(constraint.to_string(), ToString::to_string));
}

fn pinned_version(pin: &Pin, notes: &mut Notes) -> Option<String> {
    let version = pin.version.trim_start_matches("prefix:").trim_start_matches('v');
    let numbers = version.split('.').map(str::parse).collect::<Result<Vec<u32>, _>>();
    let version = match version {
        "latest" | "latest-allowed" | "latest-stable" | "system" => return None,
        // Version managers read `1.9` as the newest 1.9.x.
        _ if numbers.is_ok_and(|numbers| numbers.len() < 3) => format!("~> {version}.0"),
        _ => version.to_owned(),
    };
    if version.parse::<Constraint>().is_err() {
        notes.untranslated(&pin.file, "it names no version or constraint; set `terraform_version`");
        return None;
    }
    Some(version)
}

/// The pins from a directory up to the repository's root, nearest first.
fn pins(tree: &Tree, directory: &Path, notes: &mut Notes) -> Vec<Pin> {
    let levels = directory.components().count() + tree.depth_in_repository() + 1;
    let mut pins = Vec::new();
    for (distance, above) in tree.base.join(directory).ancestors().take(levels).enumerate() {
        for name in tree.pin_files(above, &FILES) {
            let file = PathBuf::from(relative(&tree.base, &above.join(name)));
            match tree
                .read_lossy(&file)
                .map_err(|error| error.to_string())
                .and_then(|text| parse(name, &text))
            {
                Ok(found) => {
                    let pin = |(engine, version)| Pin { file: file.clone(), distance, engine, version };
                    pins.extend(found.into_iter().map(pin));
                }
                Err(reason) => notes.untranslated(&file, format!("cannot be read: {reason}")),
            }
        }
    }
    pins
}

fn parse(name: &str, text: &str) -> Result<Vec<(Engine, String)>, String> {
    let mut lines =
        text.lines().filter_map(|line| line.split('#').next()).map(str::trim).filter(|l| !l.is_empty());
    let tool = |line: &str| {
        let mut words = line.split_whitespace();
        Some((engine_named(words.next()?)?, words.next().unwrap_or_default().to_owned()))
    };
    Ok(match name {
        ".terraform-version" | ".tfswitchrc" => {
            vec![(Engine::Terraform, lines.next().unwrap_or_default().into())]
        }
        ".opentofu-version" => vec![(Engine::Tofu, lines.next().unwrap_or_default().into())],
        ".tool-versions" => lines.filter_map(tool).collect(),
        _ => {
            let table = DeTable::parse(text).map_err(|error| format!("invalid TOML: {}", error.message()))?;
            let tools = table.get_ref().get("tools").and_then(|tools| tools.get_ref().as_table());
            let pins = tools.into_iter().flatten().filter_map(|(tool, value)| {
                Some((
                    engine_named(tool.get_ref())?,
                    mise_version(value.get_ref()).unwrap_or_default().into(),
                ))
            });
            pins.collect()
        }
    })
}

fn mise_version<'v>(value: &'v DeValue<'_>) -> Option<&'v str> {
    match value {
        DeValue::Array(versions) => mise_version(versions.first()?.get_ref()),
        DeValue::Table(options) => mise_version(options.get("version")?.get_ref()),
        _ => value.as_str(),
    }
}
