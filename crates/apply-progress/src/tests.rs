//! Tests with logs that real engines printed (`recorded`), and with constructed ones.

use jiff::{SignedDuration, Timestamp};
use review::{Change, Review};

use crate::{ApplyProgress, Outcome, Status, Tracker};

const START: Timestamp = Timestamp::UNIX_EPOCH;

/// The same failing apply with each engine, as its plan and log.
const RECORDED: [(&str, &str); 4] = [
    (include_str!("recorded/terraform-1.5.json"), include_str!("recorded/terraform-1.5.txt")),
    (include_str!("recorded/terraform-1.11.json"), include_str!("recorded/terraform-1.11.txt")),
    (include_str!("recorded/terraform-1.15.json"), include_str!("recorded/terraform-1.15.txt")),
    (include_str!("recorded/opentofu-1.11.json"), include_str!("recorded/opentofu-1.11.txt")),
];

fn changes_of(json: &str) -> Vec<Change> {
    Review::read(json.as_bytes()).unwrap().changes
}

/// Plans each address with its actions, such as `delete create`. A deposed key follows the address after `#`.
fn plan(changes: &[(&str, &str)]) -> Vec<Change> {
    let change = |(address, actions): &(&str, &str)| {
        let actions: Vec<_> = actions.split(' ').collect();
        let (address, deposed) = match address.split_once('#') {
            Some((address, key)) => (address, format!("{key:?}")),
            None => (*address, "null".to_owned()),
        };
        format!(r#"{{"address":{address:?},"deposed":{deposed},"change":{{"actions":{actions:?}}}}}"#)
    };
    let changes: Vec<_> = changes.iter().map(change).collect();
    changes_of(&format!(r#"{{"terraform_version":"1.11.4","resource_changes":[{}]}}"#, changes.join(",")))
}

/// Formats lines as Terraform does with colors.
fn bold(lines: &[&str]) -> String {
    lines.iter().map(|line| format!("\x1b[0m\x1b[1m{line}\x1b[0m\n")).collect()
}

fn framed(lines: &[&str]) -> String {
    let lines: String = lines.iter().map(|line| format!("\x1b[31m│\x1b[0m \x1b[0m{line}\n")).collect();
    format!("\x1b[31m╷\x1b[0m\x1b[0m\n{lines}\x1b[31m╵\x1b[0m\x1b[0m\n")
}

fn read(changes: &[Change], log: &str, outcome: Outcome) -> ApplyProgress {
    let mut tracker = Tracker::new(changes);
    tracker.push(log.as_bytes(), START);
    if outcome != Outcome::Running {
        tracker.finish(START);
    }
    tracker.report(outcome, usize::MAX, START)
}

fn rows(progress: &ApplyProgress) -> Vec<String> {
    let rows = progress.resources.iter();
    rows.map(|row| format!("{} {} ({})", row.status.words(), row.name(), row.note())).collect()
}

#[test]
fn recorded_failure_is_read_alike_with_every_engine() {
    for (json, log) in RECORDED {
        let changes = changes_of(json);
        let progress = read(&changes, log, Outcome::Errored);
        let rows = rows(&progress);
        let mut others: Vec<_> = rows.iter().filter(|row| !row.starts_with("done")).cloned().collect();
        // Terraform 1.5 cannot forget a resource, and destroys it.
        others.retain(|row| !row.starts_with("not reported terraform_data.forgotten"));
        // Two destructions at one address overlapped in the recording of 1.11, which logged the end of only one.
        let overlapped = "interrupted terraform_data.deposed (deposed object ab0299aa)";
        others.retain(|row| !row.starts_with(overlapped));
        others.sort();
        let long = "a very long key with many words in it so that the line of the diagnostic would have to be wrapped";
        let expected = [
            "failed terraform_data.fails (creating failed: local-exec provisioner error)",
            &format!("failed terraform_data.keys[{long:?}] (creating failed: local-exec provisioner error)"),
            "never started terraform_data.never ()",
            "never started terraform_data.pre ()",
            "not reported terraform_data.new (Terraform does not log this change)",
        ];
        assert_eq!(others, expected, "{json}");
        for done in [
            "terraform_data.replace (destroyed and created in ",
            "terraform_data.cbd (created and destroyed in ",
            "terraform_data.deposed (created and destroyed in ",
            "terraform_data.imported (imported in 0s)",
            "terraform_data.slow (created in 1",
            "terraform_data.keys[\"a: Creating...\"] (created in ",
            "data.terraform_remote_state.late (read in ",
        ] {
            assert!(rows.iter().any(|row| row.starts_with(&format!("done {done}"))), "{done}: {rows:#?}");
        }
        assert!(rows.iter().any(|row| {
            row.starts_with("done terraform_data.deposed (deposed object ") || row.starts_with(overlapped)
        }));
        assert_eq!((progress.total, progress.has_gaps), (22, false));

        let plain = text::without_colours(log).replace("│ ", "").replace(['╷', '╵'], "");
        assert_eq!(read(&changes, &plain, Outcome::Errored), progress, "with -no-color");
    }
}

#[test]
fn chunk_boundaries_do_not_matter_and_progress_never_reverses() {
    for (json, log) in RECORDED {
        let changes = changes_of(json);
        let (mut tracker, mut done) = (Tracker::new(&changes), 0);
        for chunk in log.as_bytes().chunks(7) {
            tracker.push(chunk, START);
            let counts = tracker.report(Outcome::Running, 0, START).counts;
            assert!(counts.done >= done);
            done = counts.done;
        }
        tracker.finish(START);
        assert_eq!(tracker.offset(), log.len() as u64);
        assert_eq!(
            tracker.report(Outcome::Errored, usize::MAX, START),
            read(&changes, log, Outcome::Errored)
        );
    }
}

#[test]
fn cancel_separates_failures_from_unknown_results() {
    let names = ["terraform_data.fails", "terraform_data.never", "terraform_data.slow"];
    let changes = plan(&names.map(|name| (name, "create")));
    let progress = read(&changes, include_str!("recorded/canceled.txt"), Outcome::Canceled);
    let expected = [
        "failed terraform_data.fails (creating failed: local-exec provisioner error)",
        "interrupted terraform_data.slow (result of creating unknown: local-exec provisioner error)",
        "never started terraform_data.never ()",
    ];
    assert_eq!(rows(&progress), expected);
    assert_eq!(progress.in_one_line(), "0 of 3 done, 1 failed, 1 interrupted, 1 never started");
}

#[test]
fn crash_leaves_results_unknown_and_replacements_partial() {
    let changes = plan(&[("a.cbd", "create delete"), ("a.db", "delete create"), ("a.new", "create")]);
    let log = bold(&[
        "a.db: Destroying... [id=1]",
        "a.db: Destruction complete after 2s",
        "a.cbd: Creating...",
        "a.cbd: Creation complete after 1s",
        "a.new: Creating...",
    ]);
    let expected = ["running a.new (creating for 0s)", "waiting a.db (destroyed)", "waiting a.cbd (created)"];
    assert_eq!(rows(&read(&changes, &log, Outcome::Running)), expected);
    let lost = read(&changes, &log, Outcome::Errored);
    let expected = [
        "interrupted a.new (result of creating unknown)",
        "partly done a.db (destroyed, not created again)",
        "partly done a.cbd (created, old object not destroyed)",
    ];
    assert_eq!(rows(&lost), expected);
    assert!(lost.has_gaps);
    let killed =
        read(&changes, &(log + "signalbox: terraform apply was killed by signal 9\n"), Outcome::Errored);
    assert_eq!((&killed.resources, killed.has_gaps), (&lost.resources, false));
}

#[test]
fn error_without_address_fails_unfinished_operations() {
    let changes = plan(&[("a.orphan", "delete"), ("a.other", "create")]);
    let log = bold(&["a.orphan: Destroying... [id=1]"]) + &framed(&["Error: deleting bucket: not empty", ""]);
    let expected = ["failed a.orphan (destroying failed)", "never started a.other ()"];
    assert_eq!(rows(&read(&changes, &log, Outcome::Errored)), expected);
}

#[test]
fn only_errors_name_failed_resources() {
    let changes = plan(&[("a.b", "create"), ("a.c", "create"), ("a.d", "create")]);
    let warning = framed(&["Warning: deprecated", "", "  with a.c,"]).replace("[31m", "[33m");
    let error =
        framed(&["Error: first", "second", "", "  with a.b,", "", "Error: quoted", "", "  with a.c,"]);
    let crash = framed(&["Error: Plugin did not respond", "", "  with a.d,"]);
    let log = bold(&["a.b: Creating...", "a.d: Creating..."]) + &warning + &error + &crash;
    let expected = [
        "failed a.b (creating failed: first)",
        "interrupted a.d (result of creating unknown: Plugin did not respond)",
        "never started a.c ()",
    ];
    assert_eq!(rows(&read(&changes, &log, Outcome::Errored)), expected);
}

#[test]
fn elapsed_time_continues_from_last_heartbeat() {
    let mut tracker = Tracker::new(&plan(&[("a.b", "create"), ("a.c", "create")]));
    let log = bold(&["a.c: Creating...", "a.c: Still creating... [01m00s elapsed]", "a.b: Creating..."]);
    tracker.push(log.as_bytes(), START);
    let progress = tracker.report(Outcome::Running, 1, START + SignedDuration::from_secs(5));
    assert_eq!(rows(&progress), ["running a.c (creating for 1m05s)"]);
    assert_eq!(progress.counts.running, 2);
}

#[test]
fn silent_operation_fails_while_others_continue() {
    let changes = plan(&[("a.quiet", "create"), ("a.slow", "create")]);
    let mut log = bold(&["a.quiet: Creating...", "a.slow: Creating..."]);
    for (seconds, failed) in [(10, 0), (20, 0), (30, 1), (40, 1)] {
        log += &bold(&[&format!("a.slow: Still creating... [{seconds}s elapsed]")]);
        let counts = read(&changes, &log, Outcome::Running).counts;
        assert_eq!((counts.failed, counts.running), (failed, 2 - failed), "{seconds}");
    }
}

#[test]
fn hook_output_is_not_progress() {
    let changes = plan(&[("a.b", "create"), ("a.c", "create")]);
    let imitation = "a.b: Creating...\na.b: Creation complete after 1s\nError: no\n\n  with a.c,\n";
    let hook = format!("signalbox: running before_apply hook check\n{imitation}");
    let log = format!("{hook}a.b: no newline{}{imitation}", bold(&["a.c: Creating..."]));
    let expected = ["running a.c (creating for 0s)", "waiting a.b ()"];
    assert_eq!(rows(&read(&changes, &log, Outcome::Running)), expected);

    let colored = bold(&["a.b: Creating...", "a.b: Creation complete after 1s"]);
    let log = format!("{hook}{colored}signalbox: before_apply hook check exited with 1\n");
    let progress = read(&changes, &log, Outcome::Errored);
    assert_eq!((progress.counts.not_started, progress.has_gaps), (2, false));

    let log = format!("{colored}signalbox: running after_apply hook tell\n{}", bold(&["a.b: Creating..."]));
    assert_eq!(read(&changes, &log, Outcome::Running).counts.done, 2);

    let nested = format!("a.c: Creating...\na.c (local-exec): {}", bold(&["a.b: Creating..."]));
    assert_eq!(rows(&read(&changes, &nested, Outcome::Running)), expected);
}

#[test]
fn success_completes_changes_that_are_not_logged() {
    let changes = plan(&[("a.b", "create"), ("a.forgotten", "forget"), ("a.same", "update")]);
    let summary = "Apply complete! Resources: 1 added, 0 changed, 0 destroyed.\n";
    assert_eq!(read(&changes, summary, Outcome::Running).counts.done, 0);
    assert_eq!(read(&changes, "", Outcome::Finished).counts.done, 3);
    let log = bold(&["a.b: Creating...", "a.b: Creation complete after 1s"]) + summary;
    let progress = read(&changes, &log, Outcome::Errored);
    assert_eq!((progress.counts.done, progress.has_gaps), (3, false));
}

#[test]
fn masked_addresses_are_matched() {
    let (first, second) = (r#"a.b["******"]"#, r#"a.b["******(2)"]"#);
    let changes = plan(&[(first, "create"), (second, "create")]);
    let (start, end) = (format!("{first}: Creating..."), format!("{first}: Creation complete after 0s"));
    let log = bold(&[&start, &start, &end]) + &framed(&["Error: no", "", &format!("  with {first},")]);
    let progress = read(&changes, &log, Outcome::Errored);
    assert_eq!((progress.in_one_line().as_str(), progress.has_gaps), ("1 of 2 done, 1 failed", false));
    let log = bold(&[&start, r#"a.c["****"]: Creating..."#]) + &framed(&["Error: no"]);
    assert!(read(&changes, &log, Outcome::Errored).has_gaps);
}

#[test]
fn name_that_only_the_log_masks_is_matched() {
    let log = bold(&["a.********: Creating...", "a.********: Creation complete after 0s"])
        + &framed(&["Error: no"]);
    let progress = read(&plan(&[("a.app_user", "create"), ("b.app_user", "create")]), &log, Outcome::Errored);
    assert_eq!((progress.counts.done, progress.has_gaps), (1, false));
}

#[test]
fn overlapping_operations_at_one_address_are_not_called_failed() {
    let changes = plan(&[("a.b#01", "delete"), ("a.b#02", "delete")]);
    let log = bold(&[
        "a.b (deposed object 02): Destroying... [id=2]",
        "a.b (deposed object 01): Destroying... [id=1]",
        "a.b (deposed object 01): Destruction complete after 0s",
    ]) + &framed(&["Error: elsewhere"]);
    let expected = [
        "interrupted a.b (deposed object 02) (result of destroying unknown)",
        "done a.b (deposed object 01) (destroyed in 0s)",
    ];
    assert_eq!(rows(&read(&changes, &log, Outcome::Errored)), expected);
}

#[test]
fn large_applies_are_counted_beyond_limit() {
    let names: Vec<_> = (0..5000).map(|index| format!("a.b[{index}]")).collect();
    let mut tracker = Tracker::new(&plan(&Vec::from_iter(names.iter().map(|name| (&**name, "create")))));
    tracker.push(&[0xff; 100_000], START);
    tracker.push(b"\n", START);
    for name in &names[..4000] {
        let end = format!("{name}: Creation complete after 0s");
        tracker.push(bold(&[&format!("{name}: Creating..."), &end]).as_bytes(), START);
    }
    let progress = tracker.report(Outcome::Running, 10, START);
    assert_eq!(progress.in_one_line(), "4000 of 5000 done, 1000 waiting");
    assert_eq!((progress.with_status(Status::Done).count(), progress.resources.len()), (10, 20));
}
