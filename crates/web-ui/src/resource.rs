//! The resources of a workspace: their list, and each one's attributes and history.

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::Html;
use review::edits::Row;
use serde::Deserialize;
use wire::ResourceDetails;

use crate::layout::{Layout, page};
use crate::parts::{PageLinks, query};
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::workspace_head::{WorkspaceHeader, WorkspacePath};

const PAGE_SIZE: usize = 50;
/// How many changes are listed at first, and on request.
const RECENT_CHANGES: usize = 20;
const ALL_CHANGES: usize = 1000;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct ResourceQuery {
    pub(crate) q: String,
    page: String,
}

/// One page of the addresses that match a filter.
pub(crate) struct ResourceList {
    pub(crate) addresses: Vec<String>,
    pub(crate) matching: usize,
    pub(crate) total: usize,
    pub(crate) pages: PageLinks,
}

impl ResourceList {
    /// As in a plan's filter, `*` matches any text.
    pub(crate) fn of(mut all: Vec<String>, wanted: &ResourceQuery) -> Self {
        // A deposed object has the address of its successor.
        all.dedup();
        let (total, pattern) = (all.len(), format!("*{}*", wanted.q.trim().to_lowercase()));
        all.retain(|address| text::matches_wildcard(&pattern, &address.to_lowercase()));
        let (matching, last) = (all.len(), all.len().div_ceil(PAGE_SIZE).max(1));
        let number = wanted.page.parse().unwrap_or(1).clamp(1, last);
        let link = |number: usize| format!("?{}", query([("q", &*wanted.q), ("page", &number.to_string())]));
        let pages = PageLinks {
            total: None,
            previous: (number > 1).then(|| link(number - 1)),
            next: (number < last).then(|| link(number + 1)),
        };
        let addresses = all.into_iter().skip((number - 1) * PAGE_SIZE).take(PAGE_SIZE).collect();
        Self { addresses, matching, total, pages }
    }
}

/// The URL of a resource's page. `workspace` is the path of its workspace.
pub(crate) fn link(workspace: &str, address: &str) -> String {
    format!("{workspace}/state/resource?{}", query([("address", address)]))
}

#[derive(Template)]
#[template(path = "resource.html")]
struct ResourcePage {
    layout: Layout,
    head: WorkspaceHeader,
    resource: ResourceDetails,
    rows: Vec<Row>,
    lists_all: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct DetailsQuery {
    address: String,
    history: String,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Query(wanted): Query<DetailsQuery>,
) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "state").await?;
    let lists_all = wanted.history == "all";
    let limit = if lists_all { ALL_CHANGES } else { RECENT_CHANGES };
    let mut resource = client.resource(&head.workspace.id, wanted.address.trim(), limit).await?;
    let rows = resource.lines.drain(..).map(Row::from).collect();
    page(&ResourcePage { layout, head, resource, rows, lists_all })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_filtered_and_paged() {
        let all =
            Vec::from_iter((0..120).flat_map(|n| [format!("aws_instance.web[{n}]"), format!("dns.a[{n}]")]));
        let list = |q: &str, page: &str| {
            ResourceList::of(all.clone(), &ResourceQuery { q: q.into(), page: page.into() })
        };

        let (second, beyond) = (list("AWS*web", "2"), list("dns", "9"));

        assert_eq!(
            (second.total, second.matching, &*second.addresses[0]),
            (240, 120, "aws_instance.web[50]")
        );
        assert_eq!(second.pages.next.as_deref(), Some("?q=AWS*web&page=3"));
        assert_eq!((beyond.addresses.len(), beyond.pages.next), (20, None));
    }
}
