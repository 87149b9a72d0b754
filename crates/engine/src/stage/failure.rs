//! Describes how a stage failed, with the errors in its log and advice on them.

use diagnostics::Printed;
use executor::Outcome;
use lifecycle::{FailedStep, Failure, Stage};
use runner::{Ended, RunDir, steps};
use store::Run;

use super::job::settings_of;
use super::module_login;
use crate::context::Context;
use crate::logs::log;

/// Terraform upgrades the state only of the resources that it plans, and cannot print the others.
const OLD_STATE: &str = "error marshaling prior state";
const LOCKED: &str = "Error acquiring the state lock";
/// What git says when a server wants credentials, and it has none.
const NO_GIT_LOGIN: &str = "could not read Username";
/// The steps that Signalbox runs itself. The last error of each says all that a user needs.
const OWN_STEPS: [&str; 5] =
    [steps::FETCH, steps::INSTALL, steps::PREPARE_UNIT, steps::INSPECT_UNIT, steps::ASSUME_ROLE];
/// How many of a log's last lines may hold the error of a hook, which has no form.
const LAST_LINES: usize = 10;
/// The most errors that a run stores.
const MAX_ERRORS: usize = 100;

/// Returns the stage's failure message, or `None` after success or a graceful cancel.
pub(super) fn message(ended: &Ended, run: &Run) -> Option<String> {
    match ended {
        Ended::Finished(result)
            if result.outcome == Outcome::Interrupted && run.cancel.is_some() && !result.killed =>
        {
            None
        }
        _ => ended.failure(),
    }
}

/// Like [`message`], with what the masked log says if a step failed. Also has the cached providers verified, if one may be the cause.
pub(super) async fn of(context: &Context, run: &Run, stage: Stage, ended: &Ended) -> Option<Failure> {
    let Some(step) = ended.failed_step() else { return message(ended, run).map(Failure::from) };
    let log = log::tail(context, run, stage).await.unwrap_or_default();
    let errors = diagnostics::errors(&log);
    context.runner.suspect_providers(&RunDir::new(&context.data_dir, run.id), &step.name, &errors);
    let workspace = context.store.workspace(run.workspace).await;
    let workspace = workspace.map_or_else(|_| "WORKSPACE".to_owned(), |workspace| workspace.name);
    let needs_login = lacks_git_login(&step.name, &log);
    let mut failure = explain(step, &errors, &log, &workspace);
    if needs_login && let Ok(settings) = settings_of(context, run) {
        failure.messages.extend(module_login::advice(context, run, &settings).await);
    }
    Some(failure)
}

/// Adds the log's errors to the step, and says how to fix the first.
fn explain(mut step: FailedStep, errors: &[Printed], log: &str, workspace: &str) -> Failure {
    if OWN_STEPS.contains(&step.name.as_str())
        && step.exit_code == Some(1)
        && let Some(last) = errors.last()
    {
        step.message = last.brief().summary;
        return step.into();
    }
    step.diagnostics = errors.iter().take(MAX_ERRORS).map(Printed::brief).collect();
    step.omitted = errors.len() - step.diagnostics.len();
    let said = match step.diagnostics.first() {
        Some(first) => format!("{}\n{}", first.summary, first.detail.as_deref().unwrap_or_default()),
        None => Vec::from_iter(log.lines().rev().take(LAST_LINES)).join(" "),
    };
    let advice = errors.first().and_then(|first| advice(first, workspace));
    let advice = advice.or_else(|| runner::isolation_advice(&said));
    Failure { messages: Vec::from_iter(advice), ..step.into() }
}

/// Whether a step that downloads modules had no credentials for git. Terraform may wrap git's message.
fn lacks_git_login(step: &str, log: &str) -> bool {
    if !steps::is_download(step) && step != steps::PREPARE_UNIT {
        return false;
    }
    let log = text::without_colours(log);
    let lines = log.lines().map(|line| diagnostics::unframed(line).unwrap_or(line).trim_end());
    Vec::from_iter(lines).join(" ").contains(NO_GIT_LOGIN)
}

/// How to fix an error whose own advice does not apply to runs.
fn advice(error: &Printed, workspace: &str) -> Option<String> {
    // Any failure to lock has this summary, such as a refused password. Only a lock that is held has an ID.
    if error.summary == LOCKED {
        let lock = lock_id(&error.detail)?;
        let lock = text::shell_word(&lock);
        return Some(format!(
            "If the lock is stale, release it with `signalbox state force-unlock {workspace} {lock}`."
        ));
    }
    error.summary.contains(OLD_STATE).then(|| {
        format!(
            "The state may be from another version of a provider. Upgrade it with \
             `signalbox run start {workspace} --refresh-only --allow-empty-apply`, without targets, and plan again."
        )
    })
}

/// The first ID: in the HTTP backend's message, or else below `Lock Info:`. That backend may list its own attempt there.
fn lock_id(detail: &[String]) -> Option<String> {
    let words = Vec::from_iter(detail.iter().flat_map(|line| line.split_whitespace()));
    let id = words.windows(3).find_map(|three| match *three {
        ["locked:", next, _] => next.strip_prefix("ID="),
        ["Info:", "ID:", next] => Some(next),
        _ => None,
    });
    // After an empty ID comes the name of the next field.
    id.filter(|id| !id.is_empty() && !id.ends_with(':')).map(|id| format!("{id:.256}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MISSING: &str = "╷\n│ Error: No value for required variable\n│ \n│   on main.tf line 1:\n╵\n";

    fn explained(name: &str, log: &str) -> Failure {
        let step = FailedStep {
            name: name.into(),
            exit_code: Some(1),
            message: "failed".into(),
            ..Default::default()
        };
        explain(step, &diagnostics::errors(log), log, "app")
    }

    fn advice_on(log: &str) -> String {
        explained(steps::PLAN, log).messages.concat()
    }

    #[test]
    fn errors_beyond_the_limit_are_counted() {
        let failure = explained(steps::PLAN, &MISSING.repeat(MAX_ERRORS + 5));
        assert_eq!(failure.diagnostics().len(), MAX_ERRORS);
        assert_eq!(
            failure.to_string(),
            "failed: No value for required variable, on main.tf line 1 (and 104 more errors in the log)"
        );
    }

    #[test]
    fn own_step_fails_with_its_last_error() {
        let log = format!("{MISSING}Error: Any words.\nsignalbox: prepare-unit ended\n");
        assert_eq!(explained(steps::PREPARE_UNIT, &log).to_string(), "Any words.");
        assert_eq!(explained(steps::FETCH, "Cloning\n").to_string(), "failed");
    }

    #[test]
    fn explains_a_plan_that_cannot_be_printed() {
        let log =
            "Failed to marshal plan to json: error marshaling prior state: unsupported attribute \"vpc\"\n";
        assert!(advice_on(log).contains("`signalbox run start app --refresh-only --allow-empty-apply`"));
    }

    #[test]
    fn missing_credentials_point_to_pass_env() {
        assert!(advice_on("Error: No valid credential sources found\n").contains("pass_env = [\"AWS_*\"]"));
        let google = "Error: Failed to get workspaces\n\ngoogle: could not find default\ncredentials.\n";
        assert!(advice_on(google).contains("GOOGLE_*"));
        assert_eq!(advice_on(MISSING), "");
        let of_hook = "Unable to locate credentials.\nsignalbox: the hook exited with 255\n";
        assert!(advice_on(of_hook).contains("AWS_*"));
    }

    #[test]
    fn missing_git_login_counts_only_for_modules() {
        let log =
            "│ fatal: could not read\n│ Username for 'https://example.com': terminal prompts disabled\n";
        assert!(lacks_git_login("terraform init", log) && lacks_git_login(steps::PREPARE_UNIT, log));
        assert!(!lacks_git_login(steps::FETCH, log) && !lacks_git_login("terraform init", MISSING));
    }

    #[test]
    fn only_a_held_lock_gets_the_hint_to_release_it() {
        let hint = |message: &str| {
            advice_on(&format!(
                "Error: {LOCKED}\n\nError message: {message}\n\nTerraform acquires a state lock to protect the state.\n"
            ))
        };
        let info = |id: &str| format!("\nLock Info:\n  ID:        {id}\n  Path:      app\n");

        assert!(hint(&format!("PreconditionFailed{}", info("a1"))).contains("force-unlock app a1`"));
        let of_http = format!("HTTP remote state already locked:\nID=a1{}", info("own"));
        assert!(hint(&of_http).contains("force-unlock app a1`"));
        assert_eq!(hint("HTTP remote state endpoint requires auth"), "");
        assert_eq!(hint("AccessDenied, request ID: 7Q2"), "");
        assert_eq!(hint(&format!("password authentication failed{}", info(""))), "");
    }
}
