//! The installation step.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{fs, thread};

use cli_config::{Environment, ReadScope};

use crate::address::{Address, GitAddress, clean};
use crate::cache::Cache;
use crate::calls::{self, Calls};
use crate::environment::is_relevant;
use crate::error::Bypass;
use crate::git::Git;
use crate::manifest::{Manifest, Record};
use crate::refs::Refs;
use crate::request::InstallRequest;
use crate::workdir::{MODULES, ModulesDir};

const PARALLEL_LISTINGS: usize = 6;
const MAX_CALLS: usize = 10_000;
/// A key is also a file name. The limit ends cycles too.
const MAX_KEY_BYTES: usize = 255;

/// Runs [`install`] for the JSON [`InstallRequest`] in a file, with this process's environment and standard output.
pub fn run_install(request: &Path) -> ExitCode {
    // A full log must not fail the installation.
    let log = |line: &str| drop(writeln!(io::stdout(), "{line}"));
    let variables = std::env::vars_os();
    let environment =
        variables.filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    match fs::read(request).and_then(|json| Ok(serde_json::from_slice(&json)?)) {
        Ok(request) => install(&request, &environment.collect(), &log),
        Err(error) => log(&format!("Not using the module cache: cannot read {}: {error}", request.display())),
    }
    ExitCode::SUCCESS
}

/// Installs a configuration's git modules through the cache, running git in `environment`. Any problem is logged and left
/// to the engine. This blocks; do not call it from asynchronous code.
pub fn install(request: &InstallRequest, environment: &Environment, log: &dyn Fn(&str)) {
    let log = |line: &str| log(&text::escaped(line));
    if let Err(reason) = Installer::prepare(request, Git { environment }, &log).and_then(Installer::run) {
        log(&format!("Not using the module cache: {reason}"));
    }
}

/// A URL, and whether only its default branch is listed.
type Listing = (String, bool);

fn listing(address: &GitAddress) -> Listing {
    (address.url.clone(), address.reference.is_none())
}

struct Installer<'r> {
    request: &'r InstallRequest,
    git: Git<'r>,
    log: &'r dyn Fn(&str),
    scope: ReadScope,
    /// The canonical path of the working directory.
    work: PathBuf,
    /// The root module, relative to `work`.
    root: PathBuf,
    refs: BTreeMap<Listing, Result<Refs, Bypass>>,
    /// The addresses of the installed packages.
    packages: BTreeSet<String>,
    /// Created for the first git module.
    modules_dir: Option<ModulesDir>,
    records: Vec<Record>,
    is_complete: bool,
}

impl<'r> Installer<'r> {
    fn prepare(request: &'r InstallRequest, git: Git<'r>, log: &'r dyn Fn(&str)) -> Result<Self, Bypass> {
        if let Some(name) = exported_names(&request.exports)?.into_iter().find(|name| is_relevant(name)) {
            return Err(Bypass::Unsupported(format!("a hook exports {name}")));
        }
        let failed = Bypass::failed("read the root module");
        let work = request.work.canonicalize().map_err(&failed)?;
        let scope = ReadScope { hidden: vec![PathBuf::from("/")], visible: vec![work.clone()] };
        let root = scope.resolve(&request.root).map_err(&failed)?;
        if root.join(MODULES).symlink_metadata().is_ok() {
            return Err(Bypass::Unsupported(format!("{MODULES} already exists")));
        }
        // The engine also installs the modules of tests.
        let is_test =
            |name: &String| name == "tests" || name.contains(".tftest.") || name.contains(".tofutest.");
        let is_complete = !scope.list(&root).map_err(&failed)?.iter().any(is_test);
        let root = root.strip_prefix(&work).map_err(|error| failed(io::Error::other(error)))?.to_owned();
        let (refs, packages, modules_dir, records) = Default::default();
        Ok(Self { request, git, log, scope, work, root, refs, packages, modules_dir, records, is_complete })
    }

    fn run(mut self) -> Result<(), Bypass> {
        self.visit("", String::new(), ".")?;
        let Some(modules_dir) = &self.modules_dir else { return Ok(()) };
        let written = modules_dir.write_manifest(&Manifest { modules: self.records });
        written
            .and_then(
                |()| if self.is_complete { fs::write(&self.request.complete_marker, "") } else { Ok(()) },
            )
            .map_err(Bypass::failed("record the modules"))
    }

    /// Records the module in `directory`, and installs its descendants.
    fn visit(&mut self, key: &str, source: String, directory: &str) -> Result<(), Bypass> {
        let calls = self.read_calls(directory)?;
        self.records.push(Record { key: key.to_owned(), source, dir: directory.into() });
        self.list_refs(&calls);
        for (name, address) in calls {
            let key = if key.is_empty() { name } else { format!("{key}.{name}") };
            let is_within_limits = self.records.len() < MAX_CALLS && key.len() <= MAX_KEY_BYTES;
            let is_installed = match address.filter(|_| is_within_limits) {
                None => false,
                Some(Address::Local(path)) => {
                    let child = clean(&format!("{directory}/{path}"));
                    self.visit(&key, path, &child).is_ok()
                }
                Some(Address::Git(address)) => self
                    .install_git(&key, &address)
                    .inspect_err(|reason| {
                        (self.log)(&format!("- Not using the module cache for {key}: {reason}"))
                    })
                    .is_ok(),
            };
            self.is_complete &= is_installed;
        }
        Ok(())
    }

    fn read_calls(&self, directory: &str) -> Result<Calls, Bypass> {
        let failed = Bypass::failed("read the module");
        let path = self.work.join(clean(&format!("{}/{directory}", self.root.display())));
        // The engine records some directories by the targets of their links.
        if self.scope.resolve(&path).map_err(&failed)? != path || !path.is_dir() {
            return Err(Bypass::unsupported("its directory is a file or a symbolic link"));
        }
        calls::read(&self.scope, &path, self.request.engine).map_err(failed)
    }

    /// Queries the repositories that no earlier call has used, several at a time.
    fn list_refs(&mut self, calls: &Calls) {
        let listings = calls.values().filter_map(|address| match address {
            Some(Address::Git(address)) => Some(listing(address)),
            _ => None,
        });
        let missing = BTreeSet::from_iter(listings.filter(|listing| !self.refs.contains_key(listing)));
        if self.refs.is_empty() && !missing.is_empty() {
            (self.log)("Preparing modules...");
        }
        let git = &self.git;
        for batch in Vec::from_iter(missing).chunks(PARALLEL_LISTINGS) {
            thread::scope(|scope| {
                let threads =
                    batch.iter().map(|each| scope.spawn(|| (each.clone(), git.list(&each.0, each.1))));
                self.refs.extend(Vec::from_iter(threads).into_iter().filter_map(|thread| thread.join().ok()));
            });
        }
    }

    fn install_git(&mut self, key: &str, address: &GitAddress) -> Result<(), Bypass> {
        self.copy_package(key, address)?;
        self.visit(key, address.normalized(), &clean(&format!("{MODULES}/{key}/{}", address.subdirectory)))
    }

    fn copy_package(&mut self, key: &str, address: &GitAddress) -> Result<(), Bypass> {
        let InstallRequest { cache_dir, max_cache_bytes, route, scratch, .. } = self.request;
        let refs = self.refs.get(&listing(address));
        let refs = refs.ok_or_else(|| Bypass::unsupported("its repository was not listed"))?;
        let revision = refs
            .as_ref()
            .map_err(Bypass::clone)?
            .resolve(address.reference.as_deref(), address.is_shallow)?;
        let cache = Cache { directory: cache_dir, max_bytes: *max_cache_bytes };
        let package = cache.obtain(&revision.key(route, &address.url), || {
            (self.log)(&format!("- Fetching {}...", address.package()));
            self.git.download(&address.url, &revision, scratch)
        })?;
        if let Some(reason) = package.refusal {
            return Err(Bypass::Unsupported(reason));
        }
        if package.may_read_repository() {
            return Err(Bypass::unsupported("it may read its own git repository"));
        }
        let failed = Bypass::failed("write the module");
        let modules_dir = match &mut self.modules_dir {
            Some(existing) => existing,
            empty => empty.insert(ModulesDir::create(&self.work, &self.root).map_err(&failed)?),
        };
        // The engine copies a package that it has already installed, and omits the dot files. Terraform 1.15
        // visits calls in random order, and older engines by name.
        modules_dir.add(key, &package, self.packages.insert(address.package())).map_err(failed)?;
        let (source, commit) = (address.normalized(), revision.commit());
        (self.log)(&format!("- Using {source} ({commit:.12}) for {key} from the module cache"));
        Ok(())
    }
}

fn exported_names(file: &Path) -> Result<Vec<String>, Bypass> {
    let exported = match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        json => json.and_then(|json| Ok(serde_json::from_slice::<Environment>(&json)?)),
    };
    Ok(exported.map_err(Bypass::failed("read the exported variables"))?.into_keys().collect())
}
