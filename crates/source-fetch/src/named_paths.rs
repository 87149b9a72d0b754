//! Finds the paths outside its directory that a configuration or variable file mentions, wherever they end up.

use std::path::{Component, Path, PathBuf};

/// The known start of each path with `..` or `dirname`, resolved from each of the `bases`. Module sources and the arguments of
/// file functions are omitted, because they are analyzed exactly.
pub(crate) fn named_paths(text: &str, bases: [&Path; 2]) -> Vec<PathBuf> {
    let is_path = |char: char| !char.is_whitespace() && !"\"${}*?[](),=".contains(char);
    let is_source = |line: &str| {
        line.split(['=', ':']).next().is_some_and(|name| name.trim().trim_matches('"') == "source")
    };
    let mut paths = Vec::new();
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with(['#', '/']) && !is_source(line)) {
        let levels = line.matches("dirname(").count();
        if levels > 0 && line.contains("path.") && !line.contains("basename(dirname(") {
            paths.extend(
                bases.iter().filter_map(|base| base.ancestors().take(levels + 1).last()).map(Path::to_owned),
            );
        }
        let mut start = 0;
        for piece in line.split_inclusive(|char| !is_path(char)) {
            let (before, word) = (&line[..start], piece.trim_end_matches(|char| !is_path(char)));
            start += piece.len();
            // The last name continues in an interpolation or a wildcard.
            let is_cut = piece.ends_with(['$', '*', '?', '[', '{']);
            let known = if is_cut { word.rsplit_once('/').map_or("", |(known, _)| known) } else { word };
            if known.split('/').any(|name| name == "..") && !is_in_file_function(before) {
                paths.extend(bases.iter().filter_map(|base| resolve(base, known)));
            }
        }
    }
    paths
}

/// Whether the text ends inside the first argument of a call such as `file(` or `templatefile(`.
fn is_in_file_function(before: &str) -> bool {
    before.rsplit_once('(').is_some_and(|(call, arguments)| {
        let name = call.rsplit(|char: char| !char.is_alphanumeric()).next().unwrap_or_default();
        (name.starts_with("file") || name == "templatefile") && !arguments.contains([',', ')'])
    })
}

/// `None` outside the configuration.
fn resolve(base: &Path, relative: &str) -> Option<PathBuf> {
    let mut path = base.to_owned();
    for component in Path::new(relative).components() {
        match component {
            Component::ParentDir => path.pop().then_some(())?,
            Component::Normal(name) => path.push(name),
            Component::CurDir | Component::RootDir | Component::Prefix(_) => {}
        }
    }
    Some(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_known_start_of_each_path() {
        for (text, expected) in [
            (r#"dir = "../assets""#, &["live/assets"][..]),
            (r#"dir = abspath("${path.module}/../../web/site-${var.name}/dist")"#, &["web"]),
            (r#"dirs = ["../a", "./../b/*.txt"]"#, &["live/a", "live/b"]),
            (r#"root = "${path.module}/../..""#, &[""]),
            (r#"x = templatefile("../a.tpl", { dir = "../b" })"#, &["live/b"]),
            (r#"dir = "../../../outside""#, &[]),
            (r#"source = "../modules/x""#, &[]),
            (r#"x = fileset("${path.module}/../a", "*") # ..."#, &[]),
            ("# see ../docs", &[]),
            ("dir = dirname(abspath(path.root))", &["live"]),
            ("dir = dirname(dirname(path.cwd))", &[""]),
            ("stage = basename(dirname(path.cwd))", &[]),
        ] {
            let mut found = named_paths(text, [Path::new("live/app"); 2]);
            found.dedup();
            assert_eq!(found, Vec::from_iter(expected.iter().map(PathBuf::from)), "{text}");
        }
    }
}
