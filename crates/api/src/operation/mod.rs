//! Operation declarations. The route, permission check, OpenAPI description and authorization test of an operation all
//! derive from its declaration and its handler's types.
//!
//! ```text
//! get("/api/v2/runs/{run}", Action::Read).summary("Reads a run.").includes(&RUN_INCLUDES).to(read)
//! async fn read(on: OnRun, request: AuthorizedRequest) -> Result<One<RunAttributes>>
//! ```
//!
//! Each request is authenticated ([`Requirement::admit`]), and its path is resolved with the declared permission
//! ([`Scope::resolve`]). The query and body are then parsed, and only then does the handler run.

mod answer;
mod audit;
mod body;
mod outline;
mod purpose;
mod request;
mod right;
mod scope;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::http::{Method, StatusCode};
use axum::routing::{MethodFilter, MethodRouter};

use crate::ApiState;
pub use crate::jsonapi::Parameter;
use crate::jsonapi::Result;

pub(crate) use answer::{
    Accepted, Answer, Archive, Binary, Created, Download, EventStream, JsonLines, ModuleLocation, NoContent,
    Nothing, Page, Plain, PlainText, Raw, TerraformJson,
};
pub use answer::{Content, SchemaOf, Success};
pub use audit::Audit;
use audit::Auditor;
pub(crate) use audit::NO_STATE_VALUES;
pub use body::BodyInfo;
pub(crate) use body::{Body, StateBody, Upload};
pub(crate) use outline::Outline;
use purpose::Bearer;
pub(crate) use request::Ask;
use request::{Handler, Rules, Serve};
pub use right::Right;
pub(crate) use right::{
    Action, Asked, Own, PoolToken, Public, Requirement, SecretInPath, Signed, Token, Visible,
};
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
    pub right: Right,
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
    pub refusals: BTreeSet<StatusCode>,
    /// Whether a well-formed request can be permanently rejected with 422.
    pub refuses: bool,
    /// Whether requests are recorded in the audit log.
    pub audit: Audit,
    route: MethodRouter<ApiState>,
}

impl Operation {
    /// Returns the operation's axum route. All API routes are built this way.
    pub(crate) fn route(&self) -> MethodRouter<ApiState> {
        self.route.clone()
    }

    pub(crate) fn of_group(self, group: &'static str) -> Self {
        Self { group, ..self }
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
    address: Address<R>,
    summary: &'static str,
    includes: &'static [&'static str],
    parameters: Arc<[Parameter]>,
    conflicts: bool,
    refuses: bool,
    asks_others: bool,
    on_the_way: bool,
    audit: Audit,
}

/// The first builder step for an operation: its method, path and permission.
pub(crate) struct Address<R> {
    method: Method,
    filter: MethodFilter,
    path: &'static str,
    right: R,
}

macro_rules! methods {
    ($($name:ident $method:ident)*) => {$(
        pub(crate) fn $name<R: Requirement>(path: &'static str, right: R) -> Address<R> {
            Address { method: Method::$method, filter: MethodFilter::$method, path, right }
        }
    )*};
}

methods! { get GET post POST put PUT patch PATCH delete DELETE }

impl<R: Requirement> Address<R> {
    /// Sets the one-sentence OpenAPI summary.
    pub(crate) fn says(self, summary: &'static str) -> Declaration<R> {
        let parameters = Arc::default();
        Declaration {
            audit: Audit::by_default(&self.method, self.right.right()),
            address: self,
            summary,
            includes: &[],
            parameters,
            conflicts: false,
            refuses: false,
            asks_others: false,
            on_the_way: false,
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
    pub(crate) fn on_the_way(self) -> Self {
        Self { on_the_way: true, ..self }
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
    pub(crate) fn asks_others(self) -> Self {
        Self { asks_others: true, ..self }
    }

    /// Declares that a well-formed request can return 422, for example if the config file manages the resource.
    pub(crate) fn refuses(self) -> Self {
        Self { refuses: true, ..self }
    }

    /// Attaches the handler, whose scope must match the permission. Its types supply the request and response schemas.
    pub(crate) fn to<S, B, A, H, F>(self, handler: H) -> Operation
    where
        S: Scope<Right = R>,
        B: Body,
        A: Answer + 'static,
        H: Fn(S, Ask<B>) -> F + Send + Sync + 'static,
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
        let handler: Handler<S, B> = Arc::new(move |scope, ask| answer::erase(Box::pin(handler(scope, ask))));
        let serve = request::serve(self.address.right, handler);
        self.served_by(signature, serve)
    }

    fn served_by(self, signature: Signature, serve: Serve) -> Operation {
        let refusals = self.refusals(&signature);
        let Signature { scope, variables, body, successes, paged, .. } = signature;
        let Address { method, filter, path, right } = self.address;
        let rules = Arc::new(Rules {
            path,
            right: right.right(),
            includes: self.includes,
            parameters: self.parameters.clone(),
            on_the_way: self.on_the_way,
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
            right: right.right(),
            scope,
            variables,
            includes: self.includes,
            paged,
            parameters: self.parameters,
            body,
            successes,
            refusals,
            refuses: self.refuses,
            audit: self.audit,
            route: rules.route(filter, serve),
        }
    }

    /// Derives the possible client error statuses from the declaration and the handler's signature.
    fn refusals(&self, signature: &Signature) -> BTreeSet<StatusCode> {
        let reads_query = signature.paged || !self.includes.is_empty() || !self.parameters.is_empty();
        let reads_body = signature.body.is_some();
        let reads_json = signature.body.as_ref().is_some_and(|body| body.schema.is_some());
        let is_refused = signature.successes.is_empty();
        let is_ranged =
            signature.successes.iter().any(|success| success.status == StatusCode::PARTIAL_CONTENT);
        let table = [
            (is_ranged, StatusCode::RANGE_NOT_SATISFIABLE),
            (reads_query || reads_body || self.asks_others, StatusCode::BAD_REQUEST),
            (self.address.right.right().has_token(), StatusCode::UNAUTHORIZED),
            (signature.may_be_absent, StatusCode::NOT_FOUND),
            (self.address.right.right().has_token() && !self.on_the_way, StatusCode::NOT_FOUND),
            (self.conflicts, StatusCode::CONFLICT),
            (reads_body, StatusCode::REQUEST_TIMEOUT),
            (reads_body, StatusCode::PAYLOAD_TOO_LARGE),
            (reads_json, StatusCode::UNSUPPORTED_MEDIA_TYPE),
            (reads_body || is_refused || self.refuses, StatusCode::UNPROCESSABLE_ENTITY),
        ];
        table.into_iter().filter(|(possible, _)| *possible).map(|(_, status)| status).collect()
    }
}
