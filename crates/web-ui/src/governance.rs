//! What governs a workspace: its order, approval rules, freezes and policy sets.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use wire::Governance;

use crate::graph::{Graph, Step};
use crate::layout::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::workspace_head::{WorkspaceHeader, WorkspacePath, workspace_path};

#[derive(Template)]
#[template(path = "governance.html")]
struct GovernancePage<'p> {
    layout: Layout,
    head: &'p WorkspaceHeader,
    organization: &'p str,
    governance: &'p Governance,
    graph: Graph<'p>,
}

pub(crate) async fn show(user: CurrentUser, Path(path): Path<WorkspacePath>) -> Result<Html<String>> {
    let (client, layout, head) = WorkspaceHeader::of(&user, &path, "governance").await?;
    let governance = client.governance(&head.workspace.id).await?;
    let (own, upstream) = (std::slice::from_ref(&head.workspace.name), &governance.upstream[..]);
    let columns = [
        (upstream, &[][..], "runs first", "plain"),
        (own, upstream, "this workspace", "works"),
        (&governance.downstream[..], own, "runs after", "plain"),
    ];
    let mut steps = Vec::new();
    for (level, (names, depends_on, label, tone)) in
        columns.into_iter().filter(|column| !column.0.is_empty()).enumerate()
    {
        steps.extend(names.iter().map(|workspace| {
            let link = format!("{}/governance", workspace_path(&path.organization, workspace));
            Step { workspace, depends_on, level, label, tone, link }
        }));
    }
    let (organization, graph) = (&path.organization, Graph::of(&steps));
    page(&GovernancePage { layout, head: &head, organization, governance: &governance, graph })
}
