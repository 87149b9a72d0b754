//! Audit logging of API operations (docs/operations/audit-log.md).

use std::collections::BTreeSet;
use std::sync::OnceLock;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use futures::future::BoxFuture;
use store::{AuditEvent, AuditResource};

use super::outline::{Outline, property_names};
use super::permission::{Action, Permission};
use super::response::SchemaOf;
use crate::ApiState;
use crate::jsonapi::ApiError;

/// Whether the audit log records an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audit {
    /// Each successful request is recorded.
    Recorded,
    /// The operation opts out of auditing, for this reason.
    Exempt(&'static str),
    /// The operation is read-only and has no access to state.
    NotNeeded,
}

impl Audit {
    /// A new operation is recorded unless it is declared exempt. Unredacted plans count as state, which they contain.
    pub(super) fn by_default(method: &Method, permission: Permission) -> Self {
        let reads_state = matches!(
            permission,
            Permission::Workspace(
                Action::ReadState | Action::ViewState | Action::ViewOutputs | Action::ReadPlanJson
            )
        );
        if method != Method::GET || reads_state { Self::Recorded } else { Self::NotNeeded }
    }
}

/// Why an operation that needs access to state is exempt.
pub(crate) const NO_STATE_VALUES: &str = "returns only metadata and non-sensitive outputs";

/// The caller, as identified in the audit log.
pub(crate) struct Actor {
    pub(super) name: String,
    pub(super) token: Option<String>,
}

/// Builds and records the audit events of one operation.
pub(super) struct Auditor {
    method: Method,
    path: &'static str,
    schema: Option<SchemaOf>,
    known_attributes: OnceLock<BTreeSet<String>>,
}

impl Auditor {
    pub(super) fn new(method: Method, path: &'static str, schema: Option<SchemaOf>) -> Self {
        Self { method, path, schema, known_attributes: OnceLock::new() }
    }

    /// Builds an event from the path `variables` and the additional IDs (`subjects`) that the scope supplies.
    pub(super) fn event(
        &self,
        actor: Actor,
        mut variables: Vec<(String, String)>,
        subjects: Vec<String>,
        body: Outline,
    ) -> AuditEvent {
        let known = self.known_attributes.get_or_init(|| self.schema.map(property_names).unwrap_or_default());
        variables.retain(|(name, _)| name != "secret");
        let fill =
            |path: String, (name, value): &(String, String)| path.replace(&format!("{{{name}}}"), value);
        let target = variables.iter().fold(self.path.to_owned(), fill);
        let ids = variables.into_iter().filter(|(name, _)| name != "organization" && name != "name");
        let in_path = ids.map(|(_, id)| id);
        let mut facts = body.facts(known);
        // Elsewhere, a key may be a credential.
        if !["/vars", "/parameters", "/reserved-tag-keys"].iter().any(|part| self.path.contains(part)) {
            facts.remove("key");
        }
        let attributes = body.names(known);
        // An entry is about its first run and token, which a relationship that the route ignores must not replace.
        let takes_run = ["/plan-exports", "/state-versions"].iter().any(|end| self.path.ends_with(end));
        let related = body.related.into_iter().filter(|id| match id.split_once('-') {
            Some(("run" | "plan" | "pe" | "asmtres", _)) => takes_run,
            Some(("at", _)) => false,
            _ => true,
        });
        AuditEvent {
            actor: actor.name,
            token: actor.token,
            action: format!("{} {}", self.method, self.path),
            target,
            attributes,
            facts,
            resources: in_path.chain(subjects).chain(related).map(AuditResource::new).collect(),
        }
    }

    /// Runs a handler. Its first write stores the event; if it succeeds without one, the response waits for the entry.
    ///
    /// A handler makes its checks before that write. If it fails later all the same, a second entry says so.
    pub(super) async fn record(
        &self,
        api: &ApiState,
        event: AuditEvent,
        handler: BoxFuture<'_, Response>,
    ) -> Response {
        let (response, unrecorded) = store::audited(event.clone(), handler).await;
        let status = response.status();
        let is_not_ready = self.method == Method::GET && status == StatusCode::NO_CONTENT;
        match unrecorded {
            Some(event) if status.is_success() && !is_not_ready => {
                if let Err(error) = api.admin().record_audit(event).await {
                    return ApiError::from(error).into_response();
                }
            }
            None if status.is_client_error() || status.is_server_error() => {
                let facts = [
                    ("request".to_owned(), event.action.into()),
                    ("status".to_owned(), status.as_u16().into()),
                ];
                let failure = AuditEvent { action: "request.fail".to_owned(), facts: facts.into(), ..event };
                if let Err(error) = api.admin().record_audit(failure).await {
                    tracing::error!(%error, path = self.path, "the audit log cannot record that a request has failed");
                }
            }
            _ => {}
        }
        response
    }
}
