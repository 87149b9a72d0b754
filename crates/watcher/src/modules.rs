//! Reads the private module registry on behalf of users and runs.

use std::sync::Arc;
use std::time::Duration;

use authz::{ActingRun, Principal};
use config::ModuleConfig;
use futures::future::BoxFuture;
use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{ModuleVersionId, OrganizationId};
use watcher_rules::releases::Release;

use crate::Watcher;
use crate::publishing;
use engine::Refusal;
use engine::WatcherPort;
use engine::repositories::Remote;
use engine::repositories::{Live, Registry};

/// One `terraform init` requests many modules, which share a fetch for this long.
const FRESH_FOR: Duration = Duration::from_secs(5);
/// Terraform waits ten seconds for a registry.
const FETCH_TIME_LIMIT: Duration = Duration::from_secs(5);

/// A module that the caller may read.
pub struct RegistryModule {
    /// The module's block in the config file.
    pub config: ModuleConfig,
    /// Its repository's `owner/name`, or URL without credentials.
    pub repository: String,
    context: WatcherPort,
    live: Arc<Live>,
}

impl Watcher {
    /// Finds a module by its organization and `NAME/PROVIDER`, ignoring case.
    ///
    /// # Errors
    /// [`Refusal`]: there is no such module, or the caller may not read it.
    pub async fn module_for(
        &self,
        caller: Principal<'_>,
        organization: &str,
        name: &str,
    ) -> Result<RegistryModule, Refusal> {
        let not_found = || Refusal::not_found(format_args!("module {organization:.90}/{name:.130}"));
        let (config, registry) = (self.context.config(), self.context.repositories().registry().await?);
        let permissions =
            self.context.authorizer().organization_permissions(caller, OrganizationId::CONFIG_FILE);
        if !permissions.contains(OrganizationPermissionSet::SEE)
            || !config.organization.eq_ignore_ascii_case(organization)
        {
            return Err(not_found());
        }
        let module = config.modules.get(&name.to_ascii_lowercase()).ok_or_else(not_found)?;
        match caller {
            Principal::Task(..) => return Err(not_found()),
            Principal::Run(run)
                if !module.allow_untrusted_plans && !self.is_trusted(&registry, run).await? =>
            {
                let fix = "set allow_untrusted_plans = true in its module block";
                return Err(Refusal::Conflict(format!(
                    "an untrusted pull request may not read {name}; {fix}"
                )));
            }
            _ => {}
        }
        let remote = Remote::of_config(&config, &module.repository, None);
        let live = registry.repositories.get(&remote.key()).ok_or_else(not_found)?.live.clone();
        Ok(RegistryModule {
            config: module.clone(),
            repository: remote.name(),
            context: self.context.clone(),
            live,
        })
    }

    /// Whether a run's code needs no approval.
    async fn is_trusted(&self, registry: &Registry, run: ActingRun<'_>) -> Result<bool, store::Error> {
        let commit = self.context.store().run(run.run).await?.options.commit;
        let settings = registry.watch_of(run.workspace).and_then(|(_, watch)| watch.pull_requests.as_ref());
        Ok(commit.is_none_or(|commit| watcher_rules::needs_no_approval(&commit, settings)))
    }
}

impl RegistryModule {
    /// Waits briefly for new tags, unless the last fetch was recent or failed.
    pub async fn refresh(&self) {
        let fetched_at = self.live.fetched.borrow().as_ref().map(|(_, at)| *at);
        let is_fresh = fetched_at.is_some_and(|at| text::time::between(at, self.context.now()) < FRESH_FOR);
        if !is_fresh && self.live.fetches.error().is_none() {
            // Published versions do not need the repository.
            let _ = self.live.fetches.complete(FETCH_TIME_LIMIT).await;
        }
    }

    /// Why new versions may be missing.
    pub fn error(&self) -> Option<String> {
        let unfetched = || self.live.refs().is_none().then(|| "the first fetch is in progress".to_owned());
        self.live.fetches.error().or_else(|| self.live.publications.error()).or_else(unfetched)
    }

    /// Returns the module's releases, newest first.
    pub fn releases(&self) -> BoxFuture<'_, Result<Vec<Release>, store::Error>> {
        Box::pin(publishing::releases(&self.context, &self.live, &self.config))
    }

    /// The ID of a version that may be downloaded. A version that is only tagged is published first.
    pub fn version<'a>(&'a self, version: &'a str) -> BoxFuture<'a, Result<ModuleVersionId, Refusal>> {
        Box::pin(async move {
            let title = format!("version {version:.64} of module {}", self.config.name);
            let is_wanted = |one: &Release| !one.is_withdrawn && one.version.to_string() == version;
            let release = self.releases().await?.into_iter().find(is_wanted);
            let release = release.ok_or_else(|| Refusal::not_found(&title))?;
            let published = publishing::publish(&self.context, &self.live, &self.config, &release).await;
            published.map(|version| version.id).map_err(|error| match error.into() {
                Refusal::Conflict(why) => Refusal::Conflict(format!("cannot publish {title}: {why}")),
                other => other,
            })
        })
    }
}
