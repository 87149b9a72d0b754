//! Reports on a rehearsed upgrade of providers or of the engine, and writes its lock files.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;

use futures::{StreamExt as _, TryStreamExt as _};
use lifecycle::upgrade::{Upgrade, UpgradeReport};
use wire::{ChangeReview, QueuedPlans};

use super::headline::{self, Tally};
use super::lock_files::{self, Proposal};
use crate::args::rehearsal::RehearsalArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Output;
use crate::terminal;

const CONCURRENCY: usize = 8;

/// The upgrade's report of each workspace that installed its providers.
pub(super) type Reports = BTreeMap<String, UpgradeReport>;

pub(super) async fn reports(
    args: &RehearsalArgs,
    queued: &QueuedPlans,
    context: &Context,
) -> Result<Reports, Failure> {
    let mut reports = Reports::new();
    let plans = if args.upgrade.is_some() { &queued.plans[..] } else { &[] };
    let requests = Vec::from_iter(plans.iter().map(|plan| context.client.upgrade_report(&plan.run)));
    let fetched: Vec<_> = futures::stream::iter(requests).buffered(CONCURRENCY).try_collect().await?;
    reports.extend(
        plans.iter().zip(fetched).filter_map(|(plan, report)| Some((plan.workspace.clone(), report?))),
    );
    Ok(reports)
}

/// The lines above the review. Empty if nothing is rehearsed.
pub(super) fn heading(args: &RehearsalArgs, review: &ChangeReview, reports: &Reports) -> String {
    let mut lines = headline::versions(reports.values());
    lines.extend(
        args.terraform_version
            .as_ref()
            .map(|version| format!("The engine's version is {version} in these plans.")),
    );
    if args.is_upgrade() {
        lines.extend([Tally::of(review).sentence(), String::new()]);
    }
    lines.iter().map(|line| terminal::line(line) + "\n").collect()
}

/// Writes the lock files if asked to.
///
/// # Errors
/// If one is not written, or no workspace uses a named provider.
pub(super) fn finish(
    args: &RehearsalArgs,
    root: &Path,
    queued: &QueuedPlans,
    review: &ChangeReview,
    reports: &Reports,
    output: Output,
) -> Result<(), Failure> {
    if args.write {
        write_lock_files(root, queued, review, reports, output)?;
    }
    check_names(args, queued, reports)
}

/// A misspelled provider must not look like an upgrade without changes.
pub(super) fn check_names(
    args: &RehearsalArgs,
    queued: &QueuedPlans,
    reports: &Reports,
) -> Result<(), Failure> {
    let is_used = |name: &&String| {
        let one = Upgrade { providers: vec![(*name).clone()], lock_file: false };
        reports.values().flat_map(|report| &report.providers).any(|provider| one.covers(&provider.address))
    };
    match args.upgrade.iter().flatten().find(|name| !is_used(name)) {
        Some(name)
            if reports.len() == queued.plans.len() && !queued.skipped.iter().any(|one| one.is_error) =>
        {
            Err(unused(name))
        }
        _ => Ok(()),
    }
}

fn unused(provider: &str) -> Failure {
    Failure::refused(
        format!("none of the selected workspaces uses the provider {provider}"),
        "check its name with `signalbox search provider`; name workspaces before --upgrade",
    )
}

fn write_lock_files(
    root: &Path,
    queued: &QueuedPlans,
    review: &ChangeReview,
    reports: &Reports,
    output: Output,
) -> Result<(), Failure> {
    let planned = review.runs.iter().filter(|run| headline::has_succeeded(run));
    let succeeded = HashSet::<_>::from_iter(planned.map(|run| &run.id));
    let proposals = Vec::from_iter(queued.plans.iter().map(|plan| {
        let report = reports.get(&plan.workspace);
        Proposal {
            workspace: &plan.workspace,
            directory: &plan.directory,
            has_succeeded: succeeded.contains(&plan.run) && report.is_some(),
            file: report.and_then(|report| report.lock_file.as_ref()),
        }
    }));
    let mut written = 0;
    let mut warnings = BTreeMap::<_, Vec<_>>::new();
    let mut refusals = BTreeMap::<_, Vec<_>>::new();
    for (directory, decision) in lock_files::decide(&proposals) {
        let name = if directory.is_empty() { "." } else { directory }.to_owned();
        match decision
            .and_then(|agreed| lock_files::write(root, directory, &agreed).map(|()| agreed.warnings))
        {
            Ok(remarks) => {
                written += 1;
                remarks.iter().for_each(|remark| warnings.entry(remark).or_default().push(name.clone()));
            }
            Err(why) => refusals.entry(why.to_string()).or_default().push(name),
        }
    }
    output.note(&format!("Wrote {}.", text::count(written, "lock file")));
    for (remark, directories) in warnings {
        output.note(&terminal::line(&format!(
            "Warning for {}: {remark}.",
            text::some_listed(&directories, 5, "and")
        )));
    }
    for (why, directories) in &refusals {
        output.note(&terminal::line(&format!("Not written in {}: {why}.", text::listed(directories, "and"))));
    }
    match refusals.values().map(Vec::len).sum() {
        0 => Ok(()),
        count => Err(Failure::refused(
            format!("{} could not be written", text::count(count, "lock file")),
            "see the reasons above",
        )),
    }
}
