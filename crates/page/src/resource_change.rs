//! The attribute diff of one resource, as a page that the script also embeds when a row is expanded.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use serde::Deserialize;

use crate::frame::{Layout, page};
use crate::plan::Row;
use crate::problem::{Problem, Result};
use crate::run_path::RunPath;
use crate::session::CurrentUser;
use crate::values::ValueRows;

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
    frame: Layout,
    place: RunPath,
    row: Row,
}

impl ChangePage {
    fn values(&self) -> &ValueRows {
        const NONE: &ValueRows = &ValueRows { rows: Vec::new(), has_before: false };
        self.row.values.as_ref().unwrap_or(NONE)
    }
}

pub(crate) async fn show(visitor: CurrentUser, Path(of): Path<ResourceChangePath>) -> Result<Html<String>> {
    let gone = || Problem::not_found("The plan has no such change.");
    let review = visitor.client.review(&of.run).await?.ok_or_else(gone)?;
    let row = if of.list == "outputs" {
        let output = review.outputs.get(of.place).ok_or_else(gone)?;
        Row::of_output(
            of.place,
            output,
            visitor.client.review_output_values(&of.run, of.place, 1).await?.pop(),
        )
    } else {
        let of_drift = of.list == "drift";
        let list = if of_drift { &review.drift } else { &review.changes };
        let change = list.get(of.place).ok_or_else(gone)?;
        Row::new(of.place, change, visitor.client.review_values(&of.run, of_drift, of.place, 1).await?.pop())
    };
    let frame = Layout::new(&visitor, &of.organization, "workspaces");
    page(&ChangePage {
        frame,
        place: RunPath { organization: of.organization, workspace: of.workspace, run: of.run },
        row,
    })
}
