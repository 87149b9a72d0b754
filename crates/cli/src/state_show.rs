//! `signalbox state show`.

use client::ClientError;
use jiff::Timestamp;
use wire::{ResourceDetails, ResourceEvent};

use super::context::Context;
use super::failure::Failure;
use super::json_output::snake_case;
use super::paint::{self, Paint};
use super::{names, terminal, time};

pub(crate) async fn run(name: &str, address: &str, limit: usize, context: &Context) -> Result<(), Failure> {
    let (Context { client, output }, workspace) = (context, names::workspace(name, context).await?);
    let resource = match client.resource(&workspace.id, address, limit).await {
        Err(error @ ClientError::NotFound(_)) => {
            let all = client.current_addresses(&workspace.id).await.ok().flatten().unwrap_or_default();
            let instance =
                all.iter().map(String::as_str).find(|other| other.starts_with(&format!("{address}[")));
            let help = match instance.or_else(|| text::nearest(address, all.iter().map(String::as_str))) {
                Some(near) => format!("did you mean {}?", terminal::line(&text::shell_word(near))),
                None => format!("`signalbox state list {}` lists the addresses", terminal::line(name)),
            };
            return Err(Failure::refused(error.to_string(), help));
        }
        found => found?,
    };
    if output.json {
        let mut document = snake_case(&resource);
        // The names of attributes are the user's.
        document["attributes"] = resource.attributes.into();
        return output.document(&document, false);
    }
    output.print(&text(&resource, Timestamp::now(), output.paint))?;
    if resource.is_indexing {
        output.note(
            "earlier runs and states are still being read, so changes may be missing; try again shortly",
        );
    } else if resource.has_more {
        output.note("there are older changes; raise --limit to list them");
    }
    Ok(())
}

fn text(resource: &ResourceDetails, now: Timestamp, paint: Paint) -> String {
    let status = resource.status.as_ref().map(|status| format!(" ({status})")).unwrap_or_default();
    let mut lines =
        vec![paint.with(paint::HEADING, &terminal::line(&format!("{}{status}", resource.address)))];
    let absence = resource.absence.iter().map(|why| format!("no attributes are shown, because {why}"));
    lines.extend(
        resource
            .provider
            .iter()
            .cloned()
            .chain(absence)
            .map(|note| paint.with(paint::FAINT, &terminal::line(&note))),
    );
    for line in &resource.lines {
        let note = if line.note.is_empty() { String::new() } else { format!("  # {}", line.note) };
        lines.push(
            "  ".repeat(line.depth + 1) + &review::printable(&line.text) + &paint.with(paint::FAINT, &note),
        );
    }
    lines.extend([String::new(), paint.with(paint::HEADING, "History")]);
    lines.extend(resource.history.is_empty().then(|| "  no stored run or state has changed it".to_owned()));
    for event in &resource.history {
        lines.push(format!("  {}  {}", time::exact_and_ago(event.at, now), terminal::line(&change(event))));
        lines.push(format!("    {}", terminal::line(&origin(event))));
    }
    lines.join("\n") + "\n"
}

fn change(event: &ResourceEvent) -> String {
    let parts = [
        Some(format!("{} {}", event.action, event.attributes.join(", ")).trim_end().to_owned()),
        event.moved_from.as_ref().map(|other| format!("moved from {other}")),
        event.moved_to.as_ref().map(|other| format!("moved to {other}")),
        event.doubt().map(str::to_owned),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join("; ")
}

fn origin(ResourceEvent { run, origin, .. }: &ResourceEvent) -> String {
    let subject = origin.commit_subject.as_deref().unwrap_or_default();
    let named = |label: &str, names: String| (!names.is_empty()).then(|| format!("{label} {names}"));
    let parts = [
        run.clone(),
        Some(origin.cause.clone()),
        origin.commit.as_ref().map(|commit| format!("{commit:.10} {subject}").trim_end().to_owned()),
        named("by", origin.authors.join(", ")),
        named("approved by", origin.approval()),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join("; ")
}
