//! A unit's hooks. Terragrunt would run them all during the preparation, so their commands are edited to call the recorder,
//! which saves them in Terragrunt's order.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use hcl_reader::quoted;
use serde::{Deserialize, Serialize};

use super::edits::{Edits, with_parentheses};

/// The recorder's command for a hook: `signalbox-hook POINT UNIT PROGRAM ARGUMENTS…`.
pub(super) const RECORD: &str = "signalbox-hook";

/// When a hook runs, relative to its command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Point {
    Before,
    After,
    Error,
}

impl Point {
    pub(super) const ALL: [Self; 3] = [Self::Before, Self::After, Self::Error];

    /// The type of the hook's block.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Before => "before_hook",
            Self::After => "after_hook",
            Self::Error => "error_hook",
        }
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|point| point.as_str() == text)
    }

    /// Whether such a hook is a step of its own. The others belong to the preparation.
    pub(super) fn is_deferred(self, command: &str) -> bool {
        ["plan", "apply", "destroy"].contains(&command) || command == "init" && self != Self::Before
    }
}

/// A hook of one command. Holds secrets.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Hook {
    pub(super) point: Point,
    pub(super) command: String,
    pub(super) name: String,
    pub(super) execute: Vec<String>,
    /// `None` for the root module.
    pub(super) directory: Option<PathBuf>,
    pub(super) runs_on_error: bool,
    pub(super) is_quiet: bool,
    /// The patterns of an error hook.
    pub(super) on_errors: Vec<String>,
}

/// The hooks of a run, with the paths at the time of the plan.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Hooks {
    pub(super) all: Vec<Hook>,
    /// The configuration.
    pub(super) work: PathBuf,
    /// The root module, relative to `work`.
    pub(super) root: PathBuf,
}

/// Makes each before and after hook call the recorder. Also returns the labels of all blocks that need no further edit.
pub(super) fn redirect(work: &Path, recorder: &Path) -> io::Result<(Edits, BTreeSet<String>)> {
    let mut labels = BTreeSet::new();
    let edits = Edits::of(work, "_hook", |text, _| {
        let mut edited = text.to_owned();
        let body = hcl_reader::parse(text, text.len()).map(|document| document.body).unwrap_or_default();
        let settings = body.blocks.iter().filter(|block| block.kind.as_str() == "terraform");
        for block in settings.flat_map(|block| &block.body.blocks).rev() {
            let point = Point::parse(block.kind.as_str()).filter(|point| *point != Point::Error);
            let (Some(point), Some(execute), [label]) =
                (point, block.body.attribute("execute"), &block.labels[..])
            else {
                continue;
            };
            labels.insert(label.as_str().to_owned());
            // Terragrunt adds the unit's variables to this linter's arguments.
            if text[execute.value.span.clone()].trim_start_matches(['[', ' ', '\n']).starts_with("\"tflint\"")
            {
                continue;
            }
            let start = text[execute.name.span.end..]
                .find('=')
                .map_or(execute.value.span.start, |at| execute.name.span.end + at + 1);
            let (recorder, point) = (quoted(&recorder.to_string_lossy()), point.as_str());
            edited.insert(with_parentheses(text, execute.value.span.end), ')');
            edited.insert_str(
                start,
                &format!(" concat([{recorder}, \"{RECORD}\", \"{point}\", get_terragrunt_dir()], "),
            );
        }
        edited
    })?;
    Ok((edits, labels))
}

/// Restores a hook's own command in a message of Terragrunt.
pub(super) fn without_recorder(line: Vec<u8>) -> Vec<u8> {
    let text = String::from_utf8_lossy(&line);
    let Some((before, after)) = text.split_once(&format!(" {RECORD} ")) else { return line };
    let start = before.rfind(['"', ' ']).map_or(0, |at| at + 1);
    // The point and the unit precede the command.
    format!("{}{}", &before[..start], after.splitn(3, ' ').last().unwrap_or_default()).into_bytes()
}
