//! The commands to run after `signalbox init`.

use std::path::Path;

use discovery::{State, Workspace};

/// A command to run next.
pub(super) struct Step {
    pub(super) command: String,
    pub(super) purpose: String,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Needed once.
    General,
    /// Needed for each local state file.
    Upload,
    /// Needed for each state in another service.
    Copy,
}

pub(super) fn of(file: &Path, workspaces: &[Workspace]) -> Vec<Step> {
    let step =
        |command: String, purpose: &str| Step { command, purpose: purpose.to_owned(), kind: Kind::General };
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
                steps.push(Step { kind: Kind::Upload, ..step(format!("{push} {}", word(file)), &purpose) });
            }
            State::Remote(selected) => {
                let select = selected.as_deref().map(text::shell_word);
                let select = select.map(|name| format!("TF_WORKSPACE={name} ")).unwrap_or_default();
                let copy = step(
                    format!("{select}terraform state pull > {name}.tfstate && {push} {name}.tfstate"),
                    &format!(
                        "copies the state of {name} from its current location; run it in {}",
                        shown(directory)
                    ),
                );
                steps.push(Step { kind: Kind::Copy, ..copy });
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
    steps.push(step("signalbox open".to_owned(), "prints a sign-in link for the web UI"));
    steps
}

/// A relative path, with `.` for the empty one.
pub(super) fn shown(path: &Path) -> String {
    if path.as_os_str().is_empty() { ".".to_owned() } else { path.display().to_string() }
}
