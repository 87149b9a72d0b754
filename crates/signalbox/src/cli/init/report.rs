//! The output of `signalbox init`.

use std::collections::BTreeMap;
use std::path::Path;

use discovery::{Notes, State, Workspace};

use crate::cli::output::Output;
use crate::cli::{paint, terminal};

/// A command to run next.
pub(super) struct Step {
    pub(super) command: String,
    purpose: String,
}

pub(super) fn workspaces(file: &Path, workspaces: &[Workspace], output: Output) -> String {
    let mut text = heading(&format!("Wrote {}", file.display()), output);
    for Workspace { name, directory, options, .. } in workspaces {
        let mut parts = vec![shown(directory)];
        parts.extend(options.terragrunt.then(|| "Terragrunt".to_owned()));
        parts.extend(options.files());
        text += &format!("  workspace {name}  {}\n", faint(&parts.join(", "), output));
    }
    text
}

/// Prints each remark once, followed by the paths that it applies to.
pub(super) fn notes(notes: &Notes, output: Output) -> String {
    let mut text = String::new();
    for (title, notes) in [
        ("Left out", &notes.left_out),
        ("Not translated", &notes.not_translated),
        ("Check before the first run", &notes.to_check),
    ] {
        if !notes.is_empty() {
            text += &format!("\n{}", heading(title, output));
        }
        let mut paths: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        notes.iter().for_each(|note| paths.entry(&note.text).or_default().push(shown(&note.path)));
        text.extend(paths.iter().map(|(remark, paths)| entry(remark, &paths.join(", "), output)));
    }
    text
}

pub(super) fn next(steps: &[Step], output: Output) -> String {
    let entries: String = steps.iter().map(|step| entry(&step.command, &step.purpose, output)).collect();
    format!("\n{}{entries}", heading("Next", output))
}

pub(super) fn steps(file: &Path, workspaces: &[Workspace]) -> Vec<Step> {
    let step = |command: String, purpose: &str| Step { command, purpose: purpose.to_owned() };
    let word = |path: &Path| text::shell_word(&path.to_string_lossy());
    let mut steps = vec![step(
        format!("signalbox serve --config {}", word(file)),
        "starts the daemon; run the other commands in a second terminal",
    )];
    for Workspace { name, directory, state, .. } in workspaces {
        let push = format!("signalbox state push {name}");
        match state {
            State::File(file, summary) => {
                let purpose =
                    format!("uploads the state of {name} ({summary}); do this before its first run");
                steps.push(step(format!("{push} {}", word(file)), &purpose));
            }
            State::Remote(selected) => {
                let select = selected.as_deref().map(text::shell_word);
                let select = select.map(|name| format!("TF_WORKSPACE={name} ")).unwrap_or_default();
                steps.push(step(
                    format!("{select}terraform state pull > {name}.tfstate && {push} {name}.tfstate"),
                    &format!(
                        "copies the state of {name} from its current location; run it in {}",
                        shown(directory)
                    ),
                ));
            }
            State::Unknown | State::Backend(_) => {}
        }
    }
    if let Some(Workspace { name, state, .. }) = workspaces.first() {
        let mut purpose = "plans, shows the changes and asks for confirmation".to_owned();
        if let State::Backend(kind) = state {
            purpose += &format!("; the state stays in the backend \"{kind}\"");
        }
        steps.push(step(format!("signalbox run start {name} --follow"), &purpose));
    }
    steps.push(step("signalbox page".to_owned(), "prints a sign-in link for the web UI"));
    steps
}

fn heading(text: &str, output: Output) -> String {
    format!("{}\n", output.paint.with(paint::HEADING, &terminal::line(text)))
}

fn entry(text: &str, detail: &str, output: Output) -> String {
    format!("  {}\n      {}\n", terminal::line(text), faint(detail, output))
}

fn faint(text: &str, output: Output) -> String {
    output.paint.with(paint::FAINT, &terminal::line(text))
}

/// A relative path, with `.` for the empty one.
fn shown(path: &Path) -> String {
    if path.as_os_str().is_empty() { ".".to_owned() } else { path.display().to_string() }
}
