//! Valid and unique names.

use std::collections::BTreeSet;

use crate::notes::Notes;
use crate::workspace::Workspace;

/// Converts any text to a valid name: `live/prod` becomes `live-prod`.
pub fn name_of(text: &str, otherwise: &str) -> String {
    let fits = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
    let name: String = text.chars().map(fits).take(90).collect();
    let name = name.trim_matches('-');
    if name.is_empty() { otherwise } else { name }.to_owned()
}

/// Assigns unique workspace names. Declared names take priority over those derived from paths.
pub(crate) fn assign(workspaces: &mut [Workspace], otherwise: &str, notes: &mut Notes) {
    let mut ordered: Vec<_> = workspaces.iter_mut().collect();
    ordered.sort_by_key(|workspace| (!workspace.has_fixed_name, workspace.name.is_empty()));
    let mut taken = BTreeSet::new();
    for workspace in ordered {
        if workspace.name.is_empty() {
            let base = name_of(&workspace.directory.to_string_lossy(), otherwise);
            let suffix = workspace.suffix.as_deref().map(|name| format!("-{name:.30}")).unwrap_or_default();
            let room = 86 - suffix.chars().count();
            workspace.name = format!("{base:.room$}{suffix}");
        }
        let stem = name_of(&workspace.name, otherwise);
        let (mut name, mut number) = (stem.clone(), 1);
        while !taken.insert(name.to_lowercase()) {
            number += 1;
            name = format!("{stem:.84}-{number}");
        }
        if workspace.has_fixed_name && name != workspace.name {
            let text = format!(
                "the workspace name {:.100} is invalid or taken, so this is {name}; set `terraform_workspace`, and \
                 never upload one state to two workspaces",
                workspace.name
            );
            notes.check(&workspace.directory, text);
        }
        workspace.name = name;
    }
}
