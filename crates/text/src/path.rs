//! Paths inside a repository or an archive, which have slashes on every system.

/// Joins a relative path to a directory, and resolves `.` and `..` without following links. `None` if it leaves the root.
pub fn resolve(directory: &str, path: &str) -> Option<String> {
    let mut names = Vec::new();
    for name in directory.split('/').chain(path.split('/')) {
        match name {
            "" | "." => {}
            ".." => drop(names.pop()?),
            name => names.push(name),
        }
    }
    Some(names.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_stays_below_the_root() {
        assert_eq!(resolve("envs/dev/", "./../../m//a b.tf").as_deref(), Some("m/a b.tf"));
        assert_eq!(resolve("envs", "..").as_deref(), Some(""));
        assert_eq!(resolve("envs", "../../envs/a.tf"), None);
    }
}
