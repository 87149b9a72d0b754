//! Shows what an undo would do, and queues it. A run is undone as a change of one run.

use askama::Template;
use axum::extract::{Form, Path};
use axum::response::{Html, Response};
use wire::{Undo, UndoStep};

use crate::fields::Submitted;
use crate::layout::{Layout, page};
use crate::outcome::{Notice, Outcome};
use crate::problem::{Problem, Result};
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "undo.html")]
struct UndoPage<'a> {
    layout: Layout,
    organization: &'a str,
    id: &'a str,
    undo: Undo,
}

impl UndoPage<'_> {
    fn restored(&self) -> usize {
        self.undo.steps.iter().filter(|step| step.restores.is_some()).count()
    }

    fn back(&self) -> String {
        let kind = if self.id.starts_with("run-") { "runs" } else { "changes" };
        format!("/app/{}/{kind}/{}", self.organization, self.id)
    }
}

pub(crate) async fn preview_undo(
    user: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
) -> Result<Html<String>> {
    let undo = user.client.in_organization(&organization).preview_undo(&id).await?;
    let layout = Layout::new(&user, &organization, "changes");
    page(&UndoPage { layout, organization: &organization, id: &id, undo })
}

pub(crate) async fn undo(
    user: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let client = user.client.in_organization(&organization);
    if !submitted.has_shown(&client.preview_undo(&id).await?) {
        return Err(Problem::changed("What this undo does has changed"));
    }
    let undo = client.undo(&id, None).await?;
    let is_news = |step: &UndoStep| step.error.is_some() || step.queued_by.is_some();
    let news = Undo { change: None, steps: undo.steps.into_iter().filter(is_news).collect() };
    let notice = |(names, words): (Vec<String>, String)| {
        Notice::bad(format!("{}: {words}", text::some_listed(&names, 20, "and")))
    };
    let page = undo.change.unwrap_or_else(|| format!("{id}/undo"));
    Ok(Outcome::of(news.grouped().into_iter().map(notice).collect())
        .shown_at(&format!("/app/{organization}/changes/{page}")))
}
