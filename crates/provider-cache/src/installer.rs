//! Selects each provider's version, and links its package into the run.

use std::path::Path;
use std::sync::{Mutex, OnceLock, PoisonError, mpsc};
use std::{fs, io, thread};

use schema_cache::Swapped;
use versions::{Engine, LOCK_FILE, Version};

use crate::address::{Address, default_registry};
use crate::cache::{self, Entry, Flush, Slot};
use crate::constraint::Constraints;
use crate::error::{Bypass, Error};
use crate::lock_file::{LockFile, Locked, Selection};
use crate::request::InstallRequest;
use crate::requirements::Requirements;
use crate::sandbox::Sandbox;
use crate::shortcuts::{Shortcut, Verdict};
use crate::source::{Offer, Source, Sources};
use crate::{fast_init, fast_show, plain_sockets, schemas, workdir};

const PARALLEL_INSTALLS: usize = 6;

/// From this size, a package's hashes and schemas cost a single stage more than testing the engine and reading the schemas.
const REPAYS_ONE_STAGE_BYTES: u64 = 512 << 20;

pub(crate) struct Installer<'r> {
    request: &'r InstallRequest,
    log: &'r (dyn Fn(&str) + Sync),
    requirements: Requirements,
    lock_file: LockFile,
    sources: Sources<'r>,
    /// Called only once the cache has installed a provider, because it may test the engine.
    judge: &'r (dyn Fn() -> Verdict + Sync),
    verdict: OnceLock<Verdict>,
}

impl<'r> Installer<'r> {
    pub(crate) fn prepare(
        request: &'r InstallRequest,
        requirements: Requirements,
        judge: &'r (dyn Fn() -> Verdict + Sync),
        log: &'r (dyn Fn(&str) + Sync),
    ) -> Result<Self, Bypass> {
        if request.init.upgrades && request.init.keeps_lock_file {
            return Err(Bypass::new("init runs with both -upgrade and -lockfile=readonly"));
        }
        if request.variable(fast_init::VARIABLE).is_some() {
            return Err(Bypass::new("TF_REATTACH_PROVIDERS is set"));
        }
        let lock_file = LockFile::parse(request.read(Path::new(LOCK_FILE))?.unwrap_or_default())?;
        let sources = Sources::new(request)?;
        Ok(Self { request, log, requirements, lock_file, sources, judge, verdict: OnceLock::new() })
    }

    fn may_use(&self, shortcut: Shortcut) -> Result<(), Bypass> {
        match self.verdict.get_or_init(self.judge).refusals.get(&shortcut) {
            Some(reason) => Err(Bypass::new(format!("this engine failed the self-test: {reason}"))),
            None => Ok(()),
        }
    }

    pub(crate) fn run(&self) -> Result<(), Error> {
        let InstallRequest { working_dir, packages_dir, cache_dir, max_cache_bytes, .. } = self.request;
        let emptied = fs::create_dir_all(packages_dir).and_then(|()| files::empty_directory(packages_dir));
        emptied.map_err(Error::file("prepare", packages_dir))?;
        (self.log)("Preparing providers...");
        let (selections, swapped): (Vec<_>, Vec<_>) = self.install_all().into_iter().unzip();
        if let Some(text) = self.lock_file.completed(&selections) {
            workdir::replace_lock_file(working_dir, &text)
                .map_err(Error::file("write", Path::new(LOCK_FILE)))?;
        }
        // For a single stage, only the schema cache is worth a test of the engine.
        if !selections.is_empty() && (!self.request.is_single_use || self.verdict.get().is_some()) {
            self.write_shortcuts(&selections, swapped).map_err(Error::file("write", packages_dir))?;
        }
        if let Err(error) = cache::trim(cache_dir, *max_cache_bytes) {
            (self.log)(&format!("Warning: cannot trim the provider cache: {error}"));
        }
        Ok(())
    }

    fn write_shortcuts(&self, selections: &[Selection], swapped: Vec<Option<Swapped>>) -> io::Result<()> {
        if self.may_use(Shortcut::FastInit).is_ok() {
            fast_init::write(&self.request.packages_dir, selections)?;
        }
        // `show` would lose the user's own overrides, and those may be any program.
        if !self.sources.has_dev_overrides() {
            let variables = plain_sockets::variables(self.request, &self.requirements, &self.lock_file);
            plain_sockets::write(&self.request.packages_dir, &variables)?;
            if self.may_use(Shortcut::FastShow).is_ok() {
                fast_show::write(&self.request.packages_dir, selections, variables)?;
            }
        }
        schemas::write_swap(self.request, swapped.into_iter().flatten().collect())
    }

    fn install_all(&self) -> Vec<(Selection, Option<Swapped>)> {
        let queue = Mutex::new(self.requirements.iter());
        let next = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
        let (sender, selections) = mpsc::channel();
        let worker = || {
            while let Some((address, requirement)) = next() {
                match self.install_one(address, &requirement.constraints) {
                    Ok(selection) => drop(sender.send(selection)),
                    Err(reason) => {
                        (self.log)(&format!("- Not using the provider cache for {address}: {reason}"))
                    }
                }
            }
        };
        thread::scope(|scope| {
            for _ in 1..self.requirements.len().min(PARALLEL_INSTALLS) {
                scope.spawn(worker);
            }
            worker();
        });
        selections.try_iter().collect()
    }

    fn install_one(
        &self,
        address: &Address,
        constraints: &Constraints,
    ) -> Result<(Selection, Option<Swapped>), Bypass> {
        let InstallRequest { working_dir, packages_dir, .. } = self.request;
        let sources = self.sources.of(address)?;
        let version = self.select_version(address, constraints, &sources)?;
        let platform = toolchain::platform();
        let link = self.request.data_dir().join(format!("providers/{address}/{version}/{platform}"));
        // `plan` and `apply` verify a package that is used in place against the lock file's hashes.
        if let Some(directory) = sources.first().and_then(|source| source.unpacked(&version, &platform))
            && let Some(h1) = self
                .lock_file
                .get(address)
                .and_then(|locked| locked.hashes.iter().find(|hash| hash.starts_with("h1:")))
        {
            workdir::link(working_dir, &link, &directory).map_err(Error::file("create", &link))?;
            (self.log)(&format!("- Using {address} v{version} in {}", directory.display()));
            self.offer_schemas(address, |_| Err(Bypass::new("the provider is not in the provider cache")));
            return Ok((
                Selection { address: address.clone(), version, hash: h1.clone(), package: None },
                None,
            ));
        }
        let offer = sources.iter().find_map(|source| source.offer(&version, &platform).transpose());
        let offer =
            offer.ok_or_else(|| Bypass::new(format!("v{version} has no package for {platform}")))??;
        let title = format!("{address} v{version}");
        let entry = self.obtain(&title, offer)?;
        if self.lock_file.get(address).is_some_and(|locked| !entry.matches(&locked.hashes)) {
            return Err(Bypass::new(format!("the package matches none of the checksums in {LOCK_FILE}")));
        }
        // The engine verifies an unpacked package only by that hash.
        let has_h1 = self.lock_file.get(address).is_some_and(|locked| locked.hashes.contains(&entry.h1()));
        if self.request.init.keeps_lock_file && !has_h1 {
            return Err(Bypass::new(format!(
                "{LOCK_FILE} is read-only, and has no h1: checksum for {platform}"
            )));
        }
        if entry.executables(&address.name).is_empty() {
            return Err(Bypass::new("the package has no provider executable"));
        }
        let linked = entry.link(packages_dir).map_err(Error::file("write", packages_dir))?;
        let package = packages_dir.join(&entry.digest);
        workdir::link(working_dir, &link, &package).map_err(Error::file("create", &link))?;
        let note = if linked { "" } else { " (copied, because a hard link could not be created)" };
        (self.log)(&format!("- Using {title} from the provider cache{note}"));
        let swapped = self.offer_schemas(address, |reader| {
            if self.request.is_single_use && entry.bytes() < REPAYS_ONE_STAGE_BYTES {
                return Err(Bypass::new("filling it would take longer than it saves this one stage"));
            }
            self.may_use(Shortcut::SchemaCache)?;
            schemas::install(self.request, reader, &address.name, &entry, &link, self.log)
        });
        let package = swapped.as_ref().map_or(package, |swapped| swapped.with_launcher.directory.clone());
        Ok((
            Selection { address: address.clone(), version, hash: entry.h1(), package: Some(package) },
            swapped,
        ))
    }

    /// Calls `install` if the schema cache is on and covers this provider, and logs why it is not used.
    fn offer_schemas(
        &self,
        address: &Address,
        install: impl FnOnce(&Sandbox) -> Result<Swapped, Bypass>,
    ) -> Option<Swapped> {
        let reader = self.request.schemas.as_ref().filter(|_| schemas::covers(address))?;
        let has_resource = self.requirements.get(address).is_some_and(|requirement| requirement.has_resource);
        // A launcher is known by its provider's name.
        let installed = match self.requirements.keys().filter(|other| other.name == address.name).count() {
            // Otherwise OpenTofu may first start the provider to call one of its functions.
            _ if !has_resource => {
                Err(Bypass::new("the configuration has no resource or data source of this provider"))
            }
            1 => install(reader),
            _ => Err(Bypass::new(format!("several providers are named {}", address.name))),
        };
        (self.log)(&match &installed {
            Ok(_) => format!("- Using the schema cache for {}", address.name),
            Err(reason) => format!("- Not using the schema cache for {}: {reason}", address.name),
        });
        installed.ok()
    }

    fn select_version(
        &self,
        address: &Address,
        constraints: &Constraints,
        sources: &[Box<dyn Source + '_>],
    ) -> Result<Version, Bypass> {
        let warn = |warning: &str| (self.log)(&format!("- Registry warning for {address}: {warning}"));
        let available =
            sources.iter().map(|source| source.versions(&warn)).collect::<Result<Vec<_>, _>>()?.concat();
        if let Some(Locked { version, .. }) = self.lock_file.get(address) {
            let newest = available.iter().filter(|version| constraints.allow(version)).max();
            if self.request.init.upgrades && newest != Some(version) {
                return Err(Bypass::new("-upgrade replaces the locked version"));
            }
            return match (constraints.allow(version), available.contains(version)) {
                (true, true) => Ok(version.clone()),
                (false, _) => Err(Bypass::new("the locked version does not match the version constraints")),
                (_, false) => Err(Bypass::new("the locked version is no longer available")),
            };
        }
        if self.request.init.keeps_lock_file {
            return Err(Bypass::new("it is not in the lock file, which is read-only"));
        }
        // Only some OpenTofu releases adopt the version that Terraform locked.
        let counterpart = Address { host: default_registry(Engine::Terraform).to_owned(), ..address.clone() };
        if address.host == default_registry(Engine::Tofu) && self.lock_file.get(&counterpart).is_some() {
            return Err(Bypass::new("Terraform wrote the lock file; run `tofu init` and commit the result"));
        }
        match available.into_iter().filter(|version| constraints.allow(version)).max() {
            Some(version) if version.build.is_empty() => Ok(version),
            // Builds of one version have no defined order.
            Some(version) => Err(Bypass::new(format!("v{version} has build metadata and is not locked"))),
            None => Err(Bypass::new("no available version matches the version constraints")),
        }
    }

    /// Finds the package in the cache, or fetches it while other runs that need it wait.
    fn obtain(&self, title: &str, offer: Offer<'_>) -> Result<Entry, Bypass> {
        let failed = |error: io::Error| Bypass::new(format!("cannot cache the package: {error}"));
        let unshared = format!("{} {title}", self.request.packages_dir.display());
        let slot = Slot::lock(&self.request.cache_dir, offer.identity.as_ref().unwrap_or(&unshared))
            .map_err(failed)?;
        if let Some(entry) = slot.cached().map_err(failed)?.filter(|entry| entry.matches(&offer.checksums)) {
            return Ok(entry);
        }
        (self.log)(&format!("- Fetching {title} from {}...", offer.origin));
        (offer.fetch)(&slot.archive())?;
        let flush = if self.request.is_single_use { Flush::Skip } else { Flush::Wait };
        let entry = slot.store(&offer.checksums, flush).map_err(failed)?;
        if offer.identity.is_some() {
            slot.write_receipt(&entry).map_err(failed)?;
        }
        Ok(entry)
    }
}
