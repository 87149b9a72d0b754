//! Changes across workspaces (docs/guides/changes.md).

mod decide;
mod groups;
mod kept;
mod members;
mod pull_requests;
mod read;
mod rows;
mod undo;

use self::decide::Verb;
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
            .to(|on, request| decide::selected(on, request, Verb::Confirm)),
        post("/api/signalbox/v1/organizations/{organization}/changes/{change}/actions/override", Visible)
            .summary("Overrides the failed policies of the selected plans, with a result for each. The comment is the reason.")
            .unaudited(EACH)
            .to(|on, request| decide::selected(on, request, Verb::Override)),
        post("/api/signalbox/v1/organizations/{organization}/changes/{change}/actions/discard", Visible)
            .summary("Discards the selected runs, with a permission check and a result for each.")
            .unaudited(EACH)
            .to(|on, request| decide::selected(on, request, Verb::Discard)),
        post("/api/signalbox/v1/organizations/{organization}/changes/{change}/actions/cancel", Visible)
            .summary("Discards the selected runs, and then cancels those in progress, with a result for each.")
            .unaudited(EACH)
            .to(|on, request| decide::selected(on, request, Verb::Cancel)),
        post("/api/signalbox/v1/organizations/{organization}/changes/{change}/actions/retry", Visible)
            .summary("Repeats the selected unsuccessful runs within their changes, with a result for each. List upstream ones first.")
            .unaudited(EACH)
            .to(decide::retry),
        get("/api/signalbox/v1/organizations/{organization}/changes/{change}/undo", Visible)
            .summary("Says what an undo of the change would do in each workspace.")
            .conflicts()
            .to(undo::preview),
        post(undo::ROUTE, Visible)
            .summary("Stops the change, and queues runs of the earlier code as a new change.")
            .unaudited(EACH)
            .conflicts()
            .to(undo::queue),
        get("/api/signalbox/v1/organizations/{organization}/pull-requests", Visible)
            .summary("Finds the pull requests with a number, and their changes.")
            .parameters(&pull_requests::PARAMETERS)
            .to(pull_requests::find),
        get("/api/signalbox/v1/organizations/{organization}/dependencies", Visible)
            .summary("Lists the workspaces in dependency order.")
            .parameters(&read::DEPENDENCY_PARAMETERS)
            .to(read::dependencies),
    ]
}
