//! The state of a workspace: its contents, its versions and their differences.

use askama::Template;
use axum::extract::{Form, Path, Query};
use axum::http::header;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use client::{ClientError, LockedBy, StateDiff, StateHistoryEntry, StateOutput, StateVersion};
use review::edits::Row;
use serde::Deserialize;
use wire::{StateChange, StateComparison};

use crate::fields::Submitted;
use crate::layout::{Layout, page};
use crate::parts::{PageLinks, query};
use crate::problem::{Problem, Result, unless_hidden};
use crate::resource::{ResourceList, ResourceQuery};
use crate::session::CurrentUser;
use crate::workspace_head::{ItemPath, WorkspaceHeader, WorkspacePath};

/// The maximum number of differences on a page.
const MAX_CHANGES: usize = 500;
const VERSIONS_PER_PAGE: u32 = 20;

#[derive(Template)]
#[template(path = "state.html")]
struct StatePage {
    layout: Layout,
    head: WorkspaceHeader,
    outputs: Vec<Output>,
    versions: Vec<StateHistoryEntry>,
    version_pages: PageLinks,
    resources: Option<ResourceList>,
    query: ResourceQuery,
    /// The error, if the current state is unreadable.
    invalid: Option<String>,
    /// Whether the workspace has no stored state, or the user may not read it.
    is_hidden: bool,
    /// The type of the configuration's own backend, if that stores the state.
    backend: Option<String>,
}

pub(crate) struct Output {
    pub(crate) name: String,
    /// `None` for a sensitive output.
    pub(crate) value: Option<String>,
}

impl From<StateOutput> for Output {
    fn from(output: StateOutput) -> Self {
        let value =
            output.attributes.value.as_deref().map_or_else(|| "null".to_owned(), crate::values::output);
        Self { value: (!output.attributes.sensitive).then_some(value), name: output.attributes.name }
    }
}

/// Like [`unless_hidden`], but also tolerates an invalid state, because this page offers the rollback.
pub(crate) fn unless_invalid<T>(
    read: Result<Option<T>, ClientError>,
    why: &mut Option<String>,
) -> Result<Option<T>, ClientError> {
    if let Err(ClientError::Conflict(problems)) = &read {
        *why = Some(problems.to_string());
        return Ok(None);
    }
    Ok(unless_hidden(read)?.flatten())
}

impl StatePage {
    fn is_current(&self, version: &StateHistoryEntry) -> bool {
        self.head.workspace.current_state_id() == Some(&version.id)
    }

    /// What keeps this user from rolling back, although they have the permission.
    fn obstacle_to_roll_back(&self) -> Option<String> {
        match &self.head.workspace.locked_by {
            Some(LockedBy::User(name)) if *name == self.layout.user => None,
            Some(LockedBy::User(name) | LockedBy::Run(name)) => Some(format!("{name} holds the workspace")),
            None => None,
        }
    }

    fn may_roll_back(&self) -> bool {
        let may = self.head.workspace.permissions;
        may.can_create_state_versions && may.can_lock && self.backend.is_none() && !self.head.is_removed()
    }
}

#[derive(Deserialize)]
pub(crate) struct VersionsQuery {
    /// The number of the page of state versions.
    #[serde(default)]
    versions: String,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Query(wanted): Query<ResourceQuery>,
    Query(VersionsQuery { versions: number }): Query<VersionsQuery>,
) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "state").await?;
    let mut invalid = None;
    let outputs = unless_invalid(client.current_outputs(&head.workspace.id).await, &mut invalid)?;
    let versions = unless_hidden(
        client.state_history(&head.workspace.id, number.parse().unwrap_or(1).max(1), VERSIONS_PER_PAGE).await,
    )?;
    let link =
        |number: u32| format!("?{}#versions", query([("q", &*wanted.q), ("versions", &number.to_string())]));
    let version_pages = versions.as_ref().map(|found| PageLinks::of(found, link)).unwrap_or_default();
    let backend = head.workspace.backend().map(str::to_owned);
    let addresses = match backend {
        Some(_) => unless_hidden(client.known_addresses(&head.workspace.id).await)?,
        None => unless_invalid(client.current_addresses(&head.workspace.id).await, &mut invalid)?,
    };
    page(&StatePage {
        backend,
        invalid,
        resources: addresses.map(|addresses| ResourceList::of(addresses, &wanted)),
        query: wanted,
        version_pages,
        layout,
        head,
        is_hidden: outputs.is_none() && versions.as_ref().is_none_or(|versions| versions.items.is_empty()),
        outputs: outputs.unwrap_or_default().into_iter().map(Output::from).collect(),
        versions: versions.map(|page| page.items).unwrap_or_default(),
    })
}

/// Rolls back to a copy of an earlier state version, while holding the workspace lock.
pub(crate) async fn roll_back(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    let client = user.client.in_organization(&path.organization);
    let workspace = client.workspace(&path.workspace).await?;
    let is_held = workspace.locked_by == Some(LockedBy::User(user.name.clone()));
    if !is_held {
        client.lock_workspace(&workspace.id, "rolling back the state").await?;
    }
    let work = async {
        if !submitted.has_shown(&client.workspace(&path.workspace).await?.current_state_id()) {
            return Err(Problem::changed("The state has a newer version"));
        }
        Ok(client.roll_back_state(&workspace.id, &submitted.text("to")).await?)
    };
    let rolled_back = work.await;
    if !is_held {
        client.unlock_workspace(&workspace.id).await?;
    }
    rolled_back?;
    Ok(Redirect::to(&format!("{}/state", path.address())))
}

pub(crate) async fn download(user: CurrentUser, Path(path): Path<ItemPath>) -> Result<Response> {
    let (client, _, head) = WorkspaceHeader::of(&user, &path.workspace, "state").await?;
    let version = client.find_state_version(&head.workspace.id, &path.id).await?;
    let file = format!("attachment; filename=\"{}-{}.tfstate\"", head.workspace.name, version.serial);
    let headers =
        [(header::CONTENT_TYPE, "application/json".to_owned()), (header::CONTENT_DISPOSITION, file)];
    Ok((headers, client.download_state(&version.id).await?).into_response())
}

#[derive(Template)]
#[template(path = "state_diff.html")]
struct DiffPage {
    layout: Layout,
    head: WorkspaceHeader,
    from: Option<StateVersion>,
    to: StateVersion,
    total: usize,
    changes: Vec<(StateChange, Vec<Row>)>,
    hides_all_values: bool,
    hides_unmarked_resources: bool,
}

#[derive(Deserialize)]
pub(crate) struct DiffQuery {
    from: Option<String>,
    to: Option<String>,
    unmarked: Option<String>,
}

pub(crate) async fn diff(
    user: CurrentUser,
    Path(path): Path<WorkspacePath>,
    Query(query): Query<DiffQuery>,
) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "state").await?;
    let show_unmarked = query.unmarked.as_deref() == Some("show");
    let StateDiff { from, to, comparison } = client
        .state_diff(&head.workspace.id, query.from.as_deref(), query.to.as_deref(), show_unmarked)
        .await?;
    let StateComparison { changes, hides_all_values, hides_unmarked_resources } = comparison;
    let with_rows = |mut change: StateChange| {
        let rows = change.values.drain(..).flat_map(|value| value.lines()).map(Row::from).collect();
        (change, rows)
    };
    let total = changes.len();
    let changes = changes.into_iter().take(MAX_CHANGES).map(with_rows).collect();
    page(&DiffPage { layout, head, from, to, total, changes, hides_all_values, hides_unmarked_resources })
}
