//! Translates the paths whose changes start a run, without I/O.
//!
//! The source uses either its patterns alone, or its prefixes and the working directory. Signalbox adds both to the paths that it
//! derives, so the translation starts by excluding everything.

use crate::document::{Resource, elements};

/// Patterns that select the same files as the source's settings. `None` if the source selects every file.
pub(crate) fn patterns(workspace: &Resource) -> Option<Vec<String>> {
    let texts = |name: &str| elements(&workspace.attributes[name]).iter().filter_map(|one| one.as_str());
    let mut globs: Vec<String> = texts("trigger-patterns").map(str::to_owned).collect();
    if globs.is_empty() {
        let directory = workspace.text("working-directory").trim_start_matches("./").trim_matches('/');
        if ["", "."].contains(&directory) {
            return None;
        }
        globs.extend([directory].into_iter().chain(texts("trigger-prefixes")).map(escaped));
    }
    // Here, a pattern that matches a directory matches its contents too. Later patterns override these exclusions.
    let is_shallow = |glob: &String| (glob == "*" || glob.ends_with("/*")) && !glob.ends_with("**/*");
    let (mut shallow, deep): (Vec<_>, Vec<_>) = globs.into_iter().partition(is_shallow);
    shallow.sort_by_key(|glob| glob.trim_start_matches('/').matches('/').count());
    let shallow = shallow.into_iter().flat_map(|glob| [glob.clone(), format!("!{glob}/*")]);
    Some(["!**".to_owned()].into_iter().chain(shallow).chain(deep).collect())
}

fn escaped(path: &str) -> String {
    let literal = |c: char| if "*?[]{}".contains(c) { format!("[{c}]") } else { c.to_string() };
    format!("/{}", path.trim_start_matches("./").trim_matches('/').chars().map(literal).collect::<String>())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn selects_only_what_the_source_selects() {
        let directory = json!({ "working-directory": "./live/[a]/", "trigger-prefixes": ["modules/"] });
        let globs = json!({ "working-directory": "a", "trigger-patterns": ["/m/**/*", "/a/b/*", "/a/*"] });
        for (attributes, expected) in [
            (json!({ "trigger-prefixes": ["modules"] }), None),
            (directory, Some("!** /live/[[]a[]] /modules")),
            (globs, Some("!** /a/* !/a/*/* /a/b/* !/a/b/*/* /m/**/*")),
        ] {
            let found = patterns(&Resource { attributes, ..Resource::default() });
            assert_eq!(found.map(|all| all.join(" ")).as_deref(), expected);
        }
    }
}
