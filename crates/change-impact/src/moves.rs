//! Decides from git's renames where the directories of a commit have moved.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use terragrunt::STACK_FILE;

use crate::listing::is_code;
use crate::tree::parent;

/// A file at one commit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileVersion {
    /// The path.
    pub path: String,
    /// The name of its content.
    pub object: String,
}

/// A file that was added, deleted or renamed, or a directory whose contents have changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileChange {
    /// `None` if it was added.
    pub old: Option<FileVersion>,
    /// `None` if it was deleted.
    pub new: Option<FileVersion>,
}

/// The directories that exchange places, as in a swap, or when `db` becomes `db-old` and `db-new` becomes `db`. `changes` has the
/// directories whose contents differ, and the result maps each of these `roots` to its new place. A root whose files are only
/// copied elsewhere or overwritten has not moved.
pub fn exchanged(changes: &[FileChange], roots: &BTreeSet<&str>) -> BTreeMap<String, String> {
    let mut places: HashMap<&str, (Vec<&str>, Vec<&str>)> = HashMap::new();
    for FileChange { old, new } in changes {
        old.iter().for_each(|old| places.entry(&old.object).or_default().0.push(&old.path));
        new.iter().for_each(|new| places.entry(&new.object).or_default().1.push(&new.path));
    }
    let mut moved =
        BTreeMap::from_iter(places.values().filter_map(|(old, new)| match (&old[..], &new[..]) {
            ([old], [new]) if roots.contains(old) => Some((*old, *new)),
            _ => None,
        }));
    let remaining =
        BTreeSet::from_iter(changes.iter().filter_map(|change| Some(change.new.as_ref()?.path.as_str())));
    loop {
        let (left, entered) =
            (BTreeSet::from_iter(moved.keys().copied()), BTreeSet::from_iter(moved.values().copied()));
        moved.retain(|old, new| match (remaining.contains(old), roots.contains(new)) {
            // `Moves::find` decides on an ordinary move.
            (false, false) => false,
            (remains, is_taken) => (!remains || entered.contains(old)) && (!is_taken || left.contains(new)),
        });
        if moved.len() == left.len() {
            return moved.into_iter().map(|(old, new)| (old.to_owned(), new.to_owned())).collect();
        }
    }
}

/// The relation between the directories that a commit removed and those that it added.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Moves {
    /// The new directory of each one whose files all went there unchanged, and nowhere else.
    pub certain: BTreeMap<String, String>,
    /// For each other one, the new directories that have most of its files.
    pub possible: BTreeMap<String, BTreeSet<String>>,
}

impl Moves {
    /// Matches the `removed` directories with the `added` ones.
    pub fn find(changes: &[FileChange], removed: &BTreeSet<&str>, added: &BTreeSet<&str>) -> Self {
        let old = stacks(changes.iter().filter_map(|change| change.old.as_ref()));
        let new = stacks(changes.iter().filter_map(|change| change.new.as_ref()));
        let mut moves = Self::by_files(changes, &(removed | &(&old - &new)), &(added | &(&new - &old)));
        let contents = [|change: &FileChange| change.old.clone(), |change: &FileChange| change.new.clone()]
            .map(|side| contents(changes.iter().filter_map(side)));
        // Another copy of the same template would look like an edited move.
        let mut edited = BTreeSet::from_iter(
            moves
                .certain
                .iter()
                .filter(|(old, new)| contents[0].get(*old) != contents[1].get(*new))
                .map(|(old, _)| old.clone()),
        );
        // A generated unit has no files, and follows its stack.
        for stack in &old {
            let Some(target) = moves.certain.get(*stack).cloned() else { continue };
            for unit in removed {
                let moved = unit
                    .strip_prefix(stack)
                    .filter(|rest| rest.starts_with('/'))
                    .map(|rest| format!("{target}{rest}"));
                if let Some(moved) = moved.filter(|moved| added.contains(moved.as_str())) {
                    moves.certain.entry((*unit).to_owned()).or_insert(moved);
                    edited.extend(edited.contains(*stack).then(|| (*unit).to_owned()));
                }
            }
        }
        moves.certain.retain(|old, new| removed.contains(old.as_str()) && added.contains(new.as_str()));
        moves.possible.retain(|old, _| removed.contains(old.as_str()) && !moves.certain.contains_key(old));
        let mut namesakes: HashMap<&str, Vec<&str>> = HashMap::new();
        for other in added - &moves.certain.values().map(String::as_str).collect() {
            namesakes.entry(last_name(other)).or_default().push(other);
        }
        for unit in removed.iter().filter(|unit| !moves.certain.contains_key(**unit)) {
            let others = namesakes.get(last_name(unit)).into_iter().flatten();
            for other in others.filter(|other| is_generated(unit) || is_generated(other)) {
                moves.possible.entry((*unit).to_owned()).or_default().insert((*other).to_owned());
            }
        }
        for (old, new) in moves.certain.extract_if(.., |old, _| edited.contains(old)) {
            moves.possible.insert(old, [new].into());
        }
        moves
    }

    fn by_files(changes: &[FileChange], removed: &BTreeSet<&str>, added: &BTreeSet<&str>) -> Self {
        let is_code = |file: &&FileVersion| is_code(&file.path);
        let new = |change: &'_ FileChange| {
            change.new.clone().filter(|file| is_code(&file) && added.contains(parent(&file.path)))
        };
        // Git pairs identical files arbitrarily, so each copy counts.
        let mut copies: HashMap<String, BTreeSet<String>> = HashMap::new();
        for file in changes.iter().filter_map(new) {
            copies.entry(file.object).or_default().insert(parent(&file.path).to_owned());
        }
        let mut scores: BTreeMap<&str, (usize, BTreeMap<String, usize>)> = BTreeMap::new();
        for change in changes {
            let Some(old) =
                change.old.as_ref().filter(is_code).filter(|old| removed.contains(parent(&old.path)))
            else {
                continue;
            };
            let objects = [Some(old.object.clone()), new(change).map(|file| file.object)];
            let targets: BTreeSet<_> =
                objects.iter().flatten().filter_map(|object| copies.get(object)).flatten().collect();
            let (files, received) = scores.entry(parent(&old.path)).or_default();
            *files += 1;
            targets.into_iter().for_each(|target| *received.entry(target.clone()).or_default() += 1);
        }
        let with = |test: fn(usize, usize) -> bool| -> BTreeMap<&str, Vec<&str>> {
            let select = |(files, received): &'_ (usize, BTreeMap<String, usize>)| -> Vec<&str> {
                received
                    .iter()
                    .filter(|(_, count)| test(**count, *files))
                    .filter_map(|(new, _)| added.get(new.as_str()).copied())
                    .collect()
            };
            scores.iter().map(|(old, score)| (*old, select(score))).collect()
        };
        let (complete, mut moves) = (with(|count, files| count == files), Self::default());
        for (old, targets) in &complete {
            let rivals = |new: &str| {
                Vec::from_iter(complete.iter().filter(|(_, all)| all.contains(&new)).map(|(old, _)| *old))
            };
            if let Some(new) = closest(old, targets).filter(|new| closest(new, &rivals(new)) == Some(*old)) {
                moves.certain.insert((*old).to_owned(), new.to_owned());
            }
        }
        let taken: BTreeSet<&str> = moves.certain.values().map(String::as_str).collect();
        for (old, targets) in with(|count, files| count * 2 > files) {
            let open: BTreeSet<_> =
                targets.into_iter().filter(|new| !taken.contains(new)).map(str::to_owned).collect();
            if !moves.certain.contains_key(old) && !open.is_empty() {
                moves.possible.insert(old.to_owned(), open);
            }
        }
        moves
    }
}

/// The directories of the stacks among these files.
fn stacks<'f>(files: impl Iterator<Item = &'f FileVersion>) -> BTreeSet<&'f str> {
    files.filter(|file| last_name(&file.path) == STACK_FILE).map(|file| parent(&file.path)).collect()
}

/// The names and contents of the files in each directory, without documentation.
fn contents(files: impl Iterator<Item = FileVersion>) -> HashMap<String, BTreeSet<(String, String)>> {
    let mut all: HashMap<_, BTreeSet<_>> = HashMap::new();
    for FileVersion { path, object } in files.filter(|file| !file.path.ends_with(".md")) {
        all.entry(parent(&path).to_owned()).or_default().insert((last_name(&path).to_owned(), object));
    }
    all
}

fn last_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn is_generated(directory: &str) -> bool {
    directory.contains(".terragrunt-stack/")
}

/// The only candidate, or else the one whose path ends most like `directory`.
fn closest<'c>(directory: &str, candidates: &[&'c str]) -> Option<&'c str> {
    let shared =
        |other: &&str| directory.rsplit('/').zip(other.rsplit('/')).take_while(|(a, b)| a == b).count();
    let most = candidates.iter().map(shared).max()?;
    let mut best = candidates.iter().filter(|other| shared(other) == most);
    best.next().filter(|_| best.next().is_none()).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each line is `OLD:OBJECT NEW:OBJECT`, with `-` for a missing side.
    fn moves(lines: &[&str]) -> Moves {
        let version = |text: &str| {
            text.split_once(':')
                .map(|(path, object)| FileVersion { path: path.into(), object: object.into() })
        };
        let changes: Vec<_> = lines
            .iter()
            .filter_map(|line| line.split_once(' '))
            .map(|(old, new)| FileChange { old: version(old), new: version(new) })
            .collect();
        let removed = changes.iter().filter_map(|change| Some(parent(&change.old.as_ref()?.path))).collect();
        let added = changes.iter().filter_map(|change| Some(parent(&change.new.as_ref()?.path))).collect();
        Moves::find(&changes, &removed, &added)
    }

    #[test]
    fn roots_exchange_places_only_if_none_is_overwritten_or_edited() {
        // Each entry is `DIRECTORY OLD NEW`. The roots are the directories that existed.
        let find = |entries: &[&str]| {
            let change = |entry: &&str| {
                let parts = Vec::from_iter(entry.split(' '));
                let side = |at: usize| {
                    (parts[at] != "-")
                        .then(|| FileVersion { path: parts[0].into(), object: parts[at].into() })
                };
                FileChange { old: side(1), new: side(2) }
            };
            let changes = Vec::from_iter(entries.iter().map(change));
            let roots =
                changes.iter().filter_map(|change| Some(change.old.as_ref()?.path.as_str())).collect();
            Vec::from_iter(exchanged(&changes, &roots).into_iter().map(|(old, new)| old + ">" + &new))
        };
        assert_eq!(find(&["a 1 2", "b 2 1"]), ["a>b", "b>a"]);
        assert_eq!(find(&["a 1 2", "b 2 -", "old - 1"]), ["a>old", "b>a"]);
        for entries in
            [&["a 1 2", "b 2 -"][..], &["a 1 3", "copy - 1"], &["dev 2 3", "prod 1 2"], &["a 1 -", "b - 1"]]
        {
            assert!(find(entries).is_empty(), "{entries:?}");
        }
    }

    #[test]
    fn identical_units_follow_their_paths_whatever_git_paired() {
        let found = moves(&[
            "dev/vpc/terragrunt.hcl:1 live/prod/vpc/terragrunt.hcl:1",
            "prod/vpc/terragrunt.hcl:1 live/dev/vpc/terragrunt.hcl:1",
        ]);
        assert_eq!(
            (&*found.certain["dev/vpc"], &*found.certain["prod/vpc"]),
            ("live/dev/vpc", "live/prod/vpc")
        );
    }

    #[test]
    fn a_copy_or_an_edited_move_is_not_certain() {
        for lines in [
            &["a/main.tf:1 b/main.tf:1", "- c/main.tf:1"][..],
            &["a/x.tf:1 b/x.tf:1", "a/y.tf:2 b/y.tf:3", "a/z.tf:4 -"],
            &["a/main.tf:1 b/main.tf:2"],
            &["a/main.tf:1 b/main.tf:1", "a/terraform.tfvars:2 -", "- b/terraform.tfvars:3"],
        ] {
            let found = moves(lines);
            assert!(found.certain.is_empty() && found.possible["a"].contains("b"), "{found:?}");
        }
    }

    #[test]
    fn generated_unit_follows_its_stack_or_may_have_moved_to_a_namesake() {
        let file =
            |path: &str| Some(FileVersion { path: format!("{path}/{STACK_FILE}"), object: "1".into() });
        let (old, new, other) =
            ("a/.terragrunt-stack/db", "b/.terragrunt-stack/db", "b/.terragrunt-stack/web");
        let find = |changes: &[FileChange]| Moves::find(changes, &[old].into(), &[new, other].into());
        let certain = [(old.to_owned(), new.to_owned())].into();
        assert_eq!(
            find(&[FileChange { old: file("a"), new: file("b") }]),
            Moves { certain, ..Moves::default() }
        );
        let possible = [(old.to_owned(), [new.to_owned()].into())].into();
        assert_eq!(find(&[]), Moves { possible, ..Moves::default() });
    }

    #[test]
    fn shared_boilerplate_is_no_move() {
        assert_eq!(
            moves(&["a/versions.tf:1 b/versions.tf:1", "a/main.tf:2 -", "- b/main.tf:3"]),
            Moves::default()
        );
    }
}
