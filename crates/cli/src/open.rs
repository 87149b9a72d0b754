//! `signalbox open`. It starts no browser, because other users of the machine could read the link in its arguments.

use serde_json::json;

use super::context::Context;
use super::failure::Failure;
use super::names;

pub(crate) async fn run(target: Option<&str>, context: &Context) -> Result<(), Failure> {
    let Context { client, output } = context;
    let next = match target {
        Some(target) => {
            format!("?next=/app/{}/{}", client.organization().await?, path(target, context).await?)
        }
        None => String::new(),
    };
    let link = client.sign_in_link().await? + &next;
    if output.json {
        output.document(&json!({ "link": link }), false)
    } else {
        output.print(&format!("{link}\n"))
    }
}

/// A workspace's name wins, because it may also start with `run-`.
async fn path(target: &str, context: &Context) -> Result<String, Failure> {
    match names::workspace(target, context).await {
        Ok(workspace) => Ok(format!("workspaces/{}", workspace.name)),
        Err(_) if target.starts_with("run-") || target == names::LATEST => {
            Ok(format!("runs/{}", context.client.run(&names::run_id(target, context).await?).await?.id))
        }
        Err(failure) => Err(failure),
    }
}
