use crate::mark::{self, Mark};
use crate::*;

const MISSING: &str = "Initializing the backend...\n\u{1b}[31m╷\u{1b}[0m\u{1b}[0m\n\
    \u{1b}[31m│\u{1b}[0m \u{1b}[0m\u{1b}[1m\u{1b}[31mError: \u{1b}[0m\u{1b}[0m\u{1b}[1mNo value for required variable\u{1b}[0m\n\
    \u{1b}[31m│\u{1b}[0m \u{1b}[0m\n\
    \u{1b}[31m│\u{1b}[0m \u{1b}[0m\u{1b}[0m  on main.tf line 1:\n\
    \u{1b}[31m│\u{1b}[0m \u{1b}[0m   1: \u{1b}[4mvariable \"x\"\u{1b}[0m {}\u{1b}[0m\n\
    \u{1b}[31m│\u{1b}[0m \u{1b}[0m\n\
    \u{1b}[31m│\u{1b}[0m \u{1b}[0mThe root module input variable \"x\" is not set, and has no default value. Use a\n\
    \u{1b}[31m│\u{1b}[0m \u{1b}[0m-var or -var-file command line argument to provide a value for this variable.\n\
    \u{1b}[31m╵\u{1b}[0m\u{1b}[0m\n";

fn framed(diagnostic: &str) -> String {
    format!("╷\n{}╵\n", String::from_iter(diagnostic.lines().map(|line| format!("│ {line}\n"))))
}

fn briefs(log: &str) -> Vec<Diagnostic> {
    errors(log).iter().map(Printed::brief).collect()
}

#[test]
fn colored_error_has_its_location_and_detail() {
    let detail = "The root module input variable \"x\" is not set, and has no default value. Use a -var or -var-file command \
        line argument to provide a value for this variable.";
    let expected = Diagnostic {
        detail: Some(detail.into()),
        location: Some(Location { file: "main.tf".into(), line: 1, block: None }),
        ..Diagnostic::error("No value for required variable")
    };
    assert_eq!(briefs(MISSING), [expected]);
    assert_eq!(errors(MISSING)[0].snippet, ["1: variable \"x\" {}"]);
}

#[test]
fn frames_make_no_difference() {
    let error = "Error: creating X:\noperation failed\n\nstatus: 400\n\n  with a.b[\"x, on y\"],\n  \
        on a line b.tf line 3, in resource \"a\" \"b\":\n   3: c = 1\n\nTry again.\n";
    let found = briefs(&format!("{error}{}", mark::line("terraform apply exited with 1")));
    assert_eq!(found, briefs(&framed(error)));
    assert_eq!(
        found[0].to_string(),
        "creating X: operation failed, with a.b[\"x, on y\"], on a line b.tf line 3, in resource \"a\" \"b\""
    );
    assert_eq!(found[0].location.as_ref().unwrap().file, "a line b.tf");
    assert_eq!(found[0].detail.as_deref(), Some("status: 400"));
}

#[test]
fn failed_script_keeps_its_last_lines_and_is_one_error() {
    let steps = String::from_iter((1..=60).map(|step| format!("step {step} is done\n\n")));
    let log = framed(&format!(
        "Error: local-exec provisioner error\n\n  with terraform_data.db,\n\n\
         Error running command './migrate': exit status 1. Output: starting\n{steps}Error: no such table"
    ));
    let [error] = &briefs(&(log + "later\n"))[..] else { panic!("not one error") };
    assert_eq!(
        error.detail.as_deref().unwrap(),
        "Error running command './migrate': exit status 1. Output:\n…\nstep 57 is done\nstep 58 is done\n\
         step 59 is done\nstep 60 is done\nError: no such table"
    );
}

#[test]
fn preamble_of_init_is_no_error() {
    let log = framed(
        "Error: Terraform encountered problems during initialisation, including problems\n\
         with the configuration, described below.\n\nThe Terraform configuration must be valid.",
    ) + &framed("Error: Unsupported argument\nwith a long name\n\n  on main.tf line 2:");
    let found = Vec::from_iter(briefs(&log).iter().map(ToString::to_string));
    assert_eq!(found, ["Unsupported argument with a long name, on main.tf line 2"]);
}

#[test]
fn plan_that_cannot_be_printed_is_an_error() {
    let error = "Failed to marshal plan to json: error marshaling prior state: unsupported attribute \"vpc\"";
    assert_eq!(briefs(&format!("Plan: 1 to add\n{error}\n")), [Diagnostic::error(error)]);
}

#[test]
fn missing_long_and_truncated_errors() {
    for log in ["", "No changes.\n", "│ Warning: Deprecated\n", "an Error: inside of a line\n"] {
        assert_eq!(errors(log), [], "{log}");
    }
    let long = briefs(&format!("Error: {0}\n\n{0}\n", "é".repeat(5000))).remove(0);
    assert_eq!(long.summary.chars().count(), 4001);
    assert_eq!(long.detail.unwrap().chars().count(), 401);
    // The log ends inside an escape sequence.
    assert_eq!(briefs("\u{1b}[31mError: x\u{1b}["), [Diagnostic::error("x")]);
}

#[test]
fn marks_are_read_whatever_follows_the_name() {
    let about = |step, message: String| mark::about(step, mark::line(&message).trim_end());
    assert_eq!(about("before_apply hook", mark::running("before_apply hook a")), Some(Mark::Running));
    assert_eq!(about("apply", mark::not_started("apply", "anything")), Some(Mark::NotStarted));
    assert_eq!(about("apply", mark::failed("apply", "anything")), Some(Mark::Failed));
    assert_eq!(about("apply", mark::failed("apply-all", "anything")), None);
    assert_eq!(mark::about("apply", "apply exited with 1"), None);
}

#[test]
fn stored_logs_keep_their_marks() {
    for (line, expected) in [
        ("signalbox: running a", Mark::Running),
        ("signalbox: a was not started: the execution was asked to stop", Mark::NotStarted),
        ("signalbox: a exited with 1", Mark::Failed),
    ] {
        assert_eq!(mark::about("a", line), Some(expected));
    }
}
