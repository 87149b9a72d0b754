//! The layout shared by all pages.

use askama::Template;
use axum::extract::Path;
use axum::response::{Html, Response};

use crate::bidi::neutralized;
use crate::outcome::Outcome;
use crate::problem::{Problem, Result};
use crate::session::CurrentUser;
use crate::{assets, form_key};

/// The data for the layout and its navigation bar.
pub(crate) struct Layout {
    /// The signed-in user's name.
    pub(crate) user: String,
    pub(crate) is_owner: bool,
    pub(crate) may_audit: bool,
    /// The current organization, if any.
    pub(crate) organization: Option<String>,
    /// The active navigation section, such as `workspaces` or `tokens`. Empty for the home page.
    pub(crate) part: &'static str,
    /// Set for owners while the daemon uses an outdated configuration.
    pub(crate) rejected_reload: Option<wire::RejectedReload>,
    pub(crate) discovery: Vec<wire::DiscoveryStatus>,
    pub(crate) freezes: Vec<wire::Freeze>,
    /// What has come of the form that led to this page.
    pub(crate) outcome: Outcome,
}

impl Layout {
    pub(crate) fn new(user: &CurrentUser, organization: &str, part: &'static str) -> Self {
        Self { organization: Some(organization.to_owned()), ..layout_of(user, part) }
    }

    /// The groups of the navigation. Each has a heading, and the path and the label of its sections.
    pub(crate) fn sections(&self) -> [(&'static str, Vec<(&'static str, &'static str)>); 2] {
        let daily = [
            ("", "Home"),
            ("changes", "Changes"),
            ("workspaces", "Workspaces"),
            ("runs", "Runs"),
            ("drift", "Drift"),
        ];
        let shared = [
            ("freezes", "Freezes"),
            ("policies", "Policies"),
            ("variable-sets", "Variable sets"),
            ("modules", "Modules"),
            ("agents", "Agents"),
            ("people", "Users"),
        ];
        let shared = shared.into_iter().chain(self.may_audit.then_some(("audit", "Audit log")));
        [("", daily.into()), ("Organization", shared.collect())]
    }

    /// Returns the URL path of a static asset.
    #[expect(clippy::unused_self, reason = "templates reach it through the layout")]
    pub(crate) fn asset(&self, name: &str) -> String {
        assets::address(name)
    }
}

/// Renders a template, and escapes bidirectional control characters.
pub(crate) fn page(template: &impl Template) -> Result<Html<String>> {
    Ok(Html(form_key::added_to(&neutralized(template.render()?))?))
}

/// Builds the layout of a page outside any organization.
pub(crate) fn layout_of(user: &CurrentUser, part: &'static str) -> Layout {
    Layout {
        user: user.name.clone(),
        is_owner: user.is_owner,
        may_audit: user.may_audit,
        organization: None,
        part,
        rejected_reload: user.rejected_reload.clone(),
        discovery: user.discovery.clone(),
        freezes: user.freezes.clone(),
        outcome: user.outcome.clone(),
    }
}

/// Serves one of the layout's static assets.
pub(crate) async fn serve_asset(Path((version, name)): Path<(String, String)>) -> Result<Response> {
    assets::response(&version, &name).ok_or_else(|| Problem::not_found("Page not found."))
}
