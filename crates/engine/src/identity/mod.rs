//! Workload identity: signed tokens that identify a run. Clouds that trust the daemon exchange them for temporary
//! credentials, so workspaces need not store any (docs/guides/cloud-credentials.md).
//!
//! ```text
//!  run environment ──> audiences ── signer ──> one token file per audience
//!                                                │
//!  cloud <── GET /.well-known/jwks ── engine     └──> passed to the provider, and masked in logs
//! ```
//!
//! Plan and apply get separate tokens, so a cloud can restrict the plan to read access. So does a pull request
//! with a weaker environment, because its code chooses which role it asks for.

mod discovery;
pub(crate) mod keys;
pub(crate) mod ring;
mod signer;

use std::collections::BTreeMap;
use std::time::Duration;

use config::ServerConfig;
use lifecycle::StageError;
use lifecycle::hook::Hook;
use lifecycle::id::TokenId;
use lifecycle::identity::{Holder, MAX_TOKEN_LIFETIME, Phase, TokenRequest, WEAKER, wanted};
use runner::identity::IssuedToken;
use serde_json::{Value, json};
use store::{Object, Project, Run, Settings, Workspace};

use crate::context::Context;

/// How long a stage may take. Its tokens last that long, because providers present them again when their credentials expire.
fn lifetime(phase: Phase, server: &ServerConfig, hooks: &[Hook]) -> Duration {
    let command = match phase {
        Phase::Plan => server.plan_time_limit,
        Phase::Apply => server.apply_time_limit,
    };
    // The engine, the configuration and its modules are fetched first. Then comes `init`, which has the plan's limit.
    let steps = [server.fetch_time_limit.saturating_mul(3), server.plan_time_limit, command];
    let all = steps.into_iter().chain(hooks.iter().map(|hook| hook.time_limit));
    all.fold(Duration::ZERO, Duration::saturating_add).min(MAX_TOKEN_LIFETIME.unsigned_abs())
}

/// Signs the tokens that the run's environment asks for.
pub(crate) async fn issue(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    phase: Phase,
    settings: &Settings,
    environment: &BTreeMap<String, String>,
) -> Result<Vec<IssuedToken>, StageError> {
    if phase == Phase::Plan && !run.facts.plan_only {
        // No one should review a plan whose apply cannot start.
        wanted(environment, Phase::Apply).map_err(StageError::Permanent)?;
    }
    let wanted = wanted(environment, phase).map_err(StageError::Permanent)?;
    if wanted.is_empty() {
        return Ok(Vec::new());
    }
    let ring = keys::key_ring(context).await.map_err(|refusal| StageError::Transient(refusal.to_string()))?;
    let project: Object<Project> = context.store.object(workspace.project).await?;
    let (config, authorizer) = (context.config(), context.authorizer());
    let holder = Holder {
        organization: authorizer.organization_name(workspace.organization),
        project: (project.name(), &project.id.to_string()),
        workspace: (&workspace.name, &workspace.id.to_string()),
        phase,
        is_weaker: settings.has_weaker_environment,
    };
    let common = claims(context, run, workspace, &holder, &settings.hooks);
    let signer = ring.signer(context.now());
    let signer =
        signer.ok_or_else(|| StageError::Transient("there is no key that signs tokens".to_owned()))?;
    let sign = |wanted: TokenRequest| {
        let mut claims = common.clone();
        claims["jti"] = json!(TokenId::generate());
        claims["aud"] = json!(wanted.audience);
        claims["sub"] = json!(holder.subject(config.server.identity_subjects.get(&wanted.audience)));
        Ok(IssuedToken { phase, wanted, token: signer.sign(&claims).map_err(StageError::Transient)? })
    };
    wanted.into_iter().map(sign).collect()
}

/// Builds the claims that all tokens of a stage share. Those of a full identity have HCP Terraform's names.
fn claims(context: &Context, run: &Run, workspace: &Workspace, holder: &Holder<'_>, hooks: &[Hook]) -> Value {
    let prefix = if holder.is_weaker { WEAKER } else { "terraform" };
    let now = context.now().as_second();
    let lifetime = lifetime(holder.phase, &context.config().server, hooks);
    let mut claims = json!({
        "iss": context.address(),
        "iat": now,
        "nbf": now,
        "exp": now.saturating_add_unsigned(lifetime.as_secs()),
    });
    for (name, value) in [
        ("organization_id", json!(workspace.organization)),
        ("organization_name", json!(holder.organization)),
        ("project_id", json!(workspace.project)),
        ("project_name", json!(holder.project.0)),
        ("workspace_id", json!(workspace.id)),
        ("workspace_name", json!(workspace.name)),
        ("full_workspace", json!(holder.full_workspace())),
        ("run_id", json!(run.id)),
        ("run_phase", json!(holder.phase.as_str())),
    ] {
        claims[format!("{prefix}_{name}")] = value;
    }
    claims
}
