//! Request dispatch: authentication, authorization and parsing.
//!
//! There are hundreds of operations, so generic code is minimized and axum's routing is compiled only once.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::RequestExt as _;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodFilter, MethodRouter, on};
use futures::future::BoxFuture;
use store::PageRequest;
use wire::{Attributes, Resource};

use super::audit::{Actor, Auditor};
use super::body::Body;
use super::outline::Outline;
use super::permission::{Permission, Requirement};
use super::purpose::{Bearer, Purpose};
use super::response::{self, Page, ReplyFuture};
use super::scope::{PathValues, Scope};
use crate::applies_read::is_terraform;
use crate::jsonapi::{ApiError, Include, Parameter, Query, Result, pagination, uncounted};
use crate::{ApiState, budget};

/// An authorized request, passed to the handler along with its scope.
pub(crate) struct AuthorizedRequest<B = ()> {
    pub(crate) headers: HeaderMap,
    pub(crate) query: Query,
    /// The related resources to include.
    pub(crate) include: Include,
    /// The requested page, for paginated operations.
    pub(crate) page: PageRequest,
    pub(crate) body: B,
}

impl<B> AuthorizedRequest<B> {
    /// Builds the requested page of a list of `total` items.
    pub(crate) fn paged<A: Attributes>(&self, total: u64, resources: Vec<Resource<A>>) -> Page<A> {
        let pagination = pagination(self.page, total);
        Page::new(resources, self.query.links(&pagination), pagination)
    }

    /// Builds the requested page of a list whose total is unknown.
    pub(crate) fn sliced<A: Attributes>(&self, more: bool, resources: Vec<Resource<A>>) -> Page<A> {
        let pagination = uncounted(self.page, more);
        Page::new(resources, self.query.links(&pagination), pagination)
    }
}

impl AuthorizedRequest {
    fn with_body<B>(self, body: B) -> AuthorizedRequest<B> {
        let Self { headers, query, include, page, body: () } = self;
        AuthorizedRequest { headers, query, include, page, body }
    }
}

/// The parts of an operation's declaration that are needed at request time.
pub(super) struct Rules {
    pub(super) path: &'static str,
    pub(super) permission: Permission,
    pub(super) includes: &'static [&'static str],
    pub(super) parameters: Arc<[Parameter]>,
    pub(super) allow_run_tokens: bool,
    pub(super) paged: bool,
    /// `None` unless the audit log records the operation.
    pub(super) auditor: Option<Auditor>,
    pub(super) statuses: BTreeSet<StatusCode>,
}

/// Authorizes a request and reads its body. Borrows its arguments to reduce the drop code in each instantiation.
pub(super) type Serve = Arc<
    dyn for<'r> Fn(&'r Rules, &'r ApiState, &'r mut Request) -> BoxFuture<'r, Result<Call>> + Send + Sync,
>;

/// A handler with a type-erased return value.
pub(super) type Handler<S, B> = Arc<dyn Fn(S, AuthorizedRequest<B>) -> ReplyFuture + Send + Sync>;

/// The actor, path parameters and additional scope IDs of an audited request.
type Audited = (Actor, Vec<(String, String)>, Vec<String>);

/// An authorized request, whose handler has not been polled yet.
pub(super) struct Call {
    audited: Option<Box<Audited>>,
    outline: Outline,
    reply: ReplyFuture,
}

/// Compiled for each pair of a scope and a body, so it only joins parts that depend on at most one of them.
pub(super) fn serve<S, B>(permission: S::Permission, handler: Handler<S, B>) -> Serve
where
    S: Scope<Permission: Requirement<Caller: Bearer>>,
    B: Body,
{
    Arc::new(move |rules, api, request| {
        let handler = handler.clone();
        Box::pin(async move {
            let (scope, head, audited) = rules.authorize::<S>(permission, api, request).await?;
            let (body, outline) = B::read(api, std::mem::take(request)).await?;
            Ok(Call { audited, outline, reply: handler(scope, head.with_body(body)) })
        })
    })
}

impl Rules {
    pub(super) fn route(self: Arc<Self>, filter: MethodFilter, serve: Serve) -> MethodRouter<ApiState> {
        on(filter, move |State(api): State<ApiState>, mut request: Request| {
            budget::request(async move {
                let response = self.respond(&serve, &api, &mut request).await.into_response();
                let status = response.status();
                debug_assert!(
                    status.is_server_error() || self.statuses.contains(&status),
                    "{} returned {status}, which is not in its declaration",
                    self.path,
                );
                response
            })
        })
    }

    /// Authenticates the caller, resolves the path with the declared permission, and reads the query.
    async fn authorize<S>(
        &self,
        permission: S::Permission,
        api: &ApiState,
        request: &mut Request,
    ) -> Result<(S, Box<AuthorizedRequest>, Option<Box<Audited>>)>
    where
        S: Scope<Permission: Requirement<Caller: Bearer>>,
    {
        let caller = S::Permission::authenticate(api, request.headers())?;
        let purpose = caller.purpose();
        purpose.admit(request.method(), self.permission, self.allow_run_tokens)?;
        let actor = self.auditor.is_some().then(|| caller.actor());
        let names = names(request).await?;
        let scope = S::resolve(caller, values(&names), permission).await?;
        purpose.admit_subject(scope.run(), self.allow_run_tokens)?;
        let head = self.head(request, purpose)?;
        let audited = actor.map(|actor| Box::new((actor, names, scope.subjects())));
        Ok((scope, Box::new(head), audited))
    }

    /// Runs the handler, and records the request if the operation is audited.
    async fn respond(&self, serve: &Serve, api: &ApiState, request: &mut Request) -> Result<Response> {
        api.engine().refresh_stale_authorizer().await?;
        let Call { audited, outline, reply } = serve(self, api, request).await?;
        let respond = response::respond(api, reply);
        let Some((auditor, audited)) = self.auditor.as_ref().zip(audited) else { return respond.await };
        let (actor, names, subjects) = *audited;
        let event = auditor.event(actor, names, subjects, outline);
        Ok(auditor.record(api, event, Box::pin(async { respond.await.into_response() })).await)
    }

    fn head(&self, request: &Request, purpose: Purpose) -> Result<AuthorizedRequest> {
        let query = Query::of(request.uri(), self.parameters.clone());
        let include = query.include(self.includes, is_terraform(request.headers()))?;
        let include = include.only(|name| purpose.includes(name, self.allow_run_tokens));
        let page = if self.paged { query.page()? } else { PageRequest::first(1) };
        Ok(AuthorizedRequest { headers: request.headers().clone(), query, include, page, body: () })
    }
}

/// The variables of the path, with their decoded values.
async fn names(request: &mut Request) -> Result<Vec<(String, String)>> {
    let names = request.extract_parts::<Path<Vec<(String, String)>>>().await;
    // A segment that is not valid UTF-8 cannot match any resource.
    let Path(names) = names.map_err(|_| ApiError::no_such_endpoint())?;
    Ok(names)
}

fn values(names: &[(String, String)]) -> PathValues {
    PathValues::new(names.iter().map(|(_, value)| value.clone()))
}
