//! The fields at the top of `signalbox run show`.

use client::{PolicyCheck, ResourceCounts, Run};
use jiff::Timestamp;
use lifecycle::wire::STOCK_MESSAGES;
use review::Review;
use wire::RunOrigin;

use super::super::{terminal, time};
use super::obstacles::SHORT_SHA;

pub(super) fn fields<'o>(
    run: &Run,
    origin: &'o RunOrigin,
    checks: &[PolicyCheck],
    review: Option<&Review>,
    now: Timestamp,
) -> Vec<(&'o str, String)> {
    let engine = if origin.engine.is_empty() { "Terraform" } else { &origin.engine };
    let is_automatic =
        run.created_by.as_deref() == Some(lifecycle::access::DAEMON) && !origin.cause.is_empty();
    let queued = match run.created_by.as_ref().filter(|_| !is_automatic) {
        Some(name) => format!("{} by {}", time::exact_and_ago(run.created_at, now), terminal::line(name)),
        None => time::exact_and_ago(run.created_at, now),
    };
    let plan = run.plan.as_ref().map(|plan| {
        let words = ["to import", "to add", "to change", "to destroy"];
        match review {
            // The review also counts output changes, forgets and moves.
            Some(review) if !review.outputs.is_empty() || review.counts.forgets + review.counts.moves > 0 => {
                format!("{}: {}", terminal::line(&plan.status), review.in_one_line())
            }
            _ => with_counts(&plan.status, words, plan.resources),
        }
    });
    let apply = run.apply.as_ref().map(|apply| {
        let words = ["imported", "added", "changed", "destroyed"];
        let planned =
            review.filter(|_| apply.status == "finished").map(|review| review.counts).unwrap_or_default();
        let others = [(planned.forgets, "forgotten"), (planned.moves, "moved")]
            .into_iter()
            .filter(|(count, _)| *count > 0);
        others.fold(with_counts(&apply.status, words, apply.resources), |text, (count, word)| {
            format!("{text}, {count} {word}")
        })
    });
    let wait = match run.force_cancel_available_at {
        Some(at) if run.is_canceling() && at > now => {
            format!("can be killed in {}", time::took(time::between(now, at)))
        }
        _ => String::new(),
    };
    let pinned = run.signalbox.commit.as_deref();
    vec![
        ("Workspace", terminal::line(run.workspace_name.as_deref().unwrap_or_default())),
        ("Message", terminal::line(if STOCK_MESSAGES.contains(&&*run.message) { "" } else { &run.message })),
        ("Change", terminal::line(run.signalbox.change.as_deref().unwrap_or_default())),
        (
            "Cause",
            if is_automatic || origin.follows.is_some() {
                terminal::line(&origin.cause)
            } else {
                String::new()
            },
        ),
        ("Queued", queued),
        ("Commit", commit(run)),
        (
            "Base",
            terminal::line(
                pinned.and_then(|commit| commit.merged_with.as_ref()?.get(..SHORT_SHA)).unwrap_or_default(),
            ),
        ),
        (
            "Link",
            terminal::line(
                pinned
                    .and_then(|commit| {
                        commit.pull_request.as_ref().map(|link| &link.url).or(commit.url.as_ref())
                    })
                    .map_or("", String::as_str),
            ),
        ),
        ("Review", pinned.and_then(|commit| commit.reviewed.as_ref()).map(reviewed).unwrap_or_default()),
        ("Kind", run.modes()),
        ("Variables", variables(run)),
        ("Targets", terminal::line(&run.options.target_addrs.join(", "))),
        ("Excludes", terminal::line(&run.signalbox.exclude_addrs.join(", "))),
        ("Replaces", terminal::line(&run.options.replace_addrs.join(", "))),
        (engine, terminal::line(run.terraform_version.as_deref().unwrap_or_default())),
        ("Plan", plan.unwrap_or_default()),
        ("Policies", checks.iter().map(policy_check).collect::<Vec<_>>().join("; ")),
        ("Apply", apply.unwrap_or_default()),
        ("Cancel", wait),
    ]
}

/// Formats the commit as `1a2b3c4 Widen the quay, by Ada (main of https://git.example/infra.git)`.
fn commit(run: &Run) -> String {
    let Some(commit) = &run.commit else {
        let pinned = run
            .signalbox
            .commit
            .as_ref()
            .map(|commit| format!("{:.SHORT_SHA$} ({})", commit.sha, commit.reference));
        return terminal::line(&pinned.unwrap_or_default());
    };
    let sha: String = commit.commit_sha.chars().take(SHORT_SHA).collect();
    let subject = commit.commit_message.as_deref().and_then(|message| message.lines().next());
    let subject = subject.map(|subject| format!(" {subject}")).unwrap_or_default();
    let author = commit.sender_username.as_ref().map(|author| format!(", by {author}")).unwrap_or_default();
    terminal::line(&format!("{sha}{subject}{author} ({} of {})", commit.branch, commit.clone_url))
}

/// How the plan compares with the merged pull request's, with one line for each difference.
fn reviewed(plan: &wire::ReviewedPlan) -> String {
    let verb = if plan.matches { "matches" } else { "differs from" };
    let head =
        format!("{verb} the plan of pull request #{} ({})", plan.pull_request.number, plan.pull_request.url);
    let head = plan.other_pull_requests.iter().fold(head, |head, number| format!("{head} and #{number}"));
    let differences = plan.differences.iter().map(|one| format!("{}: {}", one.address, one.detail));
    let more = plan
        .difference_count
        .checked_sub(plan.differences.len())
        .filter(|more| *more > 0)
        .map(|more| format!("and {more} more"));
    let lines: Vec<String> =
        std::iter::once(head).chain(differences).chain(more).map(|line| terminal::line(&line)).collect();
    lines.join(&format!("\n{:14}", ""))
}

/// Formats the run-specific variables.
fn variables(run: &Run) -> String {
    let shown = run
        .variables
        .iter()
        .map(|variable| format!("{} = {}", variable.key, variable.value.as_deref().unwrap_or("(hidden)")));
    terminal::line(&shown.collect::<Vec<_>>().join(", "))
}

/// Formats a plan or apply status with its resource counts, if known. Zero imports are omitted.
pub(super) fn with_counts(status: &str, words: [&str; 4], resources: ResourceCounts) -> String {
    let status = terminal::line(status);
    let ResourceCounts { additions, changes, destructions, imports } = resources;
    let counts = [additions, changes, destructions];
    if counts.contains(&None) {
        return status;
    }
    let all = std::iter::once(imports.filter(|imports| *imports > 0)).chain(counts).zip(words);
    let counted: Vec<_> = all.filter_map(|(count, word)| Some(format!("{} {word}", count?))).collect();
    format!("{status}: {}", counted.join(", "))
}

fn policy_check(check: &PolicyCheck) -> String {
    let status = terminal::line(&check.status.replace('_', " "));
    let Some(result) = &check.result else { return status };
    let counts = [
        (result.passed, "passed"),
        (result.hard_failed, "hard-mandatory failed"),
        (result.soft_failed, "soft-mandatory failed"),
        (result.advisory_failed, "advisory failed"),
    ];
    let counts: Vec<_> = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{count} {what}"))
        .collect();
    if counts.is_empty() { status } else { format!("{status}: {}", counts.join(", ")) }
}
