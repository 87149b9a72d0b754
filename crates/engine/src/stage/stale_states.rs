//! Refuses a plan that reads a state file which no apply updates any more, because Signalbox stores that state.

use std::io::BufReader;
use std::path::{Component, Path, PathBuf};

use config::{Config, Source, WorkspaceConfig};
use lifecycle::StageError;
use runner::run_files::{blocking, read_json};
use runner::{REGULAR_STATE, RunDir};
use serde::Deserialize;
use source_fetch::FetchReport;
use store::{Origin, Run, StateStorage, Workspace};

use crate::context::Context;

/// Fails if one of the `files` that a plan reads is a former copy of a stored state.
pub(super) async fn check(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    files: &[PathBuf],
) -> Result<(), StageError> {
    let store = &context.store;
    for file in files {
        let mut owners = Vec::new();
        if let Some(lineage) = lineage(context, run, file).await? {
            owners.extend(
                store.workspaces_with(&store.owners_of_lineage(&lineage).await?).await?.into_values(),
            );
        }
        if workspace.origin == Origin::ConfigFile {
            for name in written_by(&context.config(), &workspace.name, file) {
                owners.extend(store.workspace_named(workspace.organization, &name).await?);
            }
        }
        let is_stored = |owner: &Workspace| {
            owner.organization == workspace.organization
                && owner.removed_at.is_none()
                && owner.current_state_version.is_some()
                && !matches!(owner.state_storage, Some(StateStorage::Backend(_)))
        };
        if let Some(owner) = owners.into_iter().filter(is_stored).min_by_key(|owner| owner.name.clone()) {
            return Err(StageError::Permanent(refusal(context, workspace, &owner.name, file)));
        }
    }
    Ok(())
}

fn refusal(context: &Context, reader: &Workspace, owner: &str, file: &Path) -> String {
    let authorizer = context.authorizer();
    let organization = authorizer.organization_name(reader.organization);
    let host = context.address().parse().map(|url| cli_config::login::host(&url)).unwrap_or_default();
    format!(
        "the plan reads {}, which is out of date, because Signalbox stores the state of {owner}. Add \
         `remote_state_consumers = [\"{}\"]` to that workspace, and give the `terraform_remote_state` block these arguments:\n\
         backend = \"remote\"\n\
         config = {{ hostname = \"{host}\", organization = \"{organization}\", workspaces = {{ name = \"{owner}\" }} }}",
        text::escaped(&file.to_string_lossy()),
        reader.name
    )
}

/// The lineage in a state file, unless it is on an agent.
async fn lineage(context: &Context, run: &Run, file: &Path) -> Result<Option<String>, StageError> {
    #[derive(Deserialize)]
    struct State {
        lineage: String,
    }
    let report = read_json::<FetchReport>(&RunDir::new(&context.data_dir, run.id).fetch_report())?;
    let Some(path) = report.filter(|_| !run.facts.on_agent).map(|report| report.root.join(file)) else {
        return Ok(None);
    };
    blocking(move || {
        let file = path.canonicalize().and_then(|path| files::open(&path)?.file());
        let state = file.ok().and_then(|file| serde_json::from_reader::<_, State>(BufReader::new(file)).ok());
        Ok(state.map(|state| state.lineage).filter(|lineage| !lineage.is_empty()))
    })
    .await
}

/// The workspaces for which Terraform by hand would write `file`, which is relative to the root module of `reader`.
fn written_by(config: &Config, reader: &str, file: &Path) -> Vec<String> {
    let root = |block: &WorkspaceConfig| {
        let source = match block.source.as_ref()? {
            Source::Directory { path } => path.clone(),
            Source::Git(git) => PathBuf::from(&git.url),
        };
        Some(source.join(&block.working_directory))
    };
    let own_file = |block: &WorkspaceConfig| {
        let directory = match block.command_options.terraform_workspace.as_deref() {
            None | Some("default") => root(block)?,
            Some(name) => root(block)?.join("terraform.tfstate.d").join(name),
        };
        Some(normalized(&directory.join(REGULAR_STATE)))
    };
    let Some(read) = config.workspaces.get(reader).and_then(root).map(|root| normalized(&root.join(file)))
    else {
        return Vec::new();
    };
    let writers = config.workspaces.values().filter(|block| own_file(block).as_ref() == Some(&read));
    writers.map(|block| block.name.clone()).collect()
}

fn normalized(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => drop(normal.pop()),
            other => normal.push(other),
        }
    }
    normal
}
