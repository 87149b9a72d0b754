//! The way of a request to its handler.
//!
//! There are hundreds of operations, so as little as possible here is generic: axum's routing is compiled once for all of them.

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

use super::answer::{self, Page, Replying};
use super::audit::{Actor, Auditor};
use super::body::Body;
use super::outline::Outline;
use super::purpose::{Bearer, Purpose};
use super::right::{Requirement, Right};
use super::scope::{Names, Scope};
use crate::applies_read::is_terraform;
use crate::jsonapi::{ApiError, Include, Parameter, Query, Result, pagination, uncounted};
use crate::{ApiState, budget};

/// A request that was let in, beside what it is about.
pub(crate) struct Ask<B = ()> {
    pub(crate) headers: HeaderMap,
    pub(crate) query: Query,
    /// What is to come along, if the operation declares anything.
    pub(crate) include: Include,
    /// The page that is asked for, if the answer is one.
    pub(crate) page: PageRequest,
    pub(crate) body: B,
}

impl<B> Ask<B> {
    /// The answer with the page that was asked for, of a list of so many.
    pub(crate) fn paged<A: Attributes>(&self, total: u64, resources: Vec<Resource<A>>) -> Page<A> {
        let pagination = pagination(self.page, total);
        Page::new(resources, self.query.links(&pagination), pagination)
    }

    /// The answer with the page that was asked for, of a list that is not counted.
    pub(crate) fn sliced<A: Attributes>(&self, more: bool, resources: Vec<Resource<A>>) -> Page<A> {
        let pagination = uncounted(self.page, more);
        Page::new(resources, self.query.links(&pagination), pagination)
    }
}

impl Ask {
    fn with_body<B>(self, body: B) -> Ask<B> {
        let Self { headers, query, include, page, body: () } = self;
        Ask { headers, query, include, page, body }
    }
}

/// What an operation's declaration says about its requests.
pub(super) struct Rules {
    pub(super) path: &'static str,
    pub(super) right: Right,
    pub(super) includes: &'static [&'static str],
    pub(super) parameters: Arc<[Parameter]>,
    pub(super) on_the_way: bool,
    pub(super) paged: bool,
    /// `None` unless the audit log records the operation.
    pub(super) auditor: Option<Auditor>,
    pub(super) statuses: BTreeSet<StatusCode>,
}

/// Admits a request and calls the handler.
pub(super) type Serve =
    Arc<dyn Fn(Arc<Rules>, ApiState, Request) -> BoxFuture<'static, Result<Response>> + Send + Sync>;

/// A handler, together with the conversion of its answer.
pub(super) type Handler<S, B> = Arc<dyn Fn(S, Ask<B>) -> Replying + Send + Sync>;

/// Who made an audited request, the variables of its path, and the further IDs of its scope.
type Audited = (Actor, Vec<(String, String)>, Vec<String>);

/// A request whose body is still unread.
struct Admitted {
    head: Ask,
    audited: Option<Audited>,
}

/// Compiled for each pair of a scope and a body, so it only joins parts that depend on at most one of them.
pub(super) fn serve<S, B>(right: S::Right, handler: Handler<S, B>) -> Serve
where
    S: Scope<Right: Requirement<Caller: Bearer>>,
    B: Body,
{
    Arc::new(move |rules, api, mut request| {
        let handler = handler.clone();
        Box::pin(async move {
            let (scope, admitted) = rules.admit::<S>(right, &api, &mut request).await?;
            let (body, outline) = B::read(&api, request).await?;
            let reply = handler(scope, admitted.head.with_body(body));
            Ok(rules.record(&api, admitted.audited, outline, reply).await)
        })
    })
}

impl Rules {
    pub(super) fn route(self: Arc<Self>, filter: MethodFilter, serve: Serve) -> MethodRouter<ApiState> {
        on(filter, move |State(api): State<ApiState>, request: Request| {
            budget::request(async move {
                let response = serve(self.clone(), api, request).await.into_response();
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
    async fn admit<S>(&self, right: S::Right, api: &ApiState, request: &mut Request) -> Result<(S, Admitted)>
    where
        S: Scope<Right: Requirement<Caller: Bearer>>,
    {
        api.engine().refresh_stale_directory().await?;
        let caller = S::Right::admit(api, request.headers())?;
        let purpose = caller.purpose();
        purpose.admit(self.right, self.on_the_way)?;
        let actor = self.auditor.is_some().then(|| caller.actor());
        let names = names(request).await?;
        let scope = S::resolve(caller, values(&names), right).await?;
        purpose.admit_subject(scope.run(), self.on_the_way)?;
        let head = self.head(request, purpose)?;
        let audited = actor.map(|actor| (actor, names, scope.subjects()));
        Ok((scope, Admitted { head, audited }))
    }

    /// Runs the handler, and records the request if the operation is audited.
    async fn record(
        &self,
        api: &ApiState,
        audited: Option<Audited>,
        body: Outline,
        reply: Replying,
    ) -> Response {
        let respond = Box::pin(async { answer::respond(api, reply).await.into_response() });
        match self.auditor.as_ref().zip(audited) {
            Some((auditor, (actor, names, subjects))) => {
                auditor.record(api, auditor.event(actor, names, subjects, body), respond).await
            }
            None => respond.await,
        }
    }

    fn head(&self, request: &Request, purpose: Purpose) -> Result<Ask> {
        let query = Query::of(request.uri(), self.parameters.clone());
        let include = query.include(self.includes, is_terraform(request.headers()))?;
        let include = include.only(|name| purpose.includes(name, self.on_the_way));
        let page = if self.paged { query.page()? } else { PageRequest::first(1) };
        Ok(Ask { headers: request.headers().clone(), query, include, page, body: () })
    }
}

/// The variables of the path, with their decoded values.
async fn names(request: &mut Request) -> Result<Vec<(String, String)>> {
    let names = request.extract_parts::<Path<Vec<(String, String)>>>().await;
    // what is not text names nothing
    let Path(names) = names.map_err(|_| ApiError::no_such_endpoint())?;
    Ok(names)
}

fn values(names: &[(String, String)]) -> Names {
    Names::new(names.iter().map(|(_, value)| value.clone()))
}
