//! Declarations of operations. All that is known of an operation stands in its declaration and in the types of its
//! handler; the route, the check of the right, the description and the row of the authorisation matrix follow from it.
//!
//! ```text
//! get("/api/v2/runs/{run}", Action::Read).says("Reads a run.").includes(&RUN_INCLUDES).to(read)
//! async fn read(on: OnRun, ask: Ask) -> Result<One<RunAttributes>>
//! ```
//!
//! Each request goes the same way: the caller is let in ([`Requirement::admit`]), what the path names is found for them
//! with the declared right ([`Scope::resolve`]), the query is read, the body is read, and only then the handler runs.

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

/// One thing that a client can ask for.
pub struct Operation {
    /// The kind of what it is about: `Runs`.
    pub group: &'static str,
    /// The method.
    pub method: Method,
    /// The path, with its variables in braces.
    pub path: &'static str,
    /// What it does, in a sentence.
    pub summary: &'static str,
    /// What a caller needs.
    pub right: Right,
    /// What it is about, in words.
    pub scope: &'static str,
    /// The variables that the scope takes from the path, in their order.
    pub variables: Vec<Variable>,
    /// What may come along.
    pub includes: &'static [&'static str],
    /// Whether it gives a page of a list.
    pub paged: bool,
    /// The other parameters of its query.
    pub parameters: Arc<[Parameter]>,
    /// What a request carries.
    pub body: Option<BodyInfo>,
    /// How it succeeds; none for what is always refused.
    pub successes: Vec<Success>,
    /// The statuses with which it refuses, but for those of a daemon that fails.
    pub refusals: BTreeSet<StatusCode>,
    /// Whether one of them is for good, whatever the request says.
    pub refuses: bool,
    /// Whether the audit log records it.
    pub audit: Audit,
    route: MethodRouter<ApiState>,
}

impl Operation {
    /// Its route. Nothing else makes one.
    pub(crate) fn route(&self) -> MethodRouter<ApiState> {
        self.route.clone()
    }

    pub(crate) fn of_group(self, group: &'static str) -> Self {
        Self { group, ..self }
    }
}

/// What the types of a handler say about its operation. As values, so that the code that reads them is compiled once.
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

/// The address of an operation of which nothing is said yet.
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
    /// What the operation does, in a sentence.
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
    /// What may come along. Anything else is refused.
    pub(crate) fn includes(self, includes: &'static [&'static str]) -> Self {
        Self { includes, ..self }
    }

    /// Parameters of the query that the handler reads. Any others are ignored, since clients send them.
    pub(crate) fn parameters(self, parameters: &[Parameter]) -> Self {
        Self { parameters: self.parameters.iter().chain(parameters).copied().collect(), ..self }
    }

    /// Clients ask for it on their way to a workspace or a module, so the tokens of runs and run tasks reach its scope.
    pub(crate) fn on_the_way(self) -> Self {
        Self { on_the_way: true, ..self }
    }

    /// The audit log omits it for this reason, although it is not a GET or needs access to state.
    pub(crate) fn unaudited(self, reason: &'static str) -> Self {
        Self { audit: Audit::Exempt(reason), ..self }
    }

    /// It may be impossible now: 409.
    pub(crate) fn conflicts(self) -> Self {
        Self { conflicts: true, ..self }
    }

    /// Another system has to do its part, or else it is refused: 400.
    pub(crate) fn asks_others(self) -> Self {
        Self { asks_others: true, ..self }
    }

    /// It may be refused for good, whatever the request says: 422. So is what would change the config file.
    pub(crate) fn refuses(self) -> Self {
        Self { refuses: true, ..self }
    }

    /// Carried out by this handler. Its scope has to fit the right; the body and the answer describe themselves.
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

    /// What can be wrong follows from what there is.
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
