//! Changes across workspaces (docs/guides/changes.md).

mod decide;
mod groups;
mod read;

use crate::operation::{Operation, Visible, get, post};

pub(super) fn operations() -> Vec<Operation> {
    const EACH: &str = "records an entry for each run instead";
    vec![
        get("/api/signalbox/v1/organizations/{organization}/changes", Visible)
            .summary("Lists changes: the runs of one push, pull request or command.")
            .parameters(&read::LIST_PARAMETERS)
            .to(read::list),
        get("/api/signalbox/v1/organizations/{organization}/changes/{change}", Visible)
            .summary("Reads the runs of a change, and groups their plans.")
            .parameters(&read::REVIEW_PARAMETERS)
            .to(read::review),
        post("/api/signalbox/v1/organizations/{organization}/changes/{change}/actions/confirm", Visible)
            .summary("Confirms the selected plans, with a permission check and a result for each.")
            .unaudited(EACH)
            .to(decide::selected::<true>),
        post("/api/signalbox/v1/organizations/{organization}/changes/{change}/actions/discard", Visible)
            .summary("Discards the selected runs, with a permission check and a result for each.")
            .unaudited(EACH)
            .to(decide::selected::<false>),
        get("/api/signalbox/v1/organizations/{organization}/dependencies", Visible)
            .summary("Lists the workspaces in dependency order.")
            .parameters(&read::DEPENDENCY_PARAMETERS)
            .to(read::dependencies),
    ]
}
