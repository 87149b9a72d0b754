//! Follows the values of a root's variables to the files that its modules read.

use module_reader::{Arguments, ModuleSource, PathKind, PathUse, Values, instance};
use terragrunt::Files as _;

use crate::relative_path::RelativePath;
use crate::tree::{Read, Tree, contents_prefix, parent};

/// How many instances of modules are evaluated for one root.
const MAX_INSTANCES: usize = 1000;

/// The paths that are read, relative to the working directory.
#[derive(Default)]
pub(crate) struct ComputedReads {
    pub(crate) paths: Vec<Read>,
    /// A configuration file that reads a path that may be anywhere.
    pub(crate) unknown: Option<String>,
}

/// What a root's variables may be. `files` are relative to its `directory`.
pub(crate) fn arguments(tree: &Tree, directory: &str, files: &[String], given: Option<&Values>) -> Arguments {
    let mut arguments = given.map_or_else(Arguments::unknown, |_| Arguments::default());
    given.into_iter().for_each(|values| arguments.add(values));
    let directory = tree.canonical(directory).unwrap_or_default();
    let is_automatic = |path: &&str| {
        let name = path.rsplit('/').next().unwrap_or(path).trim_end_matches(".json");
        parent(path) == directory && (name == "terraform.tfvars" || name.ends_with(".auto.tfvars"))
    };
    let automatic = tree.files_below(&directory).into_iter().filter(is_automatic).map(str::to_owned);
    let named = files
        .iter()
        .filter(|file| !file.ends_with(".tfbackend"))
        .map(|file| contents_prefix(&directory) + file);
    for path in automatic.chain(named) {
        arguments.add_file(&path, tree.read(&path).as_deref());
    }
    arguments
}

/// Evaluates the root module in `directory`, and the local modules that it calls.
pub(crate) fn of(tree: &Tree, directory: &str, arguments: Arguments) -> ComputedReads {
    let mut found = ComputedReads::default();
    let mut pending = vec![(".".to_owned(), arguments)];
    let mut seen = Vec::new();
    while let Some(call) = pending.pop() {
        let Some(module) = tree.resolve(directory, &call.0).path.filter(|_| !seen.contains(&call)) else {
            continue;
        };
        let parsed = tree.module(&module).filter_map(|(name, calls)| Some((name, calls.complete()?)));
        let (names, files): (Vec<_>, Vec<_>) = parsed.unzip();
        let Some(evaluated) = instance(&files, &call.0, &call.1).filter(|_| seen.len() < MAX_INSTANCES)
        else {
            found.unknown = names.first().map(|name| (*name).to_owned()).or(found.unknown);
            break;
        };
        for PathUse { file, kind, text } in evaluated.paths {
            let by = names[file].to_owned();
            let may_be_directory = kind == PathKind::Argument;
            // What follows a module's directory can lead out of it.
            let is_anywhere = text.starts_with('*')
                || text.strip_suffix("/**").is_some_and(|start| start == "." || start == call.0);
            if is_anywhere && !may_be_directory {
                found.unknown.get_or_insert_with(|| by.clone());
            }
            let read = RelativePath::parse(&text).map(|path| Read { path, may_be_directory, by });
            found.paths.extend(read.filter(|read| !may_be_directory || read.is_trigger()));
        }
        for (name, arguments) in evaluated.calls {
            let sources = files.iter().flat_map(|file| &file.calls).filter(|one| one.name == name);
            if let Some(ModuleSource::Local(source)) =
                sources.filter_map(|one| one.source.as_ref()).next_back()
            {
                pending.push((format!("{}/{source}", call.0), arguments));
            }
        }
        seen.push(call);
    }
    found
}
