//! What stands around each page.

use askama::Template;
use axum::response::Html;

use crate::assets;
use crate::bidi::neutralized;
use crate::problem::Result;
use crate::session::{Visitor, frame_of};

/// Around a page: who looks, and where they are.
pub(crate) struct Frame {
    /// The name of who looks.
    pub(crate) user: String,
    /// The organization that the page is of.
    pub(crate) organization: Option<String>,
    /// The part of the page that is shown: `workspaces`, `variable-sets`, `agents`, `people`, `policies`, `tokens`.
    pub(crate) part: &'static str,
    /// Set for owners while the daemon uses an outdated configuration.
    pub(crate) rejected_reload: Option<wire::RejectedReload>,
}

impl Frame {
    pub(crate) fn new(visitor: &Visitor, organization: &str, part: &'static str) -> Self {
        Self { organization: Some(organization.to_owned()), ..frame_of(visitor, part) }
    }

    /// The address of a file beside the page.
    #[expect(clippy::unused_self, reason = "templates reach it through the frame")]
    pub(crate) fn asset(&self, name: &str) -> String {
        assets::address(name)
    }
}

/// The page as it is sent.
pub(crate) fn page(template: &impl Template) -> Result<Html<String>> {
    Ok(Html(neutralized(template.render()?)))
}
