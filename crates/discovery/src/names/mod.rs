//! Valid and unique workspace names. See docs/reference/init.md, "Names".
//!
//! Each [`Form`] in turn offers a name to the workspaces that have none. A name that several of them want goes to
//! none, so that the order of directories never decides which of them gets it.

mod existing;
mod segments;
mod shorten;

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;

use crate::notes::{Notes, remark};
use crate::workspace::Workspace;
pub(crate) use existing::Existing;
use segments::Shared;

const MAX_LENGTH: usize = 90;
/// Up to this many workspaces are named after their whole paths, if those fit.
const SMALL_REPOSITORY: usize = 20;

/// Converts any text to a valid name: `live/prod` becomes `live-prod`.
pub fn name_of(text: &str, otherwise: &str) -> String {
    let name = sanitized(&text.chars().take(MAX_LENGTH).collect::<String>());
    if name.is_empty() { otherwise.to_owned() } else { name }
}

/// Replaces the characters that a name cannot contain. The result is ASCII, and can be empty or too long.
fn sanitized(text: &str) -> String {
    text.replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-").trim_matches('-').to_owned()
}

/// The directory, without those that Terragrunt generates for stacks.
fn visible_path(workspace: &Workspace) -> PathBuf {
    workspace.directory.iter().filter(|name| *name != ".terragrunt-stack").collect()
}

/// The ways to name a workspace, in order of preference.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// The name from a `cloud` block, the `remote` backend or an Atlantis project.
    Declared,
    /// The whole path, if it fits and the repository is small.
    Plain,
    /// The path without shared segments.
    Short,
    /// The same with its last segment, which distinguishes `app/stack` from `app`.
    ShortWithLast,
    /// The whole path.
    Full,
    /// The whole path with `--` for each slash, which distinguishes `app/prod` from `app-prod`.
    Separated,
}

struct Namer<'a> {
    workspaces: &'a [Workspace],
    existing: &'a Existing,
    /// The name of the searched directory.
    own_name: &'a str,
    shared: Shared,
    names: Vec<Option<String>>,
    /// The assigned names, in lower case.
    taken: HashSet<String>,
}

/// Assigns unique workspace names. Existing names have priority, then declared ones, then those derived from paths.
pub(crate) fn assign(workspaces: &mut [Workspace], existing: &Existing, own_name: &str, notes: &mut Notes) {
    let names = existing.names_of(workspaces);
    let taken = names.iter().flatten().map(|name| name.to_lowercase()).collect();
    let paths = Vec::from_iter(workspaces.iter().map(visible_path));
    let shared = Shared::among(paths.iter().map(PathBuf::as_path));
    let mut namer = Namer { workspaces, existing, own_name, shared, names, taken };
    namer.take_fixed_names();
    for form in [Form::Declared, Form::Plain, Form::Short, Form::ShortWithLast, Form::Full, Form::Separated] {
        namer.offer(form);
    }
    let names = namer.finish(notes);
    for (workspace, name) in workspaces.iter_mut().zip(names) {
        if workspace.has_fixed_name && name != workspace.name {
            let text = remark!(
                "the workspace name {:.100} is invalid or taken, so this is {name}; set `terraform_workspace`, and \
                 never upload one state to two workspaces",
                workspace.name
            );
            notes.check(&workspace.directory, text);
        }
        workspace.name = name;
    }
    existing.report_missing(workspaces, notes);
}

impl Namer<'_> {
    /// Gives each name that a backend dictates to the first workspace that has it.
    fn take_fixed_names(&mut self) {
        for (workspace, name) in self.workspaces.iter().zip(&mut self.names) {
            let wanted = sanitized(&workspace.name);
            let is_valid = workspace.has_fixed_name && (1..=MAX_LENGTH).contains(&wanted.len());
            if name.is_none() && is_valid && self.taken.insert(wanted.to_lowercase()) {
                *name = Some(wanted);
            }
        }
    }

    fn offer(&mut self, form: Form) {
        if self.names.iter().all(Option::is_some) {
            return;
        }
        let texts: Vec<_> = self.workspaces.iter().map(|workspace| self.spell(workspace, form)).collect();
        let offers = shorten::all(&texts, MAX_LENGTH).into_iter().enumerate();
        let offers: Vec<_> =
            offers.filter(|(i, name)| self.names[*i].is_none() && !name.is_empty()).collect();
        let mut demand: HashMap<String, usize> = HashMap::new();
        offers.iter().for_each(|(_, name)| *demand.entry(name.to_lowercase()).or_default() += 1);
        for (index, name) in offers {
            let key = name.to_lowercase();
            let is_free = form == Form::Declared || !self.existing.reserves(&key, &self.workspaces[index]);
            if is_free && demand.get(&key) == Some(&1) && self.taken.insert(key) {
                self.names[index] = Some(name);
            }
        }
    }

    /// Returns a workspace's name in one form and at any length, or an empty string if the form does not apply.
    fn spell(&self, workspace: &Workspace, form: Form) -> String {
        let (declared, directory) = (sanitized(&workspace.name), &visible_path(workspace));
        let whole = |slash| {
            let path = sanitized(&directory.to_string_lossy().replace('/', slash));
            if path.is_empty() { self.own_name.to_owned() } else { path }
        };
        let suffix = workspace.suffix.as_deref().unwrap_or_default();
        let with = |path: String| {
            if path.is_empty() { path } else { sanitized(&format!("{declared}-{path}-{suffix}")) }
        };
        let full = with(whole("-"));
        let is_plain = self.workspaces.len() <= SMALL_REPOSITORY && full.len() <= MAX_LENGTH;
        match form {
            Form::Declared => declared,
            Form::Plain if !is_plain => String::new(),
            Form::Short | Form::ShortWithLast if !is_plain => {
                with(sanitized(&self.shared.without(directory, form == Form::ShortWithLast)))
            }
            Form::Separated => with(whole("--")),
            _ => full,
        }
    }

    /// Names the remaining workspaces, whose paths differ in nothing that a name can express, with a checksum.
    fn finish(mut self, notes: &mut Notes) -> Vec<String> {
        let names = std::mem::take(&mut self.names).into_iter().zip(self.workspaces);
        let mut attempts: HashMap<String, usize> = HashMap::new();
        let named = names.map(|(name, workspace)| {
            name.unwrap_or_else(|| {
                let stem = shorten::middle(&self.spell(workspace, Form::Full), MAX_LENGTH - "-123abc".len());
                let Workspace { name, directory, suffix, .. } = workspace;
                let identity = format!("{name}/{}/{}", directory.display(), suffix.as_deref().unwrap_or(""));
                let attempt = attempts.entry(identity.clone()).or_default();
                loop {
                    *attempt += 1;
                    let name = format!("{stem}-{:06x}", checksum(&format!("{attempt}{identity}")));
                    let key = name.to_lowercase();
                    if !self.existing.reserves(&key, workspace) && self.taken.insert(key) {
                        let text = remark!(
                            "its path gives no unique name, so this is {name}; rename it before its first run"
                        );
                        notes.check(directory, text);
                        return name;
                    }
                }
            })
        });
        named.collect()
    }
}

/// FNV-1a, folded to 24 bits. Unlike the standard library's hashers, it is the same in every release.
fn checksum(text: &str) -> u32 {
    let hash =
        text.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    ((hash >> 24) ^ hash) & 0xff_ffff
}

#[cfg(test)]
mod tests;
