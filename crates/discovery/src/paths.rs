//! Helpers for relative paths and environment names.

use std::ffi::OsStr;
use std::path::{Component, Path, PathBuf};

/// Words in a path that do not name an environment.
const GENERIC: &str = "all azurerm backend backends base common conf config configs consul default defaults env environment \
    environments envs gcs global globals hcl http inputs json main pg remote s3 secret secrets settings shared state terraform tf \
    tfbackend tfstate tfvars values var variables vars workspace workspaces";

/// Words that name a deployment stage.
const STAGES: &str =
    "dev development nonprod prd preprod preproduction prod production qa sandbox stage staging stg test uat";

/// Resolves `.` and `..`; `None` if the path is absolute or leaves the searched directory.
pub(crate) fn normal(path: &Path) -> Option<PathBuf> {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => normal.push(name),
            Component::CurDir => {}
            Component::ParentDir if normal.pop() => {}
            Component::ParentDir | Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    Some(normal)
}

/// Returns the path of `file` relative to `directory`.
pub(crate) fn relative(directory: &Path, file: &Path) -> String {
    let common = directory.iter().zip(file).take_while(|(a, b)| a == b).count();
    let up = directory.iter().skip(common).map(|_| OsStr::new(".."));
    up.chain(file.iter().skip(common)).collect::<PathBuf>().to_string_lossy().into_owned()
}

pub(crate) fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

pub(crate) fn file_name(path: &Path) -> &str {
    path.file_name().and_then(OsStr::to_str).unwrap_or_default()
}

pub(crate) fn words(path: &str) -> impl Iterator<Item = String> {
    path.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_lowercase)
}

/// Whether a space-separated list contains the word.
pub(crate) fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|other| other == word)
}

/// Whether a word names a deployment stage, such as `prod`.
pub(crate) fn is_stage(word: &str) -> bool {
    is_among(&word.to_lowercase(), STAGES)
}

/// Derives an environment name: `prod` for `env/prod.tfvars`, `prod/terraform.tfvars` and `backend-prod.hcl`. Empty for
/// a shared file.
pub(crate) fn environment_of(path: &str) -> String {
    let mut own: Vec<_> = words(path).filter(|word| !is_among(word, GENERIC)).collect();
    own.dedup();
    own.join("-")
}

/// Extracts a module source's subdirectory: `aws/vpc` for `git::https://host/repository//aws/vpc?ref=v1`. The source
/// may be this repository.
pub(crate) fn subdirectory(source: &str) -> Option<&str> {
    let (_, path) = source.split('?').next()?.rsplit("://").next()?.split_once("//")?;
    Some(path.trim_matches('/')).filter(|path| !["", "."].contains(path))
}
