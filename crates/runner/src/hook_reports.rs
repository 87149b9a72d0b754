//! The files that hooks write to `$SIGNALBOX_REPORT` (docs/guides/checks.md).
//!
//! They are read on the machine that ran the hooks, which has the checkout and knows their exports. Reading one never fails a stage.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use checks::Report;
use executor::{ExecutionResult, Step};
use files::Found;
use hook_report::Checkout;
use lifecycle::StageError;
use source_fetch::FetchReport;

use crate::run_dir::RunDir;
use crate::run_files::{create_directory, read_json};
use crate::steps;
use crate::workdir::Workdir;
use mask::Mask;

const VARIABLE: &str = "SIGNALBOX_REPORT";
const FILE: &str = "report";
/// How much of a text an agent sends. Far less is shown.
const MAX_SENT_TEXT: usize = 64 << 10;
/// What an agent sends in all, which a proxy must let through with the state.
const MAX_SENT: usize = 900 << 10;

/// For each step that wrote a report: the report, or why it cannot be read. Its texts are not cut yet.
pub type Reports = BTreeMap<String, Result<Report, String>>;

/// Gives a hook's step an empty directory, because tools replace their output file.
pub(crate) fn offer(run_dir: &RunDir, step: &mut Step) -> Result<(), StageError> {
    let Some((point, name)) = steps::hook_of(&step.name) else { return Ok(()) };
    let directory = run_dir.hook_report(point, name);
    files::remove_tree(&directory).map_err(|error| StageError::file("remove", &directory, &error))?;
    create_directory(&directory)?;
    let file = directory.join(FILE).display().to_string();
    step.environment.get_or_insert_default().insert(VARIABLE.to_owned(), file);
    if let Some(confinement) = &mut step.confinement {
        confinement.writable.push(directory);
    }
    Ok(())
}

/// Reads the reports of an execution on this machine, without masking them. Blocks.
pub fn read(run_dir: &RunDir, result: &ExecutionResult) -> Reports {
    let started = result.steps.iter().filter(|step| step.started_at.is_some());
    let reports = started.filter_map(|step| {
        let (point, name) = steps::hook_of(&step.name)?;
        let bytes = match files::open(&run_dir.hook_report(point, name).join(FILE)) {
            Ok(Found::Nothing) => return None,
            found => found
                .and_then(Found::file)
                .and_then(|file| files::text::read_bytes(file, hook_report::MAX_BYTES)),
        };
        let bytes = bytes.map_err(|error| match error.kind() {
            std::io::ErrorKind::FileTooLarge => format!("it is {error}; have the tool report less"),
            _ => error.to_string(),
        });
        Some((step.name.clone(), bytes.and_then(|bytes| parse(run_dir, &bytes))))
    });
    reports.collect()
}

fn parse(run_dir: &RunDir, bytes: &[u8]) -> Result<Report, String> {
    let fetched = read_json::<FetchReport>(&run_dir.fetch_report()).ok().flatten();
    let place = fetched.as_ref().and_then(|fetched| Workdir::containing(run_dir.data_dir(), &fetched.root));
    let root = place.as_ref().map(Workdir::directory);
    let directory = fetched.as_ref().and_then(|fetched| fetched.root.strip_prefix(root?).ok());
    // A unit's hooks run in a copy below its directory.
    let directory =
        directory.iter().flat_map(|path| path.iter()).take_while(|part| *part != ".terragrunt-cache");
    // Isolation may show every run the directory of the workspace's main one.
    let roots = place.iter().flat_map(|place| [place.directory().to_owned(), place.main_directory()]);
    let is_file = |path: &str| root.is_some_and(|root| is_own_file(root, path));
    let checkout = Checkout {
        roots: roots.map(|root| root.display().to_string()).collect(),
        directory: PathBuf::from_iter(directory).display().to_string(),
        is_unit: fetched.as_ref().is_some_and(|fetched| fetched.unit.is_some()),
        is_file: &is_file,
    };
    hook_report::read(bytes, &checkout).map_err(|error| error.to_string())
}

/// A link must not reveal whether a file exists outside the checkout.
fn is_own_file(root: &Path, path: &str) -> bool {
    let is_inside =
        |file: PathBuf| root.canonicalize().is_ok_and(|root| file.starts_with(root)) && file.is_file();
    root.join(path).canonicalize().is_ok_and(is_inside)
}

/// The reports for the daemon, as JSON, without this machine's secrets. `None` if there are none. Blocks.
pub(crate) fn pack(run_dir: &RunDir, result: &ExecutionResult, mask: Option<&Mask>) -> Option<Vec<u8>> {
    let mut reports = read(run_dir, result);
    let mut left = MAX_SENT;
    for read in reports.values_mut() {
        let Ok(report) = read else { continue };
        if let Some(mask) = mask {
            report.mask(|text| mask.masked(text));
        }
        report.summary.text.truncate(report.summary.text.floor_char_boundary(MAX_SENT_TEXT));
        match serde_json::to_vec(report).ok().and_then(|json| left.checked_sub(json.len())) {
            Some(rest) => left = rest,
            None => *read = Err("its findings are too long; have the tool report less".to_owned()),
        }
    }
    serde_json::to_vec(&reports).ok().filter(|_| !reports.is_empty())
}

/// Reads the reports that an agent has sent. Blocks.
pub fn received(run_dir: &RunDir) -> Reports {
    let file = files::open(&run_dir.received_reports()).and_then(Found::file);
    let json = file.and_then(|file| files::text::read_bytes(file, hook_report::MAX_BYTES));
    json.ok().and_then(|json| serde_json::from_slice(&json).ok()).unwrap_or_default()
}
