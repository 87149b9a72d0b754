//! Workload identity: signed tokens that identify a run. Clouds that trust the daemon exchange them for temporary
//! credentials, so workspaces need not store any (docs/guides/cloud-credentials.md).
//!
//! ```text
//!  run environment ──> audiences ── signer ──> one token file per audience
//!                                                │
//!  cloud <── GET /.well-known/jwks ── engine     └──> passed to the provider, and masked in logs
//! ```
//!
//! Plan and apply get separate tokens, so a cloud can restrict the plan to read access.

mod discovery;
pub(crate) mod signer;

use std::collections::BTreeMap;
use std::time::Duration;

use config::ServerConfig;
use lifecycle::StageError;
use lifecycle::id::{OrganizationId, TokenId};
use lifecycle::identity::{Phase, TokenRequest, wanted};
use runner::identity::IssuedToken;
use serde_json::{Value, json};
use store::{Object, Project, Run, SigningKey, Workspace};

use crate::Refusal;
use crate::context::Context;
use signer::Signer;

/// Google Cloud rejects tokens with a longer lifetime.
const MAX_LIFETIME: Duration = Duration::from_hours(24);

/// A token lasts as long as its stage may, because providers present it again when their credentials expire.
fn lifetime(phase: Phase, server: &ServerConfig) -> Duration {
    let limit = match phase {
        Phase::Plan => server.plan_time_limit,
        Phase::Apply => server.apply_time_limit,
    };
    limit.min(MAX_LIFETIME)
}

/// Signs the tokens that the run's environment asks for.
pub(crate) async fn issue(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    phase: Phase,
    environment: &BTreeMap<String, String>,
) -> Result<Vec<IssuedToken>, StageError> {
    let wanted = wanted(environment, phase).map_err(StageError::Permanent)?;
    if wanted.is_empty() {
        return Ok(Vec::new());
    }
    let signer = signer(context).await.map_err(|refusal| StageError::Transient(refusal.to_string()))?;
    let project: Object<Project> = context.store.object(workspace.project).await?;
    let sign = |wanted: TokenRequest| {
        let token = signer.sign(&claims(context, run, workspace, &project, phase, &wanted.audience));
        Ok(IssuedToken { phase, wanted, token: token.map_err(StageError::Transient)? })
    };
    wanted.into_iter().map(sign).collect()
}

/// Builds a token's claims, using HCP Terraform's claim names.
fn claims(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    project: &Object<Project>,
    phase: Phase,
    audience: &str,
) -> Value {
    let authorizer = context.authorizer();
    let organization = authorizer.organization_name(workspace.organization);
    let full = format!("organization:{organization}:project:{}:workspace:{}", project.name(), workspace.name);
    let (now, time) = (context.now().as_second(), lifetime(phase, &context.config().server).as_secs());
    let phase = phase.as_str();
    json!({
        "jti": TokenId::generate(),
        "iss": context.address(),
        "aud": audience,
        "iat": now,
        "nbf": now,
        "exp": now.saturating_add_unsigned(time),
        "sub": format!("{full}:run_phase:{phase}"),
        "terraform_organization_id": workspace.organization,
        "terraform_organization_name": organization,
        "terraform_project_id": project.id,
        "terraform_project_name": project.name(),
        "terraform_workspace_id": workspace.id,
        "terraform_workspace_name": workspace.name,
        "terraform_full_workspace": full,
        "terraform_run_id": run.id,
        "terraform_run_phase": phase,
    })
}

/// Returns the daemon's signer, generating its key on first use.
pub(crate) async fn signer(context: &Context) -> Result<&Signer, Refusal> {
    context.signer.get_or_try_init(|| load_or_generate(context)).await
}

/// Loads the key if there is one, so that pods which outlived the last daemon are admitted from the first request on. A
/// cluster always needs it, to sign URLs.
pub(crate) async fn load_signer(context: &Context) -> Result<(), store::Error> {
    if context.is_clustered() {
        let unusable =
            |error| store::Error::Refused(format!("cannot load the key that signs tokens: {error}"));
        return signer(context).await.map(drop).map_err(unusable);
    }
    if !context.store.readable_objects::<SigningKey>().await?.is_empty()
        && let Err(error) = signer(context).await
    {
        tracing::error!(%error, "cannot load the key that signs tokens");
    }
    Ok(())
}

async fn load_or_generate(context: &Context) -> Result<Signer, Refusal> {
    let newest = async || context.store.all_objects::<SigningKey>().await.map(|mut keys| keys.pop());
    let known = newest().await?;
    let kept = match known {
        Some(kept) => kept,
        None => {
            let created = async_util::spawn_blocking(Signer::generate).await;
            let text = created.map_err(|error| error.to_string()).flatten();
            let key = context.store.blobs().put_secret(&text.map_err(Refusal::Conflict)?).await?;
            let organization = OrganizationId::CONFIG_FILE;
            let new = Object::new(organization, organization, None, SigningKey { key }, context.now());
            context.store.create(new).await?
        }
    };
    let text = context.store.blobs().read_secret(kept.data.key).await?;
    Signer::read(&text)
        .map_err(|why| Refusal::Conflict(format!("the key that signs tokens is damaged: {why}")))
}
