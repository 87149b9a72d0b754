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
use crate::login::{Caller, LOGIN_VARIABLE, LoginScope};
use crate::manifest::{Manifest, Record};
use crate::refs::Refs;
use crate::request::InstallRequest;
use crate::workdir::{MODULES, ModulesDir};

const DISABLED: &str = "it is disabled";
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
    let mut own = environment.clone();
    let login = own.remove(LOGIN_VARIABLE).and_then(|json| serde_json::from_str::<Environment>(&json).ok());
    let with_login = login.map(|login| own.clone().into_iter().chain(login).collect());
    let (git, with_login) =
        (Git { environment: &own }, with_login.as_ref().map(|environment| Git { environment }));
    if let Err(reason) = Installer::prepare(request, git, with_login, &log).and_then(Installer::run) {
        log(&format!("Not using the module cache: {reason}"));
    }
}

/// A query for a repository's refs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Listing {
    url: String,
    only_default_branch: bool,
    may_log_in: bool,
}

/// The answer to a [`Listing`].
struct Listed {
    refs: Refs,
    /// Whether it took the forge's token.
    is_logged_in: bool,
}

struct Installer<'r> {
    request: &'r InstallRequest,
    git: Git<'r>,
    /// The same with the forge's token in place of the credential helpers, which could store it.
    with_login: Option<Git<'r>>,
    log: &'r dyn Fn(&str),
    scope: ReadScope,
    /// The canonical path of the working directory.
    work: PathBuf,
    /// The root module, relative to `work`.
    root: PathBuf,
    refs: BTreeMap<Listing, Result<Listed, Bypass>>,
    /// The addresses of the installed packages.
    packages: BTreeSet<String>,
    /// Created for the first git module.
    modules_dir: Option<ModulesDir>,
    records: Vec<Record>,
    is_complete: bool,
}

impl<'r> Installer<'r> {
    fn prepare(
        request: &'r InstallRequest,
        git: Git<'r>,
        with_login: Option<Git<'r>>,
        log: &'r dyn Fn(&str),
    ) -> Result<Self, Bypass> {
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
        Ok(Self {
            request,
            git,
            with_login,
            log,
            scope,
            work,
            root,
            refs,
            packages,
            modules_dir,
            records,
            is_complete,
        })
    }

    fn run(mut self) -> Result<(), Bypass> {
        let caller = self.request.login.as_ref().map_or(Caller::Other, LoginScope::root_caller);
        self.visit("", String::new(), ".", caller)?;
        let Some(modules_dir) = &self.modules_dir else { return Ok(()) };
        let written = modules_dir.write_manifest(&Manifest { modules: self.records });
        written
            .and_then(
                |()| if self.is_complete { fs::write(&self.request.complete_marker, "") } else { Ok(()) },
            )
            .map_err(Bypass::failed("record the modules"))
    }

    /// Records the module in `directory`, and installs its descendants.
    fn visit(&mut self, key: &str, source: String, directory: &str, caller: Caller) -> Result<(), Bypass> {
        let calls = self.read_calls(directory)?;
        self.records.push(Record { key: key.to_owned(), source, dir: directory.into() });
        self.list_refs(&calls, caller);
        for (name, address) in calls {
            let key = if key.is_empty() { name } else { format!("{key}.{name}") };
            let is_within_limits = self.records.len() < MAX_CALLS && key.len() <= MAX_KEY_BYTES;
            let is_installed = match address.filter(|_| is_within_limits) {
                None => false,
                Some(Address::Local(path)) => {
                    let child = clean(&format!("{directory}/{path}"));
                    self.visit(&key, path, &child, caller).is_ok()
                }
                Some(Address::Git(address)) => self
                    .install_git(&key, &address, caller)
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

    fn listing(&self, address: &GitAddress, caller: Caller) -> Listing {
        Listing {
            url: address.url.clone(),
            only_default_branch: address.reference.is_none(),
            may_log_in: self.request.login.as_ref().is_some_and(|login| login.allows(caller, &address.url)),
        }
    }

    /// Queries the repositories that no earlier call has used, several at a time.
    fn list_refs(&mut self, calls: &Calls, caller: Caller) {
        let listings = calls.values().filter_map(|address| match address {
            Some(Address::Git(address)) => Some(self.listing(address, caller)),
            _ => None,
        });
        let missing = BTreeSet::from_iter(listings.filter(|listing| !self.refs.contains_key(listing)));
        if self.refs.is_empty() && !missing.is_empty() {
            (self.log)("Preparing modules...");
        }
        let (git, with_login, only_with_login) =
            (&self.git, self.with_login.as_ref(), self.request.only_with_login);
        let list = |each: &Listing| list(each, git, with_login, only_with_login);
        for batch in Vec::from_iter(missing).chunks(PARALLEL_LISTINGS) {
            thread::scope(|scope| {
                let threads = batch.iter().map(|each| scope.spawn(|| (each.clone(), list(each))));
                self.refs.extend(Vec::from_iter(threads).into_iter().filter_map(|thread| thread.join().ok()));
            });
        }
    }

    fn install_git(&mut self, key: &str, address: &GitAddress, caller: Caller) -> Result<(), Bypass> {
        self.copy_package(key, address, caller)?;
        let login = self.request.login.as_ref();
        let inside = login.map_or(Caller::Other, |login| login.caller_inside(caller, &address.url));
        self.visit(
            key,
            address.normalized(),
            &clean(&format!("{MODULES}/{key}/{}", address.subdirectory)),
            inside,
        )
    }

    fn copy_package(&mut self, key: &str, address: &GitAddress, caller: Caller) -> Result<(), Bypass> {
        let InstallRequest { cache_dir, max_cache_bytes, route, scratch, .. } = self.request;
        let listed = self.refs.get(&self.listing(address, caller));
        let listed = listed.ok_or_else(|| Bypass::unsupported("its repository was not listed"))?;
        let Listed { refs, is_logged_in } = listed.as_ref().map_err(Bypass::clone)?;
        let revision = refs.resolve(address.reference.as_deref(), address.is_shallow)?;
        let git = self.with_login.as_ref().filter(|_| *is_logged_in).unwrap_or(&self.git);
        let cache = Cache { directory: cache_dir, max_bytes: *max_cache_bytes };
        let package = cache.obtain(&revision.key(route, &address.url), || {
            (self.log)(&format!("- Fetching {}...", address.package()));
            git.download(&address.url, &revision, scratch)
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
        let origin = if self.request.only_with_login { "" } else { " from the module cache" };
        let login = if *is_logged_in { ", with the GitHub App's token" } else { "" };
        (self.log)(&format!("- Using {source} ({commit:.12}) for {key}{origin}{login}"));
        Ok(())
    }
}

/// Lists a repository with the run's own credentials, and with the forge's token only if those fail.
fn list(
    listing: &Listing,
    git: &Git<'_>,
    with_login: Option<&Git<'_>>,
    only_with_login: bool,
) -> Result<Listed, Bypass> {
    let list = |git: &Git<'_>, is_logged_in| {
        git.list(&listing.url, listing.only_default_branch).map(|refs| Listed { refs, is_logged_in })
    };
    let Some(with_login) = with_login.filter(|_| listing.may_log_in) else {
        return if only_with_login { Err(Bypass::unsupported(DISABLED)) } else { list(git, false) };
    };
    match list(git, false) {
        Ok(_) if only_with_login => Err(Bypass::unsupported(DISABLED)),
        Err(Bypass::Failed { .. }) => list(with_login, true).map_err(|_| {
            Bypass::unsupported(
                "the GitHub App cannot list its repository; check that the app is installed there",
            )
        }),
        listed => listed,
    }
}

fn exported_names(file: &Path) -> Result<Vec<String>, Bypass> {
    let exported = match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        json => json.and_then(|json| Ok(serde_json::from_slice::<Environment>(&json)?)),
    };
    Ok(exported.map_err(Bypass::failed("read the exported variables"))?.into_keys().collect())
}
