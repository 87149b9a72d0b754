//! The one set of secrets that every view of a run hides (docs/security/secrets.md, "Masking").
//!
//! Its settings and its workspace give some. The run's machine, its code and the states that it reads add theirs to
//! [files](secret_files) before anything can print them. Its plan and its state mark the rest.

use std::sync::Arc;

use async_util::blocking;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::{Stage, StageError};
use mask::Mask;
use runner::{RunDir, Secrets, secret_files};
use store::{Run, StateVersion};

use super::{marked, secrets};
use crate::context::Context;
use crate::{Engine, Refusal};

/// Which of the credentials that Terraform marks are included.
#[derive(Clone, Copy)]
pub(crate) enum Credentials {
    /// Those of the plan and of the state.
    All,
    /// Those that the plan does not mark. A review finds the others itself, so they need no masked copy of the plan.
    NotInPlan,
    /// Those that the state does not mark.
    NotInState,
    /// Those that were known when this stage began. What may have later ones is held back until it ends.
    AtStartOf(Stage),
    /// For a text in which they are masked already.
    None,
}

/// The secrets of the run. `None` once it has ended, and its settings are deleted.
pub(crate) async fn of(
    context: &Context,
    run: &Run,
    credentials: Credentials,
) -> Result<Option<Secrets>, store::Error> {
    let Some(settings) = context.settings.of_run(run).await? else { return Ok(None) };
    let marked = match credentials {
        Credentials::None => Arc::default(),
        Credentials::AtStartOf(stage) => marked::at_start(context, run, stage).await?,
        _ => marked::now(context, run).await?,
    };
    let remembered = secrets::in_state(context, run.workspace).await?;
    let mut texts = Vec::from_iter(secrets::with_former(Some(&settings), remembered));
    texts.extend_from_slice(&marked.variables);
    texts.extend_from_slice(match credentials {
        Credentials::NotInPlan => &marked.former,
        Credentials::NotInState => &marked.planned,
        _ => &marked.all,
    });
    if matches!(credentials, Credentials::All) {
        texts.extend(marked::in_pulled_state(context, run).await);
    }
    texts.extend(context.runner.host().proxy_passwords());
    Ok(Some(Secrets::new(texts, settings.run_variables, RunDir::new(&context.data_dir, run.id))))
}

/// The run's secrets as they are now.
pub(crate) async fn texts(
    context: &Context,
    run: &Run,
    credentials: Credentials,
) -> Result<Vec<String>, store::Error> {
    Ok(of(context, run, credentials).await?.map(|secrets| secrets.texts()).unwrap_or_default())
}

/// The mask for all of the run's secrets as they are now.
pub(crate) async fn mask(context: &Context, run: &Run) -> Result<Option<Mask>, store::Error> {
    Ok(secrets::mask_of(texts(context, run, Credentials::All).await?).await)
}

/// Adds the secrets in the outputs of a workspace that the run reads.
pub(crate) async fn add_outputs(
    context: &Context,
    run: RunId,
    source: WorkspaceId,
    texts: Vec<String>,
) -> Result<(), StageError> {
    let run_dir = RunDir::new(&context.data_dir, run);
    blocking(move || secret_files::add_outputs(&run_dir, source, texts)).await
}

impl Engine {
    /// Call it before a run's token gets the state of a workspace, or a sensitive output.
    pub async fn mask_outputs_in_run(
        &self,
        run: RunId,
        source: WorkspaceId,
        version: Option<&StateVersion>,
    ) -> Result<(), Refusal> {
        let texts = secrets::of_outputs(&self.context, source, version).await?.texts;
        let added = add_outputs(&self.context, run, source, texts).await;
        added.map_err(|error| store::Error::file("the run's secrets", &std::io::Error::other(error)).into())
    }
}
