//! The web UI: server-rendered pages for workspaces, runs and run actions.
//!
//! ```text
//! browser ── cookie ──> page ── session token ──> client ── in-process ──> api
//! ```
//!
//! The UI stores no data, apart from the answers to recent forms, in memory. It calls the API in-process as the signed-in user, so it has exactly that user's permissions.
//!
//! ```text
//! site        shared state         · guard   security headers and CSRF protection
//! session     the session cookie   · layout  the shared layout
//! sign_in     sign-in with a token or a link
//! account     single sign-on with OpenID Connect
//! login       `terraform login`
//! home, workspace, run, log, …   one module per page, with its template in templates/
//! manage      the forms for API-managed objects, built with `form`
//! submission  what every form passes: it acts once, and redirects to a page that shows its `outcome`
//! live        server-sent events for the script
//! ```
//!
//! Invariants:
//! * Every page and action works without JavaScript. The script only adds live updates.
//! * Untrusted text never becomes HTML: templates escape it, and `log_lines` escapes logs.
//! * Every mutation is a same-origin POST (`guard`), which the API authorizes again.
//! * A form sends back what it showed, and is refused if its effect has changed.
//! * Each session has its own token, which expires after 30 days or on sign-out.
//!
//! Failure modes: API errors are shown with the API's message. If the daemon is unreachable, an open page shows a notice
//! and reconnects automatically.

#[cfg(feature = "oidc")]
mod account;
mod agents;
mod answers;
mod applies;
mod approvals;
mod assets;
mod audit;
mod bidi;
mod change_actions;
mod change_forms;
mod change_stages;
mod changes;
#[cfg(feature = "oidc")]
mod claims;
mod codes;
mod decide;
#[cfg(feature = "oidc")]
mod discovery_cache;
mod drift;
mod fields;
mod form;
mod form_key;
mod freezes;
mod governance;
mod graph;
mod guard;
mod home;
mod layout;
mod live;
mod lock;
mod log;
mod log_lines;
mod login;
mod manage;
mod modules;
mod organization;
mod outcome;
mod overrides;
mod parts;
mod pause;
mod plan;
mod problem;
mod progress;
mod redirects;
mod resource;
mod resource_change;
mod run;
mod run_actions;
mod run_checks;
mod run_filter;
mod run_list;
mod run_path;
mod search;
mod session;
mod sign_in;
mod site;
mod sorting;
mod stages;
mod start_form;
mod state;
mod submission;
mod tokens;
mod undo;
mod user;
mod values;
mod workspace;
mod workspace_head;
mod workspace_overview;
mod workspaces;

use axum::Router;
use axum::routing::{get, post};
use tower_http::compression::CompressionLayer;

pub use site::{Account, Accounts, NoUser, Provider, SessionToken, Site};

/// Builds the web UI's router, which the caller mounts alongside the API.
pub fn router(site: Site) -> Router {
    const RUN: &str = "/app/{organization}/workspaces/{workspace}/runs/{run}";
    let of_run = |path: &str| format!("{RUN}{path}");
    let router = Router::new();
    #[cfg(feature = "oidc")]
    let router =
        router.route("/app/account", get(account::begin)).route("/app/account/back", get(account::callback));
    router
        .route("/", get(home::organizations))
        .route("/app", get(home::organizations))
        .route("/app/sign-in", get(sign_in::form).post(sign_in::submit))
        .route("/app/sign-in/{code}", get(sign_in::sign_in_with_link))
        .route("/app/sign-out", post(session::sign_out))
        .route("/app/settings/tokens", get(tokens::show).post(tokens::create))
        .route("/app/settings/tokens/revoke", post(tokens::revoke))
        .route(wire::LOGIN.authz, get(login::consent_page).post(login::approve))
        .route("/app/events", get(live::changes))
        .route("/app/assets/{version}/{name}", get(layout::serve_asset))
        .route("/app/{organization}", get(home::show))
        .route("/app/{organization}/workspaces", get(workspaces::list))
        .route("/app/{organization}/changes", get(changes::list))
        .route("/app/{organization}/changes/{change}", get(changes::show))
        .route("/app/{organization}/changes/{change}/{action}", post(change_actions::submit))
        .route("/app/{organization}/changes/{change}/undo", get(undo::preview_undo).post(undo::undo))
        .route("/app/{organization}/approvals", get(approvals::show))
        .route("/app/{organization}/runs", get(run_list::show))
        .route("/app/{organization}/runs/applied", get(applies::show))
        .route("/app/{organization}/runs/applied.csv", get(applies::csv))
        .route("/app/{organization}/runs/applied.json", get(applies::json))
        .route("/app/{organization}/runs/{run}", get(run_list::find))
        .route("/app/{organization}/drift", get(drift::of_organization))
        .route("/app/{organization}/drift/{action}", post(drift::submit))
        .route("/app/{organization}/workspaces/{workspace}/drift", get(drift::of_workspace))
        .route("/app/{organization}/freezes", get(freezes::list))
        .route("/app/{organization}/freezes/new", get(freezes::new).post(freezes::start))
        .route("/app/{organization}/freezes/end", post(freezes::end))
        .route("/app/{organization}/audit", get(audit::show))
        .route("/app/{organization}/modules", get(modules::show))
        .route("/app/{organization}/search", get(search::show))
        .route("/app/{organization}/agents", get(agents::show))
        .route("/app/{organization}/people", get(organization::people))
        .route("/app/{organization}/people/{name}", get(user::show).post(user::decide))
        .route("/app/{organization}/policies", get(organization::policies))
        .route("/app/{organization}/workspaces/{workspace}", get(workspace_overview::show))
        .route(
            "/app/{organization}/workspaces/{workspace}/runs",
            get(workspace::show).post(workspace_overview::start),
        )
        .route("/app/{organization}/workspaces/{workspace}/state", get(state::show))
        .route("/app/{organization}/workspaces/{workspace}/state/roll-back", post(state::roll_back))
        .route("/app/{organization}/workspaces/{workspace}/governance", get(governance::show))
        .route("/app/{organization}/workspaces/{workspace}/state/resource", get(resource::show))
        .route("/app/{organization}/workspaces/{workspace}/state/diff", get(state::diff))
        .route("/app/{organization}/workspaces/{workspace}/state/{id}/download", get(state::download))
        .route("/app/{organization}/workspaces/{workspace}/variables", get(workspace::variables))
        .route("/app/{organization}/workspaces/{workspace}/pause", post(pause::pause))
        .route("/app/{organization}/workspaces/{workspace}/resume", post(pause::resume))
        .route("/app/{organization}/workspaces/{workspace}/lock", post(lock::lock))
        .route("/app/{organization}/workspaces/{workspace}/unlock", post(lock::unlock))
        .route("/app/{organization}/workspaces/{workspace}/force-unlock", post(lock::force_unlock))
        .route(RUN, get(run::show))
        // The run URL that Terraform prints.
        .route("/app/{organization}/{workspace}/runs/{run}", get(run::redirect_cli_url))
        .route(&of_run("/changes/{list}/{place}"), get(resource_change::show))
        .route(&of_run("/progress"), get(progress::show))
        .route(&of_run("/progress/part"), get(progress::part))
        .route(&of_run("/logs/{stage}"), get(log::show))
        .route(&of_run("/logs/{stage}/raw"), get(log::raw))
        .route(&of_run("/logs/{stage}/part"), get(log::part))
        .route(&of_run("/logs/{stage}/stream"), get(live::log))
        .route(&of_run("/{action}"), post(decide::act))
        .merge(manage::routes())
        .method_not_allowed_fallback(redirects::to_page_above)
        .layer(axum::middleware::from_fn_with_state(site.clone(), submission::submit))
        // Programs post these.
        .route("/app/sign-in-link", post(sign_in::link))
        .route(wire::LOGIN.token, post(login::exchange))
        .layer(axum::middleware::from_fn_with_state(site.clone(), guard::guard))
        .layer(CompressionLayer::new())
        .with_state(site)
}
