//! `signalbox output`.

use std::collections::BTreeMap;

use client::StateOutput;
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::args::OutputArgs;
use super::context::Context;
use super::exact_json::Json;
use super::failure::Failure;
use super::{names, terminal};

/// Prints one or all outputs of the current state, like `terraform output`.
pub(crate) async fn run(args: &OutputArgs, context: &Context) -> Result<(), Failure> {
    let workspace = names::workspace(&args.workspace.workspace, context).await?;
    let name = terminal::line(&workspace.name);
    let outputs = context.client.current_outputs(&workspace.id).await?.ok_or_else(|| {
        if !workspace.permissions.can_read_state_outputs {
            return Failure::refused(
                format!("you may not read the outputs of {name}"),
                "ask for `read` access to it",
            );
        }
        if let Some(backend) = workspace.signalbox.state_kept_by.as_deref().filter(|by| *by != "signalbox") {
            return Failure::refused(
                format!(
                    "no run has read the outputs of {name} from its backend \"{}\" yet",
                    terminal::line(backend)
                ),
                format!("read them with: signalbox run start {name} --refresh-only --follow"),
            );
        }
        Failure::refused(
            format!("{name} has no state, so it has no outputs"),
            format!("apply a run first: signalbox run start {name} --follow"),
        )
    })?;
    match &args.name {
        Some(wanted) => print_one(&name, &outputs, wanted, args.raw, context).await,
        None => print_all(&name, &outputs, context),
    }
}

/// An output in `--json`.
#[derive(Serialize)]
struct Shape<'o> {
    sensitive: bool,
    #[serde(rename = "type")]
    kind: &'o Value,
    value: Json<'o>,
}

fn print_all(workspace: &str, outputs: &[StateOutput], context: &Context) -> Result<(), Failure> {
    if context.output.json {
        let shape = outputs.iter().map(|output| {
            let (sensitive, kind) = (output.sensitive, &output.detailed_type);
            (&output.name, Shape { sensitive, kind, value: json_value(output.value.as_deref()) })
        });
        return context.output.document(&shape.collect::<BTreeMap<_, _>>(), false);
    }
    if outputs.is_empty() {
        context.output.note(&format!("{workspace} has no outputs"));
    }
    let lines = outputs.iter().map(|output| {
        let value = if output.sensitive { "<sensitive>".to_owned() } else { render(output.value.as_deref()) };
        format!("{} = {value}\n", terminal::line(&output.name))
    });
    context.output.print(&lines.collect::<String>())
}

async fn print_one(
    workspace: &str,
    outputs: &[StateOutput],
    wanted: &str,
    raw: bool,
    context: &Context,
) -> Result<(), Failure> {
    let Some(found) = outputs.iter().find(|output| output.name == wanted) else {
        let names = || outputs.iter().map(|output| output.name.as_str());
        let help = match text::nearest(wanted, names()) {
            Some(near) => format!("did you mean {}?", terminal::line(near)),
            None if outputs.is_empty() => "it has no outputs".to_owned(),
            None => format!("its outputs are {}", terminal::line(&names().collect::<Vec<_>>().join(", "))),
        };
        return Err(Failure::refused(format!("{workspace} has no output {}", terminal::line(wanted)), help));
    };
    // Fetch the output by ID, because the list omits sensitive values.
    let found = context.client.output(&found.id).await?;
    let value = found.value.as_deref();
    if context.output.json {
        return context.output.document(&value, false);
    }
    if !raw {
        return context.output.print(&format!("{}\n", render(value)));
    }
    match json_value(value) {
        // Print unescaped, for scripts.
        Json::String(text) => context.output.print(&text),
        Json::Scalar(raw) if raw.get() != "null" && !raw.get().starts_with(['[', '{']) => {
            context.output.print(raw.get())
        }
        _ => Err(Failure::refused(
            format!("{} is not a string, number or bool", terminal::line(wanted)),
            "print it with --json",
        )),
    }
}

/// Parses an output value. One that is nested too deeply stays raw.
fn json_value(value: Option<&RawValue>) -> Json<'_> {
    let raw = value.unwrap_or(RawValue::NULL);
    Json::new(raw).unwrap_or(Json::Scalar(raw))
}

/// Pretty-prints a value, preserving numbers exactly.
fn render(value: Option<&RawValue>) -> String {
    terminal::text(&serde_json::to_string_pretty(&json_value(value)).unwrap_or_default())
}
