//! Extracts Terraform's errors from a log.
//!
//! The result is only displayed and decides nothing, so a forged log is harmless.

use std::fmt::Write as _;

use executor::Outcome;
use lifecycle::Stage;
use runner::{Ended, steps};
use store::Run;

use super::job::settings_of;
use super::module_login;
use crate::Engine;
use crate::context::Context;
use crate::logs::log;

const ERROR: &str = "Error: ";
/// Starts what the executor writes between steps.
const OWN_LINE: &str = "signalbox: ";
/// How `show -json` starts an error, which is one line without [`ERROR`].
const NO_JSON: &str = "Failed to marshal ";
/// Terraform upgrades the state only of the resources that it plans, and cannot print the others.
const OLD_STATE: &str = "error marshaling prior state";
const UPGRADE_HINT: &str = "The state may be from another version of a provider. Upgrade it with \
    `signalbox run start WORKSPACE --refresh-only --allow-empty-apply`, without targets, and plan again.";
const LOCKED: &str = "Error acquiring the state lock";
/// What git says when a server wants credentials, and it has none.
const NO_GIT_LOGIN: &str = "could not read Username";
/// The generic error that `terraform init` prints before the specific ones.
const PREAMBLE: &str = "Terraform encountered problems during initialisation";
/// The maximum length of an error's detail, in characters.
const DETAIL_LIMIT: usize = 400;
/// The errors whose detail ends with the output of a script, and what precedes that output.
const OF_SCRIPTS: [(&str, &str); 2] =
    [("local-exec provisioner error", "Output:"), ("External Program Execution Failed", "Error Message:")];
/// How many of a script's last lines are kept. That is where it says what failed.
const LAST_LINES: usize = 5;

/// The most errors that are read from one log.
const MAX_ERRORS: usize = 100;

/// An error as terraform prints it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnostic {
    /// The summary, such as `No value for required variable`.
    pub summary: String,
    /// The source location, such as `on main.tf line 1, in variable "x"`.
    pub location: Option<String>,
    /// The first paragraph of the detail, or the end of a script's output.
    pub detail: Option<String>,
    /// The ID of the lock that it says is held.
    lock: Option<String>,
    /// The number of further errors.
    others: usize,
}

impl Engine {
    /// The errors in the end of a run's plan log, with secrets masked. The caller has checked permissions.
    pub async fn plan_errors(&self, run: &Run) -> Result<Vec<Diagnostic>, store::Error> {
        Ok(all(&log::tail(&self.context, run, Stage::Plan).await?))
    }
}

/// Appends Terraform's first error, if any, to a stage's failure message.
pub(super) async fn append_diagnostic(context: &Context, run: &Run, stage: Stage, why: String) -> String {
    let workspace = context
        .store
        .workspace(run.workspace)
        .await
        .map_or_else(|_| "WORKSPACE".to_owned(), |workspace| workspace.name);
    let Ok(log) = log::tail(context, run, stage).await else { return why };
    explain(&why, &log, &workspace)
}

/// Adds the first error in the end of a log to `why`, and how to fix it.
fn explain(why: &str, log: &str, workspace: &str) -> String {
    let diagnostic = first(log);
    let why = diagnostic.as_ref().map_or_else(|| why.to_owned(), |diagnostic| diagnostic.append_to(why));
    // A hook's error has no form, but ends its output.
    let error = || {
        if diagnostic.is_some() {
            why.clone()
        } else {
            log.lines().rev().take(2 * LAST_LINES).collect::<Vec<_>>().join(" ")
        }
    };
    match diagnostic
        .as_ref()
        .and_then(|diagnostic| diagnostic.hint(workspace))
        .or_else(|| runner::isolation_advice(&error()))
    {
        Some(hint) => format!("{why}\n{hint}"),
        None => why,
    }
}

/// Appends the fix to a plan's failure message, if git had no credentials for a module.
pub(super) async fn append_module_advice(context: &Context, run: &Run, ended: &Ended, why: String) -> String {
    let Some(Outcome::Failed { step, .. }) = ended.result().map(|result| &result.outcome) else { return why };
    if !log::tail(context, run, Stage::Plan).await.is_ok_and(|log| lacks_git_login(step, &log)) {
        return why;
    }
    let Ok(settings) = settings_of(context, run) else { return why };
    module_login::advice(context, run, &settings)
        .await
        .map(|advice| format!("{why}\n{advice}"))
        .unwrap_or(why)
}

/// Whether a step that downloads modules had no credentials for git. Terraform may wrap git's message.
fn lacks_git_login(step: &str, log: &str) -> bool {
    let unwrapped = || Vec::from_iter(log.lines().map(plain)).join(" ");
    (steps::is_download(step) || step == steps::PREPARE_UNIT) && unwrapped().contains(NO_GIT_LOGIN)
}

impl Diagnostic {
    /// How to fix an error whose own advice does not apply to runs.
    fn hint(&self, workspace: &str) -> Option<String> {
        // Any failure to lock has this summary, such as a refused password. Only a lock that is held has an ID.
        if let Some(lock) = self.lock.as_ref().filter(|_| self.summary == LOCKED) {
            let lock = text::shell_word(lock);
            return Some(format!(
                "If the lock is stale, release it with `signalbox state force-unlock {workspace} {lock}`."
            ));
        }
        self.summary.contains(OLD_STATE).then(|| UPGRADE_HINT.replace("WORKSPACE", workspace))
    }

    /// Appends the summary and location to `why`, with the detail on the next line.
    fn append_to(&self, why: &str) -> String {
        let Self { summary, location: place, detail, others, .. } = self;
        let mut text = format!("{why}: {summary}");
        // Writing into a string can't fail.
        if let Some(place) = place {
            let _ = write!(text, ", {place}");
        }
        if *others > 0 {
            let _ = write!(text, " (and {} in the log)", text::count(*others, "more error"));
        }
        if let Some(detail) = detail {
            let _ = write!(text, "\n{detail}");
        }
        text
    }
}

/// The generic preamble of `terraform init` is none.
fn is_error(line: &str) -> bool {
    line.strip_prefix(ERROR).is_some_and(|summary| !summary.starts_with(PREAMBLE))
}

fn all(log: &str) -> Vec<Diagnostic> {
    let lines = Vec::from_iter(log.lines().map(plain));
    let starts = (0..lines.len()).filter(|start| is_error(&lines[*start]));
    starts.take(MAX_ERRORS).filter_map(|start| first_of(&lines[start..])).collect()
}

/// Parses the first Terraform error in `log`.
fn first(log: &str) -> Option<Diagnostic> {
    first_of(&Vec::from_iter(log.lines().map(plain)))
}

fn first_of(lines: &[String]) -> Option<Diagnostic> {
    let Some(others) = lines.iter().filter(|line| is_error(line)).count().checked_sub(1) else {
        let summary = lines.iter().find(|line| line.starts_with(NO_JSON))?.clone();
        return Some(Diagnostic { summary, location: None, detail: None, lock: None, others: 0 });
    };
    let lines = lines.iter().skip_while(|line| !is_error(line));
    let mut lines = lines.take_while(|line| !line.starts_with(OWN_LINE)).peekable();
    let mut summary = lines.next()?.strip_prefix(ERROR)?.to_owned();
    // Join a wrapped summary.
    while let Some(more) = lines.next_if(|line| !line.trim().is_empty() && !line.starts_with('╵')) {
        let _ = write!(summary, " {}", more.trim());
    }
    let marker = OF_SCRIPTS.iter().find(|(known, _)| summary == *known).map(|(_, marker)| *marker);
    let of_script =
        marker.and_then(|marker| script_detail(&Vec::from_iter(lines.clone().map(String::as_str)), marker));
    let lock = lock_id(lines.clone().take_while(|line| !line.starts_with(ERROR)));
    let mut place = Vec::new();
    let mut detail = String::new();
    for line in lines.take_while(|line| !line.starts_with('╵') && !line.starts_with(ERROR)) {
        let words = line.trim();
        if words.is_empty() {
            if detail.is_empty() {
                continue;
            }
            break;
        }
        if line.starts_with("  ") && detail.is_empty() {
            // Skip the source snippet, whose lines start with numbers.
            if ["with ", "on "].iter().any(|begin| words.starts_with(begin)) {
                place.push(words.trim_end_matches([':', ',']).to_owned());
            }
            continue;
        }
        let space = if detail.is_empty() { "" } else { " " };
        let _ = write!(detail, "{space}{words}");
    }
    let place = (!place.is_empty()).then(|| place.join(", "));
    Some(Diagnostic {
        summary,
        location: place,
        detail: of_script.or_else(|| shortened(&detail)),
        lock,
        others,
    })
}

/// The first ID: in the HTTP backend's message, or else below `Lock Info:`. That backend may list its own attempt there.
fn lock_id<'l>(lines: impl Iterator<Item = &'l String>) -> Option<String> {
    let words = Vec::from_iter(lines.flat_map(|line| line.split_whitespace()));
    let id = words.windows(3).find_map(|three| match *three {
        ["locked:", next, _] => next.strip_prefix("ID="),
        ["Info:", "ID:", next] => Some(next),
        _ => None,
    });
    // After an empty ID comes the name of the next field.
    id.filter(|id| !id.is_empty() && !id.ends_with(':')).map(|id| format!("{id:.256}"))
}

/// What precedes a script's output, and its last lines. `None` if the output has just one line, which needs no cutting.
fn script_detail(lines: &[&str], marker: &str) -> Option<String> {
    // A script may print `Error: ` itself, so that ends only an error without a frame.
    let end = lines
        .iter()
        .position(|line| line.starts_with('╵'))
        .or_else(|| lines.iter().position(|line| line.starts_with(ERROR)));
    let text = lines[..end.unwrap_or(lines.len())]
        .iter()
        .skip_while(|line| line.is_empty() || line.starts_with("  "));
    let text = Vec::from_iter(text.copied()).join("\n");
    let (intro, output) = text.split_once(marker)?;
    let output = Vec::from_iter(output.lines().map(str::trim).filter(|line| !line.is_empty()));
    if output.len() < 2 && intro.len() < DETAIL_LIMIT / 2 {
        return None;
    }
    let last = output[output.len().saturating_sub(LAST_LINES)..].iter().filter_map(|line| shortened(line));
    let omitted = (output.len() > LAST_LINES).then(|| "…".to_owned());
    let intro = shortened(&Vec::from_iter(intro.split_whitespace()).join(" ")).unwrap_or_default();
    Some(Vec::from_iter([format!("{intro} {marker}")].into_iter().chain(omitted).chain(last)).join("\n"))
}

fn shortened(text: &str) -> Option<String> {
    let text = match text.char_indices().nth(DETAIL_LIMIT) {
        Some((end, _)) => format!("{}…", text[..end].trim_end()),
        None => text.to_owned(),
    };
    (!text.is_empty()).then_some(text)
}

/// A line without colours, and without the bar that terraform draws beside an error.
fn plain(line: &str) -> String {
    let text = text::without_colours(line);
    let text = text.trim_end();
    text.strip_prefix("│ ").or_else(|| text.strip_prefix('│')).unwrap_or(text).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MISSING: &str = "Initializing the backend...\n\u{1b}[31m╷\u{1b}[0m\u{1b}[0m\n\
        \u{1b}[31m│\u{1b}[0m \u{1b}[0m\u{1b}[1m\u{1b}[31mError: \u{1b}[0m\u{1b}[0m\u{1b}[1mNo value for required variable\u{1b}[0m\n\
        \u{1b}[31m│\u{1b}[0m \u{1b}[0m\n\
        \u{1b}[31m│\u{1b}[0m \u{1b}[0m\u{1b}[0m  on main.tf line 1:\n\
        \u{1b}[31m│\u{1b}[0m \u{1b}[0m   1: \u{1b}[4mvariable \"x\"\u{1b}[0m {}\u{1b}[0m\n\
        \u{1b}[31m│\u{1b}[0m \u{1b}[0m\n\
        \u{1b}[31m│\u{1b}[0m \u{1b}[0mThe root module input variable \"x\" is not set, and has no default value. Use a\n\
        \u{1b}[31m│\u{1b}[0m \u{1b}[0m-var or -var-file command line argument to provide a value for this variable.\n\
        \u{1b}[31m╵\u{1b}[0m\u{1b}[0m\n";

    #[test]
    fn reports_first_error_with_location_and_detail() {
        let found = first(MISSING).unwrap();
        assert_eq!(
            found.append_to("terraform plan exited with 1"),
            "terraform plan exited with 1: No value for required variable, on main.tf line 1\n\
             The root module input variable \"x\" is not set, and has no default value. Use a -var or -var-file command line \
             argument to provide a value for this variable."
        );
    }

    #[test]
    fn explains_a_plan_that_cannot_be_printed() {
        let error =
            "Failed to marshal plan to json: error marshaling prior state: unsupported attribute \"vpc\"";
        let found =
            first(&format!("Plan: 1 to add\n{error}\nsignalbox: terraform show exited with 1\n")).unwrap();
        assert_eq!((found.summary.as_str(), found.hint("WORKSPACE").as_deref()), (error, Some(UPGRADE_HINT)));
    }

    #[test]
    fn provisioner_error_includes_resource_and_count() {
        let log = "terraform_data.second: Creating...\n╷\n│ Error: local-exec provisioner error\n│ \n\
            │   with terraform_data.second,\n│   on main.tf line 8, in resource \"terraform_data\" \"second\":\n\
            │    8:   provisioner \"local-exec\" {\n│ \n\
            │ Error running command 'exit 3': exit status 3. Output: about to fail\n│ \n╵\n\
            ╷\n│ Error: local-exec provisioner error\n│ \n│   with terraform_data.third,\n╵\n";
        let found = first(log).unwrap();
        assert_eq!(
            found.append_to("terraform apply exited with 1"),
            "terraform apply exited with 1: local-exec provisioner error, with terraform_data.second, on main.tf line 8, in \
             resource \"terraform_data\" \"second\" (and 1 more error in the log)\n\
             Error running command 'exit 3': exit status 3. Output: about to fail"
        );
    }

    #[test]
    fn a_failed_script_keeps_its_last_lines() {
        let steps = String::from_iter((1..=60).map(|step| format!("│ step {step} is done\n│ \n")));
        let log = format!(
            "╷\n│ Error: local-exec provisioner error\n│ \n│   with terraform_data.db,\n│ \n\
             │ Error running command './migrate': exit status 1. Output: starting\n{steps}│ Error: no such table\n╵\nlater\n"
        );

        assert_eq!(
            first(&log).unwrap().detail.unwrap(),
            "Error running command './migrate': exit status 1. Output:\n…\nstep 57 is done\nstep 58 is done\n\
             step 59 is done\nstep 60 is done\nError: no such table"
        );
    }

    #[test]
    fn missing_credentials_point_to_pass_env() {
        let hint = |log| explain("failed", log, "app");
        assert!(hint("Error: No valid credential sources found\n").contains("pass_env = [\"AWS_*\"]"));
        let google = "Error: Failed to get workspaces\n\ngoogle: could not find default\ncredentials.\n";
        assert!(hint(google).contains("GOOGLE_*"));
        assert!(!hint(MISSING).contains("pass_env"));
        assert!(
            hint("Unable to locate credentials.\nsignalbox: the hook exited with 255\n").contains("AWS_*")
        );
    }

    #[test]
    fn missing_git_login_counts_only_for_modules() {
        let log =
            "│ fatal: could not read\n│ Username for 'https://example.com': terminal prompts disabled\n";
        assert!(lacks_git_login("terraform init", log) && lacks_git_login(steps::PREPARE_UNIT, log));
        assert!(!lacks_git_login(steps::FETCH, log) && !lacks_git_login("terraform init", MISSING));
    }

    #[test]
    fn skips_init_preamble_and_joins_wrapped_summary() {
        let log = "╷\n│ Error: Terraform encountered problems during initialisation, including problems\n\
            │ with the configuration, described below.\n│ \n│ The Terraform configuration must be valid.\n╵\n\
            ╷\n│ Error: Unsupported argument\n│ with a long name\n│ \n│   on main.tf line 2:\n╵\n";
        let found = first(log).unwrap();
        assert_eq!(found.append_to("x"), "x: Unsupported argument with a long name, on main.tf line 2");
    }

    #[test]
    fn handles_unframed_missing_and_truncated_errors() {
        let found = first("Error: Failed to get existing workspaces\n\nconnection refused\n").unwrap();
        assert_eq!((found.location, found.detail.as_deref()), (None, Some("connection refused")));
        for log in ["", "No changes.\n", "│ Warning: Deprecated\n", "an Error: inside of a line\n"] {
            assert_eq!(first(log), None, "{log}");
        }
        let long = format!("Error: x\n\n{}\n", "y".repeat(1000));
        assert_eq!(first(&long).unwrap().detail.unwrap().chars().count(), DETAIL_LIMIT + 1);
        // The log ends inside an escape sequence.
        assert_eq!(first("\u{1b}[31mError: x\u{1b}[").unwrap().summary, "x");
    }

    #[test]
    fn only_a_held_lock_gets_the_hint_to_release_it() {
        let hint = |message: &str| {
            let log = format!(
                "Error: {LOCKED}\n\nError message: {message}\n\nTerraform acquires a state lock to protect the state.\n"
            );
            first(&log).unwrap().hint("app")
        };
        let info = |id: &str| format!("\nLock Info:\n  ID:        {id}\n  Path:      app\n");

        assert!(hint(&format!("PreconditionFailed{}", info("a1"))).unwrap().contains("force-unlock app a1`"));
        assert!(
            hint(&format!("HTTP remote state already locked:\nID=a1{}", info("own")))
                .unwrap()
                .contains("force-unlock app a1`")
        );
        assert_eq!(hint("HTTP remote state endpoint requires auth"), None);
        assert_eq!(hint("AccessDenied, request ID: 7Q2"), None);
        assert_eq!(hint(&format!("password authentication failed{}", info(""))), None);
    }
}
