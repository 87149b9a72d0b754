//! What lets the processes of a run in elsewhere: git at repositories, with the SSH key of the workspace, and terraform at this very
//! daemon, with a token of the run's own. It reads the states that are shared with its workspace (`terraform_remote_state`), and is
//! good for nothing once the run is over.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::{PoisonError, RwLock};

use cli_config::login::{SERVICES, host, services_at};
use cli_config::{CliConfig, ReadScope};
use config::TokenDigest;
use lifecycle::TaskStages;
use lifecycle::id::{RunId, TaskResultId};
use store::{Object, ObjectFilter, Run, Settings, TaskResult, Workspace};
use url::Url;

use super::stage_settings::StageSettings;
use crate::RunDir;
use crate::context::Context;
use crate::directory::{ActingRun, Who};
use crate::manage::new_token;
use crate::run_files::{StageError, write_private_text};

pub(super) const CLI_CONFIG: &str = "TF_CLI_CONFIG_FILE";
const GIT_SSH: &str = "GIT_SSH_COMMAND";

/// The tokens of runs that go on, and who acts with each. In memory alone: what a run needs of its own lies in its directory.
#[derive(Default)]
pub(crate) struct RunTokens(RwLock<HashMap<TokenDigest, (RunId, String)>>);

impl RunTokens {
    /// The tokens of runs that a daemon before this one began.
    pub(crate) async fn read(&self, context: &Context) -> Result<(), store::Error> {
        for run in context.store.non_final_runs().await? {
            let stages = StageSettings::read(context.store.blobs(), &RunDir::new(&context.data_dir, run.id));
            if let Ok(StageSettings { token: Some(token), .. }) = stages {
                let workspace = context.store.workspace(run.workspace).await?;
                self.give(&token, &run, &workspace);
            }
            if run.facts.tasks == TaskStages::NONE {
                continue;
            }
            let workspace = context.store.workspace(run.workspace).await?;
            let asked: Vec<Object<TaskResult>> =
                context.store.all_matching(&ObjectFilter::within(run.id)).await?;
            for result in asked {
                let token = context.reveal(result.data.token).await?;
                self.give_task(&token, result.id, &run, &workspace);
            }
        }
        Ok(())
    }

    fn give(&self, token: &str, run: &Run, workspace: &Workspace) {
        self.give_to(token, Who::Run(acting(run, workspace)), run);
    }

    /// Another system is asked about the run, and answers with this token.
    pub(crate) fn give_task(&self, token: &str, result: TaskResultId, run: &Run, workspace: &Workspace) {
        self.give_to(token, Who::Task(result, acting(run, workspace)), run);
    }

    fn give_to(&self, token: &str, who: Who<'_>, run: &Run) {
        let name = who.name();
        let mut tokens = self.0.write().unwrap_or_else(PoisonError::into_inner);
        tokens.insert(TokenDigest::of(token), (run.id, name));
    }

    /// The name of the run that has this token.
    pub(crate) fn who_has(&self, token: &TokenDigest) -> Option<String> {
        let tokens = self.0.read().unwrap_or_else(PoisonError::into_inner);
        tokens.get(token).map(|(_, name)| name.clone())
    }

    /// The run is over.
    pub(crate) fn take_back(&self, run: RunId) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).retain(|_, (of, _)| *of != run);
    }
}

fn acting<'w>(run: &Run, workspace: &'w Workspace) -> ActingRun<'w> {
    ActingRun {
        run: run.id,
        workspace: workspace.id,
        organization: workspace.organization,
        name: &workspace.name,
    }
}

/// Has git use the key of the workspace. What the workspace's environment says of it counts.
pub(super) fn to_repositories(
    run_dir: &RunDir,
    settings: &Settings,
    environment: &mut BTreeMap<String, String>,
) -> Result<(), StageError> {
    let Some(key) = settings.ssh_private_key.as_deref().filter(|_| !environment.contains_key(GIT_SSH)) else {
        return Ok(());
    };
    let path = run_dir.ssh_key();
    // ssh takes no key whose last line has no end
    write_private_text(&path, &format!("{}\n", key.trim_end()))?;
    let known_hosts = path.with_file_name("known-hosts");
    let command = format!(
        "ssh -i {} -o IdentitiesOnly=yes -o UserKnownHostsFile={} -o StrictHostKeyChecking=accept-new",
        text::shell_word(&path.to_string_lossy()),
        text::shell_word(&known_hosts.to_string_lossy())
    );
    environment.insert(GIT_SSH.to_owned(), command);
    Ok(())
}

/// Creates the run's token.
pub(super) fn token(context: &Context, run: &Run, workspace: &Workspace) -> Result<String, StageError> {
    let token = new_token().map_err(StageError::NotNow)?;
    context.run_tokens.give(&token, run, workspace);
    Ok(token)
}

/// Writes the run's CLI configuration: the one that the engine would read, with the run's token in place of every other token
/// for this daemon. Returns warnings for the log.
pub(super) fn write_cli_config(
    context: &Context,
    run_dir: &RunDir,
    scope: &ReadScope,
    stages: &mut StageSettings,
) -> Result<Vec<String>, StageError> {
    // a file in the configuration does not exist yet, and terraform reads it as it is
    if stages
        .environment
        .get(CLI_CONFIG)
        .is_some_and(|path| !path.is_empty() && Path::new(path).is_relative())
    {
        return Ok(Vec::new());
    }
    let loaded = CliConfig::load(
        stages.terraform().engine,
        &context.host.variables,
        &stages.environment,
        &stages.root,
        scope,
    );
    let mut config = loaded.map_err(|error| StageError::Impossible(error.to_string()))?;
    // by value, because the daemon may be known under other host names
    let directory = context.directory();
    config.retain_credentials(|_, token| {
        directory.who_has(&TokenDigest::of(token.trim()), context.now()).is_none()
    });
    if let (Ok(url), Some(token)) = (Url::parse(context.address()), &stages.token) {
        let host = host(&url);
        config.set_credentials(&host, token);
        if let Some(api) = services_at(&url) {
            SERVICES.iter().for_each(|service| config.set_service(&host, service, &api));
        }
    }
    let path = run_dir.cli_config();
    write_private_text(&path, &config.render())?;
    stages.environment.insert(CLI_CONFIG.to_owned(), path.display().to_string());
    Ok(config.warnings().to_vec())
}
