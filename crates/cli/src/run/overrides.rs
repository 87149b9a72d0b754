//! `signalbox run override`.

use client::Stage;
use wire::RunOverride;

use super::act::{decided, print_result, require_reviewed};
use super::obstacles::{section, shipped};
use super::show::RunReport;
use crate::args::OverrideArgs;
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::follow::{self, Options};
use crate::next_steps::override_command;
use crate::review::View;
use crate::{names, terminal};

pub(super) async fn run(mut args: OverrideArgs, context: &Context) -> Result<Exit, Failure> {
    let meant = args.action.run.run.clone();
    names::resolve_run(&mut args.action.run, context).await?;
    match args.reason.clone() {
        Some(reason) if !args.codes.is_empty() => Box::pin(codes(&args, &meant, &reason, context)).await,
        reason => policies(&args, reason.as_ref().or(args.action.comment.as_ref()), context).await,
    }
}

/// Says what the override does, prompts on a terminal, and sends it.
async fn codes(args: &OverrideArgs, meant: &str, reason: &str, context: &Context) -> Result<Exit, Failure> {
    let (Context { client, output }, id) = (context, &args.action.run.run);
    let report = RunReport::fetch(id, View::default(), context).await?;
    let before = &report.run;
    let mut chosen = report.details.overrides.clone();
    let mut shown = None;
    chosen.retain(|one| one.refusal.is_none() && args.codes.contains(&one.code));
    // Otherwise the daemon reports the code that it refuses.
    if args.codes.iter().all(|code| chosen.iter().any(|one| one.code == *code)) {
        let confirms = chosen.iter().any(|one| one.confirms);
        if confirms {
            require_reviewed(meant, id, args.yes, &override_command(id, &args.codes.join(" ")), context)
                .await?;
        }
        let prompts = output.can_prompt && !args.yes;
        if confirms && prompts {
            report.note_summary(context).await?;
        }
        if !output.json {
            announce(&report, &chosen, context);
        }
        if prompts && !output.confirm(&format!("Override {}?", terminal::line(&args.codes.join(", "))))? {
            output.note(&format!("{id}: not overridden"));
            return Ok(Exit::Declined);
        }
        shown = prompts.then(|| Vec::from_iter(chosen.iter().map(|one| one.token.clone())));
    }
    if let Err(error) = client.override_run(id, &args.codes, reason, shown.clone()).await {
        let now = client.overrides(id).await.unwrap_or_default();
        let is_new = |one: &RunOverride| shown.as_ref().is_some_and(|shown| !shown.contains(&one.token));
        if !now.iter().any(|one| args.codes.contains(&one.code) && is_new(one)) {
            return Err(error.into());
        }
        output.note(&format!("\n{}\n", terminal::line(&error.to_string())));
        return Box::pin(codes(args, meant, reason, context)).await;
    }
    let what = format!("{} overridden", terminal::line(&args.codes.join(", ")));
    if !args.follow || before.is_final() {
        return print_result(&args.action, &what, context).await;
    }
    if !output.json {
        output.note(&format!("{id}: {what}"));
    }
    let first = if before.has_changes { Stage::Apply } else { Stage::Plan };
    follow::follow(id, Options { first, ..Options::default() }, context).await
}

/// Prints the effects, the runs that are discarded, the commits that are shipped, and the warnings that are accepted.
fn announce(report: &RunReport, chosen: &[RunOverride], Context { output, .. }: &Context) {
    output.note(section(chosen, output.notes).trim_end());
    let commits = &report.details.commits;
    if chosen.iter().any(|one| one.ships) && !commits.commits.is_empty() {
        output.note(shipped("An override", commits, output.notes).trim_end());
    }
    if chosen.iter().any(|one| one.confirms) {
        report.run.next_step().warnings.iter().for_each(|warning| output.note(&terminal::line(warning)));
    }
}

/// Without a code, the command overrides the failed policies.
async fn policies(args: &OverrideArgs, comment: Option<&String>, context: &Context) -> Result<Exit, Failure> {
    let id = &args.action.run.run;
    let checks = context.client.policy_checks(id).await?;
    let check = checks.iter().find(|check| check.actions.is_overridable).or(checks.first());
    let Some(check) = check else {
        let message = format!("{id} has no policy check that could be overridden");
        return Err(match context.client.overrides(id).await?.first() {
            Some(other) => {
                Failure::refused(message, format!("name a code: {}", override_command(id, &other.code)))
            }
            None => Failure::Local(message),
        });
    };
    context.client.override_policy_check(&check.id, comment.map(String::as_str)).await?;
    // A pull request's plan has already finished.
    let follow = args.follow && !context.client.run(id).await?.plan_only;
    decided(&args.action, "policies overridden", follow, context).await
}
