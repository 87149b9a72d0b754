//! `signalbox open`. It starts no browser, because other users of the machine could read the link in its arguments.

use client::ClientError;
use serde_json::json;

use super::context::Context;
use super::failure::Failure;
use super::{change, names, pull_request};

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

/// A workspace's name wins, because it may also be a number, or start with `run-` or `chg-`.
async fn path(target: &str, context: &Context) -> Result<String, Failure> {
    let client = &context.client;
    let is_run = target.starts_with("run-") || target == names::LATEST;
    let is_change = target.starts_with("chg-") || pull_request::Named::parse(target).is_some();
    if !is_run && !is_change {
        return Ok(format!("workspaces/{}", names::workspace(target, context).await?.name));
    }
    if !target.contains(['#', '/']) {
        match client.workspace(target).await {
            Err(ClientError::NotFound(_)) => {}
            workspace => return Ok(format!("workspaces/{}", workspace?.name)),
        }
    }
    if is_run {
        return Ok(format!("runs/{}", client.run(&names::run_id(target, context).await?).await?.id));
    }
    Ok(format!("changes/{}", client.change(&change::id_of(target, context).await?, false).await?.summary.id))
}
