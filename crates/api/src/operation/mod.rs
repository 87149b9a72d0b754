//! Operation declarations. The route, permission check, OpenAPI description and authorization test of an operation all
//! derive from its declaration and its handler's types.
//!
//! ```text
//! get("/api/v2/runs/{run}", Action::Read).summary("Reads a run.").includes(&RUN_INCLUDES).to(read)
//! async fn read(on: OnRun, request: AuthorizedRequest) -> Result<One<RunAttributes>>
//! ```
//!
//! Each request is authenticated ([`Requirement::authenticate`]), and its path is resolved with the declared permission
//! ([`Scope::resolve`]). The query and body are then parsed, and only then does the handler run.

mod audit;
mod body;
mod outline;
mod permission;
mod purpose;
mod request;
mod response;
mod scope;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::http::{Method, StatusCode};
use axum::routing::{MethodFilter, MethodRouter};

use crate::ApiState;
pub use crate::jsonapi::Parameter;
use crate::jsonapi::Result;

pub use audit::Audit;
use audit::Auditor;
pub(crate) use audit::NO_STATE_VALUES;
pub use body::BodyInfo;
pub(crate) use body::{Body, CallbackBody, StateBody, Upload, WorkingTreeBody};
pub(crate) use outline::Outline;
pub use permission::Permission;
pub(crate) use permission::{
    Action, Own, PoolToken, Public, Requirement, RunTaskToken, SecretInPath, Signed, Token, Visible,
};
use purpose::Bearer;
pub(crate) use request::AuthorizedRequest;
use request::{Handler, Rules, Serve};
pub(crate) use response::{
    Accepted, Archive, Binary, Created, Download, EmptyOk, EventStream, IntoReply, JsonLines, ModuleLocation,
    NoContent, Page, Plain, PlainText, Raw, TerraformJson,
};
pub use response::{Content, SchemaOf, Success};
pub use scope::Variable;
pub(crate) use scope::*;

/// An API endpoint: its route, required permission and OpenAPI metadata.
pub struct Operation {
    /// The OpenAPI tag, such as `Runs`.
    pub group: &'static str,
    /// The HTTP method.
    pub method: Method,
    /// The path, with its variables in braces.
    pub path: &'static str,
    /// A one-sentence summary.
    pub summary: &'static str,
    /// The permission that the caller needs.
    pub permission: Permission,
    /// The name of the handler's scope.
    pub scope: &'static str,
    /// The path parameters, in order.
    pub variables: Vec<Variable>,
    /// The supported `include` values.
    pub includes: &'static [&'static str],
    /// Whether the response is paginated.
    pub paged: bool,
    /// The query parameters other than `include` and pagination.
    pub parameters: Arc<[Parameter]>,
    /// The request body, if any.
    pub body: Option<BodyInfo>,
    /// The success responses. Empty if the operation always fails.
    pub successes: Vec<Success>,
    /// The possible client error statuses.
    pub error_statuses: BTreeSet<StatusCode>,
    /// Whether a well-formed request can be permanently rejected with 422.
    pub refuses: bool,
    /// Whether requests are recorded in the audit log.
    pub audit: Audit,
    /// Whether it only fills a page of Signalbox, and so stays out of the manual.
    pub is_internal: bool,
    route: MethodRouter<ApiState>,
}

impl Operation {
    /// Returns the operation's axum route. All API routes are built this way.
    pub(crate) fn route(&self) -> MethodRouter<ApiState> {
        self.route.clone()
    }

    pub(crate) fn with_group(self, group: &'static str) -> Self {
        Self { group, ..self }
    }

    /// Marks an operation that only fills a page of Signalbox. Any release may change it.
    pub(crate) fn internal(self) -> Self {
        Self { is_internal: true, ..self }
    }
}

/// Metadata derived from a handler's types. Stored as values to avoid monomorphizing the code that reads it.
struct Signature {
    scope: &'static str,
    variables: Vec<Variable>,
    may_be_absent: bool,
    body: Option<BodyInfo>,
    successes: Vec<Success>,
    paged: bool,
}

/// An operation that has no handler yet.
pub(crate) struct Declaration<R> {
    endpoint: Endpoint<R>,
    summary: &'static str,
    includes: &'static [&'static str],
    parameters: Arc<[Parameter]>,
    conflicts: bool,
    refuses: bool,
    calls_external_service: bool,
    allow_run_tokens: bool,
    audit: Audit,
}

/// The first builder step for an operation: its method, path and permission.
pub(crate) struct Endpoint<R> {
    method: Method,
    filter: MethodFilter,
    path: &'static str,
    permission: R,
}

macro_rules! methods {
    ($($name:ident $method:ident)*) => {$(
        pub(crate) fn $name<R: Requirement>(path: &'static str, right: R) -> Endpoint<R> {
            Endpoint { method: Method::$method, filter: MethodFilter::$method, path, permission: right }
        }
    )*};
}

methods! { get GET post POST put PUT patch PATCH delete DELETE }

impl<R: Requirement> Endpoint<R> {
    /// Sets the one-sentence OpenAPI summary.
    pub(crate) fn summary(self, summary: &'static str) -> Declaration<R> {
        let parameters = Arc::default();
        Declaration {
            audit: Audit::by_default(&self.method, self.permission.permission()),
            endpoint: self,
            summary,
            includes: &[],
            parameters,
            conflicts: false,
            refuses: false,
            calls_external_service: false,
            allow_run_tokens: false,
        }
    }
}

impl<R: Requirement<Caller: Bearer>> Declaration<R> {
    /// Sets the supported `include` values. Others are rejected.
    pub(crate) fn includes(self, includes: &'static [&'static str]) -> Self {
        Self { includes, ..self }
    }

    /// Declares the query parameters that the handler reads. Others are ignored, because clients send them.
    pub(crate) fn parameters(self, parameters: &[Parameter]) -> Self {
        Self { parameters: self.parameters.iter().chain(parameters).copied().collect(), ..self }
    }

    /// Allows run and run task tokens, because clients call this operation while locating a workspace or module.
    pub(crate) fn allow_run_tokens(self) -> Self {
        Self { allow_run_tokens: true, ..self }
    }

    /// Exempts the operation from the audit log, although it is not a GET or needs access to state.
    pub(crate) fn unaudited(self, reason: &'static str) -> Self {
        Self { audit: Audit::Exempt(reason), ..self }
    }

    /// Declares that the operation can return 409.
    pub(crate) fn conflicts(self) -> Self {
        Self { conflicts: true, ..self }
    }

    /// Declares that the operation calls an external service, and returns 400 if that fails.
    pub(crate) fn calls_external_service(self) -> Self {
        Self { calls_external_service: true, ..self }
    }

    /// Declares that a well-formed request can return 422, for example if the config file manages the resource.
    pub(crate) fn refuses(self) -> Self {
        Self { refuses: true, ..self }
    }

    /// Attaches the handler, whose scope must match the permission. Its types supply the request and response schemas.
    pub(crate) fn to<S, B, A, H, F>(self, handler: H) -> Operation
    where
        S: Scope<Permission = R>,
        B: Body,
        A: IntoReply + 'static,
        H: Fn(S, AuthorizedRequest<B>) -> F + Send + Sync + 'static,
        F: Future<Output = Result<A>> + Send + 'static,
    {
        let signature = Signature {
            scope: S::NAME,
            variables: S::variables(),
            may_be_absent: S::may_be_absent(),
            body: B::info(),
            successes: A::successes(),
            paged: A::PAGED,
        };
        let handler: Handler<S, B> =
            Arc::new(move |scope, ask| response::erase(Box::pin(handler(scope, ask))));
        let serve = request::serve(self.endpoint.permission, handler);
        self.served_by(signature, serve)
    }

    fn served_by(self, signature: Signature, serve: Serve) -> Operation {
        let refusals = self.error_statuses(&signature);
        let Signature { scope, variables, body, successes, paged, .. } = signature;
        let Endpoint { method, filter, path, permission } = self.endpoint;
        let rules = Arc::new(Rules {
            path,
            permission: permission.permission(),
            includes: self.includes,
            parameters: self.parameters.clone(),
            allow_run_tokens: self.allow_run_tokens,
            paged,
            auditor: (self.audit == Audit::Recorded)
                .then(|| Auditor::new(method.clone(), path, body.as_ref().and_then(|body| body.schema))),
            statuses: successes
                .iter()
                .map(|success| success.status)
                .chain(refusals.iter().copied())
                .collect(),
        });
        Operation {
            group: "",
            method,
            path,
            summary: self.summary,
            permission: permission.permission(),
            scope,
            variables,
            includes: self.includes,
            paged,
            parameters: self.parameters,
            body,
            successes,
            error_statuses: refusals,
            refuses: self.refuses,
            audit: self.audit,
            is_internal: false,
            route: rules.route(filter, serve),
        }
    }

    /// Derives the possible client error statuses from the declaration and the handler's signature.
    fn error_statuses(&self, signature: &Signature) -> BTreeSet<StatusCode> {
        let reads_query = signature.paged || !self.includes.is_empty() || !self.parameters.is_empty();
        let reads_body = signature.body.is_some();
        let reads_json = signature.body.as_ref().is_some_and(|body| body.schema.is_some());
        let is_refused = signature.successes.is_empty();
        let is_ranged =
            signature.successes.iter().any(|success| success.status == StatusCode::PARTIAL_CONTENT);
        let table = [
            (is_ranged, StatusCode::RANGE_NOT_SATISFIABLE),
            (reads_query || reads_body || self.calls_external_service, StatusCode::BAD_REQUEST),
            (self.endpoint.permission.permission().requires_token(), StatusCode::UNAUTHORIZED),
            (signature.may_be_absent, StatusCode::NOT_FOUND),
            (
                self.endpoint.permission.permission().requires_token() && !self.allow_run_tokens,
                StatusCode::NOT_FOUND,
            ),
            (self.conflicts, StatusCode::CONFLICT),
            (reads_body, StatusCode::REQUEST_TIMEOUT),
            (reads_body, StatusCode::PAYLOAD_TOO_LARGE),
            (reads_json, StatusCode::UNSUPPORTED_MEDIA_TYPE),
            (reads_body || is_refused || self.refuses, StatusCode::UNPROCESSABLE_ENTITY),
        ];
        table.into_iter().filter(|(possible, _)| *possible).map(|(_, status)| status).collect()
    }
}
