//! The layout shared by all pages.

use askama::Template;
use axum::response::Html;

use crate::assets;
use crate::bidi::neutralized;
use crate::problem::Result;
use crate::session::{Visitor, frame_of};

/// The data for the layout and its navigation bar.
pub(crate) struct Frame {
    /// The signed-in user's name.
    pub(crate) user: String,
    /// The current organization, if any.
    pub(crate) organization: Option<String>,
    /// The active navigation section, such as `workspaces` or `tokens`.
    pub(crate) part: &'static str,
    /// Set for owners while the daemon uses an outdated configuration.
    pub(crate) rejected_reload: Option<wire::RejectedReload>,
}

impl Frame {
    pub(crate) fn new(visitor: &Visitor, organization: &str, part: &'static str) -> Self {
        Self { organization: Some(organization.to_owned()), ..frame_of(visitor, part) }
    }

    /// Returns the URL path of a static asset.
    #[expect(clippy::unused_self, reason = "templates reach it through the frame")]
    pub(crate) fn asset(&self, name: &str) -> String {
        assets::address(name)
    }
}

/// Renders a template, and escapes bidirectional control characters.
pub(crate) fn page(template: &impl Template) -> Result<Html<String>> {
    Ok(Html(neutralized(template.render()?)))
}
