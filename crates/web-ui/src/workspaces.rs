//! The workspace list, which by default starts with those that need attention.

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::Html;
use client::{Page, Workspace, WorkspaceFilter};
use lifecycle::{State, wire as status};
use serde::Deserialize;
use wire::{Project, WorkspaceCounts};

use crate::layout::{Layout, page};
use crate::parts::PageLinks;
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::sorting::Heading;
use crate::workspace_head::can_create_in;

const PAGE_SIZE: u32 = 50;
/// How many interruptions are described above the list.
const MAX_INTERRUPTIONS: usize = 3;

/// A filter on the state of a workspace's current run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Group {
    NeedsAttention,
    InProgress,
    Errored,
}

impl Group {
    const ALL: [Self; 3] = [Self::NeedsAttention, Self::InProgress, Self::Errored];

    const fn name(self) -> &'static str {
        match self {
            Self::NeedsAttention => "needs-somebody",
            Self::InProgress => "under-way",
            Self::Errored => "errored",
        }
    }

    const fn label(self) -> &'static str {
        match self {
            Self::NeedsAttention => "Needs attention",
            Self::InProgress => "In progress",
            Self::Errored => "Errored",
        }
    }

    const fn class(self) -> &'static str {
        match self {
            Self::NeedsAttention => "waits",
            Self::InProgress => "works",
            Self::Errored => "bad",
        }
    }

    fn has(self, state: State) -> bool {
        match self {
            Self::NeedsAttention => false,
            Self::InProgress => !state.is_final(),
            Self::Errored => {
                matches!(state, State::PlanErrored(_) | State::ApplyErrored | State::PolicySoftFailed)
            }
        }
    }

    /// The API run statuses that select this group.
    fn statuses(self) -> Vec<String> {
        let mut statuses: Vec<_> =
            State::all().into_iter().filter(|state| self.has(*state)).map(status::run_status).collect();
        statuses.dedup();
        statuses.into_iter().map(str::to_owned).collect()
    }

    /// The status filter. No status says who acts next: a held run is pending but needs a user, and a confirmed plan does not.
    fn filter(self) -> Vec<String> {
        let attention = match self {
            Self::NeedsAttention => Some("attention"),
            Self::InProgress => Some("!attention"),
            Self::Errored => None,
        };
        self.statuses().into_iter().chain(attention.map(str::to_owned)).collect()
    }
}

/// A filter tab with its workspace count.
struct FilterTab {
    label: &'static str,
    class: &'static str,
    count: u64,
    address: String,
    is_chosen: bool,
}

#[derive(Template)]
#[template(path = "workspaces.html")]
struct WorkspacesPage {
    layout: Layout,
    organization: String,
    choices: Vec<FilterTab>,
    wanted: ListQuery,
    workspaces: Vec<Workspace>,
    projects: Vec<Project>,
    can_create: bool,
    pages: PageLinks,
    interruptions: Vec<wire::Interruption>,
    /// Whether there are no workspaces, regardless of filters.
    is_new: bool,
}

#[derive(Debug, Clone, Deserialize, Default)]
pub(crate) struct ListQuery {
    /// Filter by name.
    #[serde(default)]
    q: String,
    #[serde(default)]
    tag: String,
    /// The ID of a project.
    #[serde(default)]
    project: String,
    /// The name of a group.
    #[serde(default)]
    show: String,
    #[serde(default)]
    sort: String,
    #[serde(default)]
    page: String,
}

impl WorkspacesPage {
    /// The widest interruptions, which may affect workspaces on other pages, and the number of the others.
    fn described_interruptions(&self) -> (Vec<&wire::Interruption>, usize) {
        let mut widest = Vec::from_iter(&self.interruptions);
        widest.sort_by_key(|one| std::cmp::Reverse(one.workspaces.len()));
        widest.truncate(MAX_INTERRUPTIONS);
        (widest, self.interruptions.len().saturating_sub(MAX_INTERRUPTIONS))
    }

    fn heading<'a>(&self, label: &'a str, order: &str) -> Heading<'a> {
        let link = |sort| {
            ListQuery { sort, ..self.wanted.clone() }.address(&self.organization, &self.wanted.show, 1)
        };
        Heading::new(label, order, self.wanted.order(), link)
    }
}

impl ListQuery {
    fn order(&self) -> &str {
        if self.sort.is_empty() { "attention" } else { &self.sort }
    }

    fn address(&self, organization: &str, show: &str, page: u32) -> String {
        let mut query = url::form_urlencoded::Serializer::new(String::new());
        let page = if page > 1 { page.to_string() } else { String::new() };
        for (name, value) in [
            ("q", &*self.q),
            ("tag", &*self.tag),
            ("project", &*self.project),
            ("show", show),
            ("sort", &*self.sort),
            ("page", &*page),
        ] {
            if !value.is_empty() {
                query.append_pair(name, value);
            }
        }
        let query = query.finish();
        let mark = if query.is_empty() { "" } else { "?" };
        format!("/app/{organization}/workspaces{mark}{query}")
    }
}

fn choices(organization: &str, wanted: &ListQuery, counts: &WorkspaceCounts) -> Vec<FilterTab> {
    let all = FilterTab {
        label: "All",
        class: "plain",
        count: counts.total,
        address: wanted.address(organization, "", 1),
        is_chosen: !Group::ALL.iter().any(|group| group.name() == wanted.show),
    };
    let count = |group: Group| {
        let of = group.statuses();
        let in_group = counts.by_run_status.iter().filter(|(status, _)| of.iter().any(|one| one == *status));
        let by_status: u64 = in_group.map(|(_, n)| n).sum();
        match group {
            Group::NeedsAttention => counts.needs_attention,
            Group::InProgress => counts.in_progress,
            Group::Errored => by_status,
        }
    };
    let groups = Group::ALL.into_iter().map(|group| FilterTab {
        label: group.label(),
        class: group.class(),
        count: count(group),
        address: wanted.address(organization, group.name(), 1),
        is_chosen: group.name() == wanted.show,
    });
    std::iter::once(all).chain(groups).collect()
}

pub(crate) async fn list(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(wanted): Query<ListQuery>,
) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    let group = Group::ALL.into_iter().find(|group| group.name() == wanted.show);
    let text = |text: &str| Some(text.trim().to_owned()).filter(|text| !text.is_empty());
    let filter = WorkspaceFilter {
        search: text(&wanted.q),
        tags: text(&wanted.tag).into_iter().collect(),
        run_statuses: group.map(Group::filter).unwrap_or_default(),
        project_id: text(&wanted.project),
        sort: Some(wanted.order().to_owned()),
        with_labels: true,
    };
    let number = wanted.page.parse().unwrap_or(1).max(1);
    let (found, counts, interruptions, projects) = futures::try_join!(
        client.workspaces(&filter, number, PAGE_SIZE),
        client.workspace_counts(),
        client.interruptions(),
        client.projects()
    )?;
    let pages = PageLinks::of(&found, |page| wanted.address(&organization, &wanted.show, page));
    let Page { items: workspaces, .. } = found;
    page(&WorkspacesPage {
        layout: Layout::new(&user, &organization, "workspaces"),
        choices: choices(&organization, &wanted, &counts),
        interruptions,
        is_new: counts.total == 0,
        can_create: projects.iter().any(can_create_in),
        projects,
        organization,
        wanted,
        workspaces,
        pages,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_are_disjoint_and_cover_unfinished_states() {
        for state in State::all() {
            let groups = Group::ALL.into_iter().filter(|group| group.has(state)).count();
            assert!(groups <= 1 && (groups == 1 || state.is_final()), "{state:?}");
        }
        // No API status belongs to two groups.
        for group in Group::ALL {
            for other in Group::ALL.into_iter().filter(|other| *other != group) {
                assert!(group.statuses().iter().all(|status| !other.statuses().contains(status)));
            }
        }
    }

    #[test]
    fn page_links_preserve_filters() {
        let wanted = ListQuery { q: "a b&c".into(), ..ListQuery::default() };
        assert_eq!(
            wanted.address("acme", "errored", 2),
            "/app/acme/workspaces?q=a+b%26c&show=errored&page=2"
        );
        assert_eq!(ListQuery::default().address("acme", "", 1), "/app/acme/workspaces");
    }
}
