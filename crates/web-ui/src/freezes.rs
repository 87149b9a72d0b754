//! Lists, starts and ends freezes.

use askama::Template;
use axum::extract::{Form, Path, Query};
use axum::response::{Html, Redirect, Response};
use client::Client;
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use wire::{Freeze, NewFreeze, RunApprovals};

use crate::fields::Submitted;
use crate::form::{Field, FormPage, invalid, lines, require};
use crate::layout::{Layout, page};
use crate::problem::{Problem, Result};
use crate::session::CurrentUser;

/// In hours, with their labels.
const DURATIONS: [(&str, &str); 6] = [
    ("", "Until it is ended"),
    ("1", "1 hour"),
    ("4", "4 hours"),
    ("24", "1 day"),
    ("72", "3 days"),
    ("168", "1 week"),
];

#[derive(Template)]
#[template(path = "freezes.html")]
struct FreezesPage {
    layout: Layout,
    organization: String,
    /// Each with the applies that its end starts, if the user can end it.
    freezes: Vec<(Freeze, Option<Vec<RunApprovals>>)>,
    /// Empty for an owner, and if the user cannot see who they are.
    owners: Vec<String>,
}

pub(crate) async fn list(user: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let (client, mut freezes) = (user.client.in_organization(&organization), Vec::new());
    for freeze in client.freezes().await? {
        let can_end = user.is_owner && freeze.started_by.is_some();
        let applies = if can_end { Some(client.frozen_applies(&freeze.name).await?) } else { None };
        freezes.push((freeze, applies));
    }
    let owners = if user.is_owner { Vec::new() } else { owners(&client).await.unwrap_or_default() };
    page(&FreezesPage { layout: Layout::new(&user, &organization, "freezes"), organization, freezes, owners })
}

impl FreezesPage {
    /// Whether the user has just tried to end this freeze.
    fn is_refused(&self, freeze: &Freeze) -> bool {
        self.layout.outcome.typed("end", "name") == freeze.name
    }
}

async fn owners(client: &Client) -> Option<Vec<String>> {
    let (members, teams) = futures::try_join!(client.members(), client.teams()).ok()?;
    let team = teams.items.into_iter().find(|team| team.name == "owners")?;
    Some(members.items.into_iter().filter(|one| one.teams.contains(&team.id)).map(|one| one.name).collect())
}

fn path(organization: &str) -> String {
    format!("/app/{organization}/freezes")
}

fn form(user: &CurrentUser, organization: &str, workspaces: &str) -> Result<FormPage> {
    require(user.is_owner, "start a freeze; an owner can")?;
    let fields = vec![
        Field::area("workspaces", "Workspaces", workspaces)
            .help("One name or pattern per line, such as prod-*. Use * for all."),
        Field::area("projects", "Projects", "").help("One name per line. Their workspaces are frozen too."),
        Field::line("reason", "Reason", "").required(true),
        Field::select("until", "Duration", "", DURATIONS)
            .help("Plans continue, and so do applies that have already started."),
    ];
    let (layout, parent) =
        (Layout::new(user, organization, "freezes"), ("Freezes".to_owned(), path(organization)));
    Ok(FormPage::new(layout, "Freeze applies", parent, fields).button("Start the freeze"))
}

#[derive(Deserialize)]
pub(crate) struct NewQuery {
    #[serde(default)]
    workspaces: String,
}

pub(crate) async fn new(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(NewQuery { workspaces }): Query<NewQuery>,
) -> Result<Response> {
    form(&user, &organization, &workspaces)?.show()
}

pub(crate) async fn start(
    user: CurrentUser,
    Path(organization): Path<String>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let form = form(&user, &organization, "")?;
    let hours = submitted.text("until");
    if DURATIONS.iter().all(|(known, _)| *known != hours) {
        return Err(invalid("Choose one of the durations."));
    }
    let freeze = NewFreeze {
        workspaces: lines(&submitted.text("workspaces")),
        projects: lines(&submitted.text("projects")),
        reason: submitted.text("reason"),
        until: hours.parse().ok().map(|hours| Timestamp::now() + SignedDuration::from_hours(hours)),
    };
    form.finish(&submitted, async { user.client.start_freeze(&freeze).await.map(|_| path(&organization)) })
        .await
}

/// What the end of a freeze does: it releases these plans, of which a newer commit may have changed some.
fn released(applies: &[RunApprovals]) -> Vec<(&String, &Option<String>)> {
    applies.iter().map(|apply| (&apply.run, &apply.newer_commit)).collect()
}

pub(crate) async fn end(
    user: CurrentUser,
    Path(organization): Path<String>,
    Form(submitted): Form<Submitted>,
) -> Result<Redirect> {
    require(user.is_owner, "end a freeze; an owner can")?;
    let name = submitted.text("name");
    if !submitted.has_shown(&released(&user.client.frozen_applies(&name).await?)) {
        return Err(Problem::changed("The plans that this releases have changed"));
    }
    user.client.end_freeze(&name).await?;
    Ok(Redirect::to(&path(&organization)))
}
