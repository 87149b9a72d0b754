//! Finds what git would commit, with a temporary index and object directory, so that the user's own stay as they are.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use git::TreeEntry;
use tempfile::TempDir;
use wire::{EditedFile, FileContent, FileMode, WorkingTreePlan};

use super::git::{run, split};
use super::tree::Tree;
use crate::failure::Failure;

/// A path that differs from a commit.
struct Difference {
    path: String,
    /// Its mode and object, unless it was deleted.
    now: Option<(FileMode, String)>,
}

/// What a working tree sends.
pub(super) struct Edits {
    pub(super) files: Vec<EditedFile>,
    /// The paths among them that git does not track, which the user may have forgotten.
    pub(super) untracked: Vec<String>,
}

/// The files that differ from the commit `parent`, whether they are committed, staged, unstaged or untracked.
/// Those that `.gitignore` or `.terraformignore` lists stay on this machine.
pub(super) fn since(tree: &Tree, parent: &str) -> Result<Edits, Failure> {
    let scratch = Scratch::new(tree)?;
    scratch.refuse_unfinished_work()?;
    let ignored =
        source_fetch::ignore_rules_in(&tree.root).map_err(|error| Failure::Local(error.to_string()))?;
    let is_sent = |path: &str| !ignored.excludes_file(Path::new(path));
    let mut untracked = scratch.fields(&["ls-files", "-z", "--others", "--exclude-standard"], "")?;
    untracked.retain(|path| is_sent(path));
    // Git would first compress them, such as the providers in a `.terraform` that is not ignored.
    let size = |path: &String| fs::symlink_metadata(tree.root.join(path)).map_or(0, |about| about.len());
    check_limits(untracked.iter().map(|path| (size(path), path.as_str())).collect())?;
    scratch.add(&untracked)?;
    let mut differences = scratch.differences(&["diff-index", "--cached", parent])?;
    differences.retain(|one| is_sent(&one.path));
    let written =
        Vec::from_iter(differences.iter().filter_map(|one| Some((one.path.as_str(), &one.now.as_ref()?.1))));
    scratch.refuse_large_file_storage(written.iter().map(|(path, _)| *path))?;
    let objects: String = written.iter().flat_map(|(_, object)| [object, "\n"]).collect();
    let sizes = split(scratch.run(&["cat-file", "--batch-check=%(objectsize)"], &objects)?, '\n')?;
    let unreadable = || Failure::Local("git cannot read a changed file".to_owned());
    let sizes: Vec<usize> =
        sizes.iter().map(|size| size.parse().map_err(|_| unreadable())).collect::<Result<_, _>>()?;
    let deleted = differences.iter().filter(|one| one.now.is_none()).map(|one| (0, one.path.as_str()));
    check_limits(
        sizes.iter().zip(&written).map(|(size, (path, _))| (*size as u64, *path)).chain(deleted).collect(),
    )?;
    // With this format, each object is between two newlines.
    let output = scratch.run(&["cat-file", "--batch="], &objects)?;
    let mut rest = &output[..];
    let mut contents = sizes.into_iter().map(|size| rest.split_off(..size + 2)?.get(1..=size));
    let mut files = Vec::new();
    for Difference { path, now } in differences {
        let now = match now {
            Some((mode, _)) => {
                let bytes = contents.next().flatten().ok_or_else(unreadable)?;
                Some(FileContent { mode, base64: BASE64_STANDARD.encode(bytes) })
            }
            None => None,
        };
        files.push(EditedFile { path, now });
    }
    Ok(Edits { files, untracked })
}

/// Refuses these sizes and paths, if the daemon would.
fn check_limits(mut files: Vec<(u64, &str)>) -> Result<(), Failure> {
    let total: u64 = files.iter().map(|(size, _)| size).sum();
    if total <= WorkingTreePlan::MAX_BYTES && files.len() <= WorkingTreePlan::MAX_FILES {
        return Ok(());
    }
    files.sort_by(|one, other| other.cmp(one));
    let largest =
        Vec::from_iter(files.iter().take(3).map(|(size, path)| format!("{path} ({})", text::bytes(*size))));
    Err(Failure::refused(
        format!(
            "your edits have {} in {}, and the limit is {} in {}; no file was sent. The largest: {}",
            text::bytes(total),
            text::count(files.len(), "file"),
            text::bytes(WorkingTreePlan::MAX_BYTES),
            text::count(WorkingTreePlan::MAX_FILES, "file"),
            largest.join(", ")
        ),
        "add what Terraform does not need to .gitignore or .terraformignore, or push the large files to a branch first",
    ))
}

/// A copy of the index, and an object directory that can read the user's.
struct Scratch<'t> {
    tree: &'t Tree,
    directory: TempDir,
}

impl<'t> Scratch<'t> {
    fn new(tree: &'t Tree) -> Result<Self, Failure> {
        let path_of = |name| {
            Ok::<_, Failure>(tree.root.join(tree.lines(&["rev-parse", "--git-path", name])?.join("\n")))
        };
        let directory = Self::prepare(&path_of("index")?, &path_of("objects")?);
        let directory =
            directory.map_err(|error| Failure::Local(format!("can't copy git's index: {error}")))?;
        Ok(Self { tree, directory })
    }

    fn prepare(index: &Path, objects: &Path) -> io::Result<TempDir> {
        let directory = tempfile::tempdir()?;
        let info = directory.path().join("objects/info");
        fs::create_dir_all(&info)?;
        fs::write(info.join("alternates"), objects.as_os_str().as_encoded_bytes())?;
        let mut original = File::open(index)?;
        let mut copy = File::create(directory.path().join("index"))?;
        io::copy(&mut original, &mut copy)?;
        // By this time, git knows which files may have changed without a new timestamp.
        copy.set_modified(original.metadata()?.modified()?)?;
        Ok(directory)
    }

    fn run(&self, arguments: &[&str], input: &str) -> Result<Vec<u8>, Failure> {
        let scratch = self.directory.path();
        let mut git = self.tree.git();
        git.env("GIT_INDEX_FILE", scratch.join("index")).env("GIT_OBJECT_DIRECTORY", scratch.join("objects"));
        git.args(["-c", "core.splitIndex=false", "-c", "core.safecrlf=false"]);
        git.arg("-c").arg(format!("lfs.storage={}", scratch.join("lfs").display()));
        run(git, arguments, input.as_bytes())
    }

    fn fields(&self, arguments: &[&str], input: &str) -> Result<Vec<String>, Failure> {
        split(self.run(arguments, input)?, '\0')
    }

    /// Stages the edits of tracked files, and these untracked ones.
    fn add(&self, untracked: &[String]) -> Result<(), Failure> {
        self.run(&["add", "--update"], "")?;
        if !untracked.is_empty() {
            let command =
                ["--literal-pathspecs", "add", "--sparse", "--pathspec-from-file=-", "--pathspec-file-nul"];
            self.run(&command, &untracked.join("\0"))?;
        }
        Ok(())
    }

    /// What a diff command lists. A submodule among it is refused.
    fn differences(&self, command: &[&str]) -> Result<Vec<Difference>, Failure> {
        let options = ["-z", "--raw", "--no-abbrev", "--no-renames", "--ignore-submodules=untracked", "--"];
        let fields = self.fields(&[command, &options].concat(), "")?;
        let difference = |[about, path]: &[String; 2]| {
            // `:OLD_MODE MODE OLD_OBJECT OBJECT STATUS`
            let [_, mode, _, object, _] = Vec::from_iter(about.split(' '))[..] else {
                return Err(Failure::Local(format!("git printed an unknown difference: {about}")));
            };
            let mode = match mode {
                TreeEntry::SUBMODULE => {
                    return Err(Failure::refused(
                        format!(
                            "{path} is a nested repository, or a submodule that has changed, and the daemon cannot fetch it from your clone"
                        ),
                        "add it to .gitignore; for a submodule, push it and a branch that uses its commit, or run: git submodule update",
                    ));
                }
                "000000" => None,
                "100755" => Some(FileMode::Executable),
                TreeEntry::LINK => Some(FileMode::Link),
                _ => Some(FileMode::Plain),
            };
            Ok(Difference { path: path.clone(), now: mode.map(|mode| (mode, object.to_owned())) })
        };
        fields.as_chunks().0.iter().map(difference).collect()
    }

    /// `git add` would accept conflict markers, and leave out the edits within a submodule.
    fn refuse_unfinished_work(&self) -> Result<(), Failure> {
        let unmerged = self.fields(&["ls-files", "-z", "--unmerged"], "")?;
        if let Some((_, path)) = unmerged.first().and_then(|entry| entry.split_once('\t')) {
            return Err(Failure::refused(
                format!("{path} has an unresolved conflict"),
                "resolve it, and `git add` the file",
            ));
        }
        if self.tree.root.join(".gitmodules").exists() {
            self.differences(&["diff-files"])?;
        }
        Ok(())
    }

    /// The commit would have a pointer to a file that no server has.
    fn refuse_large_file_storage<'p>(&self, paths: impl Iterator<Item = &'p str>) -> Result<(), Failure> {
        let paths: String = paths.flat_map(|path| [path, "\0"]).collect();
        let fields = self.fields(&["check-attr", "-z", "--stdin", "filter"], &paths)?;
        match fields.as_chunks().0.iter().find(|[_, _, filter]: &&[String; 3]| filter == "lfs") {
            Some([path, ..]) => Err(Failure::refused(
                format!("{path} has changed, and is stored with Git LFS"),
                "push a branch that has this file first; your other edits can stay uncommitted",
            )),
            None => Ok(()),
        }
    }
}
