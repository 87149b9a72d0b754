//! The attribute diff of one resource, as a page that the script also embeds when a row is expanded.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use review::edits::Row;
use review::{Action, OutputAction, printable};
use serde::Deserialize;

use crate::layout::{Layout, page};
use crate::problem::{Problem, Result};
use crate::run_path::RunPath;
use crate::session::CurrentUser;

#[derive(Deserialize)]
pub(crate) struct ResourceChangePath {
    organization: String,
    workspace: String,
    run: String,
    /// `changes`, `drift` or `outputs`.
    list: String,
    place: usize,
}

#[derive(Template)]
#[template(path = "resource_change.html")]
struct ChangePage {
    layout: Layout,
    path: RunPath,
    address: String,
    sentence: String,
    note: String,
    identity: String,
    rows: Vec<Row>,
}

pub(crate) async fn show(user: CurrentUser, Path(of): Path<ResourceChangePath>) -> Result<Html<String>> {
    let (client, gone) = (&user.client, || Problem::not_found("The plan has no such change."));
    let review = client.review(&of.run).await?.ok_or_else(gone)?;
    let (sentence, note, mut values) = if of.list == "outputs" {
        let words = match review.outputs.get(of.place).ok_or_else(gone)?.action {
            OutputAction::Create => "added",
            OutputAction::Update => "changed",
            OutputAction::Destroy => "removed",
        };
        (
            format!("It will be {words}."),
            String::new(),
            client.review_output_values(&of.run, of.place, 1).await?,
        )
    } else {
        let of_drift = of.list == "drift";
        let change = if of_drift { &review.drift } else { &review.changes }.get(of.place).ok_or_else(gone)?;
        let sentence = match &change.action {
            Action::Destroy if of_drift => "It was deleted outside Terraform.".to_owned(),
            _ if of_drift => "It was changed outside Terraform.".to_owned(),
            action => format!("It will be {}.", action.words()),
        };
        (sentence, change.note(), client.review_values(&of.run, of_drift, of.place, 1).await?)
    };
    let values = values.pop().ok_or_else(gone)?;
    page(&ChangePage {
        layout: Layout::new(&user, &of.organization, "workspaces"),
        path: RunPath { organization: of.organization, workspace: of.workspace, run: of.run },
        address: printable(&values.address),
        sentence,
        note: printable(&note),
        identity: printable(&values.identity),
        rows: values.lines.into_iter().map(Row::from).collect(),
    })
}
