//! The HTTP API: the subset of the Terraform Enterprise API v2 used by Terraform, go-tfe, pytfe and similar clients,
//! plus extensions such as log and event streams.
//!
//! ```text
//! operation   operation declarations, from which routes, permission checks and OpenAPI metadata derive
//! routes      handlers for the Terraform Enterprise API
//! extensions  handlers for /api/signalbox/v1
//! reader      permission-checked store lookups for one user
//! document    pure conversions from records to `wire` resources
//! openapi     the OpenAPI document
//! jsonapi     shared infrastructure: errors, queries, authentication
//! budget      the memory budget shared by all requests
//! spool       streaming of large request and response bodies
//! accept      TCP connections, within the open file limit
//! serve       HTTP connections and their limits
//! ```
//!
//! Invariants:
//! * Every route comes from a declaration ([`operations`]). Its handler takes a scope, which can only be obtained with
//!   the declared permission.
//! * Run, plan, apply and policy check are views of one record, read once per document. A log's end marker is sent only
//!   after the record shows that its stage has finished (docs/internals/client-quirks.md, "Consistent reads").
//! * 401 means only a missing or unknown token. A hidden resource or forbidden action is a 404. An action that is
//!   illegal in the current state is a 409 and changes nothing. An unsupported option is a 422 with a JSON pointer.
//! * The rules in `lifecycle` decide permissions. They are checked before the handler runs, and again by the engine in
//!   the call that performs a mutation.
//! * Tokens, URL signatures and variable values never appear in the daemon's log.
//!
//! Failure modes: a store failure is a 500 or 503, with details only in the daemon's log. A handler panic is a 500 and
//! affects no other request. Clients resume a broken stream with `Last-Event-ID`.

mod accept;
mod applies_read;
mod attention;
mod budget;
mod changes;
mod compound;
mod conditions;
mod diff_cache;
mod document;
mod effective_tags;
mod extensions;
mod followers;
mod json_values;
mod jsonapi;
mod log;
mod openapi;
mod operation;
mod plan_diffs;
mod range;
mod rates;
mod reader;
mod redact;
mod repositories;
mod resource_counts;
mod reviews;
mod routes;
mod selection;
mod serve;
mod spool;
mod standing;
mod state;
mod tls;
mod trackers;
mod unread;
mod unsupported;

use axum::Router;
use tower_http::normalize_path::NormalizePath;

pub use crate::accept::accept_each;
pub use crate::jsonapi::UrlSigningKeyError;
pub use crate::operation::{
    Audit, BodyInfo, Content, Operation, Parameter, Permission, SchemaOf, Success, Variable,
};
pub use crate::serve::serve;
pub use crate::state::{ApiState, ConfigOrigin, MachineCheck};
pub use crate::tls::{Tls, TlsError};

/// Returns all API operations.
pub fn operations() -> Vec<Operation> {
    routes::operations().into_iter().chain(extensions::operations()).collect()
}

/// Builds the router from [`operations`], the only source of routes.
pub fn router(state: ApiState) -> Router {
    let routes = operations()
        .into_iter()
        .fold(Router::new(), |router, operation| router.route(operation.path, operation.route()));
    let router = routes
        .fallback(unsupported::refuse)
        .method_not_allowed_fallback(unsupported::refuse_method)
        .with_state(state);
    // Some clients send a trailing slash, which HCP Terraform ignores.
    Router::new().fallback_service(NormalizePath::trim_trailing_slash(jsonapi::layered(router)))
}
